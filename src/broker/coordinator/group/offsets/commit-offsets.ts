/** Commits offsets for group members and for consumers that use manual assignment. */

import { type ErrorName, KafkaError } from '../../../../../protocol/errors.ts';
import type { LimitUsage } from '../../../../common/metrics/limits.ts';
import { findPartition } from '../../../metadata/image/image.ts';
import type { Committer, PartitionCheck } from '../group.ts';
import { newOffsetCommitValue, type OffsetCommitRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import type { CommitRequest, TransactionalCommitRequest } from '../requests.ts';

/**
 * Commits a group's offsets. Returns an error code (or NONE) for each offset.
 * @throws group-level errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, STALE_MEMBER_EPOCH,
 * REBALANCE_IN_PROGRESS, GROUP_ID_NOT_FOUND
 */
export function commitOffsets(state: GroupState, request: CommitRequest): GroupWrite<ErrorName[]> {
  const check = checkCommit(state, request, false);
  if (request.isCopy === true) checkCopy(state, request);
  const { retentionMs } = request;
  const expiry = retentionMs === null ? {} : { expireTimestamp: Math.min(state.clock.now() + retentionMs, 2 ** 63) };
  return decide(state, request, check, expiry);
}

/** Keeps a mirror from rewinding a group whose members have committed here since the mirror last read its offsets. */
function checkCopy(state: GroupState, { groupId, offsets }: CommitRequest): void {
  if (!state.group(groupId)?.protocolType) return;
  for (const { topic, partition, offset } of offsets) {
    if (offset >= (state.offsets.get(groupId, topic, partition)?.offset ?? offset)) continue;
    throw new KafkaError('UNKNOWN_MEMBER_ID', `group ${groupId} has had members, so a mirror cannot rewind it`);
  }
}

/**
 * Writes offsets that take effect when their transaction commits. Returns an error code (or NONE) for each offset.
 * @throws group-level errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, STALE_MEMBER_EPOCH,
 * GROUP_ID_NOT_FOUND
 */
export function commitTransactionalOffsets(
  state: GroupState,
  request: TransactionalCommitRequest,
): GroupWrite<ErrorName[]> {
  return decide(state, request, checkCommit(state, { ...request, knowsMemberEpochs: true }, true), {});
}

function decide(
  state: GroupState,
  { groupId, offsets }: Pick<CommitRequest, 'groupId' | 'offsets'>,
  check: PartitionCheck | null,
  expiry: { readonly expireTimestamp?: number },
): GroupWrite<ErrorName[]> {
  const commitTimestamp = state.clock.now();
  const records: OffsetCommitRecord[] = [];
  let usage: LimitUsage | undefined;
  let added = 0;
  const response = offsets.map((commit): ErrorName => {
    const { topic, topicId, partition, offset, leaderEpoch, metadata } = commit;
    // Like Kafka, count UTF-16 code units rather than bytes.
    if (metadata.length > state.config.offsetMetadataMaxBytes) return 'OFFSET_METADATA_TOO_LARGE';
    check?.(topic, topicId, partition);
    const { leaderEpoch: currentEpoch = -1, lossEpoch = -1 } = findPartition(state.image(), commit) ?? {};
    // The client's epoch may be far older than its offset, so it counts only if the commit may have missed a loss.
    const seenEpoch = commit.validatesEpoch && leaderEpoch < lossEpoch ? leaderEpoch : currentEpoch;
    const record: OffsetCommitRecord = {
      kind: 'offsetCommit',
      key: { group: groupId, topic, partition },
      value: newOffsetCommitValue({ offset, leaderEpoch, seenEpoch, metadata, topicId, commitTimestamp, ...expiry }),
    };
    if (state.offsets.get(groupId, topic, partition) === undefined) {
      usage ??= state.usage('offsets');
      if (usage.used + added++ >= usage.max) return 'INVALID_COMMIT_OFFSET_SIZE';
    }
    records.push(record);
    return 'NONE';
  });
  state.counts.committedOffsets += records.length;
  return { records, response };
}

/**
 * Validates the committer. If the group does not exist and the commit has no generation ID, the commit is allowed and
 * creates the group.
 */
function checkCommit(state: GroupState, committer: Committer, isTransactional: boolean): PartitionCheck | null {
  const { groupId, generationId } = committer;
  const group = state.group(groupId);
  if (group !== undefined) return group.checkCommit(committer, isTransactional);
  if (generationId >= 0) throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} not found`);
  state.checkGroupLimit(groupId);
  return null;
}
