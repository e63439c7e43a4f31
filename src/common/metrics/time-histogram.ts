import type { Sample } from './metric-family.ts';

/** The upper bounds of the buckets, in milliseconds. Longer durations are counted in an additional overflow bucket. */
const BUCKETS_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000] as const;

/** The quantiles that common JMX exporter configurations publish for Kafka's histograms. */
const QUANTILES = ['0.50', '0.75', '0.95', '0.98', '0.99', '0.999'] as const;

/** A histogram of durations with fixed buckets, reported as Prometheus samples or as estimated quantiles. */
export class TimeHistogram {
  /** Non-cumulative counts for each of `BUCKETS_MS`, plus the overflow bucket. */
  readonly #counts = new Array<number>(BUCKETS_MS.length + 1).fill(0);
  #totalMs = 0;
  /** The bucket counts at the time of the last call to `recentQuantiles`. */
  #told: readonly number[] = this.snapshot();

  took(ms: number): void {
    let at = 0;
    while (at < BUCKETS_MS.length && ms > BUCKETS_MS[at]!) at++;
    this.#counts[at]!++;
    this.#totalMs += ms;
  }

  get count(): number {
    return this.#counts.reduce((sum, count) => sum + count, 0);
  }

  snapshot(): readonly number[] {
    return [...this.#counts];
  }

  /**
   * The given quantile (0 to 1) of the durations recorded since the snapshot, estimated like Prometheus's
   * `histogram_quantile`. Null if none were recorded.
   */
  quantileSince(snapshot: readonly number[], share: number): number | null {
    const counts = this.#counts.map((count, at) => count - snapshot[at]!);
    let rest = share * counts.reduce((sum, count) => sum + count, 0);
    if (rest === 0) return null;
    const at = counts.findIndex((count) => {
      if (count >= rest) return true;
      rest -= count;
      return false;
    });
    const lowerMs = BUCKETS_MS[at - 1] ?? 0;
    // The last bucket has no upper bound.
    return lowerMs + ((BUCKETS_MS[at] ?? lowerMs) - lowerMs) * (rest / counts[at]!);
  }

  /**
   * Returns quantiles of the durations recorded since the previous call, or an empty list if there were none. This
   * approximates Kafka's JMX quantiles, which also reflect only recent values.
   */
  recentQuantiles(labels: Readonly<Record<string, string>>): Sample[] {
    const told = this.#told;
    this.#told = this.snapshot();
    return QUANTILES.flatMap((quantile) => {
      const value = this.quantileSince(told, Number(quantile));
      return value === null ? [] : [{ labels: { ...labels, quantile }, value }];
    });
  }

  /**
   * Yields the samples of a `histogram` metric, or nothing if no duration has been recorded yet.
   * @param unitMs the metric's unit in milliseconds; pass 1000 to report seconds
   */
  *samples(labels: Readonly<Record<string, string>> = {}, unitMs = 1): Generator<Sample> {
    let count = 0;
    const buckets: Sample[] = this.#counts.map((inBucket, at) => {
      count += inBucket;
      const boundMs = BUCKETS_MS[at];
      const le = boundMs === undefined ? '+Inf' : boundMs / unitMs;
      return { suffix: '_bucket', labels: { ...labels, le }, value: count };
    });
    if (count === 0) return;
    yield* buckets;
    yield { suffix: '_sum', labels, value: this.#totalMs / unitMs };
    yield { suffix: '_count', labels, value: count };
  }
}
