import type { GroupState } from '../group-state.ts';
import { Sessions, timerKey } from '../modern/sessions.ts';
import type { ConsumerGroup, ConsumerMember } from './consumer-group.ts';
import type { Subscription } from './consumer-records.ts';
import { removeMembers } from './leave.ts';

export const consumerSessions = new Sessions<ConsumerMember, ConsumerGroup>({
  find: (state, groupId) => state.find('consumer', groupId),
  timeoutMs: ({ config }, groupId, { classicMemberMetadata }) =>
    classicMemberMetadata?.sessionTimeoutMs ?? config.groupNumber(groupId, 'consumer.session.timeout.ms'),
  remove: removeMembers,
});

/** The request that a classic protocol member must send next, within its rebalance timeout. */
type Step = 'JoinGroup' | 'SyncGroup';

/** Starts the timer for a step, unless it is running. */
export function startStep(
  state: GroupState,
  groupId: string,
  memberId: string,
  step: Step,
  { rebalanceTimeoutMs }: Subscription,
): void {
  const key = timerKey(step, groupId, memberId);
  if (state.timers.has(key)) return;
  const reason = `it did not send ${step} in time`;
  consumerSessions.removeAfter(state, key, rebalanceTimeoutMs, {
    groupId,
    memberId,
    reason,
    cause: 'rebalance-timeout',
  });
}

export function endSteps(
  state: GroupState,
  groupId: string,
  memberId: string,
  steps: readonly Step[] = ['JoinGroup', 'SyncGroup'],
): void {
  for (const step of steps) state.timers.cancel(timerKey(step, groupId, memberId));
}
