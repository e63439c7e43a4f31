/** ShareAcknowledge (KIP-932). Version 2 adds lock renewal (KIP-1222). */
import { FINAL_EPOCH, INITIAL_EPOCH } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { SHARE_ACKNOWLEDGE } from '../../../protocol/schema/79-share-acknowledge.ts';
import { byTopicId } from '../../../protocol/topic-partition.ts';
import { handler } from './handler.ts';
import { nodeEndpointsOf } from './shared/leader-hint.ts';
import { acknowledgeAll, connectionOf, errorFields, memberOf, requestedPartitions } from './shared/share-requests.ts';

export const shareAcknowledge = handler({
  api: SHARE_ACKNOWLEDGE,
  access: { group: 'READ' },

  async handle(request, context, broker) {
    const { shareSessionEpoch: epoch, isRenewAck } = request;
    const { shares } = broker;
    const member = memberOf(request, broker);
    if (epoch === INITIAL_EPOCH) {
      throw new KafkaError('INVALID_SHARE_SESSION_EPOCH', 'ShareAcknowledge cannot open a share session');
    }
    const session = shares.sessions.resume(member, connectionOf(context), epoch);
    const results = await acknowledgeAll(requestedPartitions(request), { isRenewAck, ...member }, context, broker);
    if (epoch === FINAL_EPOCH) shares.sessions.close(session, true);
    const responses = byTopicId(
      results.map((each) => [
        each.topicId,
        {
          partitionIndex: each.partition,
          ...errorFields(each.error, each, broker),
          ...(each.retryError !== undefined && {
            retryErrorCode: each.retryError?.errorCode ?? 0,
            retryErrorMessage: each.retryError?.message ?? '',
          }),
        },
      ]),
    );
    const moved = responses.flatMap(({ partitions }) => partitions.filter(({ currentLeader }) => currentLeader));
    return {
      acquisitionLockTimeoutMs: shares.settingsOf(member.groupId).lockDurationMs,
      responses,
      nodeEndpoints: moved.length > 0 ? nodeEndpointsOf(moved, context, broker) : [],
    };
  },
});
