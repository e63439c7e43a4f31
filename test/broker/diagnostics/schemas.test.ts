import { expect, test } from 'vitest';
import { SchemaCollector } from '../../../src/broker/diagnostics/collectors/schemas.ts';

test('a registry record with very many JSON values is not parsed', async () => {
  const messages = [0, 100_000].map((length, offset) => ({
    offset,
    key: Buffer.from(JSON.stringify({ keytype: 'SCHEMA', subject: `s${offset}`, version: 1 })),
    value: Buffer.from(JSON.stringify({ id: offset, schema: ','.repeat(200_000), padding: Array(length).fill({}) })),
  }));
  const collector = new SchemaCollector({
    config: { schemaRegistryTopic: '_schemas' },
    image: () => ({ topicsByName: new Map([['_schemas', { id: 'x', name: '_schemas' }]]) }),
    localClient: () => ({ fetch: async () => [{ messages, error: null, nextOffset: 2, endOffset: 2 }], close() {} }),
  } as never);
  expect((await collector.read())?.subjects).toEqual(new Set(['s0']));
});
