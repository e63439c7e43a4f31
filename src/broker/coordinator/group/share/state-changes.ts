/** The records that a share group writes before and after initializing or deleting share state. */

import { KafkaError } from '../../../../../protocol/errors.ts';
import { abridged } from '../../../../common/text/wording.ts';
import { UNINITIALIZED } from '../../share/persister.ts';
import type { Assignment } from '../assignors/assignor.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { ShareGroup, topicNamesOf } from './share-group.ts';
import { epochRecord } from './share-group-records.ts';
import {
  difference,
  endDeleting,
  endInitializing,
  type StatePartitions,
  startDeleting,
  startInitializing,
  statePartitionsRecord,
  topicsWithState,
} from './state-partitions.ts';

/** Start offsets by topic ID and partition. */
export type StartOffsets = ReadonlyMap<string, ReadonlyMap<number, number>>;

export interface Initialization {
  /**
   * The epoch of the new share state, which is set to the group epoch. Altering offsets bumps the group epoch, which
   * fences partition leaders that still serve the old state, and delayed requests of an earlier initialization.
   */
  readonly stateEpoch: number;
  readonly startOffsets: StartOffsets;
  /** The IDs of topics for which an earlier attempt may have created share state. */
  readonly attempted?: ReadonlySet<string>;
}

/** How long to wait before retrying a failed initialization. */
const RETRY_MS = 1000;

const retryTimer = (groupId: string): string => `initialize-${groupId}`;

/** Whether any partition of these topics has no share state and an initialization attempt is due. */
export function lacksState(state: GroupState, group: ShareGroup, topicNames: readonly string[]): boolean {
  const { topicsByName } = state.image();
  const { initialized } = group.statePartitions.get();
  const isLacking = topicNames.some((name) => {
    const topic = topicsByName.get(name);
    return topic !== undefined && topic.partitions.size > (initialized.get(topic.id)?.length ?? 0);
  });
  return isLacking && !state.timers.has(retryTimer(group.groupId));
}

/** Marks subscribed partitions that have no share state as initializing. */
export function beginInitialization(state: GroupState, groupId: string): GroupWrite<Initialization> {
  const group = state.existing('share', groupId);
  const before = group.statePartitions.get();
  const { topicsByName } = state.image();
  const topics = [...topicNamesOf(group.members.values())].flatMap((name) => topicsByName.get(name) ?? []);
  const missing = difference(
    new Map(topics.map(({ id, partitions }) => [id, [...partitions.keys()]])),
    before.initialized,
  );
  const startOffsets = new Map<string, ReadonlyMap<number, number>>();
  for (const [topicId, partitions] of missing) {
    // Partitions added to a topic that the group already consumes are read from the beginning, so that no records are
    // missed.
    const startOffset = before.initialized.has(topicId) ? 0 : UNINITIALIZED;
    startOffsets.set(topicId, new Map(partitions.map((partition) => [partition, startOffset])));
  }
  const { epoch, metadataHash } = group.epochs();
  // Bump the epoch when retrying. Otherwise, a delayed request from the earlier attempt could reset the share state
  // after members have started consuming.
  const isRepeated = [...missing.keys()].some((id) => before.initializing.has(id) || before.deleting.has(id));
  const stateEpoch = isRepeated ? epoch + 1 : epoch;
  const records = missing.size === 0 ? [] : changed(state, group, startInitializing(before, missing));
  if (isRepeated) records.push(epochRecord(groupId, { epoch: stateEpoch, metadataHash }));
  return { records, response: { stateEpoch, startOffsets, attempted: new Set(before.initializing.keys()) } };
}

/**
 * Marks partitions as initializing at new start offsets. Creates the group if it does not exist.
 * @throws GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP
 */
export function beginAlteration(
  state: GroupState,
  groupId: string,
  startOffsets: StartOffsets,
): GroupWrite<Initialization> {
  const group = existingOrNewShareGroup(state, groupId);
  checkEmpty(group);
  const partitions = new Map(Array.from(startOffsets, ([topicId, offsets]) => [topicId, [...offsets.keys()]]));
  state.checkGroupLimit(groupId);
  const after = startInitializing(group.statePartitions.get(), partitions);
  const { epoch, metadataHash } = group.epochs();
  const stateEpoch = epoch + 1;
  const records = [epochRecord(groupId, { epoch: stateEpoch, metadataHash }), ...changed(state, group, after)];
  return {
    records: partitions.size === 0 ? [] : records,
    response: { stateEpoch, startOffsets },
  };
}

/** Marks the partitions in `done` as initialized, so that they can be assigned to members in subsequent heartbeats. */
export function endInitialization(
  state: GroupState,
  groupId: string,
  done: Assignment,
  hasFailed: boolean,
): GroupWrite<void> {
  if (hasFailed) state.timers.schedule(retryTimer(groupId), RETRY_MS, () => ({ records: [], response: undefined }));
  if (done.size === 0) return { records: [], response: undefined };
  const group = state.existing('share', groupId);
  return { records: changed(state, group, endInitializing(group.statePartitions.get(), done)), response: undefined };
}

/**
 * Marks the share state of the given topics as being deleted. If `topicIds` is null, all topics are marked. Returns the
 * IDs of the topics that may have share state.
 * @throws GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP
 */
export function beginDeletion(
  state: GroupState,
  groupId: string,
  topicIds: readonly string[] | null,
): GroupWrite<Set<string>> {
  const group = state.existing('share', groupId);
  checkEmpty(group);
  const before = group.statePartitions.get();
  const known = topicsWithState(before);
  const response = topicIds === null ? known : new Set(topicIds.filter((topicId) => known.has(topicId)));
  return { records: response.size === 0 ? [] : changed(state, group, startDeleting(before, response)), response };
}

export function endDeletion(state: GroupState, groupId: string, done: ReadonlySet<string>): GroupWrite<void> {
  const group = state.existing('share', groupId);
  const records = done.size === 0 ? [] : changed(state, group, endDeleting(group.statePartitions.get(), done));
  return { records, response: undefined };
}

/** Returns the records that remove deleted topics from the state of every share group. */
export function forgetDeletedTopics(state: GroupState): ModernRecord[] {
  const { topicsById } = state.image();
  return [...state.groups.values()].flatMap((group) => {
    if (group.type !== 'share') return [];
    const partitions = group.statePartitions.get();
    return [...topicsWithState(partitions)].every((id) => topicsById.has(id)) ? [] : changed(state, group, partitions);
  });
}

/**
 * Returns the share group, or a new one that is registered once its first record is written.
 * @throws GROUP_ID_NOT_FOUND if a group of another type has this ID, even if that group is empty
 */
export function existingOrNewShareGroup(state: GroupState, groupId: string): ShareGroup {
  return state.groups.has(groupId) ? state.existing('share', groupId) : new ShareGroup(groupId, state.registry);
}

function changed(state: GroupState, { groupId }: ShareGroup, partitions: StatePartitions): ModernRecord[] {
  return [statePartitionsRecord(groupId, partitions, state.image())];
}

function checkEmpty(group: ShareGroup): void {
  if (group.isEmpty()) return;
  throw new KafkaError('NON_EMPTY_GROUP', `share group ${abridged(group.groupId)} still has members; stop them first`);
}
