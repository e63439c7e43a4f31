/**
 * Lets batches of transactions into logs. The first one on a partition waits until the transaction is verified, and so do
 * later ones of the same producer, which keep their order. Batches of other producers do not wait.
 */
import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { TransactionalBatch, TransactionRules, Verification, VerificationListener } from '../../log/log.ts';
import type { Partition } from '../partition.ts';
import type { TransactionalProducer, TransactionVerifier } from './transaction-verifier.ts';

export interface TransactionalWritesOptions {
  readonly clock: Clock;
  readonly verifier: Pick<TransactionVerifier, 'verify'>;
  /** `transaction.partition.verification.enable` */
  readonly isVerificationEnabled: () => boolean;
}

export interface TransactionalWrite extends TransactionalProducer, TransactionalBatch {
  /** Whether the write adds the partition to the transaction. Older clients have added it before. */
  readonly addsPartition: boolean;
}

type WrittenPartition = Pick<Partition, 'name' | 'topicPartition' | 'log' | 'checkLeader'>;

/** A partition without records of the transaction. */
interface Candidate {
  readonly partition: WrittenPartition;
  readonly write: TransactionalWrite;
  readonly verification: Verification;
}

const VERIFIED: TransactionRules = { mustBeVerified: true };

export class TransactionalWrites {
  readonly #options: TransactionalWritesOptions;
  /** The partitions that wait to be verified, by transaction. There is one request at a time for each transaction. */
  readonly #candidates = new Map<string, Candidate[]>();

  constructor(options: TransactionalWritesOptions) {
    this.#options = options;
  }

  /** The rules for appending the batches that `admit` has let through. */
  get rules(): TransactionRules | undefined {
    return this.#options.isVerificationEnabled() ? VERIFIED : undefined;
  }

  /**
   * Calls `listener` when the batch may be appended to the partition: at once if its transaction is open there. The
   * batches of a producer may be appended in the order of the calls.
   * @throws NOT_LEADER_OR_FOLLOWER, INVALID_PRODUCER_EPOCH …
   */
  admit(partition: WrittenPartition, write: TransactionalWrite, listener: VerificationListener): void {
    const { producerId, addsPartition } = write;
    // Without a producer id there is no transaction, whatever the batch's attributes are.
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
    verification.waiting.push(listener);
    if (verification.waiting.length === 1) this.#verify({ partition, write, verification });
  }

  #verify(candidate: Candidate): void {
    const { transactionalId, producerId, producerEpoch, addsPartition } = candidate.write;
    const transaction = `${producerId} ${producerEpoch} ${addsPartition} ${transactionalId}`;
    const waiting = this.#candidates.get(transaction);
    if (waiting !== undefined) {
      waiting.push(candidate);
      return;
    }
    this.#candidates.set(transaction, [candidate]);
    void this.#verifyAll(transaction, candidate.write);
  }

  async #verifyAll(transaction: string, { addsPartition: mayAdd, ...write }: TransactionalWrite): Promise<void> {
    const { transactionalId, producerId, producerEpoch } = write;
    // Other partitions of the same Produce request join.
    await Promise.resolve();
    for (;;) {
      const candidates = this.#candidates.get(transaction)!;
      if (candidates.length === 0) break;
      this.#candidates.set(transaction, []);
      const partitions = candidates.map(({ partition }) => partition.topicPartition);
      const request = { transactionalId, producerId, producerEpoch, partitions, mayAdd };
      const errors = await this.#options.verifier.verify(request);
      for (const [place, { partition, verification }] of candidates.entries()) {
        verification.end(refusal(errors[place] ?? 'NONE', partition));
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
