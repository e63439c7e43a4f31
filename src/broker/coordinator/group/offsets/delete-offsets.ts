/** Deletes committed offsets, either at an administrator's request or because their topic was deleted. */

import { type ErrorName, KafkaError } from '../../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../../protocol/wire/uuid-text.ts';
import type { Change, TopicImage } from '../../../metadata/image/image.ts';
import { type GroupRecord, offsetTombstone } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';

/**
 * Returns an error code (or NONE) for each partition.
 * @throws GROUP_ID_NOT_FOUND, or NON_EMPTY_GROUP if the members' subscriptions are unknown
 */
export function deleteOffsets(
  state: GroupState,
  groupId: string,
  partitions: readonly TopicPartition[],
): GroupWrite<ErrorName[]> {
  const group = state.group(groupId);
  if (group === undefined) throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} not found`);
  group.checkOffsetDeletion();
  const records: GroupRecord[] = [];
  const response = partitions.map(({ topic, partition }): ErrorName => {
    if (group.isSubscribedTo(topic)) return 'GROUP_SUBSCRIBED_TO_TOPIC';
    const { offsets } = state;
    const isThere =
      offsets.get(groupId, topic, partition) !== undefined || offsets.hasPending(groupId, topic, partition);
    if (isThere) records.push(offsetTombstone(groupId, topic, partition));
    return 'NONE';
  });
  state.counts.deletedOffsets += records.length;
  return { records, response };
}

/** Removes the offsets of deleted topics from all groups. Offsets of a recreated topic with the same name are kept. */
export function deleteOffsetsOfTopics(state: GroupState, changes: readonly Change<TopicImage>[]): GroupWrite<void> {
  const idByName = new Map<string, string>();
  for (const { before, after } of changes) if (before !== null && after === null) idByName.set(before.name, before.id);
  if (idByName.size === 0) return { records: [], response: undefined };
  return deleteOffsetsWhere(state, (topic, topicId) => {
    const deletedId = idByName.get(topic);
    return deletedId !== undefined && (topicId === ZERO_UUID || topicId === deletedId);
  });
}

/** Removes the offsets that an earlier coordinator left behind, because it stopped just after their topic was deleted. */
export function deleteOrphanedOffsets(state: GroupState): GroupWrite<void> {
  const { topicsById } = state.image();
  return deleteOffsetsWhere(state, (_, topicId) => topicId !== ZERO_UUID && !topicsById.has(topicId));
}

function deleteOffsetsWhere(
  state: GroupState,
  isDeleted: (topic: string, topicId: string) => boolean,
): GroupWrite<void> {
  const records: GroupRecord[] = [];
  for (const groupId of state.offsets.groupIds()) {
    for (const [topic, partition, { topicId }] of state.offsets.partitionsOf(groupId)) {
      if (isDeleted(topic, topicId)) records.push(offsetTombstone(groupId, topic, partition));
    }
  }
  state.counts.deletedOffsets += records.length;
  return { records, response: undefined, isDivisible: true };
}
