/**
 * EndTxn: commits or aborts a transaction (KIP-98). Since version 5, the response contains the bumped epoch (KIP-890).
 */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { END_TXN } from '../../../protocol/schema/26-end-txn.ts';
import { checkTransactionalIdAccess } from './access/access.ts';
import { handler } from './handler.ts';
import { checkConnection } from './shared/check-connection.ts';
import { fencingErrorCode } from './shared/fencing-error.ts';

const FIRST_VERSION_WITH_PRODUCER_FENCED = 2;
/**
 * The first version whose response carries a bumped producer epoch. Clients use it if the cluster has
 * transaction.version 2.
 */
const FIRST_VERSION_WITH_EPOCH_BUMP = 5;

export const endTxn = handler({
  api: END_TXN,
  access: 'byHandler',

  async handle(request, context, broker) {
    checkTransactionalIdAccess(broker, context, AclOperation.WRITE, request.transactionalId);
    const transactionVersion = context.apiVersion < FIRST_VERSION_WITH_EPOCH_BUMP ? 0 : 2;
    const use = transactionVersion === 0 ? checkConnection('coordinator', request, context, broker) : {};
    const expectedStartMs = use.transactionStartMs;
    use.transactionStartMs = undefined;
    const producer = await broker.transactions.endTransaction({ ...request, transactionVersion, expectedStartMs });
    return { errorCode: ErrorCode.NONE, ...producer };
  },

  failed: (_request, failure, { apiVersion }) => ({
    errorCode: fencingErrorCode(failure, apiVersion, FIRST_VERSION_WITH_PRODUCER_FENCED),
  }),
});
