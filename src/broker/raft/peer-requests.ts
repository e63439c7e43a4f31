/** Limits each replica to one request at a time, with a pause after a failure or a refusal. Kafka's `RequestManager`. */
import type { Clock } from '../../common/platform/clock.ts';
import type { RaftApi } from './messages.ts';
import type { RaftConfig } from './raft-config.ts';

interface Connection {
  /** Identifies the request in progress; 0 if there is none. */
  token: number;
  sentMs: number;
  notBeforeMs: number;
  /** Set if the pause holds only for this kind of request. */
  refused?: RaftApi;
}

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
    const nowMs = this.#clock.now();
    if (connection.token !== 0) {
      const leftMs = connection.sentMs + this.#config.requestTimeoutMs - nowMs;
      if (leftMs > 0) return leftMs;
      // Ignore an answer that still arrives.
      connection.token = 0;
    }
    if (connection.refused !== undefined && connection.refused !== api) return 0;
    return Math.max(connection.notBeforeMs - nowMs, 0);
  }

  sent(id: number): number {
    this.#lastToken++;
    this.#connections.set(id, { token: this.#lastToken, sentMs: this.#clock.now(), notBeforeMs: 0 });
    return this.#lastToken;
  }

  /** Marks the request as answered. Returns false if its answer is no longer expected. */
  responded(id: number, token: number): boolean {
    const connection = this.#connections.get(id);
    if (connection?.token !== token) return false;
    connection.token = 0;
    return true;
  }

  /** As `responded`, but nothing is sent to the replica for a while. */
  failed(id: number, token: number): boolean {
    if (!this.responded(id, token)) return false;
    this.#connections.get(id)!.notBeforeMs = this.#clock.now() + this.#config.retryBackoffMs;
    return true;
  }

  /** As `failed`, but only the same kind of request waits, so that an election is not delayed. */
  refused(id: number, token: number, api: RaftApi): boolean {
    if (!this.failed(id, token)) return false;
    this.#connections.get(id)!.refused = api;
    return true;
  }

  /** The next request need not wait, although the last one failed. */
  retryNow(id: number): void {
    const connection = this.#connections.get(id);
    if (connection !== undefined) connection.notBeforeMs = 0;
  }

  /** A new epoch began. Answers from the previous one are ignored. */
  reset(): void {
    this.#connections.clear();
  }
}
