/** Decides which new connections are served, and when. Corresponds to Kafka's `ConnectionQuotas` (KIP-402, KIP-612). */

import { FairPool } from '../collections/fair-pool.ts';
import { SampledRate, type Windows } from '../collections/sampled-rate.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import { networkOf } from '../platform/network/ip-address.ts';
import { isForNodes, type ListenerConfig } from './connection.ts';
import { type ConnectionLimits, defaultNetLimits } from './limits.ts';

/** A connection that the operating system has accepted, and that is not read yet. */
export interface NewConnection {
  /** As `Connection.clientHost`. */
  readonly ip: string;
  /** Serve it. Call `release` when it has closed. */
  admit(release: () => void): void;
  /** Close it. */
  refuse(reason: string): void;
}

export interface ConnectionQuotasOptions {
  readonly limits: ConnectionLimits;
  readonly windows: Windows;
  readonly clock: Clock;
  /** Counts a connection of the address. Returns how long to hold it before it is closed, or 0 to let it in. */
  readonly addressThrottleMs: (ip: string) => number;
  /** `ulimit -n`. Default: no limit. */
  readonly maxDescriptors?: number | undefined;
}

/** Connections that wait keep a file descriptor each. Beyond this number they are closed at once. */
const MAX_WAITING = 1024;
/** The share of a lone address is `MAX_WAITING`. */
const LINE_CAPACITY = 1280;

interface Listener {
  readonly config: ListenerConfig;
  readonly rate: SampledRate;
  /** In order of arrival. The first one waits for its delay. */
  readonly line: NewConnection[];
  /** The places in `line`, by network (`networkOf`). */
  readonly waiting: FairPool;
  /** By network. */
  readonly open: FairPool;
}

export class ConnectionQuotas {
  limits: ConnectionLimits;
  readonly #options: ConnectionQuotasOptions;
  readonly #listeners = new Map<string, Listener>();
  /** By network. */
  readonly #open = new FairPool(0);
  /** For `max.connections.per.ip`, which counts single addresses. */
  readonly #openOfIp = new FairPool(Number.POSITIVE_INFINITY);
  readonly #rate: SampledRate;
  /** Connections that wait for a timer, with the name of their listener. */
  readonly #held = new Map<NewConnection, { readonly listener: string; readonly timer: Timer }>();

  constructor(options: ConnectionQuotasOptions) {
    this.#options = options;
    this.limits = options.limits;
    this.#rate = new SampledRate(options.windows);
  }

  /** Admits or refuses the connection, now or later. */
  arrive(connection: NewConnection, config: ListenerConfig): void {
    const rate = (): SampledRate => new SampledRate(this.#options.windows);
    const listener = this.#listeners.get(config.name) ?? {
      config,
      rate: rate(),
      line: [],
      waiting: new FairPool(LINE_CAPACITY),
      open: new FairPool(0),
    };
    this.#listeners.set(config.name, listener);
    if (!listener.waiting.tryTake(networkOf(connection.ip))) {
      connection.refuse('too many connections wait because of max.connection.creation.rate');
    } else if (listener.line.push(connection) === 1) {
      this.#serveLine(listener);
    }
  }

  /** Refuses the listener's waiting connections. */
  stop(name: string): void {
    const stopped = this.#listeners.get(name);
    const waiting = new Set(stopped?.line.splice(0));
    for (const { ip } of waiting) stopped?.waiting.release(networkOf(ip));
    for (const [connection, { listener, timer }] of this.#held) {
      if (listener !== name) continue;
      timer.cancel();
      this.#held.delete(connection);
      waiting.add(connection);
    }
    for (const connection of waiting) connection.refuse('the listener stops');
  }

  /** Above a rate of the broker or of the listener, connections wait one after the other, as for Kafka's acceptor. */
  #serveLine(listener: Listener): void {
    const { line } = listener;
    while (line.length > 0) {
      const delayMs = this.#record(listener, 1);
      if (delayMs === 0) {
        this.#decide(line.shift()!, listener);
        continue;
      }
      this.#hold(line[0]!, listener, delayMs, () => {
        this.#decide(line.shift()!, listener);
        this.#serveLine(listener);
      });
      return;
    }
  }

  /** Returns the delay for the rates of the broker and the listener: at most one window. */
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
      // One address must not use up the rate of the others. The wait slows down its next attempt.
      this.#record(listener, -1);
      const refuse = (): void => connection.refuse('the connection_creation_rate of its address is exceeded');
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
    if (ofListener !== undefined && open.used >= ofListener) {
      return `listener.name.${config.name.toLowerCase()}.max.connections of ${ofListener} is reached`;
    }
    if (isForNodes(config)) return null;
    if (this.#open.used >= maxConnections) return `max.connections of ${maxConnections} is reached`;
    // A configured limit for the address replaces its dynamic share, for instance for a proxy.
    if (ofIp < defaultNetLimits.maxConnectionsPerIp) return null;
    this.#open.capacity = Math.min(maxConnections, this.#options.maxDescriptors ?? maxConnections);
    open.capacity = ofListener ?? Number.POSITIVE_INFINITY;
    const network = networkOf(ip);
    if (this.#open.available(network) > 0 && open.available(network) > 0) return null;
    return 'its address has used up its share of max.connections or of ulimit -n; raise them, or set max.connections.per.ip';
  }

  #count(ip: string, listener: Listener, change: number): void {
    this.#openOfIp.take(ip, change);
    this.#open.take(networkOf(ip), change);
    listener.open.take(networkOf(ip), change);
  }
}
