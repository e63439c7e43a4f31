import { Cluster } from '../../client/cluster.ts';
import { clientConfig, parseAddress } from '../../client/connection/client-config.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { type Clock, SystemClock } from '../../common/platform/clock.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { EmbeddedTarget } from '../embedded-target.ts';
import type { LaunchedBroker } from '../launch.ts';
import { OWN_CLIENT_ID } from '../link.ts';
import { booleanOf, readOptions } from '../read-options.ts';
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

/**
 * An in-process cluster with a built-in client. Created by `startCluster`, and stopped with `close` or `await using`.
 * Methods accept a broker ID, or an object from `brokers` or `leaderOf`.
 * @example await cluster.kill(await cluster.leaderOf('orders'));
 */
export class EmbeddedCluster extends EmbeddedTarget {
  readonly brokers: readonly ClusterBroker[];
  /** @internal */
  protected readonly link: ClusterLink;
  readonly #parts: ClusterParts;
  readonly #nodes: readonly ClusterNode[];
  readonly #isolated = new Set<ClusterNode>();
  #wasIsolatedSinceReset = false;

  /** @internal */
  constructor(parts: ClusterParts, nodes: readonly ClusterNode[]) {
    super('cluster', parts, nodes[0]!.launched, 'samsa-embedded');
    this.#parts = parts;
    this.#nodes = nodes;
    this.brokers = nodes;
    const config = {
      ...clientConfig(new Map(), () => ''),
      clientId: OWN_CLIENT_ID,
      apiTimeoutMs: TIMEOUT_MS,
      retryBackoffMaxMs: RETRY_MS,
      bootstrapServers: this.addresses.map(parseAddress),
    };
    const ports = { clock: realTimers(parts.clock, new SystemClock()), random: systemRandom };
    this.link = new ClusterLink(new Cluster(config, ports, ({ host, port }) => this.#connect(`${host}:${port}`)));
  }

  /** @internal */
  protected running(): LaunchedBroker[] {
    return this.#nodes.filter(({ isRunning }) => isRunning).map(({ launched }) => launched);
  }

  /** @internal */
  protected override reachable(): LaunchedBroker[] {
    return this.#nodes.filter((node) => node.isRunning && !this.#isolated.has(node)).map(({ launched }) => launched);
  }

  /**
   * @internal Opens a client that connects through the client ports, so killing or isolating a broker affects it like
   * any other client.
   */
  protected openClient(clientId: string): { readonly cluster: Cluster; close(): void } {
    const { config, ports } = this.link.cluster;
    const cluster = new Cluster({ ...config, clientId }, { ...ports, clock: this.#parts.clock });
    return { cluster, close: () => cluster.close() };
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
    const { fromClients } = readOptions('isolate', options, { fromClients: booleanOf });
    const node = this.#node(which);
    const { links } = this.#parts.network;
    this.#isolated.add(node);
    this.#wasIsolatedSinceReset = true;
    for (const { name } of this.#nodes) if (name !== node.name) links.cut(node.name, name);
    if (fromClients) links.cut(node.name, CLIENTS);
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
      for (const other of this.#nodes) if (!this.#isolated.has(other)) links.mend(node.name, other.name);
    }
    if (this.reachable().length > 0) await this.syncMetadata();
  }

  /** @internal */
  protected async recover(): Promise<void> {
    await this.heal();
    await Promise.all(this.#nodes.map((node) => node.start()));
    if (this.#wasIsolatedSinceReset) await this.#renewSessions();
    await this.settle(() => this.#nodes.every((node) => this.#knowsAll(node)));
  }

  #knowsAll(node: ClusterNode): boolean {
    const known = node.broker.credentials.image().brokers;
    return this.#nodes.every(({ nodeId }) => known.get(nodeId)?.fenced === false);
  }

  /**
   * Renews every broker's session with the controller. After a broker was isolated, the controller may still hold
   * reports of unreachable leaders, or a session that is about to expire. Either would cause a failover in the next
   * test.
   */
  async #renewSessions(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => this.settle(() => node.broker.renewSession())));
    await this.syncMetadata();
    this.#wasIsolatedSinceReset = false;
  }

  /** @internal */
  protected override abandonFaults(): void {
    super.abandonFaults();
    for (const { faults } of this.#nodes) faults.abandon();
  }

  /** @internal */
  protected async shutDown(): Promise<void> {
    this.link.cluster.close();
    await Promise.all(this.#nodes.map((node) => node.kill()));
  }

  #node(which: BrokerRef): ClusterNode {
    const id = typeof which === 'number' ? which : which.nodeId;
    const node = this.#nodes.find(({ nodeId }) => nodeId === id);
    if (node !== undefined) return node;
    const ids = this.brokers.map(({ nodeId }) => nodeId).join(', ');
    throw codedError('OUT_OF_RANGE', `there is no broker ${id}; the cluster's broker IDs are ${ids}`);
  }

  /** Connects the built-in client to a broker. Rejects if the broker is isolated, because it might never respond. */
  async #connect(address: string): Promise<BrokerLink> {
    const node = this.#nodes.find((each) => each.address === address);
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
