/** Decoded reads, 64-bit values, and faults of the schema registry. */
import { describe, expect, test } from 'vitest';
import { type EmbeddedBroker, type EmbeddedCluster, startBroker, startCluster } from '../../src/index.ts';
// Preload the modules that are imported lazily, because compiling them during a test is slow.
import '../../src/embedded/schema-encoding.ts';
import '../../src/services/schema-registry/load.ts';
import '../../src/services/http/server/http-server.ts';
import { registryAt } from '../services/schema-registry/support.ts';

type Samsa = EmbeddedBroker | EmbeddedCluster;

const LARGE = 2n ** 53n + 1n;
const ORDER = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }] };
const STARTS = [
  ['broker', startBroker],
  ['cluster', startCluster],
] as const;

describe.each(STARTS)('the schema IDs of a %s', (_, start) => {
  const record = (name: string, type: unknown = 'int') => ({ type: 'record', name, fields: [{ name: 'n', type }] });

  async function idOf({ schemaRegistryUrl }: Samsa, subject: string, schema: object, more: object = {}) {
    const body = { schema: JSON.stringify(schema), ...more };
    const response = await registryAt(schemaRegistryUrl)(`POST /subjects/${subject}/versions`, body);
    expect(response.status).toBe(200);
    return response.body.id;
  }

  test('keep their meaning across resets, however a schema is registered', async () => {
    const init = { schemas: [{ subject: 'declared', schema: JSON.stringify(record('Declared')) }] };
    await using samsa = await start({ schemaRegistry: true, init });
    const overHttp = (name: string) => idOf(samsa, name, record(name));
    const byProducing = async (name: string) => {
      await samsa.produce(name, { value: { n: 1 } }, { valueSchema: { schema: record(name) } });
      return (await samsa.records(name))[0]?.value?.readInt32BE(1);
    };
    expect([await overHttp('Invoice'), await byProducing('Order')]).toEqual([2, 3]);

    await samsa.reset();
    expect([await byProducing('Refund'), await overHttp('Order'), await overHttp('Declared')]).toEqual([4, 3, 1]);

    await samsa.reset();
    expect([await overHttp('Payment'), await byProducing('Invoice')]).toEqual([5, 2]);
  });

  test('differ if a reference has come to mean another schema', async () => {
    await using samsa = await start({ schemaRegistry: true });
    const references = [{ name: 'Price', subject: 'price', version: 1 }];
    const ids = [];
    for (const type of ['int', 'string', 'int']) {
      await idOf(samsa, 'price', record('Price', type));
      ids.push(await idOf(samsa, 'order', record('Order', 'Price'), { references }));
      await samsa.reset();
    }
    expect(ids).toEqual([2, 4, 2]);
  });

  test('yield to an import, until the next reset', async () => {
    await using samsa = await start({ schemaRegistry: true });
    expect(await idOf(samsa, 'invoice', record('Invoice'))).toBe(1);

    await samsa.reset();
    await registryAt(samsa.schemaRegistryUrl)('PUT /mode/order', { mode: 'IMPORT' });
    expect(await idOf(samsa, 'order', record('Order'), { id: 1 })).toBe(1);
    expect(await idOf(samsa, 'invoice', record('Invoice'))).toBe(2);

    await samsa.reset();
    expect(await idOf(samsa, 'order', record('Order'))).toBe(3);
    expect(await idOf(samsa, 'invoice', record('Invoice'))).toBe(1);
  });
});

describe('reads with decode', () => {
  test.each([
    ['AVRO', ORDER, 5],
    ['JSON', { type: 'object', properties: { id: { type: 'integer' } } }, 5],
    ['PROTOBUF', 'syntax = "proto3"; message Order { int64 id = 1; }', '5'],
  ] as const)('return %s values as data, and round nothing', async (schemaType, schema, five) => {
    await using broker = await startBroker();
    const orders = [{ key: 'ada', value: { id: 5n } }, { value: { id: LARGE } }, { value: null }];
    await broker.produce('orders', orders, { valueSchema: { schema, schemaType } });
    await broker.produce('orders', { value: 'plain' });

    const records = await broker.records('orders', { decode: true });
    expect(records.map(({ value }) => value)).toEqual([{ id: five }, { id: `${LARGE}` }, null, Buffer.from('plain')]);
    expect(records[0]).toMatchObject({ key: Buffer.from('ada'), valueSchema: { subject: 'orders-value', id: 1 } });
    expect(await broker.waitForRecords('orders', 4, { decode: true })).toEqual(records);
    expect(await broker.consume('orders', { decode: true })).toEqual(records);
    const stream = broker.stream('orders', { decode: true });
    expect((await stream.next()).value).toEqual(records[0]);
    await stream.return();
    expect((await broker.records('orders'))[0]!.value![0]).toBe(0);
  });

  test('return a large double as a number, and NaN is never stored as null', async () => {
    await using broker = await startBroker();
    const valueSchema = { schema: { type: 'array', items: ['null', 'double'] } };
    await expect(broker.produce('t', { value: [Number.NaN] }, { valueSchema })).rejects.toThrow("the string 'NaN'");
    await broker.produce('t', { value: [1e20, null, 'NaN'] }, { valueSchema });
    expect(await broker.records('t', { decode: true })).toMatchObject([{ value: [1e20, null, 'NaN'] }]);
  });

  test('decode keys, also in a cluster, and leave records alone if there are no schemas', async () => {
    await using cluster = await startCluster();
    await cluster.produce('plain', { value: Buffer.from([0, 0, 0, 0, 1, 2]) });
    const [stored] = await cluster.records('plain');
    const decodeError = 'the value has the schema ID 1, which is not in the registry';
    expect(await cluster.records('plain', { decode: true })).toEqual([{ ...stored, decodeError }]);
    await cluster.produce('orders', { key: 'ada', value: 'tea' }, { keySchema: { schema: '"string"' } });
    expect(await cluster.records('orders', { decode: true })).toMatchObject([
      { key: 'ada', value: Buffer.from('tea') },
    ]);
  });
});

describe('64-bit values', () => {
  test.each([2n, '2'])('an offset can be %o', async (offset) => {
    await using broker = await startBroker();
    await broker.produce('orders', [{ value: 'a' }, { value: 'b' }, { value: 'c' }]);
    expect(await broker.consume('orders', { offset })).toMatchObject([{ offset: 2 }]);
    const stream = broker.stream('orders', { offset });
    expect((await stream.next()).value.offset).toBe(2);
    await stream.return();

    await broker.transaction((tx) => tx.commitOffsets('billing', [{ topic: 'orders', partition: 0, offset }]));
    await expect.poll(() => broker.committedOffsets('billing')).toMatchObject([{ offset: 2 }]);
    await broker.redeliver('billing');
    await broker.redeliver('billing', { offset });
    expect(await broker.committedOffsets('billing')).toMatchObject([{ offset: 2 }]);
  });

  test('JSON, timestamps, delays and configs take bigints exactly', async () => {
    await using broker = await startBroker({ configs: { 'log.retention.ms': 2n ** 63n - 1n } });
    await broker.createTopic('orders', { configs: { 'retention.bytes': 2n ** 63n - 1n } });
    await broker.produce('orders', { value: { json: { id: -LARGE, ids: [1n, 'bigint#2'] } }, timestamp: 7n });
    const [order] = await broker.records('orders');
    expect([String(order!.value), order!.timestamp]).toEqual(['{"id":-9007199254740993,"ids":[1,"bigint#2"]}', 7]);
    await broker.produce('later', [
      { value: 'a', delayMs: 1000n },
      { value: 'b', at: BigInt(Date.now()) },
    ]);
    await broker.clock.advance(1000n);
    await expect.poll(() => broker.records('later')).toHaveLength(2);
  });

  test('a fault can delay by a bigint', async () => {
    await using broker = await startBroker({ schemaRegistry: true });
    const fault = broker.faults.inject({ api: 'SchemaRegistry', delayMs: 3_600_000n });
    const response = fetch(`${broker.schemaRegistryUrl}/subjects`);
    await expect.poll(() => fault.fired).toBe(1);
    await broker.clock.advance(3_600_000n);
    expect(await (await response).json()).toEqual([]);
  });

  test.each<object>([
    { offset: LARGE },
    { offset: `${LARGE}` },
    { offset: 'newest' },
    { offset: '' },
    { offset: 1.5 },
    { offset: null },
    { partition: 'first' },
    { isolation: 'read_comitted' },
    { maxMessages: 'all' },
    { maxWaitMs: '1s' },
    { decode: 'yes' },
  ])('a read with %o is an error that names the option', async (options) => {
    await using broker = await startBroker({ topics: { orders: 1 } });
    const [name] = Object.keys(options);
    await expect(broker.consume('orders', options)).rejects.toThrow(`${name} must be`);
    await expect((async () => broker.stream('orders', options).next())()).rejects.toThrow(name);
  });
});

describe.each(STARTS)('faults of the schema registry of a %s', (_, start) => {
  const register = ({ schemaRegistryUrl }: EmbeddedBroker | EmbeddedCluster) =>
    fetch(`${schemaRegistryUrl}/subjects/orders-value/versions`, { method: 'POST', body: '{"schema":"\\"long\\""}' });

  test('fail, drop and delay its requests, and no others', async () => {
    await using samsa = await start({ schemaRegistry: true });
    const subjects = async () => (await fetch(`${samsa.schemaRegistryUrl}/subjects`)).json();

    samsa.faults.inject({ api: 'SchemaRegistry', status: 503, count: 1 });
    await samsa.produce('prices', { value: 1 }, { valueSchema: { schema: '"int"' } });
    const failed = await register(samsa);
    expect([failed.status, await failed.json()]).toEqual([503, { error_code: 503, message: expect.any(String) }]);

    samsa.brokers[0]!.faults.inject({ api: 'SchemaRegistry', disconnect: true, count: 1 });
    await expect(register(samsa)).rejects.toThrow('fetch failed');
    expect(await subjects()).toEqual(['prices-value']);

    const delay = samsa.faults.inject({ api: 'SchemaRegistry', delayMs: 3_600_000, count: 1 });
    const delayed = register(samsa);
    await delay.whenFired();
    expect([delay.held, await subjects()]).toEqual([1, ['prices-value']]);
    await samsa.clock.advance(3_600_000);
    expect((await delayed).status).toBe(200);
    expect(await subjects()).toHaveLength(2);
  });

  test('end with a reset, which drops the requests that they hold', async () => {
    await using samsa = await start({ schemaRegistry: true });
    const hole = samsa.faults.inject({ api: 'SchemaRegistry', blackHole: true });
    const lost = register(samsa).catch(String);
    await hole.whenFired();
    await samsa.reset();
    expect(await lost).toContain('fetch failed');
    expect((await register(samsa)).status).toBe(200);
  });
});

test('a fault cannot mix the options of Kafka and of the registry', async () => {
  await using broker = await startBroker();
  const api = 'SchemaRegistry';
  expect(() => broker.faults.inject({ api, error: 'REQUEST_TIMED_OUT' })).toThrow(/has no option error; .*status/);
  expect(() => broker.faults.inject({ api, topic: 'orders', status: 500 })).toThrow('has no option topic');
  expect(() => broker.faults.inject({ api, status: 200 })).toThrow('from 400 to 599');
  expect(() => broker.faults.inject({ api: 'Produce', status: 500 })).toThrow('needs the api SchemaRegistry');
});
