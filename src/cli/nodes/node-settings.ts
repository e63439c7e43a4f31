/** The settings of each node of `samsa start --brokers N`. Each has its own ports and directories. */
import { join } from 'node:path';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { checkControllerProtocol } from '../../broker/config/listener-config.ts';
import type { ControllerAddress } from '../../broker/config/quorum-config.ts';
import type { VoterEndpoint } from '../../broker/raft/messages.ts';
import { controllerCount, MAX_NODES } from '../../common/config/cluster-size.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { hostAndPort } from '../../common/net/address.ts';

/** The ports of each node are at least this much above those of the node before. */
const MIN_PORT_STEP = 10;
const HIGHEST_PORT = 65_535;
/** Kafka's port for clients. */
export const CLIENT_PORT = 9092;
export const EVERY_ADDRESS: ReadonlySet<string> = new Set(['', '0.0.0.0', '::']);

/** In the first log dir of a machine that others can reach. */
export const MACHINE_FILE = 'machine.json';
export const FIRST_MACHINE = 1;
const IDS_OF_A_MACHINE = MAX_NODES + 1;

/** A machine that other machines can reach. */
export interface Machine {
  /** 1 for the machine that has founded the cluster. */
  readonly number: number;
  /** Its name or address for the others. */
  readonly host: string;
  /** Where its nodes ask for the leader, besides this machine. */
  readonly controllers: readonly ControllerAddress[];
  /** The cluster that it has just joined. */
  readonly clusterId?: string;
}

/** The nodes of the first machine are 1, 2 …, those of the second 201, 202 …, and so on. */
export function firstNodeOf(machine: number): number {
  return machine === FIRST_MACHINE ? 1 : machine * IDS_OF_A_MACHINE + 1;
}

export function machineOf(nodeId: number): number {
  return Math.max(FIRST_MACHINE, Math.floor(nodeId / IDS_OF_A_MACHINE));
}

export interface NodePlan {
  readonly nodeId: number;
  readonly isController: boolean;
  /** The address for other controllers and brokers. */
  readonly controllerEndpoint: VoterEndpoint;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  /** `key=value`, for `--set`. */
  readonly settings: readonly string[];
}

/** A name for a node's directory below each log dir. */
export function directoryOf(nodeId: number): string {
  return `node${nodeId}`;
}

/** The node whose directory has this name. */
export function nodeIdOf(directory: string): number | undefined {
  const id = /^node([1-9]\d*)$/.exec(directory)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** The first node's listener for controllers. It has no host if `listeners` does not have it. */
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
 * @param config as for a single broker. It applies to every node, except for ports and directories.
 * @param machine undefined if the cluster has only this one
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
      `The ports of ${brokers} brokers would go up to ${highest}, and ${HIGHEST_PORT} is the highest. Set lower ones in ` +
        'listeners and http.listeners: each broker has its own, above those of the one before.',
    );
  }
  // If all controllers are on this machine, others need not reach them.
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
      'log.dirs': logDirs.join(),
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

/** The port after those of the listeners that HTTP does not have. By default 9093, as in Kafka's own examples. */
function portAfter({ ofListeners, ofHttp }: ReturnType<typeof portsOf>): number {
  let port = (Math.max(...ofListeners) || CLIENT_PORT) + 1;
  while (ofHttp.includes(port)) port++;
  return port;
}

/**
 * The distance between the ports of one node and the next, with which no port of a node is one of another node. It does
 * not depend on the number of nodes, so that their ports stay when more are added.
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
