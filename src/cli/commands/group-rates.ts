import { partitionName } from '../../../protocol/topic-partition.ts';
import { totalProgress } from '../../client/groups/outlook.ts';
import type { GroupProgress, PartitionProgress } from '../../client/groups/progress.ts';

const WINDOW_MS = 150_000;
/** A commit is noticed up to one refresh late. Over a shorter time, that could turn an outlook into its opposite. */
const MIN_SPAN_MS = 25_000;

interface Reading {
  readonly atMs: number;
  readonly offset: number | null;
  readonly end: number;
  readonly isCaughtUp: boolean;
}

/** Measures a group's rates between the refreshes of a command, for Apache Kafka, whose brokers do not report them. */
export class RateMeter {
  /** By partition, oldest first. */
  #readings = new Map<string, Reading[]>();

  withRates(progress: GroupProgress, atMs: number): GroupProgress {
    const readings = new Map<string, Reading[]>();
    const partitions = progress.partitions.map((each) => {
      const { offset, end } = each;
      if (end === null) return each;

      const earlier = this.#readings.get(partitionName(each)) ?? [];
      const previous = earlier.at(-1);
      // A first commit does not tell where the consumer began, and a reset ends what was measured before it.
      const isContinued =
        previous !== undefined &&
        end >= previous.end &&
        (previous.offset === null ? offset === null : (offset ?? -1) >= previous.offset);
      const kept = isContinued ? earlier.filter((reading) => atMs - reading.atMs <= WINDOW_MS) : [];
      const all = [...kept, { atMs, offset, end, isCaughtUp: each.lag === 0 }];
      readings.set(partitionName(each), all);
      return { ...each, ...ratesOf(all) };
    });
    this.#readings = readings;
    return { ...progress, ...totalProgress(partitions), partitions };
  }
}

/** Measures from commit to commit, because offsets advance in steps. Having nothing to commit counts as a commit. */
function ratesOf(readings: readonly Reading[]): Partial<Pick<PartitionProgress, 'inPerSecond' | 'outPerSecond'>> {
  const commits = readings.filter(
    ({ offset, isCaughtUp }, at) => isCaughtUp || (at > 0 && offset !== readings[at - 1]!.offset),
  );
  const now = readings.at(-1)!;
  const silenceMs = now.atMs - (commits.at(-1) ?? readings[0]!).atMs;
  const longestGapMs = Math.max(0, ...commits.map(({ atMs }, at) => atMs - (commits[at - 1] ?? readings[0]!).atMs));
  const hasStopped = silenceMs >= Math.max(MIN_SPAN_MS, 2 * longestGapMs);

  const first = hasStopped ? (commits.at(-1) ?? readings[0]) : commits[0];
  const last = hasStopped ? now : commits.at(-1);
  if (first === undefined || last === undefined || last.atMs - first.atMs < MIN_SPAN_MS) return {};

  const seconds = (last.atMs - first.atMs) / 1000;
  const handled = (last.offset ?? 0) - (first.offset ?? 0);
  if (handled === 0 && !hasStopped && !now.isCaughtUp) return {};
  return { inPerSecond: (last.end - first.end) / seconds, outPerSecond: handled / seconds };
}
