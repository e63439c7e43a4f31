/**
 * Produce (KIP-98, KIP-516). Kafka serves versions 3–13 but advertises 0–13 for librdkafka compatibility (KAFKA-18659).
 * Versions 0–2 fail with UNSUPPORTED_VERSION. Samsa's additions to this API are in `produce-extensions/`.
 */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode, type ErrorName, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, LOG_OVERHEAD_BYTES } from '../../../protocol/records/batch.ts';
import { LENGTH, MAGIC } from '../../../protocol/records/layout.ts';
import { produceRequest, produceResponse } from '../../../protocol/schema/00-produce.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import { SyncPromise } from '../../common/async/sync-promise.ts';
import {
  isInternalTopic,
  SCHEDULED_MESSAGES_TOPIC,
  SHARE_GROUP_STATE_TOPIC,
} from '../../common/config/system-topics.ts';
import { InvalidRecordError } from '../log/appends/invalid-record-error.ts';
import { noRoomError } from '../log/appends/prepare.ts';
import type { AppendInfo, TransactionRules } from '../log/log.ts';
import type { Leader, UncommittedAppend } from '../replication/leader.ts';
import type { Partition } from '../replication/partition.ts';
import { checkTopicAccess } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { CloseConnection, handler } from './handler.ts';
import {
  authorizeExtension,
  chargedClientOf,
  identifySender,
  ScheduledRecords,
  startExtension,
} from './produce-extensions/extensions.ts';
import type { PartitionWrite, ProduceCall, ProduceRequest, Sender } from './produce-extensions/partition-write.ts';
import { poolClientOf, type RequestContext } from './request-context.ts';
import { leaderHint, nodeEndpointsOf } from './shared/leader-hint.ts';
import { type Attempt, attemptOf, checkRetryOrder, rejectBatch, type Target } from './shared/rejected-batches.ts';
import {
  checkTransaction,
  isTransactional,
  producerError,
  transactionalWrite,
} from './shared/transactional-produce.ts';

const ALL_IN_SYNC = -1;
/**
 * The purgatory key for Produce requests that are waiting for followers. The purgatory is used only to handle timeouts
 * and shutdown; normally, the partition leader completes these requests through a callback.
 */
const FOLLOWERS = ['followers'];
const FIRST_SERVED_VERSION = 3;
const FIRST_ZSTD_VERSION = 7;
const FIRST_VERSION_WITH_LEADER_HINTS = 10;
const FIRST_VERSION_WITH_TOPIC_IDS = 13;
const ZSTD = 4;
/** The position of the low byte of the batch attributes, after the base offset, length, leader epoch, magic and CRC. */
const ATTRIBUTES_LOW_BYTE = 22;

/** The only client ID that is allowed to write to internal topics, as in Kafka. */
const ADMIN_CLIENT_ID = '__admin_client';
/** No client may write to these, because their records add or skip messages of other topics (ADR 0127). */
const CLOSED_TOPICS: ReadonlySet<string> = new Set([SCHEDULED_MESSAGES_TOPIC, SHARE_GROUP_STATE_TOPIC]);
/** Errors whose Produce response omits the log start offset, as in Kafka. All other append errors include it. */
const WITHOUT_LOG_START: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'NOT_LEADER_OR_FOLLOWER',
  'MESSAGE_TOO_LARGE',
  'CORRUPT_MESSAGE',
  'KAFKA_STORAGE_ERROR',
]);
/**
 * The number of invalid records that one response lists. Further batches are rejected without a list, because a
 * compressed batch of 100 bytes can have 1,000 of them.
 */
const MAX_LISTED_RECORDS = 10_000;
/** Counted by request context, which the pieces of a large request share. */
const listedRecords = new WeakMap<RequestContext, number>();

type Topic = ProduceRequest['topicData'][number];
type PartitionResponse = NonNullable<
  NonNullable<Encodable<typeof produceResponse>['responses']>[number]['partitionResponses']
>[number] & { readonly errorCode: number };

export const produce = handler({
  api: [
    { ...produceRequest, versions: '0-13' },
    { ...produceResponse, versions: '0-13' },
  ],
  access: 'byHandler',
  releasesFrame: true,
  pieces: [{ entries: ['topicData', 'partitionData'], responses: ['responses', 'partitionResponses'] }],

  handle(request, context, broker) {
    const running = new RunningProduce(request, context, broker);
    const { isBroker } = running.sender;
    if (!isBroker) context.quota?.produced();
    if (request.acks === 0 || isBroker) context.quota?.exempt();
    if (context.apiVersion < FIRST_SERVED_VERSION) {
      throw new KafkaError(
        'UNSUPPORTED_VERSION',
        `Produce version ${context.apiVersion} is not supported; use versions 3 to 13`,
      );
    }
    if (request.acks < -1 || request.acks > 1) {
      throw new KafkaError('INVALID_REQUIRED_ACKS', `invalid acks value ${request.acks}: expected -1, 0 or 1`);
    }
    if (!authorizeExtension(running)) checkTransaction(request, context, broker);
    const backlog = broker.produceBacklog;
    const mayWait = backlog.isCongested && !isBroker;
    if (!mayWait || !backlog.holdsBack(poolClientOf(context))) return running.start();
    backlog.defer(
      poolClientOf(context),
      context.discardSignal(),
      () => running.start(),
      (reason) => running.reject(reason),
    );
    context.holdNextRequest();
    return running;
  },

  failed(request, error, context) {
    if (request.acks === 0) throw new CloseConnection(`produce with acks=0 failed: ${error.message}`, { cause: error });
    return {
      responses: request.topicData.map(({ name, topicId, partitionData }) => ({
        name,
        topicId,
        partitionResponses: partitionData.map(({ index }) => failure(index, error, context)),
      })),
    };
  },
});

/** An in-flight Produce request. It settles when its last append completes. */
class RunningProduce extends SyncPromise<Encodable<typeof produceResponse> | null> implements ProduceCall {
  readonly request: ProduceRequest;
  readonly context: RequestContext;
  readonly broker: BrokerContext;
  readonly sender: Sender;
  readonly #appends: PartitionProduce[] = [];
  #pending = 0;
  #hasFailures = false;
  /**
   * The error with which to close the connection. It is set if the broker must disconnect instead of sending a
   * response.
   */
  #closing: CloseConnection | undefined;
  /**
   * A callback that removes the request from the purgatory. It is set as soon as one of the request's appends starts
   * waiting for followers.
   */
  #stopWaiting: (() => void) | undefined;
  /** The error that ended the wait for followers (timeout or shutdown). */
  #abortError: KafkaError | undefined;

  constructor(request: ProduceRequest, context: RequestContext, broker: BrokerContext) {
    super();
    this.request = request;
    this.context = context;
    this.broker = broker;
    this.sender = identifySender(request, context, broker);
  }

  /**
   * Starts all appends before returning, so that a connection's requests reach the log in order. A transaction's first
   * appends may be delayed for verification, but each producer's order is preserved.
   */
  start(): this {
    for (const topic of this.request.topicData) {
      for (const { index } of topic.partitionData) this.#appends.push(new PartitionProduce(this, topic, index));
    }
    let next = 0;
    this.#pending = this.#appends.length + 1;
    for (const { partitionData } of this.request.topicData) {
      for (const { records } of partitionData) this.#appends[next++]!.start(records);
    }
    this.responded();
    return this;
  }

  /** Waits for the followers to replicate an append, for at most the request's timeout. */
  awaitFollowers(waiting: PartitionProduce): void {
    if (this.#abortError !== undefined) waiting.abortWait(this.#abortError);
    this.#stopWaiting ??= this.broker.parked.park({
      operation: 'Produce',
      keys: FOLLOWERS,
      timeoutMs: this.request.timeoutMs,
      isSatisfied: () => false,
      complete: (isStopping) => {
        this.#abortError = isStopping
          ? new KafkaError(
              'NOT_LEADER_OR_FOLLOWER',
              'the broker began shutting down before the records were replicated to the ISR',
            )
          : new KafkaError('REQUEST_TIMED_OUT', 'timed out waiting for the in-sync replicas to replicate the records');
        for (const append of this.#appends) append.abortWait(this.#abortError);
      },
    });
  }

  responded(): void {
    if (--this.#pending > 0) return;
    this.#stopWaiting?.();
    const failures = this.#hasFailures ? this.#failures() : [];
    if (this.#closing !== undefined) {
      this.reject(this.#closing);
    } else if (this.request.acks !== 0) {
      this.resolve(this.#response(failures));
    } else if (failures.length === 0) {
      this.resolve(null);
    } else {
      // With acks=0, closing the connection is the only way to signal an error to the client.
      this.reject(new CloseConnection(`produce with acks=0 failed: ${failures[0]?.errorMessage}`));
    }
  }

  failed(closing: CloseConnection | undefined): void {
    this.#hasFailures = true;
    this.#closing = closing ?? this.#closing;
    this.responded();
  }

  #failures(): PartitionResponse[] {
    return this.#appends.map(({ response }) => response!).filter(({ errorCode }) => errorCode !== ErrorCode.NONE);
  }

  #response(failures: readonly PartitionResponse[]): Encodable<typeof produceResponse> {
    const nodeEndpoints = failures.length > 0 ? nodeEndpointsOf(failures, this.context, this.broker) : [];
    let next = 0;
    const responses = this.request.topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(() => this.#appends[next++]!.response!),
    }));
    return { responses, nodeEndpoints };
  }
}

/** The part of a Produce request that targets one partition. */
class PartitionProduce implements PartitionWrite, UncommittedAppend, Target {
  response: PartitionResponse | undefined;
  readonly produce: RunningProduce;
  readonly index: number;
  readonly #topic: Topic;
  #partition: Partition | undefined;
  #reachedLog = false;
  /** Set only for an idempotent producer's batches, unless they are urgent and thus have no order. */
  #attempt: Attempt | undefined;
  /** The partition leader, which notifies this object when the append is committed (acks=all). */
  #leader: Leader | undefined;
  #appended: AppendInfo | undefined;
  #scheduled: ScheduledRecords | undefined;
  #sentBytes = 0;
  /** The bytes that are taken from `BrokerContext.expandedBatches`. */
  #heldBytes = 0;
  /** The client that this batch is charged to in `BrokerContext.produceBacklog`, while it waits. */
  #waitingClient: string | undefined;

  constructor(produce: RunningProduce, topic: Topic, index: number) {
    this.produce = produce;
    this.#topic = topic;
    this.index = index;
  }

  get partition(): Partition | undefined {
    return this.#partition;
  }

  get topicKey(): string {
    return this.produce.context.apiVersion < FIRST_VERSION_WITH_TOPIC_IDS ? this.#topic.name : this.#topic.topicId;
  }

  get client(): string {
    return chargedClientOf(this.produce);
  }

  get isUrgent(): boolean {
    return this.produce.sender.isUrgent;
  }

  start(records: Buffer | null): void {
    try {
      const topic = this.#topicName();
      if (topic !== undefined && startExtension(this, topic, records)) return;
      if (!this.isUrgent) this.#attempt = attemptOf(records);
      if (topic === undefined) {
        throw new KafkaError('UNKNOWN_TOPIC_ID', `there is no topic with ID ${this.#topic.topicId}`);
      }
      const partition = this.authorize(topic);
      const batch = this.checkBatch(partition, records);
      if (isTransactional(records)) this.#appendInTransaction(partition, batch);
      else this.#append(partition, batch);
    } catch (thrown) {
      this.refused(thrown);
    }
  }

  authorize(topic: string): Partition {
    const { context, broker, sender } = this.produce;
    if (!sender.isBroker) checkTopicAccess(broker, context, AclOperation.WRITE, topic);
    this.#partition = broker.replicas.get({ topic, partition: this.index });
    if (isInternalTopic(topic) && (context.clientId !== ADMIN_CLIENT_ID || CLOSED_TOPICS.has(topic))) {
      throw new KafkaError('INVALID_TOPIC_EXCEPTION', `cannot produce to internal topic ${topic}`);
    }
    return this.#partition;
  }

  checkBatch(partition: Partition, records: Buffer | null): Buffer {
    const { context, sender } = this.produce;
    if (records === null) throw new KafkaError('INVALID_RECORD', 'a produce request needs a record batch');
    checkFormat(records, context.apiVersion);
    // Apache Kafka's duplicate detection relies on the previous leader handling one request at a time (ADR 0112).
    // A broker has only one batch in flight per producer ID, and unrelated partitions share its connection.
    const needsHold = partition.mayFailOverToKafka && !sender.isBroker;
    if (needsHold && attemptOf(records) !== undefined) context.holdNextRequest();
    return records;
  }

  /** Appends once the coordinator has confirmed that the partition is part of the transaction. */
  #appendInTransaction(partition: Partition, records: Buffer): void {
    const { request, context, broker } = this.produce;
    const { apiVersion } = context;
    const writes = broker.transactionalWrites;
    writes.admit(partition, transactionalWrite(records, request.transactionalId!, apiVersion), {
      verified: () => this.#append(partition, records, writes.rules),
      refused: (error) => this.refused(producerError(error, apiVersion)),
    });
    if (!this.#reachedLog && this.response === undefined) this.waiting();
  }

  #append(partition: Partition, records: Buffer, rules?: TransactionRules): void {
    try {
      this.beginAppend(partition);
      this.#sentBytes = records.length;
      partition.startAppend(records, 'client', this, rules);
    } catch (thrown) {
      this.refused(thrown);
    }
  }

  beginAppend(partition: Partition): void {
    this.#reachedLog = true;
    partition.traffic.produces++;
    if (this.produce.request.acks !== ALL_IN_SYNC) return;
    this.#leader = partition.leader;
    this.#leader.checkEnoughInSync();
  }

  get roomBytes(): number {
    return this.produce.broker.expandedBatches.available(this.client);
  }

  expanded(bytes: number): void {
    if (this.response !== undefined) return;
    const pool = this.produce.broker.expandedBatches;
    const heldBytes = Math.min(bytes, pool.capacity / 2);
    if (!pool.tryTake(this.client, heldBytes)) throw noRoomError();
    this.#heldBytes = heldBytes;
  }

  #releaseMemory(): void {
    if (this.#heldBytes === 0) return;
    const bytes = this.#heldBytes;
    const release = (): void => this.produce.broker.expandedBatches.release(this.client, bytes);
    this.#heldBytes = 0;
    if (this.#scheduled?.storing === undefined) release();
    else void this.#scheduled.storing.then(release);
  }

  waiting(): void {
    if (this.#waitingClient !== undefined || this.produce.sender.isBroker) return;
    this.#waitingClient = this.client;
    this.produce.broker.produceBacklog.add(this.#waitingClient);
  }

  #endWait(): void {
    if (this.#waitingClient === undefined) return;
    this.produce.broker.produceBacklog.remove(this.#waitingClient);
    this.#waitingClient = undefined;
  }

  checkOrder(): void {
    if (this.#attempt !== undefined) checkRetryOrder(this.produce.context.session, this, this.#attempt);
  }

  scheduled(records: Buffer, isDuplicate: boolean): void {
    // Scheduled records are stored and delivered without compression, so the quota applies to their full size.
    if (records.length > this.#sentBytes) this.produce.context.quota?.produced(records.length - this.#sentBytes);
    this.#sentBytes = records.length;
    this.#scheduled = new ScheduledRecords(this.produce, this.#partition!, records, isDuplicate);
  }

  appended(info: AppendInfo): void {
    this.#appended = info;
    this.#endWait();
    if (this.#scheduled === undefined) this.#releaseMemory();
    if (this.#leader === undefined) {
      this.committed();
      return;
    }
    this.#leader.whenCommitted(this);
    if (this.response === undefined) this.produce.awaitFollowers(this);
  }

  get endOffset(): number {
    return this.#appended!.lastOffset + 1;
  }

  committed(): void {
    if (this.#scheduled === undefined) {
      this.#succeed();
      return;
    }
    this.#scheduled.store(this.#appended!.baseOffset).then(
      () => this.#succeed(),
      (thrown) => this.refused(thrown),
    );
  }

  respond(baseOffset: number, errorMessage: string | null): void {
    this.#releaseMemory();
    this.response = { index: this.index, errorCode: ErrorCode.NONE, baseOffset, errorMessage };
    this.produce.responded();
  }

  #succeed(): void {
    this.#releaseMemory();
    const { baseOffset, logAppendTimeMs, logStartOffset } = this.#appended!;
    this.response = { index: this.index, errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, logStartOffset };
    this.produce.responded();
  }

  /** Fails the append if it is still waiting for followers. */
  abortWait(error: KafkaError): void {
    if (this.#appended === undefined || this.response !== undefined || this.#scheduled?.storing !== undefined) return;
    this.#leader?.forget(this);
    this.#scheduled?.replicationAborted(this.#appended.baseOffset);
    this.refused(error);
  }

  refused(thrown: unknown): void {
    this.#endWait();
    this.#releaseMemory();
    const { context, broker } = this.produce;
    const error = toKafkaError(thrown);
    if (this.#attempt !== undefined) rejectBatch(context.session, this, this.#attempt, error);
    if (this.#reachedLog) this.#partition!.traffic.failedProduces++;
    if (error.error === 'UNKNOWN_SERVER_ERROR') {
      broker.logger.error({ err: thrown, topic: this.#topicName(), partition: this.index }, 'append failed');
    }
    const includesLogStart = this.#reachedLog && !WITHOUT_LOG_START.has(error.error);
    const logStartOffset = includesLogStart ? (this.#partition?.log.logStartOffset ?? -1) : -1;
    const isHintServed = context.apiVersion >= FIRST_VERSION_WITH_LEADER_HINTS;
    const place = { topic: this.#topicName(), partition: this.index };
    const hint = isHintServed ? leaderHint(error, place, broker) : {};
    // Spread syntax would give each response its own hidden class in V8, which is larger than the response itself.
    this.response = Object.assign(failure(this.index, error, context), { logStartOffset }, this.#place(), hint);
    this.produce.failed(this.#scheduled?.disconnectionAfter(error));
  }

  /** Returns the position of the appended records in the log, even if they have not been committed yet. */
  #place(): Partial<Omit<AppendInfo, 'lastOffset' | 'isDuplicate'>> {
    if (this.#appended === undefined) return {};
    const { baseOffset, logAppendTimeMs, logStartOffset } = this.#appended;
    return { baseOffset, logAppendTimeMs, logStartOffset };
  }

  #topicName(): string | undefined {
    const { context, broker } = this.produce;
    if (context.apiVersion < FIRST_VERSION_WITH_TOPIC_IDS) return this.#topic.name;
    return broker.image().topicsById.get(this.#topic.topicId)?.name;
  }
}

/**
 * Performs the batch checks that depend on the rules of the Produce API. All other validation happens when the batch is
 * appended to the log.
 */
function checkFormat(records: Buffer, apiVersion: number): void {
  if (records.length < BATCH_HEADER_BYTES)
    throw new KafkaError('INVALID_RECORD', 'the records are not a valid record batch');
  const sizeInBytes = LOG_OVERHEAD_BYTES + records.readInt32BE(LENGTH);
  if (sizeInBytes >= BATCH_HEADER_BYTES) {
    if (sizeInBytes !== records.length) {
      throw new KafkaError('INVALID_RECORD', 'a produce request must have exactly one record batch for each partition');
    }
    const magic = records[MAGIC];
    if (magic === 0 || magic === 1)
      throw new KafkaError('INVALID_RECORD', `the record batch has magic ${magic}; only 2 is supported`);
  }
  const attributes = records[ATTRIBUTES_LOW_BYTE] ?? 0;
  if ((attributes & 0x07) === ZSTD && apiVersion < FIRST_ZSTD_VERSION) {
    throw new KafkaError(
      'UNSUPPORTED_COMPRESSION_TYPE',
      `zstd needs Produce version 7 or later; the request has version ${apiVersion}`,
    );
  }
}

function failure(index: number, error: KafkaError, context: RequestContext): PartitionResponse {
  return {
    index,
    errorCode: error.errorCode,
    baseOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    errorMessage: error.message,
    recordErrors: error instanceof InvalidRecordError ? recordErrorsOf(error, context) : [],
  };
}

function recordErrorsOf({ recordErrors }: InvalidRecordError, context: RequestContext) {
  const listed = listedRecords.get(context) ?? 0;
  if (listed >= MAX_LISTED_RECORDS) return [];
  listedRecords.set(context, listed + recordErrors.length);
  return recordErrors.map(({ batchIndex, message }) => ({ batchIndex, batchIndexErrorMessage: message }));
}
