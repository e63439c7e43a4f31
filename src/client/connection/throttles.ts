import type { Clock } from '../../common/platform/clock.ts';

/** Tracks when each throttle expires. Can be shared by clients that are subject to the same quotas. */
export class Throttles {
  readonly #clock: Clock;
  readonly #untilMs: Map<string, number>;
  readonly #prefix: string;

  constructor(clock: Clock, untilMs = new Map<string, number>(), prefix = '') {
    this.#clock = clock;
    this.#untilMs = untilMs;
    this.#prefix = prefix;
  }

  /**
   * Returns a view of these throttles that covers only a subset of requests, such as the requests made by one user or
   * sent to one broker.
   */
  of(name: string): Throttles {
    return new Throttles(this.#clock, this.#untilMs, `${this.#prefix}${name.length} ${name} `);
  }

  remainingMs(api: string): number {
    if (this.#untilMs.size === 0) return 0;
    return Math.max(0, (this.#untilMs.get(this.#prefix + api) ?? 0) - this.#clock.monotonic());
  }

  add(api: string, ms: number): void {
    const nowMs = this.#clock.monotonic();
    for (const [key, untilMs] of this.#untilMs) if (untilMs <= nowMs) this.#untilMs.delete(key);
    if (ms > this.remainingMs(api)) this.#untilMs.set(this.#prefix + api, nowMs + ms);
  }

  clear(): void {
    this.#untilMs.clear();
  }
}
