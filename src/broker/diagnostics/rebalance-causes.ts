import type { RebalanceCause, Rebalances } from '../../../protocol/samsa/rebalances.ts';
import type { Member } from './collectors/members.ts';
import type { Timeout } from './evidence.ts';

const CAUSES: Readonly<Record<Timeout['kind'], RebalanceCause>> = {
  poll: 'poll-timeout',
  'suspected poll': 'suspected-poll-timeout',
  session: 'session-expired',
};

/** The coordinator sees only that a member has left or joined. The member's other requests show whether it timed out. */
export function withTimeout(last: Rebalances['last'], member: Member | undefined): Rebalances['last'] {
  if (last.cause === 'left' && member?.timeout) return { ...last, cause: CAUSES[member.timeout.kind] };
  if (last.cause === 'joined' && member?.previousTimeout) {
    return { ...last, cause: CAUSES[member.previousTimeout.kind], isReturn: true };
  }
  return last;
}
