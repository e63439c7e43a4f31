import { createLocalJWKSet, errors, type JWTVerifyGetKey } from 'jose';
import type { Clock } from '../../../../common/platform/clock.ts';
import type { Logger } from '../../../../common/platform/logging/logger.ts';
import { readUrl } from '../../../../common/platform/network/web.ts';
import { identityProviderTls } from '../../../../common/security/client-tls.ts';
import type { SignedTokens } from '../../../config/security/oauth-config.ts';

const TIMEOUT_MS = 5_000;
/** No client can authenticate until keys are loaded, so retry sooner. */
const FIRST_RETRY_MS = 1_000;

/**
 * An identity provider's public keys. They are fetched on the first authentication, and refreshed after `refreshMs` or
 * when a token names an unknown key. While the provider is unavailable, the cached keys stay in use.
 */
export class KeySet {
  readonly #config: SignedTokens;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #logger: Logger;
  #keys: JWTVerifyGetKey | undefined;
  #readMs = Number.NEGATIVE_INFINITY;
  #triedMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<void> | undefined;

  constructor(config: SignedTokens, clock: Pick<Clock, 'monotonic'>, logger: Logger) {
    this.#config = config;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Finds the key that signed a token. Rejects with a `jose` error. */
  readonly find: JWTVerifyGetKey = async (header, token) => {
    if (this.#clock.monotonic() - this.#readMs >= this.#config.refreshMs) await this.#refresh();
    try {
      return await this.#known(header, token);
    } catch (failure) {
      if (!(failure instanceof errors.JWKSNoMatchingKey)) throw failure;
      await this.#refresh();
      return this.#known(header, token);
    }
  };

  readonly #known: JWTVerifyGetKey = (header, token) => {
    if (this.#keys === undefined)
      throw new errors.JWKSNoMatchingKey('the keys of the identity provider have not been loaded');
    return this.#keys(header, token);
  };

  /** Anyone can send tokens with unknown keys, so the provider is queried at most once per `retryBackoffMaxMs`. */
  async #refresh(): Promise<void> {
    const { retryBackoffMaxMs } = this.#config;
    const pauseMs = this.#keys === undefined ? Math.min(FIRST_RETRY_MS, retryBackoffMaxMs) : retryBackoffMaxMs;
    if (this.#clock.monotonic() - this.#triedMs >= pauseMs) this.#reading ??= this.#read();
    await this.#reading;
  }

  async #read(): Promise<void> {
    try {
      const { keysUrl, jaasOptions } = this.#config;
      const tls = await identityProviderTls(keysUrl, jaasOptions);
      this.#keys = createLocalJWKSet(JSON.parse(await readUrl(keysUrl, { timeoutMs: TIMEOUT_MS, tls })));
      this.#readMs = this.#clock.monotonic();
    } catch (err) {
      const effect = this.#keys === undefined ? 'all tokens are rejected' : 'the previous keys stay in use';
      this.#logger.warn({ err }, `failed to fetch the keys from sasl.oauthbearer.jwks.endpoint.url; ${effect}`);
    }
    this.#triedMs = this.#clock.monotonic();
    this.#reading = undefined;
  }
}
