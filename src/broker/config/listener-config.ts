import { ConfigError } from '../../common/config/config-error.ts';
import type { SecurityProtocol } from '../../common/config/listeners.ts';
import { checkDistinctPorts, type Endpoint, parseEndpoints, parseProtocolMap } from '../../common/config/listeners.ts';
import type { Settings } from '../../common/config/settings.ts';
import { splitList } from '../../common/config/value.ts';
import type { QuorumConfig } from './quorum-config.ts';
import { type SaslConfig, saslConfig } from './security/sasl-config.ts';

export interface ListenerConfig extends Endpoint {
  readonly securityProtocol: SecurityProtocol;
  /** The SASL settings. Present only for SASL_PLAINTEXT and SASL_SSL listeners. */
  readonly sasl?: SaslConfig;
}

export interface Listeners {
  /** All listeners, including controller listeners. */
  readonly listeners: readonly ListenerConfig[];
  /**
   * The endpoints advertised to clients, excluding controller listeners. The list is empty on a controller-only node.
   * Port 0 means that the port the listener actually binds to is advertised.
   */
  readonly advertisedListeners: readonly Endpoint[];
  readonly securityProtocols: ReadonlyMap<string, SecurityProtocol>;
  /** The name of the listener used for traffic between brokers. Empty on a controller-only node. */
  readonly interBrokerListenerName: string;
  /**
   * The endpoints that other nodes use to connect to this controller, in the order of `controller.listener.names`. The
   * list is empty if the node has no controller listener. Port 0 is a placeholder for the port that the listener
   * actually binds to.
   */
  readonly controllerEndpoints: readonly Endpoint[];
}

/** Returns the names of the controller listeners, which clients do not use. */
export function controllerListenerNames(settings: Settings): string[] {
  return splitList(settings.text('controller.listener.names') ?? '').map((name) => name.toUpperCase());
}

/** Builds and checks the configuration of all listeners, as Kafka does. `hostname` returns this machine's name. */
export function buildListeners(
  settings: Settings,
  quorum: QuorumConfig,
  hostname: () => string,
  authenticates = true,
): Listeners {
  const { roles } = quorum;
  const controllerNames = controllerListenerNames(settings);
  const endpoints = parseEndpoints('listeners', splitList(settings.text('listeners') ?? ''));
  checkDistinctPorts('listeners', endpoints);
  const securityProtocols = protocols(settings, controllerNames, endpoints);

  // Select the controller listeners that this node actually uses. A standalone broker may have none, in which case it
  // calls its controller in-process.
  const used = controllerNames.filter((name, at) =>
    roles.controller ? endpoints.some((each) => each.name === name) : at === 0,
  );
  for (const name of used) checkControllerProtocol(name, securityProtocols, endpoints);

  const listeners = endpoints
    .map((endpoint) => withProtocol(endpoint, securityProtocols))
    .map((listener) => (authenticates ? withSasl(listener, settings) : listener));

  const brokerEndpoints = endpoints.filter(({ name }) => !controllerNames.includes(name));
  checkControllerListeners(settings, quorum, controllerNames, endpoints);
  checkEarlyListeners(settings, [...endpoints.map(({ name }) => name), ...controllerNames]);
  if (roles.broker && brokerEndpoints.length === 0) {
    throw new ConfigError(
      `listeners=${settings.text('listeners')} has no listener for clients; all of them are in controller.listener.names=${controllerNames}.`,
    );
  }
  if (!roles.broker && brokerEndpoints.length > 0) {
    throw new ConfigError(
      `listeners=${settings.text('listeners')} must contain only controller listeners (process.roles=controller), such ` +
        `as ${controllerNames[0]}://:9093. Controller listeners are named in controller.listener.names=${controllerNames}.`,
    );
  }

  const advertisedListeners = roles.broker ? advertised(settings, controllerNames, endpoints, hostname) : [];
  const interBrokerListenerName = roles.broker
    ? interBrokerName(settings, securityProtocols, controllerNames, advertisedListeners)
    : '';
  checkMechanism(settings, 'sasl.mechanism.inter.broker.protocol', listeners, interBrokerListenerName);
  checkMechanism(settings, 'sasl.mechanism.controller.protocol', listeners, controllerNames[0]);

  const controllerEndpoints = advertisedControllers(settings, controllerNames, endpoints, hostname);
  return { listeners, advertisedListeners, securityProtocols, interBrokerListenerName, controllerEndpoints };
}

/**
 * Builds the security protocol map. As in Kafka, controller listeners default to PLAINTEXT only if the map is unset and
 * no listener uses TLS or SASL.
 */
function protocols(
  settings: Settings,
  controllerNames: readonly string[],
  endpoints: readonly Endpoint[],
): Map<string, SecurityProtocol> {
  const key = 'listener.security.protocol.map';
  const map = parseProtocolMap(key, settings.text(key) ?? '');
  const names = [...controllerNames, ...endpoints.map(({ name }) => name)];
  if (settings.originals.has(key) || names.some((name) => isSecured(map.get(name)))) return map;
  for (const name of controllerNames) map.set(name, 'PLAINTEXT');
  return map;
}

function isSecured(protocol: SecurityProtocol | undefined): boolean {
  return protocol !== undefined && protocol !== 'PLAINTEXT';
}

/** Throws `ConfigError` if the controller listener has no protocol while another listener uses TLS or SASL. */
export function checkControllerProtocol(
  name: string,
  map: ReadonlyMap<string, SecurityProtocol>,
  listeners: readonly Pick<Endpoint, 'name'>[],
): void {
  const secured = listeners.find((each) => isSecured(map.get(each.name)));
  if (map.has(name) || secured === undefined) return;
  const protocol = map.get(secured.name);
  const others = listeners.flatMap((each) => (map.has(each.name) ? `${each.name}:${map.get(each.name)}` : []));
  throw new ConfigError(
    `The controller listener ${name} has no security protocol. It does not default to PLAINTEXT, because ${secured.name} uses ` +
      `${protocol}, and anyone who can reach a controller can create users and ACLs. Set ` +
      `listener.security.protocol.map=${[...others, `${name}:${protocol}`].join()}. Use ${name}:PLAINTEXT only if nothing but cluster ` +
      'nodes can reach that port.',
  );
}

function withProtocol(endpoint: Endpoint, map: ReadonlyMap<string, SecurityProtocol>): ListenerConfig {
  const securityProtocol = map.get(endpoint.name);
  if (securityProtocol === undefined) {
    throw new ConfigError(
      `No security protocol is defined for listener ${endpoint.name}. Add ${endpoint.name}:PLAINTEXT to ` +
        'listener.security.protocol.map.',
    );
  }
  return { ...endpoint, securityProtocol };
}

function withSasl(listener: ListenerConfig, settings: Settings): ListenerConfig {
  if (!listener.securityProtocol.startsWith('SASL')) return listener;
  return { ...listener, sasl: saslConfig(settings, listener.name) };
}

/**
 * The inter-broker SASL mechanism must be enabled on the listener that uses it. The check is skipped if the key is
 * unset, because a standalone broker does not need it.
 */
function checkMechanism(
  settings: Settings,
  key: string,
  listeners: readonly ListenerConfig[],
  name: string | undefined,
): void {
  const given = settings.originals.get(key);
  const sasl = listeners.find((listener) => listener.name === name)?.sasl;
  if (given === undefined || sasl === undefined) return;
  const enabled = sasl.mechanisms.map((mechanism) => mechanism.name);
  if (enabled.some((mechanism) => mechanism === given)) return;
  throw new ConfigError(
    `${key}=${given} must be one of the mechanisms in sasl.enabled.mechanisms for listener ${name}: ${enabled.join(', ')}.`,
  );
}

/** A controller in a multi-node cluster needs a controller listener. A broker-only node must not have one. */
function checkControllerListeners(
  settings: Settings,
  { roles, quorumVoters, quorumBootstrapServers }: QuorumConfig,
  names: readonly string[],
  endpoints: readonly Endpoint[],
): void {
  const given = `listeners=${settings.text('listeners')}`;
  const isThere = (name: string): boolean => endpoints.some((endpoint) => endpoint.name === name);

  if (!roles.controller) {
    const stray = names.find(isThere);
    if (stray === undefined) return;
    throw new ConfigError(
      `${given} includes ${stray}, which is a controller listener (controller.listener.names). This node is only a ` +
        'broker: remove it from listeners.',
    );
  }

  const missing = names.filter((name) => !isThere(name));
  if (missing.length === 0) return;
  if (settings.originals.has('controller.listener.names')) {
    throw new ConfigError(
      `controller.listener.names=${names} includes ${missing}, which is not in ${given}. Add it there, or leave ` +
        'controller.listener.names unset: a single broker reaches its controller in-process.',
    );
  }

  if (quorumVoters.length + quorumBootstrapServers.length === 0) return;
  throw new ConfigError(
    `${given} has no controller listener, which the other nodes need to reach this controller. Add ` +
      `${names[0]}://:9093, using the port configured on those nodes.`,
  );
}

/**
 * Validates the names in `early.start.listeners`, which has no other effect. Samsa always uses Kafka's default order:
 * controller listeners start before the ACLs are loaded, and all other listeners afterwards.
 */
function checkEarlyListeners(settings: Settings, known: readonly string[]): void {
  const key = 'early.start.listeners';
  const stray = splitList(settings.text(key) ?? '').find((name) => !known.includes(name.toUpperCase()));
  if (stray === undefined) return;
  throw new ConfigError(`${key} contains ${stray}, which is in neither listeners nor controller.listener.names.`);
}

function advertised(
  settings: Settings,
  controllerNames: readonly string[],
  endpoints: readonly Endpoint[],
  hostname: () => string,
): Endpoint[] {
  const given = settings.value('advertised.listeners') !== null;
  const key = given ? 'advertised.listeners' : 'listeners';
  const all = given ? parseEndpoints(key, splitList(settings.text(key) ?? '')) : endpoints;
  const stray = all.find(({ name }) => !endpoints.some((endpoint) => endpoint.name === name));
  if (stray !== undefined) {
    throw new ConfigError(
      `advertised.listeners has ${stray.name}, which is not in listeners=${settings.text('listeners')}. Every advertised ` +
        'listener must match a listener of the same name.',
    );
  }
  const forClients = all.filter(({ name }) => !controllerNames.includes(name));
  if (forClients.length === 0) throw new ConfigError(`${key} contains no client listener; at least one is required.`);
  const meta = forClients.find(({ host }) => host === '0.0.0.0' || host === '::');
  if (meta !== undefined) {
    throw new ConfigError(
      `${key} would tell clients to connect to ${meta.host}, which is not an address that they can reach. Set ` +
        `advertised.listeners=${meta.name}://<a host that clients can reach>:${meta.port}.`,
    );
  }
  return forClients.map((endpoint) => (endpoint.host === '' ? { ...endpoint, host: hostname() } : endpoint));
}

/**
 * The endpoints at which other nodes reach this controller: the advertised addresses, falling back to the listener
 * addresses.
 */
function advertisedControllers(
  settings: Settings,
  controllerNames: readonly string[],
  endpoints: readonly Endpoint[],
  hostname: () => string,
): Endpoint[] {
  const advertised = parseEndpoints('advertised.listeners', splitList(settings.text('advertised.listeners') ?? ''));
  return controllerNames.flatMap((name) => {
    const endpoint = [...advertised, ...endpoints].find((each) => each.name === name);
    if (endpoint === undefined) return [];
    const isAnyHost = endpoint.host === '' || endpoint.host === '0.0.0.0' || endpoint.host === '::';
    return isAnyHost ? { ...endpoint, host: hostname() } : endpoint;
  });
}

function interBrokerName(
  settings: Settings,
  protocolOf: ReadonlyMap<string, SecurityProtocol>,
  controllerNames: readonly string[],
  advertisedListeners: readonly Endpoint[],
): string {
  const given = settings.text('inter.broker.listener.name');
  if (given && settings.originals.has('security.inter.broker.protocol')) {
    throw new ConfigError('Only one of inter.broker.listener.name and security.inter.broker.protocol may be set.');
  }

  const name = (given || settings.text('security.inter.broker.protocol') || 'PLAINTEXT').toUpperCase();
  if (controllerNames.includes(name)) {
    throw new ConfigError(
      `inter.broker.listener.name=${name} is one of controller.listener.names; inter-broker traffic needs a separate listener.`,
    );
  }

  if (advertisedListeners.some((endpoint) => endpoint.name === name)) return name;
  if (given || settings.originals.has('security.inter.broker.protocol')) {
    const known = advertisedListeners.map((endpoint) => endpoint.name).join(', ');
    const key = given ? 'inter.broker.listener.name' : 'security.inter.broker.protocol';
    throw new ConfigError(`${key}=${name} is not an advertised listener. Use one of ${known}.`);
  }

  // Kafka requires `inter.broker.listener.name` if no listener is named PLAINTEXT. Samsa infers it if there is only one
  // candidate.
  const plain = advertisedListeners.filter((endpoint) => protocolOf.get(endpoint.name) === 'PLAINTEXT');
  const candidates = plain.length > 0 ? plain : advertisedListeners;
  if (candidates.length === 1) return candidates[0]!.name;
  throw new ConfigError(
    `inter.broker.listener.name must specify which of ${candidates.map((endpoint) => endpoint.name).join(', ')} brokers use; ` +
      'there is no default because none of them is named PLAINTEXT.',
  );
}
