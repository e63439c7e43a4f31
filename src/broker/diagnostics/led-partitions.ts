/** Describes the partitions that this broker leads, and the queues that consume them. */
import { partitionKey } from '../../../protocol/topic-partition.ts';
import { isInternalTopic } from '../../common/config/system-topics.ts';
import type { Partition } from '../replication/partition.ts';
import { isAcquirable, isComplete } from '../share/window.ts';
import type { Sources } from './collectors/collectors.ts';
import type { BlockedQueue, FetchHistory, PartitionView } from './evidence.ts';
import { MAX_PARTITIONS, MAX_TROUBLED } from './examination-limits.ts';
import type { LeaderEvidence } from './leader-evidence.ts';

/** Describes the partitions of `topics` that this broker leads. */
export function ownEvidence(sources: Sources, topics: readonly string[], clientIds: readonly string[]): LeaderEvidence {
  const { clock, image, replicas } = sources;
  const { reads, samples, clients } = sources.collectors;
  const nowMs = clock.monotonic();
  const byPartition = topics.length === 0 ? new Map<string, FetchHistory[]>() : reads.byPartition(nowMs);
  const wanted = new Set(topics);
  const partitions: PartitionView[] = [];
  for (const topic of wanted) {
    for (const index of image().topicsByName.get(topic)?.partitions.keys() ?? []) {
      const partition = replicas.find(topic, index);
      if (partition?.isLeader && partitions.length < MAX_PARTITIONS) {
        partitions.push(logOf(sources, partition, byPartition, nowMs));
      }
    }
  }
  const known = new Set(clientIds.length === 0 ? [] : clients.all(nowMs).map(({ sender }) => sender.clientId));
  const keys = samples.keys(nowMs).filter(({ topic }) => wanted.has(topic));
  const groupClientIds = [...sources.collectors.members.clientIds()].filter((clientId) => clientIds.includes(clientId));
  return { nowMs, partitions, keys, clientIds: clientIds.filter((clientId) => known.has(clientId)), groupClientIds };
}

export function troubledPartitions(sources: Sources, nowMs: number): PartitionView[] {
  const troubled: PartitionView[] = [];
  const reads = sources.collectors.reads.byPartition(nowMs);
  const overtaken = new Set<string>();
  for (const [key, each] of reads) if (each.some(({ outOfRange }) => outOfRange?.wasReading)) overtaken.add(key);
  for (const partition of sources.replicas.all()) {
    const { isLeader, log, topicId, topicPartition } = partition;
    const isTroubled =
      log.lastStableOffset < log.highWatermark ||
      (overtaken.size > 0 && overtaken.has(partitionKey({ topicId, partition: topicPartition.partition })));
    if (!isLeader || !isTroubled || isInternalTopic(topicPartition.topic)) continue;
    if (troubled.push(logOf(sources, partition, reads, nowMs)) === MAX_TROUBLED) break;
  }
  return troubled;
}

export function blockedQueues(sources: Sources, nowMs: number): BlockedQueue[] {
  const { groups, ports } = sources.shares;
  const blocked: BlockedQueue[] = [];
  for (const group of groups) {
    const { maxRecordLocks: maxLocks } = group.settings();
    for (const { partition, window, acquiredMs } of group.partitions.values()) {
      const { startOffset: offset, size, runs } = window;
      const waiting = partition.log.highWatermark - offset - size;
      if (size < maxLocks || waiting <= 0 || runs.some(isAcquirable)) continue;
      if (window.count(({ deliveryState }) => isComplete(deliveryState)) < size / 2) continue;
      const sinceMs = nowMs - (ports.clock.monotonic() - acquiredMs);
      blocked.push({ groupId: group.id, ...partition.topicPartition, offset, maxLocks, waiting, sinceMs });
      if (blocked.length === MAX_TROUBLED) return blocked;
    }
  }
  return blocked;
}

function logOf(
  sources: Sources,
  partition: Partition,
  reads: ReadonlyMap<string, FetchHistory[]>,
  nowMs: number,
): PartitionView {
  const { topicPartition, topicId, log } = partition;
  const transaction = sources.collectors.writes.openTransaction(partition, nowMs);
  const { transactionWatch } = sources;
  return {
    ...topicPartition,
    logStartOffset: log.logStartOffset,
    lastStableOffset: log.lastStableOffset,
    highWatermark: log.highWatermark,
    logEndOffset: log.logEndOffset,
    isTransactional: log.producers.hasMarkers,
    transaction: transaction && {
      ...transaction,
      isHanging: transactionWatch.hangsAt(topicPartition, log.lastStableOffset),
    },
    reads: reads.get(partitionKey({ topicId, partition: topicPartition.partition })) ?? [],
  };
}
