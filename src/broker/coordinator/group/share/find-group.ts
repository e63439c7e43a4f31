import type { Offset } from '../../runtime/timeline.ts';
import type { GroupState } from '../group-state.ts';
import { ShareGroup } from './share-group.ts';

/** @throws GROUP_ID_NOT_FOUND, also for groups of another type */
export function existingShareGroup(state: GroupState, groupId: string, at?: Offset): ShareGroup {
  const group = state.groups.get(groupId, at);
  if (group instanceof ShareGroup) return group;
  throw state.notFound(groupId, 'share', at);
}

/**
 * A new group exists when its first record is written.
 * @throws GROUP_ID_NOT_FOUND for groups of another type, even empty ones
 */
export function existingOrNewShareGroup(state: GroupState, groupId: string): ShareGroup {
  return state.groups.has(groupId) ? existingShareGroup(state, groupId) : new ShareGroup(groupId, state.registry);
}
