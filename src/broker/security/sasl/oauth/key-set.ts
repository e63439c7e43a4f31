import { createLocalJWKSet, errors, type JWTVerifyGetKey } from 'jose';
import type { Clock } from '../../../../common/platform/clock.ts';
import type { Logger } from '../../../../common/platform/logging/logger.ts';
import { readUrl } from '../../../../common/platform/network/web.ts';
import { identityProviderTls } from '../../../../common/security/client-tls.ts';
import type { SignedTokens } from '../../../config/security/oauth-config.ts';

const TIMEOUT_MS = 5_000;
/** Without any keys nobody can log in, so the next attempt comes sooner. */
const FIRST_RETRY_MS = 1_000;

/**
 * The public keys of an identity provider. They are read at the first login, again after `refreshMs`, and when a token
 * names an unknown key. While the provider does not answer, the known keys stay in use.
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

  /** The key that has signed a token. Rejects with an error of `jose`. */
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
    if (this.#keys === undefined) throw new errors.JWKSNoMatchingKey('the keys of the identity provider are not known');
    return this.#keys(header, token);
  };

  /** Anybody can send tokens with unknown keys, so the provider is asked at most once in `retryBackoffMaxMs`. */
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
      const effect = this.#keys === undefined ? 'all tokens are refused' : 'the previous keys stay in use';
      this.#logger.warn({ err }, `reading the keys of sasl.oauthbearer.jwks.endpoint.url failed; ${effect}`);
    }
    this.#triedMs = this.#clock.monotonic();
    this.#reading = undefined;
  }
}
