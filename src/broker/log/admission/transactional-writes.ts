import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { TransactionRules } from './producer-checks.ts';
import type { TargetPartition } from './target-partition.ts';
import type { TransactionalProducer, TransactionVerifier } from './transaction-verifier.ts';
import type { TransactionalBatch, Verification, VerificationListener } from './verification.ts';

export interface TransactionalWritesOptions {
  readonly clock: Clock;
  readonly verifier: Pick<TransactionVerifier, 'verify'>;
  /** `transaction.partition.verification.enable` */
  readonly isVerificationEnabled: () => boolean;
}

export interface TransactionalWrite extends TransactionalProducer, TransactionalBatch {
  /** Whether the write implicitly adds the partition to the transaction. Older clients add it explicitly beforehand. */
  readonly addsPartition: boolean;
  /** Whether the transaction has records elsewhere. If it ends, the write fails instead of waiting for the next one. */
  readonly isOngoing?: boolean;
}

type WrittenPartition = Pick<TargetPartition, 'name' | 'topicPartition' | 'log' | 'checkLeader'>;

/** A partition that has no records from the transaction yet. */
interface Candidate {
  readonly partition: WrittenPartition;
  readonly write: TransactionalWrite;
  readonly verification: Verification;
  /** The `textKey` of the transactional ID. */
  readonly idKey: string;
}

const VERIFIED: TransactionRules = { mustBeVerified: true };

/**
 * Decides when transactional batches may be appended. A transaction's first batch on a partition waits until the
 * coordinator has verified the transaction, and later batches from the same producer queue behind it in order. Other
 * producers are not blocked.
 */
export class TransactionalWrites {
  readonly #options: TransactionalWritesOptions;
  /** The partitions awaiting verification, by transaction. Each transaction has at most one request in flight. */
  readonly #candidates = new Map<string, Candidate[]>();
  /** The latest transactional ID and its key, so that a long ID is hashed once per request rather than per batch. */
  #latest = { transactionalId: '', idKey: '' };

  constructor(options: TransactionalWritesOptions) {
    this.#options = options;
  }

  /** The rules for appending batches that `admit` has accepted. */
  get rules(): TransactionRules | undefined {
    return this.#options.isVerificationEnabled() ? VERIFIED : undefined;
  }

  /**
   * Calls `listener` once the batch may be appended. That happens immediately if the batch's transaction is already
   * open on the partition. Batches from the same producer are admitted in the order of the calls.
   * @throws NOT_LEADER_OR_FOLLOWER or INVALID_PRODUCER_EPOCH, among other errors
   */
  admit(partition: WrittenPartition, write: TransactionalWrite, listener: VerificationListener): void {
    const { transactionalId, producerId, addsPartition } = write;
    // Without a producer ID there is no transaction, regardless of the batch attributes.
    if (producerId < 0 || (!addsPartition && !this.#options.isVerificationEnabled())) {
      listener.verified();
      return;
    }
    partition.checkLeader(-1);
    const nowMs = this.#options.clock.now();
    const verification = partition.log.producers.beginVerification(write, addsPartition, nowMs);
    if (verification === undefined || verification.isVerified) {
      listener.verified();
      return;
    }
    const idKey = transactionalId === this.#latest.transactionalId ? this.#latest.idKey : textKey(transactionalId);
    this.#latest = { transactionalId, idKey };
    if (verification.wait(idKey, listener)) this.#verify({ partition, write, verification, idKey });
  }

  #verify(candidate: Candidate): void {
    const { producerId, producerEpoch, addsPartition, isOngoing = false } = candidate.write;
    const transaction = `${producerId} ${producerEpoch} ${addsPartition} ${isOngoing} ${candidate.idKey}`;
    const waiting = this.#candidates.get(transaction);
    if (waiting !== undefined) {
      waiting.push(candidate);
      return;
    }
    this.#candidates.set(transaction, [candidate]);
    void this.#verifyAll(transaction, candidate.write);
  }

  async #verifyAll(transaction: string, { addsPartition: mayAdd, ...write }: TransactionalWrite): Promise<void> {
    const { transactionalId, producerId, producerEpoch, isOngoing = false } = write;
    // Yield once, so that all partitions in the same Produce request can be verified with a single request to the
    // coordinator.
    await Promise.resolve();
    for (;;) {
      const candidates = this.#candidates.get(transaction)!;
      if (candidates.length === 0) break;
      this.#candidates.set(transaction, []);
      const partitions = candidates.map(({ partition }) => partition.topicPartition);
      const request = { transactionalId, producerId, producerEpoch, partitions, mayAdd };
      const markerCounts = candidates.map(({ verification }) => verification.markerCount);
      const errors = await this.#options.verifier.verify(request, mayAdd && !isOngoing);
      for (const [place, candidate] of candidates.entries()) {
        const { partition, verification, idKey } = candidate;
        const error = errors[place] ?? 'NONE';
        const isOutdated = error === 'NONE' && verification.markerCount !== markerCounts[place];
        if (isOutdated && !isOngoing) this.#candidates.get(transaction)!.push(candidate);
        else verification.end(refusal(isOutdated ? 'CONCURRENT_TRANSACTIONS' : error, partition), idKey);
      }
    }
    this.#candidates.delete(transaction);
  }
}

function refusal(error: ErrorName, { name }: WrittenPartition): KafkaError | undefined {
  return error === 'NONE'
    ? undefined
    : new KafkaError(error, `the coordinator did not confirm that ${name} belongs to the transaction: ${error}`);
}
