import { describe, expect, test, vi } from 'vitest';
import { stringify } from '../../../src/common/json/json-bytes.ts';
import { JsonText } from '../../../src/services/records/json/json-text.ts';
import { fromBytes } from '../../../src/services/records/json/json-values.ts';
import { EventReader } from './event-reader.ts';
import { sharedHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

/** JSON that Node can parse but not serialize. */
const DEEP = `${'[{"a":'.repeat(10_000)}1${'}]'.repeat(10_000)}`;
const JSON_V2 = 'application/vnd.kafka.json.v2+json';

describe('JSON nested 20,000 levels deep is returned as text, and later messages are still delivered', () => {
  const expected = [DEEP, { json: { n: 1 } }];

  async function withDeepRecord(): Promise<TestHttp> {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    const records = [{ key: DEEP, value: DEEP, headers: { deep: DEEP } }, { value: '{"n":1}' }];
    await http.call('POST', '/produce', { topic: 't', records });
    return http;
  }

  test('when they are read through /consume', async () => {
    const { call } = await withDeepRecord();
    const { status, body } = await call('GET', '/consume?topic=t&format=json');
    expect(status).toBe(200);
    expect(body.messages.map(({ value }: { value: unknown }) => value)).toEqual(expected);
    expect(body.messages[0]).toMatchObject({ key: DEEP, headers: { deep: DEEP } });
  });

  test('when they are read as server-sent events', async () => {
    const { url } = await withDeepRecord();
    const reader = await EventReader.open(`${url}/topics/t/stream?offset=earliest&format=json`);
    expect((await reader.messages(2)).values).toEqual(expected);
  });

  test('when they are read over a WebSocket by a group member, which can acknowledge the nested message', async () => {
    const { url } = await withDeepRecord();
    const client = await Client.open(`${url}/topics/t/consume/ws?group=g&offset=earliest&format=json`);
    client.send({ type: 'permit', count: 10 });
    const [, ...messages] = await client.next(3);
    expect(messages.map(({ value }) => value)).toEqual(expected);
    client.send(...messages.map(({ id }) => ({ type: 'ack', id })));
    expect((await client.until(({ offset }) => offset === '0:2')).at(-1).type).toBe('position');
  });

  test('when they are read through REST Proxy v2', async () => {
    const { url, call } = await withDeepRecord();
    const ask = async (method: string, path: string, body?: object) => {
      const headers = { accept: JSON_V2, 'content-type': 'application/vnd.kafka.v2+json' };
      const response = await fetch(`${url}${path}`, { method, headers, ...(body && { body: JSON.stringify(body) }) });
      const text = await response.text();
      return text === '' ? undefined : JSON.parse(text);
    };
    const settings = { name: 'i', format: 'json', 'auto.offset.reset': 'earliest' };
    await ask('POST', '/consumers/g', settings);
    await ask('POST', '/consumers/g/instances/i/subscription', { topics: ['t'] });
    const records = await ask('GET', '/consumers/g/instances/i/records?timeout=30000');
    expect(records.map(({ value }: { value: unknown }) => value)).toEqual([DEEP, { n: 1 }]);
    await call('DELETE', '/consumers/g/instances/i');
  });
});

describe('a value in JSON format', () => {
  const nested = (depth: number) => `${'['.repeat(depth)}"[[\\"[["${']'.repeat(depth)}`;

  test('is returned as JSON if it is nested at most 1,000 levels deep, and as text otherwise', () => {
    expect(stringify(fromBytes(Buffer.from(nested(1000)), 'json'))).toBe(`{"json":${nested(1000)}}`);
    expect(fromBytes(Buffer.from(nested(1001)), 'json')).toBe(nested(1001));
  });

  test('is validated without being built', () => {
    const parse = vi.spyOn(JSON, 'parse');
    const valid = ['1', ' "a" ', 'null', '[{},{"a":[-1e3]}]'];
    const invalid = ['', '1,2', '1],[2', '"\\x"', '"a', '{"\u0001":1}', '[1,]', '{"a"}', '01', '[}', '{} x'];
    const shown = [...valid, ...invalid].map((text) => fromBytes(Buffer.from(text), 'json'));
    const calls = parse.mock.calls.length;
    parse.mockRestore();
    expect(shown).toEqual([...valid.map((text) => ({ json: new JsonText(text) })), ...invalid]);
    expect(calls).toBe(0);
  });

  test.each([
    ['brackets in strings', JSON.stringify(['['.repeat(3000), `"${'{'.repeat(3000)}\\`])],
    ['sibling brackets', `[${'[],'.repeat(3000)}{}]`],
    ['brackets in keys', `{${Array.from({ length: 3000 }, (_, i) => `"[{${i}\\"":{}`).join()}}`],
  ])('is not mistaken for deeply nested JSON when it contains %s', (_what, text) => {
    expect(stringify(fromBytes(Buffer.from(text), 'json'))).toBe(`{"json":${text}}`);
  });
});

test('a request with an idempotency key is rejected if its JSON body is nested too deeply', async () => {
  const { url } = await startHttp();
  const response = await fetch(`${url}/produce`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': 'k' },
    body: `{"topic":"t","value":{"json":${DEEP}}}`,
  });
  expect(await response.json()).toMatchObject({ status: 400, error: 'INVALID_REQUEST' });
});
