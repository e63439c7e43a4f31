/** ShareGroupHeartbeat: maintains share group membership (KIP-932). */

import { SHARE_GROUP_HEARTBEAT } from '../../../protocol/schema/76-share-group-heartbeat.ts';
import { checkSubscriptionAccess } from './access/access.ts';
import { checkShareMemberId, checkShareProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';

export const shareGroupHeartbeat = handler({
  api: SHARE_GROUP_HEARTBEAT,
  access: { group: 'READ' },

  async handle(request, context, broker) {
    checkShareProtocol(broker);
    checkShareMemberId(request.memberId);

    // Only a long subscription is checked asynchronously. Other heartbeats skip the await, so that they stay in order.
    const checking = checkSubscriptionAccess(broker, context, request.subscribedTopicNames);
    if (checking !== undefined) await checking;
    return broker.groups.share.heartbeat(request, { clientId: context.clientId, clientHost: context.clientHost });
  },

  // Kafka sends no error message when share groups are disabled.
  failed: (_request, { error, errorCode, message }) => ({
    errorCode,
    errorMessage: error === 'UNSUPPORTED_VERSION' ? null : message,
  }),
});
