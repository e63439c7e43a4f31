/** Lists and describes groups, based on committed state. */
import type { Offset } from '../runtime/timeline.ts';
import { EMPTY_ASSIGNMENT } from './classic/member.ts';
import { STATE_NAMES } from './classic/states.ts';
import type { GroupState } from './group-state.ts';
import type { ListedGroup } from './requests.ts';

export interface GroupFilter {
  readonly states: readonly string[];
  readonly types: readonly string[];
}

/**
 * Lists the groups that match the state and type filters. Filters are case-insensitive, and an empty filter matches
 * every group.
 */
export function listGroups(state: GroupState, filter: GroupFilter, committed: Offset): ListedGroup[] {
  const states = normalized(filter.states);
  const types = normalized(filter.types);
  const listed: ListedGroup[] = [];
  for (const groupId of state.groups.keys(committed)) {
    const group = state.group(groupId, committed)!;
    const { protocolType, type: groupType } = group;
    const groupState = group.stateName(committed);
    if (!passes(states, groupState) || !passes(types, groupType)) continue;
    listed.push({ groupId, protocolType, groupState, groupType });
  }
  return listed;
}

/**
 * Kafka's broker expects the state filter `not_ready`, but Kafka's client sends `NotReady`, so accept both spellings.
 */
function normalized(names: readonly string[]): ReadonlySet<string> {
  return new Set(names.map((name) => name.trim().toLowerCase().replace('not_ready', 'notready')));
}

function passes(filter: ReadonlySet<string>, value: string): boolean {
  return filter.size === 0 || filter.has(value.toLowerCase());
}

export type DescribedGroup = ReturnType<typeof describeGroup>;

/**
 * Member metadata and assignments are included only if the group is stable.
 * @throws GROUP_ID_NOT_FOUND unless the ID belongs to a classic group
 */
export function describeGroup(state: GroupState, groupId: string, committed: Offset) {
  const group = state.classic.peek(groupId, state.existing('classic', groupId, committed).metadata);
  const isStable = group.isIn('STABLE');
  const protocolName = isStable ? (group.protocolName ?? '') : '';
  return {
    groupId: group.groupId,
    groupState: STATE_NAMES[group.state],
    protocolType: group.protocolType ?? '',
    protocolName,
    members: group.members().map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      metadata: isStable ? member.metadata(protocolName) : EMPTY_ASSIGNMENT,
      assignment: isStable ? member.assignment : EMPTY_ASSIGNMENT,
    })),
  };
}
