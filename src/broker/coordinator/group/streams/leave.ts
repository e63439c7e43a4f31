/** Removes members from a streams group when they leave or time out. */

import { LEAVE_GROUP_STATIC_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import type { RebalanceCause } from '../../../../../protocol/samsa/rebalances.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { knownMember, staticLeaveRecord } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { Sessions } from '../modern/sessions.ts';
import { triggeredBy } from '../modern/triggers.ts';
import type { StreamsHeartbeat, StreamsOutcome } from './request.ts';
import type { StreamsGroup, StreamsMember } from './streams-group.ts';
import { metadataRecord } from './streams-records.ts';

export const streamsSessions = new Sessions<StreamsMember, StreamsGroup>({
  find: (state, groupId) => state.find('streams', groupId),
  timeoutMs: ({ config }, groupId) => config.groupNumber(groupId, 'streams.session.timeout.ms'),
  remove: removeMembers,
});

/** @throws GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID */
export function leaveGroup(state: GroupState, request: StreamsHeartbeat): GroupWrite<StreamsOutcome> {
  const { groupId, memberId, memberEpoch } = request;
  const group = state.existing('streams', groupId);
  const member = knownMember(group, request);
  if (request.shutdownApplication) group.shutdownRequestedBy ??= memberId;
  const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, status: [] };
  return {
    records:
      memberEpoch === LEAVE_GROUP_STATIC_MEMBER_EPOCH
        ? [staticLeaveRecord(group, member)]
        : removeMembers(state, group, [member], 'left'),
    response: { response, missingTopics: [], longestIntervalMs: 0 },
  };
}

/** The records that remove members and bump the group epoch, so that their tasks go to the remaining members. */
function removeMembers(
  state: GroupState,
  group: StreamsGroup,
  members: readonly StreamsMember[],
  cause: RebalanceCause,
): ModernRecord[] {
  const { groupId, records: make } = group;
  const epoch = group.epochs().epoch + 1;
  const records = members.flatMap(({ memberId }) => make.memberTombstones(groupId, memberId));
  records.push(metadataRecord(groupId, { ...group.metadata(), epoch }));
  state.rebalances.add(groupId, triggeredBy(members[0]!, cause));
  // If the group is now empty, reset the time of its last assignment, so that the next member to join does not have to
  // wait for the assignment interval.
  if (group.roster().numMembers === members.length) records.push(make.assignmentRecord(groupId, epoch, 0));
  return records;
}
