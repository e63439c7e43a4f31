/** DescribeLag: the lag, rates and history of the groups that this broker coordinates (ADR 0391). */

import { AclOperation, groupForbidden, ResourceType } from '../../../../protocol/acls.ts';
import { DESCRIBE_LAG } from '../../../../protocol/samsa/schema/describe-lag.ts';
import { mayDoToGroup, wouldAllow } from '../access/access.ts';
import { handler } from '../handler.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

const { DESCRIBE } = AclOperation;

export const describeLag = handler({
  ...SAMSA_HANDLER,
  api: DESCRIBE_LAG,
  access: 'byHandler',

  async handle({ groupId, withHistory }, context, broker) {
    if (groupId !== null && !mayDoToGroup(broker, context, DESCRIBE, groupId)) throw groupForbidden(groupId);
    if (!(await context.whenResponseIsNext())) return null;

    const mayDescribe = (type: number, name: string) => wouldAllow(broker.authorizer, context, DESCRIBE, type, name);
    const isVisible = (topic: string) => mayDescribe(ResourceType.TOPIC, topic);
    if (groupId !== null) {
      const groups = await broker.lag.describe([groupId], { isVisible, withPartitions: true, withHistory });
      // This fails with NOT_COORDINATOR if the group is missing because it has moved.
      if (groups.length === 0) await broker.groups.positions(groupId);
      return { groups };
    }

    const groupIds = (await broker.groups.list()).map((each) => each.groupId);
    const allowed = groupIds.filter((id) => mayDescribe(ResourceType.GROUP, id));
    return { groups: await broker.lag.describe(allowed, { isVisible, withPartitions: false, withHistory: false }) };
  },
});
