import type { GroupState } from '../group-state.ts';
import { Sessions, timerKey } from '../modern/sessions.ts';
import type { ConsumerGroup, ConsumerMember } from './consumer-group.ts';
import { removeMembers } from './leave.ts';

export const consumerSessions = new Sessions<ConsumerMember, ConsumerGroup>({
  find: (state, groupId) => state.consumerGroup(groupId),
  timeoutMs: ({ config }, groupId, { classicMemberMetadata }) =>
    classicMemberMetadata?.sessionTimeoutMs ?? config.groupNumber(groupId, 'consumer.session.timeout.ms'),
  remove: removeMembers,
});

/** The key of the timer that limits how long a classic protocol member may take to send JoinGroup or SyncGroup. */
export function stepTimer(groupId: string, memberId: string): string {
  return timerKey('step', groupId, memberId);
}

export function startStepTimer(state: GroupState, groupId: string, memberId: string, timeoutMs: number): void {
  const reason = 'it did not send JoinGroup or SyncGroup in time';
  consumerSessions.removeAfter(state, stepTimer(groupId, memberId), timeoutMs, { groupId, memberId, reason });
}
