import { bool, int32, int64, string, struct } from '../../schema/table.ts';
import type { RebalanceCause } from '../rebalances.ts';
import { NULLABLE, oneOf, samsaApi } from './define.ts';

const rebalances = {
  total: int64('0+'),
  recent: int32('0+'),
  recentMs: int64('0+'),
  last: struct('0+', {
    ageMs: int64('0+'),
    cause: oneOf<RebalanceCause>('0+'),
    isReturn: bool('0+'),
    memberId: string('0+', NULLABLE),
    clientId: string('0+', NULLABLE),
  }),
};

/** Asks a coordinator how often a group has rebalanced, and why. See `Rebalances`. */
export const DESCRIBE_REBALANCES = samsaApi({
  name: 'DescribeRebalances',
  versions: '0',
  request: { groupId: string('0+', { entityType: 'groupId' }) },
  response: {
    /** Null if this coordinator has seen none. */
    rebalances: struct('0+', rebalances, NULLABLE),
  },
});
