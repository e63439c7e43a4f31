import type { RebalanceCause } from '../../../../../protocol/samsa/rebalances.ts';
import type { Trigger } from '../rebalance-history.ts';
import type { ModernMember } from './roster.ts';

export function triggeredBy(
  { memberId, subscription }: Pick<ModernMember, 'memberId' | 'subscription'>,
  cause: RebalanceCause,
): Trigger {
  return { cause, member: { memberId, clientId: subscription.clientId } };
}
