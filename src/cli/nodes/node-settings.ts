/** Per-node settings for `samsa start --brokers N`. Each node has its own ports and directories. */
import { join } from 'node:path';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { checkControllerProtocol } from '../../broker/config/listener-config.ts';
import type { ControllerAddress } from '../../broker/config/quorum-config.ts';
import type { VoterEndpoint } from '../../broker/raft/messages.ts';
import { controllerCount, MAX_NODES } from '../../common/config/cluster-size.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { directoryList } from '../../common/config/directory-list.ts';
import { hostAndPort } from '../../common/net/address.ts';

/** The minimum difference between the port numbers of consecutive nodes. */
const MIN_PORT_STEP = 10;
const HIGHEST_PORT = 65_535;
/** Kafka's default client port. */
export const CLIENT_PORT = 9092;
export const EVERY_ADDRESS: ReadonlySet<string> = new Set(['', '0.0.0.0', '::']);

/** The state file of a machine in a multi-machine cluster, stored in its first log directory. */
export const MACHINE_FILE = 'machine.json';
export const FIRST_MACHINE = 1;
const IDS_PER_MACHINE = MAX_NODES + 1;

/** A machine in a multi-machine cluster. */
export interface Machine {
  /** The machine number, starting at 1 for the machine that bootstrapped the cluster. */
  readonly number: number;
  /** The host name or address that other machines use to reach this machine. */
  readonly host: string;
  /** The controllers on other machines. This machine's nodes query them to find the quorum leader. */
  readonly controllers: readonly ControllerAddress[];
  /** The ID of the cluster. Set only if this machine has just joined it. */
  readonly clusterId?: string;
}

/**
 * Returns the first node ID of a machine. Node IDs start at 1 on the first machine, at 201 on the second, and so on.
 */
export function firstNodeOf(machine: number): number {
  return machine === FIRST_MACHINE ? 1 : machine * IDS_PER_MACHINE + 1;
}

export function machineOf(nodeId: number): number {
  return Math.max(FIRST_MACHINE, Math.floor(nodeId / IDS_PER_MACHINE));
}

export interface NodePlan {
  readonly nodeId: number;
  readonly isController: boolean;
  /** The endpoint that other controllers and brokers connect to. */
  readonly controllerEndpoint: VoterEndpoint;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  /** The node's settings as `key=value` pairs, passed with `--set`. */
  readonly settings: readonly string[];
}

/** The name of a node's subdirectory in each log directory. */
export function directoryOf(nodeId: number): string {
  return `node${nodeId}`;
}

export function nodeIdOf(directory: string): number | undefined {
  const id = /^node([1-9]\d*)$/.exec(directory)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** The first node's controller listener. `host` is undefined if the listener is not in `listeners`. */
export function controllerListener(config: BrokerConfig): { name: string; host: string | undefined; port: number } {
  const name = config.controllerListenerNames[0] ?? 'CONTROLLER';
  const given = config.listeners.find((listener) => listener.name === name);
  return { name, host: given?.host, port: given?.port ?? portAfter(portsOf(config)) };
}

function portsOf({ listeners, httpListeners, schemaRegistryListeners }: BrokerConfig) {
  return {
    ofListeners: listeners.map(({ port }) => port),
    ofHttp: [...httpListeners, ...schemaRegistryListeners].map(({ port }) => port),
  };
}

/**
 * Plans the ports, directories and settings of this machine's nodes.
 * @param config a single-broker configuration, applied to every node except for its ports and directories
 * @param machine undefined for a single-machine cluster
 */
export function planNodes(config: BrokerConfig, brokers: number, machine?: Machine): NodePlan[] {
  const controllers = controllerCount(brokers);
  const { name, host: givenHost, port } = controllerListener(config);
  checkControllerProtocol(name, config.securityProtocols, config.listeners);

  const { ofListeners, ofHttp } = portsOf(config);
  const firstId = firstNodeOf(machine?.number ?? FIRST_MACHINE);
  const step = portStep([...ofListeners, ...ofHttp, port]);
  const shifted = (first: number, nodeId: number): number => (first === 0 ? 0 : first + (nodeId - firstId) * step);
  const highest = shifted(Math.max(...ofListeners, ...ofHttp, port), firstId + brokers - 1);
  if (highest > HIGHEST_PORT) {
    throw new ConfigError(
      `The ports of ${brokers} brokers would go up to ${highest}, above the maximum of ${HIGHEST_PORT}. Set lower ones in ` +
        'listeners and http.listeners: each broker uses higher ports than the previous one.',
    );
  }

  // If all controllers are on this machine, they can listen on localhost, because no other machine needs to reach them.
  const host = machine?.host ?? (EVERY_ADDRESS.has(givenHost ?? '') ? 'localhost' : givenHost!);
  const boundHost = machine === undefined ? host : (givenHost ?? host);
  const endpointOf = (nodeId: number): VoterEndpoint => ({ name, host, port: shifted(port, nodeId) });
  const own = Array.from({ length: controllers }, (_, index) => endpointOf(firstId + index));
  const servers = new Set([...own, ...(machine?.controllers ?? [])].map((each) => hostAndPort(each.host, each.port)));
  const choosesVoters = machine !== undefined && config.original('samsa.auto.voters') !== 'false';

  return Array.from({ length: brokers }, (_, index) => {
    const nodeId = firstId + index;
    const isController = index < controllers;
    const controllerEndpoint = endpointOf(nodeId);
    const logDirs = config.logDirs.map((directory) => join(directory, directoryOf(nodeId)));
    const metadataLogDir = join(config.metadataLogDir, directoryOf(nodeId));

    const clients = config.listeners.filter((listener) => listener.name !== name);
    const listeners = clients.map((each) => address(each.name, each.host ?? '', shifted(each.port, nodeId)));
    const advertised = config.advertisedListeners.map((each) =>
      address(each.name, each.host, shifted(each.port, nodeId)),
    );
    const isAdvertised = isController && boundHost !== host;
    if (isAdvertised) advertised.push(address(name, host, controllerEndpoint.port));
    const urls = (endpoints: BrokerConfig['httpListeners']): string | undefined =>
      endpoints.map((each) => address(each.scheme, each.host, shifted(each.port, nodeId))).join() || undefined;

    const settings: Readonly<Record<string, string | number | undefined>> = {
      'node.id': nodeId,
      'broker.id': config.original('broker.id') === undefined ? undefined : nodeId,
      'process.roles': isController ? 'broker,controller' : 'broker',
      'controller.quorum.bootstrap.servers': [...servers].join(),
      'controller.quorum.auto.join.enable': String(isController && machine === undefined),
      'samsa.auto.voters': choosesVoters ? 'true' : undefined,
      'broker.rack': machine === undefined ? undefined : (config.brokerRack ?? `machine-${machine.number}`),
      'controller.listener.names': name,
      listeners: [...listeners, ...(isController ? [address(name, boundHost, controllerEndpoint.port)] : [])].join(),
      'advertised.listeners':
        config.original('advertised.listeners') === undefined && !isAdvertised ? undefined : advertised.join(),
      'http.listeners': urls(config.httpListeners),
      'schema.registry.listeners': urls(config.schemaRegistryListeners),
      'log.dirs': directoryList(...logDirs),
      'metadata.log.dir': metadataLogDir,
    };

    return {
      nodeId,
      isController,
      controllerEndpoint,
      logDirs,
      metadataLogDir,
      settings: Object.entries(settings).flatMap(([key, value]) => (value === undefined ? [] : [`${key}=${value}`])),
    };
  });
}

/**
 * Returns the default controller port: the lowest port that is above all listener ports and is not used for HTTP. This
 * is normally 9093, as in Kafka.
 */
function portAfter({ ofListeners, ofHttp }: ReturnType<typeof portsOf>): number {
  let port = (Math.max(...ofListeners) || CLIENT_PORT) + 1;
  while (ofHttp.includes(port)) port++;
  return port;
}

/**
 * The port offset between consecutive nodes, chosen so that no ports collide. It is independent of the node count, so
 * existing nodes keep their ports when more are added.
 */
function portStep(ports: readonly number[]): number {
  const used = ports.filter((port) => port > 0);
  const distances = used.flatMap((port) => used.map((other) => other - port)).filter((distance) => distance > 0);
  for (let step = MIN_PORT_STEP; ; step++) {
    if (!distances.some((distance) => distance % step === 0 && distance / step < MAX_NODES)) return step;
  }
}

function address(name: string, host: string, port: number): string {
  return `${name}://${hostAndPort(host, port)}`;
}
