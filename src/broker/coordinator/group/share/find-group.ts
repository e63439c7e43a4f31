import type { Offset } from '../../runtime/timeline.ts';
import type { GroupState } from '../group-state.ts';
import { ShareGroup } from './share-group.ts';

/** @throws GROUP_ID_NOT_FOUND unless the ID belongs to a share group */
export function existingShareGroup(state: GroupState, groupId: string, at?: Offset): ShareGroup {
  const group = state.groups.get(groupId, at);
  if (group instanceof ShareGroup) return group;
  throw state.notFound(groupId, 'share', at);
}

/**
 * Returns the share group, or a new one that is registered once its first record is written.
 * @throws GROUP_ID_NOT_FOUND if a group of another type has this ID, even if that group is empty
 */
export function existingOrNewShareGroup(state: GroupState, groupId: string): ShareGroup {
  return state.groups.has(groupId) ? existingShareGroup(state, groupId) : new ShareGroup(groupId, state.registry);
}
