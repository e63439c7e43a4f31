import type { Decoded, Encodable, Message as MessageTable } from '../../../protocol/schema/table.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Network } from '../../common/platform/network/network.ts';
import type { Random } from '../../common/platform/random.ts';
import { type Attributes, type SpanKind, type Tracing, traced } from '../../common/platform/tracing.ts';
import type { Excerpt } from '../../common/records/excerpt.ts';
import { Cluster, type ClusterMetadata, type OpenBroker, type TopicMetadata } from '../cluster.ts';
import type { ClientPorts } from '../connection/broker-connection.ts';
import { type Address, type ClientConfig, clientConfig } from '../connection/client-config.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import type { Throttles } from '../connection/throttles.ts';
import { notingUnknownOutcome } from '../connection/unknown-outcome.ts';
import { type FetchedPartition, Fetcher, type FetchOptions } from '../consume/fetch.ts';
import { type Isolation, listOffsetsOnce } from '../consume/offsets.ts';
import { PartitionReader, type PartitionReaderOptions } from '../consume/partition-reader.ts';
import { requestError } from '../errors.ts';
import type { Message } from '../messages.ts';
import type { Delivery, ProduceOutcome } from '../produce/delivery.ts';
import type { ProducerIdentity } from '../produce/idempotent-producer.ts';
import { type DeliveryOptions, type ProduceOptions, Producer } from '../produce/producer.ts';
import {
  type CreatedTopic,
  type CreateTopicsOptions,
  createTopics,
  type DeletedTopic,
  deleteTopics,
  type NewTopic,
  type Send,
} from '../resources/topics.ts';
import { LocalLink } from './local-link.ts';
import { type LocalApi, LocalRequests, type LocalRequestsOptions } from './local-requests.ts';

const NEW_PARTITION_TIMEOUT_MS = 5_000;
const SPANS = {
  send: { type: 'send', kind: 'producer' },
  poll: { type: 'receive', kind: 'client' },
} as const satisfies Record<string, { readonly type: string; readonly kind: SpanKind }>;

export interface LocalClientOptions
  extends LocalRequestsOptions,
    Pick<ClientPorts, 'onOversized' | 'keepsNoRecords' | 'topicIdOf'> {
  readonly clock: Clock;
  readonly random: Random;
  /** The network used to connect to other brokers. Default: the operating system's network. */
  readonly network?: Network;
  readonly excerpt?: Excerpt;
  readonly timeBudget?: TimeBudget;
  /** See `ClientPorts.throttles`. */
  readonly throttles?: Throttles;
  /** Receives spans for produce and fetch operations. */
  readonly tracing?: Tracing | undefined;
  /** The advertised address of this broker's listener. */
  readonly address: Address;
  /** The highest version of each API that this broker supports. */
  readonly newestVersions: ReadonlyMap<number, number>;
  /** Connects to other brokers as the same principal. */
  readonly openOther: OpenBroker;
}

/**
 * A cluster client for code that runs inside a broker process, including the HTTP API. Requests to the local broker go
 * through the same handler as network requests (`LocalRequests`); other brokers are reached over sockets. Failures are
 * reported as `KafkaError`s.
 */
export class LocalClient {
  readonly #options: LocalClientOptions;
  readonly #requests: LocalRequests;
  readonly #cluster: Cluster;
  readonly #producer: Producer;
  readonly #fetcher: Fetcher;
  #retryingCluster: Cluster | undefined;

  constructor(options: LocalClientOptions) {
    this.#options = options;
    this.#requests = new LocalRequests(options);
    // Set the API timeout to 0 to disable retries, which are left to the caller.
    this.#cluster = new Cluster({ ...this.#config, apiTimeoutMs: 0 }, options, (...broker) =>
      this.#open(null, ...broker),
    );
    this.#producer = new Producer(this.#cluster, { newPartitionTimeoutMs: NEW_PARTITION_TIMEOUT_MS });
    // Give fetches their own connections, so that other requests do not queue behind long polls.
    this.#fetcher = new Fetcher(this.#cluster.createChild());
    this.onClose(() => {
      this.#cluster.close();
      this.#retryingCluster?.close();
    });
  }

  /** A `Cluster` that retries requests after transient errors. It is closed together with this client. */
  get cluster(): Cluster {
    this.#retryingCluster ??= new Cluster(this.#config, this.#options, (...broker) =>
      this.#open(new AbortController(), ...broker),
    );
    return this.#retryingCluster;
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

  /** Sends any Kafka request; `api` is an entry of `apis`. See `LocalRequests.send`. */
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
   * Appends messages to a topic, preserving order within each partition. Returns a result for each message. Messages
   * without a partition are partitioned as in the Java client. Rejects on topic-level errors.
   */
  produce(topic: string, messages: readonly Message[], options: DeliveryOptions = {}): Promise<ProduceOutcome[]> {
    return this.#tracedSend(topic, messages.length, async () => {
      if (messages.length === 0) return [];
      return this.#producer.deliver(await this.prepare(topic, messages, options), options);
    });
  }

  /** Prepares messages for `deliver`, the same way `produce` does. Rejects with the same errors. */
  prepare(topic: string, messages: readonly Message[], options: DeliveryOptions = {}): Promise<Delivery> {
    return this.#producer.prepare(topic, messages, options);
  }

  /** Like `produce`, but idempotent: if the outcome is unknown, calling it again creates no duplicates. */
  deliver(delivery: Delivery, producers: ReadonlyMap<number, ProducerIdentity>): Promise<ProduceOutcome[]> {
    return this.#tracedSend(delivery.topic, delivery.recordCount, () =>
      this.#producer.deliver(delivery, { producers }),
    );
  }

  /** Returns a new reader, which leaves retries to the caller. */
  reader(options: PartitionReaderOptions): PartitionReader {
    return new PartitionReader(this.#cluster, options, this);
  }

  /** Reads partitions from the given offsets. See `Fetcher.fetch`. */
  fetch(options: FetchOptions): Promise<FetchedPartition[]> {
    return this.#traced('poll', options.partitions[0]?.topic ?? '', {}, async () => {
      const fetched = await this.#fetcher.fetch(options);
      // Retry once if leadership has changed since the last fetch.
      const hasMoved = fetched.some(({ error }) => error?.error === 'NOT_LEADER_OR_FOLLOWER');
      return hasMoved ? this.#fetcher.fetch(options) : fetched;
    });
  }

  /**
   * The offset of each partition's first record at or after `timestamp`, or −1 if there is none. `EARLIEST` gives the
   * log start offset, and `LATEST` the end offset visible to consumers. Rejects if any partition fails.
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

  /** Like `listOffsets`, for a single partition. */
  async listOffset(topic: string, partition: number, timestamp: number, isolation?: Isolation): Promise<number> {
    return (await this.listOffsets(topic, [partition], timestamp, isolation)).get(partition)!;
  }

  /** Metadata for the brokers and the given topics (null for all). Topic errors are returned in the result. */
  metadata(
    topics: readonly string[] | null,
    { allowAutoTopicCreation = false }: Pick<ProduceOptions, 'allowAutoTopicCreation'> = {},
  ): Promise<ClusterMetadata> {
    return this.#cluster.metadata(topics, allowAutoTopicCreation);
  }

  /**
   * A topic's metadata with sorted partitions. Auto-creates the topic if allowed. Rejects with topic errors such as
   * UNKNOWN_TOPIC_OR_PARTITION.
   */
  async topicMetadata(
    topic: string,
    { allowAutoTopicCreation = true }: Pick<ProduceOptions, 'allowAutoTopicCreation'> = {},
  ): Promise<TopicMetadata> {
    const found = await this.#cluster.topic(topic, allowAutoTopicCreation);
    return { ...found, partitions: found.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex) };
  }

  createTopics(topics: readonly NewTopic[], options?: CreateTopicsOptions): Promise<CreatedTopic[]> {
    return createTopics(this.#sendChange, topics, options);
  }

  deleteTopics(names: readonly string[]): Promise<DeletedTopic[]> {
    return deleteTopics(this.#sendChange, names);
  }

  readonly #sendChange: Send = (api, version, body) =>
    notingUnknownOutcome(api[0], body, this.#requests.send(api, version, body));

  #tracedSend<T>(topic: string, count: number, work: () => Promise<T>): Promise<T> {
    return this.#traced('send', topic, { 'messaging.batch.message_count': count }, work);
  }

  /** Runs `work` in a tracing span. Span names follow the OpenTelemetry conventions for messaging systems. */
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

  /** Invokes the callback once, when the client is closed. */
  onClose(callback: () => void): void {
    this.#requests.onClose(callback);
  }

  /** Cancels pending requests and resolves when all have settled. */
  close(): Promise<void> {
    return this.#requests.close();
  }
}
