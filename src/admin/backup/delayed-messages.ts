/** Finds the delayed messages that were pending at a restore's point in time (ADR 0130). */
import { partitionKey } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { countWhile } from '../../common/collections/binary-search.ts';
import type { CopySummary } from '../copy/copy-summary.ts';
import {
  type Copies,
  type CopyOfTarget,
  copyPending,
  findPending,
  type MessageFilter,
  type SchedulerLog,
} from '../copy/pending-messages.ts';
import type { Cut } from './cut.ts';
import { readBatches, type SourcePartition, type SourceTopic } from './restore-source.ts';

export interface DelayedMessages {
  readonly count: number;
  /**
   * Schedules the messages. Call it after the topics have been created, and before they are promoted.
   * @param filters by the topics' new names
   */
  copyTo(cluster: Cluster, filters: ReadonlyMap<string, MessageFilter>): Promise<void>;
}

/**
 * @param schedulerLog the partitions of __scheduled_messages
 * @param earlierLog the same in the backup before the point in time. A partition that ends with that backup also gets
 * the messages that were pending then, because it lacks the later deliveries (ADR 0130).
 * @param names the restored topics, with their new names
 */
export async function findDelayedMessages(
  schedulerLog: readonly SourcePartition[],
  earlierLog: readonly SourcePartition[],
  names: ReadonlyMap<SourceTopic, string>,
  { scans }: Cut,
  { atMs, signal }: { readonly atMs?: number | undefined; readonly signal: AbortSignal },
  summary: CopySummary,
): Promise<DelayedMessages> {
  const all = new Map<string, CopyOfTarget>();
  const endingEarly = new Map<string, CopyOfTarget>();
  for (const [{ topicId, partitions }, topic] of names) {
    for (const [partition, source] of partitions.entries()) {
      const copy: CopyOfTarget = { place: { topic, partition }, has: (each) => scans.get(source)!.hasBatch(each) };
      all.set(partitionKey({ topicId, partition }), copy);
      if (source.endsEarly) endingEarly.set(partitionKey({ topicId, partition }), copy);
    }
  }

  const found: { readonly log: SchedulerLog; readonly copies: Copies; readonly offsets: Float64Array }[] = [];
  const counted = new Map<number, Float64Array>();
  let count = 0;
  for (const [at, partition] of [...earlierLog, ...schedulerLog].entries()) {
    const copies = at < earlierLog.length ? endingEarly : all;
    const log: SchedulerLog = {
      async *read() {
        let offset = partition.earlierOffset;
        for await (const chunk of readBatches(partition, 0, () => {}, signal)) {
          for (const batch of chunk) {
            if (atMs !== undefined && batch.nextOffset - offset > batch.count) summary.omit(COMPACTED);
            offset = Math.max(offset, batch.nextOffset);
          }
          yield chunk;
        }
      },
      isBeforeCut: (batch) =>
        scans.get(partition)!.select(batch) !== undefined &&
        (batch.isTransactional || batch.baseOffset < partition.cutOffset),
    };

    const offsets = await findPending(log, copies);
    found.push({ log, copies, offsets });
    if (partition.endsEarly && offsets.length > 0 && endingEarly.size < all.size) summary.warn(OUTDATED);

    // A message that is pending in both logs is sent twice, but stored once.
    const known = counted.get(partition.partition) ?? [];
    const isNew = (offset: number) => known[countWhile(known.length, (index) => known[index]! < offset)] !== offset;
    count += offsets.filter(isNew).length;
    counted.set(partition.partition, offsets);
  }

  return {
    count,
    async copyTo(cluster, filters) {
      for (const { log, copies, offsets } of found) await copyPending(cluster, log, copies, offsets, filters);
    },
  };
}

const OUTDATED =
  'delayed messages come from the backup before that time, so those that were delivered or cancelled in between are delivered again';
const COMPACTED =
  'delayed messages that were pending at that time may be missing, if they were delivered and compacted before the next backup';
