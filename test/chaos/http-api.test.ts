import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import type { ChaosFlags } from '../../src/chaos/options.ts';
import { HttpApi } from '../../src/chaos/run/http-api.ts';

async function start(flags: ChaosFlags = {}, mockPort?: number) {
  const api = new HttpApi('(api)', flags, mockPort === undefined ? undefined : { host: '127.0.0.1', port: mockPort });
  const port = await api.listen();
  onTestFinished(() => api.close());
  const call = async (init: RequestInit = {}) => {
    const response = await fetch(`http://127.0.0.1:${port}/charges`, { method: 'POST', ...init });
    return `${response.status} ${await response.text()}`;
  };
  return { api, port, call, values: () => api.items.map(({ value }) => value) };
}

test.each<[string, RequestInit, number]>([
  ['a POST', {}, 2],
  ['a POST with the configured idempotency header', { headers: { 'x-request-id': '1' } }, 1],
  ['a POST with another header', { headers: { 'idempotency-key': '1' } }, 2],
  ['a PUT', { method: 'PUT' }, 1],
  ['a GET', { method: 'GET' }, 0],
])('sending %s twice has the effects that HTTP defines', async (_, init, effects) => {
  const { call, values } = await start({ idempotencyHeader: 'X-Request-Id' });
  expect([await call(init), await call(init)]).toEqual(['200 {}', '200 {}']);
  expect(values()).toHaveLength(effects);
});

test('a call that the filter holds is applied only if it is let through', async () => {
  const { api, call, values } = await start();
  const outcomes: unknown[] = [];
  api.onCall = (_, event) => outcomes.push(event?.outcome);
  api.filter = async ({ body }) => String(body) === 'slow';

  await expect(call({ body: 'dropped' })).rejects.toThrow();
  await call({ body: 'slow' });
  expect([values(), outcomes]).toEqual([['slow'], ['never applied', 200]]);
});

test('a call that reuses an idempotency key with another body says so, and is logged whole', async () => {
  const { api, call, values } = await start();
  const texts: string[] = [];
  api.onCall = (text, event) => texts.push(`${event?.outcome}`, text);
  const long = 'b'.repeat(1000);
  for (const body of ['a', 'a', long]) await call({ body, headers: { 'idempotency-key': '7' } });

  expect(values()).toEqual(['a']);
  expect(texts.slice(2)).toEqual([
    '200',
    'POST /charges a with Idempotency-Key: 7 (200)',
    'key reused',
    `POST /charges ${long} with Idempotency-Key: 7 (200, but not applied: another body had that key)`,
  ]);
});

test('an applied call keeps its idempotency key, and a failed one leaves no trace', async () => {
  const { api, call } = await start();
  api.requestFault = () => 'HTTP 500';
  await call({ headers: { 'idempotency-key': 'failed' } });
  api.requestFault = undefined;
  await call({ headers: { 'idempotency-key': 'applied' } });
  await call();
  expect(api.items.map(({ idempotencyKey }) => idempotencyKey)).toEqual(['applied', undefined]);
});

test.each<[string, RequestInit, string[]]>([
  ['an object', { body: '{\n"lines": [1, 2]\n}' }, ['{"lines":[1,2]}']],
  ['an array', { body: '[{"id":1},{"id":2}]' }, ['{"id":1}', '{"id":2}']],
  [
    'a wrapped batch',
    { body: '{"v":1,"all":[{"id":1},{"id":2}]}' },
    ['{"v":1,"all":[{"id":1}]}', '{"v":1,"all":[{"id":2}]}'],
  ],
  ['compressed lines', { body: gzipSync('a 1\nb 2\n'), headers: { 'content-encoding': 'gzip' } }, ['a 1', 'b 2']],
  ['a form', { body: new URLSearchParams({ amount: '5' }) }, ['{"amount":"5"}']],
])('a body with %s is decoded', async (_, init, expected) => {
  const { call, values } = await start();
  await call(init);
  expect(values()).toEqual(expected);
});

test.each([
  ['201 {"id":7}', ['tea']],
  ['409 exists', []],
])('a call to which the mock responds %s has the effects %j', async (apiResponse, effects) => {
  const { call, values } = await start({}, (await start({ apiResponse })).port);
  expect(await call({ body: 'tea' })).toBe(apiResponse);
  expect(values()).toEqual(effects);
});

test('an offer to upgrade to HTTP/2 does not reach the mock', async () => {
  const mock = createServer((incoming, response) => response.end(JSON.stringify(incoming.headers)));
  await once(mock.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void mock.close());
  const { port } = await start({}, Object(mock.address()).port);

  const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AAEAAEAA', tenant: '7' };
  const [response] = await once(request({ host: '127.0.0.1', port, headers, agent: false }).end(), 'response');

  expect(await json(response)).toEqual({ host: `127.0.0.1:${port}`, connection: 'close', tenant: '7' });
});

test('a failed call never reaches the mock, and one whose response is lost does', async () => {
  const mock = await start();
  const { api, call, values } = await start({}, mock.port);
  api.requestFault = ({ body }) => (String(body) === 'tea' ? 'HTTP 500' : undefined);
  api.responseFault = () => 'response lost';
  expect(await call({ body: 'tea' })).toMatch(/^500 /);
  await expect(call({ body: 'jam' })).rejects.toThrow('fetch failed');
  expect([values(), mock.values()]).toEqual([['jam'], ['jam']]);
});

test('a declined call gets its response despite a response fault', async () => {
  const { api, call } = await start({ apiResponse: '402 declined' });
  api.responseFault = () => 'response lost';
  expect(await call()).toBe('402 declined');
  expect(api.hasInjected).toBe(false);
});

test('a PUT counts again after another one to its path', async () => {
  const { call, values } = await start();
  for (const body of ['on', 'off', 'off', 'on']) {
    await call({ method: 'PUT', body });
  }
  expect(values()).toEqual(['on', 'off', 'on']);
});

test('a multipart body is decoded without its boundary', async () => {
  const { call, values } = await start();
  const body = new FormData();
  body.append('to', 'zoë');
  body.append('file', new Blob(['paid']), 'receipt.txt');
  await call({ body });
  expect(values()).toEqual(['{"to":["zoë"],"file":["receipt.txt","paid"]}']);
});

test('only the calls to an ignored method and path are left out', async () => {
  const { call, values } = await start({ ignore: ['POST /charges', 'api.body.at in PATCH /charges'] });
  await call({ body: 'tea' });
  await call({ method: 'PATCH', body: 'jam' });
  expect(values()).toEqual(['jam']);
});
