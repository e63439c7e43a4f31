import { poolClient } from '../../common/collections/fair-pool.ts';
import type { SecurityProtocol } from '../../common/config/listeners.ts';
import { networkOf } from '../../common/platform/network/ip-address.ts';
import { type Principal, principalName } from '../../common/security/principal.ts';
import type { AccessDecision } from '../security/authorizer.ts';
import type { RequestQuota } from '../security/quotas/request-quota.ts';
import type { SaslSession } from '../security/sasl/session.ts';

/** The properties that all requests of a connection share, beside the principal. */
export interface ClientSession {
  /** From ApiVersions (KIP-511); `unknown` before that. */
  softwareName: string;
  softwareVersion: string;
  /** Set on listeners with SASL; null on others. */
  readonly sasl: SaslSession | null;
}

/** The client that sent a request, and the state of its connection. */
export interface RequestContext {
  readonly apiVersion: number;
  readonly correlationId: number;
  /** Empty if the client sent none. */
  readonly clientId: string;
  /** In Kafka's form: "/127.0.0.1". */
  readonly clientHost: string;
  readonly clientPort: number;
  readonly listenerName: string;
  readonly securityProtocol: SecurityProtocol;
  readonly principal: Principal;
  /** Properties of the connection. */
  readonly session: ClientSession;
  /** Whether another broker forwarded the request for the client described here. */
  readonly isForwarded: boolean;
  /** Charges the request to its client's quotas; null while no client has one. */
  readonly quota: RequestQuota | null;
  /** For the audit log. Null until the authorizer refuses something, unless the request is administrative. */
  decisions: AccessDecision[] | null;
  /** The start of the request in monotonic time; NaN if times are not measured. */
  readonly startedMs: number;
  /** As `startedMs`, but for a fetch that waited for records the end of that wait. */
  readonly workedSinceMs: number;
  /** For fetches, see `FetchOutcome.waitEnded`. */
  waitEnded(): void;
  /** Calls back once when the connection closes. Returns a function that cancels this. */
  onDisconnect(callback: () => void): () => void;
  /** See `ResponseTurn.comes`. Large answers wait for it, so that a connection holds at most one of them. */
  responseTurn(): boolean | Promise<boolean>;
  /** Whether the answer may contain file regions. */
  readonly takesFiles: boolean;
  /** Calls back once when the answer was sent or will not be sent. */
  onResponseSent(callback: () => void): void;
  /** For fetches, see `FetchOutcome.hasRecords`. */
  hasRecords: boolean;
}

/** The key under which shared pools count what the request's client uses. */
export function poolClientOf({ principal, clientHost }: Pick<RequestContext, 'principal' | 'clientHost'>): string {
  return poolClient(principalName(principal), networkOf(clientHost.slice(1)));
}

/** The context of a request inside another one. */
export function contextWithin(outer: RequestContext, changes: Partial<RequestContext>): RequestContext {
  return {
    ...outer,
    takesFiles: false,
    decisions: null,
    // These methods may be inherited, and copying the object would lose them.
    onDisconnect: (callback) => outer.onDisconnect(callback),
    responseTurn: () => outer.responseTurn(),
    onResponseSent: (callback) => outer.onResponseSent(callback),
    waitEnded: () => outer.waitEnded(),
    ...changes,
  };
}
