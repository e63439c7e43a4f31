import { partitionName } from '../../../protocol/topic-partition.ts';
import type { TestDiagnostics } from '../../broker/diagnostics/diagnostics.ts';
import type { MetadataImage } from '../../broker/metadata/image/image.ts';
import type { Broker } from '../../broker/node/broker.ts';
import { Cluster } from '../../client/cluster.ts';
import { clientConfig, parseAddress } from '../../client/connection/client-config.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import type { NewTopic } from '../../client/resources/topics.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { rejectUnknown } from '../../common/text/refuse-unknown.ts';
import type { Init } from '../../services/init/init.ts';
import type { TestClock } from '../embedded-broker.ts';
import { EmbeddedClient, type WaitOptions } from '../embedded-client.ts';
import { Lifetime } from '../lifetime.ts';
import { type EmbeddedLink, OWN_CLIENT_ID } from '../link.ts';
import { createMissingTopics } from '../start-topics.ts';
import { ClusterLink } from './cluster-link.ts';
import { CLIENTS } from './cluster-network.ts';
import type { ClusterBroker, ClusterNode, ClusterParts } from './cluster-node.ts';

/** How long the cluster's built-in client retries a request. */
const TIMEOUT_MS = 30_000;
/**
 * The retry backoff. It can be short, because a test does not have enough clients for their retries to overload a
 * broker.
 */
const RETRY_MS = 50;
/** The startup timeout, generous enough for a busy machine. */
const START_TIMEOUT_MS = 30_000;

/**
 * Options of `cluster.isolate`.
 * @example cluster.isolate(1, { fromClients: true });
 */
export interface IsolateOptions {
  /** Whether to cut the broker off from clients too. Default: false. */
  readonly fromClients?: boolean;
}

/** A broker of the cluster, or its node ID. */
type BrokerRef = number | Pick<ClusterBroker, 'nodeId'>;

export interface EmbeddedClusterParts extends ClusterParts {
  readonly nodes: readonly ClusterNode[];
  /** Topics to create at startup and after each reset. */
  readonly topics: readonly NewTopic[];
  readonly init: Init | undefined;
  /** The callbacks that `ClusterParts.changed` invokes. */
  readonly watchers: Set<() => void>;
}

/**
 * An in-process cluster with a built-in client. Created by `startCluster`, and stopped with `close` or `await using`.
 * Methods accept a broker ID, or an object from `brokers` or `leaderOf`.
 * @example await cluster.kill(await cluster.leaderOf('orders'));
 */
export class EmbeddedCluster extends EmbeddedClient implements AsyncDisposable {
  readonly brokers: readonly ClusterBroker[];
  /**
   * The clock shared by all brokers. Advancing it does not affect heartbeats or elections, so it never causes a
   * failover.
   */
  readonly clock: TestClock;
  /** Cluster-wide faults. With `count: 1`, a single request is affected, whichever broker receives it. */
  readonly faults: ClusterBroker['faults'];
  /** @internal */
  protected readonly brokerClock: Clock;
  /** @internal */
  protected readonly wallClock: Clock;
  /** @internal */
  protected readonly diagnostics: TestDiagnostics;
  readonly #parts: EmbeddedClusterParts;
  readonly #link: ClusterLink;
  readonly #isolated = new Set<ClusterNode>();
  #wasIsolatedSinceReset = false;
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.close();
  readonly #lifetime = new Lifetime('cluster');

  /** @internal Resolves once the brokers have discovered each other and the topics exist. */
  static async of(parts: EmbeddedClusterParts): Promise<EmbeddedCluster> {
    const cluster = new EmbeddedCluster(parts);
    await cluster.#complete();
    await cluster.#applyInit(parts.nodes[0]!);
    await createMissingTopics(cluster.#link, parts.topics);
    return cluster;
  }

  private constructor(parts: EmbeddedClusterParts) {
    super('samsa-embedded', parts.nodes[0]!.broker.settings, parts.release);
    this.#parts = parts;
    this.brokers = parts.nodes;
    this.faults = parts.faults;
    this.clock = parts.testClock;
    this.brokerClock = parts.testClock;
    this.diagnostics = parts.diagnostics;
    // Use the brokers' clock, so that `leaderOf` does not time out during a failover on a slow machine.
    this.wallClock = parts.nodeClock;
    const config = {
      ...clientConfig(new Map(), () => ''),
      clientId: OWN_CLIENT_ID,
      apiTimeoutMs: TIMEOUT_MS,
      retryBackoffMaxMs: RETRY_MS,
      bootstrapServers: this.addresses.map(parseAddress),
    };
    const ports = { clock: realTimers(parts.testClock, parts.clock), random: systemRandom };
    this.#link = new ClusterLink(new Cluster(config, ports, ({ host, port }) => this.#connect(`${host}:${port}`)));
  }

  /** `host:port` of each broker, for the kafkajs `brokers` option. */
  get addresses(): string[] {
    return this.brokers.map(({ address }) => address);
  }

  /** All addresses as a comma-separated string, for `bootstrap.servers`. */
  get bootstrapServers(): string {
    return this.addresses.join(',');
  }

  /** `httpUrl` of the first running broker. Throws if HTTP is not enabled. */
  get httpUrl(): string {
    return this.#firstRunning.httpUrl;
  }

  /** `schemaRegistryUrl` of the first running broker. Throws if the schema registry is not enabled. */
  get schemaRegistryUrl(): string {
    return this.#firstRunning.schemaRegistryUrl;
  }

  get #firstRunning(): ClusterNode {
    const { nodes } = this.#parts;
    return nodes.find((node) => this.#isReachable(node)) ?? nodes[0]!;
  }

  /** @internal */
  protected runningBroker(): Broker {
    return this.#firstRunning.broker;
  }

  /** @internal */
  protected runningBrokers(): Broker[] {
    return this.#parts.nodes.filter(({ isRunning }) => isRunning).map(({ broker }) => broker);
  }

  /** @internal */
  protected openLink(): EmbeddedLink {
    this.#lifetime.expectOpen();
    return this.#link;
  }

  /**
   * @internal Opens a client that connects through the client ports, so killing or isolating a broker affects it like
   * any other client.
   */
  protected openClient(clientId: string): { readonly cluster: Cluster; close(): void } {
    const { config, ports } = this.#link.cluster;
    const cluster = new Cluster({ ...config, clientId }, { ...ports, clock: this.brokerClock });
    return { cluster, close: () => cluster.close() };
  }

  /** @internal */
  protected onChange(callback: () => void): () => void {
    const { watchers } = this.#parts;
    watchers.add(callback);
    return () => void watchers.delete(callback);
  }

  /** Resolves to the running leader of a partition. Waits for an election if there is none. */
  leaderOf(topic: string, partition = 0, options?: number | WaitOptions): Promise<ClusterBroker> {
    return this.waitFor(() => {
      const found = this.#image().topicsByName.get(topic)?.partitions.get(partition);
      if (found === undefined) throw new Error(`there is no partition ${partitionName({ topic, partition })}`);
      return this.#reachable(found.leader, `the leader of ${partitionName({ topic, partition })}`);
    }, options);
  }

  /** Resolves to the running broker that is the active controller. Waits for an election if there is none. */
  activeController(options?: number | WaitOptions): Promise<ClusterBroker> {
    return this.#activeNode(options);
  }

  /**
   * Kills a broker, like `kill -9`: its connections drop, its port refuses new ones, and other brokers are not
   * notified. Its disk is kept for the next `start`.
   */
  async kill(which: BrokerRef): Promise<void> {
    await this.#node(which).kill();
  }

  /** Shuts down a broker gracefully: leadership of its partitions moves to other brokers first. */
  stop(which: BrokerRef): Promise<void> {
    return this.#node(which).stop();
  }

  /** Starts a broker that was killed or stopped, reusing its disk and port. Resolves when the broker is ready. */
  async start(which: BrokerRef): Promise<void> {
    await this.#node(which).start();
  }

  /** Shuts down a broker gracefully and restarts it. */
  async restart(which: BrokerRef): Promise<void> {
    await this.stop(which);
    await this.start(which);
  }

  /** Cuts a broker off from the other brokers. Connections stay open, but requests get no response until `heal`. */
  isolate(which: BrokerRef, options: IsolateOptions = {}): void {
    rejectUnknown('isolate', options, ['fromClients']);
    const node = this.#node(which);
    const { links } = this.#parts.network;
    this.#isolated.add(node);
    this.#wasIsolatedSinceReset = true;
    for (const { name } of this.#parts.nodes) if (name !== node.name) links.cut(node.name, name);
    if (options.fromClients === true) links.cut(node.name, CLIENTS);
    node.disconnect();
    this.#parts.changed();
  }

  /**
   * Reconnects an isolated broker, or all isolated brokers if none is given. Resolves once all connected brokers have
   * the same metadata. Until then, a former leader could serve stale messages to clients.
   */
  async heal(which?: BrokerRef): Promise<void> {
    const { links } = this.#parts.network;
    for (const node of which === undefined ? [...this.#isolated] : [this.#node(which)]) {
      this.#isolated.delete(node);
      links.mend(node.name, CLIENTS);
      for (const other of this.#parts.nodes) if (!this.#isolated.has(other)) links.mend(node.name, other.name);
    }
    if (this.#parts.nodes.some((node) => this.#isReachable(node))) await this.#awaitMetadataSync();
  }

  /** Resolves once all reachable brokers have caught up to the latest metadata offset. */
  async #awaitMetadataSync(): Promise<void> {
    const { offset } = this.#image();
    await this.waitFor(
      () => this.#parts.nodes.every((node) => !this.#isReachable(node) || node.broker.appliedMetadataOffset >= offset),
      START_TIMEOUT_MS,
    );
  }

  /** Resolves once all brokers are running and see each other as unfenced. */
  async #complete(): Promise<void> {
    await this.waitFor(() => this.#parts.nodes.every((node) => this.#knowsAll(node)), START_TIMEOUT_MS);
  }

  #knowsAll(node: ClusterNode): boolean {
    if (!node.isRunning) return false;
    const known = imageOf(node).brokers;
    return this.#parts.nodes.every(({ nodeId }) => known.get(nodeId)?.fenced === false);
  }

  /**
   * Removes everything that clients have created, and recreates the `topics` and `init` of `startCluster`. Starts any
   * stopped brokers, heals the network, removes faults and returns the clock to real time. Connected consumers are
   * handled as in `EmbeddedBroker.reset`. Concurrent resets are serialized. After resetting, rejects if
   * `faults.verify()` would have thrown.
   */
  reset(): Promise<void> {
    return this.#lifetime.reset(() => this.#parts.faults.expectations.verifyAfter(() => this.#reset()));
  }

  async #reset(): Promise<void> {
    const { nodes, faults, consumers, testClock } = this.#parts;
    this.forgetContent();
    for (const each of [faults, ...nodes.map((node) => node.faults)]) each.abandon();
    await testClock.rewind();
    await this.heal();
    await Promise.all(nodes.map((node) => node.start()));
    if (this.#wasIsolatedSinceReset) await this.#renewSessions();
    await this.#complete();
    await Promise.all(nodes.map((node) => node.resetHttp()));
    let before: MetadataImage;
    await consumers.reset(this.#link, {
      wipe: () => {
        before = this.#image();
        return this.#wipe();
      },
      recreated: async () => {
        await (await this.#activeNode(START_TIMEOUT_MS)).broker.restoreLeaderEpochs(before);
        await this.#awaitMetadataSync();
      },
      seed: async () => {
        await this.#applyInit(await this.#activeNode(START_TIMEOUT_MS));
        this.forgetDiagnostics();
      },
    });
  }

  async #wipe(): Promise<void> {
    const { earlierTopics, topics, init } = this.#parts;
    const active = await this.#activeNode(START_TIMEOUT_MS);
    for (const broker of this.runningBrokers()) broker.beforeReset();
    // Create the topics in the same event loop iteration as the reset, before another client can auto-create them with a
    // different partition count.
    const [gone] = await Promise.all([
      active.broker.reset(),
      active.runInit(init, 'createTopics'),
      createMissingTopics(this.#link, topics),
    ]);
    earlierTopics.add(gone);
    // Wait until all brokers have the new metadata. Otherwise a broker could still report the records of a deleted
    // topic, and the init state's records would not be written.
    await this.#awaitMetadataSync();
  }

  async #applyInit(node: ClusterNode): Promise<void> {
    if (this.#parts.init === undefined) return;
    await node.runInit(this.#parts.init, 'apply');
    await this.#awaitMetadataSync();
  }

  /**
   * Renews every broker's session with the controller. After a broker was isolated, the controller may still hold
   * reports of unreachable leaders, or a session that is about to expire. Either would cause a failover in the next
   * test.
   */
  async #renewSessions(): Promise<void> {
    await Promise.all(
      this.#parts.nodes.map((node) => this.waitFor(() => node.broker.renewSession(), START_TIMEOUT_MS)),
    );
    await this.#awaitMetadataSync();
    this.#wasIsolatedSinceReset = false;
  }

  /** Kills all brokers immediately. Idempotent. The first call then rejects if `faults.verify()` would have thrown. */
  close(): Promise<void> {
    return this.#parts.faults.expectations.verifyAfter(() => this.#lifetime.close(() => this.#close()));
  }

  async #close(): Promise<void> {
    const { nodes, faults, consumers } = this.#parts;
    this.forgetContent();
    consumers.close();
    for (const each of [faults, ...nodes.map((node) => node.faults)]) each.abandon();
    this.#link.cluster.close();
    await Promise.all(nodes.map((node) => node.kill()));
  }

  #node(which: BrokerRef): ClusterNode {
    const id = typeof which === 'number' ? which : which.nodeId;
    const node = this.#parts.nodes.find(({ nodeId }) => nodeId === id);
    if (node !== undefined) return node;
    const ids = this.brokers.map(({ nodeId }) => nodeId).join(', ');
    throw new RangeError(`there is no broker ${id}; the cluster's broker IDs are ${ids}`);
  }

  #activeNode(options: number | WaitOptions | undefined): Promise<ClusterNode> {
    return this.waitFor(() => this.#reachable(this.#image().controllerId, 'the active controller'), options);
  }

  #reachable(nodeId: number, role: string): ClusterNode {
    if (nodeId < 0) throw new Error(`no broker is ${role}`);
    const node = this.#node(nodeId);
    if (this.#isReachable(node)) return node;
    throw new Error(`broker ${nodeId} is ${role} but cannot be reached`);
  }

  #isReachable(node: ClusterNode): boolean {
    return node.isRunning && !this.#isolated.has(node);
  }

  /** The latest metadata image among the reachable brokers. */
  #image(): MetadataImage {
    const images = this.#parts.nodes.filter((node) => this.#isReachable(node)).map(imageOf);
    const [newest] = images.sort((a, b) => b.offset - a.offset);
    if (newest === undefined) throw new Error('no broker can be reached');
    return newest;
  }

  /** Connects the built-in client to a broker. Rejects if the broker is isolated, because it might never respond. */
  async #connect(address: string): Promise<BrokerLink> {
    const node = this.#parts.nodes.find((each) => each.address === address);
    if (node !== undefined && !this.#isolated.has(node)) return node.connect();
    throw new ConnectionError(`${address} cannot be reached`);
  }
}

/**
 * Returns a clock that reports the wall-clock time of `testClock` but runs its timers on `real`, so that `advance` does
 * not affect them.
 */
function realTimers(testClock: Clock, real: Clock): Clock {
  return {
    now: () => testClock.now(),
    monotonic: () => real.monotonic(),
    after: (delayMs, callback, kind) => real.after(delayMs, callback, kind),
    nextIteration: (callback) => real.nextIteration(callback),
  };
}

function imageOf({ broker }: ClusterNode): MetadataImage {
  return broker.credentials.image();
}
