/**
 * A cluster that runs on simulated machines with `samsa.auto.balance` enabled. Nodes join and leave while a producer is
 * writing.
 */
// Preload these lazily imported modules, because virtual time does not wait for imports.
import '../../../src/broker/dispatch/sasl-listener.ts';
import '../../../src/broker/balancing/auto-balancer.ts';
import { AlterConfigOp, ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { isReassigning } from '../../../src/broker/metadata/control/reassignment.ts';
import type { MetadataImage, PartitionRegistration } from '../../../src/broker/metadata/image/image.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { ControllerNode } from '../../../src/broker/node/controller-node.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { PartitionReader } from '../../../src/client/consume/partition-reader.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import * as api from '../../support/apis.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { CLIENT } from '../broker-cluster.ts';
import { changesOf, throwIfAny } from '../transactions/check-history.ts';
import type { Read } from '../transactions/history.ts';
import { Recorder } from '../transactions/recorder.ts';
import { World } from '../world.ts';
import { OrdinaryClients } from './ordinary-clients.ts';

export const ORDERS = 'orders';
export const INTERVAL_MS = 1000;
export const LOST_MS = 8000;
export const TIMEOUT_MS = 120_000;
const SETTINGS = {
  'controller.listener.names': 'CONTROLLER',
  'log.dirs': '/data',
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '1000',
  // Keep fetches small, because a throttle cannot limit the size of the first fetch.
  'replica.fetch.max.bytes': '1000',
  'samsa.auto.balance': 'true',
  'samsa.auto.balance.interval.ms': `${INTERVAL_MS}`,
  'samsa.auto.balance.lost.broker.ms': `${LOST_MS}`,
};

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const USERS = `${PLAIN} username="node" password="secret" user_node="secret" user_operator="secret";`;
/** SASL and ACL settings. There are two users: `node`, who has all permissions, and `operator`. */
export const SECURED = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'listener.name.plaintext.plain.sasl.jaas.config': USERS,
  'listener.name.controller.plain.sasl.jaas.config': USERS,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:node',
};

/** Client properties for a `SECURED` cluster. */
export function loginOf(user: string): Settings {
  const jaas = `${PLAIN} username="${user}" password="secret";`;
  return { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': jaas };
}

type Settings = Readonly<Record<string, string>>;

export class GrowingCluster extends World {
  /** The log lines of all nodes. */
  readonly lines: string[] = [];
  readonly client: Cluster;
  readonly #brokers = new Map<SimulatedMachine, Broker>();
  readonly #voters: readonly number[];
  readonly #settings: Settings;
  readonly #login: Settings;

  /**
   * @param settings additional settings for all nodes
   * @param login additional properties for all clients
   */
  constructor(seed: number, voters: readonly number[], settings: Settings = {}, login: Settings = {}) {
    super(seed, [1, 2000]);
    this.#voters = voters;
    this.#settings = settings;
    this.#login = login;
    this.client = this.newClient();
  }

  /** Starts a node with an empty disk. Voters are also brokers unless `roles` is given. */
  join(id: number, roles = this.#voters.includes(id) ? 'broker,controller' : 'broker'): SimulatedMachine {
    const isBroker = roles.includes('broker');
    const isController = roles.includes('controller');
    const listeners = [isBroker && `PLAINTEXT://node${id}:9092`, isController && `CONTROLLER://node${id}:9093`];
    const settings = {
      ...SETTINGS,
      'node.id': id,
      'process.roles': roles,
      listeners: listeners.filter(Boolean).join(),
      'controller.quorum.bootstrap.servers': this.#voters.map((voter) => `node${voter}:9093`).join(),
      ...this.#settings,
    };
    const { config } = loadBrokerConfig({ set: Object.entries(settings).map(([key, value]) => `${key}=${value}`) });
    const machine: SimulatedMachine = this.add(`node${id}`, async (ports) => {
      this.#brokers.delete(this.machine(id));
      const onFatal = (failure: Error): void => this.fail(failure);
      const options = {
        ...ports,
        config,
        executor: new InlineExecutor(ports),
        onFatal,
        logger: linesLogger(this.lines),
      };
      if (isBroker) this.#brokers.set(this.machine(id), await Broker.start(options));
      else await ControllerNode.start(options);
    });
    return machine;
  }

  machine(id: number): SimulatedMachine {
    return this.machines.find(({ name }) => name === `node${id}`)!;
  }

  /** Shuts a broker down gracefully. */
  async stop(id: number): Promise<void> {
    await this.finish(this.#brokers.get(this.machine(id))!.stop());
    this.machine(id).kill();
  }

  /** The latest metadata image among the running brokers. */
  get image(): MetadataImage | undefined {
    const images = [...this.#brokers].flatMap(([{ isRunning }, broker]) =>
      isRunning ? [broker.credentials.image()] : [],
    );
    return images.sort((a, b) => b.offset - a.offset)[0];
  }

  get partitions(): PartitionRegistration[] {
    return [...(this.image?.topicsByName.get(ORDERS)?.partitions.values() ?? [])];
  }

  get isMoving(): boolean {
    return this.partitions.some(isReassigning);
  }

  /**
   * Lists the throttles and stored reassignments that remain in the metadata, each formatted as `resource key=value`.
   */
  get leftovers(): string[] {
    return [...this.image!.configsByResource].flatMap(([resource, configs]) =>
      [...configs].flatMap(([key, value]) =>
        /throttled|balance\.(moves|rates)/.test(key) ? [`${resource} ${key}=${value}`] : [],
      ),
    );
  }

  replicasOn(id: number): number {
    return this.partitions.filter(({ replicas }) => replicas.includes(id)).length;
  }

  serves(...ids: number[]): Promise<void> {
    const isUp = (id: number): boolean => this.machine(id).isRunning && this.#brokers.has(this.machine(id));
    return this.until(
      `brokers ${ids} serve`,
      () => ids.every((id) => isUp(id) && this.image!.brokers.get(id)?.fenced === false),
      TIMEOUT_MS,
    );
  }

  /**
   * Resolves when the replicas are spread evenly across the given brokers, with none elsewhere, and all replicas are in
   * sync.
   */
  async evenOn(...ids: number[]): Promise<void> {
    const isEven = (): boolean => {
      const counts = ids.map((id) => this.replicasOn(id));
      const isWhole = ({ replicas, isr }: PartitionRegistration): boolean =>
        replicas.length === 3 && isr.length === 3 && replicas.every((id) => ids.includes(id));
      return (
        this.partitions.every(isWhole) && Math.max(...counts) - Math.min(...counts) <= 1 && Math.min(...counts) > 0
      );
    };
    await this.until(`the replicas are even on ${ids}`, isEven, TIMEOUT_MS).catch((failure) => {
      const lines = this.lines.filter((line) => line.startsWith('automatic')).slice(-5);
      throw new Violation(
        `${failure.message}: ${this.partitions.map(({ replicas }) => replicas).join(' ')}; ${lines.join('; ')}`,
      );
    });
  }

  /** Creates the topic `orders`, with 3 replicas and 10 KB in each partition. */
  async createOrders(numPartitions: number): Promise<void> {
    const configs = [{ name: 'min.insync.replicas', value: '2' }];
    const topics = [{ name: ORDERS, numPartitions, replicationFactor: 3, configs }];
    const create = async (): Promise<void> => {
      await (await this.client.any()).send(api.createTopics, { topics });
      await this.sleep(INTERVAL_MS);
      const producer = new Producer(this.client, { acks: -1 });
      for (let round = 0; round < 10; round++) {
        const value = 'x'.repeat(1000);
        await producer.send(
          ORDERS,
          this.partitions.map(({ partition }) => ({ partition, value })),
        );
      }
    };
    await this.finish(create());
  }

  /**
   * Starts producing with acks=all. The returned function stops the producer and throws a `Violation` unless each
   * acknowledged record appears exactly once at its offset and all earlier records still exist.
   */
  load(): () => Promise<void> {
    const partitions = this.partitions.map(({ partition }) => ({ topic: ORDERS, partition }));
    const recorder = new Recorder();
    let isOver = false;
    const writing = listOffsets(this.client, partitions, LATEST_TIMESTAMP).then(async (starts) => {
      await new OrdinaryClients({ world: this, recorder, topic: ORDERS, partitions }).write('writer', -1, () => isOver);
      return starts;
    });
    const readAll = async (): Promise<Read[]> => {
      const starts = await writing;
      const ends = await listOffsets(this.client, partitions, LATEST_TIMESTAMP);
      const reader = new PartitionReader(this.newClient());
      reader.assign(partitions.map((each) => ({ ...each, offset: 0 })));
      const reads: Read[] = [];
      let missing = [...starts.values()].reduce((sum, start) => sum + start, 0);
      while (ends.size > 0) {
        for (const batch of await reader.poll()) {
          const messages = batch.messages.filter(({ offset }) => offset >= starts.get(partitionName(batch))!);
          missing -= batch.messages.length - messages.length;
          if (messages.length > 0) reads.push(recorder.read('the last reader', { ...batch, messages }));
          if (batch.nextOffset >= ends.get(partitionName(batch))!) ends.delete(partitionName(batch));
        }
      }
      if (missing > 0) throw new Violation(`lost writes: ${missing} from before the load`);
      return reads;
    };
    return async () => {
      isOver = true;
      const reads = await this.finish(readAll());
      const written = recorder.transactions.filter(({ outcome }) => outcome === 'committed');
      if (written.length === 0) throw new Violation('nothing was acknowledged');
      throwIfAny(changesOf([], reads, recorder.transactions));
    };
  }

  /** Sets a config for one broker or for all brokers. */
  configure(name: string, value: string, broker: number | '' = ''): Promise<void> {
    const resource = { type: ConfigResourceType.BROKER, name: `${broker}` };
    const changes = [{ name, value, configOperation: AlterConfigOp.SET }];
    return this.finish(this.client.retrying(() => alterConfigs(this.client, resource, changes)));
  }

  /** The balancing status reported by `samsa cluster`. */
  async status(): Promise<string[]> {
    const { findings } = await this.finish(this.client.retrying(() => clusterHealth(this.client, 5000)));
    return findings.map(({ text }) => text).filter((text) => text.includes('balancing'));
  }

  newClient(properties: Settings = {}): Cluster {
    const servers = [1, 2, 3, 4].map((id) => `node${id}:9092`).join();
    const all = new Map(Object.entries({ 'bootstrap.servers': servers, ...this.#login, ...properties }));
    const ports = { clock: this.time, random: this.random, network: this.network.host(CLIENT) };
    return new Cluster(
      clientConfig(all, () => ''),
      ports,
    );
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return this.time.finish(work, TIMEOUT_MS);
  }
}

/** Starts three nodes and creates the test topic. */
export async function threeNodes(
  seed: number,
  partitions: number,
  settings: Settings = {},
  login: Settings = {},
): Promise<GrowingCluster> {
  const world = new GrowingCluster(seed, [1, 2, 3], settings, login);
  for (const id of [1, 2, 3]) world.join(id);
  await world.serves(1, 2, 3);
  await world.createOrders(partitions);
  return world;
}
