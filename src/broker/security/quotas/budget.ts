import { SampledRate, type Windows } from '../../../common/collections/sampled-rate.ts';
import type { BudgetOwner, QuotaKind } from './quota-rules.ts';

export interface QuotaUsage extends BudgetOwner {
  readonly kind: QuotaKind;
  /** The limit per second, in the quota's unit. */
  readonly limit: number;
  readonly rate: number;
  /** The average throttle time over the recent windows; 0 if no request was throttled. */
  readonly throttleMs: number;
  /** The number of requests or connections that have been throttled since the budget was created. */
  readonly throttledCount: number;
}

/**
 * Tracks usage against one quota, across all connections of the clients that share it. All timestamps come from the
 * monotonic clock.
 */
export class Budget {
  readonly kind: QuotaKind;
  readonly owner: BudgetOwner;
  readonly rate: SampledRate;
  /** The limit per second, which may change at any time. */
  limit: number;
  usedMs: number;
  readonly #windows: Windows;
  readonly #throttleTimes: SampledRate;
  readonly #throttles: SampledRate;
  #throttledCount = 0;
  #tokens = Number.POSITIVE_INFINITY;
  #refilledMs: number;

  constructor(kind: QuotaKind, owner: BudgetOwner, limit: number, windows: Windows, nowMs: number) {
    this.kind = kind;
    this.owner = owner;
    this.limit = limit;
    this.usedMs = nowMs;
    this.#refilledMs = nowMs;
    this.#windows = windows;
    this.rate = new SampledRate(windows);
    this.#throttleTimes = new SampledRate(windows);
    this.#throttles = new SampledRate(windows);
  }

  /** The largest burst that a previously idle client can use without exceeding the limit. */
  get burst(): number {
    const { windows, windowMs } = this.#windows;
    return (this.limit * (windows - 1) * windowMs) / 1000;
  }

  /** How long the clients that share this budget must wait before their rate is back within the limit. */
  throttleMs(nowMs: number): number {
    return this.rate.throttleMs(this.limit, nowMs);
  }

  /**
   * Like `throttleMs`, but capped at one window, so that one slow request or process pause causes only brief
   * throttling.
   */
  boundedThrottleMs(nowMs: number): number {
    return Math.min(this.throttleMs(nowMs), this.#windows.windowMs);
  }

  /**
   * Takes tokens from the token bucket, whose balance is allowed to go negative (KIP-599). Returns the time until the
   * balance is back at zero. The bucket's capacity is the quota for all sample windows combined.
   */
  takeTokens(count: number, nowMs: number): number {
    const { windows, windowMs } = this.#windows;
    const refilled = this.#tokens + (this.limit * (nowMs - this.#refilledMs)) / 1000;
    this.#tokens = Math.min(refilled, (this.limit * windows * windowMs) / 1000) - count;
    this.#refilledMs = nowMs;
    this.rate.record(count, nowMs);
    return Math.max(0, Math.round((-this.#tokens * 1000) / this.limit));
  }

  throttled(ms: number, nowMs: number): void {
    this.#throttledCount++;
    this.#throttles.record(1, nowMs);
    this.#throttleTimes.record(ms, nowMs);
  }

  usage(nowMs: number): QuotaUsage {
    const { kind, owner, limit } = this;
    const throttleMs = this.#throttleTimes.sum(nowMs) / Math.max(1, this.#throttles.sum(nowMs));
    const rate = Math.max(0, this.rate.perSecond(nowMs));
    return { ...owner, kind, limit, rate, throttleMs, throttledCount: this.#throttledCount };
  }
}
