import { ErrorCode, errorName, isRetriable, KafkaError } from '../../../protocol/errors.ts';
import { noReplicaMessage, PRODUCE_BY_NAME_VERSION, produce } from '../../../protocol/produce.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import { SCHEDULER_REQUEST_OFFSET } from '../../../protocol/samsa/scheduling.ts';
import { sleep } from '../../common/async/sleep.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Cluster } from '../cluster.ts';
import { groupByLeader } from '../consume/offsets.ts';
import { requestError } from '../errors.ts';
import { type Message, recordSizeBound, toRecord } from '../messages.ts';
import {
  type BatchResponse,
  type BatchResponses,
  Delivery,
  type OnResponse,
  type OnWritten,
  type PartitionBatch,
  type ProduceOutcome,
  type SendBatches,
} from './delivery.ts';
import { IdempotentProducer, type ProducerIdentity } from './idempotent-producer.ts';
import { PARTITIONERS, type PartitionerName, StickyPartitions } from './partitioner.ts';

const DEFAULT_TIMEOUT_MS = 30_000;
const NEW_PARTITION_BACKOFF_MS = 20;

/**
 * Options of `produce`.
 * @example await broker.produce('orders', { value: 'tea' }, { acks: 1, compression: 'gzip' });
 */
export interface ProduceOptions {
  /** The acknowledgements required. Default: −1, which means all in-sync replicas. */
  readonly acks?: 1 | -1;
  readonly timeoutMs?: number;
  /** The compression codec. Default: no compression. */
  readonly compression?: CompressionType;
  /** Default: Java's. */
  readonly partitioner?: PartitionerName | undefined;
  /** Whether to create a missing topic if `auto.create.topics.enable` allows it. Default: true. */
  readonly allowAutoTopicCreation?: boolean;
  /** Whether to still write the rest of a batch if the broker rejects one message as invalid. Default: false. */
  readonly failsAlone?: boolean;
}

export interface DeliveryOptions extends ProduceOptions {
  /** Whether a failed message holds back the later ones for its partition. See `Delivery`. Default: false. */
  readonly ordered?: boolean | undefined;
  /** A producer epoch for each partition that serves only this delivery, which any process can then safely repeat. */
  readonly producers?: ReadonlyMap<number, ProducerIdentity>;
}

interface ProducerOptions extends DeliveryOptions {
  /** How long a topic's partition count is cached. Caching it avoids a Metadata request for every send. Default: 0. */
  readonly metadataMaxAgeMs?: number;
  /** How long `deliver` waits for a leader to create a partition that the metadata already lists. Default: 0. */
  readonly newPartitionTimeoutMs?: number;
  readonly onWritten?: OnWritten;
}

/** Produces records to partition leaders. */
export class Producer {
  readonly #cluster: Cluster;
  readonly #options: ProducerOptions;
  readonly #sticky: StickyPartitions;
  readonly #partitionCounts = new Map<string, { readonly count: number; readonly expiresMs: number }>();
  /** Concurrent sends need one identity each, because they would otherwise use the same sequence numbers. */
  readonly #idleIdentities: IdempotentProducer[] = [];

  constructor(cluster: Cluster, options: ProducerOptions = {}) {
    this.#cluster = cluster;
    this.#options = options;
    this.#sticky = new StickyPartitions(cluster.ports.random);
  }

  /**
   * Appends messages to a topic, preserving order within each partition. Returns a result for each message. Retries
   * transient errors idempotently. Rejects on topic-level errors. Concurrent calls are written in any order.
   */
  async send(
    topic: string,
    messages: readonly Message[],
    options: DeliveryOptions = this.#options,
  ): Promise<ProduceOutcome[]> {
    const delivery = await this.prepare(topic, messages, options);
    const identity = this.#idleIdentities.pop() ?? (await IdempotentProducer.init(this.#cluster));
    const outcomes = await this.settle(delivery, identity, options);
    // Do not reuse a producer whose last batch has an unknown outcome: a new batch with the same sequence could be
    // dropped as a duplicate.
    if (!delivery.isUnsettled) this.#idleIdentities.push(identity);
    return outcomes;
  }

  /** Sends all records, and retries any without a final result until the retry timeout expires. */
  async settle(
    delivery: Delivery,
    identity: IdempotentProducer,
    options: DeliveryOptions = this.#options,
  ): Promise<ProduceOutcome[]> {
    let outcomes: ProduceOutcome[] = [];
    try {
      await this.#cluster.retrying(async () => {
        outcomes = await this.deliver(delivery, options, identity);
        const { retriableError } = delivery;
        // The topic may have been deleted since its partition count was cached. Request its metadata, which recreates
        // the topic if auto-creation is enabled.
        if (retriableError?.error === 'UNKNOWN_TOPIC_OR_PARTITION' && this.#partitionCounts.delete(delivery.topic)) {
          await this.#cluster.topic(delivery.topic, options.allowAutoTopicCreation ?? true);
        }
        if (retriableError !== null) {
          throw retriableError.cause instanceof ConnectionError ? retriableError.cause : retriableError;
        }
      });
    } catch (failure) {
      if (!(failure instanceof KafkaError) && outcomes.every(({ error }) => error !== null)) throw failure;
    }
    return outcomes;
  }

  /** Assigns partitions to the messages that have none. Rejects on topic-level errors. */
  async prepare(
    topic: string,
    messages: readonly Message[],
    {
      allowAutoTopicCreation = true,
      failsAlone = false,
      ordered = false,
      partitioner = 'murmur2_random',
    }: DeliveryOptions = this.#options,
  ): Promise<Delivery> {
    const length = this.#knownCount(topic, messages) ?? (await this.#countPartitions(topic, allowAutoTopicCreation));
    const nowMs = this.#cluster.ports.clock.now();
    const partitionOf = PARTITIONERS[partitioner];
    const placed = messages.map((message) => {
      const record = toRecord(message, nowMs);
      const partition =
        message.partition ??
        partitionOf(record.key, length) ??
        this.#sticky.next(topic, length, recordSizeBound(record));
      if (partition >= 0 && partition < length) return { partition, record };
      const why = `${topic} has no partition ${partition}; its partition count is ${length}`;
      return { partition, record, refusal: new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', why) };
    });
    return new Delivery(topic, placed, { failsAlone, ordered });
  }

  #knownCount(topic: string, messages: readonly Message[]): number | undefined {
    const known = this.#partitionCounts.get(topic);
    if (known === undefined || this.#cluster.ports.clock.monotonic() >= known.expiresMs) return undefined;
    return messages.every(({ partition = 0 }) => partition < known.count) ? known.count : undefined;
  }

  async #countPartitions(topic: string, allowAutoTopicCreation: boolean): Promise<number> {
    const count = (await this.#cluster.topic(topic, allowAutoTopicCreation)).partitions.length;
    const { metadataMaxAgeMs } = this.#options;
    if (metadataMaxAgeMs !== undefined) {
      this.#partitionCounts.set(topic, { count, expiresMs: this.#cluster.ports.clock.monotonic() + metadataMaxAgeMs });
    }
    return count;
  }

  /**
   * Makes one attempt to send the records that have no final result. Without an `identity` or `producers`, retrying
   * may write duplicates.
   */
  deliver(delivery: Delivery, options: DeliveryOptions, identity?: IdempotentProducer): Promise<ProduceOutcome[]> {
    const { topic } = delivery;
    const { clock } = this.#cluster.ports;
    const endMs = clock.monotonic() + (this.#options.newPartitionTimeoutMs ?? 0);
    const send: SendBatches = async (batches, onResponse) => {
      const results = await this.#append(topic, batches, options, identity, onResponse);
      const early = batches.filter((batch) => foundNoLog(topic, batch, results));
      if (early.length === 0 || clock.monotonic() >= endMs) return results;
      await sleep(clock, NEW_PARTITION_BACKOFF_MS);
      // If the next attempt fails as a whole, the results of this one still apply.
      return new Map([...results, ...(await send(early, onResponse).catch(() => []))]);
    };
    return delivery.send(send, this.#options.onWritten);
  }

  async #append(
    topic: string,
    batches: readonly PartitionBatch[],
    { acks = -1, timeoutMs = DEFAULT_TIMEOUT_MS, compression = 'none', producers }: DeliveryOptions,
    identity: IdempotentProducer | undefined,
    onResponse: OnResponse | undefined,
  ): Promise<BatchResponses> {
    const results = new Map<number, BatchResponse | KafkaError>();
    const placed = batches.map((batch) => ({ topic, ...batch }));
    const { byLeader, leaderless } = await groupByLeader(this.#cluster, placed);
    for (const [{ partition }, error] of leaderless) results.set(partition, error);

    const appendTo = async (
      leader: number,
      led: readonly (PartitionBatch & { readonly topic: string })[],
    ): Promise<void> => {
      const partitionData = led.map(({ partition, records, sequence, isForScheduler }) => ({
        index: partition,
        records: buildBatch(records, {
          ...(isForScheduler ? { baseOffset: SCHEDULER_REQUEST_OFFSET } : { compression }),
          ...identity?.stamp(topic, partition, isForScheduler),
          ...(producers && { ...producers.get(partition), baseSequence: sequence }),
        }),
      }));

      const transactionalId = identity?.transactionalId ?? null;
      const options = { maxVersion: PRODUCE_BY_NAME_VERSION, timeoutMs };
      try {
        const responses = await produce(
          (api, body) => this.#cluster.toLeader(leader, led, api, body, options),
          { name: topic, partitionData },
          { transactionalId, acks, timeoutMs },
        );
        for (const each of responses) {
          const isForScheduler = led.some((batch) => batch.isForScheduler && batch.partition === each.index);
          results.set(each.index, isForScheduler ? schedulerResponse(each, leader) : each);
          onResponse?.(each.index, each);
          if (isRetriable(errorName(each.errorCode))) this.#cluster.forgetLeader(topic, each.index);
        }
      } catch (failure) {
        const error = requestError(failure);
        for (const { partition } of led) results.set(partition, error);
      }
    };

    await Promise.all([...byLeader].map(([leader, led]) => appendTo(leader, led)));
    identity?.responded(topic, batches, results);
    return results;
  }
}

/** Whether the broker had no log for the partition, so that resending the batch cannot duplicate it. */
function foundNoLog(topic: string, { partition, isForScheduler }: PartitionBatch, results: BatchResponses): boolean {
  const response = results.get(partition);
  if (response === undefined || response instanceof KafkaError) return false;
  if (response.errorMessage === noReplicaMessage({ topic, partition })) return true;
  // For delayed messages, the error may concern the scheduler's topic, which may have stored some of them.
  return response.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && !isForScheduler;
}

/**
 * Adds an explanation to the error from a broker that does not support delayed messages. Such a broker rejects the
 * special base offset that marks a scheduler request, usually without an error message.
 */
function schedulerResponse(response: BatchResponse, leader: number): BatchResponse {
  const { errorCode, errorMessage } = response;
  if (errorCode !== ErrorCode.INVALID_RECORD || (errorMessage && !/base ?offset/i.test(errorMessage))) return response;
  const why = `delayed messages (delayMs, at and cancel) are a Samsa feature that broker ${leader} does not support`;
  return { ...response, errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: why };
}
