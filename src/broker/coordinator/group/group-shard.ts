import { partitionName } from '../../../../protocol/topic-partition.ts';
import { logList } from '../../../common/platform/logging/log-list.ts';
import type { Shard } from '../runtime/shard.ts';
import type { Offset } from '../runtime/timeline.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import { downgradeSoon } from './consumer/downgrade.ts';
import { consumerSessions } from './consumer/sessions.ts';
import type { Group, GroupType } from './group.ts';
import {
  type GroupMetadataRecord,
  type GroupRecord,
  type OffsetCommitRecord,
  offsetTombstone,
} from './group-records.ts';
import { GroupState, type GroupStatePorts, type GroupWrite, type SavedGroup } from './group-state.ts';
import { ModernGroup } from './modern/modern-group.ts';
import { groupTypeOf, type ModernRecord } from './modern/modern-records.ts';
import { deleteOrphanedOffsets } from './offsets/delete-offsets.ts';
import type { CommittedOffset } from './offsets/offset-store.ts';
import { isMirrorTopic, renewOffsets } from './offsets/renew-offsets.ts';
import { storeMissingEpochs } from './offsets/rewind-offsets.ts';
import { shareSessions } from './share/heartbeat.ts';
import { ShareGroup } from './share/share-group.ts';
import { streamsSessions } from './streams/leave.ts';
import { StreamsGroup } from './streams/streams-group.ts';

const RETRY_MS = 10_000;
const MODERN_GROUPS = { consumer: ConsumerGroup, share: ShareGroup, streams: StreamsGroup };

/** The record types that carry a new group epoch. */
const EPOCH_RECORDS: ReadonlyMap<string, GroupType> = new Map([
  ['ConsumerGroupMetadata', 'consumer'],
  ['ShareGroupMetadata', 'share'],
  ['StreamsGroupMetadata', 'streams'],
]);

/** The state of one __consumer_offsets partition, as managed by the coordinator runtime. */
export class GroupShard implements Shard<GroupRecord> {
  readonly state: GroupState;
  #isLoaded = false;

  constructor(ports: GroupStatePorts) {
    this.state = new GroupState(ports);
  }

  replay(offset: Offset, producerId: number, record: GroupRecord, timestampMs: number): void {
    if (this.#isLoaded) this.#countRebalance(record);
    switch (record.kind) {
      case 'offsetCommit':
        this.#replayOffset(offset, producerId, record);
        break;
      case 'groupMetadata':
        this.#replayClassicGroup(record);
        break;
      default:
        this.#replayModern(record, timestampMs);
    }
  }

  replayEndTransaction(producerId: number, committed: boolean): void {
    this.state.offsets.replayEndTransaction(producerId, committed);
  }

  onLoaded(): void {
    this.#isLoaded = true;
    for (const [groupId, saved] of this.state.groups.entries()) {
      if (saved.type === 'consumer') {
        consumerSessions.restart(this.state, saved);
        // The previous coordinator may have stopped before it could downgrade this group to a classic group, so check
        // again.
        downgradeSoon(this.state, groupId);
      }
      if (saved.type === 'share') shareSessions.restart(this.state, saved);
      if (saved.type === 'streams') streamsSessions.restart(this.state, saved);
    }
    this.#restoreClassicGroups();
    this.state.newTopicsOffset = this.state.image().offset;
    scheduleExpiry(this.state);
    renewOffsets(this.state);
    if (this.state.offsets.groupIds().size > 0) {
      this.state.timers.schedule('delete-orphaned-offsets', 0, () => deleteOrphanedOffsets(this.state), RETRY_MS);
      this.state.timers.schedule('store-missing-epochs', 0, () => storeMissingEpochs(this.state), RETRY_MS);
    }
  }

  onReverted(): void {
    const { groups, classic } = this.state;
    for (const { groupId } of classic.liveGroups()) if (groups.get(groupId)?.type !== 'classic') this.#drop(groupId);
    for (const group of groups.values()) if (group instanceof ModernGroup) group.onReverted();
    // An upgrade that was reverted has dropped its classic group from memory.
    this.#restoreClassicGroups();
  }

  /** Restores the classic groups that have members, whose sessions must expire even if no request arrives. */
  #restoreClassicGroups(): void {
    const { groups, classic } = this.state;
    for (const [groupId, saved] of groups.entries()) {
      if (saved.type === 'classic' && saved.metadata?.members.length) classic.get(groupId);
    }
  }

  onStopping(): void {
    for (const group of this.state.classic.liveGroups()) group.failPendingRequests('NOT_COORDINATOR');
  }

  onUnloaded(): void {
    for (const { groupId } of this.state.classic.liveGroups()) this.#drop(groupId);
  }

  #countRebalance(record: GroupRecord): void {
    const { groups, counts } = this.state;
    if (record.kind === 'groupMetadata' && record.value?.members.length) {
      // Count a rebalance only if the generation has changed, because this record is also written when a static member
      // is replaced.
      const before = groups.get(record.key.group);
      if (before?.type === 'classic' && before.metadata?.generation !== record.value.generation) {
        counts.rebalances.classic++;
      }
    }
    const type = EPOCH_RECORDS.get(record.kind);
    if (type !== undefined && record.value !== null) counts.rebalances[type]++;
  }

  #drop(groupId: string): void {
    this.state.classic.drop(groupId)?.failPendingRequests('NOT_COORDINATOR');
  }

  #replayOffset(offset: Offset, producerId: number, record: OffsetCommitRecord): void {
    const { groups, offsets } = this.state;
    const { group: groupId } = record.key;
    offsets.replay(offset, producerId, record);
    // Create the group if necessary. A group whose consumers use manual assignment has only offset records and no group
    // record.
    if (record.value !== null && !groups.has(groupId)) groups.set(groupId, { type: 'classic', metadata: null });
  }

  #replayClassicGroup({ key, value }: GroupMetadataRecord): void {
    const { groups } = this.state;
    if (value !== null) groups.set(key.group, { type: 'classic', metadata: value });
    else if (groups.get(key.group)?.type === 'classic') {
      groups.delete(key.group);
      this.#drop(key.group);
    }
  }

  #replayModern(record: ModernRecord, timestampMs: number): void {
    const { groupId } = record.key;
    const type = groupTypeOf(record);
    const existing = this.state.groups.get(groupId);
    let group = existing instanceof ModernGroup && existing.type === type ? existing : undefined;
    if (record.value !== null) group ??= this.#add(groupId, new MODERN_GROUPS[type](groupId, this.state.registry));
    if (group === undefined) return;

    if (!group.replay(record)) this.#remove(groupId);
    else if (EPOCH_RECORDS.has(record.kind) && group.isEmpty()) group.emptiedAtMs = timestampMs;
  }

  #add<G extends SavedGroup>(groupId: string, group: G): G {
    this.state.groups.set(groupId, group);
    this.#drop(groupId);
    return group;
  }

  /**
   * Removes a group. If it still has committed offsets, it is replaced by an empty classic group, like the ones that
   * consumers with manual assignment use.
   */
  #remove(groupId: string): void {
    const { groups, offsets } = this.state;
    if (offsets.hasOffsets(groupId)) groups.set(groupId, { type: 'classic', metadata: null });
    else groups.delete(groupId);
  }
}

const TIMER = 'expire-group-metadata';

/** Schedules the periodic removal of expired offsets and of empty groups that have no offsets left. */
function scheduleExpiry(state: GroupState): void {
  const intervalMs = state.config.offsetsRetentionCheckIntervalMs;
  const expire = (): GroupWrite<void> => {
    scheduleExpiry(state);
    renewOffsets(state);
    return expireGroups(state);
  };
  state.timers.schedule(TIMER, intervalMs, expire, intervalMs);
}

function expireGroups(state: GroupState): GroupWrite<void> {
  const records: GroupRecord[] = [];
  for (const groupId of state.groups.keys()) {
    const group = state.group(groupId)!;
    const isAllExpired = expireOffsets(state, groupId, group, records);
    const isIdle = group.isEmpty() && !group.staysWithoutOffsets() && !state.offsets.hasOpenTransaction(groupId);
    if (!isAllExpired || !isIdle) continue;
    records.push(...group.tombstones());
    state.rebalances.forget(groupId);
  }
  if (records.length > 0) state.logger.info({ tombstones: records.length }, 'deleted expired offsets and groups');
  return { records, response: undefined, isDivisible: true };
}

/** Appends tombstones for expired offsets. Returns true if the group has no offsets left. */
function expireOffsets(state: GroupState, groupId: string, group: Group, records: GroupRecord[]): boolean {
  const nowMs = state.expiryClock.now();
  let isAllExpired = true;
  const expired: string[] = [];
  for (const [topic, partitions] of state.offsets.ofGroup(groupId)) {
    for (const [partition, offset] of partitions) {
      const isKept =
        group.isSubscribedTo(topic) ||
        !isExpired(state, group, offset, nowMs) ||
        (offset.expireTimestampMs === null && isMirrorTopic(state, topic)) ||
        state.offsets.hasPending(groupId, topic, partition);
      if (isKept) isAllExpired = false;
      else {
        records.push(offsetTombstone(groupId, topic, partition));
        state.counts.expiredOffsets++;
        expired.push(`${partitionName({ topic, partition })}: ${offset.offset}`);
      }
    }
  }
  logList(expired, (offsets) => state.logger.info({ groupId, offsets }, 'deleting expired offsets of a group'));
  return isAllExpired;
}

function isExpired(state: GroupState, group: Group, offset: CommittedOffset, nowMs: number): boolean {
  const sinceMs = group.idleSince(offset);
  if (sinceMs === null) return false;
  if (offset.expireTimestampMs !== null) return nowMs >= offset.expireTimestampMs;
  return nowMs - sinceMs >= state.config.offsetsRetentionMs;
}
