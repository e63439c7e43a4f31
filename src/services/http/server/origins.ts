/**
 * Browsers send requests for any page, and add the password that they know for an address. Before a page of another
 * origin may send JSON or read an answer, the browser asks the server (CORS). `access.control.allow.origin` names the
 * pages that may. Browsers do not ask before some other requests, which are therefore refused here: WebSockets, a POST
 * of anything but JSON, and a GET that takes messages away from other readers.
 */

import type { FastifyRequest, onRequestHookHandler } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { ServiceConfig } from '../../../broker/node/facade.ts';
import { isAddress } from '../../../common/platform/network/ip-address.ts';
import { isProbe } from './authentication.ts';

/** Names without a dot, and those that nobody can register (RFC 6761, 6762, 9476 and ICANN's `internal`). */
const LOCAL_NAME = /^[^.]*$|(^|\.)(localhost|local|internal|test|alt)\.?$|^localhost\.localdomain$/;
const EVERY_PAGE = '*';
const METHODS = 'GET, POST, PUT, PATCH, DELETE';
/** In addition to the headers that pages can always read. */
const READABLE_HEADERS = 'idempotency-replayed, location, retry-after, x-request-id';
const PREFLIGHT_HOLDS_S = 600;

export class Origins {
  readonly #allowed: ReadonlySet<string>;

  constructor({ accessControlAllowOrigin }: Pick<ServiceConfig, 'accessControlAllowOrigin'>) {
    this.#allowed = new Set(accessControlAllowOrigin);
  }

  /**
   * Answers the browser's question before a request (preflight), and lets allowed pages read all answers. Runs before
   * authentication.
   */
  readonly allow: onRequestHookHandler = (request, reply, done) => {
    const { origin, 'access-control-request-headers': wantedHeaders = '' } = request.headers;
    // Set on the raw response, because some answers do not go through `reply`.
    const { raw } = reply;
    if (this.#allowed.size > 0 && !this.#allowed.has(EVERY_PAGE)) raw.setHeader('vary', 'origin');
    const isPreflight = request.method === 'OPTIONS' && 'access-control-request-method' in request.headers;
    if (origin === undefined) return done();
    if (!this.#isAllowed(origin)) return done(isPreflight ? refusal(request, 'use') : undefined);
    if (this.#allowed.has(origin)) {
      raw.setHeader('access-control-allow-origin', origin);
      raw.setHeader('access-control-allow-credentials', 'true');
    } else raw.setHeader('access-control-allow-origin', EVERY_PAGE);
    raw.setHeader('access-control-expose-headers', READABLE_HEADERS);
    if (!isPreflight) return done();
    raw.setHeader('access-control-allow-methods', METHODS);
    raw.setHeader('access-control-allow-headers', wantedHeaders);
    raw.setHeader('access-control-max-age', PREFLIGHT_HOLDS_S);
    reply.status(204).send();
  };

  /** RFC 6455, 10.2. */
  readonly refuseWebSockets = async (request: FastifyRequest): Promise<void> => {
    if (this.#isOther(request)) throw refusal(request, 'open WebSockets to');
  };

  /** For requests that change something. */
  readonly refuseUnasked: onRequestHookHandler = (request, _reply, done) => {
    const [type = ''] = (request.headers['content-type'] ?? '').split(';');
    done(!type.includes('json') && this.#isOther(request) ? refusal(request, 'send what is not JSON to') : undefined);
  };

  #isAllowed(origin: string): boolean {
    return this.#allowed.has(origin) || this.#allowed.has(EVERY_PAGE);
  }

  #isOther({ protocol, headers }: FastifyRequest): boolean {
    const { origin, host, 'sec-fetch-site': site } = headers;
    // Browsers send no Origin with a GET. To `https://` and to this machine they at least send Sec-Fetch-Site.
    if (origin === undefined) return site === 'cross-site' || site === 'same-site';
    // A proxy between the browser and the broker may handle TLS.
    return origin !== `${protocol}://${host}` && origin !== `https://${host}` && !this.#isAllowed(origin);
  }
}

/**
 * For brokers without authentication. The owner of a domain can let its name point to this machine while one of their
 * pages is open (DNS rebinding). The browser then takes the page and the broker for the same origin, and only the Host
 * header shows the difference. The client's address proves nothing: the browser may be behind Docker's port forwarding, or anywhere
 * in the network.
 * @param own names of this machine in the configuration
 */
export function refuseNamesOfOthers(own: readonly string[]): onRequestHookHandler {
  const known = new Set(own.map((name) => name.toLowerCase()));
  return (request, _reply, done) => {
    const name = request.hostname.toLowerCase().replace(/^\[|\]$/g, '');
    if (LOCAL_NAME.test(name) || isAddress(name) || known.has(name)) return done();
    if (isProbe(request)) return done();
    const sentence = `${name} may be a name that a page gave to this machine; name it in http.allowed.hosts if it is yours`;
    done(new KafkaError('CLUSTER_AUTHORIZATION_FAILED', sentence));
  };
}

function refusal({ headers: { origin = 'another origin', host } }: FastifyRequest, what: string): KafkaError {
  const sentence = `a page of ${origin} may not ${what} ${host}; name it in access.control.allow.origin if it is yours`;
  return new KafkaError('CLUSTER_AUTHORIZATION_FAILED', sentence);
}
