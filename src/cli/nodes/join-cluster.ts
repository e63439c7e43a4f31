import { EndpointType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_CLUSTER } from '../../../protocol/schema/60-describe-cluster.ts';
import { CONTROLLER_REGISTRATION } from '../../../protocol/schema/70-controller-registration.ts';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { NEW_NODE } from '../../broker/metadata/control/broker-control.ts';
import { supportedFeatures } from '../../broker/metadata/features.ts';
import { RETRY_MS } from '../../broker/peers/cluster-bootstrap.ts';
import type { NodeClient } from '../../broker/peers/node-client.ts';
import { NodeConnections } from '../../broker/peers/node-connections.ts';
import type { ClientPorts } from '../../client/connection/broker-connection.ts';
import type { Address } from '../../client/connection/client-config.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { retry } from '../../common/async/retry.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { SECURITY_PROTOCOLS } from '../../common/config/listeners.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Network } from '../../common/platform/network/network.ts';
import { controllerListener } from './node-settings.ts';

const REQUEST_TIMEOUT_MS = 5000;
/**
 * The timeout for joining a cluster. It is long enough that all machines of a new cluster can be started at the same
 * time.
 */
const TIMEOUT_MS = 30_000;

export interface JoinPorts extends ClientPorts {
  readonly network: Network;
  readonly logger: Logger;
}

export interface FoundCluster {
  readonly clusterId: string;
  /** The active controller's ID, or −1 if there is none. */
  readonly activeId: number;
  readonly controllers: readonly (Address & { readonly id: number })[];
}

/**
 * Sends controllers the requests that a machine needs to join a cluster, using the node's TLS and authentication
 * settings (ADR 0061).
 */
export class Controllers {
  readonly #config: BrokerConfig;
  readonly #ports: JoinPorts;
  readonly #listenerName: string;
  readonly #nodes: NodeClient;

  constructor(config: BrokerConfig, ports: JoinPorts) {
    this.#config = config;
    this.#ports = ports;
    this.#listenerName = controllerListener(config).name;
    const connections = new NodeConnections({
      config: { ...config, socketConnectionSetupTimeoutMs: REQUEST_TIMEOUT_MS },
      settings: () => config.settings,
      ports,
      logger: ports.logger,
    });
    this.#nodes = connections.client(this.#listenerName, {
      clientId: 'samsa-join',
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
  }

  /**
   * Describes the cluster at a controller address. Rejects with `ConfigError` if the address is a client listener, and
   * with `ConnectionError` if there is no response.
   */
  async describe(address: Address): Promise<FoundCluster> {
    const response = await this.#nodes.send(this.#peer(address), DESCRIBE_CLUSTER, {
      endpointType: EndpointType.CONTROLLER,
    });
    const name = hostAndPort(address.host, address.port);
    if (response.errorCode === ErrorCode.MISMATCHED_ENDPOINT_TYPE) {
      throw new ConfigError(
        `--join ${name} is a client listener. Use that machine's controller port, by default the next port: ` +
          `--join ${hostAndPort(address.host, address.port + 1)}`,
      );
    }
    throwIfFailed(response, `the cluster at ${name}`);
    if (response.clusterId === '') {
      throw new ConnectionError(`the controller at ${name} does not belong to a cluster yet`);
    }
    const controllers = response.brokers.map(({ brokerId: id, host, port }) => ({ id, host, port }));
    return { clusterId: response.clusterId, activeId: response.controllerId, controllers };
  }

  /**
   * Reserves a range of node IDs for this machine by registering its controller before that controller starts for the
   * first time. Resolves to false if another node already uses an ID in the range.
   * @param incarnationId must be the same for each attempt, so that retries are idempotent
   */
  async reserve(cluster: FoundCluster, controllerId: number, incarnationId: string, own: Address): Promise<boolean> {
    const active = cluster.controllers.find(({ id }) => id === cluster.activeId);
    if (active === undefined) throw new KafkaError('NOT_CONTROLLER', 'the cluster has no active controller');
    const name = this.#listenerName;
    const securityProtocol = SECURITY_PROTOCOLS.indexOf(this.#config.securityProtocols.get(name) ?? 'PLAINTEXT');
    const response = await this.#nodes.send(this.#peer(active), CONTROLLER_REGISTRATION, {
      controllerId,
      incarnationId,
      zkMigrationReady: false,
      listeners: [{ name, ...own, securityProtocol }],
      features: [...supportedFeatures, NEW_NODE],
    });
    if (response.errorCode === ErrorCode.DUPLICATE_BROKER_REGISTRATION) return false;
    throwIfFailed(response, `the registration of node ${controllerId}`);
    return true;
  }

  /** Retries `work` against each address in turn until it succeeds. Rejects with a user-facing message after 30 s. */
  withRetries<T>(addresses: readonly Address[], work: (address: Address) => Promise<T>): Promise<T> {
    const { clock, logger } = this.#ports;
    const deadlineMs = clock.monotonic() + TIMEOUT_MS;
    let address = addresses[0]!;
    const attempt = () => work(address);
    return retry(clock, attempt, (cause, retries) => {
      if (!(cause instanceof ConnectionError || cause instanceof KafkaError)) throw cause;
      const name = hostAndPort(address.host, address.port);
      const why = `this machine cannot join the cluster at ${name}: ${cause.message}. ${adviceFor(cause, address)}`;
      if (clock.monotonic() >= deadlineMs) throw new Error(why, { cause });
      if (retries === 0) logger.warn({}, `${why} Retrying for ${TIMEOUT_MS / 1000} s`);
      address = addresses[(retries + 1) % addresses.length]!;
      return RETRY_MS;
    });
  }

  close(): void {
    this.#nodes.close();
  }

  #peer({ host, port }: Address) {
    return { id: -1, endpoints: [{ name: this.#listenerName, host, port }] };
  }
}

function adviceFor(failure: ConnectionError | KafkaError, { host }: Address): string {
  if (failure instanceof KafkaError && failure.error === 'CLUSTER_AUTHORIZATION_FAILED') {
    return "Nodes must authenticate with SASL or certificates. Add the nodes' principal to super.users on every machine.";
  }
  if (failure instanceof KafkaError) return "Start a majority of the cluster's controllers; samsa cluster lists them.";
  return (
    `Check the address, the firewall, and that both machines have the same settings for TLS and SASL. A cluster that ` +
    `listens only on localhost must be restarted with --host ${host}.`
  );
}
