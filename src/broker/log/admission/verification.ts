import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';

/** Per producer ID. A refused verification is kept for its `lowestSequence`, but a client can claim every epoch. */
const REFUSED_KEPT = 8;
/** With more producers than this, a partition keeps no further refused verifications. */
const REFUSED_PRODUCERS_KEPT = 1000;

/** The fields of a transactional batch that verification needs. */
export type TransactionalBatch = Pick<BatchView, 'producerId' | 'producerEpoch' | 'baseSequence'>;

/** Receives the coordinator's response. Must not throw. */
export interface VerificationListener {
  /** Called when the coordinator has confirmed the transaction, so the batch may be appended. */
  verified(): void;
  refused(error: KafkaError): void;
}

/**
 * Tracks the verification of one transaction. Appending a marker or the transaction's first record invalidates it, so
 * that a late coordinator response cannot admit a batch into a completed transaction. Corresponds to Kafka's
 * `VerificationStateEntry` and `VerificationGuard`.
 */
export class Verification {
  readonly producerEpoch: number;
  /**
   * Whether the write implicitly adds the partition to the transaction. If it does, the producer uses a new epoch for
   * each transaction.
   */
  readonly addsPartition: boolean;
  readonly sinceMs: number;
  /** The lowest sequence number received so far. The batch with this sequence number must be appended first. */
  lowestSequence: number;
  isVerified = false;
  /**
   * The number of markers since the verification began that may have ended its own transaction. A confirmation is
   * worthless if this has changed since it was requested.
   */
  markerCount = 0;
  /**
   * The batches waiting for the coordinator's response, in append order. Each transactional ID is verified separately,
   * because any client can claim the producer ID.
   */
  readonly #waiting = new Map<string, VerificationListener[]>();
  readonly #onRefused: () => void;

  /** @param onRefused called when the verification has failed, and no batch waits for it any longer */
  constructor(batch: TransactionalBatch, addsPartition: boolean, sinceMs: number, onRefused: () => void) {
    this.#onRefused = onRefused;
    this.producerEpoch = batch.producerEpoch;
    this.lowestSequence = batch.baseSequence;
    this.addsPartition = addsPartition;
    this.sinceMs = sinceMs;
  }

  /**
   * Adds a waiting batch. Returns true if it is the first of its transactional ID, so the coordinator must be asked.
   * @param idKey the `textKey` of the transactional ID
   */
  wait(idKey: string, listener: VerificationListener): boolean {
    return getOrInsert(this.#waiting, idKey, () => []).push(listener) === 1;
  }

  /**
   * Reports the result of the verification to the waiting batches of a transactional ID. If it failed, the producer's
   * next batch triggers a new request to the coordinator.
   */
  end(error?: KafkaError, idKey = ''): void {
    this.isVerified ||= error === undefined;
    const listeners = this.#waiting.get(idKey) ?? [];
    this.#waiting.delete(idKey);
    if (!this.isVerified && this.#waiting.size === 0) this.#onRefused();
    for (const listener of listeners) {
      if (error === undefined) listener.verified();
      else listener.refused(error);
    }
  }
}

/**
 * Verifies transactions that have no records in a partition yet (KIP-890). The first batch is appended only after the
 * transaction coordinator has confirmed that the partition belongs to the transaction. Otherwise, a delayed batch could
 * start a hanging transaction, which would block read_committed consumers forever.
 */
export class Verifications {
  /**
   * Verifications by producer ID and epoch, usually one per producer. Each epoch is verified independently, because any
   * client can claim a higher epoch and only the coordinator knows which one is valid.
   */
  readonly #byProducer = new Map<IntegerKey, Map<number, Verification>>();

  get({ producerId, producerEpoch }: TransactionalBatch): Verification | undefined {
    return this.#byProducer.get(integerKey(producerId))?.get(producerEpoch);
  }

  /** Starts verifying the batch's transaction, or returns the verification that is already in progress. */
  begin(batch: TransactionalBatch, addsPartition: boolean, nowMs: number): Verification {
    const { producerId, producerEpoch, baseSequence } = batch;
    const byEpoch = getOrInsert(this.#byProducer, integerKey(producerId), () => new Map<number, Verification>());
    const running = byEpoch.get(producerEpoch);
    if (running !== undefined) {
      running.lowestSequence = Math.min(running.lowestSequence, baseSequence);
      return running;
    }
    const begun: Verification = new Verification(batch, addsPartition, nowMs, () => {
      const isFull = byEpoch.size > REFUSED_KEPT || this.#byProducer.size > REFUSED_PRODUCERS_KEPT;
      if (isFull && byEpoch.get(producerEpoch) === begun) this.#keep(integerKey(producerId), (each) => each !== begun);
    });
    byEpoch.set(producerEpoch, begun);
    return begun;
  }

  /**
   * Called after a transactional batch has been appended.
   * @param transactionVersion that of a marker, or 0 if it is unknown
   */
  onAppended({ producerId, producerEpoch, isControl }: BatchView, transactionVersion: number): void {
    const running = this.#byProducer.get(integerKey(producerId));
    if (running === undefined) return;
    // From version 2 onwards, a marker carries the epoch of the producer's next transaction, whose verification may
    // already have begun. An older marker keeps the epoch, so a finished verification belongs to the ended transaction,
    // and one in progress may belong to either.
    const isOfNext = (each: Verification): boolean =>
      isControl &&
      each.addsPartition &&
      each.producerEpoch === producerEpoch &&
      (transactionVersion >= 2 || !each.isVerified);
    if (transactionVersion < 2) for (const each of running.values()) if (isOfNext(each)) each.markerCount++;
    this.#keep(integerKey(producerId), (each) => each.producerEpoch > producerEpoch || isOfNext(each));
  }

  removeExpired(nowMs: number, expirationMs: number): void {
    for (const key of this.#byProducer.keys()) this.#keep(key, ({ sinceMs }) => nowMs - sinceMs < expirationMs);
  }

  #keep(key: IntegerKey, isKept: (each: Verification) => boolean): void {
    const byEpoch = this.#byProducer.get(key)!;
    for (const each of byEpoch.values()) if (!isKept(each)) byEpoch.delete(each.producerEpoch);
    if (byEpoch.size === 0) this.#byProducer.delete(key);
  }
}

/** Explains a fenced write to the application's developer. */
export function fencedBy(epoch: number): string {
  return `epoch ${epoch} has fenced it; its transaction timed out, or another producer uses its transactional.id`;
}

export function staleEpoch({ producerId, producerEpoch }: TransactionalBatch, lastSeen: number): KafkaError {
  return new KafkaError(
    'INVALID_PRODUCER_EPOCH',
    `producer ${producerId} sent epoch ${producerEpoch}, but ${fencedBy(lastSeen)}`,
  );
}
