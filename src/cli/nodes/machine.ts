/** This machine's place in a cluster of several: its address, its node ids, and the controllers of the others (ADR 0061). */

import { join } from 'node:path';
import { sameClusterId } from '../../../protocol/cluster-id.ts';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { DirectoryError } from '../../broker/metadata/directories/meta-properties.ts';
import { type Address, ClientConfigError, parseAddress } from '../../client/client-config.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { hostAndPort, isLoopback } from '../../common/net/address.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import { randomUuid } from '../../common/platform/random.ts';
import { Controllers, type FoundCluster, type JoinPorts } from './join-cluster.ts';
import { checkNoForeignContent, checkNoSingleBroker, storedNodes } from './node-directories.ts';
import {
  CLIENT_PORT,
  controllerListener,
  EVERY_ADDRESS,
  FIRST_MACHINE,
  firstNodeOf,
  MACHINE_FILE,
  type Machine,
  machineOf,
} from './node-settings.ts';

export interface MachineOptions {
  /** `--host` */
  readonly host?: string | undefined;
  /** `--join` */
  readonly join?: string | undefined;
  /** Loads the configuration with more defaults. */
  readonly load: (defaults: readonly string[]) => BrokerConfig;
}

export interface MachinePorts extends JoinPorts {
  readonly fs: FileSystem;
}

/** The content of `machine.json`, with which a restart needs neither option. */
interface Remembered {
  readonly host: string;
  readonly controllers: readonly Address[];
  /** The reservation of node ids that was asked for last. A start that was interrupted repeats it. */
  readonly claim?: { readonly number: number; readonly incarnationId: string };
}

/**
 * Undefined for a cluster that only this machine can reach. A new machine with `--join` gets its node ids from the cluster.
 * Rejects with a sentence for the user: a `ConfigError`, a `DirectoryError`, or an `Error` if the cluster does not answer.
 */
export async function findMachine(options: MachineOptions, ports: MachinePorts): Promise<Machine | undefined> {
  const { fs } = ports;
  const config = options.load([]);
  checkNoSingleBroker(fs, config);
  checkNoForeignContent(fs, config);
  const remembered = recall(fs, config);
  const host = options.host ?? configuredHost(config) ?? remembered?.host;
  if (host !== undefined && EVERY_ADDRESS.has(host)) {
    throw new ConfigError(
      `--host ${host} is no address that others can connect to. Give this machine's name or address.`,
    );
  }
  const given = options.join === undefined ? undefined : joinAddress(options.join, config);
  const known = distinct([...(given === undefined ? [] : [given]), ...(remembered?.controllers ?? [])]);
  const [stored] = storedNodes(fs, config);
  const number = stored === undefined ? FIRST_MACHINE : machineOf(stored.nodeId);
  if (host === undefined && given === undefined) {
    if (number === FIRST_MACHINE) return undefined;
    throw new DirectoryError(`${fileOf(config)} is missing. Start once with --join and the address of another machine`);
  }
  const controllers = new Controllers(config, ports);
  const ownHost = async (other: Address | undefined): Promise<string> => {
    const own = host ?? (await hostTowards(other!, config, ports));
    checkReachable(own, options.load(machineDefaults(own)), other);
    return own;
  };
  try {
    if (stored === undefined && known.length > 0) {
      const joining = { config, controllers, ownHost, claim: remembered?.claim };
      return await controllers.patiently(known, (address) => joinAt(address, joining, ports));
    }
    // A restart does not wait for the other machines, which may be starting, too.
    let cluster = given && (await controllers.describe(given).catch(unlessOfUser));
    if (cluster !== undefined && !sameClusterId(cluster.clusterId, stored?.clusterId ?? '')) {
      const conflict =
        `${config.logDirs[0]} has the data of cluster ${stored?.clusterId}, and --join ${options.join} leads to cluster ` +
        `${cluster.clusterId}`;
      if (number === FIRST_MACHINE) {
        throw new DirectoryError(
          `${conflict}. Two clusters cannot be merged. To join, choose an empty directory with --set log.dirs=…`,
        );
      }
      // This is probably the command with which it has joined, and its cluster may need it for the quorum.
      ports.logger.warn(
        {},
        `${conflict}. This machine stays in its cluster. If the other one has lost its disk, empty its directory, and ` +
          'start it with --join and the address of this machine',
      );
      cluster = undefined;
    }
    const machine = { host: await ownHost(given), controllers: cluster === undefined ? known : addressesIn(cluster) };
    await remember(fs, config, machine);
    return { ...machine, number };
  } finally {
    controllers.close();
  }
}

/** Settings of all nodes of a machine with this address, for keys that the user does not set. */
export function machineDefaults(host: string): string[] {
  return [`listeners=PLAINTEXT://${hostAndPort(host, CLIENT_PORT)}`];
}

interface Joining {
  readonly config: BrokerConfig;
  readonly controllers: Controllers;
  readonly ownHost: (other: Address) => Promise<string>;
  claim: Remembered['claim'];
}

/** Takes the first number above those of the other machines that the active controller grants. */
async function joinAt(address: Address, joining: Joining, { fs, random }: MachinePorts): Promise<Machine> {
  const { config, controllers } = joining;
  const cluster = await controllers.describe(address);
  const { clusterId } = cluster;
  if (config.clusterId !== null && !sameClusterId(config.clusterId, clusterId)) {
    throw new ConfigError(
      `CLUSTER_ID (or --cluster-id) is ${config.clusterId}, and --join leads to cluster ${clusterId}. Correct one of them.`,
    );
  }
  const host = await joining.ownHost(address);
  const machine = { host, controllers: addressesIn(cluster) };
  const highest = Math.max(FIRST_MACHINE, ...cluster.controllers.map(({ id }) => machineOf(id)));
  const own = { host, port: controllerListener(config).port };
  joining.claim ??= { number: highest + 1, incarnationId: randomUuid(random) };
  for (;;) {
    const { number, incarnationId }: NonNullable<Joining['claim']> = joining.claim;
    await remember(fs, config, { ...machine, claim: joining.claim });
    if (await controllers.reserve(cluster, firstNodeOf(number), incarnationId, own)) {
      return { ...machine, number, clusterId };
    }
    joining.claim = { number: Math.max(number, highest) + 1, incarnationId };
  }
}

/** The host of a listener for controllers that the user has opened to other machines. */
function configuredHost(config: BrokerConfig): string | undefined {
  const { name, host } = controllerListener(config);
  const isAdvertised = config.original('advertised.listeners')?.toUpperCase().includes(`${name}://`) === true;
  if (host === undefined || (EVERY_ADDRESS.has(host) && !isAdvertised)) return undefined;
  const advertised = config.controllerEndpoints[0]!.host;
  return isLoopback(advertised) ? undefined : advertised;
}

/** The host that the user has set for other brokers, or else this machine's address on the way to the other one. */
function hostTowards(other: Address, config: BrokerConfig, { network }: MachinePorts): Promise<string> {
  if ((config.original('listeners') ?? config.original('advertised.listeners')) !== undefined) {
    return Promise.resolve(brokerEndpoint(config).host);
  }
  return new Promise((resolve, reject) => {
    const socket = network.connect(other, () => {
      resolve(socket.localAddress!);
      socket.destroy();
    });
    socket.once('error', (cause) =>
      reject(new ConnectionError(`this machine's address is unknown without --host: ${cause.message}`, { cause })),
    );
  });
}

/** Throws `ConfigError`. Loopback addresses are fine as long as all machines have them, to try things out. */
function checkReachable(host: string, config: BrokerConfig, other: Address | undefined): void {
  const broker = brokerEndpoint(config);
  const bound = config.listeners.filter(({ name }) => [broker.name, controllerListener(config).name].includes(name));
  const local = [broker, ...bound].find((each) => isLoopback(each.host));
  if (local !== undefined && !(isLoopback(host) && isLoopback(other?.host ?? host))) {
    throw new ConfigError(
      `Other machines cannot reach the listener ${local.name} at ${local.host}. Use this machine's name or address in ` +
        '--host, and in listeners and advertised.listeners if they are set.',
    );
  }
  if (isLoopback(host) && !isLoopback(other?.host ?? host)) {
    throw new ConfigError(`Other machines cannot reach ${host}. Give this machine's name or address with --host.`);
  }
  const { name, host: controllerHost, port } = controllerListener(config);
  const protocol = config.securityProtocols.get(broker.name);
  if (protocol !== 'PLAINTEXT' && controllerHost === undefined) {
    throw new ConfigError(
      `Brokers use ${protocol}, and the controllers would be open to everybody. Add ${name}://${hostAndPort(host, port)} ` +
        `to listeners, and ${name}:${protocol} to listener.security.protocol.map.`,
    );
  }
}

function brokerEndpoint({ advertisedListeners, interBrokerListenerName }: BrokerConfig) {
  const endpoint = advertisedListeners.find(({ name }) => name === interBrokerListenerName);
  if (endpoint === undefined) throw new ConfigError('--brokers starts brokers. Remove process.roles.');
  return endpoint;
}

/** Without a port, the other machine's controller has the same as this one's. */
function joinAddress(text: string, config: BrokerConfig): Address {
  try {
    return parseAddress(/:\d+$/.test(text) ? text : `${text}:${controllerListener(config).port}`);
  } catch (cause) {
    if (!(cause instanceof ClientConfigError)) throw cause;
    throw new ConfigError(`--join ${text} is not understood. Write --join HOST or --join HOST:PORT.`, { cause });
  }
}

function unlessOfUser(failure: unknown): undefined {
  if (failure instanceof ConfigError) throw failure;
  return undefined;
}

function addressesIn({ controllers }: FoundCluster): Address[] {
  return distinct(controllers.map(({ host, port }) => ({ host, port })));
}

function distinct(addresses: readonly Address[]): Address[] {
  return [...new Map(addresses.map((each) => [hostAndPort(each.host, each.port), each])).values()];
}

function fileOf({ logDirs }: BrokerConfig): string {
  return join(logDirs[0]!, MACHINE_FILE);
}

function recall(fs: FileSystem, config: BrokerConfig): Remembered | undefined {
  const text = fs.startup.readFile(fileOf(config))?.toString();
  if (text === undefined) return undefined;
  try {
    const { host, controllers, claim } = JSON.parse(text);
    return { host: host.toString(), controllers: [...controllers], claim };
  } catch (cause) {
    throw new DirectoryError(`${fileOf(config)} is damaged. Delete it, and start with --host or --join`, { cause });
  }
}

async function remember(fs: FileSystem, config: BrokerConfig, remembered: Remembered): Promise<void> {
  await fs.makeDirectory(config.logDirs[0]!);
  await fs.replaceFile(fileOf(config), `${JSON.stringify(remembered)}\n`);
}
