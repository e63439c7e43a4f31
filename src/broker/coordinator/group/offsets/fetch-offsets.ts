import type { TopicIdPartition } from '../../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../../protocol/wire/uuid-text.ts';
import { LATEST, type Offset } from '../../runtime/timeline.ts';
import type { GroupState } from '../group-state.ts';
import { ModernGroup } from '../modern/modern-group.ts';
import type { FetchedOffset, GroupReader } from '../requests.ts';
import type { CommittedOffset } from './offset-store.ts';

const NO_OFFSET = { offset: -1, leaderEpoch: -1, metadata: '', seenEpoch: -1 };

/**
 * Returns the group's offsets as of log offset `at`. If `partitions` is null, returns the offsets of all partitions.
 * Pass LATEST as `at` to require stable offsets, in which case partitions with pending transactional offsets return an
 * error.
 * @throws UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH
 */
export function fetchOffsets(
  state: GroupState,
  groupId: string,
  partitions: readonly TopicIdPartition[] | null,
  reader: GroupReader,
  at: Offset,
): FetchedOffset[] {
  const group = state.groups.get(groupId, at);
  const check = group instanceof ModernGroup ? group.checkFetch(reader.memberId, reader.memberEpoch, at) : null;
  const offsets = partitions === null ? allOffsets(state, groupId, at) : someOffsets(state, groupId, partitions, at);
  if (check === null) return offsets;
  // Look up the topic IDs by name, because OffsetFetch requests before version 10 do not include them.
  for (const { topic, partition } of offsets) check(topic, currentIdOf(state, topic), partition);
  return offsets;
}

function someOffsets(
  state: GroupState,
  groupId: string,
  partitions: readonly TopicIdPartition[],
  at: Offset,
): FetchedOffset[] {
  return partitions.map(({ topic, topicId, partition }) => {
    const found = state.offsets.get(groupId, topic, partition, at);
    const wantedId = topicId === ZERO_UUID ? currentIdOf(state, topic) : topicId;
    const isOfThisTopic = found === undefined || isSameTopic(found.topicId, wantedId);
    return fetched(state, groupId, topic, partition, isOfThisTopic ? found : undefined, at);
  });
}

/**
 * Whether a committed offset belongs to the requested topic. An offset committed for a deleted topic must not be
 * returned for a new topic with the same name.
 */
export function isSameTopic(committedId: string, requestedId: string): boolean {
  return committedId === ZERO_UUID || requestedId === ZERO_UUID || committedId === requestedId;
}

function currentIdOf(state: GroupState, topic: string): string {
  return state.image().topicsByName.get(topic)?.id ?? ZERO_UUID;
}

function allOffsets(state: GroupState, groupId: string, at: Offset): FetchedOffset[] {
  const all: FetchedOffset[] = [];
  for (const [topic, offsets] of state.offsets.ofGroup(groupId, at)) {
    for (const [partition, found] of offsets) {
      if (!isSameTopic(found.topicId, currentIdOf(state, topic))) continue;
      all.push(fetched(state, groupId, topic, partition, found, at));
    }
  }
  return all;
}

function fetched(
  state: GroupState,
  groupId: string,
  topic: string,
  partition: number,
  found: CommittedOffset | undefined,
  at: Offset,
): FetchedOffset {
  if (at === LATEST && state.offsets.hasPending(groupId, topic, partition)) {
    return { topic, partition, error: 'UNSTABLE_OFFSET_COMMIT', ...NO_OFFSET };
  }
  const { offset, leaderEpoch, metadata, seenEpoch } = found ?? NO_OFFSET;
  return { topic, partition, error: 'NONE', offset, leaderEpoch, metadata, seenEpoch };
}
