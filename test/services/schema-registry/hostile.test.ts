/** Tests malicious requests, schemas and values, as well as values that are easily corrupted during conversion. */
import { expect, test } from 'vitest';
import { TaskCache } from '../../../src/common/platform/workers/task-cache.ts';
import { pack } from '../../../src/services/schema-registry/packed.ts';
import { encodeValues } from '../../../src/services/schema-registry/tasks.ts';
import { expandingBatch } from '../../fuzz/corpus/sources.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { avro, jsonSchema, proto, registryAt, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const register = (subject: string, body: object) => ask(`POST /subjects/${subject}/versions`, body);
const produce = (value: string) => ask('POST /produce', { topic: 't', value, valueSchema: { id: 1 } });
const decoded = async () => (await ask('GET /consume?topic=t&decode=true')).body.messages;
const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));

test.each(['/subjects/:.::.:a', '/contexts/.::/subjects/.:a'])(
  '%s cannot overwrite a version of subject "a"',
  async (path) => {
    await register('a', avro(['id']));
    expect((await ask(`POST ${path}/versions`, avro(['other']))).body.error_code).toBe(42_208);
    expect((await ask('GET /subjects/a/versions/1')).body).toMatchObject({ id: 1, ...avro(['id']) });
  },
);

test.each(['text/plain', 'text/plain;json', 'application/x-www-form-urlencoded'])(
  'a cross-origin page cannot send %s',
  async (type) => {
    const page = registryAt(broker.httpUrl, { origin: 'http://evil.example', 'content-type': type });
    expect((await page('POST /subjects/a/versions', avro(['id']))).status).toBe(403);
  },
);

test('default values cannot make a decoded Protobuf message grow without bound', async () => {
  const lists = times(900, (at) => `repeated M f${at} = ${at + 2};`).join('');
  await register('a', proto(`message M { map<int32, M> all = 1; ${lists} }`));
  const value = (hex: string) => ({ value: Buffer.from(`000000000100${hex}`, 'hex') });
  // The first value is a list of empty messages, and the second consists of map entries that have no value.
  await broker.produce('t', [value('1200'.repeat(1000)), value('0a00'.repeat(1000)), value('1200')]);
  const [list, entries, small] = await decoded();
  expect([list.valueSchema, entries.valueSchema]).toEqual([undefined, undefined]);

  const empty = { all: {}, ...Object.fromEntries(times(900, (at) => [`f${at}`, []])) };
  expect(JSON.parse(small.value)).toEqual({ ...empty, f0: [empty] });
});

test('filling in schema default values cannot make a request grow beyond http.request.max.bytes', async () => {
  await register('a', avro([{ name: 'text', type: 'string', default: 'x'.repeat(100_000) }]));
  const records = times(1000, () => ({ value: '{}' }));
  const { status, body } = await ask('POST /produce', { topic: 't', records, valueSchema: { id: 1 } });
  // Only 41 records fit in the 4 MiB limit, so the error names the 42nd.
  expect([status, body.detail]).toEqual([413, expect.stringContaining('records[41].value')]);
  expect((await produce('{}')).status).toBe(200);
});

test('error messages truncate long input instead of quoting all of it', async () => {
  const { body } = await register('b', avro([{ name: 'f', type: 'x'.repeat(500_000) }]));
  expect(body.message.length).toBeLessThan(5000);
});

test('values that are converted in several batches keep their order and their schemas', async () => {
  const count = 5000;
  await register('a', avro([{ name: 'n', type: 'int' }]));
  const records = times(count, (n) => (n % 7 === 0 ? { value: null } : { value: `{"n":${n}}` }));
  await ask('POST /produce', { topic: 't', records, valueSchema: { id: 1 } });
  const { messages } = (await ask(`GET /consume?topic=t&decode=true&max=${count}`)).body;
  expect(messages).toMatchObject(records);
});

test('keys and values that expand beyond the budget of a batch are all decoded, in order', async () => {
  const long = 'n'.repeat(10_000);
  await register('a', avro([{ name: long, type: 'int' }]));
  await register('b', avro([{ name: 'n', type: 'int' }]));
  const stored = (id: number, n: number) => Buffer.of(0, 0, 0, 0, id, 2 * (n % 64));
  const idOf = (n: number) => (n % 3 === 0 ? 2 : 1);
  await broker.produce(
    't',
    times(600, (n) => ({ key: stored(idOf(n + 1), n), value: stored(idOf(n), n) })),
  );

  const messages = await broker.records('t', { decode: true });
  const shown = (id: number, n: number) => ({ [id === 1 ? long : 'n']: n % 64 });
  expect(messages.map(({ key, value }) => [key, value])).toEqual(
    times(600, (n) => [shown(idOf(n + 1), n), shown(idOf(n), n)]),
  );
});

test("a value's memory holds nothing of a value that failed, or of an earlier task", () => {
  const cache = new TaskCache();
  const source = { type: 'AVRO', text: avro(['a', 'b']).schema, references: [] };
  const encode = (...texts: string[]) => {
    const values = pack(texts.map((text) => Buffer.from(text)));
    const input = { source, message: undefined, values, prefix: [], maxBytes: 1000, continues: true };
    return Buffer.from(encodeValues.run(input, cache).values.bytes.buffer).toString();
  };
  expect(encode('{"a":"secret","b":"secret"}')).toContain('secret');
  expect(encode('{"a":"secret","b":1}', '{"a":"x","b":', '"y"}', '{"a":"x","b":"y"}')).toBe('\x02x\x02y');
});

test('the broker terminates a validation that would never finish, and keeps serving requests', async () => {
  await register('a', jsonSchema({ pattern: '^(?=a)(a?){999999999999}$' }));
  expect((await produce('"a"')).body.detail).toContain('too complex');
  expect((await produce('1')).status).toBe(200);
});

test('a schema with many aliases in a long namespace is rejected as too complex', async () => {
  const aliases = times(20_000, (at) => `a${at}`);
  const schema = JSON.stringify({ type: 'fixed', size: 1, name: 'F', namespace: 'n'.repeat(990), aliases });
  expect((await ask('POST /compatibility/subjects/a/versions', { schema })).body.message).toContain('too complex');
});

test.each([
  ['JSON Schema', jsonSchema({ type: 'object' }), '{"id": 9007199254740993,\n"text": "a \\" 9007199254740993"}'],
  [
    'Protobuf',
    proto('message M { int64 id = 1; string text = 2; }'),
    '{"id":"9007199254740993","text":"a \\" 9007199254740993"}',
  ],
])('%s keeps all digits of a large number', async (_, schema, value) => {
  await register('a', schema);
  await produce('{"id": 9007199254740993,\n"text": "a \\" 9007199254740993"}');
  expect(await decoded()).toMatchObject([{ value }]);
});

test('a JSON value does not inherit properties from Object.prototype', async () => {
  await register('a', jsonSchema({ properties: { constructor: { type: 'string' } }, required: ['valueOf'] }));
  expect((await produce('{"valueOf":1}')).status).toBe(200);
  expect((await produce('{"constructor":"a"}')).status).toBe(400);
});

test.each([
  'option (a).__proto__.polluted = 1; message M { option (constructor).prototype.polluted = 1; }',
  'package __proto__; message polluted {}',
  'message M { option (a) = { __proto__: { polluted: 1 } }; M __proto__ = 1; map<string, M> constructor = 2; }',
])('%s causes no prototype pollution', async (text) => {
  await register('a', proto(text));
  await produce('{"__proto__":{"polluted":1},"constructor":{"__proto__":{}}}');
  expect('polluted' in {}).toBe(false);
});

test('records that are produced to the topic directly, and that it does not keep, do not fill the registry', async () => {
  await register('a', avro(['id']));
  const records = expandingBatch({ value: Buffer.alloc(4_000_000) }, 4);
  const topicData = [{ name: '_schemas', partitionData: [{ index: 0, records }] }];
  for (let i = 0; i < 9; i++) await broker.client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  expect((await ask('GET /subjects')).body).toEqual(['a']);
  expect((await register('b', avro(['b']))).body).toMatchObject({ id: 2 });
});

test('a record that claims the highest possible ID does not end all registrations', async () => {
  await register('a', avro(['id']));
  const value = JSON.stringify({ highestIds: { '.': 2 ** 31 - 1 } });
  await broker.produce('_schemas', [{ key: '{"keytype":"NOOP","magic":0}', value }]);
  const ids = [(await register('b', avro(['b']))).body.id, (await register('c', avro(['c']))).body.id];
  for (const id of ids) expect(id >= 2 ** 30 && id < 2 ** 31).toBe(true);
  expect(ids[0]).not.toBe(ids[1]);
  expect((await ask(`GET /schemas/ids/${ids[0]}`)).body).toMatchObject(avro(['b']));
});

test('a list that repeats aliases beyond the size limit is refused, and can be read in pages', async () => {
  await register('s', avro(['id']));
  const record = (key: object, value: object) => ({ key: JSON.stringify(key), value: JSON.stringify(value) });
  const version = (at: number) =>
    record({ keytype: 'SCHEMA', subject: 's', version: at + 2 }, { id: 1, ...avro(['id']) });
  const alias = (at: number) => record({ keytype: 'CONFIG', subject: `${at}`.padEnd(900, 'a') }, { alias: 's' });
  await broker.produce('_schemas', [...times(300, version), ...times(300, alias)]);
  const { status, body } = await ask('GET /schemas?aliases=true');
  expect([status, body.message]).toEqual([422, expect.stringContaining('offset and limit')]);
  expect((await ask('GET /schemas?aliases=true&offset=300&limit=1')).body[0].aliases).toHaveLength(300);
});

test('the registry refuses to write metadata that it would skip', async () => {
  const metadata = (prefix: string) => ({ sensitive: times(6000, (at) => `${prefix}${at}`) });
  const refusal = { status: 422, body: { message: expect.stringContaining('at most 10000') } };
  expect((await ask('PUT /config', { defaultMetadata: metadata('a') })).status).toBe(200);
  expect(await ask('PUT /config', { overrideMetadata: metadata('b') })).toMatchObject(refusal);
  expect(await register('s', { ...avro(['id']), metadata: metadata('b') })).toMatchObject(refusal);
});

test('no request sees a part of a large deletion', async () => {
  await register('s', avro(['id']));
  const key = (at: number) => JSON.stringify({ keytype: 'SCHEMA', subject: 's', version: at + 2 });
  await broker.produce(
    '_schemas',
    times(3000, (at) => ({ key: key(at), value: '{"id":1,"schema":""}' })),
  );
  expect((await ask('DELETE /subjects/s')).body).toHaveLength(3001);
  const lists = await Promise.all(times(4, async () => (await ask('GET /subjects')).body));
  expect(lists).toEqual([[], [], [], []]);
  await broker.produce('_schemas', [
    { key: '{"keytype":"CLEAR_SUBJECT"}', value: '{}' },
    { key: key(2999), value: '{"id":1,"schema":"","deleted":true}' },
  ]);
  expect((await ask('GET /subjects/s/versions?deleted=true')).body).toEqual([3001]);
});

test('the error for a record that is too large to read names the fix', async () => {
  await register('a', avro(['id']));
  const records = expandingBatch({ value: Buffer.alloc(5_000_000) }, 1);
  const topicData = [{ name: '_schemas', partitionData: [{ index: 0, records }] }];
  await broker.client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  expect((await ask('GET /subjects')).body.message).toMatch(/http.consume.max.record.bytes. Raise that limit/);
});

test('a Protobuf message with 1,300 fields can be registered', async () => {
  const fields = times(1300, (at) => `string f${at} = ${at + 1};`).join(' ');
  expect((await register('wide', proto(`syntax = "proto3"; message M { ${fields} }`))).body).toMatchObject({ id: 1 });
});
