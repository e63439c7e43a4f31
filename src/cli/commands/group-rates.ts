import { partitionName } from '../../../protocol/topic-partition.ts';
import { totalProgress } from '../../client/groups/outlook.ts';
import type { GroupProgress, PartitionProgress } from '../../client/groups/progress.ts';

const WINDOW_MS = 60_000;
/** A shorter time may include no commit at all. */
const MIN_WINDOW_MS = 10_000;

interface Reading {
  readonly atMs: number;
  readonly partitions: ReadonlyMap<string, PartitionProgress>;
}

/** Measures a group's rates between the refreshes of a command, for Apache Kafka, whose brokers do not report them. */
export class RateMeter {
  #readings: Reading[] = [];

  withRates(progress: GroupProgress, atMs: number): GroupProgress {
    const previous = this.#readings.at(-1)?.partitions;
    const isRewound = progress.partitions.some((each) => {
      const { offset = null } = previous?.get(partitionName(each)) ?? {};
      return offset !== null && each.offset !== null && each.offset < offset;
    });
    this.#readings = isRewound ? [] : this.#readings.filter((each) => atMs - each.atMs <= WINDOW_MS);
    this.#readings.push({ atMs, partitions: new Map(progress.partitions.map((each) => [partitionName(each), each])) });

    const first = this.#readings[0]!;
    if (atMs - first.atMs < MIN_WINDOW_MS) return progress;
    const seconds = (atMs - first.atMs) / 1000;
    const partitions = progress.partitions.map((each) => {
      const before = first.partitions.get(partitionName(each));
      if (before?.end == null || before.lag === null || each.end === null || each.lag === null) return each;
      const written = each.end - before.end;
      // A first commit does not tell where the consumer began.
      const handled = before.offset === null ? 0 : written - (each.lag - before.lag);
      return { ...each, inPerSecond: written / seconds, outPerSecond: handled / seconds };
    });
    return { ...progress, ...totalProgress(partitions), partitions };
  }
}
