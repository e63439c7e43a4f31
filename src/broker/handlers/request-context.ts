import { type BrokerClaim, brokerClaimOf } from '../../../protocol/samsa/client-ids.ts';
import { poolClient } from '../../common/collections/fair-pool.ts';
import type { SecurityProtocol } from '../../common/config/listeners.ts';
import { networkOf } from '../../common/platform/network/ip-address.ts';
import { type Principal, principalName } from '../../common/security/principal.ts';
import type { RejectedBatches } from '../log/admission/rejected-batches.ts';
import type { AccessDecision } from '../security/authorizer.ts';
import type { RequestQuota } from '../security/quotas/request-quota.ts';
import type { SaslSession } from '../security/sasl/session.ts';

/** The state shared by all requests on a connection, apart from the principal. */
export interface ClientSession {
  /** The client software name from ApiVersions (KIP-511); `unknown` until that request arrives. */
  softwareName: string;
  softwareVersion: string;
  /** The connection's SASL session, or null if the listener does not use SASL. */
  readonly sasl: SaslSession | null;
  /** Whether the client runs inside this process, as the HTTP API does. */
  readonly isLocal: boolean;
  /** Higher for a connection whose first request arrived later. */
  readonly connectionNumber: number;
  readonly rejectedBatches: RejectedBatches;
  /** The last producer that has passed the `ProducerLimit` on this connection, or −1. */
  admittedProducerId: number;
  /** If set, a consumer's fetch waits this long instead. A test broker sets it before each fetch. */
  fetchWaitMs?: number | undefined;
}

/** The client that sent a request, and the state of its connection. */
export interface RequestContext {
  readonly apiVersion: number;
  readonly correlationId: number;
  /** The client ID from the request header, or an empty string if the client sent none. */
  readonly clientId: string;
  /** Null unless the client ID is a broker's. That proves nothing: see `access/broker-identity.ts`. */
  readonly brokerClaim: BrokerClaim | null;
  /** The client's address in Kafka's format: "/127.0.0.1". */
  readonly clientHost: string;
  readonly clientPort: number;
  readonly listenerName: string;
  /** The listener that the client connected to. It differs from `listenerName` if a Samsa broker forwarded the request. */
  readonly clientListener: string;
  readonly securityProtocol: SecurityProtocol;
  readonly principal: Principal;
  readonly session: ClientSession;
  /**
   * Whether another broker forwarded this request on the client's behalf. The other fields still describe the original
   * client.
   */
  readonly isForwarded: boolean;
  /** Charges the request to its client's quotas; null if no quotas are configured. */
  readonly quota: RequestQuota | null;
  /**
   * The authorization decisions to write to the audit log. Non-administrative requests are logged only when access is
   * denied, so for them this is null until the first denial.
   */
  decisions: AccessDecision[] | null;
  /** The request's start time on the monotonic clock; NaN if timing is disabled. */
  readonly startedMs: number;
  /** The time at which a fetch stopped waiting for records. For requests that did not wait, this equals `startedMs`. */
  readonly workedSinceMs: number;
  /** A fetch calls this when it stops waiting for records; see `FetchOutcome.waitEnded`. */
  waitEnded(): void;
  /** Calls `callback` once when the connection closes. Returns an unsubscribe function. */
  onDisconnect(callback: () => void): () => void;
  /**
   * Waits until this response is the next one due on the connection (see `ResponseSlot.whenNext`). Large responses wait
   * for this, so that a connection buffers at most one of them at a time.
   */
  whenResponseIsNext(): boolean | Promise<boolean>;
  /** Delays the connection's next request until this one completes. Call it before the handler returns. */
  holdNextRequest(): void;
  /** Whether the response may refer to regions of log files instead of holding their bytes in memory. */
  readonly acceptsFileRegions: boolean;
  /** Calls `callback` once when the response has been sent or discarded. */
  onResponseSent(callback: () => void): void;
  /**
   * Returns a signal that is aborted with `CloseConnection` if the response can no longer be delivered. A request that
   * waits for a resource must then leave its queue.
   */
  discardSignal(): AbortSignal;
  /** Set by a fetch handler to indicate that its response contains records; see `FetchOutcome.hasRecords`. */
  hasRecords: boolean;
  /** See `FetchOutcome.fullAtMs`. */
  fullAtMs?: number | undefined;
}

/** Returns the key that identifies this client in the shared resource pools, which track usage per client. */
export function poolClientOf({ principal, clientHost }: Pick<RequestContext, 'principal' | 'clientHost'>): string {
  return poolClient(principalName(principal), networkOf(clientHost.slice(1)));
}

/**
 * Creates the context for a request that is wrapped in another request, such as an Envelope, by copying `outer` and
 * applying `changes`.
 */
export function contextWithin(outer: RequestContext, changes: Partial<RequestContext>): RequestContext {
  return {
    ...outer,
    brokerClaim: changes.clientId === undefined ? outer.brokerClaim : brokerClaimOf(changes.clientId),
    acceptsFileRegions: false,
    decisions: null,
    // Forward these methods explicitly, because object spread does not copy methods from the prototype.
    onDisconnect: (callback) => outer.onDisconnect(callback),
    whenResponseIsNext: () => outer.whenResponseIsNext(),
    holdNextRequest: () => outer.holdNextRequest(),
    onResponseSent: (callback) => outer.onResponseSent(callback),
    discardSignal: () => outer.discardSignal(),
    waitEnded: () => outer.waitEnded(),
    ...changes,
  };
}

/** A handler throws this to close the connection instead of sending a response. */
export class CloseConnection extends Error {
  override readonly name = 'CloseConnection';
  readonly code = 'CLOSE_CONNECTION';
}
