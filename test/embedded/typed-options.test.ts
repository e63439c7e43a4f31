import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isSamsaApi } from '../../protocol/samsa/schema/define.ts';
import { brokerHandlers } from '../../src/broker/handlers/table.ts';
import { startBroker } from '../../src/index.ts';
// Preload this module. It is normally imported lazily, which is slow in tests because each module must be compiled
// first.
import '../../src/embedded/schema-encoding.ts';
import '../../src/services/schema-registry/load.ts';

const PRICE = { type: 'record', name: 'Price', fields: [{ name: 'cents', type: 'int' }] };

test('the type of the api option lists exactly the APIs that a broker serves', () => {
  const source = readFileSync(new URL('../../src/embedded/faults/api-name.ts', import.meta.url), 'utf8');
  const typed = Array.from(source.matchAll(/'(\w+)'/g), ([, name]) => `${name}Request`);
  expect(typed.sort()).toEqual(
    brokerHandlers
      .filter(({ request }) => !isSamsaApi(request))
      .map(({ request }) => request.name)
      .sort(),
  );
});

test('misspelled names are errors at compile time and at run time', async () => {
  // @ts-expect-error: a misspelled key
  await expect(startBroker({ configs: { 'num.partition': 3 } })).rejects.toThrow('num.partitions');
  await using broker = await startBroker();
  // @ts-expect-error: a misspelled key
  await expect(broker.createTopic('orders', { configs: { 'retention.m': 1 } })).rejects.toThrow('retention.ms');
  // @ts-expect-error: a misspelled API name
  expect(() => broker.faults.inject({ api: 'Prodcue', disconnect: true })).toThrow('there is no API Prodcue');
  // @ts-expect-error: an object value needs a schema
  await expect(broker.produce('orders', { value: { cents: 1 } }, {})).rejects.toThrow('must be a string or bytes');
});

test('produce encodes keys and values with a schema, and registers the schema if it is new', async () => {
  await using broker = await startBroker();
  const schemas = { keySchema: { schema: '"string"' }, valueSchema: { schema: PRICE } };
  await broker.produce('prices', { key: 'tea', value: { cents: 250 } }, schemas);
  await broker.produce('prices', [{ value: { cents: -1 } }, { key: 'a', value: null }], { valueSchema: {} });
  const hex = (await broker.records('prices')).map(({ key, value }) => [key?.toString('hex'), value?.toString('hex')]);
  // Each encoded value consists of the magic byte, the schema ID, and the Avro binary encoding.
  expect(hex).toEqual([
    ['000000000106746561', '0000000002f403'],
    [undefined, '000000000201'],
    ['61', undefined],
  ]);

  const misfit = broker.produce('prices', [{ value: { cents: 1 } }, { value: { cents: 'x' } }], {
    valueSchema: { id: 2 },
  });
  await expect(misfit).rejects.toThrow('messages[1].value does not match version 1 of prices-value');
  await expect(broker.produce('prices', { value: 1 }, { valueSchema: { schema: '"int"' } })).rejects.toMatchObject({
    error: 'INVALID_REQUEST',
    message: expect.stringContaining('incompatible'),
  });
  expect(await broker.records('prices')).toHaveLength(3);
});
