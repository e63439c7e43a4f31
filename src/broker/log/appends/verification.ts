/**
 * Transactions that have no records on a partition yet (KIP-890). Their first batch is appended only after the
 * transaction's coordinator has confirmed that the partition belongs to the transaction. Otherwise a late batch could
 * begin a transaction that no marker ever ends, and `lastStable` readers would wait for ever.
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';

/** A batch of a transaction, as far as its verification needs it. */
export interface TransactionalBatch {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
}

/** Receives the coordinator's answer. Must not throw. */
export interface VerificationListener {
  /** The batch may be appended now. */
  verified(): void;
  refused(error: KafkaError): void;
}

/**
 * The verification of one transaction. A marker or the first record ends it, so a late answer of the coordinator cannot
 * allow a batch of a transaction that is over. Kafka's `VerificationStateEntry` with its `VerificationGuard`.
 */
export class Verification {
  readonly producerEpoch: number;
  /** Whether the write adds the partition to the transaction. Such producers have a new epoch for each transaction. */
  readonly addsPartition: boolean;
  readonly sinceMs: number;
  /** The lowest sequence that was sent. Batches after it wait for it. */
  lowestSequence: number;
  isVerified = false;
  /** The batches that wait for the coordinator's answer, in the order of their appends. */
  readonly waiting: VerificationListener[] = [];

  constructor({ producerEpoch, baseSequence }: TransactionalBatch, addsPartition: boolean, sinceMs: number) {
    this.producerEpoch = producerEpoch;
    this.lowestSequence = baseSequence;
    this.addsPartition = addsPartition;
    this.sinceMs = sinceMs;
  }

  /** Informs the waiting batches. After an error, the next batch begins a new request to the coordinator. */
  end(error?: KafkaError): void {
    this.isVerified = error === undefined;
    for (const listener of this.waiting.splice(0)) {
      if (error === undefined) listener.verified();
      else listener.refused(error);
    }
  }
}

/** The running verifications of a log. */
export class Verifications {
  /**
   * By producer, usually one for each. Those of different epochs do not affect each other: anybody can send a batch with
   * a higher epoch, and only the coordinator knows which one is right.
   */
  readonly #byProducer = new Map<IntegerKey, Verification[]>();

  get({ producerId, producerEpoch }: TransactionalBatch): Verification | undefined {
    return this.#byProducer.get(integerKey(producerId))?.find((each) => each.producerEpoch === producerEpoch);
  }

  /** Begins or continues the verification of the batch's transaction. */
  begin(batch: TransactionalBatch, addsPartition: boolean, nowMs: number): Verification {
    const running = this.get(batch);
    if (running !== undefined) {
      running.lowestSequence = Math.min(running.lowestSequence, batch.baseSequence);
      return running;
    }
    const begun = new Verification(batch, addsPartition, nowMs);
    const others = this.#byProducer.get(integerKey(batch.producerId));
    if (others === undefined) this.#byProducer.set(integerKey(batch.producerId), [begun]);
    else others.push(begun);
    return begun;
  }

  /** A batch of a transaction is in the log. */
  onAppended({ producerId, producerEpoch, isControl }: BatchView): void {
    const running = this.#byProducer.get(integerKey(producerId));
    if (running === undefined) return;
    // The marker has the epoch of the producer's next transaction, which may be waiting already.
    const isOfNext = (each: Verification): boolean =>
      isControl && each.addsPartition && each.producerEpoch === producerEpoch;
    this.#keep(
      integerKey(producerId),
      running.filter((each) => each.producerEpoch > producerEpoch || isOfNext(each)),
    );
  }

  removeExpired(nowMs: number, expirationMs: number): void {
    for (const [key, running] of this.#byProducer) {
      this.#keep(
        key,
        running.filter(({ sinceMs }) => nowMs - sinceMs < expirationMs),
      );
    }
  }

  #keep(key: IntegerKey, running: Verification[]): void {
    if (running.length > 0) this.#byProducer.set(key, running);
    else this.#byProducer.delete(key);
  }
}

/** For a batch of a producer that has a higher epoch by now. */
export function staleEpoch({ producerId, producerEpoch }: TransactionalBatch, lastSeen: number): KafkaError {
  return new KafkaError(
    'INVALID_PRODUCER_EPOCH',
    `Epoch of producer ${producerId} is ${producerEpoch}, which is smaller than the last seen epoch ${lastSeen}`,
  );
}
