import type { FastifyReply, FastifyRequest, HookHandlerDoneFunction, onRequestHookHandler } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { HttpAuthentication, NodeFacade, ServiceConfig } from '../../../broker/node/facade.ts';
import { sleep } from '../../../common/async/sleep.ts';
import { FairPool } from '../../../common/collections/fair-pool.ts';
import { hostAndPort, isLoopback } from '../../../common/net/address.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../../common/platform/logging/repeated-warnings.ts';
import { javaAddress, networkOf } from '../../../common/platform/network/ip-address.ts';
import { ANONYMOUS } from '../../../common/security/principal.ts';
import {
  type HttpLogins,
  type Login,
  MAX_PENDING_LOGINS_PER_NETWORK,
  SaslFailure,
} from '../../../common/security/sasl-mechanism.ts';
import type { FailedLogins } from '../observability/http-metrics.ts';
import type { Https } from './https.ts';
import { closeSignalOf } from './lifecycle.ts';
import { type Origins, pageRefusal } from './origins.ts';
import { isProbe } from './probes.ts';

export interface AuthenticationOptions {
  readonly config: ServiceConfig;
  readonly broker: Pick<NodeFacade, 'httpAuthentication' | 'httpLogins'>;
  /** Provides the principals of client certificates. Null if there are no `https://` listeners. */
  readonly https: Pick<Https, 'principalOf' | 'requiresCertificates'> | null;
  readonly origins: Pick<Origins, 'isOnlyWildcard'>;
  readonly failures: FailedLogins;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stopping: AbortSignal;
}

/** Matches an `Authorization` header: a scheme followed by credentials in the `token68` syntax of RFC 9110. */
const AUTHORIZATION = /^(\w+) +([-\w.~+/]+=*) *$/;
/**
 * The maximum number of pending logins, meaning logins that are being verified or whose failure response is being
 * delayed. A client network with no pending logins may always start one.
 */
const MAX_PENDING_LOGINS = 512;
/**
 * How long a request may continue after its user was deleted, before its connection is closed. Streams use this time
 * to report the reason, and a user who deletes itself gets the response.
 */
const REVOCATION_GRACE_MS = 2000;

/** The error that ends a stream or WebSocket whose login is no longer valid. */
export function loginEnded(): KafkaError {
  return new KafkaError('SASL_AUTHENTICATION_FAILED', 'the login is no longer valid');
}

const ANONYMOUS_LOGIN: Login = { principal: ANONYMOUS, holds: () => true };

/**
 * Authenticates the broker's users by password or bearer token. Credentials that are not cached are verified off the
 * event loop, before admission control. Failure responses are delayed, as on the Kafka listeners. If too many logins
 * from one client network are pending, further attempts from it are rejected without checking the credentials (ADR
 * 0078).
 */
export class Authentication {
  readonly #broker: AuthenticationOptions['broker'];
  /** The supported authentication schemes. They are created when the first request has to authenticate. */
  #schemes: readonly HttpLogins[] | undefined;
  readonly #origins: AuthenticationOptions['origins'];
  readonly #https: AuthenticationOptions['https'];
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #stopping: AbortSignal;
  /** How long to delay the response to a failed login (`connection.failed.authentication.delay.ms`). */
  readonly #failureDelayMs: number;
  readonly #known = new WeakMap<FastifyRequest, Login>();
  /**
   * The number of pending logins per client network. A failed login counts as pending until its failure delay has
   * elapsed, even if the client disconnects.
   */
  readonly #pendingLogins = new FairPool(MAX_PENDING_LOGINS);
  /** The credentials that were last accepted on a connection. */
  readonly #accepted = new WeakMap<FastifyRequest['socket'], string>();
  readonly #failures: FailedLogins;
  readonly #warnings: RepeatedWarnings;

  constructor({ config, broker, https, origins, failures, clock, logger, stopping }: AuthenticationOptions) {
    this.#stopping = stopping;
    this.#broker = broker;
    this.#origins = origins;
    this.#https = https;
    this.#failures = failures;
    this.#warnings = new RepeatedWarnings(clock);
    this.#clock = clock;
    this.#logger = logger;
    this.#failureDelayMs = config.connectionFailedAuthenticationDelayMs;
    const open = [...config.httpListeners, ...config.schemaRegistryListeners].find(
      ({ scheme, host }) => scheme === 'http' && !isLoopback(host),
    );
    if (!this.isRequired || open === undefined) return;
    logger.warn(
      {},
      `passwords are sent unencrypted to http://${hostAndPort(open.host, open.port)}: use an ` +
        'https:// address in http.listeners, or a proxy with TLS',
    );
  }

  /** Whether clients must authenticate. A dynamic config can change this. */
  get isRequired(): boolean {
    return this.#broker.httpAuthentication() !== null;
  }

  /** Returns the request's login, or the ANONYMOUS login if authentication is not required. */
  loginOf(request: FastifyRequest): Login {
    return this.#known.get(request) ?? ANONYMOUS_LOGIN;
  }

  /** Authenticates the request, or rejects it. */
  readonly identify: onRequestHookHandler = (request, reply, done) => {
    if (isProbe(request)) return done();
    const required = this.#broker.httpAuthentication();
    const { authorization } = request.headers;

    const principal = this.#https?.principalOf(request.socket);
    if (principal === undefined && required?.mtlsListener && !required.waivesCertificates) {
      // The connection may be older than the requirement, and only a new handshake can ask for a certificate.
      reply.header('connection', 'close');
      return done(missingCertificate(required.mtlsListener.name));
    }

    if (principal !== undefined) {
      const isIdentity = required === null || (required.acceptsCertificates && authorization === undefined);
      // Browsers present a client certificate even for requests that a page sends without credentials.
      if (this.#origins.isOnlyWildcard(request) && (isIdentity || this.#needsCertificate(required))) {
        return done(pageRefusal(request, "present the browser's client certificate to"));
      }
      if (isIdentity) {
        this.#known.set(request, { principal, holds: () => true });
        return done();
      }
    }

    if (required === null) done();
    else this.#logIn(required, request, reply, done);
  };

  #needsCertificate(required: HttpAuthentication | null): boolean {
    if (required?.mtlsListener && !required.waivesCertificates) return true;
    return this.#https?.requiresCertificates === true;
  }

  /** Checks the `Authorization` header, and rejects the request with SASL_AUTHENTICATION_FAILED if it is invalid. */
  #logIn(required: HttpAuthentication, request: FastifyRequest, reply: FastifyReply, done: HookHandlerDoneFunction) {
    this.#schemes ??= this.#broker.httpLogins(required, {
      clock: this.#clock,
      logger: this.#logger,
      stopping: this.#stopping,
    });
    const schemes = this.#schemes;
    const { authorization } = request.headers;
    const [, name = '', given = ''] = AUTHORIZATION.exec(authorization ?? '') ?? [];
    const logins = schemes.find(({ scheme }) => scheme.toLowerCase() === name.toLowerCase());
    if (logins === undefined) {
      const names = schemes.map(({ scheme }) => scheme);
      const missing = names.includes('Basic') ? 'a username and password are required' : 'a bearer token is required';
      return done(
        this.#refusal(
          reply,
          authorization === undefined ? missing : `only ${names.join(' or ')} authentication is supported`,
        ),
      );
    }
    if (!this.#mayCheck(given, request.socket)) return done(this.#throttled(request));
    const login = logins.known(given);
    if (login !== undefined) {
      this.#accept(reply, given, login);
      return done();
    }
    this.#verify(logins, given, request, reply).then(() => {
      // Stop here if the connection has already closed, because later hooks would wait forever for its close event.
      if (!request.socket.destroyed) done();
    }, done);
  }

  /**
   * Whether the limit on pending logins allows these credentials to be checked. The result must not depend on whether
   * they are valid; otherwise an attacker could test passwords without incurring the failure delay.
   */
  #mayCheck(credentials: string, socket: FastifyRequest['socket']): boolean {
    if (this.#pendingLogins.used === 0) return true;
    const network = networkOf(addressOf(socket));
    const pending = this.#pendingLogins.heldBy(network);
    if (pending === 0) return true;
    if (pending < MAX_PENDING_LOGINS_PER_NETWORK && this.#pendingLogins.available(network) > 0) return true;
    if (this.#accepted.get(socket) === credentials) return true;
    // Forget the accepted credentials after one mismatch, because a proxy may send an attacker's guesses over another
    // user's connection.
    this.#accepted.delete(socket);
    return false;
  }

  #accept({ request, raw: response }: FastifyReply, credentials: string, login: Login): void {
    this.#known.set(request, login);
    this.#accepted.set(request.socket, credentials);

    const { revoked } = login;
    if (revoked === undefined || request.socket.destroyed) return;
    let grace: Timer | undefined;
    const onRevoked = (): void => {
      grace = this.#clock.after(REVOCATION_GRACE_MS, () => request.socket.destroy());
    };
    revoked.addEventListener('abort', onRevoked, { once: true });
    // The response to a pipelined request emits no event if the connection closes before its turn.
    const closed = closeSignalOf(request.socket);
    const unwatch = (): void => {
      revoked.removeEventListener('abort', onRevoked);
      closed.removeEventListener('abort', unwatch);
      grace?.cancel();
    };
    closed.addEventListener('abort', unwatch);
    response.once('finish', unwatch);
  }

  #throttled({ socket }: FastifyRequest): KafkaError {
    const address = addressOf(socket);
    this.#failures.throttled++;
    this.#warnings.warn(networkOf(address), (leftOut) =>
      this.#logger.warn(
        { address, leftOut },
        'HTTP login rejected without a credential check: too many pending logins from this address',
      ),
    );
    return new KafkaError('BROKER_NOT_AVAILABLE', 'too many pending logins; try again later');
  }

  /** Verifies the credentials. Invalid credentials are rejected after a fixed delay, whether or not the user exists. */
  async #verify(logins: HttpLogins, credentials: string, request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const address = addressOf(request.socket);
    this.#pendingLogins.take(networkOf(address));
    const refusedMs = this.#clock.monotonic() + this.#failureDelayMs;
    try {
      this.#accept(reply, credentials, await logins.verify(credentials));
    } catch (failure) {
      if (!(failure instanceof SaslFailure)) throw failure;
      this.#failures.invalid++;
      await sleep(this.#clock, refusedMs - this.#clock.monotonic());
      this.#logger.warn({ requestId: request.id, address }, `HTTP authentication failed: ${failure.message}`);
      throw this.#refusal(reply, failure.toClient ?? 'authentication failed');
    } finally {
      this.#pendingLogins.release(networkOf(address));
    }
  }

  #refusal(reply: FastifyReply, sentence: string): KafkaError {
    reply.header(
      'www-authenticate',
      this.#schemes!.map(({ challenge }) => challenge),
    );
    return new KafkaError('SASL_AUTHENTICATION_FAILED', sentence);
  }
}

/** Sent without a challenge, because no password would help. */
function missingCertificate(listener: string): KafkaError {
  return new KafkaError(
    'SASL_AUTHENTICATION_FAILED',
    `a client certificate is required, as on the Kafka listener ${listener}; present one to an https:// address in ` +
      'http.listeners, or set listener.name.https.ssl.client.auth=none to accept a password or token alone',
  );
}

/** The client's address, in the form that ACLs use. */
export function addressOf({ remoteAddress = '' }: FastifyRequest['socket']): string {
  return javaAddress(remoteAddress);
}
