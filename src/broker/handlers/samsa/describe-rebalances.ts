/** DescribeRebalances: how often a group that this broker coordinates has rebalanced, and why. */

import { AclOperation, groupForbidden } from '../../../../protocol/acls.ts';
import { DESCRIBE_REBALANCES } from '../../../../protocol/samsa/schema/describe-rebalances.ts';
import { mayDoToGroup } from '../access/access.ts';
import { handler } from '../handler.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

export const describeRebalances = handler({
  ...SAMSA_HANDLER,
  api: DESCRIBE_REBALANCES,
  access: 'byHandler',

  async handle({ groupId }, context, broker) {
    if (!mayDoToGroup(broker, context, AclOperation.DESCRIBE, groupId)) throw groupForbidden(groupId);
    const seen = await broker.groups.rebalances(groupId);
    return { rebalances: seen && { ...seen, last: broker.diagnostics.explainRebalance(groupId, seen.last) } };
  },
});
