import type { MetadataImage } from '../../broker/metadata/image/image.ts';
import { clientConfig, parseAddress } from '../../client/client-config.ts';
import { Cluster } from '../../client/cluster.ts';
import type { BrokerLink } from '../../client/connection-pool.ts';
import type { NewTopic } from '../../client/topics.ts';
import { refuseUnknown } from '../../common/collections/refuse-unknown.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { EmbeddedClient } from '../embedded-client.ts';
import { Lifetime } from '../lifetime.ts';
import type { EmbeddedLink } from '../link.ts';
import { createMissingTopics } from '../start-topics.ts';
import { ClusterLink } from './cluster-link.ts';
import { CLIENTS } from './cluster-network.ts';
import { type ClusterBroker, type ClusterNode, type ClusterParts, OWN_CLIENT_ID } from './cluster-node.ts';

/** How long the cluster's own client repeats a request. */
const TIMEOUT_MS = 30_000;
/** The pause before it does. No load of many clients has to be spread in a test. */
const RETRY_MS = 50;
/** A busy machine may need as long for the start. */
const START_TIMEOUT_MS = 30_000;

/**
 * Options of `cluster.isolate`.
 * @example cluster.isolate(1, { fromClients: true });
 */
export interface IsolateOptions {
  /** Whether clients cannot reach the broker either. Default: false. */
  readonly fromClients?: boolean;
}

/** A broker of the cluster, or its id. */
type Which = number | Pick<ClusterBroker, 'nodeId'>;

export interface EmbeddedClusterParts extends ClusterParts {
  readonly nodes: readonly ClusterNode[];
  /** Created at the start and after each reset. */
  readonly topics: readonly NewTopic[];
  /** The callbacks of `ClusterParts.changed`. */
  readonly watchers: Set<() => void>;
}

/**
 * A cluster in this process, with its own client. Created by `startCluster`, and stopped with `close` or `await using`.
 * Brokers are named by their id, or by the object from `brokers` or `leaderOf`.
 * @example await cluster.kill(await cluster.leaderOf('orders'));
 */
export class EmbeddedCluster extends EmbeddedClient implements AsyncDisposable {
  readonly brokers: readonly ClusterBroker[];
  /** Faults of all brokers together. With `count: 1`, one request to any of them is affected. */
  readonly faults: ClusterBroker['faults'];
  /** @internal */
  protected readonly brokerClock: Clock;
  /** @internal */
  protected readonly wallClock: Clock;
  readonly #parts: EmbeddedClusterParts;
  readonly #link: ClusterLink;
  /** Isolated brokers. */
  readonly #isolated = new Set<ClusterNode>();
  /** A field, because the symbol may not exist yet when the class is defined. */
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.close();
  readonly #lifetime = new Lifetime('cluster');

  /** @internal Resolves when the brokers know each other and the topics exist. */
  static async of(parts: EmbeddedClusterParts): Promise<EmbeddedCluster> {
    const cluster = new EmbeddedCluster(parts);
    await cluster.#complete();
    await createMissingTopics(cluster.#link, parts.topics);
    return cluster;
  }

  private constructor(parts: EmbeddedClusterParts) {
    super('samsa-embedded', parts.nodes[0]!.broker.settings);
    this.#parts = parts;
    this.brokers = parts.nodes;
    this.faults = parts.faults;
    this.brokerClock = parts.clock;
    // So that `leaderOf` outlasts a failover, however slow the machine is.
    this.wallClock = parts.nodeClock;
    const config = {
      ...clientConfig(new Map(), () => ''),
      clientId: OWN_CLIENT_ID,
      apiTimeoutMs: TIMEOUT_MS,
      retryBackoffMaxMs: RETRY_MS,
      bootstrapServers: this.addresses.map(parseAddress),
    };
    const ports = { clock: parts.clock, random: systemRandom };
    this.#link = new ClusterLink(new Cluster(config, ports, ({ host, port }) => this.#connect(`${host}:${port}`)));
  }

  /** `host:port` of each broker, as `brokers` of kafkajs. */
  get addresses(): string[] {
    return this.brokers.map(({ address }) => address);
  }

  /** All addresses in one string, as `bootstrap.servers` of most clients. */
  get bootstrapServers(): string {
    return this.addresses.join(',');
  }

  /** @internal */
  protected openLink(): EmbeddedLink {
    this.#lifetime.expectOpen();
    return this.#link;
  }

  /** @internal It uses the ports for clients, so kills and isolations affect it as any other. */
  protected openClient(clientId: string): { readonly cluster: Cluster; close(): void } {
    const { config, ports } = this.#link.cluster;
    const cluster = new Cluster({ ...config, clientId }, ports);
    return { cluster, close: () => cluster.close() };
  }

  /** @internal */
  protected onChange(callback: () => void): () => void {
    const { watchers } = this.#parts;
    watchers.add(callback);
    return () => void watchers.delete(callback);
  }

  /** The running broker that leads a partition. Waits for an election if there is none. */
  leaderOf(topic: string, partition = 0): Promise<ClusterBroker> {
    return this.waitFor(() => {
      const found = this.#image().topicsByName.get(topic)?.partitions.get(partition);
      if (found === undefined) throw new Error(`there is no partition ${topic}-${partition}`);
      return this.#reachable(found.leader, `the leader of ${topic}-${partition}`);
    });
  }

  /** The running broker whose controller is active. Waits for an election if there is none. */
  activeController(): Promise<ClusterBroker> {
    return this.#activeNode();
  }

  /**
   * Kills a broker, like `kill -9`: its connections break, its port refuses new ones, and no other broker is told. Its disk
   * stays for the next `start`.
   */
  async kill(which: Which): Promise<void> {
    await this.#node(which).kill();
  }

  /** Stops a broker in order: others take over its partitions first. */
  stop(which: Which): Promise<void> {
    return this.#node(which).stop();
  }

  /** Starts a broker that was killed or stopped, with its disk and its port. Resolves when it answers. */
  async start(which: Which): Promise<void> {
    await this.#node(which).start();
  }

  /** Stops a broker in order and starts it again. */
  async restart(which: Which): Promise<void> {
    await this.stop(which);
    await this.start(which);
  }

  /**
   * Cuts a broker off from the others. Nothing is closed or refused: what they send each other is not answered until
   * `heal`.
   */
  isolate(which: Which, options: IsolateOptions = {}): void {
    refuseUnknown('isolate', options, ['fromClients']);
    const node = this.#node(which);
    const { links } = this.#parts.network;
    this.#isolated.add(node);
    for (const { name } of this.#parts.nodes) if (name !== node.name) links.cut(node.name, name);
    if (options.fromClients === true) links.cut(node.name, CLIENTS);
    node.disconnect();
    this.#parts.changed();
  }

  /**
   * Connects an isolated broker again, by default all of them. Resolves when all connected brokers know the same metadata.
   * Before that, an old leader would answer clients with its old messages.
   */
  async heal(which?: Which): Promise<void> {
    const { links } = this.#parts.network;
    for (const node of which === undefined ? [...this.#isolated] : [this.#node(which)]) {
      this.#isolated.delete(node);
      links.mend(node.name, CLIENTS);
      for (const other of this.#parts.nodes) if (!this.#isolated.has(other)) links.mend(node.name, other.name);
    }
    await this.#agree();
  }

  /** Resolves when all brokers that can be reached know what any of them knows now. */
  async #agree(): Promise<void> {
    const { offset } = this.#image();
    await this.waitFor(
      () => this.#parts.nodes.every((node) => !this.#isReachable(node) || imageOf(node).offset >= offset),
      START_TIMEOUT_MS,
    );
  }

  /** Resolves when all brokers run and know each other. */
  async #complete(): Promise<void> {
    await this.waitFor(() => this.#parts.nodes.every((node) => this.#knowsAll(node)), START_TIMEOUT_MS);
  }

  #knowsAll(node: ClusterNode): boolean {
    if (!node.isRunning) return false;
    const known = imageOf(node).brokers;
    return this.#parts.nodes.every(({ nodeId }) => known.get(nodeId)?.fenced === false);
  }

  /**
   * Removes everything that clients have created, and creates the `topics` of `startCluster` again. Starts all brokers that do
   * not run, heals the network and removes faults. Simultaneous resets run one after another.
   */
  reset(): Promise<void> {
    return this.#lifetime.reset(() => this.#reset());
  }

  async #reset(): Promise<void> {
    const { nodes, faults, earlierTopics, topics } = this.#parts;
    this.forgetContent();
    for (const each of [faults, ...nodes.map((node) => node.faults)]) each.abandon();
    await this.heal();
    await Promise.all(nodes.map((node) => node.start()));
    await this.#complete();
    const active = await this.#activeNode();
    // Create the topics in the same turn of the event loop. Otherwise another client could create them first, with
    // another number of partitions.
    const [gone] = await Promise.all([active.broker.reset(), createMissingTopics(this.#link, topics)]);
    earlierTopics.add(gone);
    await this.#agree();
  }

  /** Ends all brokers at once. May be called repeatedly. */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    const { nodes, faults } = this.#parts;
    this.forgetContent();
    for (const each of [faults, ...nodes.map((node) => node.faults)]) each.abandon();
    this.#link.cluster.close();
    await Promise.all(nodes.map((node) => node.kill()));
  }

  #node(which: Which): ClusterNode {
    const id = typeof which === 'number' ? which : which.nodeId;
    const node = this.#parts.nodes.find(({ nodeId }) => nodeId === id);
    if (node !== undefined) return node;
    const ids = this.brokers.map(({ nodeId }) => nodeId).join(', ');
    throw new RangeError(`there is no broker ${id}; the cluster has ${ids}`);
  }

  #activeNode(): Promise<ClusterNode> {
    return this.waitFor(() => this.#reachable(this.#image().controllerId, 'the active controller'));
  }

  #reachable(nodeId: number, role: string): ClusterNode {
    if (nodeId < 0) throw new Error(`there is no broker that is ${role}`);
    const node = this.#node(nodeId);
    if (this.#isReachable(node)) return node;
    throw new Error(`broker ${nodeId} is ${role}, and cannot be reached`);
  }

  #isReachable(node: ClusterNode): boolean {
    return node.isRunning && !this.#isolated.has(node);
  }

  /** The newest metadata of the brokers that can be reached. */
  #image(): MetadataImage {
    const images = this.#parts.nodes.filter((node) => this.#isReachable(node)).map(imageOf);
    const [newest] = images.sort((a, b) => b.offset - a.offset);
    if (newest === undefined) throw new Error('no broker can be reached');
    return newest;
  }

  /** The own client does not use isolated brokers. It would have to wait for their answers. */
  async #connect(address: string): Promise<BrokerLink> {
    const node = this.#parts.nodes.find((each) => each.address === address);
    if (node !== undefined && !this.#isolated.has(node)) return node.connect();
    throw new ConnectionError(`${address} cannot be reached`);
  }
}

function imageOf({ broker }: ClusterNode): MetadataImage {
  return broker.credentials.image();
}
