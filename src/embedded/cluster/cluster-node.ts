import { resolve } from 'node:path';
import type { Broker } from '../../broker/node/broker.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { schemasOf } from '../../client/local/local-requests.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { ProcessClock, SimulatedMachine } from '../../common/platform/simulation/simulated-machine.ts';
import { DefaultSandbox } from '../../common/platform/workers/default-sandbox.ts';
import { InlineExecutor } from '../../common/platform/workers/executor.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import type { FaultInjector } from '../faults/active-fault.ts';
import { Faults } from '../faults/faults.ts';
import { addressesOf, type LaunchedBroker, launch } from '../launch.ts';
import type { RequestClient } from '../link.ts';
import type { SharedParts } from '../shared-parts.ts';
import type { Settings } from '../start-options.ts';
import type { BrokerNetwork, ClusterNetwork } from './cluster-network.ts';

const CONTROLLER = 'CONTROLLER';
const CONTROLLER_PORT = 9093;
/**
 * The name of a dedicated inter-broker listener. With a listener of their own, brokers need no certificates or
 * passwords, even if clients do.
 */
const BROKERS = 'BROKERS';
const BROKER_PORT = 9094;
const DEFAULT_PROTOCOLS = 'PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL';
const DIRECTORY = resolve('/samsa');

/** State shared by all brokers of a cluster. */
export interface ClusterParts extends SharedParts {
  readonly clusterId: string;
  /** The IDs of the brokers that are also controllers. */
  readonly controllers: readonly number[];
  readonly network: ClusterNetwork;
  readonly losesWrites: boolean;
}

/**
 * A broker of an embedded cluster.
 * @example const { nodeId, address }: ClusterBroker = await cluster.leaderOf('orders');
 */
export interface ClusterBroker {
  /** `node.id`: 1, 2, 3 … */
  readonly nodeId: number;
  /** `host:port` for Kafka clients. It stays the same after a restart. */
  readonly address: string;
  /** False after `kill` and `stop`. */
  readonly isRunning: boolean;
  /** `http://host:port` of the first entry in `http.listeners`. Throws if HTTP is not enabled. */
  readonly httpUrl: string;
  /** `http://host:port` for Confluent Schema Registry clients. Throws if the schema registry is not enabled. */
  readonly schemaRegistryUrl: string;
  /** Faults that affect only this broker. */
  readonly faults: FaultInjector;
  /** Sends any Kafka request to this broker without a socket. */
  readonly client: Pick<RequestClient, 'request'>;
}

/** Returns a broker's host name on the simulated network. */
function nameOf(nodeId: number): string {
  return `broker${nodeId}`;
}

/** A broker on a simulated machine, which can be killed and restarted. */
export class ClusterNode implements ClusterBroker {
  readonly nodeId: number;
  readonly name: string;
  readonly faults: Faults;
  readonly client: ClusterBroker['client'];
  readonly #parts: ClusterParts;
  readonly #machine: SimulatedMachine;
  #network: BrokerNetwork | undefined;
  /**
   * A wrapper around `wallClock` for the current simulated process. Its timers are cancelled when that process stops.
   */
  #livenessClock: ProcessClock | undefined;
  #launched: LaunchedBroker | undefined;
  readonly #connections: Cluster[] = [];
  /**
   * Settings that record the ports the broker bound to when it first started, so that it can use the same ports after a
   * restart.
   */
  #addresses: Settings = {};
  #address = '';
  /**
   * A promise that rejects when the simulated process is killed. Callers race their work against it, because the
   * promises of a killed process never settle.
   */
  #killed: PromiseWithResolvers<never> | undefined;
  /** Resolves when the HTTP ports of a killed broker are free. */
  #closed: Promise<void> | undefined;

  constructor(nodeId: number, parts: ClusterParts) {
    this.nodeId = nodeId;
    this.name = nameOf(nodeId);
    this.#parts = parts;
    const { clock, losesWrites: tracksDurability } = parts;
    this.#machine = new SimulatedMachine({
      name: this.name,
      clock,
      random: systemRandom,
      network: parts.network.links,
      diskMs: [0, 0],
      tracksDurability,
    });
    this.faults = new Faults({
      clock,
      disk: () => this.#machine.disk,
      expectations: parts.faults.expectations,
    });
    this.client = {
      request: async (api, version, body, signal) => {
        return (await this.connect()).send(schemasOf(api), body, { maxVersion: version, signal });
      },
    };
  }

  get isRunning(): boolean {
    return this.#launched !== undefined;
  }

  /** Unlike `isRunning`, also true while the broker starts or shuts down. */
  get hasProcess(): boolean {
    return this.#machine.isRunning;
  }

  get address(): string {
    return this.#address;
  }

  get schemaRegistryUrl(): string {
    return this.launched.schemaRegistryUrl();
  }

  get httpUrl(): string {
    return this.launched.httpUrl();
  }

  /** The running broker. Accessing it throws a `ConnectionError` if the broker is not running. */
  get broker(): Broker {
    return this.launched.broker;
  }

  get launched(): LaunchedBroker {
    if (this.#launched === undefined) throw new ConnectionError(`broker ${this.nodeId} is not running`);
    return this.#launched;
  }

  /** Opens an in-process connection, which closes when the broker stops or is killed. */
  async connect(): Promise<BrokerLink> {
    const connection = this.launched.client.cluster.createChild();
    this.#connections.push(connection);
    return connection.any();
  }

  /** Closes all connections opened by `connect` and rejects their in-flight requests. */
  disconnect(): void {
    for (const connection of this.#connections.splice(0)) connection.close();
  }

  /** Resolves when the broker is ready to serve requests. */
  async start(): Promise<void> {
    await this.#closed;
    if (this.#machine.isRunning) return;
    const ports = this.#machine.boot();
    const network = this.#parts.network.of(this.name);
    const livenessClock = new ProcessClock(this.#parts.wallClock, () => 0);
    this.#livenessClock = livenessClock;
    this.#network = network;
    this.#killed = Promise.withResolvers();
    const killed = this.#killed.promise;
    try {
      const launched = await Promise.race([this.#launch({ ...ports, network }, livenessClock), killed]);
      this.#launched = { ...launched, runInit: (part) => Promise.race([launched.runInit(part), killed]) };
    } catch (failure) {
      this.#end();
      throw failure;
    }
    // A fatal error terminates the simulated process.
    void this.#launched.failed.then(() => this.kill());
    this.#address = this.#launched.address;
    this.#addresses = addressesOf(this.#launched);
    this.#parts.changed();
  }

  async #launch(ports: ReturnType<SimulatedMachine['boot']>, livenessClock: Clock): Promise<LaunchedBroker> {
    const { clusterId, controllers, settings, logger, faults } = this.#parts;
    const { nodeId } = this;
    const isController = controllers.includes(nodeId);
    const voters = controllers.map((id) => `${id}@${nameOf(id)}:${CONTROLLER_PORT}`);

    const { listeners = 'PLAINTEXT://127.0.0.1:0' } = settings;
    const own = isController ? { [CONTROLLER]: CONTROLLER_PORT, [BROKERS]: BROKER_PORT } : { [BROKERS]: BROKER_PORT };
    const inside = Object.entries(own).map(([listener, port]) => `${listener}://${this.name}:${port}`);
    const { 'listener.security.protocol.map': map = DEFAULT_PROTOCOLS } = settings;

    return launch(this.#parts, {
      settings: {
        ...settings,
        'node.id': nodeId,
        listeners: [listeners, ...inside].join(),
        ...this.#addresses,
        'listener.security.protocol.map': `${map},${CONTROLLER}:PLAINTEXT,${BROKERS}:PLAINTEXT`,
        'inter.broker.listener.name': BROKERS,
        'process.roles': isController ? 'broker,controller' : 'broker',
        'controller.listener.names': CONTROLLER,
        'controller.quorum.voters': voters.join(),
        'log.dirs': DIRECTORY,
      },
      ...ports,
      livenessClock,
      clusterId,
      executor: new InlineExecutor(ports),
      sandbox: new DefaultSandbox(logger),
      logger: logger.child({ broker: nodeId }),
      faults: [faults, this.faults],
      advice: 'start it again',
    });
  }

  /** Kills the simulated process. */
  async kill(): Promise<void> {
    const launched = this.#launched;
    if (!this.#machine.isRunning) return;
    this.#end();
    if (this.#parts.losesWrites) this.#machine.disk.crash();
    this.disconnect();
    this.#closed = launched?.http?.abandon();
    await this.#closed;
  }

  /** Performs a controlled shutdown. */
  async stop(): Promise<void> {
    if (this.#launched === undefined) return;
    const launched = this.#launched;
    this.#launched = undefined;
    await Promise.race([launched.stop(), this.#killed?.promise]);
    this.#end();
  }

  #end(): void {
    this.#launched = undefined;
    this.#machine.kill();
    this.#livenessClock?.stop();
    this.#network?.abandon();
    this.#killed?.reject(codedError('BROKER_UNAVAILABLE', `broker ${this.nodeId} was killed`));
    this.#parts.changed();
  }
}
