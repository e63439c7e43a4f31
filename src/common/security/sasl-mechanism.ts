/**
 * The common interface of the SASL mechanisms: they consume tokens, and return challenges and finally the client's
 * identity.
 */
import type { Principal } from './principal.ts';

/**
 * The per-network limit on authentications that are pending or in their failure delay. Attempts beyond it are not
 * verified.
 */
export const MAX_PENDING_LOGINS_PER_NETWORK = 64;

export interface SaslIdentity {
  readonly principal: Principal;
  /** When the credential expires, in milliseconds since the epoch; null for never. */
  readonly expiresAtMs: number | null;
}

export interface SaslStep {
  /** The bytes to send to the client. */
  readonly challenge: Buffer;
  /** Null until the exchange is complete. */
  readonly identity: SaslIdentity | null;
  /**
   * The rejection reason, for the log. Set when the challenge tells the client that it was rejected; the next step then
   * fails.
   */
  readonly refusal?: string;
}

/** The server side of one authentication exchange. */
export interface SaslExchange {
  /** Throws or rejects with `SaslFailure`. */
  step(token: Buffer): SaslStep | Promise<SaslStep>;
}

/** A user who has logged in over HTTP. */
export interface Login {
  readonly principal: Principal;
  /** Whether the login is still valid: the user was not changed or removed, and the token has not expired. */
  holds(): boolean;
}

/** Verifies the credentials for one scheme of the HTTP `Authorization` header. */
export interface HttpLogins {
  readonly scheme: string;
  /** For `WWW-Authenticate`. */
  readonly challenge: string;
  /** The login, if it can be verified synchronously. Undefined otherwise, including for invalid credentials. */
  known(credentials: string): Login | undefined;
  /** Verifies the credentials off the event loop. Rejects with `SaslFailure`. */
  verify(credentials: string): Promise<Login>;
}

/** Thrown if authentication fails. The message is for the log: it contains no secrets and no client-supplied text. */
export class SaslFailure extends Error {
  override readonly name = 'SaslFailure';
  readonly code = 'SASL_FAILED';
  /** The message for the client; undefined for a generic one. It must not reveal which users exist. */
  readonly toClient: string | undefined;

  constructor(message: string, { toClient, cause }: { toClient?: string; cause?: unknown } = {}) {
    super(message, { cause });
    this.toClient = toClient;
  }
}
