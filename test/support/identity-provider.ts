/** An identity provider for tests. It signs with `node:crypto`, so that tokens do not come from the library under test. */
import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createHttpsServer, type ServerOptions } from 'node:https';

export const ISSUER = 'https://login.example';
export const AUDIENCE = 'kafka';

export interface SigningKey {
  /** The `key_ops` that the provider publishes for this key. */
  readonly operations?: readonly string[];
  readonly kid: string;
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

export function signingKey(kid: string): SigningKey {
  return { kid, ...generateKeyPairSync('ec', { namedCurve: 'P-256' }) };
}

const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

/**
 * Returns a signed token. By default, it identifies the user alice and is valid for an hour; `claims` overrides these
 * defaults.
 */
export function signedToken({ kid, privateKey }: SigningKey, claims: object = {}, header: object = {}): string {
  const iat = Math.floor(Date.now() / 1000);
  const payload = { iss: ISSUER, aud: AUDIENCE, sub: 'alice', iat, exp: iat + 3600, ...claims };
  const signed = `${encoded({ alg: 'ES256', kid, ...header })}.${encoded(payload)}`;
  const signature = sign('sha256', Buffer.from(signed), { key: privateKey, dsaEncoding: 'ieee-p1363' });
  return `${signed}.${signature.toString('base64url')}`;
}

/**
 * Starts an identity provider that serves `/keys`, `/token` and `/redirect?URL`. `/token` accepts a client if it
 * presents an assertion, or if its secret is its ID followed by `-secret`. Like the Kubernetes API server, `/keys`
 * rejects requests whose Accept header does not allow its media type.
 */
export async function startIdentityProvider(tls?: ServerOptions) {
  const provider = {
    url: '',
    keys: [signingKey('first')],
    isDown: false,
    /** If set, requests get no response, and are counted in `hungRequests` while they are open. */
    hangs: false,
    hungRequests: 0,
    keyReads: 0,
    /** The form bodies of the requests that `/token` has received. */
    forms: [] as Record<string, string>[],
    close: () => {
      server.closeAllConnections();
      server.close();
    },
  };
  const result = (path: string | undefined, authorization = '', body: string): [number, object] => {
    if (provider.isDown) return [503, {}];
    if (path === '/keys') {
      provider.keyReads++;
      return [
        200,
        {
          keys: provider.keys.map(({ kid, publicKey, operations }) => ({
            kid,
            key_ops: operations,
            ...publicKey.export({ format: 'jwk' }),
          })),
        },
      ];
    }
    const form = Object.fromEntries(new URLSearchParams(body));
    provider.forms.push(form);
    const [id, secret] = Buffer.from(authorization.slice('Basic '.length), 'base64').toString().split(':');
    const sub = secret === `${id}-secret` ? id : form.assertion && 'asserted';
    return sub
      ? [200, { access_token: signedToken(provider.keys[0]!, { sub }), expires_in: 3600 }]
      : [401, { error: 'invalid_client' }];
  };
  const listener: RequestListener = async (request, response) => {
    if (provider.hangs) {
      provider.hungRequests++;
      return void response.on('close', () => provider.hungRequests--);
    }
    const [path, location] = request.url!.split('?');
    if (path === '/redirect') return void response.writeHead(307, { location }).end();
    if (path === '/keys' && !/\*\/\*|application\/jwk-set\+json/.test(request.headers.accept ?? '*/*')) {
      return void response.writeHead(406).end();
    }
    const [status, body] = result(request.url, request.headers.authorization, (await request.toArray()).join(''));
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  };
  const server = tls === undefined ? createServer(listener) : createHttpsServer(tls, listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  provider.url = `${tls === undefined ? 'http://127.0.0.1' : 'https://localhost'}:${Object(server.address()).port}`;
  return provider;
}

/** Returns tokens that a broker must reject, keyed by a description of what is wrong with each. */
export function invalidTokens(key: SigningKey): Record<string, string> {
  const nowS = Math.floor(Date.now() / 1000);
  const [header, payload, signature] = signedToken(key).split('.');
  return {
    expired: signedToken(key, { iat: nowS - 3600, exp: nowS - 120 }),
    'not valid yet': signedToken(key, { nbf: nowS + 3000 }),
    'without an expiry': signedToken(key, { exp: undefined }),
    'without a time of issue': signedToken(key, { iat: undefined }),
    'of another issuer': signedToken(key, { iss: 'https://other.example' }),
    'without an issuer': signedToken(key, { iss: undefined }),
    'for another audience': signedToken(key, { aud: ['mail', 'files'] }),
    'without an audience': signedToken(key, { aud: undefined }),
    'without a user': signedToken(key, { sub: ' ' }),
    'with a number as user': signedToken(key, { sub: 7 }),
    'with a repeated scope': signedToken(key, { scope: ['read', 'read'] }),
    'signed with an unknown key': signedToken(signingKey('unknown')),
    'signed with a foreign key of the same name': signedToken(signingKey(key.kid)),
    'with a changed user': `${header}.${signedToken(key, { sub: 'admin' }).split('.')[1]}.${signature}`,
    'without a signature': `${encoded({ alg: 'none' })}.${payload}.`,
    'with a symmetric algorithm': signedToken(key, {}, { alg: 'HS256' }),
    'that is no JWT': 'abc',
  };
}
