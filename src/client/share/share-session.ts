import {
  AcknowledgeType,
  FINAL_EPOCH,
  INITIAL_EPOCH,
  nextSessionEpoch,
  ShareAcquireMode,
} from '../../../protocol/constants.ts';
import { errorName, isRetriable, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { CorruptBatchError } from '../../../protocol/records/verified-batches.ts';
import { MAX_ERROR_LENGTH } from '../../../protocol/samsa/dead-letters.ts';
import { SHARE_FETCH, shareFetchRequest, type shareFetchResponse } from '../../../protocol/schema/78-share-fetch.ts';
import { SHARE_ACKNOWLEDGE } from '../../../protocol/schema/79-share-acknowledge.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { byTopicId, partitionKey, partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { sleep } from '../../common/async/sleep.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { QUEUE_MAX_OBJECTS, Unpacker } from '../../common/records/unpacker.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { errorOf, requestError, throwIfFailed } from '../errors.ts';
import { recordsAt } from './acquired-records.ts';
import { type Acknowledge, type Delivery, Lock, type Retry } from './lock.ts';

/** The first ShareFetch version with a strict record limit (KIP-1206) and lock renewal (KIP-1222). */
const OLDEST_VERSION = 2;
const { GAP, ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType;
const ACKNOWLEDGE_TYPES = { gap: GAP, accept: ACCEPT, release: RELEASE, reject: REJECT, renew: RENEW, unused: RELEASE };
const MAX_BYTES = 1024 * 1024;
/**
 * The maximum number of bytes to decompress per response. A limit is needed because a megabyte of compressed batches
 * can expand to a gigabyte.
 */
const BUDGET_BYTES = 32 * 1024 * 1024;
/** The limit in a broker process, which runs the sessions of many users. */
const SHARED_BUDGET_BYTES = 4 * 1024 * 1024;
/** The size of the retries in one request. A larger one is the only retry of its request. */
const MAX_RETRY_BYTES = 512 * 1024;
/** The backoff before retrying an acknowledgement that the leader could not persist. */
const RETRY_MS = 100;

/** Errors indicating that the broker no longer holds any locks for the partition. */
const NOT_LED = ['NOT_LEADER_OR_FOLLOWER', 'FENCED_LEADER_EPOCH', 'UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID'];

type FetchedPartition = Decoded<typeof shareFetchResponse>['responses'][number]['partitions'][number];

interface Acknowledgement {
  readonly lock: Lock;
  readonly type: Acknowledge;
  /** The error message to send with the acknowledgement, or null if processing did not fail. */
  readonly errorMessage: string | null;
  readonly retry: Retry | undefined;
  /**
   * Whether this acknowledgement must be sent in a request that has no other acknowledgements for the same partition.
   */
  isAlone: boolean;
  resolve(): void;
  reject(reason: KafkaError): void;
}

/** The acknowledgements of one request, keyed by `partitionKey`. */
type ByPartition = ReadonlyMap<string, Acknowledgement[]>;

interface AcknowledgeResult {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  readonly retryErrorCode?: number;
  readonly retryErrorMessage?: string | null;
}

/** The records of one partition that have been acquired but not yet extracted from their batches. */
interface Packed {
  readonly partition: TopicIdPartition;
  readonly batches: Buffer;
  records: Omit<Delivery, 'message'>[];
}

export interface ShareSessionOptions {
  readonly cluster: Cluster;
  readonly nodeId: number;
  readonly groupId: string;
  readonly memberId: string;
  /** Called when an acknowledgement has been queued, to be sent by the next `acknowledge` call. */
  readonly onAcknowledgement: (type: Acknowledge) => void;
}

export interface ShareFetched {
  readonly deliveries: readonly Delivery[];
  /** Whether the fetch acquired no offsets at all. A gap (an offset without a record) counts as an acquired offset. */
  readonly isEmpty: boolean;
  readonly errors: readonly (readonly [TopicIdPartition, KafkaError])[];
}

/**
 * A member's share session with one broker (KIP-932), together with the locks acquired in it. Calls must not overlap,
 * because each request increments the session epoch. Each session has its own connection, because the broker releases
 * the session's locks when that connection closes.
 */
export class ShareSession {
  readonly #options: ShareSessionOptions;
  readonly #cluster: Cluster;
  #link: BrokerLink | undefined;
  #epoch = INITIAL_EPOCH;
  /** The partitions that the broker has registered in this share session, keyed by `partitionKey`. */
  #partitions = new Map<string, TopicIdPartition>();
  /** The locks currently held, keyed by `partitionKey` and then by offset. */
  readonly #locks = new Map<string, Map<number, Lock>>();
  #lockCount = 0;
  #waiting: Acknowledgement[] = [];
  /**
   * Records that did not fit in the decompression budget, kept for the next `fetch`. Releasing them would use up a
   * delivery attempt.
   */
  #packed: Packed[] = [];
  /**
   * The maximum number of records to request per fetch. It is lowered to the number that fit in the decompression
   * budget, because any extra records would have to wait without their locks being renewed.
   */
  #fittingRecords = Number.POSITIVE_INFINITY;

  constructor(options: ShareSessionOptions) {
    this.#options = options;
    this.#cluster = options.cluster.createChild();
  }

  get lockCount(): number {
    return this.#lockCount;
  }

  get hasAcknowledgements(): boolean {
    return this.#waiting.length > 0;
  }

  /**
   * Whether a fetch of these partitions can also carry the queued acknowledgements. It cannot carry error messages,
   * because only ShareAcknowledge has a field for them, or renewals, because a ShareFetch that renews locks cannot also
   * fetch records.
   */
  canPiggyback(partitions: readonly TopicIdPartition[]): boolean {
    if (this.#packed.length > 0) return false;
    const fetched = new Set(partitions.map(partitionKey));
    return this.#waiting.every(({ type, lock }) => type === 'accept' && fetched.has(partitionKey(lock.partition)));
  }

  /**
   * Fetches up to `maxRecords` records, or more when prefetching. If the request fails, the session is closed and the
   * next call opens a new one.
   * @param piggybacks whether to send the queued acknowledgements too; see `canPiggyback`
   * @param prefetchRecords how many additional records the broker may deliver (ADR 0053)
   */
  async fetch(
    partitions: readonly TopicIdPartition[],
    maxRecords: number,
    maxWaitMs: number,
    piggybacks = false,
    prefetchRecords = 0,
  ): Promise<ShareFetched> {
    const carried: ByPartition = piggybacks ? this.#takeWaiting() : new Map();
    try {
      const limit = Math.min(maxRecords, this.#fittingRecords);
      for (const each of this.#packed) each.records = each.records.filter(({ lock }) => lock.refusal === undefined);
      this.#packed = this.#packed.filter(({ records }) => records.length > 0);
      if (this.#packed.length > 0) return await this.#unpack(limit, []);
      const extra = Math.min(prefetchRecords, this.#fittingRecords - limit);
      return await this.#fetch(partitions, { maxRecords: limit, prefetchRecords: extra, maxWaitMs }, carried);
    } catch (failure) {
      this.#requestFailed(carried, failure);
      throw failure;
    }
  }

  /**
   * Sends the queued acknowledgements, and resolves or rejects each one's promise according to the response. Rejects
   * with the same errors as `fetch`.
   */
  async acknowledge(): Promise<void> {
    const byPartition = this.#takeWaiting();
    if (byPartition.size === 0) return;
    try {
      await this.#acknowledge(byPartition);
    } catch (failure) {
      this.#requestFailed(byPartition, failure);
      throw failure;
    }
  }

  #requestFailed(sent: ByPartition, failure: unknown): void {
    this.#end(failure);
    const error = failure instanceof ConnectionError ? requestError(failure) : toKafkaError(failure);
    for (const each of [...sent.values()].flat()) each.reject(error);
  }

  /** Closes the session with a final request, which makes the broker release the session's locks. */
  async finish(): Promise<void> {
    const { groupId, memberId } = this.#options;
    if (this.#epoch === INITIAL_EPOCH) return;
    await this.#link?.send(SHARE_ACKNOWLEDGE, { groupId, memberId, shareSessionEpoch: FINAL_EPOCH });
  }

  /** Closes the connection permanently. Any in-flight request is rejected. */
  close(): void {
    this.#end(new Error('the consumer was closed'));
    this.#cluster.close();
  }

  async #fetch(
    partitions: readonly TopicIdPartition[],
    limits: { readonly maxRecords: number; readonly prefetchRecords: number; readonly maxWaitMs: number },
    carried: ByPartition,
  ): Promise<ShareFetched> {
    const { groupId, memberId } = this.#options;
    const link = await this.#connect();

    const wanted = new Map(partitions.map((each) => [partitionKey(each), each]));
    const listed = [...wanted].filter(([key]) => !this.#partitions.has(key) || carried.has(key));
    const removed = [...this.#partitions.values()].filter((each) => !wanted.has(partitionKey(each)));
    const body = {
      groupId,
      memberId,
      shareSessionEpoch: this.#nextEpoch(),
      ...limits,
      minBytes: 1,
      maxBytes: MAX_BYTES,
      batchSize: limits.maxRecords,
      shareAcquireMode: ShareAcquireMode.RECORD_LIMIT,
      topics: byTopicId(
        listed.map(([key, { topicId, partition }]) => [
          topicId,
          { partitionIndex: partition, acknowledgementBatches: rangesOf(carried.get(key) ?? []) },
        ]),
      ),
      forgottenTopicsData: byTopicId(removed.map(({ topicId, partition }) => [topicId, partition])),
    };

    // When the connection closes, the broker immediately redelivers the records to other members, so running handlers
    // must be notified that their locks are lost.
    const onClose = (failure: Error): void => {
      if (link === this.#link) this.#loseAll(failure);
    };
    const options = body.shareSessionEpoch === INITIAL_EPOCH ? { opensSession: true, onClose } : {};
    const response = await link.send(SHARE_FETCH, body, options);
    throwIfFailed(response, `group ${groupId}`);

    this.#partitions = wanted;
    const results = resultsOf(response.responses, (each) => ({
      errorCode: each.acknowledgeErrorCode,
      errorMessage: each.acknowledgeErrorMessage,
    }));
    const mustPause = this.#settle(carried, results, response.acquisitionLockTimeoutMs);

    const errors: [TopicIdPartition, KafkaError][] = [];
    for (const { topicId, partitions: responses } of response.responses) {
      for (const each of responses) {
        const partition = wanted.get(partitionKey({ topicId, partition: each.partitionIndex }));
        if (partition === undefined) continue;
        try {
          throwIfFailed(each, `ShareFetch for ${partitionName(partition)}`);
          if (each.acquiredRecords.length === 0) continue;
          this.#packed.push(this.#lockAll(partition, each, response.acquisitionLockTimeoutMs));
        } catch (failure) {
          const error = requestError(failure);
          errors.push([partition, error]);
          if (NOT_LED.includes(error.error)) this.#loseAllOf(partition, error);
        }
      }
    }

    if (mustPause) await sleep(this.#cluster.ports.clock, RETRY_MS);
    if (this.#cluster.ports.keepsNoRecords !== true) return this.#unpack(Number.POSITIVE_INFINITY, errors);
    const fetched = await this.#unpack(Number.POSITIVE_INFINITY, errors, SHARED_BUDGET_BYTES, QUEUE_MAX_OBJECTS);
    for (const { records } of this.#packed.splice(0)) for (const { lock } of records) lock.releaseUnused();
    return fetched;
  }

  /**
   * Extracts up to `maxRecords` records from the fetched batches, within the decompression budget. Appends failures to
   * `errors`.
   */
  async #unpack(
    maxRecords: number,
    errors: [TopicIdPartition, KafkaError][],
    budgetBytes = BUDGET_BYTES,
    maxObjects?: number,
  ): Promise<ShareFetched> {
    const isEmpty = this.#packed.length === 0;
    const unpacker = new Unpacker(this.#cluster.ports, budgetBytes, maxObjects);
    const deliveries: Delivery[] = [];
    for (const packed of this.#packed) {
      if (unpacker.isSpent || deliveries.length >= maxRecords) break;
      try {
        for (const each of await this.#deliveries(packed, maxRecords - deliveries.length, unpacker, errors)) {
          deliveries.push(each);
        }
      } catch (failure) {
        for (const { lock } of packed.records.splice(0)) this.#dismiss(lock, 'release');
        errors.push([packed.partition, requestError(failure)]);
      }
    }
    this.#packed = this.#packed.filter(({ records }) => records.length > 0);
    const { length } = deliveries;
    if (unpacker.isSpent) this.#fittingRecords = Math.max(1, length);
    else if (length === this.#fittingRecords) this.#fittingRecords += Math.ceil(length / 8);
    return { deliveries, isEmpty, errors };
  }

  async #connect(): Promise<BrokerLink> {
    if (this.#link?.isClosed === true) this.#end(new Error('the connection to the leader was closed'));
    this.#link ??= await this.#cluster.broker(this.#options.nodeId);
    if ((this.#link.versionOf(shareFetchRequest) ?? 0) >= OLDEST_VERSION) return this.#link;
    const sentence = `broker ${this.#options.nodeId} is too old for queues, which need Samsa or Apache Kafka 4.2 or later`;
    throw new KafkaError('UNSUPPORTED_VERSION', sentence);
  }

  #nextEpoch(): number {
    const epoch = this.#epoch;
    this.#epoch = nextSessionEpoch(epoch);
    return epoch;
  }

  #lockAll(partition: TopicIdPartition, response: FetchedPartition, durationMs: number): Packed {
    const records: Packed['records'] = [];
    for (const { firstOffset, lastOffset, deliveryCount } of response.acquiredRecords) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        records.push({ deliveryCount, lock: this.#lock(partition, offset, durationMs) });
      }
    }
    records.sort((a, b) => a.lock.offset - b.lock.offset);
    return { partition, batches: response.records ?? Buffer.alloc(0), records };
  }

  /** Fire and forget: if the acknowledgement fails, the lock expires on the broker anyway. */
  #dismiss(lock: Lock, type: Acknowledge, error?: string): void {
    this.#send(lock, type, error).catch(() => {});
  }

  /**
   * Turns up to `maxRecords` records from `packed` into deliveries. Oversized and corrupt records are released instead,
   * so that the broker decides what becomes of them. If a batch is corrupt, an error is added to `errors`.
   */
  async #deliveries(
    packed: Packed,
    maxRecords: number,
    unpacker: Unpacker,
    errors: [TopicIdPartition, KafkaError][],
  ): Promise<Delivery[]> {
    const { partition, batches, records } = packed;
    const offsets = records.slice(0, maxRecords).map(({ lock }) => lock.offset);
    const { found, count } = await recordsAt(batches, offsets, unpacker);

    const corrupt = offsets.find((offset) => found.get(offset) === 'corrupt');
    if (corrupt !== undefined) errors.push([partition, new CorruptBatchError(partitionName(partition), corrupt)]);

    return records.splice(0, count).flatMap(({ deliveryCount, lock }) => {
      const record = found.get(lock.offset);
      if (record instanceof KafkaError) {
        this.#options.cluster.ports.onOversized?.(this.#options.groupId, partition, record);
        this.#dismiss(lock, 'release', record.message);
        return [];
      }
      if (record === undefined || typeof record === 'string') {
        this.#dismiss(lock, record === undefined ? 'gap' : 'release');
        return [];
      }

      const { offset, timestamp, key, value, headers } = record;
      const message = {
        topic: partition.topic,
        partition: partition.partition,
        offset,
        timestamp,
        key,
        value,
        headers,
      };
      return [{ message, deliveryCount, lock }];
    });
  }

  #lock(partition: TopicIdPartition, offset: number, durationMs: number): Lock {
    const key = partitionKey(partition);
    this.#locks.get(key)?.get(offset)?.lose('the message was redelivered');
    const lock = new Lock({ partition, offset, durationMs, clock: this.#cluster.ports.clock, send: this.#send });
    const locks = this.#locks.get(key) ?? new Map<number, Lock>();
    this.#locks.set(key, locks.set(offset, lock));
    this.#lockCount++;
    lock.onEnd(() => {
      this.#lockCount--;
      locks.delete(offset);
      if (locks.size === 0) this.#locks.delete(key);
    });
    return lock;
  }

  readonly #send = (lock: Lock, type: Acknowledge, error = '', retry?: Retry): Promise<void> =>
    new Promise((resolve, reject) => {
      const errorMessage = type === 'release' || type === 'reject' ? error.slice(0, MAX_ERROR_LENGTH) : null;
      this.#enqueue({ lock, type, errorMessage, retry, isAlone: false, resolve, reject });
    });

  #enqueue(acknowledgement: Acknowledgement): void {
    const { refusal } = acknowledgement.lock;
    if (refusal !== undefined) {
      acknowledgement.reject(refusal);
      return;
    }
    this.#waiting.push(acknowledgement);
    this.#options.onAcknowledgement(acknowledgement.type);
  }

  /** Dequeues the acknowledgements for one request. Each offset may appear only once per request. */
  #takeWaiting(): ByPartition {
    if (this.#link?.isClosed === true) this.#end(new Error('the connection to the leader was closed'));
    const byPartition = new Map<string, Acknowledgement[]>();
    const taken = new Set<Lock>();
    let retryBytes = 0;
    for (const each of this.#waiting.splice(0)) {
      const { refusal, partition } = each.lock;
      const others = byPartition.get(partitionKey(partition));
      const bytes = each.retry?.batch.length ?? 0;
      const isFull = bytes > 0 && retryBytes > 0 && retryBytes + bytes > MAX_RETRY_BYTES;
      retryBytes += bytes;
      if (refusal !== undefined) each.reject(refusal);
      else if (isFull) this.#waiting.push(each);
      else if (others === undefined) byPartition.set(partitionKey(partition), [each]);
      else if (taken.has(each.lock) || each.isAlone || others[0]!.isAlone) this.#waiting.push(each);
      else others.push(each);
      taken.add(each.lock);
    }
    return byPartition;
  }

  async #acknowledge(byPartition: ByPartition): Promise<void> {
    const { groupId, memberId } = this.#options;
    const lists = [...byPartition.values()];
    const response = await this.#link!.send(SHARE_ACKNOWLEDGE, {
      groupId,
      memberId,
      shareSessionEpoch: this.#nextEpoch(),
      isRenewAck: lists.some((list) => list.some(({ type }) => type === 'renew')),
      topics: byTopicId(
        lists.map((list) => {
          const { topicId, partition } = list[0]!.lock.partition;
          return [topicId, { partitionIndex: partition, acknowledgementBatches: rangesOf(list) }];
        }),
      ),
    });
    throwIfFailed(response, `group ${groupId}`);
    const results = resultsOf(response.responses, (each) => each);
    if (this.#settle(byPartition, results, response.acquisitionLockTimeoutMs)) {
      await sleep(this.#cluster.ports.clock, RETRY_MS);
    }
  }

  /**
   * Resolves or rejects each acknowledgement according to the result for its partition. Returns true if any of them
   * must be retried after a backoff.
   */
  #settle(byPartition: ByPartition, results: ReadonlyMap<string, AcknowledgeResult>, lockMs: number): boolean {
    let mustPause = false;
    for (const [key, list] of byPartition) {
      const result = results.get(key);
      if (result === undefined) {
        throw new KafkaError('NETWORK_EXCEPTION', 'the response is missing an acknowledged partition');
      }
      const error = errorOf(result, `ShareAcknowledge for ${partitionName(list[0]!.lock.partition)}`);
      if (error !== null) {
        mustPause = this.#refused(list, error) || mustPause;
        continue;
      }
      const retry = list.find((each) => each.retry)?.retry;
      if (retry !== undefined && result.retryErrorMessage !== '') retry.onRefused(retryErrorOf(result));
      for (const { lock, type, resolve, reject } of list) {
        if (type === 'renew') lock.extend(lockMs || lock.durationMs);
        else lock.confirm();
        if (type === 'renew' && lock.refusal !== undefined) reject(lock.refusal);
        else resolve();
      }
    }
    return mustPause;
  }

  /**
   * Handles an error that applies to all acknowledgements for a partition. Returns true if they will be retried after a
   * backoff.
   */
  #refused(list: readonly Acknowledgement[], error: KafkaError): boolean {
    const isNotLed = NOT_LED.includes(error.error);
    const isRepeated = !isNotLed && isRetriable(error.error);
    // Resend the acknowledgements one at a time, so that a single one that is refused does not cause the others to fail.
    const isSplit = error.error === 'INVALID_RECORD_STATE' && list.length > 1;
    if (isRepeated || isSplit) {
      for (const each of list) each.isAlone ||= isSplit;
      this.#waiting.unshift(...list);
      return isRepeated;
    }
    if (isNotLed) this.#loseAllOf(list[0]!.lock.partition, error);
    for (const { lock, type, reject } of list) {
      // The lock is not lost when the broker refuses to renew it. A group can disable renewals, in which case the lock
      // remains valid until it expires.
      if (type !== 'renew') lock.lose(error.message.replace(/\.$/, ''), error);
      reject(lock.refusal ?? error);
    }
    return false;
  }

  #loseAllOf(partition: TopicIdPartition, cause: KafkaError): void {
    for (const lock of [...(this.#locks.get(partitionKey(partition))?.values() ?? [])]) {
      lock.lose('the broker no longer leads the partition', cause);
    }
  }

  /** Resets the session, since its epoch is unknown after a failed request. A new connection starts a new session. */
  #end(cause: unknown): void {
    const link = this.#link;
    this.#link = undefined;
    link?.close();
    this.#epoch = INITIAL_EPOCH;
    this.#partitions = new Map();
    this.#packed = [];
    this.#loseAll(cause);
  }

  #loseAll(cause: unknown): void {
    const why = cause instanceof Error ? cause.message : String(cause);
    for (const lock of [...this.#locks.values()].flatMap((locks) => [...locks.values()])) lock.lose(why, cause);
    for (const { lock, reject } of this.#waiting.splice(0)) reject(lock.refusal!);
  }
}

function retryErrorOf({ retryErrorCode = 0, retryErrorMessage }: AcknowledgeResult): KafkaError {
  if (retryErrorMessage) return new KafkaError(errorName(retryErrorCode), retryErrorMessage);
  return new KafkaError('UNSUPPORTED_VERSION', 'the partition leader is Apache Kafka, or an earlier build of Samsa');
}

/** The result of each partition in a response, keyed by `partitionKey`. */
function resultsOf<P extends { readonly partitionIndex: number }>(
  responses: readonly { readonly topicId: string; readonly partitions: readonly P[] }[],
  resultOf: (partition: P) => AcknowledgeResult,
): Map<string, AcknowledgeResult> {
  const results = new Map<string, AcknowledgeResult>();
  for (const { topicId, partitions } of responses) {
    for (const each of partitions) {
      results.set(partitionKey({ topicId, partition: each.partitionIndex }), resultOf(each));
    }
  }
  return results;
}

interface AcknowledgedRange {
  readonly firstOffset: number;
  lastOffset: number;
  readonly acknowledgeTypes: [number];
  readonly errorMessage: string | null;
  readonly isUnused: boolean;
  readonly retry: Buffer | null;
}

/**
 * Groups acknowledgements into ascending offset ranges. All offsets in a range have the same acknowledge type and error
 * message. An offset with a retry has a range of its own.
 */
function rangesOf(list: readonly Acknowledgement[]) {
  const ranges: AcknowledgedRange[] = [];
  for (const { lock, type, errorMessage, retry } of list.toSorted((a, b) => a.lock.offset - b.lock.offset)) {
    const last = ranges.at(-1);
    const code = ACKNOWLEDGE_TYPES[type];
    const isUnused = type === 'unused';
    const isSame =
      last?.acknowledgeTypes[0] === code && last.errorMessage === errorMessage && last.isUnused === isUnused;
    if (isSame && retry === undefined && last.retry === null && last.lastOffset === lock.offset - 1) {
      last.lastOffset++;
    } else {
      ranges.push({
        firstOffset: lock.offset,
        lastOffset: lock.offset,
        acknowledgeTypes: [code],
        errorMessage,
        isUnused,
        retry: retry?.batch ?? null,
      });
    }
  }
  return ranges;
}
