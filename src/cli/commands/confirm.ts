import { createInterface } from 'node:readline';
import type { Plan } from '../../admin/plans/plan.ts';
import { UsageError } from './arguments.ts';
import type { Session } from './session.ts';

/** Prints a plan's warnings and losses to standard error, so that they are seen with `--json` too. */
export function showConsequences({ stderr }: Pick<Session, 'stderr'>, plan: Pick<Plan, 'warnings' | 'losses'>): void {
  for (const sentence of [...plan.warnings, ...plan.losses]) stderr.write(`samsa: warning: ${sentence}\n`);
}

/**
 * Asks the user to confirm a destructive action. Throws a `UsageError` if standard input is not a terminal, because the
 * user cannot be prompted.
 */
export async function isConfirmed(
  { stdin, stderr }: Pick<Session, 'stdin' | 'stderr'>,
  action: string,
  flag = '--yes',
): Promise<boolean> {
  if (stdin.isTTY !== true) throw new UsageError(`add ${flag} to confirm ${action}`);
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

/**
 * Shows a plan and asks for confirmation. Asks again, with the new plan, if it has changed while the
 * prompt was open.
 */
export async function isPlanConfirmed(
  session: Session,
  action: string,
  planner: () => Promise<Plan>,
): Promise<boolean> {
  if (session.stdin.isTTY !== true) return isConfirmed(session, action);

  let plan = await planner();
  for (;;) {
    for (const step of plan.steps) session.stderr.write(`${step}\n`);
    showConsequences(session, plan);
    if (!(await isConfirmed(session, action))) return false;

    const confirmedId = plan.id;
    plan = await planner();
    if (plan.id === confirmedId) return true;
    session.stderr.write('samsa: the plan has changed in the meantime, so nothing was applied\n');
  }
}
