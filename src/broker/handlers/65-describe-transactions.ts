/** DescribeTransactions (KIP-664). */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode, toKafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_TRANSACTIONS } from '../../../protocol/schema/65-describe-transactions.ts';
import { byTopic } from '../../../protocol/topic-partition.ts';
import { checkTransactionalIdAccess, mayDoToTopic } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';

export const describeTransactions = handler({
  api: DESCRIBE_TRANSACTIONS,
  access: 'byHandler',
  describes: [['transactionalIds']],
  pieces: [{ entries: ['transactionalIds'], responses: ['transactionStates'] }],

  async handle({ transactionalIds }, context, broker) {
    return { transactionStates: await Promise.all(transactionalIds.map((id) => describe(id, context, broker))) };
  },

  failed: ({ transactionalIds }, { errorCode }) => ({
    transactionStates: transactionalIds.map((transactionalId) => ({ transactionalId, errorCode })),
  }),
});

/** Describes one transaction, omitting the topics for which the client lacks DESCRIBE. */
async function describe(transactionalId: string, context: RequestContext, broker: BrokerContext) {
  try {
    checkTransactionalIdAccess(broker, context, AclOperation.DESCRIBE, transactionalId);
    const { partitions, ...transaction } = await broker.transactions.describe(transactionalId);
    return {
      errorCode: ErrorCode.NONE,
      ...transaction,
      topics: byTopic(partitions)
        .filter(([topic]) => mayDoToTopic(broker, context, AclOperation.DESCRIBE, topic))
        .map(([topic, numbers]) => ({ topic, partitions: numbers })),
    };
  } catch (failure) {
    return { transactionalId, errorCode: toKafkaError(failure).errorCode };
  }
}
