/** Decides whether a client's batch may be appended (ADR 0112). The README lists all rules in the order in which they apply. */
import { type ClientSoftware, familyOf } from '../../../../protocol/client-software.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../../protocol/records/batch.ts';
import { isAllocatedProducerId } from '../../../../protocol/samsa/producer-ids.ts';
import { hasSafeguard, offSwitch, type SafeguardConfig } from '../../../common/config/safeguards.ts';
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

/** Clients that stay below this Produce version, such as kafkajs and kafka-go, have one batch in flight per partition. */
const FIRST_FLEXIBLE_VERSION = 9;

/** What the rules use of `RequestContext`. */
interface Request {
  readonly apiVersion: number;
  readonly session: ClientSoftware & {
    readonly isLocal: boolean;
    readonly rejectedBatches: RejectedBatches;
    admittedProducerId: number;
  };
}

/** What the rules use of `BrokerContext`. */
interface Broker {
  readonly config: SafeguardConfig;
  readonly transactionalWrites: TransactionalWrites;
  readonly topics: { readonly deleted: { includes(topic: string): boolean } };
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
  readonly #broker: Broker;
  readonly #request: Request;
  readonly #sender: Sender;
  readonly #target: Target;
  /** Set only for an idempotent producer's batches, unless they are urgent and thus have no order. */
  readonly #attempt: Attempt | undefined;

  /** @param target must have its partition by the time of `start` */
  constructor(broker: Broker, request: Request, sender: Sender, target: Target, records: Buffer | null) {
    this.#broker = broker;
    this.#request = request;
    this.#sender = sender;
    this.#target = target;
    this.#attempt = sender.isUrgent ? undefined : request.session.rejectedBatches.attemptOf(records);
  }

  /**
   * Admits the batch to the log's queue. A transactional one waits until the coordinator has confirmed its partition.
   * @throws the errors of `TransactionalWrites.admit`
   */
  start(write: TransactionalWrite | undefined, listener: AdmissionListener): void {
    if (write === undefined) {
      listener.admitted({ admission: this });
      return;
    }
    const { config, transactionalWrites: writes } = this.#broker;
    const acceptsAnyDuplicate = !hasSafeguard(config, 'duplicate-records');
    writes.admit(this.#target.partition!, write, {
      verified: () => listener.admitted({ admission: this, acceptsAnyDuplicate, ...writes.rules }),
      refused: (error) => listener.unverified(error),
    });
  }

  /**
   * Called by the log, possibly more than once, when all earlier batches have been staged or rejected.
   * @throws NOT_ENOUGH_REPLICAS or OUT_OF_ORDER_SEQUENCE_NUMBER if the batch may be overtaking a rejected one, or if
   * the broker cannot remember another producer
   */
  checkOrder(): void {
    const attempt = this.#attempt;
    if (attempt === undefined) return;
    this.#request.session.rejectedBatches.checkOrder(this.#target, attempt);
    if (attempt.baseSequence !== 0) this.#checkFirstSequence(attempt, this.#target.partition!);
    this.#checkCapacity(attempt, this.#target.partition!);
  }

  /** Brokers and conditional appends never wait, so that short-lived producers cannot block other features. */
  #checkCapacity({ producerId, producerEpoch, baseSequence }: Attempt, { log }: TargetPartition): void {
    const { session } = this.#request;
    if (this.#sender.isBroker || !isAllocatedProducerId(producerId)) return;
    if (!log.producers.has(producerId)) {
      const isExisting = baseSequence > 0 || producerEpoch > 0 || session.admittedProducerId === producerId;
      log.producers.limit.checkCapacity(isExisting);
    }
    session.admittedProducerId = producerId;
  }

  /** A log accepts any sequence number from an unknown producer, whose first batch may have been rejected elsewhere. */
  #checkFirstSequence(attempt: Attempt, partition: TargetPartition): void {
    const { producerId, baseSequence } = attempt;
    const { producers } = partition.log;
    if (producers.has(producerId) || !hasSafeguard(this.#broker.config, 'first-sequence')) return;
    const hasHadRecords = producers.endOffset > 0;
    const family = familyOf(this.#request.session);

    // OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal for librdkafka. Others get no retriable error, because a retry can make
    // kafkajs duplicate records.
    if (family === 'librdkafka') {
      const mayHaveOvertaken = !hasHadRecords || partition.leaderEpoch > 0;
      if (mayHaveOvertaken) partition.leader.unknownProducers.rejectOnce(partition.name, attempt);
      return;
    }

    // A log that has never had a record cannot have forgotten the producer (KAFKA-15591). But the producer may have
    // outlived a topic or a cluster, which only Java is known to recover from.
    if (hasHadRecords || this.#sender.isBroker || !isAllocatedProducerId(producerId)) return;
    if (family !== 'java') {
      const { apiVersion, session } = this.#request;
      const cannotOvertake = session.isLocal || family === 'samsa' || apiVersion < FIRST_FLEXIBLE_VERSION;
      if (cannotOvertake || this.#broker.topics.deleted.includes(partition.topicPartition.topic)) return;
    }
    throw new KafkaError(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      `producer ${producerId} sent sequence ${baseSequence} to ${partition.name}, which has never had a record; resend the earlier batches first, or use a new producer (${offSwitch('first-sequence')})`,
    );
  }

  /** Whether a duplicate needs `checkDuplicate`. Brokers and conditional appends rely on the sequence numbers alone. */
  get comparesDuplicate(): boolean {
    if (this.#sender.isBroker || !isAllocatedProducerId(this.#attempt!.producerId)) return false;
    return hasSafeguard(this.#broker.config, 'duplicate-records');
  }

  /** Call this if the log has found the batch's sequence numbers. See `checkRetry`. */
  checkDuplicate(records: Buffer, original: Original, requester: Requester): Promise<void> {
    return checkRetry(this.#target.partition!, new BatchView(records), original, requester);
  }

  /** Call this if the batch fails for any reason, even after it was appended. */
  rejected(error: KafkaError): void {
    if (this.#attempt !== undefined) this.#request.session.rejectedBatches.add(this.#target, this.#attempt, error);
  }
}
