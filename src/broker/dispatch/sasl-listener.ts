/** This module is loaded only if a SASL listener is configured. */

import { KafkaError } from '../../../protocol/errors.ts';
import { saslHandshakeRequest } from '../../../protocol/schema/17-sasl-handshake.ts';
import { apiVersionsRequest } from '../../../protocol/schema/18-api-versions.ts';
import { saslAuthenticateRequest } from '../../../protocol/schema/36-sasl-authenticate.ts';
import { sleep } from '../../common/async/sleep.ts';
import { isPromise } from '../../common/async/sync-promise.ts';
import { FairPool } from '../../common/collections/fair-pool.ts';
import { offSwitch } from '../../common/config/safeguards.ts';
import type { Connection, FrameHandler, FrameResponse, ResponseSlot } from '../../common/net/connection.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { networkOf } from '../../common/platform/network/ip-address.ts';
import { ANONYMOUS, principalName } from '../../common/security/principal.ts';
import { MAX_PENDING_LOGINS_PER_NETWORK } from '../../common/security/sasl-mechanism.ts';
import type { ListenerConfig } from '../config/listener-config.ts';
import type { ControllerContext } from '../handlers/context.ts';
import { CloseConnection } from '../handlers/handler.ts';
import { enabledMechanisms } from '../security/sasl/mechanisms.ts';
import { MetadataCredentials, type MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import { type AuthenticationResult, type EnabledMechanism, SaslSession } from '../security/sasl/session.ts';
import type { SaslRequestKind } from '../security/sasl/states.ts';
import type { Dispatcher } from './dispatcher.ts';
import { introduce } from './request-context.ts';

/** A listener's authentication counts since startup, named after Kafka's metrics. */
export interface AuthenticationCounts {
  readonly listener: string;
  authentications: number;
  /** The subset of `authentications` whose clients do not support re-authentication. */
  authenticationsWithoutReauth: number;
  failedAuthentications: number;
  reauthentications: number;
  failedReauthentications: number;
  /** The number of connections that were closed because they sent a request after their session had expired. */
  expiredConnectionsKilled: number;
}

interface SaslListenerOptions {
  readonly name: string;
  readonly mechanisms: ReadonlyMap<string, EnabledMechanism>;
  readonly dispatcher: Pick<Dispatcher<ControllerContext>, 'dispatch'>;
  /** `connection.failed.authentication.delay.ms` */
  readonly failureDelayMs: number;
  /** Whether the connections of a deleted SCRAM user are closed. */
  readonly closesDeletedUsers: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface SaslListenersOptions extends Omit<SaslListenerOptions, 'name' | 'mechanisms'> {
  readonly listeners: readonly ListenerConfig[];
  readonly credentials: MetadataCredentialsOptions;
  readonly stopping: AbortSignal;
}

export function saslListeners({
  listeners,
  credentials,
  stopping,
  ...shared
}: SaslListenersOptions): ReadonlyMap<string, SaslListener> {
  const { clock, logger } = shared;
  const ports = {
    credentials: new MetadataCredentials(credentials),
    random: credentials.random,
    clock,
    logger,
    stopping,
  };
  const withSasl = new Map<string, SaslListener>();
  for (const { name, sasl } of listeners) {
    if (sasl === undefined) continue;
    if (sasl.mechanisms.some(({ oauth }) => oauth?.keysUrl === null)) {
      logger.warn(
        { listener: name },
        `the listener ${name} accepts unsigned tokens, so any client can authenticate as any user; outside of tests, set sasl.oauthbearer.jwks.endpoint.url`,
      );
    }
    const mechanisms = enabledMechanisms(sasl.mechanisms, ports);
    withSasl.set(name, new SaslListener({ name, mechanisms, ...shared }));
  }
  return withSasl;
}

/** A SASL listener. Until a client has authenticated, only authentication requests are dispatched. */
export class SaslListener {
  readonly counts: AuthenticationCounts;
  readonly #options: SaslListenerOptions;
  readonly #sessions = new WeakMap<Connection, SaslSession>();
  readonly #countedFailures = new WeakSet<SaslSession>();
  /**
   * The number of failed authentications that are currently being delayed, per client network. Each one is counted
   * until its delay has elapsed, even if the client disconnects sooner.
   */
  readonly #delayedFailures = new FairPool(Number.POSITIVE_INFINITY);

  constructor(options: SaslListenerOptions) {
    this.#options = options;
    this.counts = {
      listener: options.name,
      authentications: 0,
      authenticationsWithoutReauth: 0,
      failedAuthentications: 0,
      reauthentications: 0,
      failedReauthentications: 0,
      expiredConnectionsKilled: 0,
    };
  }

  /** Wraps `Dispatcher.dispatch` with SASL authentication. */
  dispatch(frame: Buffer, connection: Connection, slot: ResponseSlot): ReturnType<FrameHandler> {
    const session = this.#sessions.get(connection) ?? this.#begin(connection);
    if (session.isComplete) {
      const isHandshake = incomingOf(frame) === 'SaslHandshake';
      if (!(isHandshake && session.beginReauthentication())) {
        if (session.isExpired) {
          this.counts.expiredConnectionsKilled++;
          throw new CloseConnection('the session expired, and the client did not re-authenticate');
        }
        return this.#options.dispatcher.dispatch(frame, connection, slot);
      }
    }
    return this.#authenticate(session, frame, connection, slot);
  }

  #begin(connection: Connection): SaslSession {
    let revoked: AbortSignal | undefined;
    const revoke = (): void => {
      const reason = `${principalName(peer.principal)} was deleted`;
      const { id, listenerName } = connection;
      const message = `closing connection: ${reason}; ${offSwitch('deleted-users')}`;
      this.#options.logger.info({ connection: id, listener: listenerName }, message);
      connection.close(reason);
    };
    const unwatch = (): void => revoked?.removeEventListener('abort', revoke);
    connection.onClose(unwatch);

    const session: SaslSession = new SaslSession({
      mechanisms: this.#options.mechanisms,
      clock: this.#options.clock,
      onAuthenticated: (authenticated) => {
        this.#count(authenticated);
        peer.principal = authenticated.principal;
        connection.admit(principalName(authenticated.principal));

        unwatch();
        revoked = this.#options.closesDeletedUsers ? authenticated.revoked : undefined;
        if (!connection.isClosed) revoked?.addEventListener('abort', revoke);
      },
      onRefused: (reason) => {
        this.#countFailure(session);
        this.#options.logger.warn({ connection: connection.id, listener: connection.listenerName }, reason);
      },
    });
    const peer = introduce(connection, ANONYMOUS, session);
    this.#sessions.set(connection, session);
    return session;
  }

  #authenticate(
    session: SaslSession,
    frame: Buffer,
    connection: Connection,
    slot: ResponseSlot,
  ): ReturnType<FrameHandler> {
    if (session.state === 'AUTHENTICATE' && this.#isThrottled(connection)) {
      return this.#postponed(session, frame, connection, slot);
    }
    if (session.takesRawTokens) return this.#rawToken(session, frame, connection, slot);
    switch (session.judge(incomingOf(frame))) {
      case 'serve':
        return this.#settled(session, connection, slot, this.#options.dispatcher.dispatch(frame, connection, slot));
      case 'refuse': {
        const failure = new KafkaError('ILLEGAL_SASL_STATE', session.failure ?? '');
        const response = this.#options.dispatcher.dispatch(frame, connection, slot, failure);
        return this.#settled(session, connection, slot, response);
      }
      case 'fail':
        return this.#failed(session, connection, slot, null);
      default:
        throw new CloseConnection(session.failure ?? '');
    }
  }

  #isThrottled({ clientHost }: Connection): boolean {
    return this.#delayedFailures.heldBy(networkOf(clientHost)) >= MAX_PENDING_LOGINS_PER_NETWORK;
  }

  /**
   * Postpones checking the credentials while the client's network has too many recent authentication failures. Delaying
   * only the failure response would not slow down an attacker, who could treat any slow response as a failure.
   * Rejecting the attempt outright would lock out legitimate clients at the same address.
   */
  async #postponed(
    session: SaslSession,
    frame: Buffer,
    connection: Connection,
    slot: ResponseSlot,
  ): Promise<FrameResponse> {
    const { clock, failureDelayMs } = this.#options;
    slot.holdNext();
    do {
      await sleep(clock, failureDelayMs);
      if (connection.isClosed) return null;
    } while (this.#isThrottled(connection));
    return this.#authenticate(session, frame, connection, slot);
  }

  #rawToken(session: SaslSession, token: Buffer, connection: Connection, slot: ResponseSlot): ReturnType<FrameHandler> {
    const frameOf = (challenge: Buffer | null): FrameResponse => (challenge === null ? null : [challenge]);
    const challenge = session.rawToken(token);
    return this.#settled(
      session,
      connection,
      slot,
      challenge instanceof Promise ? challenge.then(frameOf) : frameOf(challenge),
    );
  }

  /**
   * Returns the response. If authentication has failed, the response is delayed and the connection is closed
   * afterwards.
   */
  #settled(
    session: SaslSession,
    connection: Connection,
    slot: ResponseSlot,
    response: ReturnType<FrameHandler>,
  ): Promise<FrameResponse> | FrameResponse {
    if (isPromise(response)) return this.#held(session, connection, slot, response);
    return session.failure === null ? response : this.#failed(session, connection, slot, response);
  }

  /**
   * Holds back the connection's next request until an asynchronous step, such as token validation or an injected fault,
   * has completed.
   */
  async #held(
    session: SaslSession,
    connection: Connection,
    slot: ResponseSlot,
    response: ReturnType<FrameHandler>,
  ): Promise<FrameResponse> {
    slot.holdNext();
    return this.#settled(session, connection, slot, await response);
  }

  /** Delays the response to a failed authentication, then closes the connection, to slow down password guessing. */
  #failed(
    session: SaslSession,
    connection: Connection,
    slot: ResponseSlot,
    response: FrameResponse,
  ): Promise<FrameResponse> {
    const { clock, failureDelayMs, logger } = this.#options;
    this.#countFailure(session);
    const reason = `SASL authentication failed: ${session.failure}`;
    const network = networkOf(connection.clientHost);
    this.#delayedFailures.take(network);
    return new Promise((resolve, reject) => {
      clock.after(failureDelayMs, () => {
        this.#delayedFailures.release(network);
        // Rejecting the promise closes the connection and logs the reason. That does not happen if the connection is
        // already closed, so in that case the code below logs the reason instead.
        if (response === null && !connection.isClosed) {
          reject(new CloseConnection(reason));
          return;
        }
        const { id, listenerName } = connection;
        logger.warn({ connection: id, listener: listenerName }, `closing connection: ${reason}`);
        slot.onSent(() => connection.close(reason));
        resolve(response);
      });
    });
  }

  /**
   * Counts each session's failure only once, although a rejected token is reported a second time when the client
   * acknowledges the rejection.
   */
  #countFailure(session: SaslSession): void {
    if (this.#countedFailures.has(session)) return;
    this.#countedFailures.add(session);
    if (session.hasAuthenticated) this.counts.failedReauthentications++;
    else this.counts.failedAuthentications++;
  }

  #count({ isReauthentication, supportsReauthentication }: AuthenticationResult): void {
    if (isReauthentication) {
      this.counts.reauthentications++;
      return;
    }
    this.counts.authentications++;
    if (!supportsReauthentication) this.counts.authenticationsWithoutReauth++;
  }
}

function incomingOf(frame: Buffer): SaslRequestKind {
  switch (frame.length >= 2 ? frame.readInt16BE(0) : -1) {
    case saslHandshakeRequest.apiKey:
      return 'SaslHandshake';
    case apiVersionsRequest.apiKey:
      return 'ApiVersions';
    case saslAuthenticateRequest.apiKey:
      return 'SaslAuthenticate';
    default:
      return 'other';
  }
}
