import { createHash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import type { Clock } from '../../../common/platform/clock.ts';
import { type HttpLogins, type Login, SaslFailure } from '../../../common/security/sasl-mechanism.ts';
import { InvalidToken, type TokenCheck } from './oauth-server.ts';

const MAX_KNOWN_BYTES = 1024 * 1024;
/** The estimated size of a cache entry, excluding the username. */
const ENTRY_BYTES = 500;
/**
 * How long a verified token is cached. After this time its signature is verified again, since the signing key may have
 * been revoked.
 */
const KNOWN_MS = 60_000;

/**
 * Authenticates HTTP requests that have an `Authorization: Bearer` header (RFC 6750). Tokens are validated in the same
 * way as on an OAUTHBEARER listener.
 */
export class TokenLogins implements HttpLogins {
  readonly scheme = 'Bearer';
  readonly challenge = 'Bearer realm="Samsa"';
  readonly #check: TokenCheck;
  readonly #clock: Pick<Clock, 'now'>;
  /** Verified tokens, keyed by digest. */
  readonly #known = new LRUCache<string, { readonly login: Login; readonly untilMs: number }>({
    maxSize: MAX_KNOWN_BYTES,
    sizeCalculation: ({ login }) => ENTRY_BYTES + 2 * login.principal.name.length,
  });

  constructor(check: TokenCheck, clock: Pick<Clock, 'now'>) {
    this.#check = check;
    this.#clock = clock;
  }

  known(token: string): Login | undefined {
    const known = this.#known.get(digestOf(token));
    return known !== undefined && this.#clock.now() < known.untilMs && known.login.holds() ? known.login : undefined;
  }

  async verify(token: string): Promise<Login> {
    const { principal, expiresAtMs } = await this.#check(token).catch((cause) => {
      throw cause instanceof InvalidToken ? new SaslFailure(cause.message, { toClient: cause.message, cause }) : cause;
    });
    const login = { principal, holds: () => this.#clock.now() < expiresAtMs };
    this.#known.set(digestOf(token), { login, untilMs: this.#clock.now() + KNOWN_MS });
    return login;
  }
}

function digestOf(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
