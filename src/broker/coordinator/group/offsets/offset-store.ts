/**
 * Stores the committed offsets of all groups in one __consumer_offsets partition. Transactional offsets are held as
 * pending, keyed by producer ID, until the transaction marker is replayed.
 */

import { NO_PRODUCER_ID } from '../../../../../protocol/records/record.ts';
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../../../common/collections/safe-keys.ts';
import { type Offset, type SnapshotRegistry, TimelineMap } from '../../runtime/timeline.ts';
import type { OffsetCommitRecord } from '../group-records.ts';

/** A group's position in a partition. */
export interface CommittedOffset {
  readonly offset: number;
  /** The leader epoch of the last consumed record, or −1 if the client sent none. */
  readonly leaderEpoch: number;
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

type PartitionOffsets = TimelineMap<number, CommittedOffset>;
type TopicOffsets = TimelineMap<string, PartitionOffsets>;

/** Offsets by group, topic and partition. Empty maps are removed. */
class OffsetTree {
  readonly #registry: SnapshotRegistry;
  readonly #groups: TimelineMap<string, TopicOffsets>;

  constructor(registry: SnapshotRegistry) {
    this.#registry = registry;
    this.#groups = new TimelineMap(registry);
  }

  group(groupId: string, at?: Offset): TopicOffsets | undefined {
    return this.#groups.get(groupId, at);
  }

  groupIds(): Iterable<string> {
    return this.#groups.keys();
  }

  get(groupId: string, topic: string, partition: number, at?: Offset): CommittedOffset | undefined {
    return this.#groups.get(groupId, at)?.get(topic, at)?.get(partition, at);
  }

  set(groupId: string, topic: string, partition: number, value: CommittedOffset): void {
    const topics = getOrInsert(this.#groups, groupId, () => new TimelineMap(this.#registry));
    const partitions = getOrInsert(topics, topic, () => new TimelineMap(this.#registry));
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

export class OffsetStore {
  readonly #registry: SnapshotRegistry;
  readonly #committed: OffsetTree;
  /** The uncommitted offsets of open transactions, keyed by producer ID. */
  readonly #pending: TimelineMap<IntegerKey, OffsetTree>;

  constructor(registry: SnapshotRegistry) {
    this.#registry = registry;
    this.#committed = new OffsetTree(registry);
    this.#pending = new TimelineMap(registry);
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
    const ids = new Set(this.#committed.groupIds());
    for (const tree of this.#pending.values()) for (const id of tree.groupIds()) ids.add(id);
    return ids;
  }

  hasPending(groupId: string, topic: string, partition: number): boolean {
    for (const tree of this.#pending.values()) if (tree.get(groupId, topic, partition) !== undefined) return true;
    return false;
  }

  /** Like `hasPending`, but visits the open transactions only once. The result is valid until the next replay. */
  pendingLookup(): OffsetStore['hasPending'] {
    const groups = new Map<string, Map<string, Set<number>>>();
    for (const tree of this.#pending.values()) {
      for (const groupId of tree.groupIds()) {
        const topics = getOrInsert(groups, groupId, () => new Map<string, Set<number>>());
        for (const [topic, offsets] of tree.group(groupId)!.entries()) {
          const partitions = getOrInsert(topics, topic, () => new Set<number>());
          for (const partition of offsets.keys()) partitions.add(partition);
        }
      }
    }
    return (groupId, topic, partition) => groups.get(groupId)?.get(topic)?.has(partition) === true;
  }

  /** Whether an open transaction has pending offsets for the group. */
  hasOpenTransaction(groupId: string): boolean {
    for (const tree of this.#pending.values()) if (tree.group(groupId) !== undefined) return true;
    return false;
  }

  /** Yields each partition for which the group has a committed or pending offset, without duplicates. */
  *partitionsOf(groupId: string): Generator<[topic: string, partition: number, offset: CommittedOffset]> {
    const seen = new Set<string>();
    for (const tree of [this.#committed, ...this.#pending.values()]) {
      const topics = tree.group(groupId);
      if (topics === undefined) continue;
      for (const [topic, partitions] of topics.entries()) {
        for (const [partition, offset] of partitions.entries()) {
          const key = `${topic}\n${partition}`;
          if (seen.has(key)) continue;
          seen.add(key);
          yield [topic, partition, offset];
        }
      }
    }
  }

  replay(recordOffset: Offset, producerId: number, { key, value }: OffsetCommitRecord): void {
    const { group, topic, partition } = key;
    if (value === null) {
      this.#committed.delete(group, topic, partition);
      for (const tree of this.#pending.values()) tree.delete(group, topic, partition);
      return;
    }
    this.#treeOf(producerId).set(group, topic, partition, {
      offset: value.offset,
      leaderEpoch: value.leaderEpoch,
      metadata: value.metadata,
      commitTimestampMs: value.commitTimestamp,
      expireTimestampMs: value.expireTimestamp < 0 ? null : value.expireTimestamp,
      topicId: value.topicId,
      recordOffset,
    });
  }

  /** Replays a transaction's marker: applies or discards its offsets. */
  replayEndTransaction(producerId: number, committed: boolean): void {
    const pending = this.#pending.get(integerKey(producerId));
    if (pending === undefined) return;
    this.#pending.delete(integerKey(producerId));
    if (!committed) return;
    for (const groupId of [...pending.groupIds()]) {
      for (const [topic, partitions] of pending.group(groupId)?.entries() ?? []) {
        for (const [partition, value] of partitions.entries()) this.#settle(groupId, topic, partition, value);
      }
    }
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

  #treeOf(producerId: number): OffsetTree {
    if (producerId === NO_PRODUCER_ID) return this.#committed;
    return getOrInsert(this.#pending, integerKey(producerId), () => new OffsetTree(this.#registry));
  }
}
