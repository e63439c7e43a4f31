/** The broker and the proxies run in this process. While it is frozen, the application sees an unplanned outage. */
import type { Clock } from '../../common/platform/clock.ts';
import { type Setup, UntestableError } from '../options.ts';
import { seconds } from './timing.ts';

/** A client may time out, or drop out of its group, if it gets no response for this long. */
const MAX_FREEZE_MS = 2000;
const CHECK_INTERVAL_MS = 100;
const MAX_ATTEMPTS = 3;

/**
 * Makes a run, and repeats it if this process was frozen meanwhile. Rejects with an `UntestableError` if that keeps
 * happening.
 * @param isHarmless whether a result can be used despite a freeze
 */
export async function repeatIfFrozen<T>(
  { clock, onProgress }: Pick<Setup, 'clock' | 'onProgress'>,
  makeRun: () => Promise<T>,
  isHarmless: (result: T) => boolean = () => false,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const stopWatching = watchForFreezes(clock);
    const [run] = await Promise.allSettled([makeRun()]);
    const frozenMs = stopWatching();

    const wasFrozen = frozenMs >= MAX_FREEZE_MS;
    if (run.status === 'fulfilled' && (!wasFrozen || isHarmless(run.value))) return run.value;
    if (run.status === 'rejected' && !(wasFrozen && run.reason instanceof UntestableError)) throw run.reason;

    const freeze = `samsa chaos and its broker were unresponsive for ${seconds(frozenMs)}`;
    if (attempt === MAX_ATTEMPTS) {
      const advice = 'Use a less busy machine, or fewer input records';
      throw new UntestableError(`${freeze}, so the application cannot be judged (${attempt} attempts). ${advice}`);
    }
    onProgress(`Repeating the run, because ${freeze}`);
  }
}

/**
 * Like `repeatIfFrozen`, for a run with a fault. The problem of a discarded attempt may be a real race that the next one
 * misses, so it is returned as an excuse.
 */
export async function repeatUnlessPassed<T>(
  setup: Pick<Setup, 'clock' | 'onProgress'>,
  makeRun: () => Promise<T>,
  judge: (outcome: T) => { readonly status: string; readonly summary: string },
): Promise<{ outcome: T; excuses: string[] }> {
  const excuses = new Set<string>();
  const outcome = await repeatIfFrozen(setup, makeRun, (attempt) => {
    const { status, summary } = judge(attempt);
    if (status === 'passed') return true;
    if (summary !== '') excuses.add(`${summary}, in an attempt that was repeated because the broker was frozen`);
    return false;
  });
  return { outcome, excuses: [...excuses] };
}

/** Returns a function that stops watching, and returns the longest time for which a timer was overdue. */
function watchForFreezes(clock: Clock): () => number {
  // The monotonic time of a `StallFreeClock` leaves freezes out.
  let checkedMs = clock.now();
  let longestMs = 0;
  const measure = (): void => {
    const nowMs = clock.now();
    longestMs = Math.max(longestMs, nowMs - checkedMs - CHECK_INTERVAL_MS);
    checkedMs = nowMs;
  };
  const check = (): void => {
    measure();
    timer = clock.after(CHECK_INTERVAL_MS, check);
  };
  let timer = clock.after(CHECK_INTERVAL_MS, check);

  return () => {
    timer.cancel();
    measure();
    return longestMs;
  };
}
