/**
 * Tests OAUTHBEARER on Kafka listeners, over HTTP and between nodes. `compat-tests/comparison/sasl/oauth.test.ts` compares the
 * behaviour with Apache Kafka's.
 */

import { generateKeyPairSync, verify } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import type { ServerOptions } from 'node:https';
import { get } from 'node:https';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { tokenCheck } from '../../../src/broker/security/sasl/oauth/tokens.ts';
import { TokenLogins } from '../../../src/broker/security/sasl/token-logins.ts';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { AdjustableClock } from '../../../src/common/platform/adjustable-clock.ts';
import { type Clock, SystemClock } from '../../../src/common/platform/clock.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { HttpClient, TunnelAgent } from '../../../src/common/platform/network/http-client.ts';
import { readUrl } from '../../../src/common/platform/network/web.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startHttp } from '../../services/http/support.ts';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';
import { StoppedClock } from '../../support/clocks.ts';
import {
  AUDIENCE,
  ISSUER,
  invalidTokens,
  signedToken,
  signingKey,
  startIdentityProvider,
} from '../../support/identity-provider.ts';
import { startProxy } from '../../support/proxy-server.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required';
const LISTENER = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'connection.failed.authentication.delay.ms': '0',
};

async function withProvider(tls?: ServerOptions) {
  const provider = await startIdentityProvider(tls);
  onTestFinished(provider.close);
  const settings = {
    ...LISTENER,
    'sasl.oauthbearer.jwks.endpoint.url': `${provider.url}/keys`,
    'sasl.oauthbearer.expected.issuer': ISSUER,
    'listener.name.sasl_plaintext.oauthbearer.sasl.oauthbearer.expected.audience': `other,${AUDIENCE}`,
  };
  return { provider, settings, key: provider.keys[0]! };
}

const first = (token: string, id = '') => ({ authBytes: Buffer.from(`n,${id},\x01auth=Bearer ${token}\x01\x01`) });

async function handshaken(samsa: TestBroker) {
  const client = await samsa.connect();
  await client.request(api.saslHandshake, 1, { mechanism: 'OAUTHBEARER' });
  return client;
}

async function open(port: number, properties: Record<string, string>, clock = new AdjustableClock()) {
  const all = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'OAUTHBEARER', ...properties };
  const config = clientConfig(new Map(Object.entries(all)), () => '');
  const connection = await BrokerConnection.open({ host: '127.0.0.1', port }, config, { clock, random: systemRandom });
  onTestFinished(() => connection.close());
  return connection;
}

const load = (settings: Record<string, string>) =>
  loadBrokerConfig({ set: Object.entries(settings).map((pair) => pair.join('=')) });

function portsOn(clock: Clock) {
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  return { clock, logger: silentLogger, stopping: stopping.signal };
}

describe('an OAUTHBEARER listener', () => {
  it('keeps a client authenticated until its token expires, and serves a request that is pipelined right after the token', async () => {
    const { settings, key } = await withProvider();
    const authorizer = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:alice',
    };
    const client = await handshaken(await startTestBroker({ ...settings, ...authorizer }));
    const [login, created] = await Promise.all([
      client.request(api.saslAuthenticate, 2, first(signedToken(key), 'a=alice')),
      client.request(api.createTopics, 7, { topics: [{ name: 't', numPartitions: 1, replicationFactor: 1 }] }),
    ]);
    expect(Number(login.sessionLifetimeMs) / 3_600_000).toBeCloseTo(1, 1);
    expect(created.topics).toMatchObject([{ errorCode: 0 }]);
  });

  it('rejects invalid tokens, and logs the reason but not the token', async () => {
    const { settings, key, provider } = await withProvider();
    const lines: string[] = [];
    const samsa = await startTestBroker(settings, undefined, lines, { clock: new StoppedClock(Date.now()) });
    for (const [what, token] of Object.entries(invalidTokens(key))) {
      const client = await handshaken(samsa);
      const { authBytes } = await client.request(api.saslAuthenticate, 2, first(token));
      expect(String(authBytes), what).toBe('{"status":"invalid_token"}');
      const { errorCode } = await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.of(1) });
      expect(errorCode, what).toBe(ErrorCode.SASL_AUTHENTICATION_FAILED);
      await client.closed;
    }
    expect(lines.join('\n')).toMatch(/unexpected \\?"iss\\?" claim value[\s\S]*its signature is invalid/);
    expect(lines.join('\n')).not.toContain('eyJ');
    expect(provider.keyReads).toBeLessThanOrEqual(3);
  });

  it('counts a rejected token as one failed authentication, even if the client does not acknowledge the error', async () => {
    const samsa = await startTestBroker((await withProvider()).settings);
    const failures = async () => {
      const metrics = await samsa.broker.metrics();
      return [...metrics.find(({ name }) => name.endsWith('_failed_authentication_total'))!.samples][0]!.value;
    };
    const client = await handshaken(samsa);
    await client.request(api.saslAuthenticate, 2, first('abc'));
    expect(await failures()).toBe(1);
    await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.of(1) });
    expect(await failures()).toBe(1);
  });

  it('does not serve a request pipelined after a rejected token', async () => {
    const { settings } = await withProvider();
    const client = await handshaken(await startTestBroker(settings));
    void client.request(api.saslAuthenticate, 2, first('abc'));
    const { topics } = await client.request(api.createTopics, 7, {
      topics: [{ name: 't', numPartitions: 1, replicationFactor: 1 }],
    });
    expect(topics).toMatchObject([{ errorCode: ErrorCode.ILLEGAL_SASL_STATE }]);
  });

  it('accepts unsigned tokens only if it has an unsecured JAAS option but no JWKS endpoint, and logs a warning', async () => {
    const jaas = {
      'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config': `${MODULE} unsecuredValidatorRequiredScope="write";`,
    };
    const lines: string[] = [];
    const { port } = await startTestBroker({ ...LISTENER, ...jaas }, undefined, lines);
    const login = (scope: string) => ({
      'sasl.jaas.config': `${MODULE} unsecuredLoginStringClaim_sub="bob" unsecuredLoginListClaim_scope="${scope}";`,
    });
    await open(port, login('|read|write'));
    await expect(open(port, login('|read'))).rejects.toThrow('insufficient_scope');
    expect(lines.join('\n')).toContain('any client can authenticate as any user');
    const signed = await startTestBroker({ ...(await withProvider()).settings, ...jaas });
    await expect(open(signed.port, login('|write'))).rejects.toThrow('invalid_token');
  });

  const OWN = 'listener.name.sasl_plaintext.oauthbearer.';
  const ENTRY = { [`${OWN}sasl.jaas.config`]: `${MODULE};` };
  const handler = (name: string) => ({
    [`${OWN}sasl.server.callback.handler.class`]: `org.apache.kafka.common.security.oauthbearer.${name}`,
  });

  it("accepts unsigned tokens if it names Kafka's handler for them", async () => {
    const unsecured = handler('internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler');
    const { port } = await startTestBroker({ ...LISTENER, ...ENTRY, ...unsecured });
    const connection = await open(port, { 'sasl.jaas.config': `${MODULE} unsecuredLoginStringClaim_sub="bob";` });
    expect((await connection.send(api.metadata, { topics: [] })).brokers).toHaveLength(1);
  });

  it.each([
    ['is missing', {}],
    ['is mistyped', { 'sasl.oauthbearer.jwks.endpoint.uri': 'file:/keys.json' }],
    ['names another listener', { 'listener.name.sasl_plain.sasl.oauthbearer.jwks.endpoint.url': 'file:/keys.json' }],
    [
      'is missing for the handler of signed tokens',
      {
        ...handler('OAuthBearerValidatorCallbackHandler'),
        [`${OWN}sasl.jaas.config`]: `${MODULE} unsecuredLoginStringClaim_sub="broker";`,
      },
    ],
  ])('fails to start with a JAAS entry if the JWKS key %s', (_, settings) => {
    expect(() => load({ ...LISTENER, ...ENTRY, ...settings })).toThrow('set sasl.oauthbearer.jwks.endpoint.url=');
  });

  it.each([
    [{}, /set sasl\.oauthbearer\.jwks\.endpoint\.url=/],
    [{ 'sasl.oauthbearer.jwks.endpoint.url': '/keys.json' }, /is not a valid https:/],
    [{ 'sasl.oauthbearer.jwks.endpoint.url': 'file:/keys.json' }, /set sasl\.oauthbearer\.expected\.issuer/],
    [
      { 'sasl.oauthbearer.jwks.endpoint.url': 'file:/keys.json', 'sasl.oauthbearer.expected.issuer': 'x' },
      /expected\.audience/,
    ],
    [{ 'sasl.oauthbearer.jwt.validator.class': 'my.Validator' }, /is a Java class/],
  ])('fails to start with the settings %j', (settings, message) => {
    expect(() => load({ ...LISTENER, ...settings })).toThrow(message);
  });
});

it.each([
  ['signed with an unknown key', 'its signing key is not in the key set of the identity provider'],
  ['that is not a JWT', 'it is malformed, or its algorithm is not allowed'],
  ['with a symmetric algorithm', 'it is malformed, or its algorithm is not allowed'],
])('a token %s is rejected, and the error explains why', async (what, reason) => {
  const { settings, key } = await withProvider();
  const { oauth } = load(settings).config.listeners[0]!.sasl!.mechanisms[0]!;
  const check = tokenCheck(oauth!, portsOn(new SimulatedClock(Date.now())));
  await expect(check(invalidTokens(key)[what]!)).rejects.toThrow(reason);
});

it("the identity provider's keys are refreshed periodically and when a token uses an unknown key, and stay cached during a provider outage", async () => {
  const { settings, provider, key } = await withProvider();
  const clock = new SimulatedClock(Date.now());
  const { config, warnings } = load({ ...settings, 'sasl.oauthbearer.jwks.endpoint.refresh.ms': '60000' });
  expect(warnings).toEqual([]);
  const check = tokenCheck(config.listeners[0]!.sasl!.mechanisms[0]!.oauth!, portsOn(clock));
  const isValid = (token: string) => check(token).then(Boolean, () => false);
  const next = signingKey('next');
  expect(await isValid(signedToken(key))).toBe(true);
  provider.keys = [key, next];
  expect(await isValid(signedToken(next))).toBe(false);
  await clock.advance(10_000);
  expect([await isValid(signedToken(next)), await isValid(signedToken(next, {}, { kid: undefined }))]).toEqual([
    true,
    true,
  ]);
  provider.keys = [next];
  provider.isDown = true;
  await clock.advance(60_000);
  // A token with an unknown key waits for the refresh that is in progress.
  const unknown = signedToken(signingKey('unknown'));
  expect([await isValid(unknown), await isValid(signedToken(key))]).toEqual([false, true]);
  provider.isDown = false;
  await clock.advance(10_000);
  await expect.poll(() => provider.keyReads).toBe(3);
  expect([await isValid(unknown), await isValid(signedToken(key)), provider.keyReads]).toEqual([false, false, 3]);
});

it('a provider that hangs during a refresh delays no authentication, and stopping cancels the refresh', async () => {
  const { settings, provider, key } = await withProvider();
  const clock = new SimulatedClock(Date.now());
  const { config } = load({ ...settings, 'sasl.oauthbearer.jwks.endpoint.refresh.ms': '60000' });
  const stopping = new AbortController();
  const ports = { clock, logger: silentLogger, stopping: stopping.signal };
  const check = tokenCheck(config.listeners[0]!.sasl!.mechanisms[0]!.oauth!, ports);
  await check(signedToken(key));
  // The request never times out, so an authentication that waited for it would never end.
  const timeout = vi.spyOn(AbortSignal, 'timeout').mockReturnValue(new AbortController().signal);
  onTestFinished(() => timeout.mockRestore());

  provider.hangs = true;
  await clock.advance(60_000);
  await expect.poll(() => provider.hungRequests).toBe(1);
  expect(await check(signedToken(key))).toMatchObject({ principal: { name: 'alice' } });

  stopping.abort();
  await expect.poll(() => provider.hungRequests).toBe(0);
});

describe('with proxy variables', () => {
  const ca = authority();
  const tls = { ca: ca.cert, verifiesHostName: true };

  it.each([
    ['HTTP_PROXY', undefined, ['GET', 'POST']],
    ['HTTPS_PROXY', ca.issue({ CN: 'provider' }), ['CONNECT', 'CONNECT']],
  ])('keys and tokens are fetched through %s, unless NO_PROXY lists the host', async (name, certificate, methods) => {
    const { provider } = await withProvider(certificate);
    const proxy = await startProxy(name);
    const request = { timeoutMs: NEVER_MS, tls: certificate && tls };
    const form = new URLSearchParams({ assertion: 'a' });
    expect(await readUrl(`${provider.url}/keys`, request)).toContain('"kid":"first"');
    expect(await readUrl(`${provider.url}/token`, { ...request, form })).toContain('access_token');
    vi.stubEnv('NO_PROXY', 'localhost,127.0.0.1');
    await readUrl(`${provider.url}/keys`, request);
    expect(proxy.methods).toEqual(methods);
  });

  describe.each([
    ['HTTP_PROXY', undefined],
    ['HTTPS_PROXY', ca.issue({ CN: 'provider' })],
  ])('if %s itself has TLS', (name, certificate) => {
    /** Each of the two clients fetches the keys from a provider whose host is not the proxy's. */
    async function fetchThrough(host: string, certifiedHost: string) {
      const trusted = getCACertificates();
      setDefaultCACertificates([ca.cert]);
      onTestFinished(() => setDefaultCACertificates(trusted));
      const { provider } = await withProvider(certificate);
      await startProxy(name, 'opens', { host, ...ca.issue({ CN: 'proxy' }, [certifiedHost]) });
      const url = new URL(`${provider.url}/keys`);
      url.hostname = 'localhost';

      const client = new HttpClient(new SimulatedClock(0));
      onTestFinished(() => client.close());
      const sent = client.send({ method: 'GET', url, timeoutMs: NEVER_MS, maxBytes: 1e6 }).then(({ body }) => body);
      return Promise.all([readUrl(url.href, { timeoutMs: NEVER_MS }), sent].map((each) => each.then(String, String)));
    }

    it.each(['127.0.0.1', 'localhost'])('it can be given as %s', async (host) => {
      expect(await fetchThrough(host, host)).toEqual(Array(2).fill(expect.stringContaining('"kid":"first"')));
    });

    it("its certificate must be for its own host, and not for the provider's", async () => {
      expect(await fetchThrough('127.0.0.1', 'localhost')).toEqual(Array(2).fill(expect.stringContaining('altnames')));
    });
  });

  // Node 24 fails a request that is given a socket with unread bytes, such as those of a handshake.
  it('a request gets its tunnel only after the handshake', async () => {
    const { provider } = await withProvider(ca.issue({ CN: 'provider' }));
    await startProxy('HTTPS_PROXY');
    const agent = new TunnelAgent(new URL(process.env.HTTPS_PROXY!));
    const request = get(`${provider.url}/keys`, { agent, ca: tls.ca });
    const [socket] = await once(request, 'socket');
    const { authorized } = socket;
    const [response] = await once(request, 'response');
    response.destroy();
    expect(authorized).toBe(true);
  });

  it("the provider's certificate is still verified", async () => {
    const { provider } = await withProvider(ca.issue({ CN: 'provider' }, ['other']));
    await startProxy('HTTPS_PROXY');
    await expect(readUrl(`${provider.url}/keys`, { timeoutMs: NEVER_MS, tls })).rejects.toThrow('altnames');
  });

  it.each([
    ['refuses', NEVER_MS, /the proxy 127\.0\.0\.1:\d+ refused .* status 407.* NO_PROXY$/],
    ['hangs', 50, /cannot be read: .*timeout/],
    ['leads nowhere', 200, /cannot be read: .*timeout/],
  ] as const)('a proxy that %s fails the request', async (behaviour, timeoutMs, message) => {
    const { provider } = await withProvider(ca.issue({ CN: 'provider' }));
    await startProxy('HTTPS_PROXY', behaviour);
    await expect(readUrl(`${provider.url}/keys`, { timeoutMs, tls })).rejects.toThrow(message);
  });
});

// The expected results are those of jose4j 0.9.6, with which Apache Kafka selects the key.
it.each([
  [['sign', 'verify'], true],
  [['verify', 'encrypt'], true],
  [['verify', 'verify'], true],
  [['sign'], false],
  [[], false],
])('a key with the key_ops %j verifies tokens: %s', async (operations, isAccepted) => {
  const { settings, provider, key } = await withProvider();
  provider.keys = [{ ...key, operations }];
  const { oauth } = load(settings).config.listeners[0]!.sasl!.mechanisms[0]!;
  const check = tokenCheck(oauth!, portsOn(new SimulatedClock(Date.now())));
  expect(await check(signedToken(key)).then(Boolean, () => false)).toBe(isAccepted);
});

it('the error message for an unreachable URL omits any secrets that the URL contains', async () => {
  const failure = await readUrl('http://name:secret@127.0.0.1:1/keys?key=secret', { timeoutMs: NEVER_MS }).catch(
    String,
  );
  expect(failure).toContain('http://127.0.0.1:1/keys cannot be read');
  expect(failure).not.toContain('secret');
});

it('GET requests follow a redirect only if it keeps the URL scheme, and POST requests never follow redirects', async () => {
  const { url } = (await withProvider()).provider;
  const timeoutMs = 60_000;
  expect(await readUrl(`${url}/redirect?/keys`, { timeoutMs })).toContain('"kid":"first"');
  await expect(readUrl(`${url}/redirect?file:///keys`, { timeoutMs })).rejects.toThrow('status 307');
  const form = new URLSearchParams({ assertion: 'secret' });
  await expect(readUrl(`${url}/redirect?/token`, { timeoutMs, form })).rejects.toThrow('status 307');
});

describe('an identity provider with a private certificate authority', () => {
  const ca = authority();
  const quoted = (pem: string) => `"${pem.replace(/\r?\n/g, '\\n')}"`;
  const truststore = `ssl.truststore.type="PEM" ssl.truststore.certificates=${quoted(ca.cert)}`;
  const own = ca.issue({ CN: 'node' });
  const keystore = `ssl.keystore.type="PEM" ssl.keystore.certificate.chain=${quoted(own.cert)} ssl.keystore.key=${quoted(own.key)}`;
  const mutualTls = { ...ca.issue({ CN: 'provider' }), ca: ca.cert, requestCert: true };
  const JAAS = 'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config';

  it.each([
    ['is trusted with the truststore in the JAAS entry', ca.issue({ CN: 'provider' }), truststore, true],
    ['is not trusted without a truststore', ca.issue({ CN: 'provider' }), '', false],
    [
      'is not trusted if its certificate is for a different host name',
      ca.issue({ CN: 'provider' }, ['other']),
      truststore,
      false,
    ],
    ['accepts the client certificate configured in the JAAS entry', mutualTls, `${truststore} ${keystore}`, true],
    ['rejects a broker without a client certificate if it requires mutual TLS', mutualTls, truststore, false],
  ])('%s', async (_, tls, options, isAccepted) => {
    const { settings, key } = await withProvider(tls);
    const { config } = load({ ...settings, [JAAS]: `${MODULE} ${options};` });
    const check = tokenCheck(config.listeners[0]!.sasl!.mechanisms[0]!.oauth!, portsOn(new SystemClock()));
    expect(await check(signedToken(key)).then(Boolean, () => false)).toBe(isAccepted);
  });

  it('issues tokens to a client that is configured with the same TLS options', async () => {
    const { settings, provider } = await withProvider(mutualTls);
    const jaas = `${MODULE} clientId="node" clientSecret="node-secret" ${truststore} ${keystore};`;
    const { port } = await startTestBroker({ ...settings, [JAAS]: jaas });
    await open(port, { 'sasl.oauthbearer.token.endpoint.url': `${provider.url}/token`, 'sasl.jaas.config': jaas });
    expect(provider.forms).toEqual([{ grant_type: 'client_credentials' }]);
  });
});

it('the HTTP API accepts the same tokens as the Kafka listener', async () => {
  const { settings, key } = await withProvider();
  const { url } = await startHttp(settings);
  const get = (authorization: string) => fetch(`${url}/topics`, { headers: { authorization } });
  expect([(await get(`Bearer ${signedToken(key)}`)).status, (await get('Basic YTpi')).status]).toEqual([200, 401]);
  for (const [what, token] of Object.entries(invalidTokens(key))) {
    const { status, headers } = await get(`bearer ${token}`);
    expect([status, headers.get('www-authenticate')], what).toEqual([401, 'Bearer realm="Samsa"']);
  }
});

it('HTTP authentication stops accepting a cached token when it expires', async () => {
  const clock = new SimulatedClock(0);
  const principal = { type: 'User', name: 'alice', tokenAuthenticated: false };
  const logins = new TokenLogins(async () => ({ principal, expiresAtMs: 1000 }), clock);
  const login = await logins.verify('token');
  await clock.advance(999);
  expect([login.holds(), logins.known('token')]).toEqual([true, login]);
  await clock.advance(1);
  expect([login.holds(), logins.known('token')]).toEqual([false, undefined]);
});

describe('the Samsa client', () => {
  const credentials = (url: string, secret: string) => ({
    'sasl.oauthbearer.token.endpoint.url': `${url}/token`,
    'sasl.oauthbearer.client.credentials.client.id': 'node',
    'sasl.oauthbearer.client.credentials.client.secret': secret,
  });

  it('re-authenticates with a new token before its session expires, and preserves request order', async () => {
    const { settings, provider } = await withProvider();
    const samsa = await startTestBroker(settings);
    const clock = new AdjustableClock(new SystemClock());
    const connection = await open(samsa.port, credentials(provider.url, 'node-secret'), clock);
    await clock.advance(3_300_000);
    const create = () =>
      connection.send(api.createTopics, { topics: [{ name: 't', numPartitions: 1, replicationFactor: 1 }] });
    const responses = await Promise.all([create(), create()]);
    expect(responses.map(({ topics }) => topics[0]!.errorCode)).toEqual([0, ErrorCode.TOPIC_ALREADY_EXISTS]);
    const again = (await samsa.broker.metrics()).find(({ name }) =>
      name.endsWith('successful_reauthentication_total'),
    )!;
    expect([[...again.samples][0]!.value, provider.forms.length]).toEqual([1, 2]);
    await expect(open(samsa.port, credentials(provider.url, 'wrong'))).rejects.toThrow(
      /no token.*status 401.*invalid_client/,
    );
  });

  it('fails the re-authentication and the queued requests if the token callback never returns', async () => {
    const { settings, key } = await withProvider();
    const { port } = await startTestBroker({ ...settings, 'connections.max.reauth.ms': '600000' });
    const clock = new AdjustableClock();
    const tokens = [await signedToken(key)];
    let onAsked = (): void => {};
    const asked = new Promise<void>((resolve) => {
      onAsked = resolve;
    });
    const token = () => tokens.pop() ?? new Promise<string>(() => onAsked());
    const config = { ...clientConfig(new Map(), () => ''), sasl: { mechanism: 'OAUTHBEARER', token } as const };
    const connection = await BrokerConnection.open({ host: '127.0.0.1', port }, config, {
      clock,
      random: systemRandom,
    });
    await clock.advance(550_000);
    const waiting = connection.send(api.metadata, { topics: [] }).catch((failure: Error) => String(failure.cause));
    await asked;
    await clock.advance(config.requestTimeoutMs);
    expect(await waiting).toContain('the token function did not return');
    expect(connection.isClosed).toBe(true);
  });

  it('signs a JWT assertion to obtain its token (KIP-1139)', async () => {
    const { settings, provider } = await withProvider();
    const { port, directory } = await startTestBroker(settings);
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    await writeFile(join(directory, 'key.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
    await open(port, {
      'sasl.oauthbearer.token.endpoint.url': `${provider.url}/token`,
      'sasl.oauthbearer.jwt.retriever.class': 'org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever',
      'sasl.oauthbearer.assertion.private.key.file': join(directory, 'key.pem'),
      'sasl.oauthbearer.assertion.algorithm': 'ES256',
      'sasl.oauthbearer.assertion.claim.sub': 'job',
    });
    const { grant_type, assertion = '' } = provider.forms[0]!;
    const [header, payload = '', signature = ''] = assertion.split('.');
    expect(grant_type).toBe('urn:ietf:params:oauth:grant-type:jwt-bearer');
    expect(JSON.parse(Buffer.from(payload, 'base64url').toString())).toMatchObject({ sub: 'job' });
    const key = { key: publicKey, dsaEncoding: 'ieee-p1363' } as const;
    expect(verify('sha256', Buffer.from(`${header}.${payload}`), key, Buffer.from(signature, 'base64url'))).toBe(true);
  });

  it('can authenticate with tokens between nodes, so that replication works over OAUTHBEARER', async () => {
    const { settings, provider } = await withProvider();
    const shared = {
      ...settings,
      ...credentials(provider.url, 'node-secret'),
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map': 'SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'SASL_PLAINTEXT',
      'sasl.oauthbearer.expected.audience': AUDIENCE,
      'sasl.mechanism.inter.broker.protocol': 'OAUTHBEARER',
      'sasl.mechanism.controller.protocol': 'OAUTHBEARER',
    };
    const { broker } = await startTestBroker(shared);
    const { port } = broker.boundListeners.find(({ name }) => name === 'CONTROLLER')!;
    await startTestBroker({ ...shared, 'node.id': '2', 'controller.quorum.bootstrap.servers': `127.0.0.1:${port}` });
    const client = broker.localClient();
    await client.createTopics([
      { name: 't', numPartitions: 1, replicationFactor: 2, configs: { 'min.insync.replicas': 2 } },
    ]);
    await expect.poll(async () => (await client.produce('t', [{ value: 'x' }]))[0]!.error).toBe(null);
  });
});
