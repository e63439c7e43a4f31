/**
 * Latencies in whole microseconds, in buckets whose width is 1/64 of their value. Percentiles are accurate to 1.6%,
 * histograms from several processes can be merged, and recording takes a few nanoseconds.
 */
const SUB_BUCKET_BITS = 6;
const SUB_BUCKETS = 1 << SUB_BUCKET_BITS;
/** Values are capped at 2^31 µs (36 minutes). */
const LARGEST = 2 ** 31 - 1;

export type Buckets = [bucket: number, count: number][];

export class Histogram {
  #counts = new Float64Array((31 - SUB_BUCKET_BITS + 1) * SUB_BUCKETS);
  #total = 0;

  get total(): number {
    return this.#total;
  }

  /** Records a latency. `milliseconds` is the difference between two `performance.now()` values. */
  record(milliseconds: number): void {
    const value = Math.min(LARGEST, milliseconds * 1000) | 0;
    const shift = Math.max(0, 31 - SUB_BUCKET_BITS - Math.clz32(value));
    this.#counts[shift * SUB_BUCKETS + (value >> shift)]!++;
    this.#total++;
  }

  /** The latency in milliseconds at quantile `fraction`, or null if the histogram is empty. */
  percentile(fraction: number): number | null {
    if (this.#total === 0) return null;
    let left = Math.ceil(this.#total * fraction);
    const index = this.#counts.findIndex((count) => {
      left -= count;
      return left <= 0;
    });
    const shift = Math.max(0, (index >> SUB_BUCKET_BITS) - 1);
    const start = (index - shift * SUB_BUCKETS) * 2 ** shift;
    return (start + (2 ** shift - 1) / 2) / 1000;
  }

  reset(): void {
    this.#counts.fill(0);
    this.#total = 0;
  }

  /** Serializes the non-empty buckets as `[bucket, count]` pairs, so that they can be sent to another process. */
  toJSON(): Buckets {
    return [...this.#counts.entries()].filter(([, count]) => count > 0);
  }

  /** Merges the `toJSON` output of another histogram. */
  add(entries: Buckets): this {
    for (const [bucket, count] of entries) {
      this.#counts[bucket]! += count;
      this.#total += count;
    }
    return this;
  }
}
