/** Validates JSON Web Tokens like Kafka's `BrokerJwtValidator`, or like its validator for unsecured tokens. */

import { errors, type JWTPayload, type JWTVerifyOptions, jwtVerify, UnsecuredJWT } from 'jose';
import { USER } from '../../../../common/security/principal.ts';
import { javaTrim } from '../../../../common/text/java-trim.ts';
import type { OAuthConfig } from '../../../config/security/oauth-config.ts';
import { InvalidToken, type TokenCheck } from '../oauth-server.ts';
import { KeySet, type KeySetPorts } from './key-set.ts';

export function tokenCheck(config: OAuthConfig, ports: KeySetPorts): TokenCheck {
  const claimsOf = verifier(config, ports);
  const { subjectClaim, scopeClaim, clockSkewMs } = config;
  const requiredScopes = config.keysUrl === null ? config.requiredScopes : [];
  return async (token) => {
    const times = { currentDate: new Date(ports.clock.now()), clockTolerance: clockSkewMs / 1000 };
    const claims = await claimsOf(token, times).catch(refuse);
    const subject = claims[subjectClaim];
    if (typeof subject !== 'string' || javaTrim(subject) === '') {
      throw new InvalidToken(`it has no "${subjectClaim}" claim`);
    }
    // UTF-8 cannot encode an unpaired surrogate, so such a name would become another one in a forwarded request.
    if (/\p{Surrogate}/u.test(subject)) throw new InvalidToken(`its "${subjectClaim}" claim is not valid Unicode`);
    // Kafka trims the subject of signed tokens only.
    const name = config.keysUrl === null ? subject : javaTrim(subject);
    const scopes = scopesOf(claims[scopeClaim], scopeClaim);
    if (!requiredScopes.every((scope) => scopes.includes(scope))) {
      throw new InvalidToken(`it lacks one of the scopes ${requiredScopes.join(' ')}`, requiredScopes);
    }
    return {
      principal: { type: USER, name, tokenAuthenticated: false },
      expiresAtMs: Math.round(claims.exp! * 1000),
    };
  };
}

function verifier(config: OAuthConfig, ports: KeySetPorts) {
  type Verify = (token: string, times: JWTVerifyOptions) => Promise<JWTPayload>;
  const unsigned: Verify = async (token, times) =>
    UnsecuredJWT.decode(token, { ...times, requiredClaims: ['exp'] }).payload;
  if (config.keysUrl === null) return unsigned;

  const { issuer, audiences } = config;
  const keys = new KeySet(config, ports);
  const expected = {
    requiredClaims: ['exp', 'iat'],
    ...(issuer === null ? {} : { issuer }),
    ...(audiences.length === 0 ? {} : { audience: [...audiences] }),
  };

  const signed: Verify = async (token, times) => {
    const options = { ...expected, ...times };
    try {
      return (await jwtVerify(token, keys.find, options)).payload;
    } catch (failure) {
      if (!(failure instanceof errors.JWKSMultipleMatchingKeys)) throw failure;

      // The token has no key ID, so try each candidate key.
      for await (const key of failure) {
        const verified = await jwtVerify(token, key, options).catch((other) => {
          if (!(other instanceof errors.JWSSignatureVerificationFailed)) throw other;
        });
        if (verified !== undefined) return verified.payload;
      }
      throw new errors.JWSSignatureVerificationFailed();
    }
  };
  return signed;
}

/**
 * Error messages from `jose` can contain parts of the token, so they are replaced with fixed text unless the error
 * concerns the token's claims.
 */
function refuse(failure: unknown): never {
  const isAboutClaims = failure instanceof errors.JWTClaimValidationFailed || failure instanceof errors.JWTExpired;
  if (isAboutClaims) throw new InvalidToken(failure.message);
  if (failure instanceof errors.JWKSNoMatchingKey) {
    throw new InvalidToken('its signing key is not in the key set of the identity provider');
  }
  if (failure instanceof errors.JWSSignatureVerificationFailed) throw new InvalidToken('its signature is invalid');
  throw new InvalidToken('it is malformed, or its algorithm is not allowed');
}

/**
 * Parses a scope claim, which may be an array or a space-separated string. As in Kafka, empty and duplicate entries are
 * rejected.
 */
function scopesOf(claim: unknown, name: string): string[] {
  const entries = typeof claim === 'string' ? [claim] : Array.isArray(claim) ? claim : [];
  const scopes = entries.map((entry) => (typeof entry === 'string' ? javaTrim(entry) : ''));
  if (scopes.includes('') || new Set(scopes).size < scopes.length) {
    throw new InvalidToken(`its "${name}" claim has an empty or repeated entry`);
  }
  return scopes.flatMap((scope) => scope.split(' '));
}
