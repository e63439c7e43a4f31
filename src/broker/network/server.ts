import { TimeBudget } from '../../common/async/time-budget.ts';
import { BufferPool } from '../../common/collections/buffer-pool.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { BoundListener, FrameHandler, ListenerConfig } from '../../common/net/connection.ts';
import { ConnectionQuotas, type ConnectionQuotasOptions } from '../../common/net/connection-quotas.ts';
import {
  type ConnectionLimits,
  DEFAULT_QUEUED_REQUEST_BYTES,
  type NetLimits,
  UNAUTHENTICATED_REQUEST_BYTES,
} from '../../common/net/limits.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import { codeOf } from '../../common/platform/failure.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import { javaAddress } from '../../common/platform/network/ip-address.ts';
import type { ListeningPort, Network, Receiver, Socket } from '../../common/platform/network/network.ts';
import { readInto } from '../../common/platform/network/onread.ts';
import type { ListenerTls, TlsFront } from '../../common/platform/network/tls-front.ts';
import type { ConnectionPorts } from './connection-ports.ts';
import { RequestMemory } from './request-memory.ts';
import { SocketConnection } from './socket-connection.ts';

export interface SocketServerOptions {
  readonly listeners: readonly ListenerConfig[];
  readonly handler: FrameHandler;
  readonly limits: NetLimits;
  /**
   * Returns how long to throttle a new connection from an IP address. By default, there is no per-IP connection rate
   * limit.
   */
  readonly addressThrottleMs?: ConnectionQuotasOptions['addressThrottleMs'];
  /** The file descriptor limit (`ulimit -n`). Default: no limit. */
  readonly maxDescriptors?: number;
  /** Buffer pool for large frames. Request handlers may release the buffers. */
  readonly buffers?: BufferPool;
  /** Shares event loop time among connections. By default, the server creates its own. */
  readonly timeBudget?: TimeBudget;
  readonly clock: Clock;
  readonly network: Network;
  readonly logger: Logger;
  /** A hint for HTTP clients that connect to a Kafka listener by mistake. */
  readonly whereHttpIs?: string;
}

/** Thrown when a listener cannot bind to its address. */
export class ListenError extends Error {
  override readonly name = 'ListenError';
  readonly code = 'LISTEN_FAILED';
  /** If the port is in use, the config that sets it. */
  readonly takenPortKey: string | undefined;

  constructor(message: string, options?: ErrorOptions & { readonly takenPortKey?: string | undefined }) {
    super(message, options);
    this.takenPortKey = options?.takenPortKey;
  }
}

/**
 * The size of the shared read buffer, which limits every socket read except those for the remainder of a large frame.
 * It is big enough to read several 64 KB batches in a single system call.
 */
const READ_BUFFER_BYTES = 512 * 1024;
/** The minimum interval between checks for idle connections. */
const MIN_IDLE_CHECK_MS = 10;
/** The maximum number of attempts to find a port that is free on all addresses of `localhost`. */
const PORT_ATTEMPTS = 10;
/**
 * Error codes that `bind` returns when no network interface has the address, for example `::1` in a container without
 * IPv6.
 */
const ABSENT_ADDRESS: ReadonlySet<string | undefined> = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT']);

export interface ListenerConnections {
  readonly listener: string;
  open: number;
  /** Connections accepted since startup. */
  accepted: number;
  refused: number;
  /** The number of failed TLS handshakes. These connections are also counted in `accepted`. */
  failedHandshakes: number;
}

/** Listens for connections, accepts them within the limits, and closes idle ones. */
export class SocketServer {
  /** Notified when a client and a listener disagree on whether to use TLS. */
  onTlsMismatch: ConnectionPorts['onTlsMismatch'] = () => {};
  /** Decides whether to reset a new connection, on all listeners but the controller's. */
  turnsAway: () => boolean = () => false;
  readonly #options: SocketServerOptions;
  readonly #ports: ConnectionPorts;
  /** The ports that are open for each listener, keyed by listener name. */
  readonly #listening = new Map<string, readonly ListeningPort[]>();
  readonly #fronts = new Map<string, TlsFront>();
  readonly #connections = new Set<SocketConnection>();
  /** The number of accepted connections whose TLS handshake is still in progress. */
  #handshakes = 0;
  readonly #quotas: ConnectionQuotas;
  readonly #byListener: ReadonlyMap<string, ListenerConnections>;
  #accepted = 0;
  #idleTimer: Timer | null = null;
  /** Listeners that are stopping or have stopped. */
  readonly #stopped = new Map<string, Promise<void>>();
  /** For each listener that is shutting down, the callback to invoke when its last connection closes. */
  readonly #onLastClosed = new Map<string, () => void>();

  constructor(options: SocketServerOptions) {
    this.#options = options;
    this.#byListener = new Map(
      options.listeners.map(({ name }) => [
        name,
        { listener: name, open: 0, accepted: 0, refused: 0, failedHandshakes: 0 },
      ]),
    );

    const { handler, limits, clock, logger, whereHttpIs = '', addressThrottleMs = () => 0, maxDescriptors } = options;
    this.#quotas = new ConnectionQuotas({
      limits,
      windows: limits.rateWindows,
      clock,
      addressThrottleMs,
      maxDescriptors,
    });

    const { buffers = new BufferPool(), timeBudget = new TimeBudget(clock) } = options;
    const { queuedMaxRequestBytes, socketRequestMaxBytes } = limits;
    const readBuffer = Buffer.allocUnsafeSlow(READ_BUFFER_BYTES);
    const memoryOptions = {
      limitBytes: queuedMaxRequestBytes < 0 ? DEFAULT_QUEUED_REQUEST_BYTES : queuedMaxRequestBytes,
      overdraftLimitBytes: socketRequestMaxBytes,
      clock,
    };

    this.#ports = {
      handler,
      limits,
      buffers,
      timeBudget,
      clock,
      logger,
      warnings: new RepeatedWarnings(clock),
      whereHttpIs,
      onTlsMismatch: (...mismatch) => this.onTlsMismatch(...mismatch),
      memory: new RequestMemory(memoryOptions),
      nodeMemory: new RequestMemory(memoryOptions),
      unauthenticatedMemory: new RequestMemory({
        limitBytes: UNAUTHENTICATED_REQUEST_BYTES,
        overdraftLimitBytes: 0,
        clock,
      }),
      readBuffer,
    };
  }

  get connectionCount(): number {
    return this.#connections.size + this.#handshakes;
  }
  get connections(): Readonly<ListenerConnections>[] {
    return [...this.#byListener.values()];
  }
  /** The total size of the requests that have been received but not yet completed. */
  get queuedRequestBytes(): number {
    const { memory, nodeMemory, unauthenticatedMemory } = this.#ports;
    return memory.heldBytes + nodeMemory.heldBytes + unauthenticatedMemory.heldBytes;
  }

  /** Binds all listeners. If one fails, closes the others and rejects with `ListenError`. */
  async start(): Promise<BoundListener[]> {
    const bound: BoundListener[] = [];
    try {
      await this.#prepareTls();
      for (const listener of this.#options.listeners) bound.push(await this.#listen(listener));
    } catch (error) {
      await this.stop(0);
      throw error;
    }
    return bound;
  }

  /** Updates the connection limits. The new limits apply only to connections accepted from now on. */
  updateLimits(limits: ConnectionLimits): void {
    this.#quotas.limits = limits;
  }

  /** Changes a listener's TLS configuration for new connections only. */
  updateTls(listener: string, tls: ListenerTls): void {
    this.#fronts.get(listener)?.update(tls);
  }

  /** Closes a listener's connections, including those whose TLS handshake is in progress. */
  disconnect(listener: string, reason: string): void {
    this.#fronts.get(listener)?.stop();
    for (const connection of this.#connectionsOf(listener)) connection.close(reason);
  }

  /** Closes the connections of all listeners but the controller's, without waiting for their pending responses. */
  disconnectClients(reason: string): void {
    for (const connection of this.#connections) if (!connection.isPrivileged) connection.close(reason);
  }

  /**
   * Stops accepting connections and reading requests, waits up to `graceMs` for requests that were already received to
   * complete, and then closes the connections. By default, all listeners are stopped.
   */
  async stop(graceMs: number, listeners: Iterable<string> = this.#byListener.keys()): Promise<void> {
    const stopping = Array.from(listeners, (listener) => {
      return getOrInsert(this.#stopped, listener, () => this.#stop(listener, graceMs));
    });
    await Promise.all(stopping);
  }

  async #stop(listener: string, graceMs: number): Promise<void> {
    const closed = (this.#listening.get(listener) ?? []).map((port) => port.close());
    this.#quotas.stop(listener);
    this.#fronts.get(listener)?.stop();
    const connections = this.#connectionsOf(listener);
    for (const connection of connections) connection.finish();
    if (connections.length > 0 && graceMs > 0) {
      await new Promise<void>((resolve) => {
        const deadline = this.#options.clock.after(graceMs, resolve);
        this.#onLastClosed.set(listener, () => {
          deadline.cancel();
          resolve();
        });
      });
    }
    const late = this.#connectionsOf(listener);
    if (late.length > 0) {
      // Do not warn about controller listeners. Other nodes always have long-polling requests pending there, so
      // unfinished requests are expected.
      const level = late.every(({ isPrivileged }) => isPrivileged) ? 'debug' : 'warn';
      this.#options.logger[level](
        { listener, connections: late.length },
        'closed connections that still had in-flight requests at shutdown',
      );
    }
    for (const connection of late) connection.destroy();
    await Promise.all(closed);
  }

  #hasConnections(listener: string): boolean {
    for (const { listenerName } of this.#connections) if (listenerName === listener) return true;
    return false;
  }

  #connectionsOf(listener: string): SocketConnection[] {
    return [...this.#connections].filter(({ listenerName }) => listenerName === listener);
  }

  // Listening

  async #prepareTls(): Promise<void> {
    const { listeners } = this.#options;
    if (!listeners.some(({ tls }) => tls !== undefined)) return;
    const { TlsFront } = await import('../../common/platform/network/tls-front.ts');
    for (const { name, tls } of listeners) {
      if (tls !== undefined) this.#fronts.set(name, new TlsFront(tls, this.#ports));
    }
  }

  async #listen(listener: ListenerConfig): Promise<BoundListener> {
    for (let attempt = 1; ; attempt++) {
      const bound: ListeningPort[] = [];
      try {
        const port = await this.#bindAll(listener, bound);
        this.#listening.set(listener.name, bound);
        this.#options.logger.info({ listener: listener.name, host: listener.host, port }, 'listening');
        return { ...listener, port };
      } catch (error) {
        for (const port of bound) void port.close();
        const retry = listener.port === 0 && bound.length > 0 && attempt < PORT_ATTEMPTS;
        if (!retry) throw listenError(listener, error);
      }
    }
  }

  /** Binds all addresses of the listener's host to the same port, and adds them to `bound`. */
  async #bindAll(listener: ListenerConfig, bound: ListeningPort[]): Promise<number> {
    const hosts = await this.#addressesOf(listener.host);
    let { port } = listener;
    for (const [index, host] of hosts.entries()) {
      try {
        const listening = await this.#bind(listener, host, port);
        bound.push(listening);
        port = listening.port;
      } catch (error) {
        const isLastChance = index === hosts.length - 1 && bound.length === 0;
        if (!ABSENT_ADDRESS.has(codeOf(error)) || isLastChance) throw error;
      }
    }
    return port;
  }

  #bind(listener: ListenerConfig, host: string | undefined, port: number): Promise<ListeningPort> {
    return this.#options.network.listen({
      host,
      port,
      pauseOnConnect: listener.tls === undefined,
      onConnection: (socket) => this.#accept(socket, listener),
      onError: (err) => {
        this.#byListener.get(listener.name)!.refused++;
        this.#warn(listener, err.message, { err }, `connection was rejected: ${err.message}`);
      },
    });
  }

  /**
   * The addresses to bind for a host. For `localhost`, all its addresses are bound, because some clients try only one.
   */
  async #addressesOf(host: string | null): Promise<(string | undefined)[]> {
    if (host === null || host === '') return [undefined];
    return host === 'localhost' ? this.#options.network.lookup(host) : [host];
  }

  // Connections

  #accept(socket: Socket, listener: ListenerConfig): void {
    const onError = (err: Error): void =>
      this.#options.logger.debug({ listener: listener.name, err }, 'connection error');
    socket.on('error', onError);
    if (socket.remoteAddress === undefined) {
      socket.destroy();
      return;
    }

    const ip = javaAddress(socket.remoteAddress);
    const counts = this.#byListener.get(listener.name)!;

    if (!listener.isPrivileged && this.turnsAway()) {
      counts.refused++;
      // After an orderly close, KafkaJS tries the same bootstrap server again.
      socket.resetAndDestroy?.();
      socket.destroy();
      return;
    }

    const refuse = (reason: string): void => {
      counts.refused++;
      this.#warn(listener, `${ip} ${reason}`, { clientHost: ip }, `connection was rejected: ${reason}`);
      socket.destroy();
    };

    const admit = (release: () => void): void => {
      // The client may have disconnected while its connection was waiting to be accepted.
      if (socket.destroyed) {
        release();
        return;
      }
      counts.open++;
      counts.accepted++;
      socket.once('close', () => {
        counts.open--;
        release();
      });
      this.#open(socket, listener, ip, onError);
    };

    this.#quotas.arrive({ ip, admit, refuse }, listener);
  }

  #open(socket: Socket, listener: ListenerConfig, ip: string, onError: (err: Error) => void): void {
    const front = this.#fronts.get(listener.name);
    if (front === undefined) {
      const open = (receiver: Receiver): Socket => {
        const read = readInto(socket, receiver);
        read.on('error', onError);
        return read;
      };
      this.#serve(socket, new SocketConnection(open, listener, this.#accepted++, this.#ports));
      return;
    }

    this.#handshakes++;
    front.begin(socket, {
      done: (secured, certificate) => {
        this.#handshakes--;
        secured.on('error', onError);
        const open = (receiver: Receiver): Socket => {
          secured.on('data', (bytes: Buffer) => receiver.received(bytes.length, bytes));
          return secured;
        };
        this.#serve(secured, new SocketConnection(open, listener, this.#accepted++, this.#ports, certificate));
      },
      failed: (reason, isPlaintextClient) => {
        if (isPlaintextClient) this.onTlsMismatch(listener.name, ip, true);
        this.#handshakes--;
        this.#byListener.get(listener.name)!.failedHandshakes++;
        this.#warn(listener, `${ip} ${reason}`, { clientHost: ip }, `TLS handshake failed: ${reason}`);
      },
    });
  }

  #warn({ name }: ListenerConfig, subject: string, fields: object, message: string): void {
    const { warnings, logger } = this.#ports;
    warnings.warn(`${name} ${subject}`, (leftOut) => logger.warn({ listener: name, ...fields, leftOut }, message));
  }

  #serve(socket: Socket, connection: SocketConnection): void {
    this.#connections.add(connection);
    socket.once('close', () => this.#closed(connection));
    if (this.#stopped.has(connection.listenerName)) connection.finish();
    else if (this.#connections.size === 1) this.#scheduleIdleCheck();
  }

  #closed(connection: SocketConnection): void {
    this.#connections.delete(connection);
    const { listenerName } = connection;
    if (this.#connections.size === 0) this.#idleTimer?.cancel();
    const onLastClosed = this.#onLastClosed.get(listenerName);
    if (onLastClosed !== undefined && !this.#hasConnections(listenerName)) onLastClosed();
  }

  /**
   * Schedules the next check for idle connections. A single timer serves all connections, and fires when the first of
   * them would reach the idle timeout.
   */
  #scheduleIdleCheck(): void {
    const maxIdleMs = this.#options.limits.connectionsMaxIdleMs;
    if (maxIdleMs < 0) return;
    const { clock } = this.#options;
    const now = clock.monotonic();
    let oldest = now;
    for (const { idleSinceMs } of this.#connections) {
      if (idleSinceMs !== undefined && idleSinceMs < oldest) oldest = idleSinceMs;
    }
    const delayMs = Math.max(oldest + maxIdleMs - now, MIN_IDLE_CHECK_MS);
    this.#idleTimer?.cancel();
    this.#idleTimer = clock.after(delayMs, () => {
      this.#closeIdle(maxIdleMs);
      if (this.#connections.size > 0) this.#scheduleIdleCheck();
    });
  }

  #closeIdle(maxIdleMs: number): void {
    const now = this.#options.clock.monotonic();
    for (const connection of this.#connections) {
      const { idleSinceMs } = connection;
      if (idleSinceMs !== undefined && now - idleSinceMs >= maxIdleMs) connection.close('connections.max.idle.ms');
    }
  }
}

const LISTEN_ADVICE: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use; stop the process using it, or choose another in `listeners`',
  EADDRNOTAVAIL: 'the host is not an address of this machine; correct it in `listeners`',
  ENOTFOUND: 'the host cannot be resolved; correct it in `listeners`',
  // This error occurs in containers that have no DNS server.
  EAI_AGAIN: 'the host cannot be resolved, or no name server responds; correct it in `listeners`',
  EACCES: 'the port requires elevated privileges; choose one above 1023 in `listeners`',
};

function listenError(listener: ListenerConfig, cause: unknown): ListenError {
  const advice = LISTEN_ADVICE[codeOf(cause) ?? ''];
  const reason = advice ?? `cannot listen: ${cause instanceof Error ? cause.message : String(cause)}`;
  const takenPortKey = codeOf(cause) === 'EADDRINUSE' ? 'listeners' : undefined;
  return new ListenError(`listener ${listener.name}://${listener.host ?? ''}:${listener.port}: ${reason}`, {
    cause,
    takenPortKey,
  });
}
