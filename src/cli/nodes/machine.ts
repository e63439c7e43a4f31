/**
 * This machine's identity in a multi-machine cluster: its address, its node IDs, and the other machines' controllers
 * (ADR 0061).
 */

import { join } from 'node:path';
import { sameClusterId } from '../../../protocol/cluster-id.ts';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { DirectoryError } from '../../broker/metadata/directories/meta-properties.ts';
import { type Address, ClientConfigError, parseAddress } from '../../client/connection/client-config.ts';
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
  readonly host?: string | undefined;
  readonly join?: string | undefined;
  /** Whether the user has configured the hosts that the listeners bind to. Setting only `--port` does not count. */
  readonly hasListeners: boolean;
  /** Loads the configuration with additional defaults. */
  readonly load: (defaults: readonly string[]) => BrokerConfig;
}

export interface MachinePorts extends JoinPorts {
  readonly fs: FileSystem;
}

/** The contents of `machine.json`, which allows a restart without `--host` or `--join`. */
interface MachineState {
  readonly host: string;
  readonly controllers: readonly Address[];
  /** The most recent request to reserve node IDs. If startup was interrupted, the next startup retries this request. */
  readonly claim?: { readonly number: number; readonly incarnationId: string };
}

/**
 * Determines this machine's identity in the cluster, or resolves to undefined if the cluster runs only on this machine.
 * A new machine started with `--join` obtains its node IDs from the cluster. Rejects with a user-facing `ConfigError`
 * or `DirectoryError`, or with an `Error` if the cluster does not respond.
 */
export async function findMachine(options: MachineOptions, ports: MachinePorts): Promise<Machine | undefined> {
  const { fs } = ports;
  const config = options.load([]);
  checkNoSingleBroker(fs, config);
  checkNoForeignContent(fs, config);

  const remembered = readMachineState(fs, config);
  const host = options.host ?? configuredHost(config) ?? remembered?.host;
  if (host !== undefined && EVERY_ADDRESS.has(host)) {
    throw new ConfigError(
      `--host ${host} is not an address that other machines can connect to. Specify this machine's name or address.`,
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
    const own = host ?? (options.hasListeners ? brokerEndpoint(config).host : await localHostFor(other!, ports));
    checkReachable(own, options.load(machineDefaults(own)), other);
    return own;
  };

  try {
    if (stored === undefined && known.length > 0) {
      const joining = { config, controllers, ownHost, claim: remembered?.claim };
      return await controllers.withRetries(known, (address) => joinAt(address, joining, ports));
    }

    // On a restart, do not wait for the other machines to respond, because they may be starting too.
    let cluster = given && (await controllers.describe(given).catch(rethrowConfigError));
    if (cluster !== undefined && !sameClusterId(cluster.clusterId, stored?.clusterId ?? '')) {
      const conflict =
        `${config.logDirs[0]} has the data of cluster ${stored?.clusterId}, and --join ${options.join} leads to cluster ` +
        `${cluster.clusterId}`;
      if (number === FIRST_MACHINE) {
        throw new DirectoryError(
          `${conflict}. Two clusters cannot be merged. To join, choose an empty directory with --data-dir`,
        );
      }
      // Log a warning instead of failing. The operator has probably rerun the original join command, and this machine's
      // current cluster may depend on it to maintain a quorum.
      ports.logger.warn(
        {},
        `${conflict}. This machine stays in its cluster. If the other one has lost its disk, empty its directory, and ` +
          'start it with --join and the address of this machine',
      );
      cluster = undefined;
    }

    const machine = { host: await ownHost(given), controllers: cluster === undefined ? known : addressesIn(cluster) };
    await writeMachineState(fs, config, machine);
    return { ...machine, number };
  } finally {
    controllers.close();
  }
}

/** Default settings for all nodes on a machine with this address. */
export function machineDefaults(host: string): string[] {
  return [`listeners=PLAINTEXT://${hostAndPort(host, CLIENT_PORT)}`];
}

interface Joining {
  readonly config: BrokerConfig;
  readonly controllers: Controllers;
  readonly ownHost: (other: Address) => Promise<string>;
  claim: MachineState['claim'];
}

/**
 * Joins the cluster. Tries successive machine numbers until the active controller accepts the reservation of that
 * machine's node IDs.
 */
async function joinAt(address: Address, joining: Joining, { fs, random }: MachinePorts): Promise<Machine> {
  const { config, controllers } = joining;
  const cluster = await controllers.describe(address);
  const { clusterId } = cluster;
  if (config.clusterId !== null && !sameClusterId(config.clusterId, clusterId)) {
    throw new ConfigError(
      `CLUSTER_ID (or --cluster-id) is ${config.clusterId}, but --join points to cluster ${clusterId}. Correct one of them.`,
    );
  }
  const host = await joining.ownHost(address);
  const machine = { host, controllers: addressesIn(cluster) };
  const highest = Math.max(FIRST_MACHINE, ...cluster.controllers.map(({ id }) => machineOf(id)));
  const own = { host, port: controllerListener(config).port };
  joining.claim ??= { number: highest + 1, incarnationId: randomUuid(random) };
  for (;;) {
    const { number, incarnationId }: NonNullable<Joining['claim']> = joining.claim;
    await writeMachineState(fs, config, { ...machine, claim: joining.claim });
    if (await controllers.reserve(cluster, firstNodeOf(number), incarnationId, own)) {
      return { ...machine, number, clusterId };
    }
    joining.claim = { number: Math.max(number, highest) + 1, incarnationId };
  }
}

/** The controller listener's host, if the user has exposed that listener to other machines. */
function configuredHost(config: BrokerConfig): string | undefined {
  const { name, host } = controllerListener(config);
  const isAdvertised = config.original('advertised.listeners')?.toUpperCase().includes(`${name}://`) === true;
  if (host === undefined || (EVERY_ADDRESS.has(host) && !isAdvertised)) return undefined;
  const advertised = config.controllerEndpoints[0]!.host;
  return isLoopback(advertised) ? undefined : advertised;
}

/** Detects this machine's address by connecting to the other machine and reading the socket's local address. */
function localHostFor(other: Address, { network }: MachinePorts): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = network.connect(other, () => {
      resolve(socket.localAddress!);
      socket.destroy();
    });
    socket.once('error', (cause) =>
      reject(
        new ConnectionError(`cannot detect this machine's address: ${cause.message}; set it with --host`, { cause }),
      ),
    );
  });
}

/**
 * Throws `ConfigError` if other machines cannot reach this one. Loopback addresses are allowed for experiments,
 * provided all machines use them.
 */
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
    throw new ConfigError(`Other machines cannot reach ${host}. Specify this machine's name or address with --host.`);
  }
  const { name, host: controllerHost, port } = controllerListener(config);
  const protocol = config.securityProtocols.get(broker.name);
  if (protocol !== 'PLAINTEXT' && controllerHost === undefined) {
    throw new ConfigError(
      `Brokers use ${protocol}, but the controllers would be unsecured. Add ${name}://${hostAndPort(host, port)} ` +
        `to listeners, and ${name}:${protocol} to listener.security.protocol.map.`,
    );
  }
}

function brokerEndpoint({ advertisedListeners, interBrokerListenerName }: BrokerConfig) {
  const endpoint = advertisedListeners.find(({ name }) => name === interBrokerListenerName);
  if (endpoint === undefined) throw new ConfigError('--brokers requires the broker role. Remove process.roles.');
  return endpoint;
}

/** Parses the `--join` address. The port defaults to this machine's controller port. */
function joinAddress(text: string, config: BrokerConfig): Address {
  try {
    return parseAddress(/:\d+$/.test(text) ? text : `${text}:${controllerListener(config).port}`);
  } catch (cause) {
    if (!(cause instanceof ClientConfigError)) throw cause;
    throw new ConfigError(`--join ${text} is invalid. Expected --join HOST or --join HOST:PORT.`, { cause });
  }
}

function rethrowConfigError(failure: unknown): undefined {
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

function readMachineState(fs: FileSystem, config: BrokerConfig): MachineState | undefined {
  const text = fs.startup.readFile(fileOf(config))?.toString();
  if (text === undefined) return undefined;
  try {
    const { host, controllers, claim } = JSON.parse(text);
    return { host: host.toString(), controllers: [...controllers], claim };
  } catch (cause) {
    throw new DirectoryError(`${fileOf(config)} is damaged. Delete it, and start with --host or --join`, { cause });
  }
}

async function writeMachineState(fs: FileSystem, config: BrokerConfig, remembered: MachineState): Promise<void> {
  await fs.makeDirectory(config.logDirs[0]!);
  await fs.replaceFile(fileOf(config), `${JSON.stringify(remembered)}\n`);
}
