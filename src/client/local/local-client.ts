import type { Decoded, Encodable, Message as MessageTable } from '../../../protocol/schema/table.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Scheduler } from '../../common/async/scheduler.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Network } from '../../common/platform/network/network.ts';
import type { Random } from '../../common/platform/random.ts';
import { type Attributes, type SpanKind, type Tracing, traced } from '../../common/platform/tracing.ts';
import type { Excerpt } from '../broker-connection.ts';
import { type Address, type ClientConfig, clientConfig } from '../client-config.ts';
import { Cluster, type ClusterMetadata, type OpenBroker, type TopicMetadata } from '../cluster.ts';
import type { BrokerLink } from '../connection-pool.ts';
import type { Delivery, ProduceOutcome } from '../delivery.ts';
import { requestError } from '../errors.ts';
import { type FetchedPartition, Fetcher, type FetchOptions } from '../fetch.ts';
import { IdempotentProducer } from '../idempotent-producer.ts';
import type { Message } from '../messages.ts';
import { type Isolation, listOffsetsOnce } from '../offsets.ts';
import { type ProduceOptions, Producer } from '../producer.ts';
import type { Throttles } from '../throttles.ts';
import {
  type CreatedTopic,
  type CreateTopicsOptions,
  createTopics,
  type DeletedTopic,
  deleteTopics,
  type NewTopic,
} from '../topics.ts';
import { LocalLink } from './local-link.ts';
import { type LocalApi, LocalRequests, type LocalRequestsOptions } from './local-requests.ts';

const SPANS = {
  send: { type: 'send', kind: 'producer' },
  poll: { type: 'receive', kind: 'client' },
} as const satisfies Record<string, { readonly type: string; readonly kind: SpanKind }>;

export interface LocalClientOptions extends LocalRequestsOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** For other brokers. Default: the operating system's. */
  readonly network?: Network;
  readonly excerpt?: Excerpt;
  readonly scheduler?: Scheduler;
  /** See `ClientPorts.throttles`. */
  readonly throttles?: Throttles;
  /** Receives spans for produce and fetch operations. */
  readonly tracing?: Tracing | undefined;
  /** The advertised address of this broker's listener. */
  readonly address: Address;
  /** The newest version of each API that this broker serves. */
  readonly newestVersions: ReadonlyMap<number, number>;
  /** Connects to other brokers, which recognise the same user. */
  readonly openOther: OpenBroker;
}

/**
 * A client of a cluster for programs in the process of one of its brokers, and for HTTP. Requests to that broker are
 * served like those from sockets (`LocalRequests`). Partitions of other brokers are reached over sockets. Errors are
 * `KafkaError`s.
 */
export class LocalClient {
  readonly #options: LocalClientOptions;
  readonly #requests: LocalRequests;
  readonly #cluster: Cluster;
  readonly #producer: Producer;
  readonly #fetcher: Fetcher;
  #patient: Cluster | undefined;

  constructor(options: LocalClientOptions) {
    this.#options = options;
    this.#requests = new LocalRequests(options);
    // Callers decide about retries.
    this.#cluster = new Cluster({ ...this.#config, apiTimeoutMs: 0 }, options, (...broker) =>
      this.#open(null, ...broker),
    );
    this.#producer = new Producer(this.#cluster);
    // Other requests do not wait for messages.
    this.#fetcher = new Fetcher(this.#cluster.apart());
    this.onClose(() => {
      this.#cluster.close();
      this.#patient?.close();
    });
  }

  /** The cluster, with retries after temporary errors. Closes with the client. */
  get cluster(): Cluster {
    this.#patient ??= new Cluster(this.#config, this.#options, (...broker) =>
      this.#open(new AbortController(), ...broker),
    );
    return this.#patient;
  }

  get #config(): ClientConfig {
    const { clientId, address } = this.#options;
    return { ...clientConfig(new Map(), () => ''), clientId, bootstrapServers: [address] };
  }

  async #open(closing: AbortController | null, ...broker: Parameters<OpenBroker>): Promise<BrokerLink> {
    const [{ host, port }] = broker;
    const { address, newestVersions, openOther } = this.#options;
    if (host === address.host && port === address.port) {
      return new LocalLink((...request) => this.request(...request), newestVersions, closing);
    }
    return openOther(...broker);
  }

  /** Sends any Kafka request, given by an entry of `apis`. See `LocalRequests.send`. */
  request<Req extends MessageTable, Res extends MessageTable>(
    api: LocalApi<Req, Res>,
    version: number,
    body: Encodable<Req>,
    signal?: AbortSignal,
    opensSession?: boolean,
  ): Promise<Decoded<Res>> {
    return this.#requests.send(api, version, body, signal, opensSession);
  }

  /**
   * Appends messages to a topic, in order within each partition. Returns a result for each message. Messages without a
   * partition are distributed as by the Java client. Rejects if the whole topic cannot be written.
   */
  produce(topic: string, messages: readonly Message[], options: ProduceOptions = {}): Promise<ProduceOutcome[]> {
    return this.#tracedSend(topic, messages.length, async () => {
      if (messages.length === 0) return [];
      return this.#producer.deliver(await this.prepare(topic, messages, options), options);
    });
  }

  /** Prepares messages as `produce` would send them, for `deliver`. Rejects for the same reasons. */
  prepare(topic: string, messages: readonly Message[], options: ProduceOptions = {}): Promise<Delivery> {
    return this.#producer.prepare(topic, messages, options);
  }

  /** As `produce`. Call it again with the same producer while the delivery is unsettled; nothing is written twice. */
  deliver(delivery: Delivery, producer: IdempotentProducer): Promise<ProduceOutcome[]> {
    return this.#tracedSend(delivery.topic, delivery.recordCount, () => this.#producer.deliver(delivery, {}, producer));
  }

  initProducerId(): Promise<IdempotentProducer> {
    return IdempotentProducer.init(this.#cluster);
  }

  /** Reads partitions from the given offsets. See `Fetcher.fetch`. */
  fetch(options: FetchOptions): Promise<FetchedPartition[]> {
    return this.#traced('poll', options.partitions[0]?.topic ?? '', {}, async () => {
      const fetched = await this.#fetcher.fetch(options);
      // Partitions move to other leaders while a client reads them.
      const hasMoved = fetched.some(({ error }) => error?.error === 'NOT_LEADER_OR_FOLLOWER');
      return hasMoved ? this.#fetcher.fetch(options) : fetched;
    });
  }

  /**
   * The offset of each partition's first record at `timestamp` or later, −1 if there is none. `EARLIEST_TIMESTAMP` means the start
   * of the log, `LATEST_TIMESTAMP` the end that consumers see. Rejects with an error of any partition.
   */
  async listOffsets(
    topic: string,
    partitions: readonly number[],
    timestamp: number,
    isolation?: Isolation,
  ): Promise<Map<number, number>> {
    const places = partitions.map((partition) => ({ topic, partition }));
    const { found, failure } = await listOffsetsOnce(this.#cluster, places, timestamp, isolation);
    if (failure !== undefined) throw requestError(failure);
    return new Map(places.map((place) => [place.partition, found.get(partitionName(place))!]));
  }

  /** As `listOffsets`, for one partition. */
  async listOffset(topic: string, partition: number, timestamp: number, isolation?: Isolation): Promise<number> {
    return (await this.listOffsets(topic, [partition], timestamp, isolation)).get(partition)!;
  }

  /** The brokers and the given topics; null means all topics. Errors of topics are in the result. */
  metadata(
    topics: readonly string[] | null,
    { allowAutoTopicCreation = false }: Pick<ProduceOptions, 'allowAutoTopicCreation'> = {},
  ): Promise<ClusterMetadata> {
    return this.#cluster.metadata(topics, allowAutoTopicCreation);
  }

  /** A topic with its partitions in order. It is created if this is allowed. Rejects with UNKNOWN_TOPIC_OR_PARTITION and similar errors. */
  async topicMetadata(
    topic: string,
    { allowAutoTopicCreation = true }: Pick<ProduceOptions, 'allowAutoTopicCreation'> = {},
  ): Promise<TopicMetadata> {
    const found = await this.#cluster.topic(topic, allowAutoTopicCreation);
    return { ...found, partitions: found.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex) };
  }

  /** See `topics.ts`. */
  createTopics(topics: readonly NewTopic[], options?: CreateTopicsOptions): Promise<CreatedTopic[]> {
    return createTopics((...request) => this.#requests.send(...request), topics, options);
  }

  /** See `topics.ts`. */
  deleteTopics(names: readonly string[], options?: Pick<CreateTopicsOptions, 'timeoutMs'>): Promise<DeletedTopic[]> {
    return deleteTopics((...request) => this.#requests.send(...request), names, options);
  }

  #tracedSend<T>(topic: string, count: number, work: () => Promise<T>): Promise<T> {
    return this.#traced('send', topic, { 'messaging.batch.message_count': count }, work);
  }

  /** Spans are named by OpenTelemetry's conventions for messaging. */
  #traced<T>(operation: keyof typeof SPANS, topic: string, more: Attributes, work: () => Promise<T>): Promise<T> {
    const { tracing, clientId } = this.#options;
    if (tracing === undefined) return work();
    const attributes = {
      'messaging.system': 'kafka',
      'messaging.destination.name': topic,
      'messaging.operation.name': operation,
      'messaging.operation.type': SPANS[operation].type,
      'messaging.client.id': clientId,
      ...more,
    };
    return traced(tracing, { name: `${operation} ${topic}`, kind: SPANS[operation].kind, attributes }, work);
  }

  /** Calls back once when the client is closed. */
  onClose(callback: () => void): void {
    this.#requests.onClose(callback);
  }

  /** Cancels waiting requests and resolves when all have ended. */
  close(): Promise<void> {
    return this.#requests.close();
  }
}
