/** Commits offsets for group members and for consumers that use manual assignment. */

import { type ErrorName, KafkaError } from '../../../../../protocol/errors.ts';
import { heapBytes } from '../../../../common/collections/heap-bytes.ts';
import type { Committer, PartitionCheck } from '../group.ts';
import { longIdBytes, newOffsetCommitValue, type OffsetCommitRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import type { CommitRequest, TransactionalCommitRequest } from '../requests.ts';

/**
 * A client may always overwrite an existing offset if the new metadata is no longer than this, even when the client has
 * exceeded its memory budget.
 */
const SHORT_METADATA_LENGTH = 128;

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
  return decide(state, request, check, expiry, false);
}

/** A mirror never rewinds a group that has had members, but one may have committed and left since the mirror looked. */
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
  return decide(state, request, checkCommit(state, { ...request, knowsMemberEpochs: true }, true), {}, true);
}

function decide(
  state: GroupState,
  { groupId, offsets }: Pick<CommitRequest, 'groupId' | 'offsets'>,
  check: PartitionCheck | null,
  expiry: { readonly expireTimestamp?: number },
  isTransactional: boolean,
): GroupWrite<ErrorName[]> {
  const commitTimestamp = state.clock.now();
  const records: OffsetCommitRecord[] = [];
  let addedBytes = 0;
  const response = offsets.map(({ topic, topicId, partition, offset, leaderEpoch, metadata }): ErrorName => {
    // Like Kafka, count UTF-16 code units rather than bytes.
    if (metadata.length > state.config.offsetMetadataMaxBytes) return 'OFFSET_METADATA_TOO_LARGE';
    check?.(topic, topicId, partition);
    const record: OffsetCommitRecord = {
      kind: 'offsetCommit',
      key: { group: groupId, topic, partition },
      value: newOffsetCommitValue({ offset, leaderEpoch, metadata, topicId, commitTimestamp, ...expiry }),
    };
    const known = state.offsets.get(groupId, topic, partition);
    const isReplaced = known !== undefined && !isTransactional;
    const bytes = isReplaced
      ? 2 * (metadata.length - Math.max(known.metadata.length, SHORT_METADATA_LENGTH))
      : heapBytes(record) + longIdBytes(groupId);
    if (bytes > 0) {
      const demand = known === undefined ? 'new' : 'growth';
      if (!state.ledger.admits(addedBytes + bytes, demand)) return 'INVALID_COMMIT_OFFSET_SIZE';
      addedBytes += bytes;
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
  if (generationId < 0) return null;
  throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} not found`);
}
