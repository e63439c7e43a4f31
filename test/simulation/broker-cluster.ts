/**
 * A cluster of complete brokers that run on simulated machines. Some of the brokers are also controllers, and the
 * clients run on a separate machine.
 */

import { setImmediate } from 'node:timers/promises';
import type { BrokerConfig } from '../../src/broker/config/broker-config.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { formatDirectories } from '../../src/broker/metadata/directories/format.ts';
import type { MetadataImage } from '../../src/broker/metadata/image/image.ts';
import { NEW_CLUSTER_VERSION } from '../../src/broker/metadata/releases.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { Tier } from '../../src/broker/tier/tier.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import type { MetricFamily } from '../../src/common/metrics/metric-family.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { type Logger, silentLogger } from '../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../src/common/platform/random.ts';
import type { SimulatedMachine } from '../../src/common/platform/simulation/simulated-machine.ts';
import { InlineExecutor } from '../../src/common/platform/workers/executor.ts';
import * as api from '../support/apis.ts';
import { CLUSTER_ID, LISTENER, voter } from '../support/quorum-node.ts';
import { SimulatedStore } from '../support/simulated-store.ts';
import { VirtualTime } from '../support/virtual-time.ts';
import { World } from './world.ts';

/** The machine that runs the clients. */
export const CLIENT = 'client';
export const SOON_MS = 30_000;
const PORT = 9092;
const CONTROLLER_PORT = 9093;
export const LOG_DIR = '/data';
/** The settings of brokers that do not flush, for tests of what a power failure then does. */
export const UNFLUSHED = { 'samsa.durable': 'false' } as const;

/** Brokers are durable, except for every fourth seed, in which a simulation must cope with lost records. */
export function durabilityOf(seed: number): Readonly<Record<string, string>> {
  return seed % 4 === 0 ? UNFLUSHED : {};
}

export interface Node {
  readonly id: number;
  readonly machine: SimulatedMachine;
  readonly broker: Broker;
}

export class BrokerCluster extends World {
  /** The remote store for brokers that set `samsa.remote.storage`. */
  readonly store = new SimulatedStore(this.random);
  protected readonly logger: Logger = silentLogger;
  /** The disk capacity of machines that boot from now on. Default: unlimited. */
  diskBytes: number | undefined;
  /** The nodes that `restart` is shutting down. They may still respond to requests. */
  readonly stopping = new Set<Node>();
  readonly #nodes = new Map<SimulatedMachine, Node>();
  #client: Cluster | undefined;

  /**
   * Starts broker `id` on machine `node<id>` for each of `ids`. Resolves when all are serving and known to each other.
   * @param voters the controller IDs
   * @param settings additional settings for all brokers
   * @param disks disks from an earlier cluster of these nodes, by ID. Default: freshly formatted disks
   */
  async boot(
    ids: readonly number[],
    voters: readonly number[] = ids,
    settings: Readonly<Record<string, string>> = {},
    disks?: ReadonlyMap<number, MemoryFileSystem>,
  ): Promise<void> {
    for (const id of ids) {
      const disk = disks?.get(id) ?? (await formattedDisk(id, voters, (settings['log.dirs'] ?? LOG_DIR).split(',')));
      const machine = this.add(
        `node${id}`,
        async (ports) => {
          const broker = await Broker.start({
            ...ports,
            config: nodeConfig(id, voters, { ...settings, ...this.laterSettings }),
            makeTier: (options) => Tier.open({ ...options, store: this.store.connect(ports.clock) }),
            executor: new InlineExecutor(ports),
            logger: this.logger,
            onFatal: (failure) => this.nodeFailed(machine, failure),
          }).catch((failure) => this.nodeFailed(machine, failure));
          if (broker === undefined) return;
          const node = { id, machine, broker };
          this.#nodes.set(machine, node);
          this.tell(`${machine.name} serves`);
          this.nodeServes(node);
        },
        disk,
      );
      if (this.diskBytes !== undefined) machine.disk.capacityBytes = this.diskBytes;
    }
    await this.until('all brokers serve', () => this.allKnow(ids), SOON_MS);
  }

  /** Settings that the brokers get from their next start on. */
  laterSettings: Readonly<Record<string, string>> = {};

  /** Called when a broker fails to start or hits a fatal error. */
  protected nodeFailed(_machine: SimulatedMachine, failure: unknown): void {
    this.fail(failure);
  }

  protected nodeServes(_node: Node): void {}

  /** Shuts a broker down gracefully and restarts it after a delay. */
  restart(node: Node): void {
    const { machine, broker } = node;
    if (this.#nodes.get(machine) !== node) return;
    this.tell(`${machine.name} stops`);
    this.#nodes.delete(machine);
    this.stopping.add(node);
    broker.stop().then(
      () =>
        this.time.nextIteration(() => {
          this.stopping.delete(node);
          machine.kill();
          this.startLater(machine);
        }),
      (failure) => this.nodeFailed(machine, failure),
    );
  }

  override start(machine: SimulatedMachine): void {
    if (!machine.isRunning) this.#nodes.delete(machine);
    super.start(machine);
  }

  /** The nodes that are currently serving. */
  get nodes(): Node[] {
    return this.machines.flatMap((machine) => (machine.isRunning ? (this.#nodes.get(machine) ?? []) : []));
  }

  /** Returns true if every running machine is serving and sees exactly the given brokers as unfenced. */
  allKnow(liveBrokers: readonly number[]): boolean {
    const running = this.machines.filter(({ isRunning }) => isRunning).length;
    return this.nodes.length === running && this.nodes.every((node) => unfenced(imageOf(node)) === liveBrokers.join());
  }

  /** Returns true if a serving node has a topic of this name with another ID. */
  knowsOtherTopic(name: string, topicId: string): boolean {
    return this.nodes.some((node) => (imageOf(node).topicsByName.get(name)?.id ?? topicId) !== topicId);
  }

  /** The active controller, according to the most up-to-date node. */
  get controller(): Node | undefined {
    const [newest] = this.nodes.map(imageOf).sort((a, b) => b.offset - a.offset);
    return this.nodes.find(({ id }) => id === newest?.controllerId);
  }

  /** @param properties client properties, as in the Java client */
  newClient(properties: Readonly<Record<string, string>> = {}): Cluster {
    const servers = this.machines.map(({ name }) => `${name}:${PORT}`).join();
    return new Cluster(
      clientConfig(new Map(Object.entries({ 'bootstrap.servers': servers, ...properties })), () => ''),
      { clock: this.time, random: this.random, network: this.network.host(CLIENT) },
    );
  }

  /** Creates a topic through the given broker. */
  async createTopic(
    by: Node,
    name: string,
    replicationFactor: number,
    configs: Readonly<Record<string, string>> = {},
    numPartitions = 3,
  ) {
    this.#client ??= this.newClient();
    const broker = await this.#client.at({ host: by.machine.name, port: PORT });
    const topic = { name, numPartitions, replicationFactor };
    const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
    return (await broker.send(api.createTopics, { topics: [{ ...topic, configs: entries }] })).topics[0]!;
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return this.time.finish(work, SOON_MS);
  }

  /** The sum of a metric over all brokers and topics. */
  async metric(name: string): Promise<number> {
    // Brokers import this module lazily, in real time. Load it first, so that no virtual time passes meanwhile.
    await import('../../src/broker/metrics/broker-metrics.ts');
    let families: MetricFamily[] | undefined;
    Promise.all(this.nodes.map(({ broker }) => broker.metrics())).then(
      (all) => {
        families = all.flat();
      },
      (failure) => this.fail(failure),
    );
    // Measuring free disk space takes virtual time.
    while (families === undefined) {
      await setImmediate();
      await this.run(1);
    }
    const samples = families.filter((family) => family.name.endsWith(name)).flatMap((family) => [...family.samples]);
    return samples.reduce((sum, { value }) => sum + value, 0);
  }
}

/** The latest metadata image published to a node's listeners. */
export function imageOf({ broker }: Node): MetadataImage {
  return broker.credentials.image();
}

function unfenced({ brokers }: MetadataImage): string {
  return [...brokers.values()]
    .flatMap(({ id, fenced }) => (fenced ? [] : [id]))
    .sort()
    .join();
}

/** Configurations and formatted disks are cached, because creating them takes longer than starting a broker. */
const configs = new Map<string, BrokerConfig>();
const disks = new Map<string, MemoryFileSystem>();

/**
 * The configuration of node `id` on host `node<id>`.
 * @param voters the controller IDs
 */
function nodeConfig(id: number, voters: readonly number[], more: Readonly<Record<string, string>>): BrokerConfig {
  const settings = {
    'node.id': id,
    'broker.rack': `rack${id}`,
    listeners: `PLAINTEXT://node${id}:${PORT},${LISTENER}://node${id}:${CONTROLLER_PORT}`,
    'controller.listener.names': LISTENER,
    'controller.quorum.bootstrap.servers': voters.map((each) => `node${each}:${CONTROLLER_PORT}`).join(),
    'log.dirs': LOG_DIR,
    ...more,
  };
  const set = Object.entries(settings).map(([key, value]) => `${key}=${value}`);
  const config = configs.get(set.join('\n')) ?? loadBrokerConfig({ set }).config;
  configs.set(set.join('\n'), config);
  return config;
}

/** @param voters the controller IDs */
async function formattedDisk(id: number, voters: readonly number[], logDirs: string[]): Promise<MemoryFileSystem> {
  const key = `${id} of ${voters.join()} in ${logDirs.join()}`;
  const formatted = disks.get(key);
  if (formatted !== undefined) return formatted;
  const clock = new VirtualTime();
  const fs = new MemoryFileSystem({ now: () => clock.now() });
  await formatDirectories({
    nodeId: id,
    logDirs,
    metadataLogDir: logDirs[0]!,
    fs,
    clock,
    random: seededRandom(id),
    clusterId: CLUSTER_ID,
    controllerEndpoint: { name: LISTENER, host: `node${id}`, port: CONTROLLER_PORT },
    quorum: voters.includes(id)
      ? { kind: 'controllers', voters: voters.map((each) => voter(each, `node${each}`, CONTROLLER_PORT)) }
      : { kind: 'join' },
    metadataVersion: NEW_CLUSTER_VERSION,
    features: new Map(),
    scram: [],
    ignoreFormatted: false,
  });
  disks.set(key, fs);
  return fs;
}
