/** How a rate is sampled: `quota.window.num` and `quota.window.size.seconds`, or their siblings. */
export interface Windows {
  readonly windows: number;
  readonly windowMs: number;
}

interface Sample {
  readonly startMs: number;
  lastMs: number;
  sum: number;
}

/** The average rate of the last windows, computed as by Kafka's `Rate`. All times are monotonic. */
export class SampledRate {
  readonly #windows: number;
  readonly #windowMs: number;
  /** The oldest first. */
  readonly #samples: Sample[] = [];

  constructor({ windows, windowMs }: Windows) {
    this.#windows = windows;
    this.#windowMs = windowMs;
  }

  /** A negative amount takes an earlier one back. */
  record(amount: number, nowMs: number): void {
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.startMs < this.#windowMs) {
      last.sum += amount;
      last.lastMs = nowMs;
      return;
    }
    // One more than the windows, since the oldest sample may overlap the first window.
    if (this.#samples.length > this.#windows) this.#samples.shift();
    this.#samples.push({ startMs: nowMs, lastMs: nowMs, sum: amount });
  }

  /** Everything that was recorded in the last windows. */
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

  /** Whole milliseconds without a record after which the rate is down to `limitPerSecond`; 0 if it is not above. */
  throttleMs(limitPerSecond: number, nowMs: number): number {
    return Math.max(0, Math.round((this.sum(nowMs) * 1000) / limitPerSecond - this.#elapsedMs(nowMs)));
  }

  /** Missing windows count as empty ones, so that a new client may begin with a burst. Call `sum` first. */
  #elapsedMs(nowMs: number): number {
    const elapsedMs = nowMs - (this.#samples[0]?.startMs ?? nowMs);
    const missing = Math.max(0, this.#windows - 1 - Math.floor(elapsedMs / this.#windowMs));
    return Math.max(1, elapsedMs + missing * this.#windowMs);
  }
}
