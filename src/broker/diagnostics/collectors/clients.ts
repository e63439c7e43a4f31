import type { ErrorName } from '../../../../protocol/errors.ts';
import type { ClientError, ConnectedClient } from '../../../../protocol/samsa/diagnostics.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { type Connection, isLocal } from '../../../common/net/connection.ts';
import { type Principal, principalName } from '../../../common/security/principal.ts';
import type { ObservedRequest } from '../../dispatch/observation.ts';
import { isRoutineError } from '../error-codes.ts';
import { RECENT_MS } from '../evidence.ts';
import { hostOf, libraryOf, type Sender } from '../libraries.ts';
import { MAX_NAME_CHARS, recent, shortened } from './recent.ts';

const MAX_DEPARTED = 500;
/** Limits each of a client's lists of topics and groups. */
const MAX_NAMES = 50;
const MAX_ERRORS = 5;
const ERROR_MS = 5 * 60_000;
const RATE_WINDOW_MS = 10_000;
/** Reading the clock is costly, so if requests are less than `BUSY_MS` apart, only some of them get a timestamp. */
const BUSY_MS = 100;
const UNTIMED_REQUESTS = 32;

/** The connections that share a client ID, library, principal and host. */
export class Client {
  readonly key: string;
  readonly sender: Sender;
  readonly principal: string;
  readonly links = new Set<Link>();
  readonly produces = new Set<string>();
  readonly consumes = new Set<string>();
  readonly groups = new Set<string>();
  errors: ClientError[] = [];
  lastMs: number;
  /** When it last went from no connection to one. What it did before then may have been another process. */
  connectedMs: number;
  /** When its last two connections closed. */
  closedMs: readonly number[] = [];
  /** Requests are counted in two consecutive windows. */
  #earlier: { readonly startMs: number; readonly requests: number };
  #windowStartMs: number;
  #requests = 0;
  #untimedLeft = 0;

  constructor(key: string, sender: Sender, principal: string, nowMs: number) {
    this.key = key;
    this.sender = sender;
    this.principal = principal;
    this.lastMs = nowMs;
    this.connectedMs = nowMs;
    this.#windowStartMs = nowMs;
    this.#earlier = { startMs: nowMs, requests: 0 };
  }

  /** Counts a request without the cost of reading the clock. If it returns false, call `requested` instead. */
  countQuickly(): boolean {
    if (this.#untimedLeft === 0) return false;
    this.#untimedLeft--;
    this.#requests++;
    return true;
  }

  requested(nowMs: number): void {
    const isBusy = this.#requests > UNTIMED_REQUESTS && nowMs - this.lastMs < BUSY_MS;
    this.#untimedLeft = isBusy ? UNTIMED_REQUESTS : 0;
    this.lastMs = nowMs;
    this.#advance(nowMs);
    this.#requests++;
  }

  requestsPerSecond(nowMs: number): number {
    this.#advance(nowMs);
    const requests = this.#earlier.requests + this.#requests;
    const elapsedMs = Math.max(1000, nowMs - this.#earlier.startMs);
    return (1000 * requests) / elapsedMs;
  }

  #advance(nowMs: number): void {
    if (nowMs - this.#windowStartMs < RATE_WINDOW_MS) return;
    const isAdjacent = nowMs - this.#windowStartMs < 2 * RATE_WINDOW_MS;
    this.#earlier = isAdjacent
      ? { startMs: this.#windowStartMs, requests: this.#requests }
      : { startMs: nowMs - RATE_WINDOW_MS, requests: 0 };
    this.#windowStartMs = nowMs;
    this.#requests = 0;
  }

  uses(list: Set<string>, name: string): void {
    if (list.size < MAX_NAMES && name !== '' && name.length <= MAX_NAME_CHARS) list.add(name);
  }

  failed(api: string, error: ErrorName, timestampMs: number): void {
    // Samsa's queue workers look up topics and groups that need not exist, such as their retry topic.
    const isAbsent = error === 'UNKNOWN_TOPIC_OR_PARTITION' || error === 'GROUP_ID_NOT_FOUND';
    if (this.sender.family === 'samsa' && isAbsent && isRoutineError({ api, error })) return;

    const known = this.errors.find((each) => each.api === api && each.error === error);
    const latest = { api, error, count: (known?.count ?? 0) + 1, timestampMs };
    this.errors = [latest, ...this.errors.filter((each) => each !== known)].slice(0, MAX_ERRORS);
  }
}

/** A connection of a client. Collectors key their state by it. */
export interface Link {
  readonly client: Client;
  readonly connection: Connection;
  readonly openedMs: number;
  /** The client ID and principal of the latest request. If either changes, the connection gets a new link. */
  readonly clientId: string;
  readonly principal: Principal;
  /** The group whose coordinator was last looked up on this connection. */
  groupId: string | null;
  requests: number;
  /** When its latest fetch completed. */
  fetchedMs: number;
  /** Whether it has produced or fetched. */
  hasWorked: boolean;
  /** The name or ID of the one topic that it keeps producing to, if any. */
  steadyTopic: string | null;
  /** Whether it belongs to an in-process client, such as the HTTP API. */
  readonly isLocal: boolean;
  isClosed: boolean;
  readonly unsubscribe: () => void;
}

/**
 * Tracks the connected clients. Memory is proportional to the open connections, plus a fixed number of departed
 * clients.
 */
export class ClientTable {
  readonly #links = new WeakMap<Connection, Link>();
  readonly #connected = new Map<string, Client>();
  readonly #departed = recent<string, Client>(MAX_DEPARTED);
  readonly #onClosed: (link: Link) => void;

  constructor(onClosed: (link: Link) => void) {
    this.#onClosed = onClosed;
  }

  /** Returns the link of a connection whose client ID and principal are as in its previous request. */
  known({ connection, context }: ObservedRequest): Link | undefined {
    const link = this.#links.get(connection);
    return link?.clientId === context.clientId && link.principal === context.principal ? link : undefined;
  }

  /** Returns undefined for a connection that closed before its first request completed. */
  linkOf({ connection, context }: ObservedRequest, nowMs: number): Link | undefined {
    const known = this.#links.get(connection);
    const { clientId, principal, session } = context;
    if (known !== undefined) {
      const isSameIdentity = known.clientId === clientId && known.client.principal === principalName(principal);
      if (isSameIdentity) return known;
      this.#close(known);
    }
    if (connection.isClosed) return undefined;

    const sender = senderOf(clientId, connection.clientHost, session);
    const user = shortened(principalName(principal));
    const key = JSON.stringify([sender.clientId, sender.host, user, session.softwareName.slice(0, 80), sender.library]);
    const client = getOrInsert(
      this.#connected,
      key,
      () => this.#departed.get(key) ?? new Client(key, sender, user, nowMs),
    );
    this.#departed.delete(key);

    const unsubscribe = connection.onClose(() => this.#close(link));
    const link: Link = {
      client,
      connection,
      openedMs: nowMs,
      clientId,
      principal,
      groupId: null,
      requests: 0,
      fetchedMs: nowMs,
      hasWorked: false,
      steadyTopic: null,
      isLocal: isLocal(connection),
      isClosed: false,
      unsubscribe,
    };

    if (client.links.size === 0) client.connectedMs = nowMs;
    client.links.add(link);
    this.#links.set(connection, link);
    return link;
  }

  #close(link: Link): void {
    if (link.isClosed) return;
    link.isClosed = true;
    link.unsubscribe();
    const { client } = link;
    client.links.delete(link);
    if (client.links.size === 0) {
      this.#connected.delete(client.key);
      this.#departed.set(client.key, client);
    }
    this.#onClosed(link);
  }

  /** The connected clients, and those that have disconnected within the last minute. */
  all(nowMs: number): Client[] {
    const departed = [...this.#departed.values()].filter(({ lastMs }) => nowMs - lastMs < RECENT_MS);
    return [...this.#connected.values(), ...departed];
  }

  describe(nowMs: number, timestampMs: number): ConnectedClient[] {
    return this.all(nowMs).map((client) => ({
      clientId: client.sender.clientId,
      library: client.sender.library,
      principal: client.principal,
      host: client.sender.host,
      connections: client.links.size,
      produces: [...client.produces],
      consumes: [...client.consumes],
      groups: [...client.groups],
      requestsPerSecond: client.requestsPerSecond(nowMs),
      errors: client.errors.filter((each) => timestampMs - each.timestampMs < ERROR_MS),
    }));
  }

  /** Forgets everything except which connections are open. */
  reset(): void {
    this.#departed.clear();
    for (const client of this.#connected.values()) {
      for (const list of [client.produces, client.consumes, client.groups]) list.clear();
      for (const link of client.links) {
        link.groupId = null;
        link.steadyTopic = null;
      }
      client.errors = [];
    }
  }
}

/** @param address the IP address in Java's format, with or without a leading slash */
export function senderOf(
  clientId: string,
  address: string,
  { softwareName, softwareVersion } = { softwareName: 'unknown', softwareVersion: '' },
): Sender {
  const id = shortened(clientId);
  return { clientId: id, host: hostOf(address), ...libraryOf(softwareName, softwareVersion, id) };
}
