/**
 * What the clients of a storage workload have sent and been promised. It is plain data, so that a copy can be kept with
 * each crash state. Everything in it comes from Kafka responses, never from the broker's files or memory.
 */
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';

export interface SentRecord {
  readonly key: string;
  /** Null for a tombstone. */
  readonly value: string | null;
  /** Identifies the record, even if it is a tombstone. */
  readonly timestamp: number;
  readonly transaction?: number;
  /** The offset of a mirrored record in its source. */
  readonly sourceOffset?: number;
  /** Undefined unless the record was acknowledged or read. */
  offset?: number;
  /** Whether a graceful shutdown has flushed the record. */
  isFlushed?: boolean;
}

export interface SentBatch {
  readonly producerId: number;
  readonly baseSequence: number;
  readonly records: SentRecord[];
}

export interface PartitionLedger extends TopicPartition {
  readonly records: SentRecord[];
  /** The highest offset of an acknowledged DeleteRecords request. */
  deletedBefore: number;
  /** The highest offset of any DeleteRecords request. */
  mayStartAt: number;
  lastBatch?: SentBatch;
  /** The group's acknowledged offset (−1 for none), followed by commits with an unknown outcome. */
  commits: number[];
  /** Every offset that the group has ever tried to commit. */
  readonly everCommitted: number[];
}

export interface TopicLedger {
  /** `changing` means that a request to create or delete the topic has no response yet. */
  state: 'exists' | 'deleted' | 'changing';
  topicId?: string;
  wasCompacted: boolean;
  readonly hasRetention: boolean;
  readonly partitions: PartitionLedger[];
}

export interface Ledger {
  readonly topics: Map<string, TopicLedger>;
  readonly transactions: ('committed' | 'aborted' | 'unknown')[];
  /** The timestamps of unacknowledged records of deleted topics, which may still arrive in a re-created one. */
  readonly strays: Set<number>;
  /** The last record timestamp, producer ID or committed offset that was handed out. */
  counter: number;
}

export function newLedger(): Ledger {
  return { topics: new Map(), transactions: [], strays: new Set(), counter: 0 };
}

/** Like `structuredClone`, but several times faster. */
export function copyLedger({ topics, transactions, strays, counter }: Ledger): Ledger {
  const copyPartition = (place: PartitionLedger): PartitionLedger => {
    const records = place.records.map((record) => ({ ...record }));
    const copyOf = (record: SentRecord): SentRecord => records[place.records.lastIndexOf(record)]!;
    const { lastBatch, commits, everCommitted } = place;
    return {
      ...place,
      records,
      commits: [...commits],
      everCommitted: [...everCommitted],
      ...(lastBatch && { lastBatch: { ...lastBatch, records: lastBatch.records.map(copyOf) } }),
    };
  };
  return {
    topics: new Map(
      Array.from(topics, ([name, topic]) => [name, { ...topic, partitions: topic.partitions.map(copyPartition) }]),
    ),
    transactions: [...transactions],
    strays: new Set(strays),
    counter,
  };
}

export function existingPartitions({ topics }: Ledger): PartitionLedger[] {
  return [...topics.values()].flatMap(({ state, partitions }) => (state === 'exists' ? partitions : []));
}

export function markFlushed(ledger: Ledger): void {
  for (const { records } of existingPartitions(ledger)) {
    for (const record of records) record.isFlushed = record.offset !== undefined;
  }
}

export function describeRecord(partition: TopicPartition, { offset, key, value }: SentRecord): string {
  return `${partitionName(partition)}:${offset} (${key}=${value})`;
}
