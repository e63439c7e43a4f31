import { NO_PRODUCER_ID } from '../../../../../protocol/records/record.ts';
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../../../common/collections/safe-keys.ts';
import { type Offset, type SnapshotRegistry, TimelineMap } from '../../runtime/timeline.ts';
import type { OffsetCommitRecord, OffsetCommitValue } from '../group-records.ts';

/** A group's position in a partition. */
export interface CommittedOffset {
  readonly offset: number;
  /** The leader epoch that the consumer saw at this position, or −1 if it sent none. */
  readonly leaderEpoch: number;
  /** The leader epoch in which the offset was valid, or −1 if it was stored without one (see `LostOffsets`). */
  readonly seenEpoch: number;
  readonly metadata: string;
  readonly commitTimestampMs: number;
  /** When the offset expires; null if the broker's retention period applies. */
  readonly expireTimestampMs: number | null;
  /** The ID of the topic, or the zero UUID if the offset was stored in a record version that has no topic ID. */
  readonly topicId: string;
  /**
   * The offset of the commit record in the log. When two commits conflict, the later record wins, regardless of the
   * order in which their transactions complete.
   */
  readonly recordOffset: Offset;
}

/** The record value that stores an offset again. */
export function storedValue(committed: CommittedOffset): OffsetCommitValue {
  const { offset, leaderEpoch, seenEpoch, metadata, topicId, commitTimestampMs: commitTimestamp } = committed;
  const expireTimestamp = committed.expireTimestampMs ?? -1;
  return { offset, leaderEpoch, seenEpoch, metadata, topicId, commitTimestamp, expireTimestamp };
}

/** The uncommitted offsets of a group in one partition. */
interface PendingOffsets {
  readonly key: OffsetCommitRecord['key'];
  readonly byProducer: TimelineMap<IntegerKey, CommittedOffset>;
}

type TopicOffsets<V extends object> = TimelineMap<string, TimelineMap<number, V>>;

/** Offsets by group, topic and partition. Empty maps are removed. */
class OffsetTree<V extends object> {
  readonly #registry: SnapshotRegistry;
  readonly #groups: TimelineMap<string, TopicOffsets<V>>;
  /** The latest number of offsets. */
  size = 0;
  readonly #count = (before: V | undefined, after: V | undefined): void => {
    this.size += Number(after !== undefined) - Number(before !== undefined);
  };

  constructor(registry: SnapshotRegistry) {
    this.#registry = registry;
    this.#groups = new TimelineMap(registry);
  }

  group(groupId: string, at?: Offset): TopicOffsets<V> | undefined {
    return this.#groups.get(groupId, at);
  }

  groupIds(): Iterable<string> {
    return this.#groups.keys();
  }

  get(groupId: string, topic: string, partition: number, at?: Offset): V | undefined {
    return this.#groups.get(groupId, at)?.get(topic, at)?.get(partition, at);
  }

  set(groupId: string, topic: string, partition: number, value: V): void {
    const topics = getOrInsert(this.#groups, groupId, () => new TimelineMap(this.#registry));
    const partitions = getOrInsert(topics, topic, () => new TimelineMap<number, V>(this.#registry, this.#count));
    partitions.set(partition, value);
  }

  delete(groupId: string, topic: string, partition: number): void {
    const topics = this.#groups.get(groupId);
    const partitions = topics?.get(topic);
    if (topics === undefined || partitions === undefined) return;
    partitions.delete(partition);
    if (partitions.isEmpty()) topics.delete(topic);
    if (topics.isEmpty()) this.#groups.delete(groupId);
  }
}

/**
 * Stores the committed offsets of all groups in one __consumer_offsets partition. Transactional offsets are held as
 * pending, keyed by producer ID, until the transaction marker is replayed.
 */
export class OffsetStore {
  readonly #registry: SnapshotRegistry;
  readonly #committed: OffsetTree<CommittedOffset>;
  readonly #pending: OffsetTree<PendingOffsets>;
  /** The partitions in which each open transaction has an offset, keyed by producer ID. */
  readonly #transactions: TimelineMap<IntegerKey, TimelineMap<PendingOffsets, true>>;

  constructor(registry: SnapshotRegistry) {
    this.#registry = registry;
    this.#committed = new OffsetTree(registry);
    this.#pending = new OffsetTree(registry);
    this.#transactions = new TimelineMap(registry);
  }

  /** The number of committed offsets. */
  get size(): number {
    return this.#committed.size;
  }

  get(groupId: string, topic: string, partition: number, at?: Offset): CommittedOffset | undefined {
    return this.#committed.get(groupId, topic, partition, at);
  }

  *ofGroup(groupId: string, at?: Offset): Generator<[topic: string, offsets: Iterable<[number, CommittedOffset]>]> {
    const topics = this.#committed.group(groupId, at);
    if (topics === undefined) return;
    for (const [topic, partitions] of topics.entries(at)) yield [topic, partitions.entries(at)];
  }

  hasOffsets(groupId: string): boolean {
    return this.#committed.group(groupId) !== undefined;
  }

  /** Returns the IDs of all groups that have at least one committed or pending offset. */
  groupIds(): Set<string> {
    return new Set([...this.#committed.groupIds(), ...this.#pending.groupIds()]);
  }

  hasPending(groupId: string, topic: string, partition: number): boolean {
    return this.#pending.get(groupId, topic, partition) !== undefined;
  }

  /** Whether an open transaction has pending offsets for the group. */
  hasOpenTransaction(groupId: string): boolean {
    return this.#pending.group(groupId) !== undefined;
  }

  /** Yields each partition for which the group has a committed or pending offset, without duplicates. */
  *partitionsOf(groupId: string): Generator<[topic: string, partition: number, offset: CommittedOffset]> {
    for (const [topic, offsets] of this.ofGroup(groupId)) {
      for (const [partition, offset] of offsets) yield [topic, partition, offset];
    }
    for (const [topic, partitions] of this.#pending.group(groupId)?.entries() ?? []) {
      for (const [partition, { byProducer }] of partitions.entries()) {
        const [first] = byProducer.values();
        if (this.get(groupId, topic, partition) === undefined) yield [topic, partition, first!];
      }
    }
  }

  replay(recordOffset: Offset, producerId: number, { key, value }: OffsetCommitRecord): void {
    const { group, topic, partition } = key;
    if (value === null) {
      this.#committed.delete(group, topic, partition);
      const pending = this.#pending.get(group, topic, partition);
      if (pending === undefined) return;
      for (const producer of pending.byProducer.keys()) this.#transactions.get(producer)!.delete(pending);
      this.#pending.delete(group, topic, partition);
      return;
    }
    const offset = {
      offset: value.offset,
      leaderEpoch: value.leaderEpoch,
      seenEpoch: value.seenEpoch,
      metadata: value.metadata,
      commitTimestampMs: value.commitTimestamp,
      expireTimestampMs: value.expireTimestamp < 0 ? null : value.expireTimestamp,
      topicId: value.topicId,
      recordOffset,
    };
    if (producerId === NO_PRODUCER_ID) this.#committed.set(group, topic, partition, offset);
    else this.#addPending(integerKey(producerId), key, offset);
  }

  #addPending(producer: IntegerKey, key: PendingOffsets['key'], offset: CommittedOffset): void {
    const { group, topic, partition } = key;
    const pending = this.#pending.get(group, topic, partition) ?? { key, byProducer: new TimelineMap(this.#registry) };
    this.#pending.set(group, topic, partition, pending);
    pending.byProducer.set(producer, offset);
    getOrInsert(this.#transactions, producer, () => new TimelineMap(this.#registry)).set(pending, true);
  }

  /** Replays a transaction's marker: applies or discards its offsets. */
  replayEndTransaction(producerId: number, committed: boolean): void {
    const producer = integerKey(producerId);
    for (const { key, byProducer } of this.#transactions.get(producer)?.keys() ?? []) {
      if (committed) this.#settle(key.group, key.topic, key.partition, byProducer.get(producer)!);
      byProducer.delete(producer);
      if (byProducer.isEmpty()) this.#pending.delete(key.group, key.topic, key.partition);
    }
    this.#transactions.delete(producer);
  }

  /**
   * If two commits conflict, the later commit record wins regardless of marker order, because compaction retains that
   * record.
   */
  #settle(groupId: string, topic: string, partition: number, value: CommittedOffset): void {
    const present = this.#committed.get(groupId, topic, partition);
    if (present !== undefined && present.recordOffset > value.recordOffset) return;
    this.#committed.set(groupId, topic, partition, value);
  }
}
