/** What a source or an archive can do to this cluster's own schema registry. */
import { expect, test } from 'vitest';
import { type SchemaScope, selectSchemas } from '../../src/admin/copy/schema-selection.ts';
import { addSchemas, readSchemas, SchemaCollector } from '../../src/admin/copy/schemas.ts';
import type { SchemaRecord } from '../../src/client/schemas-topic.ts';
import { runToEnd } from '../../src/common/platform/workers/executor.ts';
import { startNode } from './backup/support.ts';

const record = (key: object, value: object | null) => ({
  key: JSON.stringify(key),
  value: value && JSON.stringify(value),
});
const schema = (subject: string, id: number, version = 1) =>
  record({ keytype: 'SCHEMA', subject, version, magic: 1 }, { subject, version, id, schema: '"int"' });
const context = (name: string, value: object | null = {}, magic = 0) =>
  record({ keytype: 'CONTEXT', context: name, magic }, value);
const highest = (highestIds: object | null) => record({ keytype: 'NOOP', magic: 0 }, highestIds && { highestIds });
const select = (source: SchemaRecord[], local: SchemaRecord[], selectsTopic?: SchemaScope['selectsTopic']) =>
  runToEnd(selectSchemas(source, local, { selectsTopic, isCopy: () => false, copiesMode: true }));
const OWN = schema('own', 1);

test.each([
  ['padding', record({ keytype: 'NOOP', n: 1 }, { x: 'x' })],
  ['an unknown type', record({ keytype: 'OTHER', subject: 'a' }, {})],
  ['an unknown key field', record({ keytype: 'CONFIG', subject: 'a', n: 1 }, {})],
  ['an ID that no message can have', schema('a', 2 ** 31)],
  ['a version that no request can name', schema('a', 2, 2 ** 31)],
  ['a schema without a subject', schema(':*:a', 2)],
  ['two subjects', record({ keytype: 'DELETE_SUBJECT', subject: 'a' }, { subject: 'own', version: 1 })],
])('a record with %s is skipped and reported', (_, hostile) => {
  expect(select([hostile], [])).toMatchObject({ records: [], notCopied: [expect.stringContaining('1 malformed')] });
});

test('a whole registry is copied with every record type, including its highest possible ID', () => {
  const source = [
    highest({ '.': 9, '.gone': 4 }),
    context('.x'),
    schema(':.x:a', 2 ** 31 - 1),
    record({ keytype: 'CONFIG', subject: null, magic: 0 }, { compatibilityLevel: 'FULL' }),
    record({ keytype: 'MODE', subject: ':.x:', magic: 0 }, { subject: ':.x:', mode: 'IMPORT' }),
    record({ keytype: 'DELETE_SUBJECT', subject: 'b', magic: 0 }, { subject: 'b', version: 1 }),
    record({ keytype: 'CLEAR_SUBJECT', subject: 'b', magic: 0 }, { subject: 'b' }),
    context('.gone', null),
  ];
  const noop = record({ keytype: 'NOOP', subject: 'a', magic: 0 }, null);
  expect(select([...source, noop], [])).toMatchObject({ records: source, notCopied: [] });
});

test('the highest IDs are only raised, and only for the selected contexts', () => {
  const local = highest({ '.': 5, '.own': 7 });
  for (const ids of [null, { '.': 1 }, { '.': 2 ** 53 - 1 }])
    expect(select([local, highest(ids)], [local]).records).toEqual([]);
  const { records } = select([context('.other'), highest({ '.': 6, '.other': 3 })], [local], () => true);
  expect(records).toEqual([local, highest({ '.': 6, '.own': 7 })]);
});

test("a source cannot remove an own subject's context or alias, or use up its version numbers", () => {
  const alias = (value: object | null, magic: number) => record({ keytype: 'CONFIG', subject: 'name', magic }, value);
  const local = [OWN, context('.x'), schema(':.x:a', 1), alias({ alias: 'own' }, 0), context('.x', {}, 1)];
  const source = [context('.x', {}, 1), context('.x', null, 1), alias({}, 1), schema('own', 2, 2 ** 31 - 1)];
  expect(select(source, local).records).toEqual([]);
});

test("a source cannot make this cluster's deletions too large to write", () => {
  const { key, value } = schema('own', 2, 2);
  const spellings = Array.from({ length: 100 }, (_, at) => ({ key: key + ' '.repeat(at), value }));
  expect(select(spellings, [OWN]).records).toHaveLength(8);
  const inContexts = (count: number, chars: number) =>
    Array.from({ length: count }, (_, at) => schema(`:.${String(at).padEnd(chars, 'x')}:a`, 1));
  const long = inContexts(60, 10_000);
  expect(() => select(long.slice(30), long.slice(0, 30))).toThrow('names of the schema contexts');
  expect(select(inContexts(2000, 40), [OWN]).records).toHaveLength(2000);
});

test('a key that is not UTF-8 is recognized after it was copied', () => {
  const collector = new SchemaCollector('_schemas');
  collector.add({ key: Buffer.alloc(6000, 0xff), value: null, headers: [] });
  collector.add({ key: Buffer.from(collector.records[0]!.key), value: null, headers: [] });
  expect(collector.records).toHaveLength(2);
});

test('the limit applies to the local records plus the bytes that a copy appends', async () => {
  const { cluster } = await startNode();
  // Each character takes three bytes, so 64 of these records take 61 MiB, and 68 take 65 MiB.
  const value = '\ufffd'.repeat(333_333);
  const records = Array.from({ length: 68 }, (_, at) => ({ key: `${at}`, value: `"${value}"` }));
  await addSchemas(cluster, () => records.slice(0, 4));
  for (const validateOnly of [true, false])
    await expect(addSchemas(cluster, () => records.slice(4), '_schemas', { validateOnly })).rejects.toThrow(
      'beyond 64 MiB',
    );
  expect(await readSchemas(cluster)).toHaveLength(4);
});
