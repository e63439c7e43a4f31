/** OffsetCommit: stores a group's committed offsets. Supports retention times (KIP-211) and topic IDs (KIP-848). */

import type { ErrorName } from '../../../protocol/errors.ts';
import { OFFSET_COMMIT } from '../../../protocol/schema/08-offset-commit.ts';
import type { CommitRequest } from '../coordinator/group/requests.ts';
import { handler } from './handler.ts';
import { failedCommits, respondToCommits } from './shared/commit-responses.ts';

const FIRST_VERSION_WITH_TOPIC_IDS = 10;
/**
 * The first version that supports member epochs. Clients that use an earlier version understand neither
 * GROUP_ID_NOT_FOUND nor the consumer group protocol.
 */
const FIRST_VERSION_WITH_MEMBER_EPOCHS = 9;
const NO_RETENTION_TIME = -1;

export const offsetCommit = handler({
  api: OFFSET_COMMIT,
  access: { group: 'READ' },
  fencesMirrorCoordinator: true,
  pieces: [{ entries: ['topics', 'partitions'], responses: ['topics', 'partitions'] }],

  async handle(request, context, broker) {
    const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generationId, retentionTimeMs } = request;
    const byId = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const commit = (offsets: CommitRequest['offsets']) =>
      broker.groups.commitOffsets({
        groupId,
        memberId,
        groupInstanceId,
        generationId,
        knowsMemberEpochs: context.apiVersion >= FIRST_VERSION_WITH_MEMBER_EPOCHS,
        offsets,
        retentionMs: retentionTimeMs === NO_RETENTION_TIME ? null : retentionTimeMs,
        isCopy: context.brokerClaim?.isMirror === true,
      });
    const topics = await respondToCommits(request.topics, byId, context, broker, commit, errorFor);
    const isReset = generationId < 0 && topics.some(({ partitions }) => partitions.some(({ errorCode }) => !errorCode));
    if (isReset) broker.lag.offsetsAltered(groupId);
    return { topics };
  },

  failed: failedCommits,
});

function errorFor(apiVersion: number, error: ErrorName): ErrorName {
  const isNew = error === 'GROUP_ID_NOT_FOUND' && apiVersion < FIRST_VERSION_WITH_MEMBER_EPOCHS;
  return isNew ? 'ILLEGAL_GENERATION' : error;
}
