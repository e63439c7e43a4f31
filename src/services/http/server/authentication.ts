/**
 * Logins with a password or a bearer token, for the users of the broker's listeners. A known user costs only a digest. Unknown
 * ones are checked outside the event loop, do not use the shares of other requests, and get a delayed refusal, as on
 * the listeners. While too many logins of a network are pending, its credentials are not checked at all (ADR 0079).
 */

import type { FastifyReply, FastifyRequest, onRequestHookHandler } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { NodeFacade, ServiceConfig } from '../../../broker/node/facade.ts';
import { sleep } from '../../../common/async/sleep.ts';
import { FairPool } from '../../../common/collections/fair-pool.ts';
import { hostAndPort, isLoopback } from '../../../common/net/address.ts';
import type { Clock } from '../../../common/platform/clock.ts';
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

export interface AuthenticationOptions {
  readonly config: ServiceConfig;
  readonly broker: Pick<NodeFacade, 'httpLogins'>;
  /** Null without `https://` listeners. */
  readonly https: Pick<Https, 'principalOf'> | null;
  readonly failures: FailedLogins;
  readonly clock: Clock;
  readonly logger: Logger;
}

const PROBED: ReadonlySet<string | undefined> = new Set(['/health', '/ready']);
/** A scheme and its credentials (RFC 9110, `token68`). */
const AUTHORIZATION = /^(\w+) +([-\w.~+/]+=*) *$/;
/** Simultaneous logins that are being checked or refused. A network without any may exceed it by one. */
const MAX_PENDING_LOGINS = 512;

/** Whether the request is a probe. Load balancers have no password, and the answer is cheap. */
export function isProbe({ routeOptions }: FastifyRequest): boolean {
  return PROBED.has(routeOptions.url);
}

/** The error that ends a stream or WebSocket whose login is no longer valid. */
export function loginEnded(): KafkaError {
  return new KafkaError('SASL_AUTHENTICATION_FAILED', 'the login is no longer valid');
}

const ANONYMOUS_LOGIN: Login = { principal: ANONYMOUS, holds: () => true };

export class Authentication {
  /** Null if no login is required. */
  readonly #schemes: readonly HttpLogins[] | null;
  readonly #takesCertificates: boolean;
  readonly #https: AuthenticationOptions['https'];
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** `connection.failed.authentication.delay.ms` */
  readonly #failureDelayMs: number;
  readonly #known = new WeakMap<FastifyRequest, Login>();
  /** By network. A failed login stays pending for its whole delay, also if its client disconnects. */
  readonly #pendingLogins = new FairPool(MAX_PENDING_LOGINS);
  /** The credentials that were last accepted on a connection. */
  readonly #accepted = new WeakMap<FastifyRequest['socket'], string>();
  readonly #failures: FailedLogins;
  readonly #warnings: RepeatedWarnings;

  constructor({ config, broker, https, failures, clock, logger }: AuthenticationOptions) {
    const { httpAuthentication: asked, connectionFailedAuthenticationDelayMs } = config;
    this.#schemes = broker.httpLogins({ clock, logger });
    this.#takesCertificates = asked === null || asked.takesCertificates;
    this.#https = https;
    this.#failures = failures;
    this.#warnings = new RepeatedWarnings(clock);
    this.#clock = clock;
    this.#logger = logger;
    this.#failureDelayMs = connectionFailedAuthenticationDelayMs;
    const open = [...config.httpListeners, ...config.schemaRegistryListeners].find(
      ({ scheme, host }) => scheme === 'http' && !isLoopback(host),
    );
    if (asked === null || open === undefined) return;
    logger.warn(
      {},
      `passwords are sent unencrypted to http://${hostAndPort(open.host, open.port)}: use an ` +
        'https:// address in http.listeners, or a proxy with TLS',
    );
  }

  /** ANONYMOUS if no login is required. */
  loginOf(request: FastifyRequest): Login {
    return this.#known.get(request) ?? this.#certificateLogin(request) ?? ANONYMOUS_LOGIN;
  }

  #certificateLogin({ socket }: FastifyRequest): Login | undefined {
    const principal = this.#takesCertificates ? this.#https?.principalOf(socket) : undefined;
    return principal === undefined ? undefined : { principal, holds: () => true };
  }

  /** Accepts a request when its user is known. Refuses it with SASL_AUTHENTICATION_FAILED otherwise. */
  readonly identify: onRequestHookHandler = (request, reply, done) => {
    const schemes = this.#schemes;
    if (schemes === null || isProbe(request)) return done();
    const { authorization } = request.headers;
    if (authorization === undefined && this.#certificateLogin(request) !== undefined) return done();
    const [, name = '', given = ''] = AUTHORIZATION.exec(authorization ?? '') ?? [];
    const logins = schemes.find(({ scheme }) => scheme.toLowerCase() === name.toLowerCase());
    if (logins === undefined) {
      const names = schemes.map(({ scheme }) => scheme);
      const missing = names.includes('Basic') ? 'a name and a password are required' : 'a bearer token is required';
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
      this.#accept(request, given, login);
      return done();
    }
    this.#verify(logins, given, request, reply).then(() => {
      // Later hooks wait for the connection's close event, which they would miss if it is closed already.
      if (!request.socket.destroyed) done();
    }, done);
  };

  /** Must not depend on whether the credentials are right, or a saturated limiter would test guesses without delay. */
  #mayCheck(credentials: string, socket: FastifyRequest['socket']): boolean {
    if (this.#pendingLogins.used === 0) return true;
    const network = networkOf(addressOf(socket));
    const pending = this.#pendingLogins.heldBy(network);
    if (pending === 0) return true;
    if (pending < MAX_PENDING_LOGINS_PER_NETWORK && this.#pendingLogins.available(network) > 0) return true;
    if (this.#accepted.get(socket) === credentials) return true;
    // A proxy may send the guesses of one user over the connection of another, so there is only one comparison.
    this.#accepted.delete(socket);
    return false;
  }

  #accept(request: FastifyRequest, credentials: string, login: Login): void {
    this.#known.set(request, login);
    this.#accepted.set(request.socket, credentials);
  }

  #throttled({ socket }: FastifyRequest): KafkaError {
    const address = addressOf(socket);
    this.#failures.throttled++;
    this.#warnings.warn(networkOf(address), (leftOut) =>
      this.#logger.warn(
        { address, leftOut },
        'a login over HTTP was refused unchecked: too many of its address are pending',
      ),
    );
    return new KafkaError('BROKER_NOT_AVAILABLE', 'too many logins at the moment; try again later');
  }

  /** Answers wrong credentials after a fixed time, whether the user exists or not. */
  async #verify(logins: HttpLogins, credentials: string, request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const address = addressOf(request.socket);
    this.#pendingLogins.take(networkOf(address));
    const refusedMs = this.#clock.monotonic() + this.#failureDelayMs;
    try {
      this.#accept(request, credentials, await logins.verify(credentials));
    } catch (failure) {
      if (!(failure instanceof SaslFailure)) throw failure;
      this.#failures.invalid++;
      await sleep(this.#clock, refusedMs - this.#clock.monotonic());
      this.#logger.warn({ requestId: request.id, address }, `a login over HTTP failed: ${failure.message}`);
      throw this.#refusal(reply, failure.toClient ?? 'the login is refused');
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

function addressOf({ remoteAddress = '' }: FastifyRequest['socket']): string {
  return javaAddress(remoteAddress);
}
