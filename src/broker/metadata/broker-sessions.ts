import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { UnreachableReports } from './control/unreachable-leaders.ts';
import type { BrokerHeartbeatReply, BrokerHeartbeatRequest } from './controller-requests.ts';
import type { MetadataImage } from './image/image.ts';

/** The connection on which a broker sends heartbeats. */
export interface BrokerConnection {
  /** An object that identifies the connection. The same object is used for all requests on that connection. */
  readonly session: object;
  /** Calls `callback` once when the connection closes. Returns an unsubscribe function. */
  onDisconnect(callback: () => void): () => void;
}

export interface BrokerSessionsOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Called when a broker's connection closes, unless the broker has since sent a heartbeat on a newer connection. */
  readonly onDisconnect: (brokerId: number) => void;
  /** The ID of the broker that runs in this process. That broker does not need to send periodic heartbeats. */
  readonly localBrokerId: number;
}

interface Session {
  /** The monotonic time of the last heartbeat; undefined if none was received yet. */
  lastContactMs?: number;
  /** The metadata offset reported in the last heartbeat. */
  metadataOffset: number;
  /** The IDs of the other brokers that this broker reported as unreachable in its last heartbeat. */
  unreachableBrokers?: readonly number[];
  registrationOffset?: number;
  /**
   * During a controlled shutdown, the offset of the metadata records that transferred the broker's partitions to other
   * leaders.
   */
  shutdownOffset?: number;
  /** The connection on which the broker sends heartbeats, or undefined once it has closed. */
  connection?: { readonly session: object; readonly forget: () => void } | undefined;
}

/**
 * Broker sessions, tracked only by the active controller. A session expires after `broker.session.timeout.ms` without a
 * heartbeat (KIP-631), or when the broker's process exits (ADR 0034). The session of the broker in the controller's own
 * process never expires.
 */
export class BrokerSessions {
  readonly #options: BrokerSessionsOptions;
  readonly #sessions = new Map<number, Session>();

  constructor(options: BrokerSessionsOptions) {
    this.#options = options;
  }

  /**
   * Called when this controller becomes active. All brokers get a full session timeout, because their last heartbeats
   * to the previous controller are unknown.
   */
  begin(unfencedBrokerIds: Iterable<number>): void {
    const { clock, localBrokerId } = this.#options;
    for (const id of [...this.#sessions.keys()]) if (id !== localBrokerId) this.end(id);
    for (const id of unfencedBrokerIds) {
      if (id !== localBrokerId) this.#of(id).lastContactMs = clock.monotonic();
    }
  }

  /**
   * Records a broker's registration. If the broker has restarted, its old session ends, and it has no new session until
   * its first heartbeat.
   */
  registered(brokerId: number, registrationOffset: number, isNewIncarnation: boolean): void {
    if (isNewIncarnation) this.end(brokerId);
    this.#of(brokerId).registrationOffset = registrationOffset;
  }

  /** Records the connection on which a broker sent a valid heartbeat. */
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

  /**
   * Updates the broker's session after a heartbeat.
   * @param lastOffset the offset of the last metadata record that the heartbeat generated
   */
  recordHeartbeat(request: BrokerHeartbeatRequest, reply: BrokerHeartbeatReply, lastOffset: number): void {
    const session = this.#of(request.brokerId);
    session.lastContactMs = this.#options.clock.monotonic();
    session.metadataOffset = request.currentMetadataOffset;
    session.unreachableBrokers = request.unreachableBrokers ?? [];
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

  /** The offset of the broker's registration record; undefined if another controller wrote it. */
  registrationOffset(brokerId: number): number | undefined {
    return this.#sessions.get(brokerId)?.registrationOffset;
  }

  shutdownOffset(brokerId: number): number | undefined {
    return this.#sessions.get(brokerId)?.shutdownOffset;
  }

  /** The metadata offset that the broker last reported; −1 before its first heartbeat. */
  metadataOffset(brokerId: number): number {
    return this.#sessions.get(brokerId)?.metadataOffset ?? -1;
  }

  /**
   * For each unfenced broker, returns the brokers that it last reported as unreachable. Reports about a broker that has
   * since restarted are ignored.
   */
  unreachableReports({ brokers }: MetadataImage): UnreachableReports {
    const reports = new Map<number, number[]>();
    for (const [reporter, { unreachableBrokers, metadataOffset }] of this.#sessions) {
      if (brokers.get(reporter)?.fenced !== false) continue;
      for (const id of new Set(unreachableBrokers)) {
        const broker = brokers.get(id);
        if (broker !== undefined && broker.epoch <= metadataOffset) getOrInsert(reports, id, () => []).push(reporter);
      }
    }
    return reports;
  }

  #of(brokerId: number): Session {
    return getOrInsert(this.#sessions, brokerId, () => ({ metadataOffset: -1 }));
  }
}
