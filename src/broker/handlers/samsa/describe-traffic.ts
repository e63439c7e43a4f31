/** DescribeTraffic: this broker's share of the traffic of topics (ADR 0391). */

import { AclOperation, ResourceType } from '../../../../protocol/acls.ts';
import { DESCRIBE_TRAFFIC } from '../../../../protocol/samsa/schema/describe-traffic.ts';
import { checkTopicAccess, wouldAllow } from '../access/access.ts';
import { handler } from '../handler.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

const { DESCRIBE } = AclOperation;

export const describeTraffic = handler({
  ...SAMSA_HANDLER,
  api: DESCRIBE_TRAFFIC,
  access: 'byHandler',

  async handle({ topic }, context, broker) {
    if (topic !== null) checkTopicAccess(broker, context, DESCRIBE, topic);
    if (!(await context.whenResponseIsNext())) return null;
    const isVisible = (name: string) => wouldAllow(broker.authorizer, context, DESCRIBE, ResourceType.TOPIC, name);
    return broker.lag.traffic.describe(topic, isVisible);
  },
});
