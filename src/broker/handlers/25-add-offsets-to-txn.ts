/**
 * AddOffsetsToTxn (KIP-98): adds a group's offsets to a transaction. Clients that use transaction.version 2 do not need
 * to send this request.
 */

import { AclOperation, groupForbidden } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { ADD_OFFSETS_TO_TXN } from '../../../protocol/schema/25-add-offsets-to-txn.ts';
import { GROUP_METADATA_TOPIC } from '../../common/config/system-topics.ts';
import { checkTransactionalIdAccess, mayDoToGroup } from './access/access.ts';
import { handler } from './handler.ts';
import { checkConnection } from './shared/check-connection.ts';
import { fencingErrorCode } from './shared/fencing-error.ts';

const FIRST_VERSION_WITH_PRODUCER_FENCED = 2;

export const addOffsetsToTxn = handler({
  api: ADD_OFFSETS_TO_TXN,
  access: 'byHandler',

  async handle({ groupId, ...producer }, context, broker) {
    checkTransactionalIdAccess(broker, context, AclOperation.WRITE, producer.transactionalId);
    if (!mayDoToGroup(broker, context, AclOperation.READ, groupId)) throw groupForbidden(groupId);
    const use = checkConnection('coordinator', producer, context, broker);
    const partitions = [{ topic: GROUP_METADATA_TOPIC, partition: broker.groups.partitionFor(groupId) }];
    use.transactionStartMs = await broker.transactions.addPartitions({
      ...producer,
      partitions,
      transactionVersion: 0,
    });
    return { errorCode: ErrorCode.NONE };
  },

  failed: (_request, failure, { apiVersion }) => ({
    errorCode: fencingErrorCode(failure, apiVersion, FIRST_VERSION_WITH_PRODUCER_FENCED),
  }),
});
