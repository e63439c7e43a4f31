/** Ways to wait for the tier's background work. All of them end when a signal is aborted. */

import { type Clock, sleep } from '../../common/platform/clock.ts';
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

/** Limits how many pieces of work run at a time. The others begin in the order of their arrival. */
export class Slots {
  readonly #size: () => number;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(size: () => number) {
    this.#size = size;
  }

  async run<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    await new Promise<void>((begin) => {
      this.#waiting.push(begin);
      this.#fill();
    });
    try {
      signal?.throwIfAborted();
      return await work();
    } finally {
      this.#running--;
      this.#fill();
    }
  }

  #fill(): void {
    while (this.#waiting.length > 0 && this.#running < this.#size()) {
      this.#running++;
      this.#waiting.shift()!();
    }
  }
}
