/** Cross-origin requests: browser preflights (the Fetch standard's CORS protocol) and their responses. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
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

test.each(['localhost:5173', 'http://localhost:5173/', 'null', 'http://*.example.com'])(
  '%s is not a valid origin',
  (origin) => {
    expect(() => loadBrokerConfig({ set: [`access.control.allow.origin=${origin}`] })).toThrow(
      /^access.control.allow.origin: .* use http:\/\/host:port/,
    );
  },
);
