/** Retrieves OAUTHBEARER tokens the way Kafka's clients do (KIP-768, KIP-1139). Loaded lazily on first use. */
import { createPrivateKey } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import { decodeJwt, SignJWT, UnsecuredJWT } from 'jose';
import { KafkaError } from '../../../protocol/errors.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { readUrl } from '../../common/platform/network/web.ts';
import { type Random, randomUuid } from '../../common/platform/random.ts';
import { identityProviderTls } from '../../common/security/client-tls.ts';
import type { TokenSource } from './client-config.ts';

interface Ports {
  readonly clock: Pick<Clock, 'now'>;
  readonly random: Random;
}

const TIMEOUT_MS = 10_000;
/**
 * The fraction of a token's lifetime after which the next authentication refreshes it
 * (`sasl.login.refresh.window.factor`).
 */
const REFRESH_FACTOR = 0.8;
/** Far above the size of real tokens. A larger response is not a token, and would be sent on every connection. */
const MAX_TOKEN_CHARS = 65_536;
const JWT_BEARER = 'urn:ietf:params:oauth:grant-type:jwt-bearer';
const CLIENT_ASSERTION = 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer';

const latest = new WeakMap<TokenSource, { readonly token: Promise<string>; freshUntilMs: number }>();

/**
 * Returns a token, requesting a new one if the cached token is due to be refreshed. All connections with the same token
 * source share one token. Rejects with SASL_AUTHENTICATION_FAILED if the identity provider rejects the client, or with
 * a `ConnectionError` if the provider does not respond.
 */
export function tokenOf(source: TokenSource, ports: Ports): Promise<string> {
  const nowMs = ports.clock.now();
  const known = latest.get(source);
  if (known !== undefined && nowMs < known.freshUntilMs) return known.token;
  const entry = { token: newToken(source, ports).catch(explain), freshUntilMs: Number.POSITIVE_INFINITY };
  latest.set(source, entry);
  entry.token.then(
    (token) => {
      entry.freshUntilMs = nowMs + (expiryOf(token) - nowMs) * REFRESH_FACTOR;
    },
    () => latest.delete(source),
  );
  return entry.token;
}

/**
 * Returns a token's expiry time in milliseconds. A token that is not a JWT has no known expiry, so it is treated as
 * expired and used only once.
 */
function expiryOf(token: string): number {
  try {
    return (decodeJwt(token).exp ?? 0) * 1000;
  } catch {
    return 0;
  }
}

function explain(cause: unknown): never {
  const message = `no token for OAUTHBEARER: ${cause instanceof Error ? cause.message : cause}`;
  const isTemporary = /^https?:.* cannot be read: (?!status 4(?!08|29))/.test(Object(cause).message);
  throw isTemporary
    ? new ConnectionError(message, { cause })
    : new KafkaError('SASL_AUTHENTICATION_FAILED', message, { cause });
}

async function newToken(source: TokenSource, ports: Ports): Promise<string> {
  const url = source.get('sasl.oauthbearer.token.endpoint.url');
  if (url === undefined) return unsignedToken(source, ports);
  if (url.startsWith('file:')) return (await readUrl(url, { timeoutMs: TIMEOUT_MS })).trim();

  const clientId = source.get('sasl.oauthbearer.client.credentials.client.id') ?? source.get('clientId');
  const secret = source.get('sasl.oauthbearer.client.credentials.client.secret') ?? source.get('clientSecret');
  const scope = source.get('sasl.oauthbearer.scope') ?? source.get('scope');
  const form = new URLSearchParams({ grant_type: 'client_credentials', ...(scope ? { scope } : {}) });
  const headers: Record<string, string> = { accept: 'application/json' };

  const assertion = await assertionOf(source, ports);
  if (assertion === undefined) {
    if (clientId === undefined || secret === undefined) {
      throw new Error('set sasl.oauthbearer.client.credentials.client.id and .secret');
    }
    const encoded = source.get('sasl.oauthbearer.header.urlencode') === 'true' ? encodeURIComponent : String;
    headers.authorization = `Basic ${Buffer.from(`${encoded(clientId)}:${encoded(secret)}`).toString('base64')}`;
  } else if (source.get('sasl.oauthbearer.jwt.retriever.class')?.endsWith('.JwtBearerJwtRetriever')) {
    form.set('grant_type', JWT_BEARER);
    form.set('assertion', assertion);
  } else {
    form.set('client_assertion_type', CLIENT_ASSERTION);
    form.set('client_assertion', assertion);
    if (clientId !== undefined) form.set('client_id', clientId);
  }

  const tls = await identityProviderTls(url, source);
  const token = tokenIn(await readUrl(url, { timeoutMs: TIMEOUT_MS, form, headers, tls }));
  if (typeof token !== 'string') throw new Error('the response from the token endpoint has no access_token');
  if (token.length > MAX_TOKEN_CHARS) {
    throw new Error(`the token has ${token.length} characters, which exceeds the limit of ${MAX_TOKEN_CHARS}`);
  }
  return token;
}

/**
 * Extracts the token from the token endpoint's response. A JSON syntax error is ignored, because its message would
 * quote the response, which may contain secrets.
 */
function tokenIn(text: string): unknown {
  try {
    const response = JSON.parse(text);
    return response?.access_token ?? response?.id_token;
  } catch {
    return undefined;
  }
}

/**
 * The assertion to present to the identity provider, either self-signed or read from a file. Undefined if none is
 * configured.
 */
async function assertionOf(source: TokenSource, { clock, random }: Ports): Promise<string | undefined> {
  const setting = (name: string) => source.get(`sasl.oauthbearer.assertion.${name}`);
  const file = async (name: string) => {
    const path = setting(name);
    return path === undefined ? undefined : readUrl(pathToFileURL(path).href, { timeoutMs: TIMEOUT_MS });
  };
  const key = await file('private.key.file');
  if (key === undefined || setting('file') !== undefined) return (await file('file'))?.trim();
  const template = JSON.parse((await file('template.file')) ?? '{}');
  const nowS = Math.floor(clock.now() / 1000);
  const given = ['aud', 'iss', 'sub']
    .map((claim) => [claim, setting(`claim.${claim}`)])
    .filter(([, value]) => value !== undefined);
  const claims = {
    ...Object.fromEntries(given),
    ...template.payload,
    iat: nowS,
    exp: nowS + Number(setting('claim.exp.seconds') ?? 300),
    nbf: nowS - Number(setting('claim.nbf.seconds') ?? 60),
    ...(setting('claim.jti.include') === 'true' ? { jti: randomUuid(random) } : {}),
  };
  const header = { ...template.header, alg: (setting('algorithm') ?? 'RS256').toUpperCase(), typ: 'JWT' };
  const passphrase = setting('private.key.passphrase') ?? '';
  return new SignJWT(claims).setProtectedHeader(header).sign(createPrivateKey({ key, passphrase }));
}

/**
 * Creates an unsecured JWT whose claims come from the JAAS options. Kafka's clients do the same by default, for use in
 * development.
 */
function unsignedToken(source: TokenSource, { clock }: Ports): string {
  const claims: Record<string, unknown> = {};
  for (const [option, value] of source) {
    const [, type, claim = ''] = /^unsecuredLogin(String|Number|List)Claim_(.+)$/.exec(option) ?? [];
    if (type === 'String') claims[claim] = value;
    if (type === 'Number') claims[claim] = Number(value);
    // In a list claim, the first character of the value is the separator between its items.
    if (type === 'List') claims[claim] = value.split(value.charAt(0)).slice(1);
  }
  const iat = Math.floor(clock.now() / 1000);
  return new UnsecuredJWT({
    ...claims,
    iat,
    exp: iat + Number(source.get('unsecuredLoginLifetimeSeconds') ?? 3600),
  }).encode();
}
