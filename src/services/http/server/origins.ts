import type { FastifyRequest, onRequestHookHandler } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { ServiceConfig } from '../../../broker/node/facade.ts';
import { isProbe } from './authentication.ts';
import { isLocalName } from './local-names.ts';

const ANY_ORIGIN = '*';
const METHODS = 'GET, POST, PUT, PATCH, DELETE';
/** Response headers that cross-origin pages may read, in addition to the CORS-safelisted ones. */
const READABLE_HEADERS = 'idempotency-recognized, idempotency-replayed, location, retry-after, x-request-id';
const PREFLIGHT_MAX_AGE_S = 600;

/**
 * Cross-origin protection, needed because browsers attach cached credentials to requests from any page. With CORS, only
 * the origins in `access.control.allow.origin` can send JSON or read responses. Requests that have no preflight are
 * checked here: WebSockets, non-JSON POSTs, and GETs that consume messages.
 */
export class Origins {
  readonly #allowed: ReadonlySet<string>;

  constructor({ accessControlAllowOrigin }: Pick<ServiceConfig, 'accessControlAllowOrigin'>) {
    this.#allowed = new Set(accessControlAllowOrigin);
  }

  /**
   * Responds to preflight requests, and adds the CORS headers for allowed origins to all responses. Runs before
   * authentication.
   */
  readonly allow: onRequestHookHandler = (request, reply, done) => {
    const { origin, 'access-control-request-headers': wantedHeaders = '' } = request.headers;
    // Set the headers on the raw response, because some routes bypass `reply`.
    const { raw } = reply;
    if (this.#allowed.size > 0 && !this.#allowed.has(ANY_ORIGIN)) raw.setHeader('vary', 'origin');
    const isPreflight = request.method === 'OPTIONS' && 'access-control-request-method' in request.headers;
    if (origin === undefined) return done();
    if (!this.#isAllowed(origin)) return done(isPreflight ? refusal(request, 'use') : undefined);
    if (this.#allowed.has(origin)) {
      raw.setHeader('access-control-allow-origin', origin);
      raw.setHeader('access-control-allow-credentials', 'true');
    } else raw.setHeader('access-control-allow-origin', ANY_ORIGIN);
    raw.setHeader('access-control-expose-headers', READABLE_HEADERS);
    if (!isPreflight) return done();
    raw.setHeader('access-control-allow-methods', METHODS);
    raw.setHeader('access-control-allow-headers', wantedHeaders);
    raw.setHeader('access-control-max-age', PREFLIGHT_MAX_AGE_S);
    reply.status(204).send();
  };

  /** Rejects cross-origin WebSockets (RFC 6455, 10.2). */
  readonly refuseWebSockets = async (request: FastifyRequest): Promise<void> => {
    if (this.#isOther(request)) throw refusal(request, 'open WebSockets to');
  };

  /**
   * Rejects cross-origin requests that browsers send without a CORS preflight. Use this hook on routes that have side
   * effects.
   */
  readonly rejectWithoutPreflight: onRequestHookHandler = (request, _reply, done) => {
    const [type = ''] = (request.headers['content-type'] ?? '').split(';');
    done(!type.includes('json') && this.#isOther(request) ? refusal(request, 'send non-JSON requests to') : undefined);
  };

  #isAllowed(origin: string): boolean {
    return this.#allowed.has(origin) || this.#allowed.has(ANY_ORIGIN);
  }

  #isOther({ protocol, headers }: FastifyRequest): boolean {
    const { origin, host, 'sec-fetch-site': site } = headers;
    // Browsers may omit the Origin header on a GET. In that case, use Sec-Fetch-Site, which they send to `https://`
    // URLs and to localhost.
    if (origin === undefined) return site === 'cross-site' || site === 'same-site';
    // Also accept the `https://` form of this host's origin, because a proxy between the browser and the broker may
    // terminate TLS.
    return origin !== `${protocol}://${host}` && origin !== `https://${host}` && !this.#isAllowed(origin);
  }
}

/**
 * DNS rebinding protection for brokers without authentication. While a victim has an attacker's page open, the attacker
 * can point the page's domain at this host. The browser then treats the page and the broker as the same origin, and
 * only the Host header reveals the attack. Checking the client address would not help, because the browser may be
 * behind Docker's port forwarding or anywhere on the network.
 * @param own the host names that the configuration uses for this machine
 */
export function rejectUnknownHosts(own: readonly string[]): onRequestHookHandler {
  const known = new Set(own.map((name) => name.toLowerCase()));
  return (request, _reply, done) => {
    const name = request.hostname.toLowerCase().replace(/^\[|\]$/g, '');
    if (isLocalName(name) || known.has(name)) return done();
    if (isProbe(request)) return done();
    const sentence = `${name} is not an allowed host (possible DNS rebinding); add it to http.allowed.hosts if it is yours`;
    done(new KafkaError('CLUSTER_AUTHORIZATION_FAILED', sentence));
  };
}

function refusal({ headers: { origin = 'another origin', host } }: FastifyRequest, what: string): KafkaError {
  const sentence = `a page from ${origin} may not ${what} ${host}; add the origin to access.control.allow.origin if you trust it`;
  return new KafkaError('CLUSTER_AUTHORIZATION_FAILED', sentence);
}
