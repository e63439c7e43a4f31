/** Fetches and caches an identity provider's JSON Web Key Set. */

import { createLocalJWKSet, errors, type JWTVerifyGetKey } from 'jose';
import type { Clock, Timer } from '../../../../common/platform/clock.ts';
import type { Logger } from '../../../../common/platform/logging/logger.ts';
import { readUrl } from '../../../../common/platform/network/web.ts';
import { identityProviderTls } from '../../../../common/security/client-tls.ts';
import type { SignedTokens } from '../../../config/security/oauth-config.ts';

export interface KeySetPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends the background refresh. */
  readonly stopping: AbortSignal;
}

const TIMEOUT_MS = 5_000;
/** The retry delay while no keys have been loaded yet. It is short because no client can authenticate without them. */
const FIRST_RETRY_MS = 1_000;
/** The shortest delay between background refreshes, so that a configured delay of zero is not a busy loop. */
const MIN_REFRESH_MS = 1_000;

/**
 * An identity provider's public keys. They are fetched on the first authentication, and then refreshed in the
 * background every `refreshMs`. Only a token that names an unknown key waits for the provider. While the provider is
 * unavailable, the cached keys stay in use.
 */
export class KeySet {
  readonly #config: SignedTokens;
  readonly #ports: KeySetPorts;
  #keys: JWTVerifyGetKey | undefined;
  #triedMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<void> | undefined;
  #timer: Timer | undefined;

  constructor(config: SignedTokens, ports: KeySetPorts) {
    this.#config = config;
    this.#ports = ports;
    ports.stopping.addEventListener('abort', () => this.#timer?.cancel(), { once: true });
  }

  /**
   * Finds the key that was used to sign a token. The promise rejects with a `jose` error if there is no matching key.
   */
  readonly find: JWTVerifyGetKey = async (header, token) => {
    try {
      return await this.#known(header, token);
    } catch (failure) {
      if (!(failure instanceof errors.JWKSNoMatchingKey)) throw failure;
      await this.#refresh();
      return this.#known(header, token);
    }
  };

  readonly #known: JWTVerifyGetKey = (header, token) => {
    if (this.#keys === undefined) {
      throw new errors.JWKSNoMatchingKey('the keys of the identity provider have not been loaded');
    }
    return this.#keys(header, token);
  };

  /**
   * Refreshes the keys at most once per `retryBackoffMaxMs`, because anyone can trigger a refresh by sending a token
   * with an unknown key ID.
   */
  async #refresh(): Promise<void> {
    const { retryBackoffMaxMs } = this.#config;
    const pauseMs = this.#keys === undefined ? Math.min(FIRST_RETRY_MS, retryBackoffMaxMs) : retryBackoffMaxMs;
    if (this.#ports.clock.monotonic() - this.#triedMs >= pauseMs) this.#reading ??= this.#read();
    await this.#reading;
  }

  async #read(): Promise<void> {
    const { keysUrl, jaasOptions, refreshMs, retryBackoffMaxMs } = this.#config;
    const { clock, logger, stopping } = this.#ports;
    this.#timer?.cancel();

    let delayMs = refreshMs;
    try {
      const tls = await identityProviderTls(keysUrl, jaasOptions);
      const text = await readUrl(keysUrl, { timeoutMs: TIMEOUT_MS, tls, signal: stopping });
      this.#keys = createLocalJWKSet(JSON.parse(text, onlyVerifying));
    } catch (err) {
      if (stopping.aborted) return;
      const effect = this.#keys === undefined ? 'all tokens are rejected' : 'the previous keys stay in use';
      logger.warn({ err }, `failed to fetch the keys from sasl.oauthbearer.jwks.endpoint.url; ${effect}`);
      delayMs = retryBackoffMaxMs;
    }
    this.#triedMs = clock.monotonic();
    this.#reading = undefined;

    if (stopping.aborted) return;
    const readAgain = (): void => {
      this.#reading ??= this.#read();
    };
    this.#timer = clock.after(Math.max(delayMs, MIN_REFRESH_MS), readAgain, 'upkeep');
  }
}

/**
 * A `JSON.parse` reviver for key sets. Kafka uses any key whose `key_ops` includes `verify`, but Web Crypto refuses to
 * import a public key that lists other operations too.
 */
function onlyVerifying(name: string, value: unknown): unknown {
  return name === 'key_ops' && Array.isArray(value) && value.includes('verify') ? ['verify'] : value;
}
