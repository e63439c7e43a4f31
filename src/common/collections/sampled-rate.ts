/**
 * Rate sampling settings: `quota.window.num` and `quota.window.size.seconds`, or their equivalents for other quotas.
 */
export interface Windows {
  readonly windows: number;
  readonly windowMs: number;
}

interface Sample {
  readonly startMs: number;
  lastMs: number;
  sum: number;
}

/**
 * Measures the average rate over the most recent time windows, like Kafka's `Rate`. All times come from the monotonic
 * clock.
 */
export class SampledRate {
  readonly #windows: number;
  readonly #windowMs: number;
  /** The samples, ordered from oldest to newest. */
  readonly #samples: Sample[] = [];

  constructor({ windows, windowMs }: Windows) {
    this.#windows = windows;
    this.#windowMs = windowMs;
  }

  /** Records an amount at the given time. A negative amount cancels an amount that was recorded earlier. */
  record(amount: number, nowMs: number): void {
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.startMs < this.#windowMs) {
      last.sum += amount;
      last.lastMs = nowMs;
      return;
    }
    // Keep one more sample than there are windows, because the oldest sample may still overlap the earliest window.
    if (this.#samples.length > this.#windows) this.#samples.shift();
    this.#samples.push({ startMs: nowMs, lastMs: nowMs, sum: amount });
  }

  /** The total recorded in the most recent windows. */
  sum(nowMs: number): number {
    const samples = this.#samples;
    while (samples.length > 0 && nowMs - samples[0]!.lastMs >= this.#windows * this.#windowMs) samples.shift();
    let sum = 0;
    for (const sample of samples) sum += sample.sum;
    return sum;
  }

  perSecond(nowMs: number): number {
    return (this.sum(nowMs) * 1000) / this.#elapsedMs(nowMs);
  }

  /**
   * Returns how many whole milliseconds the client must stay idle for the rate to drop to `limitPerSecond`, or 0 if the
   * rate is already within the limit.
   */
  throttleMs(limitPerSecond: number, nowMs: number): number {
    return Math.max(0, Math.round((this.sum(nowMs) * 1000) / limitPerSecond - this.#elapsedMs(nowMs)));
  }

  /**
   * Returns the time span over which the rate is averaged. Windows that have no sample yet are counted as empty, which
   * allows a new client an initial burst. `sum` must be called first, because it discards expired samples.
   */
  #elapsedMs(nowMs: number): number {
    const elapsedMs = nowMs - (this.#samples[0]?.startMs ?? nowMs);
    const missing = Math.max(0, this.#windows - 1 - Math.floor(elapsedMs / this.#windowMs));
    return Math.max(1, elapsedMs + missing * this.#windowMs);
  }
}
