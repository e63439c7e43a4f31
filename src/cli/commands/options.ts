/** Options and argument parsers shared by all commands. */
import { type Command, InvalidArgumentError } from 'commander';
import type * as Actions from './actions.ts';
import type { ClientFlags, Session } from './session.ts';

/** Opens a session to the cluster specified by the flags and runs a command in it. */
export type Run = (
  flags: ClientFlags,
  work: (session: Session, actions: typeof Actions) => Promise<unknown>,
) => Promise<void>;

export function withClientOptions(command: Command): Command {
  return command
    .option('-b, --bootstrap-server <host:port,…>', 'the cluster (default: SAMSA_BOOTSTRAP_SERVER, or localhost:9092)')
    .option('--command-config <file>', "a file of client properties, as for Kafka's own tools")
    .option('-X, --set <key=value>', 'one client property, such as security.protocol=SSL', collect)
    .option('-J, --json', 'print JSON')
    .showHelpAfterError('See --help for usage.');
}

export function withDryRun(command: Command): Command {
  return command.option('--dry-run', 'only show what would change');
}

export function withMoveOptions(command: Command): Command {
  return withDryRun(command).option(
    '--throttle <size>',
    'maximum replication rate per broker in bytes per second',
    '50MB',
  );
}

export function collect(value: string, earlier: string[] = []): string[] {
  return [...earlier, value];
}

export function integer(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError(`'${text}' is not a whole number.`);
  return Number(text);
}
