import type { DescribedGroup } from '../requests.ts';
import type { ClassicGroup } from './group.ts';
import { EMPTY_ASSIGNMENT } from './member.ts';
import { STATE_NAMES } from './states.ts';

/** Metadata and assignments are valid only in a stable group. */
export function describedGroup(group: ClassicGroup): DescribedGroup {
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
