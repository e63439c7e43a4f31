/** Which records of a source's schema registry are appended to this cluster's. */
import { expect, test } from 'vitest';
import { type SchemaScope, selectSchemas } from '../../src/admin/copy/schema-selection.ts';
import { createSchemasTopic, type SchemaRecord } from '../../src/client/schemas/schemas-topic.ts';
import { copied, readSchemas, snapshotOf } from '../support/schemas.ts';
import { startNode, temporaryDirectory } from './backup/support.ts';

const record = (key: object, value: object | null) => ({
  key: JSON.stringify(key),
  value: value && JSON.stringify(value),
});
const schema = (subject: string, id: number, version = 1) =>
  record({ keytype: 'SCHEMA', subject, version, magic: 1 }, { subject, version, id, schema: '"int"' });
const context = (name: string, value: object | null = {}, magic = 0) =>
  record({ keytype: 'CONTEXT', tenant: 'default', context: name, magic }, value);
const highest = (highestIds: object | null) => record({ keytype: 'NOOP', magic: 0 }, highestIds && { highestIds });
const deletion = (subject: string) => record({ keytype: 'DELETE_SUBJECT', subject }, { subject, version: 1 });
const level = (compatibilityLevel: string) =>
  record({ keytype: 'CONFIG', subject: 'a', magic: 0 }, { compatibilityLevel });
const SCOPE = { mode: 'restore', origin: 'source', selectsTopic: undefined, maxRecordBytes: 100_000 } as const;
const MIRROR = { mode: 'mirror' } as const;
const select = (source: SchemaRecord[], local: SchemaRecord[], scope: Partial<SchemaScope> = {}) =>
  selectSchemas(snapshotOf(source), snapshotOf(local), { ...SCOPE, ...scope });
const OWN = schema('own', 1);

test.each([
  ['padding', record({ keytype: 'NOOP', n: 1 }, { x: 'x' })],
  ['an unknown type', record({ keytype: 'OTHER', subject: 'a' }, {})],
  ['too many settings', record({ keytype: 'CONFIG', subject: 'a' }, { x: Array(10_000).fill(0) })],
  ['a subject with two contexts', record({ keytype: 'MODE', subject: ':.::.__GLOBAL:' }, { mode: 'READONLY' })],
])('a record with %s is skipped and reported', (_, unusable) => {
  expect(select([unusable], [])).toMatchObject({ records: [], notCopied: [expect.stringContaining('1 malformed')] });
});

const refersTo = (subject: string, length: number) => {
  const value = { id: 2, schema: '"int"', references: Array(length).fill({ name: 'b', subject: 'b-key', version: 1 }) };
  return { key: schema(subject, 2).key, value: JSON.stringify(value) };
};

test.each([
  ['a version that no request can name', schema('a', 2, 2 ** 31), 'a'],
  ['a malformed reference', record(JSON.parse(schema('a', 2).key), { id: 2, schema: '', references: [1] }), 'a'],
  ['too many references', refersTo('a', 1001), 'a'],
  ['an oversized key', schema('a'.repeat(20_000), 2), 'a'.repeat(255)],
  ['an oversized value', record(JSON.parse(schema('a', 2).key), { id: 2, schema: 'a'.repeat(100_000) }), 'a'],
])('a schema with %s is an omission until it is deleted, and only its ID is copied', (_, lost, name) => {
  const { records, omission } = select([lost], []);
  expect(omission).toContain(`schemas of ${name} cannot be copied`);
  expect(records).toEqual([highest({ '.': 2 })]);
  expect(select([lost, { ...lost, value: null }], []).omission).toBeUndefined();
});

test('a refused schema of another topic is an omission only if a selected schema refers to it', () => {
  const lost = schema('b-key', 3, 2 ** 31);
  const scope = { selectsTopic: () => false };
  expect(select([lost], [], scope).omission).toBeUndefined();
  expect(select([lost, refersTo('a', 1)], [], scope).omission).toContain('of b-key');
});

test("Redpanda's and Karapace's records are copied as Samsa would write them", () => {
  const at = (seq: number, { key, value }: SchemaRecord) => ({
    key: JSON.stringify({ ...JSON.parse(key), seq, node: 0 }),
    value,
  });
  const level = (n: number) => record({ keytype: 'CONFIG', subject: 'a', magic: 0 }, { compatibilityLevel: `L${n}` });
  const deletion = (value: object) => record({ keytype: 'DELETE_SUBJECT', subject: 'a', magic: 0 }, value);
  const levels = Array.from({ length: 10 }, (_, n) => level(n));
  const gone = { ...schema('b', 2), value: null };
  const source = [
    at(0, schema('a', 1)),
    // This writer lost the race for offset 0.
    at(0, schema('b', 1)),
    at(2, schema('b', 2)),
    at(2, gone),
    at(4, deletion({ subject: 'a' })),
    ...levels.map((each, n) => at(5 + n, each)),
    // This record was copied from another topic, where it had its offset.
    at(99, schema('c', 3)),
    { ...schema('d', 4), key: '{"subject":"d","version":1,"magic":1,"keytype":"SCHEMA"}' },
  ];
  const deleted = record(JSON.parse(schema('a', 1).key), { ...JSON.parse(schema('a', 1).value!), deleted: true });
  expect(select(source, [])).toMatchObject({
    records: [deleted, level(9), schema('c', 3), schema('d', 4)],
    notCopied: [],
    omission: undefined,
  });
});

test('the state of a whole registry is copied, including its highest possible ID', () => {
  const source = [
    highest({ '.': 9, '.gone': 4 }),
    context('.x'),
    schema(':.x:a', 2 ** 31 - 1),
    record({ keytype: 'CONFIG', magic: 0 }, { compatibilityLevel: 'FULL' }),
    record({ keytype: 'MODE', subject: ':.x:', magic: 0 }, { subject: ':.x:', mode: 'IMPORT' }),
    record({ keytype: 'DELETE_SUBJECT', subject: 'b', magic: 0 }, { subject: 'b', version: 1 }),
    record({ keytype: 'CLEAR_SUBJECT', subject: 'b', magic: 0 }, { subject: 'b' }),
    context('.gone', null),
  ];
  const noop = record({ keytype: 'NOOP', subject: 'a', magic: 0 }, null);
  expect(select([...source, noop], [])).toMatchObject({ records: source.slice(0, 5), notCopied: [] });
});

test('the highest IDs are only raised', () => {
  const local = highest({ '.': 5, '.own': 7 });
  for (const ids of [null, { '.': 1 }, { '.': 2 ** 53 - 1 }]) {
    expect(select([highest(ids)], [local]).records).toEqual([]);
  }
  expect(select([highest({ '.': 6 })], [local]).records).toEqual([highest({ '.': 6, '.own': 7 })]);
});

test.each([
  ['was registered here', OWN],
  ['came from another registry', copied(OWN, 'another')],
])('a source cannot change a registry with a schema that %s', (_, own) => {
  const source = [schema('own', 2), schema('own', 3, 2), level('NONE')];
  expect(select(source, [own], MIRROR)).toMatchObject({
    records: [highest({ '.': 3 })],
    skipped: expect.stringContaining('schemas of its own (own)'),
  });
  expect(select([OWN, { ...OWN, value: null }], [own], MIRROR)).toMatchObject({ records: [], skipped: undefined });
  expect(select([OWN, deletion('own')], [own], MIRROR).records).toEqual([]);
});

test('a former source gets the schemas that its successor has added', () => {
  const added = [schema('own', 2, 2), schema('a', 3)];
  const successor = [copied(OWN, 'former'), ...added];
  expect(select(successor, [OWN], MIRROR)).toMatchObject({ records: added, skipped: undefined });
});

test('nothing is reported as skipped if this cluster has all schemas of the source', () => {
  const local = [copied(OWN, 'source'), schema('a', 2)];
  expect(select([OWN], local, MIRROR)).toMatchObject({ records: [], skipped: undefined });
});

test('a mirror updates its copies, a restore only adds, and neither replaces a setting that was made here', () => {
  const source = [level('NONE')];
  const copy = copied(level('FULL'), 'source');
  const kept = { records: [], notCopied: [expect.stringMatching(/keeps its own settings or versions of a$/)] };
  expect(select(source, [copy], MIRROR)).toMatchObject({ records: source, notCopied: [] });
  expect(select(source, [copy])).toMatchObject(kept);
  expect(select(source, [level('FULL')], MIRROR)).toMatchObject(kept);
});

test('a copy that the source has no record of is kept, unless its ID stands for another schema there', () => {
  const local = [copied(OWN, 'source')];
  expect(select([], local, MIRROR)).toMatchObject({ records: [], notCopied: [expect.stringMatching(/own are kept/)] });
  const other = record(JSON.parse(schema('a', 1).key), { id: 1, schema: '"long"' });
  expect(select([other], local, MIRROR)).toMatchObject({ records: [], skipped: expect.stringContaining('(own)') });
});

test('a restore creates the topic with a batch limit that fits the largest schema, or names the config', async () => {
  const directory = temporaryDirectory();
  const large = record(JSON.parse(schema('b', 7).key), { id: 7, schema: 'a'.repeat(2 * 1024 ** 2) });
  const old = await startNode({ topics: { orders: 1 } });
  await createSchemasTopic(old.cluster, '_schemas', { 'max.message.bytes': '3000000' });
  await old.broker.produce('_schemas', [OWN, large]);
  expect(await old.json('backup', '--to', directory)).toMatchObject({ warnings: [] });
  expect(await (await startNode()).json('restore', '--from', directory)).toMatchObject({ schemaRecords: 2 });

  const small = await startNode();
  await createSchemasTopic(small.cluster, '_schemas');
  expect((await small.run('restore', '--from', directory)).stderr).toContain('Raise max.message.bytes');
});

test('a restore leaves out a schema that the registry could not read, and a dry run says so', async () => {
  const directory = temporaryDirectory();
  const old = await startNode({ topics: { orders: 1 } });
  const fresh = await startNode();
  await createSchemasTopic(old.cluster, '_schemas', { 'max.message.bytes': '6000000' });
  const large = record(JSON.parse(schema('big', 7).key), { id: 7, schema: 'a'.repeat(4 * 1024 ** 2) });
  await old.broker.produce('_schemas', [OWN, large]);
  await old.json('backup', '--to', directory);
  for (const flags of [['--dry-run'], []]) {
    const { stdout, stderr } = await fresh.run('restore', '--from', directory, ...flags);
    expect(stdout + stderr).toContain('big');
  }
  expect(await readSchemas(fresh.cluster)).toEqual([highest({ '.': 7 }), OWN]);
});
