/** Removes expired offsets, and empty groups that have no offsets left. */
import type { Group } from './group.ts';
import { type GroupRecord, offsetTombstone } from './group-records.ts';
import type { GroupState, GroupWrite } from './group-state.ts';
import type { CommittedOffset } from './offsets/offset-store.ts';

const TIMER = 'expire-group-metadata';

export function scheduleExpiry(state: GroupState): void {
  const intervalMs = state.config.offsetsRetentionCheckIntervalMs;
  const expire = (): GroupWrite<void> => {
    scheduleExpiry(state);
    return expireGroups(state);
  };
  state.timers.schedule(TIMER, intervalMs, expire, intervalMs);
}

export function expireGroups(state: GroupState): GroupWrite<void> {
  const records: GroupRecord[] = [];
  for (const groupId of state.groups.keys()) {
    const group = state.group(groupId)!;
    const isAllExpired = expireOffsets(state, groupId, group, records);
    const isIdle = group.isEmpty() && !group.staysWithoutOffsets() && !state.offsets.hasOpenTransaction(groupId);
    if (isAllExpired && isIdle) records.push(...group.tombstones());
  }
  if (records.length > 0) state.logger.info({ tombstones: records.length }, 'deleted expired offsets and groups');
  return { records, response: undefined, isDivisible: true };
}

/** Returns true if no offset is left. */
function expireOffsets(state: GroupState, groupId: string, group: Group, records: GroupRecord[]): boolean {
  const nowMs = state.clock.now();
  let isAllExpired = true;
  for (const [topic, partitions] of state.offsets.ofGroup(groupId)) {
    for (const [partition, offset] of partitions) {
      const isKept =
        group.isSubscribedTo(topic) ||
        !isExpired(state, group, offset, nowMs) ||
        state.offsets.hasPending(groupId, topic, partition);
      if (isKept) isAllExpired = false;
      else {
        records.push(offsetTombstone(groupId, topic, partition));
        state.counts.expiredOffsets++;
      }
    }
  }
  return isAllExpired;
}

function isExpired(state: GroupState, group: Group, offset: CommittedOffset, nowMs: number): boolean {
  const sinceMs = group.idleSince(offset);
  if (sinceMs === null) return false;
  if (offset.expireTimestampMs !== null) return nowMs >= offset.expireTimestampMs;
  return nowMs - sinceMs >= state.config.offsetsRetentionMs;
}
