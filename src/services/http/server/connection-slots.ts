import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { FairEviction } from '../../../common/collections/fair-eviction.ts';
import { FairPool } from '../../../common/collections/fair-pool.ts';
import { ConnectionQuotas, type ConnectionQuotasOptions } from '../../../common/net/connection-quotas.ts';
import type { ConnectionLimits } from '../../../common/net/limits.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import { DESCRIPTORS_EXHAUSTED, lastDescriptors } from '../../../common/platform/files/descriptors.ts';
import { javaAddress, networkOf } from '../../../common/platform/network/ip-address.ts';
import type { OpenCounts } from '../observability/http-metrics.ts';

type Socket = FastifyRequest['socket'];

/** The timeouts for the TLS handshake and for authentication. They are the same as on the Kafka listeners. */
const HANDSHAKE_TIMEOUT_MS = 10_000;
const UNAUTHENTICATED_TIMEOUT_MS = 60_000;

/** All HTTP listeners count as a single listener for connection quotas. */
const QUOTA_LISTENER = { name: 'HTTP', host: null, port: 0, securityProtocol: 'PLAINTEXT' } as const;

export interface ConnectionSlotsOptions extends ConnectionQuotasOptions {
  /** The maximum number of connections per listener (`http.max.connections`). */
  readonly maxConnections: number;
  readonly counts: OpenCounts;
  /** Logs a warning. The message must not contain client-supplied text. */
  warn(message: string, clientHost: string): void;
}

interface Listener {
  open: number;
  /**
   * The idle connections, which may be evicted. A connection is idle unless it is serving an authenticated request, so
   * one that is serving a health probe or performing a TLS handshake counts as idle.
   */
  readonly idle: FairEviction<Slot>;
  /** Counts each client's busy connections, including streams and WebSockets. */
  readonly busy: FairPool;
}

interface Slot {
  /** The TCP socket. On a TLS connection, this is the socket underneath the TLS layer. */
  readonly socket: Socket;
  readonly listener: Listener;
  readonly ip: string;
  readonly openedMs: number;
  readonly handshake: Timer | undefined;
  /** Closes the socket and releases the slot. Idempotent. */
  free(): void;
  isAuthenticated: boolean;
  /** The number of authenticated requests in progress on this connection. */
  requests: number;
}

/**
 * Connection admission for the HTTP listeners (ADR 0078), subject to the same quotas as Kafka connections. A full
 * listener evicts an idle connection instead of rejecting the new one, and no single client can occupy all connections.
 */
export class ConnectionSlots {
  readonly #options: ConnectionSlotsOptions;
  readonly #clock: Clock;
  readonly #quotas: ConnectionQuotas;
  /**
   * The open connections, keyed by the result of `endpointsOf`. They include WebSocket connections, which Node's server
   * does not track.
   */
  readonly #open = new Map<string, Slot>();
  /** Slots keyed by TCP socket and, after the handshake, also by TLS socket. */
  readonly #slots = new WeakMap<Socket, Slot>();

  constructor(options: ConnectionSlotsOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#quotas = new ConnectionQuotas({ ...options, addressThrottleMs: () => 0 });
    this.updateLimits(options.limits);
  }

  /**
   * Updates the limits for new connections. Ignores `max.connections` and per-listener limits, which apply only to
   * Kafka listeners.
   */
  updateLimits({ ofListeners: _, ...limits }: ConnectionLimits): void {
    this.#quotas.limits = { ...limits, maxConnections: Number.POSITIVE_INFINITY };
  }

  /** Intercepts new connections, so that the server sees only those that are admitted. */
  guard(server: FastifyInstance['server'], isTls: boolean): void {
    const { maxConnections, warn } = this.#options;
    const listener: Listener = { open: 0, idle: new FairEviction(), busy: new FairPool(maxConnections) };
    const isForFiles = lastDescriptors();

    // Take over the server's connection handlers, so that they see only admitted connections.
    const handlers = server.listeners('connection');
    const serve = (socket: Socket): void => {
      for (const handler of handlers) handler.call(server, socket);
    };
    server.removeAllListeners('connection');

    server.on('connection', (socket: Socket) => {
      // The server emits 'connection' a second time for a socket that requested an unsupported upgrade (see
      // `routes/websocket.ts`).
      if (this.#slots.has(socket)) return serve(socket);

      socket.on('error', () => socket.destroy());
      if (socket.remoteAddress === undefined) return void socket.destroy();

      const ip = javaAddress(socket.remoteAddress);
      const refuse = (reason: string): void => {
        this.#options.counts.refusedConnections++;
        warn(`an HTTP connection was rejected: ${reason}`, ip);
        socket.destroy();
      };

      if (isForFiles(socket)) return refuse(DESCRIPTORS_EXHAUSTED);
      // Kafka listeners delay closing a throttled connection; HTTP connections are rejected immediately.
      if (this.#options.addressThrottleMs(ip) > 0) return refuse('its address has exceeded connection_creation_rate');

      const admit = (release: () => void): void => {
        if (socket.destroyed) release();
        else if (listener.open < maxConnections || this.#evictFrom(listener)) {
          this.#add(socket, { listener, ip, isTls }, release);
          const isPaused = socket.isPaused();
          serve(socket);
          if (isPaused) socket.resume();
        } else {
          release();
          refuse(`http.max.connections of ${maxConnections} is reached`);
        }
      };
      this.#quotas.arrive({ ip, admit, refuse }, QUOTA_LISTENER);
    });

    server.prependListener('secureConnection', (secured: Socket) => {
      const slot = this.#slots.get(secured) ?? this.#open.get(endpointsOf(secured));
      if (slot === undefined) return void secured.destroy();
      slot.handshake?.cancel();
      this.#slots.set(secured, slot);
    });
  }

  /**
   * Protects an authenticated request's connection from eviction until the returned function is called. Throws
   * BROKER_NOT_AVAILABLE if the client has already used up its share of connections.
   */
  occupy(socket: Socket, client: string): () => void {
    const slot = this.#slots.get(socket);
    if (slot === undefined || slot.socket.destroyed) return () => {};
    const { idle, busy } = slot.listener;
    slot.isAuthenticated = true;
    // Pipelined requests are counted separately, since they may come from different users.
    if (!busy.tryTake(client)) {
      const message = `${client} has used up its share of connections (http.max.connections=${busy.capacity})`;
      throw new KafkaError('BROKER_NOT_AVAILABLE', message);
    }
    slot.requests++;
    idle.delete(slot);
    return () => {
      busy.release(client);
      if (--slot.requests === 0 && !slot.socket.destroyed) idle.add(client, slot);
    };
  }

  /** Whether the connection has been open for too long without an authenticated request. */
  isOverdue(socket: Socket): boolean {
    const slot = this.#slots.get(socket);
    return slot?.isAuthenticated === false && this.#clock.monotonic() - slot.openedMs >= UNAUTHENTICATED_TIMEOUT_MS;
  }

  /** Closes the connections that are still waiting to be admitted because of a connection rate limit. */
  stop(): void {
    this.#quotas.stop(QUOTA_LISTENER.name);
  }

  /** Closes connections that have never sent a request. Browsers open these speculatively. */
  destroyUnused(): void {
    for (const { socket } of this.#open.values()) if (socket.bytesRead === 0) socket.destroy();
  }

  destroyAll(): void {
    for (const { socket } of this.#open.values()) socket.destroy();
  }

  #add(
    socket: Socket,
    { listener, ip, isTls }: Pick<Slot, 'listener' | 'ip'> & { isTls: boolean },
    release: () => void,
  ) {
    const { counts } = this.#options;
    const key = endpointsOf(socket);
    // The OS may reuse an address and port before Node reports that the old connection has closed.
    const stale = this.#open.get(key);
    stale?.free();

    const handshake = isTls
      ? this.#clock.after(HANDSHAKE_TIMEOUT_MS, () =>
          this.#close(slot, `its TLS handshake took longer than ${HANDSHAKE_TIMEOUT_MS} ms`),
        )
      : undefined;

    const free = (): void => {
      if (this.#open.get(key) !== slot) return;
      socket.destroy();
      handshake?.cancel();
      this.#open.delete(key);
      listener.idle.delete(slot);
      listener.open--;
      counts.connections = this.#open.size;
      release();
    };

    const openedMs = this.#clock.monotonic();
    const slot: Slot = { socket, listener, ip, openedMs, handshake, free, isAuthenticated: false, requests: 0 };
    this.#open.set(key, slot);
    this.#slots.set(socket, slot);
    listener.idle.add(networkOf(ip), slot);
    listener.open++;
    counts.connections = this.#open.size;
    socket.once('close', free);
  }

  #evictFrom({ idle }: Listener): boolean {
    const victim = idle.victim();
    if (victim === undefined) return false;
    this.#close(victim, `http.max.connections of ${this.#options.maxConnections} is reached, and it was idle`);
    return true;
  }

  #close(slot: Slot, reason: string): void {
    this.#options.warn(`closed an HTTP connection: ${reason}`, slot.ip);
    slot.free();
  }
}

/**
 * Returns a key made of the socket's addresses and ports. It matches a TLS socket to its underlying TCP socket, which
 * Node does not expose.
 */
function endpointsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
