import { ErrorCode } from '../../../../protocol/errors.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { type Principal, principalName } from '../../../common/security/principal.ts';
import {
  type SaslExchange,
  SaslFailure,
  type SaslIdentity,
  type SaslStep,
} from '../../../common/security/sasl-mechanism.ts';
import { assertSaslTransition, type SaslRequestKind, type SaslState, saslVerdicts, type Verdict } from './states.ts';

export interface EnabledMechanism {
  /** The maximum session lifetime (`connections.max.reauth.ms`). A value of 0 or less means that there is no limit. */
  readonly maxReauthMs: number;
  begin(): SaslExchange;
}

export interface SaslSessionOptions {
  /** The enabled mechanisms by name, in the order in which they are listed to clients. */
  readonly mechanisms: ReadonlyMap<string, EnabledMechanism>;
  readonly clock: Pick<Clock, 'now' | 'monotonic'>;
  onAuthenticated(authenticated: AuthenticationResult): void;
  /**
   * Called when a token is rejected (see `SaslStep.refusal`). Some clients disconnect immediately, before the step that
   * would report the failure.
   */
  onRefused?(reason: string): void;
}

export interface AuthenticationResult extends Pick<SaslIdentity, 'principal' | 'revoked'> {
  readonly isReauthentication: boolean;
  readonly supportsReauthentication: boolean;
}

interface HandshakeResult {
  readonly errorCode: number;
  readonly mechanisms: string[];
}

interface AuthenticateResult {
  readonly errorCode: number;
  readonly errorMessage: string;
  readonly authBytes: Buffer;
  readonly sessionLifetimeMs: number;
}

/** The minimum time that must pass before a connection may re-authenticate again. */
const MIN_REAUTH_MS = 1000;
const NOTHING = Buffer.alloc(0);

/**
 * Tracks the state, principal and expiry of one connection's authentication and re-authentication (KIP-368). Used by
 * the SaslHandshake and SaslAuthenticate handlers. Follows Kafka's `SaslServerAuthenticator`.
 */
export class SaslSession {
  readonly #options: SaslSessionOptions;
  #state: SaslState = 'HANDSHAKE_OR_VERSIONS_REQUEST';
  #mechanism: { readonly name: string; readonly maxReauthMs: number; readonly exchange: SaslExchange } | null = null;
  /** The principal of the last completed authentication. */
  #principal: Principal | null = null;
  #mechanismBefore: string | null = null;
  /** Whether the client sends tokens as raw frames, not wrapped in SaslAuthenticate requests. */
  #isRaw = false;
  #expiresAtMs: number | null = null;
  #reauthBeganMs = Number.NEGATIVE_INFINITY;
  #knowsReauth = false;
  #failure: string | null = null;

  constructor(options: SaslSessionOptions) {
    this.#options = options;
  }

  get state(): SaslState {
    return this.#state;
  }
  get isComplete(): boolean {
    return this.#state === 'COMPLETE';
  }
  /** Why the authentication failed. */
  get failure(): string | null {
    return this.#failure;
  }
  /** Whether the next frame is a raw token instead of a request. */
  get takesRawTokens(): boolean {
    return this.#isRaw && this.#state === 'AUTHENTICATE';
  }
  /** Whether this connection has ever authenticated successfully. */
  get hasAuthenticated(): boolean {
    return this.#principal !== null;
  }
  /** Whether the session has expired, after which only a handshake is accepted. */
  get isExpired(): boolean {
    return this.#expiresAtMs !== null && this.#options.clock.monotonic() > this.#expiresAtMs;
  }

  /**
   * Decides how to handle a request in the current SASL state. Any result other than `serve` causes authentication to
   * fail.
   */
  judge(incoming: SaslRequestKind): Verdict {
    const verdict = saslVerdicts[this.#state][incoming];
    if (verdict !== 'serve' && this.#state !== 'FAILED') this.#fail(this.#unexpected(incoming));
    return verdict;
  }

  /**
   * Starts re-authentication when a handshake arrives on an authenticated connection. Returns false if the session does
   * not allow re-authentication, or if the previous one was too recent.
   */
  beginReauthentication(): boolean {
    if (this.#state !== 'COMPLETE' || this.#expiresAtMs === null) return false;
    const now = this.#options.clock.monotonic();
    if (now - this.#reauthBeganMs < MIN_REAUTH_MS) return false;
    this.#reauthBeganMs = now;
    this.#become('REAUTH_PROCESS_HANDSHAKE');
    return true;
  }

  /** Advances the SASL state. Must be called after the response to an ApiVersions request has been sent. */
  apiVersionsSent(): void {
    if (this.#state === 'HANDSHAKE_OR_VERSIONS_REQUEST') this.#become('HANDSHAKE_REQUEST');
  }

  /** Processes a SaslHandshake request. Returns null if a handshake is not expected in the current state. */
  handshake(name: string, version: number): HandshakeResult | null {
    if (this.#state === 'COMPLETE' || this.#state === 'FAILED') return null;
    const { mechanisms } = this.#options;
    const names = [...mechanisms.keys()];
    const mechanism = mechanisms.get(name);
    this.#isRaw = version === 0;
    if (mechanism === undefined) {
      this.#fail(`Unsupported SASL mechanism; ${names.join(', ')} are enabled`);
      return { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms: names };
    }
    if (this.#mechanismBefore !== null && this.#mechanismBefore !== name) {
      this.#become('REAUTH_BAD_MECHANISM');
    } else {
      this.#mechanism = { name, maxReauthMs: mechanism.maxReauthMs, exchange: mechanism.begin() };
      this.#become('AUTHENTICATE');
    }
    return { errorCode: ErrorCode.NONE, mechanisms: names };
  }

  /** Processes a token inside a SaslAuthenticate request. Returns null if no token is expected. */
  authenticate(token: Buffer, version: number): AuthenticateResult | Promise<AuthenticateResult> | null {
    if (this.#state !== 'AUTHENTICATE') return null;
    if (version > 0) this.#knowsReauth = true;
    const invalid =
      `${this.#principal === null ? 'Authentication' : 'Re-authentication'} failed: invalid credentials. ` +
      `Check the client's ${this.#mechanism!.name} username and password, or its token.`;
    return this.#step(token, (outcome): AuthenticateResult => {
      if (outcome instanceof SaslFailure) {
        const errorCode = ErrorCode.SASL_AUTHENTICATION_FAILED;
        return { errorCode, errorMessage: outcome.toClient ?? invalid, authBytes: NOTHING, sessionLifetimeMs: 0 };
      }
      const { challenge, lifetimeMs } = outcome;
      return { errorCode: ErrorCode.NONE, errorMessage: '', authBytes: challenge, sessionLifetimeMs: lifetimeMs };
    });
  }

  /** Processes a raw token frame. Returns the challenge, or null if authentication failed. */
  rawToken(token: Buffer): Buffer | null | Promise<Buffer | null> {
    return this.#step(token, (outcome) => (outcome instanceof SaslFailure ? null : outcome.challenge));
  }

  /**
   * Runs one step of the SASL exchange. If this returns a promise, the connection must not process another frame until
   * the promise settles.
   */
  #step<T>(
    token: Buffer,
    respond: (outcome: { challenge: Buffer; lifetimeMs: number } | SaslFailure) => T,
  ): T | Promise<T> {
    const stepped = ({ challenge, identity, refusal }: SaslStep): T => {
      if (refusal !== undefined) this.#options.onRefused?.(refusal);
      return respond({ challenge, lifetimeMs: identity === null ? 0 : this.#complete(identity) });
    };
    const failed = (failure: unknown): T => {
      this.#fail(failure instanceof Error ? failure.message : String(failure));
      if (!(failure instanceof SaslFailure)) throw failure;
      return respond(failure);
    };
    try {
      const step = this.#mechanism!.exchange.step(token);
      return step instanceof Promise ? step.then(stepped).catch(failed) : stepped(step);
    } catch (failure) {
      return failed(failure);
    }
  }

  /** Completes the authentication. Returns the session's lifetime in milliseconds, 0 for no limit. */
  #complete({ principal, expiresAtMs, revoked }: SaslIdentity): number {
    const before = this.#principal;
    if (before !== null && principalName(before) !== principalName(principal)) {
      // KafkaJS applications look for the words before the colon in `restartOnFailure`, to reconnect as the new principal.
      const message =
        'Cannot change principals during re-authentication: ' +
        `this connection belongs to ${principalName(before)}. Open a new one for ${principalName(principal)}.`;
      throw new SaslFailure(message, { toClient: message });
    }
    const { name, maxReauthMs } = this.#mechanism!;
    const { clock, onAuthenticated } = this.#options;
    const limits = [
      ...(expiresAtMs === null ? [] : [Math.max(0, expiresAtMs - clock.now())]),
      ...(maxReauthMs > 0 ? [maxReauthMs] : []),
    ];
    const lifetimeMs = limits.length === 0 ? 0 : Math.min(...limits);
    this.#expiresAtMs = endOf(limits.length === 0 ? null : lifetimeMs, clock.monotonic());
    this.#mechanismBefore = name;
    this.#mechanism = null;
    this.#principal = principal;
    this.#become('COMPLETE');
    onAuthenticated({
      principal,
      revoked,
      isReauthentication: before !== null,
      supportsReauthentication: this.#knowsReauth,
    });
    return lifetimeMs;
  }

  #unexpected(incoming: SaslRequestKind): string {
    if (this.#state === 'REAUTH_BAD_MECHANISM') {
      return `a SASL mechanism other than ${this.#mechanismBefore} was requested for re-authentication`;
    }
    const request = `${incoming === 'other' ? '' : `${incoming} `}request`;
    if (this.#state === 'AUTHENTICATE') return `unexpected ${request} during SASL authentication`;
    return (
      `unexpected ${request} during SASL handshake: the client did not authenticate; it needs ` +
      'security.protocol=SASL_PLAINTEXT, or SASL_SSL on a listener with TLS'
    );
  }

  #fail(reason: string): void {
    this.#failure = reason;
    this.#mechanism = null;
    this.#become('FAILED');
  }

  #become(state: SaslState): void {
    assertSaslTransition(this.#state, state);
    this.#state = state;
  }
}

/** Computes the time at which a session expires. If its token has already expired, the session expires immediately. */
function endOf(lifetimeMs: number | null, nowMs: number): number | null {
  if (lifetimeMs === null) return null;
  return lifetimeMs === 0 ? Number.NEGATIVE_INFINITY : nowMs + lifetimeMs;
}
