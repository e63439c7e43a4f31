/** Decides how many messages a worker locks in advance (ADR 0109). */

const MAX_PREFETCH = 32;
/** The number of consecutive fast handlers after which prefetching begins. */
const WARM_UP = 32;
/** The threshold for a fast handler. A fetch takes about this long, so slower handlers gain little from prefetching. */
const FAST_MS = 1;
/** A single slow run is tolerated, because garbage collection or the operating system may have paused the handler. */
const MAX_COST = 16;

/**
 * Each handler earns one credit, and spends one for each `FAST_MS` that it runs. Prefetching therefore stops when the
 * handlers are slower than that on average, and after three very slow ones in a row.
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
