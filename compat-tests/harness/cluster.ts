/**
 * A cluster of real processes. Each node runs Samsa or Apache Kafka on its own address, keeps its data when it exits,
 * and can be killed, stopped, paused and restarted.
 */
import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerProcess, type Kind, kafkaCommand, kindOf, randomId } from './broker-process.ts';
import { onExit, removeDirectory, temporaryDirectory } from './cleanup.ts';
import { type Command, outputOf, samsaScript } from './commands.ts';
import { folder } from './install.ts';
import { archiveClasses, quickJvm } from './java/jvm.ts';
import { startToolbox, type Toolbox } from './java/toolbox.ts';

const CLIENT_PORT = 9092;
const CONTROLLER_PORT = 9093;
const TIMED_LOG = `-Dlog4j2.configurationFile=${folder('harness/java/cluster.log4j2.properties')}`;

/** A node without a role is both broker and controller. */
export type NodeDescription = Kind | `${Kind}:${'broker' | 'controller'}`;

/** Assigns addresses to nodes, and isolates them. */
export interface Network {
  host(id: number): string;
  /** Wraps a command so that it runs on the node's host. */
  command(id: number, command: Command): Command;
  silence(node: ClusterNode): void;
  restore(node: ClusterNode): void;
  end(): void;
}

export interface ClusterOptions {
  /** `key=value` configs for every node, or functions that return a node's own. */
  readonly settings?: readonly (string | ((node: ClusterNode) => string | string[]))[] | undefined;
  /** Formats Apache Kafka's directories. By default, the cluster starts its own toolbox. */
  readonly tools?: Toolbox | undefined;
  /** Uses a static quorum (`controller.quorum.voters`). */
  readonly hasStaticVoters?: boolean | undefined;
  /** The Apache Kafka release whose feature levels the cluster uses. Default: the latest. */
  readonly release?: string | undefined;
  /** The number of future nodes to include in the bootstrap addresses, as before a migration. */
  readonly knownAhead?: number | undefined;
  /** The JVM options of Apache Kafka. Default: `quickJvm`. */
  readonly java?: string[] | undefined;
  /** Another built checkout for the Samsa nodes to run. */
  readonly checkout?: string | undefined;
  /** The Node binary of the Samsa nodes. Default: this one. */
  readonly node?: string | undefined;
  /** The parent of the cluster's temporary directory. Default: in memory. */
  readonly under?: string | undefined;
  /** Default: loopback addresses. `namespaces.ts` has an alternative. */
  readonly network?: Network | undefined;
  /** Returns a node's log directory. By default, it is in the cluster's directory. */
  readonly dataOf?: ((id: number) => string) | undefined;
}

export class Cluster {
  readonly nodes: ClusterNode[] = [];
  readonly clusterId = randomId();
  /** The directory that contains the nodes' data, configuration files and logs. */
  readonly folder: string;
  readonly #options: ClusterOptions;
  readonly #network: Network;
  readonly #endNetwork: () => void;
  #ownTools: Toolbox | undefined;

  constructor(options: ClusterOptions = {}) {
    this.folder = temporaryDirectory('cluster', options.under ?? ['/dev/shm'].find(existsSync));
    this.#options = options;
    this.#network = options.network ?? loopback();
    this.#endNetwork = onExit(() => this.#network.end());
  }

  /** Formats the initial nodes, and starts them concurrently. */
  async start(...descriptions: NodeDescription[]): Promise<void> {
    if (descriptions.some((each) => each.startsWith('kafka'))) archiveClasses();
    for (const description of descriptions) this.#place(description);
    const voters = this.#controllers.map((node) => `${node.id}@${node.controllerAddress}:${randomId()}`);
    const quorum = this.#options.hasStaticVoters ? [] : ['--initial-controllers', voters.join(',')];
    for (const node of this.nodes) await this.#format(node, quorum);
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  /** Starts one more node. A controller is an observer until it is added to the voters. */
  async add(description: NodeDescription): Promise<ClusterNode> {
    const node = this.#place(description);
    await this.#format(node);
    await node.start();
    return node;
  }

  /** Restarts a killed node with an empty data directory, which Samsa formats by itself. */
  async replaceDisk(node: ClusterNode): Promise<void> {
    rmSync(node.data, { recursive: true });
    if (node.kind !== 'samsa') await this.#format(node);
    await node.start();
  }

  /** The addresses of all brokers, for clients. */
  get address(): string {
    const brokers = this.nodes.filter(({ isBroker }) => isBroker).map(({ address }) => address);
    return [...brokers, ...this.#futureAddresses(CLIENT_PORT)].join(',');
  }

  /** Throws if there is no such node. */
  node(id: number): ClusterNode {
    const node = this.nodes.find((each) => each.id === id);
    if (node === undefined) throw new Error(`the cluster has no node ${id}`);
    return node;
  }

  /** Kills the remaining nodes, and removes the data. */
  async end(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end()));
    this.#ownTools?.end();
    this.#endNetwork();
    removeDirectory(this.folder);
  }

  get #controllers(): ClusterNode[] {
    return this.nodes.filter(({ isController }) => isController);
  }

  #futureAddresses(port: number): string[] {
    const length = this.#options.knownAhead ?? 0;
    return Array.from({ length }, (_, at) => `${this.#network.host(this.nodes.length + at + 1)}:${port}`);
  }

  #place(description: NodeDescription): ClusterNode {
    const id = this.nodes.length + 1;
    const home = join(this.folder, `${id}`);
    mkdirSync(home);
    const node = new ClusterNode(id, description, home, this.#network, this.#options);
    this.nodes.push(node);
    return node;
  }

  /** Writes a node's configuration with the current controllers, and formats its directory. */
  async #format(node: ClusterNode, quorum = ['--no-initial-controllers']): Promise<void> {
    const { settings = [], release, checkout } = this.#options;
    const own = settings.flatMap((each) => (typeof each === 'function' ? each(node) : each));
    writeFileSync(node.properties, `${[...node.settings, this.#quorumSetting(), ...own].join('\n')}\n`);
    const args = [
      'format',
      `--cluster-id=${this.clusterId}`,
      '--config',
      node.properties,
      ...(node.isController ? quorum : []),
      ...(release === undefined ? [] : ['--release-version', release]),
    ];
    if (node.kind === 'samsa') await outputOf([process.execPath, samsaScript(checkout), ...args]);
    else if (node.kind === 'kafka') await this.#formatWithToolbox(args);
    else await outputOf([...kafkaCommand(node.kind, 'kafka.tools.StorageTool'), ...args]);
  }

  /** Saves the start of a JVM per node. */
  async #formatWithToolbox(args: string[]): Promise<void> {
    if (this.#options.tools === undefined) this.#ownTools ??= startToolbox();
    const tools = this.#options.tools ?? this.#ownTools!;
    const { code, out, err } = await tools.run(`kafka-storage ${args.join(' ')}`, { isPrivate: true });
    if (code !== 0) throw new Error(`kafka-storage ${args.join(' ')} failed: ${out}${err}`);
  }

  #quorumSetting(): string {
    if (this.#options.hasStaticVoters) {
      return `controller.quorum.voters=${this.#controllers.map((node) => `${node.id}@${node.controllerAddress}`)}`;
    }
    const addresses = this.#controllers.map((node) => node.controllerAddress);
    return `controller.quorum.bootstrap.servers=${[...addresses, ...this.#futureAddresses(CONTROLLER_PORT)]}`;
  }
}

export class ClusterNode extends BrokerProcess {
  readonly id: number;
  /** The value of `process.roles`. */
  readonly roles: string;
  readonly isBroker: boolean;
  readonly isController: boolean;
  /** Change this, or `data`, only together with the properties file. */
  address: string;
  readonly controllerAddress: string;
  /** The log directory. */
  data: string;
  /** The built checkout that a Samsa node runs from its next start. Default: this one. */
  checkout: string | undefined;
  /** A command that runs the node's own, for example as another user. */
  prefix: Command | [] = [];
  override startTimeoutMs = 120_000;
  readonly #network: Network;
  readonly #options: ClusterOptions;

  constructor(id: number, description: NodeDescription, home: string, network: Network, options: ClusterOptions) {
    const [kind, roles = 'broker,controller'] = description.split(':');
    super(kindOf(kind!), home);
    this.id = id;
    this.roles = roles;
    this.isBroker = roles.includes('broker');
    this.isController = roles.includes('controller');
    this.address = `${network.host(id)}:${CLIENT_PORT}`;
    this.controllerAddress = `${network.host(id)}:${CONTROLLER_PORT}`;
    this.data = options.dataOf?.(id) ?? join(home, 'data');
    this.checkout = options.checkout;
    this.#network = network;
    this.#options = options;
  }

  override get name(): string {
    return `node ${this.id} (${this.kind})`;
  }

  get settings(): string[] {
    const listeners = [];
    if (this.isBroker) listeners.push(`PLAINTEXT://${this.address}`);
    if (this.isController) listeners.push(`CONTROLLER://${this.controllerAddress}`);
    return [
      `process.roles=${this.roles}`,
      `node.id=${this.id}`,
      `listeners=${listeners}`,
      'controller.listener.names=CONTROLLER',
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
      `log.dirs=${this.data}`,
      'log.retention.ms=-1',
      'group.initial.rebalance.delay.ms=0',
    ];
  }

  /** Silently drops everything that the node sends. */
  silence(): void {
    this.#network.silence(this);
  }

  restore(): void {
    this.#network.restore(this);
  }

  protected override get readinessAddress(): string {
    return this.isBroker ? this.address : this.controllerAddress;
  }

  protected command(): Command {
    const { node = process.execPath, java = quickJvm } = this.#options;
    const command: Command =
      this.kind === 'samsa'
        ? [node, samsaScript(this.checkout), 'start']
        : kafkaCommand(this.kind, 'kafka.Kafka', [...java, TIMED_LOG]);
    return this.#network.command(this.id, [...this.prefix, ...command, this.properties]);
  }
}

/** Gives each node its own loopback address, so that ports never clash and a stopped node's port stays free. */
function loopback(): Network {
  const network = `127.${randomInt(1, 255)}.${randomInt(0, 256)}`;
  return {
    host: (id) => `${network}.${id}`,
    command: (_id, command) => command,
    // Simulate an unresponsive node by pausing its process. Its connections stay open, and the kernel still accepts new
    // ones.
    silence: (node) => node.signal('SIGSTOP'),
    restore: (node) => node.signal('SIGCONT'),
    end() {},
  };
}
