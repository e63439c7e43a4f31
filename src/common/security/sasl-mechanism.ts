/**
 * The common interface of the SASL mechanisms: they take tokens, return challenges, and finally the client's identity.
 */
import type { Principal } from './principal.ts';

/** While this many logins of a network are pending or wait out their failure delay, no further one is checked. */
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
  /** The challenge tells the client that it is refused, and the next step fails. This is the reason, for the log. */
  readonly refusal?: string;
}

/** The server's side of one authentication. */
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

/** Checks the credentials of a scheme of HTTP's `Authorization` header. */
export interface HttpLogins {
  readonly scheme: string;
  /** For `WWW-Authenticate`. */
  readonly challenge: string;
  /** The login, if it can be decided at once. Undefined also for wrong credentials. */
  known(credentials: string): Login | undefined;
  /** Decides outside the event loop. Rejects with `SaslFailure`. */
  verify(credentials: string): Promise<Login>;
}

/** An authentication failed. The message is for the log: it contains no secrets and no text from the client. */
export class SaslFailure extends Error {
  override readonly name = 'SaslFailure';
  readonly code = 'SASL_FAILED';
  /** What the client is told; undefined for a general message. It must not reveal which users exist. */
  readonly toClient: string | undefined;

  constructor(message: string, { toClient, cause }: { toClient?: string; cause?: unknown } = {}) {
    super(message, { cause });
    this.toClient = toClient;
  }
}
