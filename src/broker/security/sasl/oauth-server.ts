import {
  type SaslExchange,
  SaslFailure,
  type SaslIdentity,
  type SaslStep,
} from '../../../common/security/sasl-mechanism.ts';
import { abridged } from '../../../common/text/wording.ts';

/**
 * Thrown when a token is rejected. The message is meant for the broker log and never includes any part of the token.
 */
export class InvalidToken extends Error {
  override readonly name = 'InvalidToken';
  /** The error status sent to the client. */
  readonly status: string;

  /**
   * @param requiredScopes the scopes that a token must have; pass this only if the token was rejected for lacking one
   * of them
   */
  constructor(reason: string, requiredScopes?: readonly string[]) {
    super(`the token was rejected: ${reason}`);
    this.status =
      requiredScopes === undefined
        ? '{"status":"invalid_token"}'
        : `{"status":"insufficient_scope", "scope":"[${requiredScopes.join(', ')}]"}`;
  }
}

/**
 * Validates a token and resolves with its user and expiry time. The promise rejects with `InvalidToken` if the token is
 * not valid.
 */
export type TokenCheck = (token: string) => Promise<SaslIdentity & { readonly expiresAtMs: number }>;

const SEPARATOR = '\x01';
const HEADER = /^n,(?:a=(?<authorizationId>[^,]+))?,$/;
const PAIR = /^[A-Za-z]+=[\x21-\x7e \t\r\n]+$/;
const AUTH = /^auth=bearer +(?<token>[-\w~+/.]+=*)$/i;
const NO_CHALLENGE = Buffer.alloc(0);

/** The server side of SASL/OAUTHBEARER (RFC 7628). Error messages match those of Kafka's `OAuthBearerSaslServer`. */
export class OAuthServer implements SaslExchange {
  readonly #check: TokenCheck;
  #refusal: InvalidToken | undefined;

  constructor(check: TokenCheck) {
    this.#check = check;
  }

  /**
   * Processes a client message. If the token is rejected, the server first sends an error challenge, and authentication
   * fails only after the client has acknowledged that challenge.
   */
  step(message: Buffer): Promise<SaslStep> {
    if (this.#refusal !== undefined) throw new SaslFailure(this.#refusal.message, { toClient: this.#refusal.status });
    const [header = '', ...pairs] = message.toString().split(SEPARATOR);
    const parts = HEADER.exec(header);
    const isEnded = pairs.pop() === '' && pairs.pop() === '';
    const token = AUTH.exec(pairs.findLast((pair) => pair.startsWith('auth=')) ?? '')?.groups?.token;
    if (parts === null || !isEnded || !pairs.every((pair) => PAIR.test(pair)) || token === undefined) {
      throw new SaslFailure("the client's first message is not a valid OAUTHBEARER message");
    }
    return this.#verify(token, parts.groups?.authorizationId);
  }

  async #verify(token: string, authorizationId: string | undefined): Promise<SaslStep> {
    try {
      const identity = await this.#check(token);
      const { name } = identity.principal;
      if (authorizationId === undefined || authorizationId === name) return { challenge: NO_CHALLENGE, identity };
      throw new SaslFailure('the authorization ID does not match the token principal', {
        toClient:
          `Authentication failed: the token is for ${name}, who cannot act as ${abridged(authorizationId)}. ` +
          'Omit the authorization ID.',
      });
    } catch (failure) {
      if (!(failure instanceof InvalidToken)) throw failure;
      this.#refusal = failure;
      return { challenge: Buffer.from(failure.status), identity: null, refusal: failure.message };
    }
  }
}
