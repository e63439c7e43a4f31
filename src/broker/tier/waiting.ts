/** Rate and concurrency limits for tiered storage background work. All waits honor an abort signal. */

import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { Throttle } from '../log/throttle.ts';

/** Returns a function that waits until more bytes may be transferred. The limit may change at any time. */
export function paced(clock: Clock, maxBytesPerSecond: () => number) {
  const throttle = new Throttle(clock);
  return async (bytes: number, signal: AbortSignal): Promise<void> => {
    // One second's worth at a time, so that a raised limit applies soon.
    for (let left = bytes; left > 0; ) {
      const rate = maxBytesPerSecond();
      const some = Math.min(left, rate);
      left -= some;
      const waitMs = throttle.spend(some, rate);
      if (waitMs > 0) await sleep(clock, waitMs, signal);
    }
  };
}
