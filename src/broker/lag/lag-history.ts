import { type Outlook, outlookFromRates, UNKNOWN_OUTLOOK } from '../../client/groups/outlook.ts';
import { type PartitionProgress, type TopicProgress, totalsOf } from './group-progress.ts';
import { SAMPLE_MS, SAMPLES_PER_MINUTE, Series } from './series.ts';

export const FIGURES = ['lag', 'ageMs', 'inPerSecond', 'outPerSecond'] as const;
export type LagSeries = Series<(typeof FIGURES)[number]>;

export interface Rates {
  readonly inPerSecond: number;
  readonly outPerSecond: number;
}

export const UNKNOWN_RATES: Rates = { inPerSecond: Number.NaN, outPerSecond: Number.NaN };

/** A partition is up to date if the group has committed what was written this many samples ago. */
const UNCOMMITTED_SAMPLES = 2;

/** The offsets of all partitions at one time. A partition that the group does not read has none. */
interface Reading {
  readonly tick: number;
  readonly monotonicMs: number;
  readonly ends: readonly (number | undefined)[];
  readonly done: readonly number[];
}

/** How many more partitions may get a series of their own. */
export interface SeriesBudget {
  left: number;
}

/**
 * One group's progress in one topic: an hour of totals, and a minute for each partition. A partition that is still
 * behind after a commit gets an hour too, so that the traffic of the others cannot hide its lag.
 */
export class LagHistory {
  readonly series: LagSeries = new Series(FIGURES);
  readonly #readings: Reading[] = [];
  readonly #behind = new Map<number, LagSeries>();

  /** The series of the partitions that are behind, by partition. */
  get behind(): ReadonlyMap<number, LagSeries> {
    return this.#behind;
  }

  /** Whether an offset has gone backwards, as after a seek or a loss, so that earlier samples no longer apply. */
  isRewoundBy({ partitions }: TopicProgress): boolean {
    const last = this.#readings.at(-1);
    return last !== undefined && partitions.some(({ end, done }, at) => end < last.ends[at]! || done < last.done[at]!);
  }

  add(tick: number, monotonicMs: number, topic: TopicProgress, budget: SeriesBudget): void {
    const ends = topic.partitions.map(({ isRead, end }) => (isRead ? end : undefined));
    const reading = { tick, monotonicMs, ends, done: topic.partitions.map(({ done }) => done) };
    const previous = this.#readings.at(-1);
    if (this.#readings.push(reading) > SAMPLES_PER_MINUTE + 1) this.#readings.shift();

    const rates = previous === undefined ? UNKNOWN_RATES : ratesBetween(previous, reading, ends.keys());
    this.series.add(tick, { ...totalsOf(topic), ...rates });
    if (previous !== undefined && ends.length > 1) this.#followLagging(topic, previous, budget);
  }

  #followLagging({ partitions }: TopicProgress, previous: Reading, budget: SeriesBudget): void {
    const last = this.#readings.length - 1;
    for (const { partition, lag, done } of partitions) {
      const series = this.#behind.get(partition);
      if (lag <= 0 || this.#isUpToDate(partition, done, last)) {
        this.#behind.delete(partition);
      } else if (series !== undefined) {
        this.#addSample(series, partition, last);
      } else if (done > previous.done[partition]! && budget.left > 0) {
        budget.left--;
        const begun = new Series(FIGURES);
        for (const at of this.#readings.keys()) this.#addSample(begun, partition, at);
        this.#behind.set(partition, begun);
      }
    }
  }

  #addSample(series: LagSeries, partition: number, at: number): void {
    const reading = this.#readings[at]!;
    const lag = reading.ends[partition]! - reading.done[partition]!;
    const rates = at === 0 ? UNKNOWN_RATES : ratesBetween(this.#readings[at - 1]!, reading, [partition]);
    series.add(reading.tick, { lag, ageMs: Number.NaN, ...rates });
  }

  #isUpToDate(partition: number, done: number, at: number): boolean {
    return at > 0 && done >= this.#readings[Math.max(0, at - UNCOMMITTED_SAMPLES)]!.ends[partition]!;
  }

  /** The rates of the whole topic. */
  rates(): Rates {
    return currentRates(this.series);
  }

  ratesOf(partition: number): Rates {
    const first = this.#readings[0]!;
    const last = this.#readings.at(-1)!;
    const series = last.ends.length === 1 ? this.series : this.#behind.get(partition);
    if (series !== undefined) return currentRates(series);
    return last.monotonicMs - first.monotonicMs < SAMPLE_MS / 2
      ? UNKNOWN_RATES
      : ratesBetween(first, last, [partition]);
  }

  /** Judges each partition by itself. */
  outlooks({ partitions }: TopicProgress): Outlook[] {
    const isCommitting = currentCommit(this.series) !== undefined;
    const behind = new Set(partitions.filter((each) => each.lag > 0 && !this.#keepsUp(each, isCommitting)));
    const backlog = behind.values().reduce((sum, { lag }) => sum + lag, 0);
    return partitions.map((each): Outlook => {
      const { lag, partition } = each;
      if (behind.has(each)) return outlookFromRates({ lag, ...this.ratesOf(partition) }, backlog);
      if (!(lag > 0)) return outlookFromRates({ lag, ...UNKNOWN_RATES });
      // Records have just arrived, and it is too early to tell whether an idle group will read them.
      return isCommitting ? { trend: 'keeping up', catchUpMs: Number.NaN } : UNKNOWN_OUTLOOK;
    });
  }

  /** Whether a partition is up to date, or was at the latest commit of a group whose next one is not overdue. */
  #keepsUp({ partition, done }: PartitionProgress, isCommitting: boolean): boolean {
    const readings = this.#readings;
    if (this.#isUpToDate(partition, done, readings.length - 1)) return true;
    const at = readings.findLastIndex(({ tick }) => this.series.get('outPerSecond', tick) > 0);
    return isCommitting && this.#isUpToDate(partition, done, at);
  }
}

/** The rates of the last minute. If some samples have no commit, the rate out is that between two commits. */
function currentRates(series: LagSeries): Rates {
  const { lastTick } = series;
  const meanOf = (name: keyof Rates): number =>
    Number.isNaN(series.get(name, lastTick)) ? Number.NaN : series.mean(name, lastTick - SAMPLES_PER_MINUTE, lastTick);

  const inPerSecond = meanOf('inPerSecond');
  const outPerSecond = meanOf('outPerSecond');
  const last = Number.isNaN(outPerSecond) ? undefined : currentCommit(series);
  const previous = last === undefined ? undefined : commitAtOrBefore(series, last - 1);
  if (last === undefined || previous === undefined) return { inPerSecond, outPerSecond };
  // Members that rarely commit may do so in neighbouring samples, so it takes three in a row.
  if (previous === last - 1 && series.get('outPerSecond', last - 2) !== 0) return { inPerSecond, outPerSecond };

  // The time of a commit is known only to ten seconds, which matters less over two minutes.
  const first = commitAtOrBefore(series, last - 2 * SAMPLES_PER_MINUTE) ?? previous;
  return { inPerSecond, outPerSecond: series.mean('outPerSecond', first, last) };
}

function ratesBetween(before: Reading, after: Reading, partitions: Iterable<number>): Rates {
  let written = 0;
  let committed = 0;
  let isAnyRead = false;
  for (const at of partitions) {
    if (before.ends[at] === undefined || after.ends[at] === undefined) continue;
    isAnyRead = true;
    const added = after.ends[at] - before.ends[at];
    written += added;
    // While the position is unknown, the group has committed nothing, which says nothing unless there is traffic.
    if (added !== 0 || !Number.isNaN(after.done[at])) committed += after.done[at]! - before.done[at]!;
  }
  const seconds = (after.monotonicMs - before.monotonicMs) / 1000;
  if (seconds === 0 || !isAnyRead) return UNKNOWN_RATES;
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
