/** Runs a `Change` as a command, with `--dry-run` and `--yes`. */
import { partitionName } from '../../../protocol/topic-partition.ts';
import { REASONS, type Reason } from '../../admin/balancer/layout.ts';
import { type Change, NO_PINS, type Pins, type Plan, pinsOf, type RunEvent } from '../../admin/changes/change.ts';
import type { Transfer } from '../../admin/reassignments.ts';
import { requestError } from '../../client/errors.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { count } from '../../common/text/wording.ts';
import { ExitCode } from '../exit-code.ts';
import { isConfirmed } from './confirm.ts';
import type { Output } from './output.ts';
import type { Session } from './session.ts';

/** How long a change that asks for no confirmation waits for the plan whose losses it prints. */
const PLAN_TIMEOUT_MS = 5_000;
const DRY_RUN = 'nothing was changed (--dry-run)';

export interface ChangeFlags {
  readonly dryRun?: boolean;
  /** The same as `dryRun`. */
  readonly validateOnly?: boolean;
  readonly yes?: boolean;
}

interface ChangeCommand<Details, Result> {
  readonly prepare: (pins: Pins) => Change<Details, Result> | Promise<Change<Details, Result>>;
  /** What the user must confirm, such as `the deletion of orders`. */
  readonly confirms?: string | undefined;
  /** Whether the change never destroys anything, so that only a dry run plans it. */
  readonly isHarmless?: boolean;
  /** Whether a signal stops the change gracefully. */
  readonly isLong?: boolean;
  /** Prints the tables and the JSON of a dry run or of the result, and may return an exit code. Default: the JSON. */
  readonly report?: (outcome: Details | Result, isApplied: boolean) => unknown;
  /** The line that reports the result, or null if `report` does. By default, the steps are printed, and then "done". */
  readonly done?: ((result: Result) => string) | null;
}

export async function runChange<Details, Result>(
  session: Session,
  flags: ChangeFlags,
  command: ChangeCommand<Details, Result>,
): Promise<number> {
  const { cluster, output, stderr } = session;
  const { prepare, confirms, isHarmless, isLong, report = (outcome) => output.json(outcome), done } = command;
  const { dryRun = flags.validateOnly ?? false, yes = false } = flags;
  const show = ({ plan }: { plan: Plan }): void => {
    if (dryRun || done === undefined) for (const step of plan.steps) output.line(step);
    if ((dryRun || done === undefined) && plan.steps.length === 0) output.line('nothing to change');
    showConsequences(session, plan);
  };
  const finish = (code: unknown, line: string | undefined): number => {
    if (line !== undefined) output.line(line);
    return typeof code === 'number' ? code : ExitCode.OK;
  };

  let change: Change<Details, Result> | undefined = await prepare(NO_PINS);
  if (dryRun || confirms !== undefined) {
    const { plan, ...details } = await change.preview();
    // An empty plan needs no confirmation, and is not applied either, because the cluster may have changed since.
    const isPreviewOnly = dryRun || (!yes && plan.steps.length === 0);
    if (isPreviewOnly || yes) show({ plan });
    if (dryRun && 'moves' in details && Array.isArray(details.moves)) showMoves(output, details.moves);
    if (isPreviewOnly) return finish(report(details as Details, false), dryRun ? DRY_RUN : undefined);

    if (!yes) change = await confirm(session, command, plan);
    if (change === undefined) return ExitCode.FAILED;
  } else if (!isHarmless) {
    // The change must not fail, or wait long, because its plan needs a further permission or an available leader.
    await waitAtMost(cluster.ports.clock, PLAN_TIMEOUT_MS, change.preview().then(show, requestError));
  }

  const signal = isLong ? session.signal() : new AbortController().signal;
  try {
    const result = await change.apply(cluster, { signal, onEvent: (event) => showEvent(output, event) });
    const code = report(result, true);
    return finish(code, done === undefined && !code ? 'done' : done?.(result));
  } catch (failure) {
    if (!signal.aborted || failure !== signal.reason) throw failure;
    stderr.write('samsa: stopped. Completed reassignments are kept. Run the command again to resume.\n');
    return ExitCode.FAILED;
  }
}

/** The dry run of a command that no other interface plans, such as those of the schema registry. */
export function showDryRun(session: Session, steps: readonly string[], losses: readonly string[] = []): void {
  for (const line of [...steps, DRY_RUN]) session.output.line(line);
  showConsequences(session, { warnings: [], losses });
  session.output.json({ steps, losses, changed: false });
}

/** Asks again, with the new plan, if it has changed while the prompt was open. Resolves with undefined for a no. */
async function confirm<Details, Result>(
  session: Session,
  command: ChangeCommand<Details, Result>,
  shown: Plan,
): Promise<Change<Details, Result> | undefined> {
  if (session.stdin.isTTY === true) {
    for (const step of shown.steps) session.stderr.write(`${step}\n`);
    showConsequences(session, shown);
  }
  if (!(await isConfirmed(session, command.confirms!))) return undefined;

  const change = await command.prepare(pinsOf(shown.id));
  const { plan } = await change.preview();
  if (plan.id === shown.id) return change;
  session.stderr.write('samsa: the plan has changed in the meantime, so nothing was applied\n');
  return confirm(session, command, plan);
}

/** Prints to standard error, so that warnings and losses are seen with `--json` too. */
function showConsequences({ stderr }: Session, { warnings, losses }: Pick<Plan, 'warnings' | 'losses'>): void {
  for (const sentence of [...warnings, ...losses]) stderr.write(`samsa: warning: ${sentence}\n`);
}

function showEvent(output: Output, event: RunEvent): void {
  if (event.type === 'step') output.line(event.text);
  else if (event.type === 'finding') output.finding(event.finding);
  else if (event.type === 'plan') showMoves(output, event.moves);
  else output.line(`moved ${event.done} of ${event.moves}, ${event.copiedBytes} of ${count(event.bytes, 'byte')}`);
}

/** Lists all reassignments, of which a plan's steps may have only a summary. */
function showMoves(output: Output, moves: readonly (Transfer & { readonly reason?: Reason })[]): void {
  if (output.isJson || moves.length === 0) return;
  const rows = moves.map(({ from, to, bytes, reason, ...partition }) => ({
    partition: partitionName(partition),
    from: from.join(),
    to: to.join(),
    bytes,
    why: reason === undefined ? null : REASONS[reason],
  }));
  output.table(rows, ['partition', 'from', 'to', 'bytes', ...(rows[0]!.why === null ? [] : ['why'])]);
}
