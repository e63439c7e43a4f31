import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { TROUBLE_AFTER_MS } from '../cluster.ts';

const FIRST_PAUSE_MS = 25;
/** The backoff returns to its minimum if an attempt starts more than this long after the previous backoff ended. */
const QUIET_MS = 1000;

/** Exponential backoff for operations that retry indefinitely. */
export class Backoff {
  readonly #clock: Clock;
  readonly #minMs: number;
  readonly #maxMs: number;
  #pauseMs = 0;
  #firstMs = 0;
  #count = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, maxMs: number, minMs = FIRST_PAUSE_MS) {
    this.#minMs = minMs;
    this.#clock = clock;
    this.#maxMs = maxMs;
  }

  /** Whether the failures have lasted longer than a typical leader election. */
  get isLong(): boolean {
    return this.#count > 1 && this.#lastMs - this.#firstMs >= TROUBLE_AFTER_MS;
  }

  /**
   * Records a failure and returns the backoff before the next attempt, in milliseconds.
   * @param startedMs when the attempt started, in monotonic time
   */
  failed(startedMs: number): number {
    if (startedMs - this.#lastMs > this.#pauseMs + QUIET_MS) {
      this.#firstMs = startedMs;
      this.#count = 0;
    }
    this.#lastMs = this.#clock.monotonic();
    this.#pauseMs = exponentialBackoff(this.#minMs, this.#maxMs, this.#count++);
    return this.#pauseMs;
  }
}
