/**
 * The sessions of brokers, which only the active controller keeps. A broker's session ends when it has sent no
 * heartbeat for `broker.session.timeout.ms` (KIP-631), or when its process has ended (ADR 0034). The broker in the
 * controller's process is alive as long as the controller.
 */
import type { Clock } from '../../common/platform/clock.ts';
import type { BrokerHeartbeatReply } from './controller-requests.ts';

/** The connection from which a broker sends heartbeats. */
export interface BrokerConnection {
  /** The same object for all requests of the connection. */
  readonly session: object;
  /** Calls back once when the connection closes. Returns a function that cancels this. */
  onDisconnect(callback: () => void): () => void;
}

export interface BrokerSessionsOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** A broker's connection was closed, and it has not sent a heartbeat from another one. */
  readonly onDisconnect: (brokerId: number) => void;
  /** The broker in this process. It needs no periodic heartbeats. */
  readonly localBrokerId: number;
}

interface Session {
  /** In monotonic time; undefined before the first heartbeat. */
  lastContactMs?: number;
  /** The metadata offset in its last heartbeat. */
  metadataOffset: number;
  /** The offset of its registration record. */
  registrationOffset?: number;
  /** Set during a controlled shutdown: the offset of the records that moved its leaderships. */
  shutdownOffset?: number;
  /** While it is open. */
  connection?: { readonly session: object; readonly forget: () => void } | undefined;
}

export class BrokerSessions {
  readonly #options: BrokerSessionsOptions;
  readonly #sessions = new Map<number, Session>();

  constructor(options: BrokerSessionsOptions) {
    this.#options = options;
  }

  /**
   * A new controller's term begins. All brokers get the full time-out, because the previous controller's contacts are
   * unknown.
   */
  begin(unfencedBrokerIds: Iterable<number>): void {
    const { clock, localBrokerId } = this.#options;
    for (const id of [...this.#sessions.keys()]) if (id !== localBrokerId) this.end(id);
    for (const id of unfencedBrokerIds) {
      if (id !== localBrokerId) this.#of(id).lastContactMs = clock.monotonic();
    }
  }

  /** A restarted broker has no session before its first heartbeat. */
  registered(brokerId: number, registrationOffset: number, isNewLife: boolean): void {
    if (isNewLife) this.end(brokerId);
    this.#of(brokerId).registrationOffset = registrationOffset;
  }

  /** A broker has sent a valid heartbeat. */
  connected(brokerId: number, connection: BrokerConnection): void {
    const broker = this.#of(brokerId);
    const { session } = connection;
    if (brokerId === this.#options.localBrokerId || broker.connection?.session === session) return;
    broker.connection?.forget();
    const forget = connection.onDisconnect(() => {
      broker.connection = undefined;
      this.#options.onDisconnect(brokerId);
    });
    broker.connection = { session, forget };
  }

  isConnected(brokerId: number): boolean {
    return brokerId === this.#options.localBrokerId || this.#sessions.get(brokerId)?.connection !== undefined;
  }

  /** @param lastOffset the last record that the heartbeat caused */
  heardOf(brokerId: number, metadataOffset: number, reply: BrokerHeartbeatReply, lastOffset: number): void {
    const session = this.#of(brokerId);
    session.lastContactMs = this.#options.clock.monotonic();
    session.metadataOffset = metadataOffset;
    if (reply.inControlledShutdown) session.shutdownOffset ??= lastOffset;
    else if (reply.isFenced) delete session.shutdownOffset;
  }

  end(brokerId: number): void {
    this.#sessions.get(brokerId)?.connection?.forget();
    this.#sessions.delete(brokerId);
  }

  isValid(brokerId: number): boolean {
    const lastMs = this.#sessions.get(brokerId)?.lastContactMs;
    if (lastMs === undefined) return false;
    const { clock, timeoutMs, localBrokerId } = this.#options;
    return brokerId === localBrokerId || clock.monotonic() - lastMs < timeoutMs;
  }

  /** Undefined if another controller wrote the registration. */
  registrationOffset(brokerId: number): number | undefined {
    return this.#sessions.get(brokerId)?.registrationOffset;
  }

  shutdownOffset(brokerId: number): number | undefined {
    return this.#sessions.get(brokerId)?.shutdownOffset;
  }

  /** −1 before the first heartbeat. */
  metadataOffset(brokerId: number): number {
    return this.#sessions.get(brokerId)?.metadataOffset ?? -1;
  }

  #of(brokerId: number): Session {
    let session = this.#sessions.get(brokerId);
    if (session === undefined) {
      session = { metadataOffset: -1 };
      this.#sessions.set(brokerId, session);
    }
    return session;
  }
}
