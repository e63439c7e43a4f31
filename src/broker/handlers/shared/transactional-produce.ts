/** Handling of transactional records in Produce requests (KIP-98, KIP-890). */

import { AclOperation } from '../../../../protocol/acls.ts';
import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../../protocol/records/batch.ts';
import { ATTRIBUTES, MAGIC, TRANSACTIONAL_FLAG } from '../../../../protocol/records/layout.ts';
import type { produceRequest } from '../../../../protocol/schema/00-produce.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import type { TransactionalWrite } from '../../log/admission/transactional-writes.ts';
import { checkTransactionalIdAccess } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';
import { checkConnection } from './check-connection.ts';

const FIRST_VERSION_WITH_ABORTABLE = 11;
const FIRST_VERSION_THAT_ADDS_PARTITIONS = 12;

/**
 * Retriable coordinator errors. Older producers do not expect them from Produce, so they are mapped to
 * NOT_ENOUGH_REPLICAS, which producers retry without refreshing metadata.
 */
const TEMPORARY: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'NETWORK_EXCEPTION',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
]);

export function isTransactional(records: Buffer | null): records is Buffer {
  if (records === null || records.length < BATCH_HEADER_BYTES) return false;
  return records[MAGIC] === 2 && (records[ATTRIBUTES + 1]! & TRANSACTIONAL_FLAG) !== 0;
}

/**
 * Validates any transactional records in a request.
 * @throws TRANSACTIONAL_ID_AUTHORIZATION_FAILED, INVALID_PRODUCER_ID_MAPPING, `CloseConnection`
 */
export function checkTransaction(
  { transactionalId, topicData }: Decoded<typeof produceRequest>,
  context: RequestContext,
  broker: Pick<BrokerContext, 'authorizer' | 'config' | 'producerConnections'>,
): void {
  let first: BatchView | undefined;
  for (const { partitionData } of topicData) {
    for (const { records } of partitionData) {
      if (!isTransactional(records)) continue;
      const batch = new BatchView(records);
      if (first === undefined) {
        if (transactionalId === null) {
          const message = 'a transactional batch requires a transactional ID';
          throw new KafkaError('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message);
        }
        checkTransactionalIdAccess(broker, context, AclOperation.WRITE, transactionalId);
        first = batch;
        if (context.apiVersion < FIRST_VERSION_THAT_ADDS_PARTITIONS) {
          const { producerId, producerEpoch } = batch;
          checkConnection('records', { transactionalId, producerId, producerEpoch }, context, broker);
        }
      } else if (batch.producerId !== first.producerId || batch.producerEpoch !== first.producerEpoch) {
        throw new KafkaError(
          'INVALID_PRODUCER_ID_MAPPING',
          `the request mixes batches of producer ${first.producerId} (epoch ${first.producerEpoch}) and producer ${batch.producerId} (epoch ${batch.producerEpoch}); send them separately`,
        );
      }
    }
  }
}

export function transactionalWrite(records: Buffer, transactionalId: string, apiVersion: number): TransactionalWrite {
  const { producerId, producerEpoch, baseSequence } = new BatchView(records);
  const addsPartition = apiVersion >= FIRST_VERSION_THAT_ADDS_PARTITIONS;
  return { transactionalId, producerId, producerEpoch, baseSequence, addsPartition };
}

/** Converts an error from the transaction coordinator into the error that the producer should receive. */
export function producerError(failure: KafkaError, apiVersion: number): KafkaError {
  const { error, message } = failure;
  const isTemporary =
    TEMPORARY.has(error) || (error === 'CONCURRENT_TRANSACTIONS' && apiVersion < FIRST_VERSION_THAT_ADDS_PARTITIONS);
  if (isTemporary) return new KafkaError('NOT_ENOUGH_REPLICAS', message, { cause: failure });
  return error === 'TRANSACTION_ABORTABLE' && apiVersion < FIRST_VERSION_WITH_ABORTABLE
    ? new KafkaError('INVALID_TXN_STATE', message, { cause: failure })
    : failure;
}
