/**
 * TxnOffsetCommit (KIP-98). Version 3 adds member information (KIP-447), version 5 removes the need for AddOffsetsToTxn
 * (KIP-890), and version 6 adds topic IDs.
 */

import { AclOperation, groupForbidden } from '../../../protocol/acls.ts';
import type { ErrorName } from '../../../protocol/errors.ts';
import { TXN_OFFSET_COMMIT } from '../../../protocol/schema/28-txn-offset-commit.ts';
import type { CommitRequest } from '../coordinator/group/requests.ts';
import { checkTransactionalIdAccess, mayDoToGroup } from './access/access.ts';
import { handler } from './handler.ts';
import { checkConnection } from './shared/check-connection.ts';
import { failedCommits, respondToCommits } from './shared/commit-responses.ts';

const FIRST_VERSION_WITH_TOPIC_IDS = 6;
const FIRST_VERSION_THAT_ADDS_PARTITIONS = 5;
/** The first version whose clients understand the TRANSACTION_ABORTABLE error. */
const FIRST_VERSION_WITH_ABORTABLE = 4;
/**
 * The first version whose clients retry on COORDINATOR_LOAD_IN_PROGRESS. Older producers treat that error as fatal
 * (KAFKA-7296).
 */
const FIRST_VERSION_WITH_LOADING = 2;
/** Group errors that are mapped to ILLEGAL_GENERATION before version 6. */
const NEW_ERRORS: ReadonlySet<ErrorName> = new Set(['GROUP_ID_NOT_FOUND', 'STALE_MEMBER_EPOCH']);

export const txnOffsetCommit = handler({
  api: TXN_OFFSET_COMMIT,
  access: 'byHandler',
  pieces: [{ entries: ['topics', 'partitions'], responses: ['topics', 'partitions'] }],

  async handle(request, context, broker) {
    const { transactionalId, producerId, producerEpoch, groupId, memberId, groupInstanceId } = request;
    checkTransactionalIdAccess(broker, context, AclOperation.WRITE, transactionalId);
    if (!mayDoToGroup(broker, context, AclOperation.READ, groupId)) throw groupForbidden(groupId);
    const addsPartition = context.apiVersion >= FIRST_VERSION_THAT_ADDS_PARTITIONS;
    if (!addsPartition) checkConnection('offsets', request, context, broker);
    const commit = (offsets: CommitRequest['offsets']) =>
      broker.groups.commitTransactionalOffsets({
        transactionalId,
        producerId,
        producerEpoch,
        groupId,
        memberId,
        groupInstanceId,
        generationId: request.generationIdOrMemberEpoch,
        offsets,
        addsPartition,
      });
    const byId = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
    const topics = await respondToCommits(request.topics, byId, context, broker, commit, errorFor, true);
    return { topics };
  },

  failed: failedCommits,
});

function errorFor(apiVersion: number, error: ErrorName): ErrorName {
  if (error === 'COORDINATOR_LOAD_IN_PROGRESS' && apiVersion < FIRST_VERSION_WITH_LOADING) {
    return 'COORDINATOR_NOT_AVAILABLE';
  }
  if (error === 'TRANSACTION_ABORTABLE' && apiVersion < FIRST_VERSION_WITH_ABORTABLE) return 'INVALID_TXN_STATE';
  return NEW_ERRORS.has(error) && apiVersion < FIRST_VERSION_WITH_TOPIC_IDS ? 'ILLEGAL_GENERATION' : error;
}
