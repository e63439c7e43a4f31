import type { RequestHeader } from '../../../protocol/headers.ts';
import { type BrokerClaim, brokerClaimOf } from '../../../protocol/samsa/client-ids.ts';
import { type Connection, isLocal, type ResponseSlot } from '../../common/net/connection.ts';
import { type Principal, principalName } from '../../common/security/principal.ts';
import { CloseConnection } from '../handlers/handler.ts';
import { type ClientSession, poolClientOf, type RequestContext } from '../handlers/request-context.ts';
import { RejectedBatches } from '../log/admission/rejected-batches.ts';
import type { RequestQuota } from '../security/quotas/request-quota.ts';
import type { RequestStats } from './request-stats.ts';

/** The name and version that Kafka reports for client software that has not identified itself. */
const UNKNOWN = 'unknown';

/**
 * The state shared by all requests on a connection. If the principal changes, requests that have already started keep
 * the old one.
 */
interface Peer {
  readonly clientHost: string;
  principal: Principal;
  /** The client ID of the latest request, which is parsed again only if it changes. */
  clientId: string;
  brokerClaim: BrokerClaim | null;
  readonly session: ClientSession;
}

/** Determines the principal of a connection's client. If this function throws, the connection is closed. */
export type PrincipalOf = (connection: Connection) => Principal;

const peers = new WeakMap<Connection, Peer>();
let connections = 0;

function peerOf(connection: Connection, principalOf: PrincipalOf): Peer {
  const known = peers.get(connection);
  if (known !== undefined) return known;
  const principal = principalOf(connection);
  if (connection.securityProtocol === 'SSL') connection.admit(principalName(principal));
  return introduce(connection, principal, null);
}

/** Returns the `poolClientOf` of a connection's next request. */
export function clientOf(connection: Connection, principalOf: PrincipalOf): string {
  return poolClientOf(peerOf(connection, principalOf));
}

/**
 * Sets a connection's principal before its first request. Use this for connections whose principal cannot be determined
 * by `PrincipalOf`.
 */
export function introduce(connection: Connection, principal: Principal, sasl: ClientSession['sasl']): Peer {
  const peer: Peer = {
    clientHost: `/${connection.clientHost}`,
    principal,
    clientId: '',
    brokerClaim: null,
    session: {
      softwareName: UNKNOWN,
      softwareVersion: UNKNOWN,
      sasl,
      isLocal: isLocal(connection),
      connectionNumber: connections++,
      rejectedBatches: new RejectedBatches(),
      admittedProducerId: -1,
    },
  };
  peers.set(connection, peer);
  return peer;
}

/** See `RequestContext.discardSignal`. */
export function discardSignalOf(slot: ResponseSlot): AbortSignal {
  const discarded = new AbortController();
  slot.onDiscarded(() => discarded.abort(new CloseConnection('the response is no longer expected')));
  return discarded.signal;
}

/** The context of a request that arrived directly on a connection, rather than inside an envelope. */
export class ConnectionRequestContext implements RequestContext {
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string;
  readonly brokerClaim: BrokerClaim | null;
  readonly clientHost: string;
  readonly clientPort: number;
  readonly listenerName: string;
  readonly clientListener: string;
  readonly securityProtocol: RequestContext['securityProtocol'];
  readonly principal: Principal;
  readonly session: ClientSession;
  readonly isForwarded = false;
  quota: RequestQuota | null = null;
  decisions: RequestContext['decisions'] = null;
  hasRecords = false;
  fullAtMs: number | undefined;
  readonly startedMs: number;
  workedSinceMs: number;
  readonly #stats: RequestStats;
  readonly #connection: Connection;
  readonly #slot: ResponseSlot;

  constructor(
    { apiVersion, correlationId, clientId }: RequestHeader,
    connection: Connection,
    slot: ResponseSlot,
    stats: RequestStats,
    principalOf: PrincipalOf,
  ) {
    const peer = peerOf(connection, principalOf);
    const { clientHost, principal, session } = peer;

    this.apiVersion = apiVersion;
    this.correlationId = correlationId;
    this.clientId = clientId ?? '';

    if (this.clientId !== peer.clientId) {
      peer.clientId = this.clientId;
      peer.brokerClaim = brokerClaimOf(this.clientId);
    }
    this.brokerClaim = peer.brokerClaim;

    this.clientHost = clientHost;
    this.clientPort = connection.clientPort;
    this.listenerName = connection.listenerName;
    this.clientListener = connection.listenerName;
    this.securityProtocol = connection.securityProtocol;
    this.principal = principal;
    this.session = session;

    this.startedMs = stats.now();
    this.workedSinceMs = this.startedMs;
    this.#stats = stats;
    this.#connection = connection;
    this.#slot = slot;
  }

  get acceptsFileRegions(): boolean {
    return this.#slot.acceptsFileRegions;
  }

  onDisconnect(callback: () => void): () => void {
    return this.#connection.onClose(callback);
  }

  whenResponseIsNext(): boolean | Promise<boolean> {
    return this.#slot.whenNext();
  }

  holdNextRequest(): void {
    this.#slot.holdNext();
  }

  /** Throttles the connection for `ms` milliseconds (see `ResponseSlot.pause`). */
  pause(ms: number): void {
    this.#slot.pause(ms);
  }

  waitEnded(): void {
    this.workedSinceMs = this.#stats.now();
  }

  onResponseSent(callback: () => void): void {
    this.#slot.onSent(callback);
  }

  discardSignal(): AbortSignal {
    return discardSignalOf(this.#slot);
  }
}
