import { KafkaError } from '../../../protocol/errors.ts';
import type { BrokerConnection } from './broker-connection.ts';

/** A network connection to a broker, or a link to the in-process broker. */
export type BrokerLink = Pick<BrokerConnection, 'isClosed' | 'send' | 'versionOf' | 'close'>;

interface Pooled {
  readonly opened: Promise<BrokerLink>;
  /** Closes the connection, or aborts the pending connection attempt. */
  readonly close: () => void;
}

/**
 * A pool of named connections. Each connection is opened on first use, and is opened again if it is needed after it has
 * closed.
 */
export class ConnectionPool {
  /**
   * The connections by name, including those that are still being opened, so that concurrent callers share one
   * connection attempt.
   */
  readonly #connections = new Map<string, Pooled>();
  #isClosed = false;

  async get(name: string, open: () => Promise<BrokerLink>): Promise<BrokerLink> {
    if (this.#isClosed) throw disconnected();
    const existing = this.#connections.get(name);
    if (existing !== undefined) {
      const connection = await existing.opened;
      if (!connection.isClosed) return connection;
      // Closing the old connection fails any requests that are still waiting for a throttle to expire, and cancels
      // their timers.
      connection.close();
      // Another caller may already be reconnecting.
      if (this.#connections.get(name) !== existing) return this.get(name, open);
    }
    const pooled = pool(open());
    this.#connections.set(name, pooled);
    try {
      return await pooled.opened;
    } catch (failure) {
      if (this.#connections.get(name) === pooled) this.#connections.delete(name);
      throw failure;
    }
  }

  /**
   * Closes the connections whose names start with `prefix`, or all of them by default. Pending requests are rejected;
   * later requests reconnect.
   */
  disconnect(prefix = ''): void {
    for (const [name, { close }] of this.#connections) {
      if (!name.startsWith(prefix)) continue;
      this.#connections.delete(name);
      close();
    }
  }

  /** Closes all connections permanently. */
  close(): void {
    this.#isClosed = true;
    this.disconnect();
  }
}

function pool(opening: Promise<BrokerLink>): Pooled {
  let abort = (): void => {};
  const opened = new Promise<BrokerLink>((resolve, reject) => {
    opening.then(resolve, reject);
    abort = () => reject(disconnected());
  });
  const close = (): void => {
    abort();
    opening.then(
      (connection) => connection.close(),
      () => {},
    );
  };
  return { opened, close };
}

function disconnected(): KafkaError {
  return new KafkaError('NETWORK_EXCEPTION', 'the client is closed');
}
