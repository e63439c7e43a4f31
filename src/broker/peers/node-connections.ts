import { KafkaError } from '../../../protocol/errors.ts';
import { certificateAdvice, identifyProtocol, isCertificateError, systemCode } from '../../client/connection/advice.ts';
import {
  BrokerConnection,
  type ClientPorts,
  type ConnectionConfig,
} from '../../client/connection/broker-connection.ts';
import {
  type Address,
  ClientConfigError,
  type SaslCredentials,
  saslCredentials,
} from '../../client/connection/client-config.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { listenerPrefix } from '../../common/config/listener-values.ts';
import type { SecurityProtocol } from '../../common/config/listeners.ts';
import type { Settings } from '../../common/config/settings.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { ClientTls } from '../../common/platform/network/network.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { CertificateExpiry } from '../security/certificate-expiry.ts';
import { NodeClient } from './node-client.ts';

/** The client settings shared by all connections that are used for the same kind of traffic. */
export interface Purpose {
  readonly clientId: string;
  /** How long to wait for a response. */
  readonly requestTimeoutMs: number;
  /** See `ClientPorts.memory`. */
  readonly memory?: ClientPorts['memory'];
}

export interface NodeConnectionsOptions {
  readonly config: BrokerConfig;
  /** The current settings. Only the TLS settings can change at runtime. */
  readonly settings: () => Settings;
  readonly ports: ClientPorts;
  /**
   * Monitors the expiry of client certificates. This is needed on broker-only nodes, which use a certificate to connect
   * to the controllers but have no controller listener that would monitor it. Without it, `reload` does nothing.
   */
  readonly certificates?: CertificateExpiry;
  /** Whether the cluster has other nodes, which must accept a renewed certificate. Default: it has. */
  readonly hasPeers?: () => boolean;
  readonly logger: Logger;
}

/**
 * Outbound connections from this node to others. The target listener's name determines whether they use TLS, which
 * certificate this node presents, and how it authenticates. The configs are the same as in Kafka.
 */
export class NodeConnections {
  readonly #options: NodeConnectionsOptions;
  readonly #warnings: RepeatedWarnings;
  /** TLS settings by listener. Loaded by `preload` or the first connection, and reloaded when they change. */
  readonly #tls = new Map<string, Promise<ClientTls>>();
  /** SASL credentials by listener, cached so that connections share a token. */
  readonly #saslCredentials = new Map<string, SaslCredentials>();
  readonly #reloads = new Mutex();

  constructor(options: NodeConnectionsOptions) {
    this.#options = options;
    this.#warnings = new RepeatedWarnings(options.ports.clock);
  }

  /**
   * Creates a client for the named listener on the cluster's nodes.
   * @param serve handles requests to the local node, with broker privileges
   */
  client(listenerName: string, purpose: Purpose, serve?: FrameHandler): NodeClient {
    const { nodeId: id } = this.#options.config;
    const self = serve === undefined ? undefined : { id, clientId: purpose.clientId, serve };
    return new NodeClient({ listenerName, connect: this.to(listenerName, purpose), self });
  }

  /**
   * Returns a function that connects to the named listener on other nodes. All failures, even authentication failures,
   * are reported as `ConnectionError` so that callers retry, because the configuration may be corrected at runtime.
   * Advice on how to correct it is logged.
   */
  to(listener: string, { memory, ...client }: Purpose): (address: Address) => Promise<BrokerConnection> {
    const ports = memory === undefined ? this.#options.ports : { ...this.#options.ports, memory };
    return async (address) => {
      try {
        return await BrokerConnection.open(address, await this.configOf(listener, client), ports);
      } catch (failure) {
        this.#warn(address, listener, failure);
        if (failure instanceof ConnectionError) throw failure;
        throw new ConnectionError(`no connection to ${hostAndPort(address.host, address.port)}`, { cause: failure });
      }
    };
  }

  /** The configuration for the next connection. Rejects with `ConfigError` if a setting is missing or invalid. */
  async configOf(listener: string, client: Purpose): Promise<ConnectionConfig> {
    const protocol = this.#protocolOf(listener);
    return {
      ...client,
      tls: protocol.endsWith('SSL') ? await this.#tlsOf(listener) : undefined,
      sasl: protocol.startsWith('SASL') ? this.#credentialsFor(listener) : undefined,
      connectTimeoutMs: this.#options.config.socketConnectionSetupTimeoutMs,
    };
  }

  /** Loads the TLS settings now, so that a renewal is checked even if it precedes the first connection. */
  async preload(): Promise<void> {
    const { listeners, interBrokerListenerName, controllerListenerNames } = this.#options.config;
    const ofBrokers = listeners.flatMap(({ name }) => (name === interBrokerListenerName ? name : []));
    for (const listener of [...ofBrokers, ...controllerListenerNames.slice(0, 1)]) {
      // The first connection tries again, and reports the failure.
      if (this.#protocolOf(listener).endsWith('SSL')) await this.#tlsOf(listener).catch(() => {});
    }
  }

  /** Reloads the keystores and truststores. If one is unusable, new connections keep using the previous version. */
  reload(): Promise<void> {
    return this.#reloads.run(async () => {
      for (const [listener, current] of this.#tls) {
        await this.#options.certificates?.attempt(listener, 'outbound', async () => {
          this.#tls.set(listener, Promise.resolve(await this.#loadTls(listener, await current)));
        });
      }
    });
  }

  #protocolOf(listener: string): SecurityProtocol {
    return this.#options.config.securityProtocols.get(listener) ?? 'PLAINTEXT';
  }

  #tlsOf(listener: string): Promise<ClientTls> {
    const known = this.#tls.get(listener);
    if (known !== undefined) return known;
    const loading = this.#loadTls(listener);
    this.#tls.set(listener, loading);
    loading.catch(() => this.#tls.delete(listener));
    return loading;
  }

  async #loadTls(listener: string, replaced?: ClientTls): Promise<ClientTls> {
    const { nodeTls } = await import('../../common/security/client-tls.ts');
    const { checkPeersAccept } = await import('../security/peer-trust.ts');
    const { config, settings, ports, hasPeers = () => true } = this.#options;
    const tls = await nodeTls(settings(), listener, { cert: replaced?.cert, nowMs: ports.clock.now() });
    if (replaced !== undefined && hasPeers()) await checkPeersAccept(config, settings(), listener, replaced, tls);
    if (tls.cert !== undefined) this.#options.certificates?.track(listener, tls.cert);
    return tls;
  }

  #credentialsFor(listener: string): SaslCredentials {
    const isOfControllers = this.#options.config.controllerListenerNames.includes(listener);
    return getOrInsert(this.#saslCredentials, listener, () =>
      nodeCredentials(this.#options.config.settings, listener, mechanismKey(isOfControllers)),
    );
  }

  #warn({ host, port }: Address, listener: string, failure: unknown): void {
    const protocol = this.#protocolOf(listener);
    const advice = adviceFor(failure, { host, port }, listener, protocol);
    if (advice === undefined) return;
    const peer = hostAndPort(host, port);
    this.#warnings.warn(`${listener} ${peer}`, () => {
      const { logger } = this.#options;
      logger.warn({ listener, peer, err: failure }, `connecting to ${peer} (${protocol}) failed: ${advice}`);
    });
  }
}

function mechanismKey(isOfControllers: boolean) {
  return isOfControllers ? 'sasl.mechanism.controller.protocol' : 'sasl.mechanism.inter.broker.protocol';
}

/**
 * Returns the SASL credentials with which this node authenticates to other nodes. As in Kafka, they are the `username`
 * and `password` options of the JAAS entry that also lists the listener's users (`user_alice="…"`). For OAUTHBEARER,
 * the `sasl.oauthbearer.…` configs specify where to obtain a token. Throws `ConfigError`.
 */
function nodeCredentials(settings: Settings, listener: string, mechanismKey: string): SaslCredentials {
  const mechanism = settings.text(mechanismKey) ?? '';
  const own = `${listenerPrefix(listener)}${mechanism.toLowerCase()}.`;
  const key = `${own}sasl.jaas.config`;
  const properties = new Map([['sasl.mechanism', mechanism]]);
  for (const prefix of ['', listenerPrefix(listener), own]) {
    for (const [name, value] of settings.originals) {
      if (name.startsWith(`${prefix}sasl.oauthbearer.`)) properties.set(name.slice(prefix.length), value);
    }
  }
  const jaas = settings.originals.get(key);
  if (jaas !== undefined) properties.set('sasl.jaas.config', jaas);
  try {
    return saslCredentials(properties);
  } catch (cause) {
    if (!(cause instanceof ClientConfigError)) throw cause;
    const given = settings.originals.has(mechanismKey) ? '' : ' (the default)';
    throw new ConfigError(
      `This node cannot authenticate to the listener ${listener} of other nodes, with ${mechanismKey}=${mechanism}${given} and ${key}: ${cause.message}.`,
      { cause },
    );
  }
}

/**
 * Matches network error codes such as ECONNREFUSED, which are expected when a node stops. EPROTO is excluded because it
 * comes from OpenSSL.
 */
const NETWORK_CODE = /^E(?!PROTO$)[A-Z]+$/;

/** Advice on fixing a connection failure. Undefined if the other node is merely unreachable. */
function adviceFor(
  failure: unknown,
  address: Address,
  listener: string,
  protocol: SecurityProtocol,
): string | undefined {
  if (failure instanceof ConfigError) return failure.message;
  if (failure instanceof KafkaError) return `${failure.message}. ${authenticationAdvice(failure, listener)}`;
  if (isCertificateError(failure)) return certificateAdvice(failure, address);
  if (!(failure instanceof ConnectionError) || NETWORK_CODE.test(systemCode(failure) ?? '')) return undefined;
  // Give no advice for a timeout: the other node did not close the connection, so its log will not show a reason.
  if (failure.isConnectTimeout || failure.isWithoutResponse) return undefined;
  if (failure.received !== undefined) return identifyProtocol(failure);
  if (protocol === 'PLAINTEXT') return undefined;
  return (
    `it closed the connection. Its log has the reason. Usually it does not trust this node's certificate ` +
    `(check its ssl.truststore.* configs), or that its listener has a different protocol in listener.security.protocol.map.`
  );
}

function authenticationAdvice({ error, message }: KafkaError, listener: string): string {
  switch (error) {
    case 'SASL_AUTHENTICATION_FAILED':
      if (message.includes('OAUTHBEARER')) {
        return "Correct this node's sasl.oauthbearer.… configs; the other node's log shows why it rejected the token.";
      }
      return `Correct username and password in ${listenerPrefix(listener)}….sasl.jaas.config here, or create the user on the other node.`;
    case 'UNSUPPORTED_SASL_MECHANISM':
      return 'All nodes need the same sasl.mechanism.inter.broker.protocol and sasl.mechanism.controller.protocol.';
    case 'ILLEGAL_SASL_STATE':
    case 'UNSUPPORTED_VERSION':
      return `The listener on the other node does not use SASL. All nodes need the same listener.security.protocol.map.`;
    default:
      return "See the other node's log for the reason.";
  }
}
