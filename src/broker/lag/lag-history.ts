import { type TopicLag, totalsOf } from './lag-meter.ts';
import { SAMPLE_MS, SAMPLES_PER_MINUTE, Series } from './series.ts';

export const FIGURES = ['lag', 'ageMs', 'inPerSecond', 'outPerSecond'] as const;
export type LagSeries = Series<(typeof FIGURES)[number]>;

export interface Rates {
  readonly inPerSecond: number;
  readonly outPerSecond: number;
}

export const UNKNOWN_RATES: Rates = { inPerSecond: Number.NaN, outPerSecond: Number.NaN };

/** The offsets of all partitions at one time. A partition that the group has not committed has NaN in `done`. */
interface Reading {
  readonly monotonicMs: number;
  readonly ends: readonly number[];
  readonly done: readonly number[];
}

/** One group's progress in one topic: an hour of totals, and a minute for each partition. */
export class LagHistory {
  readonly series: LagSeries = new Series(FIGURES);
  readonly #readings: Reading[] = [];

  /** Whether an offset has gone backwards, as after a seek or a loss, so that earlier samples no longer apply. */
  isRewoundBy({ partitions }: TopicLag): boolean {
    const last = this.#readings.at(-1);
    return last !== undefined && partitions.some(({ end, done }, at) => end < last.ends[at]! || done < last.done[at]!);
  }

  add(tick: number, monotonicMs: number, topic: TopicLag): void {
    const ends = topic.partitions.map(({ end }) => end);
    const done = topic.partitions.map((each) => (Number.isNaN(each.offset) ? Number.NaN : each.done));
    const reading = { monotonicMs, ends, done };
    const previous = this.#readings.at(-1);
    if (this.#readings.push(reading) > SAMPLES_PER_MINUTE + 1) this.#readings.shift();

    const { lag, ageMs } = totalsOf(topic);
    // After an unknown sample, a partition's offset would look like its first commit.
    const isComparable = previous !== undefined && !Number.isNaN(lag + this.series.get('lag', this.series.lastTick));
    const rates = isComparable ? ratesBetween(previous, reading) : UNKNOWN_RATES;
    this.series.add(tick, { lag, ageMs, ...rates });
  }

  /** The rates of the last minute. If some samples have no commit, the rate out is that between two commits. */
  rates(): Rates {
    const { series } = this;
    const { lastTick } = series;
    if (Number.isNaN(series.get('lag', lastTick))) return UNKNOWN_RATES;

    const inPerSecond = series.mean('inPerSecond', lastTick - SAMPLES_PER_MINUTE, lastTick);
    const last = currentCommit(series);
    const previous = last === undefined ? undefined : commitAtOrBefore(series, last - 1);
    if (last === undefined || previous === undefined || previous === last - 1) {
      return { inPerSecond, outPerSecond: series.mean('outPerSecond', lastTick - SAMPLES_PER_MINUTE, lastTick) };
    }

    // The time of a commit is known only to ten seconds, which matters less over two minutes.
    const first = commitAtOrBefore(series, last - 2 * SAMPLES_PER_MINUTE) ?? previous;
    return { inPerSecond, outPerSecond: series.mean('outPerSecond', first, last) };
  }

  /** The rates of one partition in the last minute. */
  ratesOf(partition: number): Rates {
    const first = this.#readings[0]!;
    const last = this.#readings.at(-1)!;
    const seconds = (last.monotonicMs - first.monotonicMs) / 1000;
    if (seconds < SAMPLE_MS / 2000) return UNKNOWN_RATES;
    return {
      inPerSecond: (last.ends[partition]! - first.ends[partition]!) / seconds,
      outPerSecond: (last.done[partition]! - first.done[partition]!) / seconds,
    };
  }

  /** The latest lag of each partition that has a committed offset. */
  lags(): number[] {
    const { ends, done } = this.#readings.at(-1)!;
    return ends.map((end, at) => Math.max(0, end - done[at]!) || 0);
  }
}

function ratesBetween(before: Reading, after: Reading): Rates {
  let written = 0;
  let committed = 0;
  for (const [at, end] of before.ends.entries()) {
    const added = after.ends[at]! - end;
    written += added;
    // A first commit does not tell where the consumer began, so it counts as keeping up.
    const done = Number.isNaN(before.done[at]) ? added : after.done[at]! - before.done[at]!;
    if (!Number.isNaN(after.done[at])) committed += done;
  }
  const seconds = (after.monotonicMs - before.monotonicMs) / 1000;
  if (seconds === 0 || Number.isNaN(written)) return UNKNOWN_RATES;
  return { inPerSecond: written / seconds, outPerSecond: committed / seconds };
}

/** The latest tick, up to `tick`, at which the group had committed more than at the tick before. */
export function commitAtOrBefore(series: LagSeries, tick: number): number | undefined {
  for (let at = tick; at >= series.firstTick; at--) if (series.get('outPerSecond', at) > 0) return at;
  return undefined;
}

/** The tick of the latest commit, unless the next one is overdue, judging by the interval before it. */
export function currentCommit(series: LagSeries): number | undefined {
  const last = commitAtOrBefore(series, series.lastTick);
  if (last === undefined) return undefined;
  const interval = last - (commitAtOrBefore(series, last - 1) ?? last);
  return series.lastTick - last <= 2 * interval + 1 ? last : undefined;
}
