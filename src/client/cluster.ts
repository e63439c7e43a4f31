import { sameClusterId } from '../../protocol/cluster-id.ts';
import { CoordinatorType } from '../../protocol/constants.ts';
import { ErrorCode, isRetriable, KafkaError } from '../../protocol/errors.ts';
import { CorruptBatchError } from '../../protocol/records/verified-batches.ts';
import { METADATA } from '../../protocol/schema/03-metadata.ts';
import { FIND_COORDINATOR } from '../../protocol/schema/10-find-coordinator.ts';
import type { Decoded, Encodable, Message } from '../../protocol/schema/table.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import { exponentialBackoff, retry } from '../common/async/retry.ts';
import { nextIteration } from '../common/async/sleep.ts';
import { hostAndPort } from '../common/net/address.ts';
import { ConnectionError } from '../common/net/client-socket.ts';
import type { Timer } from '../common/platform/clock.ts';
import { someOf } from '../common/text/wording.ts';
import { type Api, BrokerConnection, type ClientPorts, type SendOptions } from './connection/broker-connection.ts';
import type { Address, ClientConfig } from './connection/client-config.ts';
import { type BrokerLink, ConnectionPool } from './connection/connection-pool.ts';
import { PacedLink } from './connection/paced-link.ts';
import { Throttles } from './connection/throttles.ts';
import { hasUnknownOutcome } from './connection/unknown-outcome.ts';
import { isError, MissingTopicError, noLeaderError, throwIfFailed, throwIfTopicFailed } from './errors.ts';

/** The last FindCoordinator version that takes a single key. */
const FIND_COORDINATOR_VERSION = 3;

const FIRST_BACKOFF_MS = 50;
/**
 * How long retries must keep failing before `onTrouble` is called, and a request must take before `onSlowRequest` is.
 * A leader election usually takes less time than this.
 */
export const TROUBLE_AFTER_MS = 3_000;

// The type is written out explicitly, so that the published types do not contain the message schema.
/** A Metadata response. */
export interface ClusterMetadata {
  throttleTimeMs: number;
  brokers: { nodeId: number; host: string; port: number; rack: string | null }[];
  clusterId: string | null;
  controllerId: number;
  topics: TopicMetadata[];
  clusterAuthorizedOperations: number;
  errorCode: number;
}

/**
 * A topic with its partitions, as in a Metadata response.
 * @example const { partitions }: TopicMetadata = await broker.getTopicMetadata('orders');
 */
export interface TopicMetadata {
  errorCode: number;
  name: string | null;
  topicId: string;
  isInternal: boolean;
  partitions: {
    errorCode: number;
    partitionIndex: number;
    /** −1 if there is no leader. */
    leaderId: number;
    leaderEpoch: number;
    replicaNodes: number[];
    isrNodes: number[];
    offlineReplicas: number[];
  }[];
  topicAuthorizedOperations: number;
}

export type CoordinatorKind = 'group' | 'transaction';

/** Connects to the broker at an address. */
export type OpenBroker = (address: Address, config: ClientConfig, ports: ClientPorts) => Promise<BrokerLink>;

/**
 * A client's view of a Kafka cluster. It holds the connections to the brokers and looks up partition leaders and
 * coordinators.
 */
export class Cluster {
  readonly config: ClientConfig;
  readonly ports: ClientPorts;
  readonly #open: OpenBroker;
  readonly #connections = new ConnectionPool();
  #brokers = new Map<number, Address>();
  /** The IDs of the brokers that have been reached at an advertised address. */
  #reached = new Set<number>();
  /** Leader IDs by topic and partition; −1 for leaderless partitions. */
  #leaders = new Map<string, number[]>();
  /** Child clients created by `createChild`. They are closed together with this one. */
  readonly #children = new Set<Cluster>();
  /** The parent's set of child clients, which contains this one. */
  #siblings: Set<Cluster> | undefined;
  #responded: Address | undefined;
  /** The brokers, as `host:port`, that have dropped a lookup. The one that did so most recently is the last. */
  #dropped = new Set<string>();
  #hasConnected = false;
  #isClosed = false;

  constructor(config: ClientConfig, ports: ClientPorts, open: OpenBroker = BrokerConnection.open) {
    this.config = config;
    this.ports = ports;
    this.#open = open;
  }

  /**
   * Returns a client for the same cluster with its own connections. Use it for slow requests that would block later
   * ones on a shared connection. It is closed together with this client, but can also be closed earlier.
   * @param ports overrides for this client's ports
   */
  createChild(ports: Partial<ClientPorts> = {}): Cluster {
    const child = new Cluster(this.config, { ...this.ports, ...ports }, this.#open);
    child.#brokers = this.#brokers;
    child.#reached = this.#reached;
    child.#dropped = this.#dropped;
    child.#leaders = this.#leaders;
    child.#hasConnected = this.#hasConnected;
    this.#children.add(child);
    child.#siblings = this.#children;
    return child;
  }

  /**
   * Returns a connection to any broker. It tries the broker that responded most recently, then the bootstrap servers in
   * order, then the other known brokers. Brokers that have dropped a lookup come last. Rejects if no broker responds.
   */
  async any(): Promise<BrokerLink> {
    const failures: unknown[] = [];
    // Start with the broker that responded most recently, because trying an unresponsive broker takes a full timeout.
    const known = [...this.config.bootstrapServers, ...this.#brokers.values()];
    const dropped = [...this.#dropped];
    const rank = ({ host, port }: Address): number => dropped.indexOf(hostAndPort(host, port));
    known.sort((a, b) => rank(a) - rank(b));
    for (const address of new Set([this.#responded ?? [], known].flat())) {
      try {
        const link = await this.at(address);
        this.#responded = address;
        return link;
      } catch (failure) {
        // Do not try other brokers after an error such as rejected credentials, because they would all return the same
        // error.
        if (failure instanceof KafkaError && !isWrongBroker(failure)) throw failure;
        failures.push(failure);
      }
    }
    throw failures[0];
  }

  /**
   * Sends a lookup to any broker. If the connection is lost, the next attempt prefers another broker: one with a stalled
   * disk accepts connections, but closes them instead of responding with stale metadata.
   */
  async #lookUp<Req extends Message, Res extends Message>(
    api: Api<Req, Res>,
    body: Encodable<Req>,
    options?: SendOptions,
  ): Promise<Decoded<Res>> {
    const link = await this.any();
    const address = this.#responded;
    const slow = this.#whenSlow(() => {
      const broker = address === undefined ? 'a broker' : hostAndPort(address.host, address.port);
      return `${broker} to respond to ${apiName(api)}`;
    });
    try {
      return await link.send(api, body, options);
    } catch (failure) {
      if (link.isClosed && address !== undefined) {
        const name = hostAndPort(address.host, address.port);
        this.#dropped.delete(name);
        this.#dropped.add(name);
        this.#responded = undefined;
      }
      throw failure;
    } finally {
      slow?.cancel();
    }
  }

  /** Starts the timer for `onSlowRequest`, which the caller cancels when its request ends. */
  #whenSlow(awaited: () => string): Timer | undefined {
    const { clock, onSlowRequest } = this.ports;
    return onSlowRequest && clock.after(TROUBLE_AFTER_MS, () => onSlowRequest(awaited()));
  }

  /** Returns the connection to an address, opening it first if necessary. */
  async at(address: Address): Promise<BrokerLink> {
    const name = hostAndPort(address.host, address.port);
    const connection = await this.#connections.get(name, async () => {
      const { clock, throttles = new Throttles(clock) } = this.ports;
      const link = await this.#open(address, this.config, this.ports);
      return new PacedLink(link, throttles.of(name), clock, this.config.requestTimeoutMs);
    });
    this.#hasConnected = true;
    return connection;
  }

  /** The connection to a broker by ID, at its advertised address (`advertised.listeners`). */
  async broker(nodeId: number): Promise<BrokerLink> {
    if (!this.#brokers.has(nodeId)) await this.metadata([]);
    const address = this.#brokers.get(nodeId);
    if (address === undefined) throw new KafkaError('BROKER_NOT_AVAILABLE', `the cluster has no live broker ${nodeId}`);
    return this.#advertised(nodeId, address);
  }

  async #advertised(nodeId: number, address: Address): Promise<BrokerLink> {
    try {
      const link = await this.at(address);
      this.#reached.add(nodeId);
      return link;
    } catch (failure) {
      if (!isWrongBroker(failure)) throw failure;
      // An address that has worked before may have been reassigned, and its broker will register a new one.
      const cause = this.#reached.has(nodeId) ? null : await this.#otherClusterAt(nodeId, address).catch(() => null);
      this.#brokers.delete(nodeId);
      throw cause ?? failure;
    }
  }

  async #otherClusterAt(nodeId: number, { host, port }: Address): Promise<KafkaError | null> {
    const link = await this.#open({ host, port }, this.config, this.ports);
    const { clusterId: found } = await link.send(METADATA, { topics: [] }).finally(() => link.close());
    const { clusterId, brokers } = await this.metadata([]);
    const isAdvertised = brokers.some((each) => each.host === host && each.port === port);
    if (!isAdvertised || sameClusterId(found ?? '', clusterId ?? '')) return null;
    return new KafkaError(
      'INCONSISTENT_CLUSTER_ID',
      `broker ${nodeId} advertises ${hostAndPort(host, port)}, but from here that address belongs to another cluster (${found}). ` +
        'Set its advertised.listeners to an address that leads to it, such as the forwarded port',
    );
  }

  /**
   * Fetches metadata for the given topics (null for all) from broker `askedId`, or from any broker by default. Topic
   * errors are returned in the response.
   */
  async metadata(
    topics: readonly string[] | null,
    allowAutoTopicCreation = false,
    askedId?: number,
  ): Promise<ClusterMetadata> {
    const body = { topics: topics?.map((name) => ({ name })) ?? null, allowAutoTopicCreation };
    const response =
      askedId === undefined
        ? await this.#lookUp(METADATA, body)
        : await (await this.broker(askedId)).send(METADATA, body);
    throwIfFailed(response, 'Metadata');
    this.addBrokers(response.clusterId, response.brokers);
    // Cache leaders only for the requested topics or, when listing all topics, for those that are already in use.
    const wanted = topics === null ? this.#leaders : new Set(topics);
    for (const { name, partitions } of response.topics) {
      if (!wanted.has(name ?? '')) continue;
      const leaders: number[] = [];
      for (const { partitionIndex, leaderId } of partitions) leaders[partitionIndex] = leaderId;
      this.#leaders.set(name ?? '', leaders);
    }
    return response;
  }

  /** Remembers the advertised addresses of brokers. */
  addBrokers(clusterId: string | null, brokers: readonly (Address & { readonly nodeId: number })[]): void {
    for (const { nodeId, host, port } of brokers) {
      this.#brokers.set(nodeId, { host, port, ...(clusterId !== null && { expected: { clusterId, nodeId } }) });
    }
  }

  /**
   * Returns a topic's metadata, even if some of its partitions have no leader. Rejects if the broker reports a
   * topic-level error, such as UNKNOWN_TOPIC_OR_PARTITION.
   */
  topic(name: string, allowAutoTopicCreation = false): Promise<TopicMetadata> {
    return this.retrying(async () => {
      const { topics } = await this.metadata([name], allowAutoTopicCreation);
      const found = topics[0]!;
      const isMissing = found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      if (isMissing && !allowAutoTopicCreation) throw new UnknownTopicError(name);
      throwIfTopicFailed(found);
      return found;
    });
  }

  /**
   * Returns the leader of each partition: −1 if it has none, or undefined if the partition does not exist. Sends a
   * single Metadata request, or none if all the leaders are already cached.
   */
  async leadersOf(partitions: readonly TopicPartition[]): Promise<(number | undefined)[]> {
    const leaderOf = ({ topic, partition }: TopicPartition) => this.#leaders.get(topic)?.[partition];
    const unknown = partitions.filter((each) => (leaderOf(each) ?? -1) < 0);
    if (unknown.length > 0) await this.metadata([...new Set(unknown.map(({ topic }) => topic))]);
    return partitions.map(leaderOf);
  }

  /** Sends a request to the leader of one partition. Rejects with a retriable error if it has none. */
  async toLeaderOf<Req extends Message, Res extends Message>(
    place: TopicPartition,
    api: Api<Req, Res>,
    body: Encodable<Req>,
    options?: SendOptions,
  ): Promise<Decoded<Res>> {
    const [leader] = await this.leadersOf([place]);
    if (leader === undefined || leader < 0) throw noLeaderError(place, leader);
    return this.toLeader(leader, [place], api, body, options);
  }

  /** Like `retrying`, for work in one partition. It follows leader changes, and gives up if the topic has been deleted. */
  retryingIn<T>({ topic, partition }: TopicPartition, work: () => Promise<T>): Promise<T> {
    return this.retrying(() =>
      work().catch(async (failure: unknown) => {
        this.forgetLeader(topic, partition);
        if (isError(failure, 'UNKNOWN_TOPIC_OR_PARTITION')) await this.topic(topic);
        throw failure;
      }),
    );
  }

  /**
   * Sends a request to a partition leader. On failure, invalidates the cached leaders, since leadership may have
   * changed.
   */
  async toLeader<Req extends Message, Res extends Message>(
    leader: number,
    led: readonly TopicPartition[],
    api: Api<Req, Res>,
    body: Encodable<Req>,
    options?: SendOptions,
  ): Promise<Decoded<Res>> {
    const slow = this.#whenSlow(() => {
      const partitions = someOf(led.map(partitionName));
      // A healthy leader delays its response to a write while a follower is down.
      return apiName(api) === 'Produce'
        ? `broker ${leader} and the other in-sync replicas of ${partitions} to acknowledge a write`
        : `broker ${leader} to respond to ${apiName(api)} for ${partitions}`;
    });
    try {
      return await (await this.broker(leader)).send(api, body, options);
    } catch (failure) {
      for (const { topic, partition } of led) this.forgetLeader(topic, partition);
      throw failure;
    } finally {
      slow?.cancel();
    }
  }

  /** Invalidates the cached leader. Call this when the broker no longer leads the partition. */
  forgetLeader(topic: string, partition: number): void {
    const leaders = this.#leaders.get(topic);
    if (leaders?.[partition] !== undefined) leaders[partition] = -1;
  }

  /** Empties the cache of leaders, and stops sharing it with related clients. No lookup may be in progress. */
  forgetLeaders(): void {
    this.#leaders = new Map();
  }

  /** The broker that coordinates a group or transactional ID. */
  async findCoordinator(key: string, kind: CoordinatorKind = 'group'): Promise<Address & { readonly nodeId: number }> {
    const body = { key, keyType: kind === 'group' ? CoordinatorType.GROUP : CoordinatorType.TRANSACTION };
    const options = { maxVersion: FIND_COORDINATOR_VERSION };
    const response = await this.#lookUp(FIND_COORDINATOR, body, options);
    throwIfFailed(response, `FindCoordinator for ${kind} ${key}`);
    return response;
  }

  /** The connection to the coordinator of a group or transactional ID. */
  async coordinator(key: string, kind?: CoordinatorKind): Promise<BrokerLink> {
    const { nodeId, host, port } = await this.findCoordinator(key, kind);
    // Only the metadata has the cluster ID, which keeps the request from reaching another cluster at that address.
    if (!this.#brokers.has(nodeId)) await this.metadata([]);
    return this.#advertised(nodeId, { ...this.#brokers.get(nodeId), host, port });
  }

  /**
   * Sends a request to the coordinator of a group or transactional ID. Retries while the coordinator is changing or
   * loading. `check` must throw if the response contains an error.
   */
  toCoordinator<Req extends Message, Res extends Message>(
    key: string,
    api: Api<Req, Res>,
    body: Encodable<Req>,
    check: (response: Decoded<Res>) => void,
    {
      retryTimeoutMs,
      kind,
      ...options
    }: SendOptions & { readonly retryTimeoutMs?: number | undefined; readonly kind?: CoordinatorKind } = {},
  ): Promise<Decoded<Res>> {
    return this.retrying(async () => {
      const response = await (await this.coordinator(key, kind)).send(api, body, options);
      check(response);
      return response;
    }, retryTimeoutMs);
  }

  /**
   * Retries `work` with exponential backoff on transient failures: retriable errors and broken connections. After
   * `retryTimeoutMs` (default: `default.api.timeout.ms`), rejects with the last error. If no connection has ever
   * succeeded, rejects immediately, since the address is probably wrong. If an attempt left the outcome of a change
   * unknown, a later transient error does not replace its error.
   */
  retrying<T>(work: () => Promise<T>, retryTimeoutMs = this.config.apiTimeoutMs): Promise<T> {
    const { clock, onTrouble } = this.ports;
    const startMs = clock.monotonic();
    const endMs = startMs + retryTimeoutMs;
    let isReported = onTrouble === undefined;
    let unsettled: unknown;
    return retry(clock, work, (failure, retries) => {
      if (hasUnknownOutcome(failure)) unsettled = failure;
      // The first backoff is not limited by `retry.backoff.max.ms`.
      const maxMs = retries === 0 ? FIRST_BACKOFF_MS : this.config.retryBackoffMaxMs;
      const backoffMs = exponentialBackoff(FIRST_BACKOFF_MS, maxMs, retries);
      const isFinal =
        !isTransientFailure(failure) ||
        failure instanceof UnknownTopicError ||
        (failure instanceof ConnectionError && !this.#hasConnected);
      if (isFinal) throw failure;
      if (this.#isClosed || clock.monotonic() + backoffMs > endMs) throw unsettled ?? failure;
      if (!isReported && clock.monotonic() - startMs >= TROUBLE_AFTER_MS) {
        isReported = true;
        onTrouble?.(failure);
      }
      return backoffMs;
    });
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Closes all connections. Pending requests are rejected. */
  close(): void {
    this.#isClosed = true;
    this.#siblings?.delete(this);
    for (const child of this.#children) child.close();
    this.#connections.close();
  }
}

function apiName([request]: Api<Message, Message>): string {
  return request.name.replace(/Request$/, '');
}

/** Whether a failure is transient, meaning that the operation may succeed if it is retried. */
export function isTransientFailure(failure: unknown): boolean {
  if (failure instanceof ConnectionError || isWrongBroker(failure)) return true;
  return failure instanceof KafkaError && isRetriable(failure.error) && !(failure instanceof CorruptBatchError);
}

/**
 * Whether the error means that a different broker now listens at the address. Refreshing the metadata may reveal the
 * expected broker's new address.
 */
function isWrongBroker(failure: unknown): boolean {
  return isError(failure, 'REBOOTSTRAP_REQUIRED');
}

/** A client in a broker process may get responses without any I/O, so a series of requests would never yield. */
export async function yieldInBroker({ ports }: Cluster): Promise<void> {
  if (ports.timeBudget !== undefined) await nextIteration(ports.clock);
}

/** Thrown when a topic does not exist and will not be created automatically, so that there is no point in retrying. */
class UnknownTopicError extends MissingTopicError {}
