/**
 * AddPartitionsToTxn (KIP-98, KIP-890). Clients send versions 0–3 with one transaction; brokers send version 4 and
 * later with several. Brokers either add partitions on behalf of newer clients or only verify that partitions belong to
 * a transaction.
 */

import { AclOperation, clusterForbidden } from '../../../protocol/acls.ts';
import { type ErrorName, toKafkaError } from '../../../protocol/errors.ts';
import {
  ADD_PARTITIONS_TO_TXN,
  type addPartitionsToTxnRequest,
} from '../../../protocol/schema/24-add-partitions-to-txn.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { isInternalTopic } from '../../common/config/system-topics.ts';
import type { PartitionsRequest } from '../coordinator/transaction/requests.ts';
import type { ConnectionUse } from '../log/admission/producer-connections.ts';
import { checkTransactionalIdAccess, mayActAsNode, mayDoToTopic } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';
import { checkConnection } from './shared/check-connection.ts';
import { fencingErrorCode } from './shared/fencing-error.ts';

type Topics = Decoded<typeof addPartitionsToTxnRequest>['v3AndBelowTopics'];

const FIRST_BROKER_VERSION = 4;
const FIRST_VERSION_WITH_PRODUCER_FENCED = 2;

export const addPartitionsToTxn = handler({
  api: ADD_PARTITIONS_TO_TXN,
  access: 'byHandler',
  // When splitting a large request, never split a single transaction, because its partitions must be added atomically.
  pieces: [{ entries: ['transactions'], responses: ['resultsByTransaction'] }],

  async handle(request, context, broker) {
    if (context.apiVersion < FIRST_BROKER_VERSION) {
      const transactionalId = request.v3AndBelowTransactionalId;
      checkTransactionalIdAccess(broker, context, AclOperation.WRITE, transactionalId);
      const transaction = {
        transactionalId,
        producerId: request.v3AndBelowProducerId,
        producerEpoch: request.v3AndBelowProducerEpoch,
        verifyOnly: false,
        topics: request.v3AndBelowTopics,
      };
      const use = checkConnection('coordinator', transaction, context, broker);
      return { resultsByTopicV3AndBelow: await response(transaction, context, broker, use) };
    }
    if (!mayActAsNode(broker, context)) throw clusterForbidden();
    const resultsByTransaction = await Promise.all(
      request.transactions.map(async (transaction) => ({
        transactionalId: transaction.transactionalId,
        topicResults: await response(transaction, context, broker),
      })),
    );
    return { resultsByTransaction };
  },

  failed({ v3AndBelowTopics }, { error, errorCode }, { apiVersion }) {
    if (apiVersion >= FIRST_BROKER_VERSION) return { errorCode };
    return { resultsByTopicV3AndBelow: results(v3AndBelowTopics, apiVersion, () => error) };
  },
});

type Transaction = Decoded<typeof addPartitionsToTxnRequest>['transactions'][number];

/** Adds or verifies a transaction's partitions. If any partition is rejected, none is added. */
async function response(
  { topics, verifyOnly, ...producer }: Transaction,
  context: RequestContext,
  broker: BrokerContext,
  use: ConnectionUse = {},
) {
  const { apiVersion } = context;
  const partitions = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  );
  const rejections = partitions.map(({ topic, partition }) => rejectionOf(topic, partition, context, broker));
  if (rejections.some((rejection) => rejection !== undefined)) {
    const errors = rejections.values();
    return results(topics, apiVersion, () => errors.next().value ?? 'OPERATION_NOT_ATTEMPTED');
  }
  const request: PartitionsRequest = { ...producer, partitions };
  if (verifyOnly) {
    const errors = (await broker.transactions.verifyPartitions(request)).values();
    return results(topics, apiVersion, () => errors.next().value!);
  }
  const error = await added(request, apiVersion, broker, use);
  return results(topics, apiVersion, () => error);
}

async function added(
  request: PartitionsRequest,
  apiVersion: number,
  broker: BrokerContext,
  use: ConnectionUse,
): Promise<ErrorName> {
  try {
    // Brokers add partitions only on behalf of clients that use transaction.version 2, so a request from a broker
    // implies that version.
    const transactionVersion = apiVersion < FIRST_BROKER_VERSION ? 0 : 2;
    use.transactionStartMs = await broker.transactions.addPartitions({ ...request, transactionVersion });
    return 'NONE';
  } catch (failure) {
    return toKafkaError(failure).error;
  }
}

/**
 * Checks one partition. Requests from brokers skip authorization, because the sender has already authorized its client.
 */
function rejectionOf(
  topic: string,
  partition: number,
  context: RequestContext,
  broker: BrokerContext,
): ErrorName | undefined {
  const isFromClient = context.apiVersion < FIRST_BROKER_VERSION;
  if (isFromClient && (isInternalTopic(topic) || !mayDoToTopic(broker, context, AclOperation.WRITE, topic))) {
    return 'TOPIC_AUTHORIZATION_FAILED';
  }
  const exists = broker.image().topicsByName.get(topic)?.partitions.has(partition) === true;
  return exists ? undefined : 'UNKNOWN_TOPIC_OR_PARTITION';
}

function results(topics: Topics, apiVersion: number, nextError: () => ErrorName) {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: fencingErrorCode(nextError(), apiVersion, FIRST_VERSION_WITH_PRODUCER_FENCED),
    })),
  }));
}
