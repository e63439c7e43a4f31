import { KafkaError } from '../../../protocol/errors.ts';
import { BrokerConnection, type ClientPorts } from '../../client/connection/broker-connection.ts';
import { Throttles } from '../../client/connection/throttles.ts';
import { LocalClient } from '../../client/local/local-client.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Connection, FrameHandler } from '../../common/net/connection.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { javaAddress } from '../../common/platform/network/ip-address.ts';
import type { Network } from '../../common/platform/network/network.ts';
import type { Random } from '../../common/platform/random.ts';
import type { Tracing } from '../../common/platform/tracing.ts';
import { type ExcerptFor, MAX_RECORD_BYTES } from '../../common/records/excerpt.ts';
import { ANONYMOUS, type Principal } from '../../common/security/principal.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { poolClientOf } from '../handlers/request-context.ts';
import { brokerHandlers } from '../handlers/table.ts';
import type { Endpoint } from '../metadata/image/image.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { servedApis } from './dispatcher.ts';
import { introduce } from './request-context.ts';

export interface LocalClientOptions extends Pick<ClientPorts, 'keepsNoRecords'> {
  /** The client ID. Defaults to `samsa-local`. */
  readonly clientId?: string;
  /**
   * The name of the listener that the client is treated as being connected to. Defaults to the first non-controller
   * listener.
   */
  readonly listenerName?: string;
  /**
   * The address and port of the remote client on whose behalf requests are made, such as an HTTP caller. Defaults to
   * this machine.
   */
  readonly clientHost?: string;
  readonly clientPort?: number;
  /** The authenticated user. Default: ANONYMOUS. */
  readonly principal?: Principal;
  /** The maximum size of a record extracted from a compressed batch. Default: 8 MiB. */
  readonly maxRecordBytes?: number;
}

export interface LocalClientsOptions extends Pick<ClientPorts, 'onOversized' | 'topicIdOf'> {
  /** The request handler, which is the same one that serves network connections. */
  readonly serve: FrameHandler;
  readonly config: BrokerConfig;
  readonly advertisedListeners: readonly Endpoint[];
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly excerptFor: ExcerptFor;
  /** Returns a topic's `max.message.bytes`. */
  readonly maxMessageBytesOf: (topic: string) => number;
  readonly timeBudget: TimeBudget;
  readonly brokerClient: BrokerClient;
  readonly tracing?: Tracing | undefined;
}

/** A topic's size limit raises that of its readers up to here. A record's JSON can be six times as large. */
const MAX_RAISED_RECORD_BYTES = 16 * 1024 ** 2;

const CLOSED = new KafkaError('NETWORK_EXCEPTION', 'the client is closed');

/** Opens and tracks in-process clients, whose requests go to the same handler as those of network connections. */
export class LocalClients {
  readonly #options: LocalClientsOptions;
  readonly #newestVersions = new Map(servedApis(brokerHandlers).map(({ apiKey, maxVersion }) => [apiKey, maxVersion]));
  readonly #open = new Set<LocalClient>();
  /**
   * The throttle state, which is shared by all clients with the same user and client ID, because HTTP clients often
   * reconnect for each request.
   */
  readonly throttles: Throttles;
  #isClosed = false;

  constructor(options: LocalClientsOptions) {
    this.#options = options;
    this.throttles = new Throttles(options.clock);
  }

  /** What a topic accepts can be read, unless the operator has set a limit for reading. */
  #acceptedBytes(topic: string | undefined): number {
    const { config, maxMessageBytesOf } = this.#options;
    if (topic === undefined || config.settings.originals.has('http.consume.max.record.bytes')) return 0;
    return Math.min(maxMessageBytesOf(topic), MAX_RAISED_RECORD_BYTES);
  }

  /** Opens an in-process client. Throws `RangeError` if the requested listener does not exist. */
  open(options: LocalClientOptions): LocalClient {
    const { serve, config, clock, random, network, tracing, excerptFor, timeBudget, brokerClient } = this.#options;
    const { clientId = 'samsa-local', clientPort = 0, principal, maxRecordBytes = MAX_RECORD_BYTES } = options;

    // Converts IPv4-mapped IPv6 addresses to the form that ACLs use.
    const clientHost = javaAddress(options.clientHost ?? '127.0.0.1');
    const user = { clientId, principal: principal ?? ANONYMOUS, clientHost: `/${clientHost}` };
    const { address, ...listener } = this.#listener(options.listenerName);

    const closed = new AbortController();
    const excerpt = excerptFor({ client: poolClientOf(user), signal: closed.signal });
    // On a direct connection, the other broker sees an anonymous client at this broker's address. That also works with
    // Apache Kafka's brokers, but is correct only if no ACL can depend on the client's own address.
    const isAnonymous = listener.securityProtocol === 'PLAINTEXT' && user.principal.name === ANONYMOUS.name;
    const isDirect = isAnonymous && !config.authorizerClassName;

    const client = new LocalClient({
      clientId,
      clock,
      random,
      network,
      tracing,
      excerpt: (batch, limits) =>
        excerpt(batch, { ...limits, maxRecordBytes: Math.max(maxRecordBytes, this.#acceptedBytes(limits.topic)) }),
      keepsNoRecords: options.keepsNoRecords,
      timeBudget,
      onOversized: this.#options.onOversized,
      topicIdOf: this.#options.topicIdOf,
      throttles: this.throttles.of(user.principal.name).of(clientId),
      address,
      newestVersions: this.#newestVersions,
      openOther: isDirect
        ? BrokerConnection.open
        : (other) => brokerClient.connectAs({ ...user, clientListener: listener.listenerName }, other),
      serve: principal === undefined ? serve : servedAs(principal, serve),
      identity: { ...listener, clientHost, clientPort },
      maxRequestBytes: config.socketRequestMaxBytes,
    });

    client.onClose(() => {
      this.#open.delete(client);
      closed.abort(CLOSED);
    });
    this.#open.add(client);
    if (this.#isClosed) void client.close();
    return client;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#open].map((client) => client.close()));
  }

  #listener(name = this.#options.config.advertisedListeners[0]!.name) {
    const { config, advertisedListeners } = this.#options;
    const address = advertisedListeners.find((each) => each.name === name);
    if (address === undefined) {
      const names = advertisedListeners.map((each) => each.name).join(', ');
      throw new RangeError(`unknown listener ${name}: expected one of ${names}`);
    }
    return { address, listenerName: name, securityProtocol: config.securityProtocols.get(name) ?? 'PLAINTEXT' };
  }
}

/**
 * Wraps `serve` so that every connection that the client opens gets the given principal. A client can have several
 * connections, because cancellable requests use their own.
 */
function servedAs(principal: Principal, serve: FrameHandler): FrameHandler {
  const introduced = new WeakSet<Connection>();
  return (frame, connection, slot) => {
    if (!introduced.has(connection)) introduce(connection, principal, null);
    introduced.add(connection);
    return serve(frame, connection, slot);
  };
}
