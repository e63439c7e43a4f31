import type { FromSchema } from '../../src/services/http/open-api/from-schema.ts';
import type { groupDetails, groupList, movedOffsets, offsetReset } from '../../src/services/http/open-api/groups.ts';
import { get, post, remove } from './request.ts';

type GroupList = FromSchema<typeof groupList>;
export type Group = GroupList['groups'][number];
export type GroupDetails = FromSchema<typeof groupDetails>;
export type Member = GroupDetails['members'][number];
export type GroupOffset = GroupDetails['offsets'][number];
type Reset = FromSchema<typeof offsetReset>;
type MovedOffsets = FromSchema<typeof movedOffsets>;
export type ResetOffset = MovedOffsets['offsets'][number];

/** @param topic only the groups that read it, with their lag in it */
export async function listGroups(signal?: AbortSignal, topic?: string): Promise<readonly Group[]> {
  const { groups } = await get<GroupList>('groups', { query: { topic }, signal });
  return groups;
}

export function describeGroup(name: string, signal?: AbortSignal): Promise<GroupDetails> {
  return get(pathOf(name), { signal });
}

/** The broker would create a missing group, also one that was deleted a moment ago. */
export async function resetOffsets(name: string, reset: Reset, signal?: AbortSignal): Promise<readonly ResetOffset[]> {
  if (reset.preview !== true) await describeGroup(name, signal);
  const { offsets } = await post<MovedOffsets>(pathOf(name, '/offsets'), reset, { signal });
  return offsets;
}

export function deleteGroup(name: string): Promise<void> {
  return remove(pathOf(name));
}

/** Longer segments are refused by the broker. */
const MAX_SEGMENT_LENGTH = 512;

/** The address of a group, or of something below it. Kafka allows any name, and a path does not. */
function pathOf(name: string, below = ''): string {
  const segment = encodeURIComponent(name);
  // Browsers resolve `.` and `..` in paths, also when they are encoded.
  const fits = !['', '.', '..'].includes(name) && segment.length <= MAX_SEGMENT_LENGTH;
  return fits ? `groups/${segment}${below}` : `groups/-${below}?${new URLSearchParams({ group: name })}`;
}
