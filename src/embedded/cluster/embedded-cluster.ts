import { partitionName } from '../../../protocol/topic-partition.ts';
import { Cluster } from '../../client/cluster.ts';
import { clientConfig, parseAddress } from '../../client/connection/client-config.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { type Clock, SystemClock } from '../../common/platform/clock.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { EmbeddedTarget } from '../embedded-target.ts';
import type { Faults } from '../faults/faults.ts';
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
 * Options of `cluster.kill`.
 * @example await cluster.kill(1, { wait: false });
 */
export interface KillOptions {
  /** Whether to wait until the other brokers have taken over. Default: true. */
  readonly wait?: boolean;
}

/**
 * Options of `cluster.isolate`.
 * @example await cluster.isolate(1, { fromClients: true });
 */
export interface IsolateOptions extends KillOptions {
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
    return this.#reachableNodes().map(({ launched }) => launched);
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
   * notified. Its disk is kept for the next `start`. Resolves once the others have taken over, if they have a quorum.
   * Rejects if the broker is not running.
   */
  async kill(which: BrokerRef, options: KillOptions = {}): Promise<void> {
    const { wait = true } = readOptions('kill', options, { wait: booleanOf });
    const node = this.#node(which);
    if (!node.hasProcess) throw codedError('NO_EFFECT', `cannot kill broker ${node.nodeId}: it is not running`);
    await node.kill();
    if (wait) await this.#failover(node);
  }

  #failover(lost: ClusterNode): Promise<void> {
    return this.takeEffect(`fail over from broker ${lost.nodeId}`, async () => {
      const isBack = lost.hasProcess && !this.#isolated.has(lost);
      if (isBack || !this.#hasQuorum()) return undefined;
      const unaware = this.#reachableNodes().find(({ broker }) => {
        const { brokers, controllerId, offset } = broker.credentials.image();
        const isLive = brokers.get(lost.nodeId)?.fenced === false || controllerId === lost.nodeId;
        return isLive || broker.appliedMetadataOffset < offset;
      });
      return unaware && `broker ${unaware.nodeId} has not noticed that it is gone`;
    });
  }

  #reachableNodes(): ClusterNode[] {
    return this.#nodes.filter((node) => node.isRunning && !this.#isolated.has(node));
  }

  #hasQuorum(): boolean {
    const { controllers } = this.#parts;
    return this.#reachableNodes().filter(({ nodeId }) => controllers.includes(nodeId)).length > controllers.length / 2;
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

  /**
   * Cuts a broker off from the other brokers at once. Connections stay open, but requests get no response until `heal`.
   * Resolves once the others have taken over, if they have a quorum.
   */
  isolate(which: BrokerRef, options: IsolateOptions = {}): Promise<void> {
    const { fromClients, wait = true } = readOptions('isolate', options, { fromClients: booleanOf, wait: booleanOf });
    const node = this.#node(which);
    const { links } = this.#parts.network;
    this.#isolated.add(node);
    this.#wasIsolatedSinceReset = true;
    for (const { name } of this.#nodes) if (name !== node.name) links.cut(node.name, name);
    if (fromClients) links.cut(node.name, CLIENTS);
    node.disconnect();
    this.#parts.changed();
    return wait ? this.#failover(node) : Promise.resolve();
  }

  /**
   * Reconnects an isolated broker, or all isolated brokers if none is given. Resolves once all connected brokers have
   * the same metadata and, if they have a quorum, the reconnected replicas are in sync again. Rejects if the given broker
   * is not isolated.
   */
  async heal(which?: BrokerRef): Promise<void> {
    const nodes = which === undefined ? [...this.#isolated] : [this.#node(which)];
    const connected = nodes.find((node) => !this.#isolated.has(node));
    if (connected) throw codedError('NO_EFFECT', `cannot heal broker ${connected.nodeId}: it is not isolated`);

    await this.#reconnect(nodes);
    for (const node of nodes) await this.takeEffect(`heal broker ${node.nodeId}`, () => this.#whyNotBack(node));
    if (this.reachable().length > 0) await this.syncMetadata();
  }

  async #reconnect(nodes: readonly ClusterNode[]): Promise<void> {
    const { links } = this.#parts.network;
    for (const node of nodes) {
      this.#isolated.delete(node);
      links.mend(node.name, CLIENTS);
      for (const other of this.#nodes) if (!this.#isolated.has(other)) links.mend(node.name, other.name);
    }
    if (this.reachable().length > 0) await this.syncMetadata();
  }

  async #whyNotBack(node: ClusterNode): Promise<string | undefined> {
    if (!this.#reachableNodes().includes(node) || !this.#hasQuorum()) return undefined;
    // A session that has almost run out would otherwise expire after the call.
    await node.broker.renewSession();
    await this.syncMetadata();

    const { brokers, topicsByName } = node.broker.credentials.image();
    if (brokers.get(node.nodeId)?.fenced !== false) return 'it is still fenced';
    const leaders = this.#reachableNodes().map(({ nodeId }) => nodeId);
    for (const { name: topic, partitions } of topicsByName.values()) {
      for (const { partition, leader, replicas, isr } of partitions.values()) {
        const isBehind = leaders.includes(leader) && replicas.includes(node.nodeId) && !isr.includes(node.nodeId);
        if (isBehind) return `its replica of ${partitionName({ topic, partition })} is not in sync`;
      }
    }
    return undefined;
  }

  /** @internal */
  protected async recover(): Promise<void> {
    await this.#reconnect([...this.#isolated]);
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
  protected override faultScopes(): Faults[] {
    return [...super.faultScopes(), ...this.#nodes.map(({ faults }) => faults)];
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
