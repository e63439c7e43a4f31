/** ShareGroupDescribe (KIP-932): describes share groups, including their members and assignments. */
import { SHARE_GROUP_DESCRIBE } from '../../../protocol/schema/77-share-group-describe.ts';
import { checkShareProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';
import { describeEach } from './shared/described-groups.ts';

export const shareGroupDescribe = handler({
  api: SHARE_GROUP_DESCRIBE,
  access: 'byHandler',
  describes: [['groupIds']],
  pieces: [{ entries: ['groupIds'], responses: ['groups'] }],

  async handle(request, context, broker) {
    checkShareProtocol(broker);
    return describeEach(
      request,
      context,
      broker,
      (groupId) => broker.groups.share.describe(groupId),
      ({ members }) =>
        members.flatMap(({ assignment }) => assignment.topicPartitions).map(({ topicName }) => topicName),
    );
  },

  failed: ({ groupIds }, { errorCode }) => ({ groups: groupIds.map((groupId) => ({ groupId, errorCode })) }),
});
