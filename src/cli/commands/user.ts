/** `samsa user`: manages SCRAM users and quotas. */
import { type ScramMechanism, scramMechanism, scramMechanisms } from '../../../protocol/sasl/scram.ts';
import { preparePassword, prepareQuotas, prepareUserDeletion } from '../../admin/changes/access.ts';
import { describeQuotas, type Quota, type QuotaOwner } from '../../admin/quotas.ts';
import { describeUsers } from '../../admin/users.ts';
import { InputDecoder } from '../../common/platform/decode-text.ts';
import { parseConfig, UsageError } from './arguments.ts';
import { type ChangeFlags, runChange } from './change-command.ts';
import { byText } from './output.ts';
import type { Session } from './session.ts';

const DEFAULT_MECHANISM = 'SCRAM-SHA-512';

export interface AddUserFlags extends ChangeFlags {
  readonly password?: string;
  readonly mechanism?: string;
  readonly iterations: number;
}

export async function listUsers({ cluster, output }: Session): Promise<void> {
  const rows = (await describeUsers(cluster)).flatMap(({ name: user, credentials }) =>
    credentials.map((credential) => ({ user, ...credential })),
  );
  rows.sort((a, b) => byText('user')(a, b) || byText('mechanism')(a, b));
  output.table(rows, ['user', 'mechanism', 'iterations']);
}

export async function addUser(session: Session, name: string, flags: AddUserFlags): Promise<number> {
  const { output, env } = session;
  const chosen = mechanismOf(flags.mechanism ?? DEFAULT_MECHANISM);
  const password = flags.password ?? env.SAMSA_PASSWORD ?? (flags.dryRun ? '' : await firstLine(session));
  if (password === '' && !flags.dryRun) {
    throw new UsageError('the password is empty: set it with --password, SAMSA_PASSWORD or a line on stdin');
  }
  const { minIterations } = chosen;
  if (!(flags.iterations >= minIterations)) throw new UsageError(`--iterations must be at least ${minIterations}`);

  // Unless a mechanism was specified, also update the user's existing credentials. Otherwise, the old password would
  // remain valid for the other SCRAM mechanism.
  const mechanisms = (existing: ScramMechanism[]) => [...new Set([...(flags.mechanism ? [] : existing), chosen])];
  const change = await preparePassword(session.cluster, name, { password, mechanisms, iterations: flags.iterations });
  const names = change.mechanisms.map((each) => each.name);
  return runChange(session, flags, {
    prepare: () => change,
    report: () => output.json({ user: name, mechanism: names.join(',') }),
    done: () => `${name} can now authenticate with ${names.join(' or ')}`,
  });
}

export async function removeUser(session: Session, name: string, flags: ChangeFlags & { mechanism?: string }) {
  const only = flags.mechanism === undefined ? undefined : mechanismOf(flags.mechanism);
  const change = await prepareUserDeletion(session.cluster, name, only);
  const names = change.mechanisms.map((each) => each.name);
  const { sasl } = session.cluster.config;
  const isOwn = sasl !== undefined && 'username' in sasl && sasl.username === name;
  if (isOwn && names.some((each) => each === sasl.mechanism)) {
    throw new UsageError(
      `this command authenticates as ${name}, so you would lock yourself out; run it as another administrator`,
    );
  }

  return runChange(session, flags, {
    prepare: () => change,
    report: (_, removed) => session.output.json({ user: name, mechanism: names.join(','), removed }),
    done: () => `${name} can no longer authenticate with ${names.join(' or ')}`,
  });
}

function mechanismOf(text: string): ScramMechanism {
  const mechanism = scramMechanism(text.toUpperCase());
  if (mechanism !== undefined) return mechanism;
  const known = scramMechanisms.map(({ name }) => name).join(' or ');
  throw new UsageError(`'${text}' is not a SCRAM mechanism: expected ${known}`);
}

async function firstLine({ stdin }: Session): Promise<string> {
  if (stdin.isTTY === true) throw new UsageError('set the password with --password, SAMSA_PASSWORD or a line on stdin');
  const decoder = new InputDecoder('the password on standard input');
  let text = '';
  for await (const chunk of stdin) {
    text += decoder.text(Buffer.from(chunk));
    if (text.includes('\n')) return text.split(/\r?\n/, 1)[0]!;
  }
  return text + decoder.text(Buffer.alloc(0), true);
}

export interface QuotaFlags extends ChangeFlags {
  readonly user?: string;
  readonly clientId?: string;
  readonly ip?: string;
}

/**
 * Shows or changes quotas. A `key=value` argument sets a quota and `key=` removes it. Without arguments, all quotas are
 * shown.
 */
export async function quota(session: Session, changes: readonly string[], flags: QuotaFlags): Promise<void> {
  const { cluster, output } = session;
  const { user, clientId, ip } = flags;
  const stored = (name: string | undefined) => (name === 'default' || name === '<default>' ? null : name);
  let owner: QuotaOwner = { user: stored(user), 'client-id': stored(clientId), ip: stored(ip) };
  if (changes.length > 0) {
    if ((user ?? clientId ?? ip) === undefined) {
      throw new UsageError("specify the quota entity: --user, --client-id or --ip, each with a name or 'default'");
    }
    const values = changes.map(parseConfig).map(([key, text]) => {
      if (!Number.isFinite(Number(text))) {
        throw new UsageError(
          `invalid value '${text}' for ${key}: expected a number, or for a byte rate a size such as 1MB`,
        );
      }
      return [key, text === '' ? null : Number(text)] as const;
    });
    const change = await prepareQuotas(cluster, owner, values);
    await runChange(session, flags, { prepare: () => change, isHarmless: true, report() {}, done: null });
    owner = change.owner;
  }
  printQuotas(output, await describeQuotas(cluster, owner));
}

export function printQuotas(output: Session['output'], quotas: readonly Quota[]): void {
  const shown = (name: string | null | undefined) => (name === null ? '(default)' : (name ?? null));
  const rows = quotas.flatMap(({ owner: of, values }) =>
    Object.entries(values).map(([key, value]) => ({
      user: shown(of.user),
      'client-id': shown(of['client-id']),
      ip: shown(of.ip),
      quota: key,
      value,
    })),
  );
  output.table(rows.sort(byText('quota')), ['user', 'client-id', 'ip', 'quota', 'value']);
}
