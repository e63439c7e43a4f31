import { timingSafeEqual } from 'node:crypto';
import { type ScramMechanism, saltPassword, serverKeysOf } from '../../../../protocol/sasl/scram.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Random } from '../../../common/platform/random.ts';
import { splitPrincipal, USER } from '../../../common/security/principal.ts';
import { tokenHmac } from '../../metadata/control/token-control.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import { scramKey } from '../../metadata/image/scram-credentials.ts';
import { type DelegationToken, securityRecords } from '../../metadata/image/security-records.ts';
import type { Revocations } from './revocations.ts';
import type { ScramCredentials, ScramVerifier, TokenVerifier } from './scram-server.ts';

const SALT_BYTES = 16;

export interface MetadataCredentialsOptions {
  /** Returns the latest committed metadata. */
  readonly image: () => MetadataImage;
  /** The value of `delegation.token.secret.key`, or null if delegation tokens are disabled. */
  readonly tokenSecret: string | null;
  readonly random: Random;
  /** Undefined if the node has no metadata log yet. */
  readonly revocations?: Revocations;
}

/** Looks up SCRAM users and delegation tokens in the metadata. */
export class MetadataCredentials implements ScramCredentials {
  readonly #options: MetadataCredentialsOptions;
  /**
   * Caches the SCRAM keys derived for each token and mechanism. Deriving them takes several milliseconds, and many
   * clients may use the same token.
   */
  readonly #ofTokens = new WeakMap<DelegationToken, Map<ScramMechanism, TokenVerifier>>();

  constructor(options: MetadataCredentialsOptions) {
    this.#options = options;
  }

  user({ type }: ScramMechanism, name: string): ScramVerifier | undefined {
    return this.#options.image().scramCredentials.get(scramKey(type, name));
  }

  revocationOf(mechanism: ScramMechanism, name: string): AbortSignal | undefined {
    if (this.user(mechanism, name) === undefined) return undefined;
    return this.#options.revocations?.signalOf(scramKey(mechanism.type, name));
  }

  token(mechanism: ScramMechanism, tokenId: string): TokenVerifier | undefined {
    const { tokenSecret } = this.#options;
    const token = this.#token(tokenId);
    if (token === undefined || tokenSecret === null) return undefined;
    const known = getOrInsert(this.#ofTokens, token, () => new Map());
    return getOrInsert(known, mechanism, () =>
      this.#verifierOf(token, tokenHmac(tokenSecret, tokenId).toString('base64'), mechanism),
    );
  }

  /**
   * Returns the token with this ID if `hmac` (in base64) is correct for it. This does not check whether the token has
   * expired.
   */
  verifyToken(tokenId: string, hmac: string): Pick<TokenVerifier, 'owner' | 'expiresAtMs'> | undefined {
    const { tokenSecret } = this.#options;
    const token = this.#token(tokenId);
    if (token === undefined || tokenSecret === null) return undefined;
    const own = tokenHmac(tokenSecret, tokenId);
    const shown = Buffer.from(hmac, 'base64');
    if (own.length !== shown.length || !timingSafeEqual(own, shown)) return undefined;
    return { owner: splitPrincipal(token.owner).name, expiresAtMs: token.expirationTimestamp };
  }

  /**
   * Looks up a delegation token. A token whose owner is not of type `User` is ignored, because its holder would
   * otherwise be authenticated as a `User` principal with the same name as the owner.
   */
  #token(tokenId: string): DelegationToken | undefined {
    const { image, tokenSecret } = this.#options;
    const token = tokenSecret === null ? undefined : securityRecords(image()).tokens.get(tokenId);
    return token !== undefined && splitPrincipal(token.owner).type === USER ? token : undefined;
  }

  #verifierOf({ owner, expirationTimestamp }: DelegationToken, password: string, mechanism: ScramMechanism) {
    const salt = this.#options.random.bytes(SALT_BYTES);
    const iterations = mechanism.minIterations;
    const keys = serverKeysOf(mechanism, saltPassword(mechanism, password, salt, iterations));
    return { ...keys, salt, iterations, owner: splitPrincipal(owner).name, expiresAtMs: expirationTimestamp };
  }
}
