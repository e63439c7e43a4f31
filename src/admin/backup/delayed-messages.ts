/** Finds the delayed messages that were pending at a restore's point in time (ADR 0130). */
import { partitionKey } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Account } from '../copy/account.ts';
import { type CopyOfTarget, copyPending, findPending, type SchedulerLog } from '../copy/pending-messages.ts';
import type { Cut } from './cut.ts';
import { readBatches, type SourcePartition, type SourceTopic } from './restore-source.ts';

export interface DelayedMessages {
  readonly count: number;
  /** Schedules the messages. Call it after the topics have been created, and before they are promoted. */
  copyTo(cluster: Cluster): Promise<void>;
}

/**
 * @param schedulerLog the partitions of __scheduled_messages
 * @param names the restored topics, with their new names
 */
export async function findDelayedMessages(
  schedulerLog: readonly SourcePartition[],
  names: ReadonlyMap<SourceTopic, string>,
  { scans }: Cut,
  { atMs, signal }: { readonly atMs?: number | undefined; readonly signal: AbortSignal },
  account: Account,
): Promise<DelayedMessages> {
  const copies = new Map<string, CopyOfTarget>();
  for (const [{ topicId, partitions }, topic] of names) {
    for (const [partition, source] of partitions.entries()) {
      const copy: CopyOfTarget = { place: { topic, partition }, has: (each) => scans.get(source)!.hasBatch(each) };
      copies.set(partitionKey({ topicId, partition }), copy);
    }
  }
  const found: (readonly [SchedulerLog, Float64Array])[] = [];
  for (const partition of schedulerLog) {
    const log: SchedulerLog = {
      async *read() {
        let offset = partition.earlierOffset;
        for await (const chunk of readBatches(partition, 0, () => {}, signal)) {
          for (const { nextOffset, count } of chunk) {
            if (atMs !== undefined && nextOffset - offset > count) account.omit(COMPACTED);
            offset = Math.max(offset, nextOffset);
          }
          yield chunk;
        }
      },
      isBeforeCut: (batch) =>
        scans.get(partition)!.select(batch) !== undefined &&
        (batch.isTransactional || batch.baseOffset < partition.cutOffset),
    };
    found.push([log, await findPending(log, copies)]);
  }
  return {
    count: found.reduce((sum, [, offsets]) => sum + offsets.length, 0),
    async copyTo(cluster) {
      for (const [log, offsets] of found) await copyPending(cluster, log, copies, offsets);
    },
  };
}

const COMPACTED =
  'delayed messages that were pending at that time may be missing, if they were delivered and compacted before the next backup';
