/**
 * An idempotent producer has up to five batches in flight. If one is rejected with a retriable error, and the error
 * clears before the next batch arrives, that batch is out of sequence. Apache Kafka responds with
 * OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then bumps its epoch and renumbers all its unacknowledged batches, which
 * duplicates batches already in a log (https://github.com/confluentinc/librdkafka/issues/4953).
 */

import { isRetriable, KafkaError } from '../../../../protocol/errors.ts';
import { BatchView } from '../../../../protocol/records/batch.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ClientSession } from '../request-context.ts';

const SEQUENCE_COUNT = 2 ** 31;
const MAX_IN_FLIGHT = 5;

export type SequenceRange = Pick<BatchView, 'producerId' | 'producerEpoch' | 'baseSequence' | 'lastSequence'>;

/** The last batch that was rejected with a retriable error, for each connection and partition. */
const lastRejected = new WeakMap<ClientSession, WeakMap<Partition, SequenceRange>>();

/** The latest batches that were passed to `awaitRetry`, for each connection and partition. */
const awaited = new WeakMap<ClientSession, WeakMap<Partition, SequenceRange[]>>();

/** Returns the batch's range of sequence numbers, or `undefined` if the batch is not from an idempotent producer. */
export function sequenceRangeOf(records: Buffer): SequenceRange | undefined {
  const { producerId, producerEpoch, baseSequence, lastSequence } = new BatchView(records);
  return producerId < 0 ? undefined : { producerId, producerEpoch, baseSequence, lastSequence };
}

/**
 * Records that a batch was not appended, and returns the error for its response. If the batch is out of sequence only
 * because the preceding batch was rejected with a retriable error, a retriable error is returned instead of the
 * sequence error. If the producer then resends this batch without first retrying the preceding one, it gets the
 * sequence error.
 */
export function rejectBatch(
  session: ClientSession,
  partition: Partition,
  batch: SequenceRange,
  error: KafkaError,
): KafkaError {
  const rejected = lastRejected.get(session) ?? new WeakMap<Partition, SequenceRange>();
  lastRejected.set(session, rejected);
  const previous = rejected.get(partition);
  if (error.error === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && previous !== undefined && follows(batch, previous)) {
    rejected.set(partition, batch);
    // Choose an error that producers retry without first refreshing their metadata.
    const message = `the preceding batch (sequence number ${previous.baseSequence}) was rejected, and must be retried first`;
    return new KafkaError('NOT_ENOUGH_REPLICAS', message, { cause: error });
  }
  if (isRetriable(error.error)) rejected.set(partition, batch);
  else rejected.delete(partition);
  return error;
}

/**
 * Remembers a batch that was rejected with a retriable error. An earlier attempt may have appended it without storing
 * its scheduled records (ADR 0098), in which case the log accepts the next batch.
 */
export function awaitRetry(session: ClientSession, partition: Partition, batch: SequenceRange): void {
  const byPartition = awaited.get(session) ?? new WeakMap<Partition, SequenceRange[]>();
  awaited.set(session, byPartition);
  byPartition.set(partition, [...(byPartition.get(partition) ?? []), batch].slice(-MAX_IN_FLIGHT));
}

/**
 * Records that the log has accepted a batch, and returns whether the preceding one is in the log but has yet to be
 * retried. The log accepts any sequence number from an unknown producer, so the preceding batch can also be absent. Its
 * retry would then be out of sequence, and a producer that had no response for this batch would write it again.
 */
export function overtakesRetry(session: ClientSession, partition: Partition, batch: SequenceRange): boolean {
  const byPartition = awaited.get(session);
  const batches = byPartition?.get(partition);
  if (byPartition === undefined || batches === undefined || batches.length === 0) return false;
  const isOther = (each: SequenceRange): boolean =>
    each.producerId !== batch.producerId || (each.baseSequence !== batch.baseSequence && !follows(batch, each));
  byPartition.set(partition, batches.filter(isOther));
  return batches.some((each) => follows(batch, each) && partition.log.producers.remembers(each));
}

function follows(batch: SequenceRange, previous: SequenceRange): boolean {
  return (
    batch.producerId === previous.producerId &&
    batch.producerEpoch === previous.producerEpoch &&
    batch.baseSequence === (previous.lastSequence + 1) % SEQUENCE_COUNT
  );
}
