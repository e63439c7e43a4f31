import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { type EndTxnMarker, readEndTxnMarker } from '../../../../protocol/records/control.ts';
import { NO_SEQUENCE } from '../../../../protocol/records/record.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { offSwitch } from '../../../common/config/safeguards.ts';
import { inlineRecords } from '../../../common/records/inline.ts';
import { NO_EPOCH, type ProducedBatch, type ProducerEntry } from '../appends/producer-entry.ts';
import { fencedBy, staleEpoch, type TransactionalBatch, type Verification, Verifications } from './verification.ts';

/**
 * Where a batch came from, which determines the checks that apply to it. Batches that are read back from disk also use
 * the `replication` origin.
 */
export type BatchOrigin = 'client' | 'coordinator' | 'raft' | 'replication';

export interface TransactionRules {
  /**
   * If set, records are rejected unless their transaction is already open in this log or has been verified with the
   * coordinator.
   */
  readonly mustBeVerified?: boolean;
  /** If set, a batch with the sequence numbers of an earlier transaction is acknowledged as a duplicate, as in Kafka. */
  readonly acceptsAnyDuplicate?: boolean;
  /**
   * The `transaction.version` that applies to a marker (default: 0). Since version 2, every transaction has its own
   * epoch.
   */
  readonly transactionVersion?: number;
}

export interface BatchSource extends TransactionRules {
  readonly origin: BatchOrigin;
}

const MAX_SEQUENCE = 2 ** 31 - 1;
const MAX_EPOCH = 2 ** 15 - 1;

/** Validates a producer's batches before the leader appends them, like Kafka's `ProducerAppendInfo`. */
export class ProducerChecks {
  verifications = new Verifications();
  readonly #topicPartition: TopicPartition;

  constructor(topicPartition: TopicPartition) {
    this.#topicPartition = topicPartition;
  }

  /**
   * Starts verifying a batch's transaction with the transaction coordinator. See `ProducerState.beginVerification` for
   * details.
   */
  beginVerification(
    entry: ProducerEntry | undefined,
    batch: TransactionalBatch,
    addsPartition: boolean,
    nowMs: number,
  ): Verification | undefined {
    if (entry !== undefined && batch.producerEpoch < entry.producerEpoch) throw staleEpoch(batch, entry.producerEpoch);
    return isInTransaction(entry, batch) ? undefined : this.verifications.begin(batch, addsPartition, nowMs);
  }

  /**
   * Checks a batch that will be appended at `offset`.
   * @param entry the state of its producer, if there is one
   * @returns the earlier batch if this one is a duplicate
   * @throws INVALID_PRODUCER_EPOCH, OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_TXN_STATE, TRANSACTION_COORDINATOR_FENCED
   */
  check(
    entry: ProducerEntry | undefined,
    batch: BatchView,
    source: BatchSource,
    offset: number,
  ): ProducedBatch | undefined {
    const isFromClient = source.origin === 'client';
    if (entry !== undefined) {
      const repeated = isFromClient ? findRepeated(entry, batch, offset) : undefined;
      if (repeated !== undefined) {
        if (batch.isTransactional && source.acceptsAnyDuplicate !== true) this.#checkStillOpen(entry, repeated);
        return repeated;
      }
      if (batch.isControl) {
        this.#checkMarker(entry, batch, source.transactionVersion ?? 0, offset);
        return undefined;
      }
      if (batch.producerEpoch < entry.producerEpoch) {
        throw this.#oldEpoch(batch, offset, fencedBy(entry.producerEpoch));
      }
    }

    if (batch.isTransactional && !batch.isControl && !isInTransaction(entry, batch)) {
      this.#checkFirst(entry, batch, source, offset);
    }

    if (entry === undefined) return undefined;
    if (isFromClient) this.#checkSequence(entry, batch, offset);
    if (entry.currentTransactionFirstOffset >= 0 && !batch.isTransactional) {
      throw new KafkaError(
        'INVALID_TXN_STATE',
        `producer ${entry.producerId} sent a non-transactional batch to ${this.#name} at offset ${offset}; commit or abort its open transaction first`,
      );
    }
    return undefined;
  }

  /** A batch is no retry of one whose transaction has ended, and may have been aborted, even if their records are equal. */
  #checkStillOpen({ producerId, currentTransactionFirstOffset }: ProducerEntry, original: ProducedBatch): void {
    if (currentTransactionFirstOffset >= 0 && currentTransactionFirstOffset <= original.lastOffset) return;
    throw new KafkaError(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      `producer ${producerId} reused sequence ${original.lastSequence} of an earlier transaction in ${this.#name}; continue with a new producer (${offSwitch('duplicate-records')})`,
    );
  }

  /**
   * Checks that a transaction's first batch has the lowest sequence number received so far. Otherwise a later batch
   * could overtake one that is being retried, leaving it permanently out of order.
   */
  #checkFirst(entry: ProducerEntry | undefined, batch: BatchView, source: BatchSource, offset: number): void {
    const { producerId, baseSequence } = batch;
    const verification = this.verifications.get(batch);
    if (source.mustBeVerified === true && verification?.isVerified !== true) {
      throw new KafkaError(
        'INVALID_TXN_STATE',
        `${this.#name} is not in an open transaction of producer ${producerId}; the transaction may have ended or timed out`,
      );
    }
    if (verification === undefined || source.origin !== 'client') return;
    const isNewEpoch = verification.addsPartition && (entry === undefined || entry.batches.length === 0);
    const highest = isNewEpoch ? 0 : verification.lowestSequence;
    if (baseSequence <= highest) return;
    throw new KafkaError(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      `producer ${producerId} sent sequence ${baseSequence} to ${this.#name} at offset ${offset}, but its transaction starts at sequence ${highest}; resend the earlier batches first`,
    );
  }

  #checkSequence(entry: ProducerEntry, batch: BatchView, offset: number): void {
    const { producerId, producerEpoch, baseSequence } = batch;
    if (producerEpoch !== entry.producerEpoch) {
      if (baseSequence === 0 || entry.producerEpoch === NO_EPOCH) return;
      throw new KafkaError(
        'OUT_OF_ORDER_SEQUENCE_NUMBER',
        `producer ${producerId} sent sequence ${baseSequence} to ${this.#name} at offset ${offset}, but must restart at 0, because its epoch changed from ${entry.producerEpoch} to ${producerEpoch}`,
      );
    }
    const last = entry.batches.at(-1)?.lastSequence ?? NO_SEQUENCE;
    if (baseSequence === last + 1 || (baseSequence === 0 && last === MAX_SEQUENCE)) return;
    throw new KafkaError(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      `producer ${producerId} sent sequence ${baseSequence} to ${this.#name} at offset ${offset}, but the last one written is ${last}; a batch is missing or was reordered`,
    );
  }

  /**
   * With `transaction.version` 2, a marker's epoch is higher than the epoch of the transaction's records. A marker with
   * the last seen epoch and no ongoing transaction is a retry, and is accepted.
   */
  #checkMarker(entry: ProducerEntry, batch: BatchView, transactionVersion: number, offset: number): void {
    const { producerEpoch } = batch;
    const { producerEpoch: lastSeen, currentTransactionFirstOffset } = entry;
    if (producerEpoch < lastSeen) throw this.#oldEpoch(batch, offset, `epoch ${lastSeen} has fenced it`);
    const isRepeated = currentTransactionFirstOffset < 0 || producerEpoch === MAX_EPOCH;
    if (transactionVersion >= 2 && producerEpoch === lastSeen && !isRepeated) {
      throw this.#oldEpoch(batch, offset, 'a marker needs a higher epoch than its transaction');
    }
    const marker = readMarker(batch);
    if (marker === undefined || marker.coordinatorEpoch >= entry.coordinatorEpoch) return;
    throw new KafkaError(
      'TRANSACTION_COORDINATOR_FENCED',
      `a marker for producer ${entry.producerId} in ${this.#name} at offset ${offset} comes from coordinator epoch ${marker.coordinatorEpoch}, but epoch ${entry.coordinatorEpoch} has taken over`,
    );
  }

  #oldEpoch({ producerId, producerEpoch }: BatchView, offset: number, reason: string): KafkaError {
    return new KafkaError(
      'INVALID_PRODUCER_EPOCH',
      `producer ${producerId} wrote to ${this.#name} at offset ${offset} with epoch ${producerEpoch}, but ${reason}`,
    );
  }

  get #name(): string {
    return partitionName(this.#topicPartition);
  }
}

/** Whether the batch continues an ongoing transaction. A batch with a newer epoch belongs to a later transaction. */
export function isInTransaction(entry: ProducerEntry | undefined, { producerEpoch }: TransactionalBatch): boolean {
  return entry !== undefined && entry.currentTransactionFirstOffset >= 0 && entry.producerEpoch === producerEpoch;
}

function findRepeated(entry: ProducerEntry, batch: BatchView, offset: number): ProducedBatch | undefined {
  if (batch.producerEpoch !== entry.producerEpoch) return undefined;
  const { lastSequence, lastOffsetDelta } = batch;
  const isSame = (kept: ProducedBatch) => kept.lastSequence === lastSequence && kept.offsetDelta === lastOffsetDelta;
  const recent = entry.batches.find(isSame);
  if (recent !== undefined) return recent;

  // The other batches can be old enough for the sequence numbers to have wrapped around.
  const isOriginal = (kept: ProducedBatch) => isSame(kept) && offset - kept.lastOffset < MAX_SEQUENCE / 2;
  const previous = entry.previousLeaderBatches?.find(isOriginal);
  return previous ?? (mayHaveForgotten(entry, batch) ? entry.recalledBatches?.find(isOriginal) : undefined);
}

/** Whether the entry was restored from a file, and the batch's sequence numbers precede those of its last batch. */
export function mayHaveForgotten(entry: ProducerEntry, batch: BatchView): boolean {
  if (entry.recalledBatches === undefined || batch.producerEpoch !== entry.producerEpoch) return false;
  const last = entry.batches.at(-1);
  if (last === undefined) return false;
  const distance = (last.lastSequence - batch.lastSequence) & MAX_SEQUENCE;
  return distance > last.offsetDelta && distance < MAX_SEQUENCE / 2;
}

/** Returns the transaction marker in a control batch, or `undefined` if compaction has removed the batch's record. */
export function readMarker(batch: BatchView): EndTxnMarker | undefined {
  const first = inlineRecords(batch).next();
  return first.done === true ? undefined : readEndTxnMarker(first.value);
}
