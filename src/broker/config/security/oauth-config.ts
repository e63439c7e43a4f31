/**
 * OAUTHBEARER token validation settings for a listener (KIP-255, KIP-768). Keys prefixed with the listener and
 * mechanism override unprefixed keys.
 */

import type { ImplementedKey } from '../../../common/config/catalogue/implemented.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { prefixedValue } from '../../../common/config/listener-values.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { javaTrim } from '../../../common/text/java-trim.ts';

interface Claims {
  /** The token claim that contains the username. */
  readonly subjectClaim: string;
  readonly scopeClaim: string;
  readonly clockSkewMs: number;
}

/** Settings for tokens signed by an identity provider. */
export interface SignedTokens extends Claims {
  /** The `file:`, `http:` or `https:` URL of a JSON Web Key Set. */
  readonly keysUrl: string;
  /** The options of the JAAS entry. The `ssl.*` options among them configure the HTTPS connection to `keysUrl`. */
  readonly jaasOptions: ReadonlyMap<string, string>;
  readonly refreshMs: number;
  readonly retryBackoffMaxMs: number;
  /** The expected token issuer, or null if any issuer is accepted. */
  readonly issuer: string | null;
  /** A token must match one of these audiences. Empty if the audience is not checked. */
  readonly audiences: readonly string[];
}

/**
 * Settings for unsigned tokens, which are meant only for development. Clients create their own tokens, so anyone can
 * impersonate any user. They are Kafka's default, but Samsa accepts them only on request.
 */
export interface UnsignedTokens extends Claims {
  readonly keysUrl: null;
  readonly requiredScopes: readonly string[];
}

export type OAuthConfig = SignedTokens | UnsignedTokens;

const PACKAGE = 'org.apache.kafka.common.security.oauthbearer';
export const OAUTH_MODULE = `${PACKAGE}.OAuthBearerLoginModule`;
const UNSIGNED_TOKEN_HANDLER = `${PACKAGE}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`;
/**
 * The names of Kafka's Java classes for validating tokens. Samsa accepts these names because it implements the same
 * behaviour itself.
 */
export const TOKEN_HANDLERS: readonly string[] = [
  ...['', 'secured.'].map((inner) => `${PACKAGE}.${inner}OAuthBearerValidatorCallbackHandler`),
  UNSIGNED_TOKEN_HANDLER,
];
const VALIDATORS: readonly string[] = [`${PACKAGE}.DefaultJwtValidator`, `${PACKAGE}.BrokerJwtValidator`];
const KEYS_URL = 'sasl.oauthbearer.jwks.endpoint.url';

/**
 * @param prefixes the listener's mechanism prefix, then the listener prefix
 * @param jaas the options of the mechanism's JAAS entry; undefined if there is none
 * @throws ConfigError
 */
export function oauthConfig(
  settings: Settings,
  prefixes: readonly string[],
  jaas: ReadonlyMap<string, string> | undefined,
): OAuthConfig {
  const value = (key: ImplementedKey) => prefixedValue(settings, key, prefixes);
  const text = (key: ImplementedKey): string => javaTrim(String(value(key) ?? ''));

  const validator = text('sasl.oauthbearer.jwt.validator.class');
  if (!VALIDATORS.includes(validator)) {
    throw new ConfigError(
      `sasl.oauthbearer.jwt.validator.class: ${validator} is a Java class, which Samsa cannot load; remove the key.`,
    );
  }

  const keysUrl = text(KEYS_URL);
  if (keysUrl === '') {
    if (asksForUnsignedTokens(settings, prefixes, jaas)) return unsignedTokens(jaas ?? new Map());
    throw new ConfigError(
      `OAUTHBEARER requires your identity provider's public keys: set ${KEYS_URL}=https://… To accept unsigned ` +
        `tokens in tests, add unsecuredLoginStringClaim_sub="broker" to ${prefixes[0]}sasl.jaas.config instead.`,
    );
  }
  if (!/^(?:https?|file):/.test(keysUrl) || !URL.canParse(keysUrl)) {
    throw new ConfigError(`${KEYS_URL}=${keysUrl} is not a valid https:, http: or file: URL.`);
  }

  const issuer = text('sasl.oauthbearer.expected.issuer');
  const listed = value('sasl.oauthbearer.expected.audience');
  const audiences = Array.isArray(listed) ? listed.map(String) : [];
  if (issuer === '' && value('sasl.oauthbearer.allow.unverified.issuer') !== true) throw unverified('issuer');
  if (audiences.length === 0 && value('sasl.oauthbearer.allow.unverified.audience') !== true) {
    throw unverified('audience');
  }

  return {
    keysUrl,
    jaasOptions: jaas ?? new Map(),
    issuer: issuer === '' ? null : issuer,
    audiences,
    refreshMs: Number(value('sasl.oauthbearer.jwks.endpoint.refresh.ms')),
    retryBackoffMaxMs: Number(value('sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms')),
    subjectClaim: text('sasl.oauthbearer.sub.claim.name'),
    scopeClaim: text('sasl.oauthbearer.scope.claim.name'),
    clockSkewMs: Number(value('sasl.oauthbearer.clock.skew.seconds')) * 1000,
  };
}

/** A JAAS entry alone is no such request, because a listener for signed tokens has one too. */
function asksForUnsignedTokens(
  { originals }: Settings,
  prefixes: readonly string[],
  jaas: ReadonlyMap<string, string> | undefined,
): boolean {
  const [handler] = prefixes.flatMap((prefix) => originals.get(`${prefix}sasl.server.callback.handler.class`) ?? []);
  if (handler !== undefined) return javaTrim(handler) === UNSIGNED_TOKEN_HANDLER;
  return [...(jaas?.keys() ?? [])].some((option) => /^unsecured(?:Login|Validator)/.test(option));
}

function unverified(claim: 'issuer' | 'audience'): ConfigError {
  return new ConfigError(
    `OAUTHBEARER would accept tokens issued for other services: set sasl.oauthbearer.expected.${claim}, or ` +
      `sasl.oauthbearer.allow.unverified.${claim}=true.`,
  );
}

function unsignedTokens(jaas: ReadonlyMap<string, string>): UnsignedTokens {
  const option = (name: string): string => javaTrim(jaas.get(`unsecuredValidator${name}`) ?? '');
  const clockSkewMs = Number(option('AllowableClockSkewMs'));
  if (!(clockSkewMs >= 0)) throw new ConfigError('unsecuredValidatorAllowableClockSkewMs must be 0 or more.');
  return {
    keysUrl: null,
    subjectClaim: option('PrincipalClaimName') || 'sub',
    scopeClaim: option('ScopeClaimName') || 'scope',
    requiredScopes: option('RequiredScope').split(' ').filter(Boolean),
    clockSkewMs,
  };
}
