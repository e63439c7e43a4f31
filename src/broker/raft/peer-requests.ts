import { type Clock, steadyMs } from '../../common/platform/clock.ts';
import type { RaftApi } from './messages.ts';
import type { RaftConfig } from './raft-config.ts';

interface Connection {
  /** A token that identifies the in-flight request, or 0 if no request is in flight. */
  token: number;
  sentMs: number;
  notBeforeMs: number;
  /** The API whose request was rejected. If this is set, the backoff applies only to further requests for that API. */
  refused?: RaftApi;
}

/**
 * Allows one in-flight request per replica, with a backoff after a failure or an error response. Corresponds to Kafka's
 * `RequestManager`.
 */
export class PeerRequests {
  readonly #clock: Clock;
  readonly #config: RaftConfig;
  readonly #connections = new Map<number, Connection>();
  #lastToken = 0;

  constructor(clock: Clock, config: RaftConfig) {
    this.#clock = clock;
    this.#config = config;
  }

  /** The time until a request may be sent to this replica; 0 if it may be sent now. */
  waitMs(id: number, api?: RaftApi): number {
    const connection = this.#connections.get(id);
    if (connection === undefined) return 0;
    const nowMs = steadyMs(this.#clock);
    if (connection.token !== 0) {
      const leftMs = connection.sentMs + this.#config.requestTimeoutMs - nowMs;
      if (leftMs > 0) return leftMs;
      // The request has timed out. Clear its token, so that a late response is ignored.
      connection.token = 0;
    }
    if (connection.refused !== undefined && connection.refused !== api) return 0;
    return Math.max(connection.notBeforeMs - nowMs, 0);
  }

  sent(id: number): number {
    this.#lastToken++;
    this.#connections.set(id, { token: this.#lastToken, sentMs: steadyMs(this.#clock), notBeforeMs: 0 });
    return this.#lastToken;
  }

  /** Marks the request as completed. Returns false if its response is no longer expected. */
  responded(id: number, token: number): boolean {
    const connection = this.#connections.get(id);
    if (connection?.token !== token) return false;
    connection.token = 0;
    return true;
  }

  /** Like `responded`, but backs off before the next request to the replica. */
  failed(id: number, token: number): boolean {
    if (!this.responded(id, token)) return false;
    this.#connections.get(id)!.notBeforeMs = steadyMs(this.#clock) + this.#config.retryBackoffMs;
    return true;
  }

  /** Like `failed`, but the backoff applies only to the same API, so that elections are not delayed. */
  refused(id: number, token: number, api: RaftApi): boolean {
    if (!this.failed(id, token)) return false;
    this.#connections.get(id)!.refused = api;
    return true;
  }

  /** Cancels the backoff after a failed request. */
  retryNow(id: number): void {
    const connection = this.#connections.get(id);
    if (connection !== undefined) connection.notBeforeMs = 0;
  }

  /** Called when a new epoch starts. Responses from the previous epoch are ignored. */
  reset(): void {
    this.#connections.clear();
  }
}
