/** Decides whether a client's batch may be appended (ADR 0112). The README lists all rules in the order in which they apply. */
import { LIBRDKAFKA } from '../../../../protocol/client-software.ts';
import type { KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../../protocol/records/batch.ts';
import { isAllocatedProducerId } from '../../../../protocol/samsa/producer-ids.ts';
import type { Requester } from '../../../common/platform/workers/executor.ts';
import { checkRetry, type Original } from './duplicate-batches.ts';
import type { TransactionRules } from './producer-checks.ts';
import type { Attempt, RejectedBatches, Target } from './rejected-batches.ts';
import type { TargetPartition } from './target-partition.ts';
import type { TransactionalWrite, TransactionalWrites } from './transactional-writes.ts';

export interface Sender {
  /** Whether a broker writes scheduled messages or dead letters, which were authorized and counted for their client. */
  readonly isBroker: boolean;
  /** See `AppendListener.isUrgent`. */
  readonly isUrgent: boolean;
}

/** What the rules use of the `ClientSession` on which a batch arrived. */
interface Session {
  readonly softwareName: string;
  readonly rejectedBatches: RejectedBatches;
}

/** The rules that are left for the log to apply when it reaches a batch. */
export interface AppendRules extends TransactionRules {
  readonly admission?: Admission;
}

/** Exactly one of the methods is called, possibly before `Admission.start` returns. Neither may throw. */
export interface AdmissionListener {
  /** The batch may enter the log's queue. */
  admitted(rules: AppendRules): void;
  /** The coordinator has not confirmed the batch's transaction. */
  unverified(error: KafkaError): void;
}

/**
 * Whether the connection's next request must wait for this batch. Apache Kafka's duplicate detection relies on the
 * previous leader handling one request at a time.
 */
export function holdsConnection(partition: TargetPartition, records: Buffer, sender: Sender): boolean {
  // A broker has only one batch in flight per producer ID, and unrelated partitions share its connection.
  if (sender.isBroker || !partition.mayFailOverToKafka) return false;
  return records.length >= BATCH_HEADER_BYTES && new BatchView(records).producerId >= 0;
}

/** The admission of one batch, from its arrival to its response. The methods are in the order of their calls. */
export class Admission {
  readonly #session: Session;
  readonly #sender: Sender;
  readonly #target: Target;
  /** Set only for an idempotent producer's batches, unless they are urgent and thus have no order. */
  readonly #attempt: Attempt | undefined;

  /** @param target must have its partition by the time of `start` */
  constructor(session: Session, sender: Sender, target: Target, records: Buffer | null) {
    this.#session = session;
    this.#sender = sender;
    this.#target = target;
    this.#attempt = sender.isUrgent ? undefined : session.rejectedBatches.attemptOf(records);
  }

  /**
   * Admits the batch to the log's queue. A transactional one waits until the coordinator has confirmed its partition.
   * @throws the errors of `TransactionalWrites.admit`
   */
  start(write: TransactionalWrite | undefined, writes: TransactionalWrites, listener: AdmissionListener): void {
    if (write === undefined) {
      listener.admitted({ admission: this });
      return;
    }
    writes.admit(this.#target.partition!, write, {
      verified: () => listener.admitted({ admission: this, ...writes.rules }),
      refused: (error) => listener.unverified(error),
    });
  }

  /**
   * Called by the log, possibly more than once, when all earlier batches have been staged or rejected.
   * @throws NOT_ENOUGH_REPLICAS if the batch may be overtaking a rejected one
   */
  checkOrder(): void {
    const attempt = this.#attempt;
    if (attempt === undefined) return;
    this.#session.rejectedBatches.checkOrder(this.#target, attempt);

    const partition = this.#target.partition!;
    if (attempt.baseSequence === 0 || partition.leaderEpoch === 0) return;
    if (partition.log.producers.has(attempt.producerId)) return;
    // Only librdkafka needs this, and a retry can make KafkaJS duplicate records.
    if (!LIBRDKAFKA.test(this.#session.softwareName)) return;
    partition.leader.unknownProducers.rejectOnce(partition.name, attempt);
  }

  /** Whether a duplicate needs `checkDuplicate`. Brokers and conditional appends rely on the sequence numbers alone. */
  get comparesDuplicate(): boolean {
    return !this.#sender.isBroker && isAllocatedProducerId(this.#attempt!.producerId);
  }

  /** Call this if the log has found the batch's sequence numbers. See `checkRetry`. */
  checkDuplicate(records: Buffer, original: Original, requester: Requester): Promise<void> {
    return checkRetry(this.#target.partition!, new BatchView(records), original, requester);
  }

  /** Call this if the batch fails for any reason, even after it was appended. */
  rejected(error: KafkaError): void {
    if (this.#attempt !== undefined) this.#session.rejectedBatches.add(this.#target, this.#attempt, error);
  }
}
