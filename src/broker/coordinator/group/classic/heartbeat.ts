import { KafkaError } from '../../../../../protocol/errors.ts';
import { NOTHING } from '../../runtime/decision.ts';
import type { HeartbeatRequest } from '../requests.ts';
import type { ClassicGroups, GroupDecision } from './classic-groups.ts';
import { restartSession } from './rebalance.ts';

/**
 * Handles a Heartbeat request from a member of a classic group.
 * @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS
 */
export function heartbeat(groups: ClassicGroups, request: HeartbeatRequest): GroupDecision {
  const { groupId, memberId, groupInstanceId, generationId } = request;
  const group = groups.get(groupId);
  if (group === undefined) throw new KafkaError('UNKNOWN_MEMBER_ID', `group ${groupId} not found`);
  const member = group.checkMember(memberId, groupInstanceId);
  groups.checkGeneration(group, memberId, generationId);
  restartSession(groups, group, member);
  if (group.isIn('PREPARING_REBALANCE')) {
    throw new KafkaError('REBALANCE_IN_PROGRESS', `group ${groupId} is rebalancing`);
  }
  return NOTHING;
}
