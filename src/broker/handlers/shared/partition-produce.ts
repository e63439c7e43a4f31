import { AclOperation } from '../../../../protocol/acls.ts';
import { ErrorCode, type ErrorName, KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, LOG_OVERHEAD_BYTES } from '../../../../protocol/records/batch.ts';
import { LENGTH, MAGIC } from '../../../../protocol/records/layout.ts';
import type { produceRequest, produceResponse } from '../../../../protocol/schema/00-produce.ts';
import type { Decoded, Encodable } from '../../../../protocol/schema/table.ts';
import {
  IDEMPOTENCY_KEYS_TOPIC,
  isInternalTopic,
  SCHEDULED_MESSAGES_TOPIC,
  SHARE_GROUP_STATE_TOPIC,
} from '../../../common/config/system-topics.ts';
import { Admission, type AdmissionListener, holdsConnection, type Sender } from '../../log/admission/admission.ts';
import type { Target } from '../../log/admission/rejected-batches.ts';
import { InvalidRecordError } from '../../log/appends/invalid-record-error.ts';
import type { AppendInfo, AppendListener, AppendRules } from '../../log/log.ts';
import type { Leader, UncommittedAppend } from '../../replication/leader.ts';
import type { Partition } from '../../replication/partition.ts';
import { checkTopicAccess, checkTopicAccessById } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import type { CloseConnection } from '../handler.ts';
import { poolClientOf, type RequestContext } from '../request-context.ts';
import { leaderHint } from './leader-hint.ts';
import { isTransactional, producerError, transactionalWrite } from './transactional-produce.ts';

const ALL_IN_SYNC = -1;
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

export type ProduceRequest = Decoded<typeof produceRequest>;
type Topic = ProduceRequest['topicData'][number];
export type PartitionResponse = NonNullable<
  NonNullable<Encodable<typeof produceResponse>['responses']>[number]['partitionResponses']
>[number] & { readonly errorCode: number };

/** The request that a `PartitionProduce` belongs to. */
export interface ProduceCall {
  readonly request: ProduceRequest;
  readonly context: RequestContext;
  readonly broker: BrokerContext;
  readonly sender: Sender;
  /** Calls `waiting.abortWait` if the followers have not replicated its append within the request's timeout. */
  awaitFollowers(waiting: PartitionProduce): void;
  /** Each partition calls either this or `failed`, once it has set its `response`. */
  responded(): void;
  /** @param closing set if the connection must be closed instead of getting a response */
  failed(closing: CloseConnection | undefined): void;
}

/** The part of a Produce request that targets one partition. Corresponds to Kafka's `ReplicaManager.appendRecords`. */
export class PartitionProduce implements AdmissionListener, AppendListener, UncommittedAppend, Target {
  response: PartitionResponse | undefined;
  readonly produce: ProduceCall;
  readonly index: number;
  readonly #topic: Topic;
  #partition: Partition | undefined;
  #reachedLog = false;
  /** The batch to append. Its memory belongs to the request. */
  #records: Buffer | undefined;
  /** Undefined if an extension serves the records. */
  #admission: Admission | undefined;
  /** The partition leader, which notifies this object when the append is committed (acks=all). */
  #leader: Leader | undefined;
  protected appendInfo: AppendInfo | undefined;

  constructor(produce: ProduceCall, topic: Topic, index: number) {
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
    return poolClientOf(this.produce.context);
  }

  get isUrgent(): boolean {
    return this.produce.sender.isUrgent;
  }

  start(records: Buffer | null): void {
    try {
      this.write(this.#topicName(), records);
    } catch (thrown) {
      this.refused(thrown);
    }
  }

  /** @param topic undefined if the request names an unknown topic ID */
  protected write(topic: string | undefined, records: Buffer | null): void {
    const { request, context, broker, sender } = this.produce;
    this.#admission = new Admission(broker, context, sender, this, records);
    if (topic === undefined) {
      throw new KafkaError('UNKNOWN_TOPIC_ID', `there is no topic with ID ${this.#topic.topicId}`);
    }
    const partition = this.authorize(topic);
    this.#records = this.checkBatch(partition, records);

    const write = isTransactional(records)
      ? transactionalWrite(records, request.transactionalId!, context.apiVersion)
      : undefined;
    this.#admission.start(write, this);
  }

  /** Checks that the client may write to the topic, and returns the partition. */
  protected authorize(topic: string): Partition {
    const { context, broker, sender } = this.produce;
    if (!sender.isBroker) this.#checkAccess(topic);
    this.#partition = broker.replicas.get({ topic, partition: this.index });
    if (isInternalTopic(topic) && !mayWriteInternal(topic, context, sender)) {
      throw new KafkaError('INVALID_TOPIC_EXCEPTION', `cannot produce to internal topic ${topic}`);
    }
    return this.#partition;
  }

  #checkAccess(topic: string): void {
    const { context, broker } = this.produce;
    if (context.apiVersion < FIRST_VERSION_WITH_TOPIC_IDS) checkTopicAccess(broker, context, AclOperation.WRITE, topic);
    else checkTopicAccessById(broker, context, AclOperation.WRITE, topic, this.#topic.topicId);
  }

  /** Checks that the records are one batch that the request's version allows, and returns it. */
  protected checkBatch(partition: Partition, records: Buffer | null): Buffer {
    const { context, sender } = this.produce;
    if (records === null) throw new KafkaError('INVALID_RECORD', 'a produce request needs a record batch');
    checkFormat(records, context.apiVersion);
    if (holdsConnection(partition, records, sender)) context.holdNextRequest();
    return records;
  }

  admitted(rules: AppendRules): void {
    try {
      this.beginAppend(this.#partition!);
      this.#partition!.startAppend(this.#records!, 'client', this, rules);
    } catch (thrown) {
      this.refused(thrown);
    }
  }

  unverified(error: KafkaError): void {
    this.refused(producerError(error, this.produce.context.apiVersion));
  }

  /** Applies the request's `acks` to the append that follows. */
  protected beginAppend(partition: Partition): void {
    this.#reachedLog = true;
    partition.traffic.produces++;
    if (this.produce.request.acks !== ALL_IN_SYNC) return;
    this.#leader = partition.leader;
    this.#leader.checkEnoughInSync();
  }

  appended(info: AppendInfo): void {
    if (!info.isDuplicate || this.#admission?.comparesDuplicate !== true) {
      this.#awaitCommit(info);
      return;
    }
    const requester = { client: this.client, signal: this.produce.context.discardSignal() };
    this.#admission.checkDuplicate(this.#records!, info, requester).then(
      () => this.#awaitCommit(info),
      (thrown) => this.refused(thrown),
    );
  }

  #awaitCommit(info: AppendInfo): void {
    this.appendInfo = info;
    if (this.#leader === undefined) {
      this.committed();
      return;
    }
    this.#leader.whenCommitted(this);
    if (this.response === undefined) this.produce.awaitFollowers(this);
  }

  get endOffset(): number {
    return this.appendInfo!.lastOffset + 1;
  }

  committed(): void {
    const { baseOffset, logAppendTimeMs, logStartOffset } = this.appendInfo!;
    this.response = { index: this.index, errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, logStartOffset };
    this.produce.responded();
  }

  /** Fails the append if it is still waiting for followers. */
  abortWait(error: KafkaError): void {
    if (this.appendInfo === undefined || this.response !== undefined) return;
    this.#leader?.forget(this);
    this.refused(error);
  }

  /** @param closing see `ProduceCall.failed` */
  refused(thrown: unknown, closing?: CloseConnection): void {
    const { context, broker } = this.produce;
    const error = toKafkaError(thrown);
    this.#admission?.rejected(error);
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
    this.produce.failed(closing);
  }

  /** Returns the position of the appended records in the log, even if they have not been committed yet. */
  #place(): Partial<Omit<AppendInfo, 'lastOffset' | 'isDuplicate'>> {
    if (this.appendInfo === undefined) return {};
    const { baseOffset, logAppendTimeMs, logStartOffset } = this.appendInfo;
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
  if (records.length < BATCH_HEADER_BYTES) {
    throw new KafkaError('INVALID_RECORD', 'the records are not a valid record batch');
  }
  const sizeInBytes = LOG_OVERHEAD_BYTES + records.readInt32BE(LENGTH);
  if (sizeInBytes >= BATCH_HEADER_BYTES) {
    if (sizeInBytes !== records.length) {
      throw new KafkaError('INVALID_RECORD', 'a produce request must have exactly one record batch for each partition');
    }
    const magic = records[MAGIC];
    if (magic === 0 || magic === 1) {
      throw new KafkaError('INVALID_RECORD', `the record batch has magic ${magic}; only 2 is supported`);
    }
  }
  const attributes = records[ATTRIBUTES_LOW_BYTE] ?? 0;
  if ((attributes & 0x07) === ZSTD && apiVersion < FIRST_ZSTD_VERSION) {
    throw new KafkaError(
      'UNSUPPORTED_COMPRESSION_TYPE',
      `zstd needs Produce version 7 or later; the request has version ${apiVersion}`,
    );
  }
}

function mayWriteInternal(topic: string, { clientId }: RequestContext, { isBroker }: Sender): boolean {
  // A forged record would answer another user's HTTP request.
  if (topic === IDEMPOTENCY_KEYS_TOPIC) return isBroker;
  return clientId === ADMIN_CLIENT_ID && !CLOSED_TOPICS.has(topic);
}

export function failure(index: number, error: KafkaError, context: RequestContext): PartitionResponse {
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
