import { partitionKey } from '../../../protocol/topic-partition.ts';
import { isInternalTopic } from '../../common/config/system-topics.ts';
import type { Partition } from '../replication/partition.ts';
import { isAcquirable, isComplete } from '../share/window.ts';
import type { Collectors } from './collectors/collectors.ts';
import type { BlockedQueue, FetchHistory, PartitionView } from './evidence.ts';
import { MAX_PARTITIONS, MAX_TROUBLED } from './examination-limits.ts';
import type { LeaderEvidence } from './leader-evidence.ts';
import type { DiagnosticsPorts } from './ports.ts';

/** Describes the partitions that this broker leads, and the queues that consume them. */
export class LedPartitions {
  readonly #ports: DiagnosticsPorts;
  readonly #collectors: Collectors;

  constructor(ports: DiagnosticsPorts, collectors: Collectors) {
    this.#ports = ports;
    this.#collectors = collectors;
  }

  /** Describes the partitions of `topics` that this broker leads. */
  asLeader(topics: readonly string[], clientIds: readonly string[]): LeaderEvidence {
    const { clock, image, replicas } = this.#ports;
    const { reads, samples, clients } = this.#collectors;
    const nowMs = clock.monotonic();
    const byPartition = topics.length === 0 ? new Map<string, FetchHistory[]>() : reads.byPartition(nowMs);
    const wanted = new Set(topics);
    const partitions: PartitionView[] = [];
    for (const topic of wanted) {
      for (const index of image().topicsByName.get(topic)?.partitions.keys() ?? []) {
        const partition = replicas.find(topic, index);
        if (partition?.isLeader && partitions.length < MAX_PARTITIONS) {
          partitions.push(this.#logOf(partition, byPartition, nowMs));
        }
      }
    }
    const known = new Set(clientIds.length === 0 ? [] : clients.all(nowMs).map(({ sender }) => sender.clientId));
    const keys = samples.keys(nowMs).filter(({ topic }) => wanted.has(topic));
    const groupClientIds = [...this.#collectors.members.clientIds()].filter((clientId) => clientIds.includes(clientId));
    return { nowMs, partitions, keys, clientIds: clientIds.filter((clientId) => known.has(clientId)), groupClientIds };
  }

  troubled(nowMs: number): PartitionView[] {
    const troubled: PartitionView[] = [];
    const reads = this.#collectors.reads.byPartition(nowMs);
    const overtaken = new Set<string>();
    for (const [key, each] of reads) if (each.some(({ outOfRange }) => outOfRange?.wasReading)) overtaken.add(key);
    for (const partition of this.#ports.replicas.all()) {
      const { isLeader, log, topicId, topicPartition } = partition;
      const isTroubled =
        log.lastStableOffset < log.highWatermark ||
        (overtaken.size > 0 && overtaken.has(partitionKey({ topicId, partition: topicPartition.partition })));
      if (!isLeader || !isTroubled || isInternalTopic(topicPartition.topic)) continue;
      if (troubled.push(this.#logOf(partition, reads, nowMs)) === MAX_TROUBLED) break;
    }
    return troubled;
  }

  blockedQueues(nowMs: number): BlockedQueue[] {
    const { groups, ports } = this.#ports.shares;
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

  #logOf(partition: Partition, reads: ReadonlyMap<string, FetchHistory[]>, nowMs: number): PartitionView {
    const { topicPartition, topicId, log } = partition;
    const transaction = this.#collectors.writes.openTransaction(partition, nowMs);
    const { transactionWatch } = this.#ports;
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
}
