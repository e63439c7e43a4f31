import type { groupDetails, groupList, movedOffsets, offsetReset } from '../../src/services/http/open-api/groups.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import type { Confirmation, Planned } from './plans.ts';
import { get, post, remove, withQuery } from './request.ts';

type GroupList = FromSchema<typeof groupList>;
export type Group = GroupList['groups'][number];
export type GroupDetails = FromSchema<typeof groupDetails>;
export type Member = GroupDetails['members'][number];
export type GroupOffset = GroupDetails['offsets'][number];
type Reset = Omit<FromSchema<typeof offsetReset>, 'preview'>;
type MovedOffsets = FromSchema<typeof movedOffsets>;
export type ResetOffset = MovedOffsets['offsets'][number];

/** @param topic if set, only the groups that consume this topic are listed, each with its lag on that topic */
export async function listGroups(signal?: AbortSignal, topic?: string): Promise<readonly Group[]> {
  const { groups } = await get<GroupList>('groups', { query: { topic }, signal });
  return groups;
}

export function describeGroup(name: string, signal?: AbortSignal): Promise<GroupDetails> {
  return get(withQuery(pathOf(name), { timeLag: true, hotKey: true }), { signal });
}

export async function groupHistory(name: string, signal?: AbortSignal) {
  return (await get<GroupDetails>(withQuery(pathOf(name), { history: true }), { signal })).history ?? [];
}

/**
 * Resets a group's offsets. Checks first that the group still exists, because a reset would recreate a group that has
 * just been deleted.
 */
export async function resetOffsets(name: string, reset: Reset, confirmation: Confirmation): Promise<MovedOffsets> {
  await describeGroup(name);
  return post(pathOf(name, '/offsets'), { ...reset, ...confirmation });
}

export function deleteGroup(name: string, confirmation: Confirmation): Promise<Planned> {
  return remove(withQuery(pathOf(name), confirmation));
}

/** The maximum length of a URL path segment that the broker accepts. */
const MAX_SEGMENT_LENGTH = 512;

/**
 * The API path of a group or one of its subresources. Names that are not valid path segments go in the query string.
 */
function pathOf(name: string, below = ''): string {
  const segment = encodeURIComponent(name);
  // Browsers resolve `.` and `..` in paths even when they are percent-encoded.
  const fits = !['', '.', '..'].includes(name) && segment.length <= MAX_SEGMENT_LENGTH;
  return fits ? `groups/${segment}${below}` : `groups/-${below}?${new URLSearchParams({ group: name })}`;
}
