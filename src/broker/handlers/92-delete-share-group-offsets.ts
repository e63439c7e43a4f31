/** DeleteShareGroupOffsets (KIP-932): deletes an empty share group's offsets for the given topics. */

import { AclOperation, topicForbidden } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { DELETE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/92-delete-share-group-offsets.ts';
import { abridged } from '../../common/text/wording.ts';
import { mayDoToTopic } from './access/access.ts';
import { checkShareProtocol } from './access/group-protocol.ts';
import { handler } from './handler.ts';

export const deleteShareGroupOffsets = handler({
  api: DELETE_SHARE_GROUP_OFFSETS,
  access: { group: 'DELETE' },
  fencesMirrorCoordinator: true,
  pieces: [{ entries: ['topics'], responses: ['responses'] }],
  isAdministrative: true,

  async handle({ groupId, topics }, context, broker) {
    checkShareProtocol(broker);
    const requested = topics.map(({ topicName }) => ({
      topicName,
      topicId: broker.image().topicsByName.get(topicName)?.id,
      isAllowed: mayDoToTopic(broker, context, AclOperation.READ, topicName),
    }));
    const topicIds = requested.flatMap(({ topicId, isAllowed }) =>
      isAllowed && topicId !== undefined ? [topicId] : [],
    );
    const errors = await broker.groups.share.deleteOffsets(groupId, topicIds, context.discardSignal());
    const responses = requested.map(({ topicName, topicId, isAllowed }) => {
      if (!isAllowed) {
        const { errorCode, message } = topicForbidden(topicName);
        return { topicName, errorCode, errorMessage: message };
      }
      const error = errors.get(topicId ?? '');
      if (error !== undefined) return { topicName, topicId, errorCode: error?.errorCode, errorMessage: error?.message };
      const errorMessage =
        topicId === undefined
          ? `there is no topic ${abridged(topicName)}`
          : `the group has no offsets in topic ${topicName}`;
      return { topicName, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, errorMessage };
    });
    return { responses };
  },
});
