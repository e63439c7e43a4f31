/**
 * Charges the connections that HTTP users need to other brokers, and the responses arriving on them, to those users
 * (ADR 0152). The other broker counts these connections against this broker's address, like its own traffic.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { ReceivingPorts } from '../../client/broker-connection.ts';
import type { Address } from '../../client/client-config.ts';
import type { BrokerLink } from '../../client/connection-pool.ts';
import { Lines } from '../../common/async/lines.ts';
import { SharedSemaphore } from '../../common/async/semaphore.ts';
import { sleep } from '../../common/async/sleep.ts';
import { FairPool } from '../../common/collections/fair-pool.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { hostAndPort } from '../../common/net/address.ts';
import type { ConnectionLimits } from '../../common/net/limits.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { javaAddress } from '../../common/platform/network/ip-address.ts';

/** The fraction of each of the other broker's limits that users may take. The rest is for the brokers' own traffic. */
const FOR_USERS = 1 / 2;
/** A queue worker or a stream needs two connections to a broker. */
const PER_HTTP_CONNECTION = 2;
/** The size of the large responses that are received from one broker at a time, in total and for one user. */
const RECEIVING_BYTES = { all: 16 * 1024 ** 2, user: 4 * 1024 ** 2 };
/** This much of a response is read before it waits for its turn. */
const READ_BUFFER_BYTES = 4096;

export interface UserConnectionsOptions {
  readonly clock: Clock;
  /** This broker's limits. The other brokers are assumed to have the same. */
  readonly limits: () => ConnectionLimits;
  /** The `connection_creation_rate` quota of an address, or the default quota if the address is not known yet. */
  readonly creationRate: (ip: string | null) => number | undefined;
  readonly brokerCount: () => number;
  readonly maxDescriptors: number;
  readonly maxHttpConnections: number;
}

export interface UserRoute {
  /** The `poolClient` that pays. */
  readonly client: string;
  readonly address: Address;
  /** The listener of the other broker that `connect` uses. */
  readonly listenerName: string;
  /** Aborted when the user's client is closed. */
  readonly signal: AbortSignal;
}

/** What all users together have at one other broker. */
class Destination {
  readonly connections = new FairPool(0);
  readonly receiving = new SharedSemaphore(RECEIVING_BYTES.all, RECEIVING_BYTES.user);
  /** The turns to connect under `connection_creation_rate`: first among a user's connections, then among users. */
  readonly ofUser = new Lines();
  readonly ofAll = new Lines();
}

export class UserConnections {
  readonly #options: UserConnectionsOptions;
  /** Only brokers to which users have connections, by address. */
  readonly #destinations = new Map<string, Destination>();
  readonly #memory = {
    readBuffer: Buffer.allocUnsafeSlow(READ_BUFFER_BYTES),
    frames: { take: (bytes: number) => Buffer.allocUnsafe(bytes), release: () => {} },
  };
  /** The address that this broker's connections come from, once it has made one. */
  #ownIp: string | null = null;

  constructor(options: UserConnectionsOptions) {
    this.#options = options;
  }

  /**
   * Opens a connection, which is charged until the caller closes it. Rejects with BROKER_NOT_AVAILABLE if the user has
   * used up its share.
   */
  async open(route: UserRoute, connect: (ports: ReceivingPorts) => Promise<BrokerLink>): Promise<BrokerLink> {
    const { client, address, listenerName, signal } = route;
    signal.throwIfAborted();
    const name = hostAndPort(address.host, address.port);
    const destination = getOrInsert(this.#destinations, name, () => new Destination());
    const { connections, receiving } = destination;
    connections.capacity = this.#capacity(listenerName);
    if (!connections.tryTake(client)) {
      const fix = "send the request there, or raise the brokers' connection limits";
      const why = `${client} has used up its share of the ${connections.capacity} connections for users to ${name}`;
      throw new KafkaError('BROKER_NOT_AVAILABLE', `${why}: ${fix}`);
    }
    let isCharged = true;
    const release = (): void => {
      if (!isCharged) return;
      isCharged = false;
      connections.release(client);
      if (connections.used === 0) this.#destinations.delete(name);
    };
    try {
      await this.#pace(destination, route);
      const link = await connect({
        memory: this.#memory,
        receivingTurn: (bytes, receive) => void receiving.run(client, undefined, receive, bytes),
      });
      if (link.localAddress !== undefined) this.#ownIp = javaAddress(link.localAddress);
      return withRelease(link, release);
    } catch (failure) {
      release();
      throw failure;
    }
  }

  #capacity(listenerName: string): number {
    const { limits, brokerCount, maxDescriptors, maxHttpConnections } = this.#options;
    const { maxConnections, maxConnectionsPerIp, maxConnectionsPerIpOverrides, ofListeners } = limits();
    const ofAddress = maxConnectionsPerIpOverrides?.get(this.#ownIp ?? '') ?? maxConnectionsPerIp;
    const ofListener = ofListeners?.get(listenerName)?.maxConnections ?? maxConnections;
    // Logs may have half of the file descriptors, and users' connections take one at each end.
    const ofAllPeers = Math.min(maxConnections, ofListener, maxDescriptors / 4);
    const admitted = Math.min(ofAddress, ofAllPeers / Math.max(1, brokerCount() - 1));
    // It takes one connection to learn which override applies.
    return Math.max(1, Math.min(Math.floor(admitted * FOR_USERS), PER_HTTP_CONNECTION * maxHttpConnections));
  }

  async #pace({ ofUser, ofAll }: Destination, { client, signal }: UserRoute): Promise<void> {
    const { clock, creationRate } = this.#options;
    const perSecond = creationRate(this.#ownIp);
    if (perSecond === undefined) return;
    const pause = () => sleep(clock, 1000 / (Math.max(1, perSecond) * FOR_USERS), signal);
    await ofUser.run(client, signal, () => ofAll.run('', signal, pause));
  }
}

function withRelease(link: BrokerLink, release: () => void): BrokerLink {
  return {
    get isClosed() {
      return link.isClosed;
    },
    versionOf: (...args) => link.versionOf(...args),
    send: (...args) => link.send(...args),
    close() {
      link.close();
      release();
    },
  };
}
