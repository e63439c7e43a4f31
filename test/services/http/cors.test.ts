/** Cross-origin requests: browser preflights (the Fetch standard's CORS protocol) and their responses. */
import { once } from 'node:events';
import { UnsecuredJWT } from 'jose';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { basic } from './logins.ts';
import { sharedHttp, type TestHttp } from './support.ts';

const startHttp = sharedHttp();

const PAGE = 'http://localhost:5173';
const ALLOWED = { 'access.control.allow.origin': `http://127.0.0.1:3000,${PAGE}` };
const USERS = {
  'listener.name.http.sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.http.plain.sasl.jaas.config':
    'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
};

/** Sends the preflight request that a browser makes before a page can POST JSON. */
function preflight({ url }: TestHttp, origin: string): Promise<Response> {
  const headers = {
    origin,
    'access-control-request-method': 'POST',
    'access-control-request-headers': 'authorization,content-type',
  };
  return fetch(`${url}/produce`, { method: 'OPTIONS', headers });
}

test('an allowed origin can send JSON, even when authentication is required', async () => {
  const http = await startHttp({ ...ALLOWED, ...USERS });
  const response = await preflight(http, PAGE);
  expect(response.status).toBe(204);
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'access-control-allow-origin': PAGE,
    'access-control-allow-methods': expect.stringContaining('POST'),
    'access-control-allow-headers': 'authorization,content-type',
    'access-control-allow-credentials': 'true',
    vary: 'origin',
  });
});

test.each([
  ['a normal response', '/topics', 200],
  ['an error response', '/consume?topic=none', 404],
  ['the 404 response for an unknown path', '/nowhere', 404],
  ['a REST Proxy response', '/v3/clusters', 200],
  ['server-sent events', '/topics/there/stream', 200],
])('a page from an allowed origin can read %s', async (_, path, status) => {
  const http = await startHttp(ALLOWED);
  await http.call('POST', '/topics', { name: 'there' });
  const gone = new AbortController();
  const response = await fetch(`${http.url}${path}`, { headers: { origin: PAGE }, signal: gone.signal });
  expect([response.status, response.headers.get('access-control-allow-origin')]).toEqual([status, PAGE]);
  gone.abort();
});

test('an allowed origin can read a 401 response', async () => {
  const { url } = await startHttp({ ...ALLOWED, ...USERS });
  const response = await fetch(`${url}/topics`, { headers: { origin: PAGE } });
  expect([response.status, response.headers.get('access-control-allow-origin')]).toEqual([401, PAGE]);
});

test('an allowed origin can open WebSockets, but other origins cannot', async () => {
  const { url } = await startHttp(ALLOWED);
  const address = `${url.replace('http:', 'ws:')}/topics/t/produce/ws`;
  const own = new WebSocket(address, { origin: PAGE });
  onTestFinished(() => own.terminate());
  await once(own, 'open');
  const [error] = await once(new WebSocket(address, { origin: 'http://localhost:5174' }), 'error');
  expect(error.message).toBe('Unexpected server response: 403');
});

test.each([{}, ALLOWED])(
  'requests from other origins are rejected with an error that names the CORS config (settings: %j)',
  async (settings) => {
    const http = await startHttp(settings);
    const response = await preflight(http, 'http://evil.example');
    expect([response.status, response.headers.get('access-control-allow-origin')]).toEqual([403, null]);
    expect(((await response.json()) as { detail: string }).detail).toContain('access.control.allow.origin');
    const read = await fetch(`${http.url}/topics`, { headers: { origin: 'http://evil.example' } });
    expect(read.headers.get('access-control-allow-origin')).toBeNull();
  },
);

test('the wildcard * allows requests from every origin, but does not allow credentials', async () => {
  const http = await startHttp({ 'access.control.allow.origin': '*' });
  const { headers } = await preflight(http, 'http://any.example');
  expect(headers.get('access-control-allow-origin')).toBe('*');
  expect(headers.get('access-control-allow-credentials')).toBeNull();
});

describe('with the wildcard *', () => {
  const ANY = 'http://any.example';
  const OPEN = { 'access.control.allow.origin': `*,${PAGE}` };
  const SECURED = {
    ...OPEN,
    ...USERS,
    'schema.registry.listeners': 'http://127.0.0.1:0',
    'listener.name.http.sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER',
    'listener.name.http.oauthbearer.sasl.jaas.config':
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";',
  };
  const PASSWORD = basic('alice', 'secret');
  const TOKEN = `Bearer ${new UnsecuredJWT({ sub: 'alice' }).setIssuedAt().setExpirationTime('1d').encode()}`;

  /** Sends each kind of request that has side effects but no preflight, and returns those that were refused. */
  async function refused({ url, http }: TestHttp, headers: Record<string, string>): Promise<string[]> {
    const upgrade = (path: string) =>
      new Promise<number | undefined>((resolve) => {
        const socket = new WebSocket(`${url.replace('http:', 'ws:')}${path}`, { headers });
        socket.on('upgrade', ({ statusCode }) => resolve(statusCode)).on('open', () => socket.terminate());
        socket.on('unexpected-response', (_, response) => resolve(response.destroy().statusCode)).on('error', () => {});
      });
    const send = async (address: string, init: RequestInit = {}) => (await fetch(address, { ...init, headers })).status;
    const text = { method: 'POST', body: '{}' };
    const registryPort = http.schemaRegistryListeners[0]?.port ?? new URL(url).port;
    const statuses = {
      producer: await upgrade('/topics/t/produce/ws'),
      consumer: await upgrade('/topics/t/consume/ws'),
      worker: await upgrade('/queues/q/ws'),
      api: await send(`${url}/acls`, text),
      registry: await send(`${url}/subjects/s/versions`, text),
      registryPort: await send(`http://127.0.0.1:${registryPort}/subjects/s/versions`, text),
      restWrite: await send(`${url}/consumers/g/instances/c/offsets`, { method: 'POST' }),
      restRead: await send(`${url}/consumers/g/instances/c/records`),
    };
    return Object.entries(statuses).flatMap(([name, status]) => (status === 401 || status === 403 ? [name] : []));
  }

  test.each([ANY, 'null'])('a request from %s that has no preflight cannot use a password', async (origin) => {
    const all = ['producer', 'consumer', 'worker', 'api', 'registry', 'registryPort', 'restWrite', 'restRead'];
    expect(await refused(await startHttp(SECURED), { origin, authorization: PASSWORD })).toEqual(all);
  });

  test("a listed origin and the broker's own can use a password, and every origin can use a bearer token", async () => {
    const http = await startHttp(SECURED);
    expect(await refused(http, { origin: PAGE, authorization: PASSWORD })).toEqual([]);
    expect(await refused(http, { origin: http.url, authorization: PASSWORD })).toEqual(['registryPort']);
    expect(await refused(http, { origin: ANY, authorization: TOKEN })).toEqual([]);
  });

  test('every origin can send its own password with JSON', async () => {
    const { url } = await startHttp(SECURED);
    const headers = { origin: ANY, authorization: PASSWORD, 'content-type': 'application/json' };
    expect((await fetch(`${url}/topics`, { method: 'POST', headers, body: '{"name":"own"}' })).status).toBe(201);
  });

  test('every origin can use a broker that has no authentication', async () => {
    expect(await refused(await startHttp(OPEN), { origin: ANY })).toEqual([]);
  });

  test('a response that every origin may read is not cached', async () => {
    const { url } = await startHttp(SECURED);
    const { headers } = await fetch(`${url}/topics`, { headers: { origin: ANY, authorization: PASSWORD } });
    expect([headers.get('cache-control'), headers.get('vary')]).toEqual(['no-store', 'origin']);
  });
});

test.each(['localhost:5173', 'http://localhost:5173/', 'null', 'http://*.example.com'])(
  '%s is not a valid origin',
  (origin) => {
    expect(() => loadBrokerConfig({ set: [`access.control.allow.origin=${origin}`] })).toThrow(
      /^access.control.allow.origin: .* use http:\/\/host:port/,
    );
  },
);
