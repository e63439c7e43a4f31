import { setMaxListeners } from 'node:events';
import { ErrorCode, errorName, isRetriable, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import type { produce } from '../../../protocol/produce.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { SCHEDULER_REQUEST_OFFSET } from '../../../protocol/samsa/scheduling.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { MetadataImage, TopicImage } from '../metadata/image/image.ts';
import type { Partition } from '../replication/partition.ts';
import { encodeRequest, type SchedulerRequest } from './records.ts';
import { RequestQueue } from './request-queue.ts';

const FIRST_BACKOFF_MS = 5;
const MAX_BACKOFF_MS = 200;
const COUNT_TIMEOUT_MS = 5_000;

export interface SchedulerClientOptions {
  readonly clock: Clock;
  readonly timeBudget: TimeBudget;
  readonly image: () => MetadataImage;
  readonly partitionFor: (key: string) => number;
  readonly createTopic: () => Promise<void>;
  /**
   * Sends a batch to the leader of a scheduler partition. The promise rejects with a `KafkaError` if there is no
   * response.
   */
  readonly send: (
    leaderId: number,
    topic: TopicImage,
    partition: number,
    batch: Buffer,
  ) => Promise<Awaited<ReturnType<typeof produce>>[number]>;
}

export type TargetPartition = Pick<Partition, 'name' | 'topicId' | 'topicPartition'>;

/** Both can throw to abort a request. */
interface Hooks {
  /** Called once, when the request leaves the queue. */
  readonly validate?: () => void;
  /** Called before each attempt, and again once the scheduler has joined the transaction of an appended batch. */
  readonly check?: () => void;
}

/**
 * Sends requests from the leader of a target partition to the scheduler responsible for that partition. Each request is
 * encoded as a single record in a Produce request for __scheduled_messages; the scheduler executes the record instead
 * of appending it.
 */
export class SchedulerClient {
  readonly #options: SchedulerClientOptions;
  readonly #queue: RequestQueue;
  readonly #stopping = new AbortController();
  /**
   * For each target partition, the owners that cannot schedule messages at present, because they have used up their
   * share of its scheduler or that is led by an Apache Kafka broker.
   */
  readonly #refusals = new WeakMap<TargetPartition, Map<string, { readonly error: KafkaError; isProbing: boolean }>>();

  constructor(options: SchedulerClientOptions) {
    this.#options = options;
    this.#queue = new RequestQueue(options.timeBudget);
    // Remove the listener limit, because every in-flight request adds an abort listener to this signal.
    setMaxListeners(0, this.#stopping.signal);
  }

  /** Fails all current and future requests. */
  stop(): void {
    this.#stopping.abort(new KafkaError('NOT_LEADER_OR_FOLLOWER', 'this broker is stopping'));
  }

  /**
   * Throws if the target's scheduler rejected the owner's previous request, and checks in the background whether it has
   * recovered. Call this before appending a batch that contains scheduled records, because the append cannot be undone.
   */
  checkAccepts(target: TargetPartition, owner: string): void {
    const refusal = this.#refusals.get(target)?.get(owner);
    if (refusal === undefined) return;
    if (!refusal.isProbing) {
      refusal.isProbing = true;
      const probed = (): void => {
        refusal.isProbing = false;
      };
      this.#query(owner, target, { owner }).then(probed, probed);
    }
    throw refusal.error;
  }

  /** Counts the target's messages. The query waits in `owner`'s queue. */
  async count(target: TargetPartition, owner: string): Promise<number> {
    return this.#exists ? this.#query(owner, target, {}) : 0;
  }

  /** Whether the retry with the request's ID is waiting in the scheduler. */
  async hasRetry(target: TargetPartition, request: Pick<SchedulerRequest, 'retries'>): Promise<boolean> {
    return this.#exists && (await this.#query('', target, request)) === request.retries?.ids[0];
  }

  /**
   * Sends a request to the scheduler after the owner's earlier ones, and resolves with `SchedulerResponse.result`.
   * Retries until `timeoutMs` from now, unless a retry could store a message twice or misreport a cancellation.
   * `request.batch` must stay valid until the promise settles.
   */
  request(
    target: TargetPartition,
    request: Partial<SchedulerRequest> & Pick<SchedulerRequest, 'owner'>,
    timeoutMs: number,
    hooks: Hooks = {},
  ): Promise<number> {
    return this.#enqueue(request.owner, target, request, timeoutMs, hooks);
  }

  /** An owner's queries have their own queue, so that they do not wait for its batches. */
  #query(owner: string, target: TargetPartition, request: Partial<SchedulerRequest>): Promise<number> {
    return this.#enqueue(`(queries) ${owner}`, target, request, COUNT_TIMEOUT_MS, {});
  }

  /** The only way to the scheduler. `sender` selects the queue in which the request waits. */
  #enqueue(
    sender: string,
    target: TargetPartition,
    request: Partial<SchedulerRequest>,
    timeoutMs: number,
    hooks: Hooks,
  ): Promise<number> {
    const deadlineMs = this.#options.clock.monotonic() + timeoutMs;
    const partition = this.#options.partitionFor(target.name);
    const work = () => this.#request(sender, target, request, deadlineMs, hooks);
    return this.#queue.inOrder({ ...request, owner: sender, batch: request.batch ?? null }, partition, work);
  }

  async #request(
    sender: string,
    target: TargetPartition,
    request: Partial<SchedulerRequest>,
    deadlineMs: number,
    { validate, check = () => {} }: Hooks,
  ): Promise<number> {
    const { clock } = this.#options;
    const { signal } = this.#stopping;
    if (request.cancelledId !== undefined && !this.#exists) return 0;

    let isValid = false;
    const send = (fields: Partial<SchedulerRequest>): Promise<number> => {
      signal.throwIfAborted();
      if (!isValid) validate?.();
      isValid = true;
      const value = encodeRequest({ ...fields, topicId: target.topicId, partition: target.topicPartition.partition });
      const batch = buildBatch([{ timestamp: clock.now(), key: null, value }], {
        baseOffset: SCHEDULER_REQUEST_OFFSET,
      });
      return unlessAborted(this.#send(target, request.owner ?? '', batch, check), signal);
    };

    const isQuery = request.batch === undefined && request.cancelledId === undefined;
    const isIdempotent = isQuery || request.isCopy === true || (request.producerId ?? -1) >= 0;
    const backoffMs = (failure: unknown, retries: number): number => {
      const { error, message } = toKafkaError(failure);
      if (!isRetriable(error) && error !== 'CONCURRENT_TRANSACTIONS') throw failure;
      const isSafe = isIdempotent || error === 'COORDINATOR_LOAD_IN_PROGRESS';
      if (isSafe && clock.monotonic() < deadlineMs) {
        // Retrying for a target that is gone would hold up the owner's other requests.
        check();
        return exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, retries);
      }
      const why = `the scheduler of ${target.name} is unavailable: ${message}`;
      throw new KafkaError('REQUEST_TIMED_OUT', why, { cause: failure });
    };

    const attempt = (fields: Partial<SchedulerRequest>): Promise<number> =>
      this.#queue.attempt({ owner: sender, batch: fields.batch ?? null }, () => send(fields));
    // The records must be in the same transaction as the rest of their batch. If `check` finds that one still open after
    // the scheduler has joined, they are the same, and the token keeps the records out of any later one.
    const joinFirst = async (): Promise<number> =>
      attempt({ ...request, transactionToken: await attempt({ ...request, batch: null }) });
    const mustJoin = request.isAppended === true && typeof request.transactionalId === 'string';
    return retry(clock, mustJoin ? joinFirst : () => attempt(request), backoffMs, signal);
  }

  get #exists(): boolean {
    return this.#options.image().topicsByName.has(SCHEDULED_MESSAGES_TOPIC);
  }

  async #send(target: TargetPartition, owner: string, batch: Buffer, check: () => void): Promise<number> {
    const { image, partitionFor, createTopic, send } = this.#options;
    if (!this.#exists) await createTopic();
    check();

    const topic = image().topicsByName.get(SCHEDULED_MESSAGES_TOPIC);
    const partition = partitionFor(target.name);
    const leaderId = topic?.partitions.get(partition)?.leader ?? -1;
    const where = `partition ${partition} of ${SCHEDULED_MESSAGES_TOPIC}`;
    if (topic === undefined || image().brokers.get(leaderId)?.fenced !== false) {
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', `${where} has no leader`);
    }

    const { errorCode, errorMessage, baseOffset } = await send(leaderId, topic, partition, batch);
    const refuse = (error: KafkaError): KafkaError => {
      this.#refusals.set(target, (this.#refusals.get(target) ?? new Map()).set(owner, { error, isProbing: false }));
      return error;
    };

    if (errorCode === ErrorCode.NONE) {
      if (errorMessage === null) this.#refusals.get(target)?.delete(owner);
      else refuse(new KafkaError('POLICY_VIOLATION', errorMessage));
      return baseOffset;
    }

    const error = errorName(errorCode);
    // The scheduler's broker has not yet received the metadata for __scheduled_messages.
    if (error === 'UNKNOWN_TOPIC_ID') throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', `${where} is being created`);
    if (error === 'POLICY_VIOLATION') throw refuse(new KafkaError(error, errorMessage ?? `${where} is full`));
    // This broker has already validated the records, so INVALID_RECORD can only mean that the other broker has no
    // scheduler.
    if (error !== 'INVALID_RECORD') throw new KafkaError(error, errorMessage ?? `${where} responded with ${error}`);
    const fix = `Reassign ${SCHEDULED_MESSAGES_TOPIC} to Samsa brokers`;
    throw refuse(
      new KafkaError('UNSUPPORTED_VERSION', `broker ${leaderId} leads ${where} but cannot schedule messages. ${fix}`),
    );
  }
}
