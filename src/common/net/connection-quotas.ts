import { FairPool } from '../collections/fair-pool.ts';
import { SampledRate, type Windows } from '../collections/sampled-rate.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import { networkOf } from '../platform/network/ip-address.ts';
import { isForNodes, type ListenerConfig } from './connection.ts';
import { type ConnectionLimits, defaultNetLimits } from './limits.ts';

/** A connection that the operating system has accepted, but from which nothing has been read yet. */
export interface NewConnection {
  /** The client's IP address, in the same format as `Connection.clientHost`. */
  readonly ip: string;
  /** Starts serving the connection. The implementation must call `release` once the connection has closed. */
  admit(release: () => void): void;
  refuse(reason: string): void;
}

export interface ConnectionQuotasOptions {
  readonly limits: ConnectionLimits;
  readonly windows: Windows;
  readonly clock: Clock;
  /**
   * Records a new connection from this IP address. Returns 0 if the connection may be admitted; otherwise, returns how
   * long to hold it before closing it.
   */
  readonly addressThrottleMs: (ip: string) => number;
  /** The file descriptor limit (`ulimit -n`). Default: no limit. */
  readonly maxDescriptors?: number | undefined;
}

/**
 * The maximum number of connections from one address that may wait to be admitted. Further connections are closed
 * immediately, because each waiting connection holds a file descriptor.
 */
const MAX_WAITING = 1024;
/** The capacity of the wait queue. It is chosen so that the fair share of a single address equals `MAX_WAITING`. */
const QUEUE_CAPACITY = 1280;

interface Listener {
  readonly config: ListenerConfig;
  readonly rate: SampledRate;
  /**
   * The connections that are waiting to be admitted, in arrival order. The first one is waiting for its throttle delay
   * to expire.
   */
  readonly queue: NewConnection[];
  /** Tracks how many wait queue slots each client network (see `networkOf`) occupies. */
  readonly waiting: FairPool;
  /** The number of open connections. */
  open: number;
}

/**
 * Decides which new connections are admitted, and when. Corresponds to Kafka's `ConnectionQuotas` (KIP-402, KIP-612).
 */
export class ConnectionQuotas {
  limits: ConnectionLimits;
  readonly #options: ConnectionQuotasOptions;
  readonly #listeners = new Map<string, Listener>();
  /** The number of open connections from each client network, across all listeners. No network may take all file descriptors. */
  readonly #open: FairPool;
  /** Open connections per IP address, for `max.connections.per.ip`. */
  readonly #openOfIp = new FairPool(Number.POSITIVE_INFINITY);
  readonly #rate: SampledRate;
  /** Throttled connections, each with its timer and listener name. */
  readonly #held = new Map<NewConnection, { readonly listener: string; readonly timer: Timer }>();

  constructor(options: ConnectionQuotasOptions) {
    this.#options = options;
    this.limits = options.limits;
    this.#open = new FairPool(options.maxDescriptors ?? Number.POSITIVE_INFINITY);
    this.#rate = new SampledRate(options.windows);
  }

  /** Admits or rejects the connection, possibly after a delay. */
  arrive(connection: NewConnection, config: ListenerConfig): void {
    const rate = (): SampledRate => new SampledRate(this.#options.windows);
    const listener = this.#listeners.get(config.name) ?? {
      config,
      rate: rate(),
      queue: [],
      waiting: new FairPool(QUEUE_CAPACITY),
      open: 0,
    };
    this.#listeners.set(config.name, listener);
    if (!listener.waiting.tryTake(networkOf(connection.ip))) {
      connection.refuse('too many connections are throttled by max.connection.creation.rate');
    } else if (listener.queue.push(connection) === 1) {
      this.#serveQueue(listener);
    }
  }

  /** Rejects the listener's waiting connections. */
  stop(name: string): void {
    const stopped = this.#listeners.get(name);
    const waiting = new Set(stopped?.queue.splice(0));
    for (const { ip } of waiting) stopped?.waiting.release(networkOf(ip));
    for (const [connection, { listener, timer }] of this.#held) {
      if (listener !== name) continue;
      timer.cancel();
      this.#held.delete(connection);
      waiting.add(connection);
    }
    for (const connection of waiting) connection.refuse('the listener is stopping');
  }

  /**
   * Processes the listener's wait queue. While the broker's or the listener's connection creation rate is exceeded,
   * connections are delayed one at a time, as Kafka's acceptor does.
   */
  #serveQueue(listener: Listener): void {
    const { queue } = listener;
    while (queue.length > 0) {
      const delayMs = this.#record(listener, 1);
      if (delayMs === 0) {
        this.#decide(queue.shift()!, listener);
        continue;
      }
      this.#hold(queue[0]!, listener, delayMs, () => {
        this.#decide(queue.shift()!, listener);
        this.#serveQueue(listener);
      });
      return;
    }
  }

  /**
   * Records new connections and returns the delay needed to stay within the broker's and the listener's connection
   * creation rate limits. The delay is capped at the length of one sample window.
   */
  #record({ config, rate }: Listener, count: number): number {
    const { clock, windows } = this.#options;
    const nowMs = clock.monotonic();
    const delayBy = (each: SampledRate, limit: number | undefined): number => {
      each.record(count, nowMs);
      return limit === undefined ? 0 : each.throttleMs(limit, nowMs);
    };
    const ofListener = delayBy(rate, this.limits.ofListeners?.get(config.name)?.maxCreationRate);
    const ofBroker = isForNodes(config) ? 0 : delayBy(this.#rate, this.limits.maxCreationRate);
    return Math.min(Math.max(ofListener, ofBroker), windows.windowMs);
  }

  #decide(connection: NewConnection, listener: Listener): void {
    const { ip } = connection;
    listener.waiting.release(networkOf(ip));
    const throttleMs = this.#options.addressThrottleMs(ip);
    if (throttleMs > 0) {
      // Do not count this connection towards the shared creation rate, so that one address cannot use it all up. The
      // connection is closed only after a delay, which slows down the client's next attempt.
      this.#record(listener, -1);
      const refuse = (): void => connection.refuse('its address has exceeded connection_creation_rate');
      if (this.#held.size >= MAX_WAITING) refuse();
      else this.#hold(connection, listener, throttleMs, refuse);
      return;
    }
    const refusal = this.#refusal(ip, listener);
    if (refusal !== null) {
      connection.refuse(refusal);
      return;
    }
    this.#count(ip, listener, 1);
    connection.admit(() => this.#count(ip, listener, -1));
  }

  #hold(connection: NewConnection, { config }: Listener, ms: number, then: () => void): void {
    const timer = this.#options.clock.after(ms, () => {
      this.#held.delete(connection);
      then();
    });
    this.#held.set(connection, { listener: config.name, timer });
  }

  #refusal(ip: string, { config, open }: Listener): string | null {
    const { maxConnections, maxConnectionsPerIp, maxConnectionsPerIpOverrides, ofListeners } = this.limits;
    const ofIp = maxConnectionsPerIpOverrides?.get(ip) ?? maxConnectionsPerIp;
    if (this.#openOfIp.heldBy(ip) >= ofIp) return `max.connections.per.ip of ${ofIp} is reached`;
    const ofListener = ofListeners?.get(config.name)?.maxConnections;
    if (ofListener !== undefined && open >= ofListener) {
      return `listener.name.${config.name.toLowerCase()}.max.connections of ${ofListener} is reached`;
    }
    if (isForNodes(config)) return null;
    if (this.#open.used >= maxConnections) return `max.connections of ${maxConnections} is reached`;
    // If a per-IP limit is configured, it applies instead of the address's fair share. This lets a proxy open more
    // connections than its share would allow.
    if (ofIp < defaultNetLimits.maxConnectionsPerIp) return null;
    if (this.#open.available(networkOf(ip)) > 0) return null;
    return 'its address has used up its share of ulimit -n; raise that limit, or set max.connections.per.ip';
  }

  #count(ip: string, listener: Listener, change: number): void {
    this.#openOfIp.take(ip, change);
    this.#open.take(networkOf(ip), change);
    listener.open += change;
  }
}
