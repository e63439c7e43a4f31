/**
 * The interface that all SASL mechanisms implement. A mechanism processes the client's tokens, responds with
 * challenges, and finally returns the client's identity.
 */
import type { Principal } from './principal.ts';

/**
 * The maximum number of pending authentication attempts from one client network. An attempt is pending while it is in
 * progress, and during the delay that follows a failure. The credentials of any further attempts are not verified.
 */
export const MAX_PENDING_LOGINS_PER_NETWORK = 64;

export interface SaslIdentity {
  readonly principal: Principal;
  /** When the credential expires, in milliseconds since the epoch; null for never. */
  readonly expiresAtMs: number | null;
  /** Aborts when the credential is deleted. Undefined if that cannot happen while the node runs. */
  readonly revoked?: AbortSignal | undefined;
}

export interface SaslStep {
  /** The bytes to send to the client. */
  readonly challenge: Buffer;
  /** The client's authenticated identity, or null until the exchange is complete. */
  readonly identity: SaslIdentity | null;
  /**
   * Why authentication was rejected, for the log. It is set when the challenge itself notifies the client of the
   * rejection, in which case the next step fails.
   */
  readonly refusal?: string;
}

/** The server side of one authentication exchange. */
export interface SaslExchange {
  /** Processes the client's next token. Throws or rejects with `SaslFailure` if authentication fails. */
  step(token: Buffer): SaslStep | Promise<SaslStep>;
}

/** A user who has logged in over HTTP. */
export interface Login extends Pick<SaslIdentity, 'principal' | 'revoked'> {
  /** Whether the login is still valid: the user was not removed, and the token has not expired. */
  holds(): boolean;
}

/** Verifies the credentials for one scheme of the HTTP `Authorization` header. */
export interface HttpLogins {
  readonly scheme: string;
  /** The challenge to send in the `WWW-Authenticate` response header. */
  readonly challenge: string;
  /** Returns the login if the credentials can be verified synchronously and are valid. Otherwise, returns undefined. */
  known(credentials: string): Login | undefined;
  /** Verifies the credentials without blocking the event loop. Rejects with `SaslFailure` if they are invalid. */
  verify(credentials: string): Promise<Login>;
}

/** Thrown if authentication fails. The message is for the log: it contains no secrets and no client-supplied text. */
export class SaslFailure extends Error {
  override readonly name = 'SaslFailure';
  readonly code = 'SASL_FAILED';
  /**
   * The error message to send to the client, or undefined to send a generic one. It must not reveal which users exist.
   */
  readonly toClient: string | undefined;

  constructor(message: string, { toClient, cause }: { toClient?: string; cause?: unknown } = {}) {
    super(message, { cause });
    this.toClient = toClient;
  }
}
