/** The steps that several faults share. */
import { endOf } from '../processes/application.ts';
import type { Reference } from '../reference/reference.ts';
import { GRACE_MS, type Run } from '../run/run.ts';
import type { Trial } from './plan.ts';
import type { Trap } from './trap.ts';

/** The longest that output is held. Clients time out their requests after 30 s by default. */
export const MAX_HOLD_MS = 15_000;
/** Output is held for long enough to see an auto-commit, which clients send every 5 s by default. */
const MIN_HOLD_MS = 6500;

/** Starts the application and injects a fault. Resolves to undefined, or to the reason why it could not be injected. */
export type Inject = (run: Run, trial: Trial, reference: Reference) => Promise<string | undefined>;

export const NOT_REACHED = 'the application did not reach that moment';
export const STILL_WAITING = 'the application was still waiting when the outage ended';

/** Releases input, and more of it whenever the application has finished. Resolves to whether the condition was met. */
export async function feedUntil(run: Run, quietMs: number, condition: () => Promise<boolean>): Promise<boolean> {
  const { input } = run;
  await input.release();
  await run.timing.wait('the moment of the fault', async () => {
    if (await condition()) return true;
    if (!input.hasMore) return run.isIdle;
    if (run.isIdle || (await run.isDrained(quietMs))) await input.release();
    return false;
  });
  return condition();
}

/** Lets a fault last for `ms`, with more input. It ends early if the application exits, or commits everything. */
export async function endure(run: Run, ms: number, { profile }: Reference): Promise<void> {
  await run.input.releaseDuringFault();
  await run.timing.hold(ms, () => profile.commits && !profile.requests && run.isDrained());
}

export function holdMs({ timing }: Run, { workMs }: Reference): number {
  return Math.min(Math.max(workMs + timing.settleMs, MIN_HOLD_MS), MAX_HOLD_MS);
}

/** Stops the application as a deployment does. Its grace period starts after `meanwhile`. */
export async function terminate(run: Run, meanwhile?: () => Promise<void>): Promise<void> {
  if (run.app.exit === undefined) await run.act('SIGTERM', 'terminated');
  else run.notes.push('the application exited before SIGTERM');
  run.app.signal('SIGTERM');
  await meanwhile?.();
  await run.app.kill(GRACE_MS);
  // A shell around the application dies of the signal even if the application handles it, so that status says nothing.
  await run.act(`the application ${run.app.exit === 'SIGTERM' ? 'has ended' : endOf(run.app)}`, 'exited');
}

/** Replaces an instance that has ended. Input keeps arriving while none is running. */
export async function restart(run: Run, trap?: Trap): Promise<void> {
  await trap?.drop();
  await run.input.releaseDuringFault();
  await run.restart();
}
