/** The maximum number of messages that a worker fetches and locks before its handler is ready for them (ADR 0053). */

const MAX_PREFETCH = 32;
/** Prefetching begins after this many consecutive handler calls have been fast. */
const WARM_UP = 32;
/**
 * A handler call counts as fast if it takes less than this. A fetch takes about as long, so slower handlers would gain
 * little from prefetching.
 */
const FAST_MS = 1;
/**
 * The maximum number of credits that one handler call can cost (see `Prefetch`). The cap prevents a single slow call
 * from disabling prefetching, because the call may have been slow only due to garbage collection or OS scheduling.
 */
const MAX_COST = 16;

/**
 * Controls prefetching with a credit balance. Each handler call earns one credit and costs one credit for every
 * `FAST_MS` that it runs. Prefetching therefore stops when calls take longer than `FAST_MS` on average, or after three
 * very slow calls in a row.
 */
export class Prefetch {
  readonly #maxCredit: number;
  #credit = 0;

  constructor(isEnabled: boolean) {
    this.#maxCredit = isEnabled ? WARM_UP + MAX_PREFETCH : 0;
  }

  get count(): number {
    return Math.max(0, Math.floor(this.#credit) - WARM_UP);
  }

  handled(durationMs: number): void {
    const cost = Math.min(durationMs / FAST_MS, MAX_COST);
    this.#credit = Math.min(Math.max(0, this.#credit + 1 - cost), this.#maxCredit);
  }
}
