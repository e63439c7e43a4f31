/** Handling of scheduled records in Produce requests (ADR 0098). */
import { AclOperation, clusterForbidden, ResourceType } from '../../../../protocol/acls.ts';
import { isRetriable, KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../../protocol/records/batch.ts';
import { CANCEL_HEADER, SCHEDULER_REQUEST_OFFSET } from '../../../../protocol/samsa/scheduling.ts';
import type { Lease } from '../../../common/async/byte-pool.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';
import { inlineRecords } from '../../../common/records/inline.ts';
import { validateForLeader } from '../../log/appends/batch-validator.ts';
import { checkRecords } from '../../log/appends/record-check.ts';
import { splitScheduled } from '../../log/appends/scheduled-records.ts';
import type { Partition } from '../../replication/partition.ts';
import { decodeCopy, decodeRequest, type SchedulerResponse } from '../../scheduler/records.ts';
import { COPIES, ownerKey } from '../../scheduler/usage.ts';
import { mayActAsNode } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import { CloseConnection } from '../handler.ts';
import { poolClientOf, type RequestContext } from '../request-context.ts';
import type { ProduceCall, ProduceRequest } from '../shared/partition-produce.ts';

/**
 * The minimum timeout for storing scheduled records. It allows enough time to create the scheduler's internal topic if
 * that topic does not exist yet.
 */
const MIN_TIMEOUT_MS = 5_000;
/**
 * The minimum timeout for requests with acks=0. It is long enough to outlast a scheduler failover, because such
 * producers do not retry and often send a timeout of 0.
 */
const MIN_UNACKNOWLEDGED_TIMEOUT_MS = 30_000;
const MAX_CANCEL_BYTES = 256;

/**
 * Whether the batch is a request to the scheduler, which is indicated by the special base offset
 * `SCHEDULER_REQUEST_OFFSET`.
 */
export function isSchedulerRequest(batch: Buffer | null): batch is Buffer {
  if (batch === null || batch.length < BATCH_HEADER_BYTES || batch[7] === 0) return false;
  return batch.readBigInt64BE(0) === BigInt(SCHEDULER_REQUEST_OFFSET);
}

/**
 * Handles a request that another broker sends to this broker's message scheduler. `bytes` must stay valid until the
 * promise settles.
 */
export async function serveBroker(
  partition: number,
  bytes: Buffer,
  context: RequestContext,
  broker: BrokerContext,
): Promise<SchedulerResponse> {
  if (!mayActAsNode(broker, context)) throw clusterForbidden();
  const batch = new BatchView(bytes);
  const [record] = batch.compression === 'none' && batch.count === 1 && batch.isValid() ? inlineRecords(batch) : [];
  if (!record?.value) throw new KafkaError('CORRUPT_MESSAGE', 'the scheduler request is corrupt');
  return broker.messageScheduler.handle(partition, decodeRequest(record.value));
}

/**
 * Handles a client's request to schedule or cancel messages. The request is validated like a record batch but is not
 * appended to the partition. Resolves with the ID of the first scheduled message, or with the number of cancelled
 * messages.
 */
export async function serveClient(partition: Partition, bytes: Buffer, produce: ProduceCall): Promise<number> {
  const { request } = produce;
  const { clock, schedulerClient } = produce.broker;
  partition.checkLeader(-1);
  const { name, log } = partition;
  if (log.config.mirror !== null) {
    throw new KafkaError('POLICY_VIOLATION', `${name} is a read-only mirror partition and does not accept messages`);
  }
  new BatchView(bytes).setBaseOffset(0);
  const batch = validateForLeader(bytes, 'client', log.config, name)[0]!;
  if (batch.compression !== 'none') throw new KafkaError('INVALID_RECORD', 'a scheduler request cannot be compressed');
  const producer = producerOf(batch, produce);
  const timeoutMs = timeoutOf(request);
  const cancelledId = cancelledIdOf(batch);
  if (cancelledId !== undefined) {
    const mayCancelAny = mayDeleteRecords(produce, partition.topicPartition.topic);
    return schedulerClient.request(partition, { ...producer, cancelledId, mayCancelAny }, timeoutMs);
  }
  const validate = (): void => {
    const rules = { config: log.config, nowMs: clock.now(), name };
    checkRecords(batch, rules);
    splitScheduled(batch, bytes.subarray(BATCH_HEADER_BYTES), rules, (rest) => {
      if (rest.count === 0) return Buffer.alloc(0);
      throw new KafkaError('INVALID_RECORD', 'all records of a scheduler request need a schedule header');
    });
  };
  const check = (): void => partition.checkOnline();
  return schedulerClient.request(partition, { ...producer, batch: bytes }, timeoutMs, { validate, check });
}

/** Stores delayed messages that a restore or a promotion has read from another cluster. Resolves with their number. */
export async function serveCopies(
  partition: Partition,
  bytes: Buffer,
  request: ProduceRequest,
  { schedulerClient }: BrokerContext,
): Promise<number> {
  partition.checkLeader(-1);
  const batch = new BatchView(bytes);
  try {
    if (batch.compression !== 'none' || !batch.isValid()) throw new Error('the batch is compressed or corrupt');
    for (const { key, value } of inlineRecords(batch)) decodeCopy(key, value);
  } catch (cause) {
    throw new KafkaError('INVALID_RECORD', `invalid delayed messages for ${partition.name}: ${cause}`, { cause });
  }
  return schedulerClient.request(partition, { batch: bytes, isCopy: true, owner: COPIES }, timeoutOf(request));
}

/** The scheduled records that the log removed from an ordinary batch. They are stored after the rest of the batch. */
export class ScheduledRecords {
  /** Whether `store` has been called. */
  isStoring = false;
  readonly #produce: ProduceCall;
  readonly #partition: Partition;
  readonly #batch: Buffer;
  readonly #lease: Lease | undefined;

  /**
   * Throws if the scheduler accepts no new messages for the partition.
   * @param batch its memory must have no other user, and is freed when `store` ends
   */
  constructor(
    produce: ProduceCall,
    partition: Partition,
    batch: Buffer,
    isDuplicate: boolean,
    lease: Lease | undefined,
  ) {
    // As the next leader, Apache Kafka would acknowledge a retry as a duplicate, without storing these records.
    if (!isDuplicate && new BatchView(batch).producerId >= 0 && partition.leader.hasKafkaFollower) {
      const problem = `${partition.name} has an Apache Kafka replica, so a leader change could lose delayed records`;
      throw new KafkaError('POLICY_VIOLATION', `${problem}. Reassign it to Samsa brokers`);
    }
    if (!isDuplicate) produce.broker.schedulerClient.checkAccepts(partition, ownerOf(produce));
    this.#produce = produce;
    this.#partition = partition;
    this.#batch = batch;
    this.#lease = lease;
  }

  /** Stores the records, after the rest of the batch has been appended at `baseOffset`. */
  store(baseOffset: number): Promise<void> {
    this.isStoring = true;
    return this.#store(baseOffset).finally(() => {
      freeMemory(this.#batch);
      this.#lease?.release();
    });
  }

  async #store(baseOffset: number): Promise<void> {
    const { request, broker } = this.#produce;
    const partition = this.#partition;
    const producer = producerOf(new BatchView(this.#batch), this.#produce);
    const check = (): void => {
      partition.checkLeader(-1);
      if (producer.transactionalId === null) return;
      // Check that the transaction is still open. With transaction versions before 2, a delayed write would otherwise
      // become part of the producer's next transaction.
      const firstOffset = partition.log.producers.transactionFirstOffset(producer.producerId);
      if (firstOffset >= 0 && firstOffset <= baseOffset) return;
      throw new KafkaError('INVALID_TXN_STATE', 'the transaction ended before its scheduled records were stored');
    };
    const stored = { ...producer, batch: this.#batch, isAppended: true };
    await broker.schedulerClient.request(partition, stored, timeoutOf(request), { check });
  }

  /**
   * The appended records stay in the log after a timeout, so this stores the scheduled records too, even though the
   * response is an error. That is unnecessary for an idempotent producer: its retry stores them once the batch is
   * committed.
   */
  replicationAborted(baseOffset: number): void {
    if (new BatchView(this.#batch).producerId < 0) this.store(baseOffset).catch(() => {});
  }

  /**
   * Call this when the batch has failed. Returns the error with which to close the connection, if any.
   *
   * After a retriable error, the connection must close, so that the producer resends this request and all later ones.
   * An error response is not enough, because librdkafka considers a batch written once a later batch for the same
   * partition has been acknowledged.
   */
  refused(cause: KafkaError): CloseConnection | undefined {
    if (!this.isStoring) this.#lease?.release();
    if (!isRetriable(cause.error)) return undefined;
    return new CloseConnection(`scheduled records may not have been stored: ${cause.message}`, { cause });
  }
}

function timeoutOf({ acks, timeoutMs }: ProduceRequest): number {
  return Math.max(timeoutMs, acks === 0 ? MIN_UNACKNOWLEDGED_TIMEOUT_MS : MIN_TIMEOUT_MS);
}

function producerOf({ producerId, producerEpoch, baseSequence, isTransactional }: BatchView, produce: ProduceCall) {
  const transactionalId = isTransactional && producerId >= 0 ? produce.request.transactionalId : null;
  return { producerId, producerEpoch, baseSequence, transactionalId, owner: ownerOf(produce) };
}

function ownerOf({ context }: ProduceCall): string {
  return ownerKey(poolClientOf(context));
}

/** Asks the authorizer directly, because lacking this permission is no denial for the audit log. */
function mayDeleteRecords({ context, broker }: ProduceCall, topic: string): boolean {
  const requester = { principal: context.principal, host: context.clientHost.slice(1) };
  return broker.authorizer?.isAllowed(requester, AclOperation.DELETE, ResourceType.TOPIC, topic) ?? true;
}

function cancelledIdOf(batch: BatchView): number | undefined {
  if (batch.count !== 1 || batch.sizeInBytes > MAX_CANCEL_BYTES) return undefined;
  const [record] = inlineRecords(batch);
  // A record is a cancellation only if the cancel header is its only header. A scheduled record, such as the retry of
  // another user's message, may also carry a cancel header.
  const [header, second] = record!.headers;
  if (header?.key !== CANCEL_HEADER || second !== undefined) return undefined;
  if (/^\d{1,15}$/.test(String(header.value)) && !batch.isTransactional) return Number(String(header.value));
  throw new KafkaError('INVALID_RECORD', 'a cancellation needs the number of a message, and cannot be transactional');
}
