/** ConsumerGroupHeartbeat: maintains consumer group membership (KIP-848). */

import { AclOperation } from '../../../protocol/acls.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../protocol/schema/68-consumer-group-heartbeat.ts';
import { checkSubscriptionAccess, mayDoToTopic } from './access/access.ts';
import { checkConsumerProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';
import { matcherFor } from './shared/client-patterns.ts';

const FIRST_VERSION_WITH_OWN_MEMBER_ID = 1;

export const consumerGroupHeartbeat = handler({
  api: CONSUMER_GROUP_HEARTBEAT,
  access: { group: 'READ' },

  async handle(request, context, broker) {
    checkConsumerProtocol(broker);
    const checking = checkSubscriptionAccess(broker, context, request.subscribedTopicNames);
    if (checking !== undefined) await checking;
    const mayDescribe = (topic: string): boolean => mayDoToTopic(broker, context, AclOperation.DESCRIBE, topic);
    return broker.groups.consumerHeartbeat(request, {
      clientId: context.clientId,
      clientHost: context.clientHost,
      createsMemberId: context.apiVersion >= FIRST_VERSION_WITH_OWN_MEMBER_ID,
      mayDescribe,
      match: matcherFor(broker, context, 're2'),
    });
  },
});
