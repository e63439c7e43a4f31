import { createInterface } from 'node:readline';
import { UsageError } from './arguments.ts';
import type { Session } from './session.ts';

/**
 * Asks the user to confirm a destructive action. Throws a `UsageError` if standard input is not a terminal, because the
 * user cannot be prompted.
 */
export async function isConfirmed(
  { stdin, stderr }: Pick<Session, 'stdin' | 'stderr'>,
  action: string,
  flag = '--yes',
): Promise<boolean> {
  requireTerminal({ stdin }, action, flag);
  stderr.write(`Type yes to confirm ${action}: `);
  for await (const line of createInterface({ input: stdin, terminal: false })) {
    // Pause stdin, which would otherwise keep the process alive.
    stdin.pause();
    if (line.trim() === 'yes') return true;
    break;
  }
  stderr.write('samsa: nothing was changed\n');
  return false;
}

export function requireTerminal({ stdin }: Pick<Session, 'stdin'>, action: string, flag = '--yes'): void {
  if (stdin.isTTY !== true) throw new UsageError(`add ${flag} to confirm ${action}`);
}
