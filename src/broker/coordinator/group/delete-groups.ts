import { KafkaError } from '../../../../protocol/errors.ts';
import { type GroupRecord, offsetTombstone } from './group-records.ts';
import type { GroupState, GroupWrite } from './group-state.ts';

/**
 * Deletes an empty group and its offsets. The group tombstone is written last.
 * @throws GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP
 */
export function deleteGroup(state: GroupState, groupId: string): GroupWrite<void> {
  const group = state.group(groupId);
  if (group === undefined) throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} not found`);
  if (!group.isEmpty()) throw new KafkaError('NON_EMPTY_GROUP', `group ${groupId} has members`);
  const offsets = [...state.offsets.partitionsOf(groupId)];
  const records = offsets.map(([topic, partition]): GroupRecord => offsetTombstone(groupId, topic, partition));
  state.counts.deletedOffsets += records.length;
  state.rebalances.forget(groupId);
  return { records: [...records, ...group.tombstones()], response: undefined, isDivisible: true };
}
