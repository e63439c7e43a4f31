/** What a source or an archive can do to this cluster's own schema registry. */
import { expect, test } from 'vitest';
import { reserveSchemaIds } from '../../src/admin/copy/schema-ids.ts';
import { type SchemaScope, selectSchemas } from '../../src/admin/copy/schema-selection.ts';
import {
  addSchemas,
  COMMAND_LIMITS,
  offsetRangeOf,
  readSchemas,
  SchemaCollector,
} from '../../src/admin/copy/schemas.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { createSchemasTopic, type SchemaRecord } from '../../src/client/schemas-topic.ts';
import { runToEnd } from '../../src/common/platform/workers/executor.ts';
import { eventually } from '../support/eventually.ts';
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
function collected(records: SchemaRecord[]): SchemaRecord[] {
  const collector = new SchemaCollector('_schemas');
  for (const [offset, { key, value }] of records.entries())
    collector.add({ offset, key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers: [] });
  return collector.records;
}
const select = (source: SchemaRecord[], local: SchemaRecord[], selectsTopic?: SchemaScope['selectsTopic']) =>
  runToEnd(selectSchemas(collected(source), collected(local), { selectsTopic, isCopy: () => false, copiesMode: true }));
const OWN = schema('own', 1);

test.each([
  ['padding', record({ keytype: 'NOOP', n: 1 }, { x: 'x' })],
  ['an unknown type', record({ keytype: 'OTHER', subject: 'a' }, {})],
  ['an ID that no message can have', schema('a', 2 ** 31)],
  ['too many settings', record({ keytype: 'CONFIG', subject: 'a' }, { x: Array(10_000).fill(0) })],
  ['two subjects', record({ keytype: 'DELETE_SUBJECT', subject: 'a' }, { subject: 'own', version: 1 })],
])('a record with %s is skipped and reported', (_, hostile) => {
  expect(select([hostile], [])).toMatchObject({ records: [], notCopied: [expect.stringContaining('1 malformed')] });
});

const refersTo = (subject: string, length: number) => {
  const value = { id: 2, schema: '"int"', references: Array(length).fill({ name: 'b', subject: 'b-key', version: 1 }) };
  return { key: schema(subject, 2).key, value: JSON.stringify(value) };
};

test.each([
  ['a version that no request can name', schema('a', 2, 2 ** 31), 'a'],
  ['no subject', schema(':*:a', 2), ':*:a'],
  ['a malformed reference', record(JSON.parse(schema('a', 2).key), { id: 2, schema: '', references: [1] }), 'a'],
  ['too many references', refersTo('a', 1001), 'a'],
  ['a subject of 1,001 characters', schema('a'.repeat(1001), 2), 'a'.repeat(255)],
  ['an oversized key', schema('a'.repeat(20_000), 2), 'a'.repeat(255)],
])('a schema with %s is an omission until it is deleted, and only its ID is copied', (_, lost, name) => {
  const { records, omission } = select([lost], [OWN]);
  expect(omission).toContain(`schemas of ${name} cannot be copied`);
  expect(records).toEqual([highest({ [name === ':*:a' ? '*' : '.']: 2 })]);
  expect(select([lost, { ...lost, value: null }], [OWN]).omission).toBeUndefined();
});

test('a schema that exceeds the size limit once its deletion is folded in is an omission', () => {
  // Serializing the value again expands each number to 21 digits.
  const growing = { key: schema('a', 2).key, value: `{"id":2,"schema":"","n":[${Array(100).fill('1e20')}]}` };
  const deletion = record({ keytype: 'DELETE_SUBJECT', subject: 'a' }, { subject: 'a', version: 1 });
  const scope = { selectsTopic: undefined, isCopy: () => false, copiesMode: true, maxRecordBytes: 1000 };
  expect(runToEnd(selectSchemas([growing], [], scope)).records).toEqual([growing]);
  expect(runToEnd(selectSchemas([OWN, growing, deletion], [], scope))).toMatchObject({
    records: [highest({ '.': 2 }), OWN],
    omission: expect.stringContaining('schemas of a cannot be copied'),
  });
});

test('a refused schema of another topic is an omission only if a selected schema refers to it', () => {
  const lost = schema('b-key', 3, 2 ** 31);
  expect(select([lost], [], () => false).omission).toBeUndefined();
  expect(select([lost, refersTo('a', 1)], [], () => false).omission).toContain('of b-key');
});

function referring(subject: string, id: number, target: string, version: number): SchemaRecord {
  const references = [{ name: 'r', subject: target, version }];
  return { key: schema(subject, id).key, value: JSON.stringify({ id, schema: '"R"', references }) };
}

test.each([2, 2 ** 31 - 1])('version %i is withheld from an own subject until it is deleted or imported', (version) => {
  const added = schema('own', 2, version);
  expect(select([OWN, added], [OWN])).toMatchObject({
    records: [highest({ '.': 2 })],
    withheld: expect.stringContaining('schemas of own are not copied'),
  });
  expect(select([added, { ...added, value: null }], [OWN]).withheld).toBeUndefined();
  expect(select([OWN, added], [OWN, added])).toMatchObject({ records: [], withheld: undefined, notCopied: [] });
});

test('a schema that depends on a withheld version is withheld too, so that no later version gives it a meaning', () => {
  const unaffected = referring('c', 5, 'own', 1);
  const source = [referring('a', 4, 'b', 1), referring('b', 3, 'own', 2), schema('own', 2, 2), OWN, unaffected];
  expect(select(source, [OWN])).toMatchObject({
    records: [unaffected],
    withheld: expect.stringContaining('schemas of own, b, a are not copied'),
  });
});

test('a withheld version that no copied record can need is only a note', () => {
  const noted = (name: string) => ({ withheld: undefined, notCopied: [expect.stringContaining(`of ${name} `)] });
  // A schema that is registered again keeps its ID, and replaces its soft-deleted version.
  expect(select([OWN], [schema('own', 1, 2)])).toMatchObject({ records: [], ...noted('own') });
  const [own, order] = [schema('pay-value', 1), referring('orders-value', 3, 'pay-value', 1)];
  const selection = select([own, schema('pay-value', 2, 2), order], [own], (topic) => topic === 'orders');
  expect(selection).toMatchObject({ records: [order], ...noted('pay-value') });
});

test('a withheld version whose ID stands for another schema here is a conflict', () => {
  const other = { key: schema('own', 1, 2).key, value: JSON.stringify({ id: 1, schema: '"long"' }) };
  expect(select([other], [OWN]).conflict?.message).toContain('schema ID 1 stands for');
});

test('a source cannot give an own subject an alias, through which producers would register versions', () => {
  const alias = record({ keytype: 'CONFIG', subject: 'orders-value', magic: 0 }, { alias: 'own' });
  expect(select([alias], [OWN])).toMatchObject({ records: [], notCopied: [expect.stringMatching(/subjects: own$/)] });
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

test('the highest IDs are only raised, and only for the selected contexts', () => {
  const local = highest({ '.': 5, '.own': 7 });
  for (const ids of [null, { '.': 1 }, { '.': 2 ** 53 - 1 }])
    expect(select([local, highest(ids)], [local]).records).toEqual([]);
  const { records } = select([context('.other'), highest({ '.': 6, '.other': 3 })], [local], () => true);
  expect(records).toEqual([highest({ '.': 6, '.own': 7 })]);
});

test("a source cannot remove an own subject's context or alias, or use up its version numbers", () => {
  const alias = (value: object | null, magic: number) => record({ keytype: 'CONFIG', subject: 'name', magic }, value);
  const local = [OWN, context('.x'), schema(':.x:a', 1), alias({ alias: 'own' }, 0), context('.x', {}, 1)];
  const source = [context('.x', {}, 1), context('.x', null, 1), alias({}, 1), schema('own', 2, 2 ** 31 - 1)];
  expect(select(source, local).records).toEqual([highest({ '.': 2 })]);
});

test("a source cannot make this cluster's deletions too large to write", () => {
  const { key, value } = schema('other', 2, 2);
  const spellings = Array.from({ length: 100 }, (_, at) => ({
    key: JSON.stringify({ ...JSON.parse(key), tenant: 'x'.repeat(15_000 + at) }),
    value,
  }));
  expect(new Set(select(spellings, [OWN]).records.map((each) => each.key))).toEqual(new Set([key]));
  const inContexts = (count: number, chars: number) =>
    Array.from({ length: count }, (_, at) => schema(`:.${String(at).padEnd(chars, 'x')}:a`, 1));
  const long = inContexts(600, 900);
  expect(() => select(long.slice(300), long.slice(0, 300))).toThrow('names of the schema contexts');
  expect(select(inContexts(2000, 40), [OWN]).records).toHaveLength(2000);
});

test('a key that is not UTF-8 is recognized after it was copied', () => {
  const collector = new SchemaCollector('_schemas');
  collector.add({ offset: 0, key: Buffer.alloc(6000, 0xff), value: null, headers: [] });
  collector.add({ offset: 1, key: Buffer.from(collector.records[0]!.key), value: null, headers: [] });
  expect(collector.records).toHaveLength(2);
});

test.each([
  ['more than 15000 records', 15_000, { key: '', value: null }],
  ['a record of more than 2 MiB', 0, { key: 'k', value: 'a'.repeat(2 * 1024 ** 2) }],
  ['more than 10 MiB of text', 10, { key: '', value: 'a'.repeat(1024 ** 2) }],
  ['more than 10 MiB of text', 5, { key: '', value: `€${'a'.repeat(1024 ** 2 - 3)}` }],
  ['more than 10 MiB of text', 5, { key: '', value: `\\u20ac${'a'.repeat(1024 ** 2 - 6)}` }],
  ['more than 8 MiB of keys and names', 8, record({}, { references: Array(1000).fill({ subject: 'a'.repeat(1000) }) })],
  ['more than 8 MiB of keys and names', 8, record({}, { alias: 'a'.repeat(1_000_000) })],
  ['more than 8 MiB of keys and names', 512, { key: `€${'a'.repeat(8189)}`, value: null }],
  ['more than 8 MiB of keys and names', 33, refersTo(`:.${'x'.repeat(248)}:a`, 1000)],
])('a registry with %s is refused', (excess, fitting, each) => {
  expect(collected(Array(fitting).fill(each))).toHaveLength(fitting);
  expect(() => collected(Array(fitting + 1).fill(each))).toThrow(`_schemas has ${excess}`);
});

test('the limit applies to the local records plus the bytes that a copy appends', async () => {
  const { cluster } = await startNode();
  // Each character takes three bytes, which count twice, so 5 of these records fit in 10 MiB, and 6 do not.
  const value = '\ufffd'.repeat(333_333);
  const records = Array.from({ length: 6 }, (_, at) => ({ key: `${at}`, value: `"${value}"` }));
  await addSchemas(cluster, () => records.slice(0, 4));
  for (const validateOnly of [true, false])
    await expect(addSchemas(cluster, () => records.slice(4), '_schemas', { validateOnly })).rejects.toThrow(
      'more than 10 MiB of text',
    );
  expect(await readSchemas(cluster)).toHaveLength(4);
});

test('a mirror has room for 15,000 ordinary schemas', () => {
  const { key } = schema('com.example.orders-12345-value', 1);
  const value = JSON.stringify({ ...JSON.parse(schema('a', 1).value!), schema: 'a'.repeat(500), deleted: false });
  expect(collected(Array(15_000).fill({ key, value }))).toHaveLength(15_000);
});

test('a restore takes a schema that is too large for a mirror, or else reserves its ID', async () => {
  const directory = temporaryDirectory();
  const large = record(JSON.parse(schema('b', 7).key), { id: 7, schema: 'a'.repeat(2 * 1024 ** 2) });
  const old = await startNode({ topics: { orders: 1 } });
  await createSchemasTopic(old.cluster, '_schemas', { 'max.message.bytes': '3000000' });
  await old.broker.produce('_schemas', [OWN, large]);
  expect(await old.json('backup', '--to', directory)).toMatchObject({ warnings: [] });
  await old.json('restore', '--from', directory, '--topics', 'orders', '--rename', 'orders=copy');
  const fresh = await startNode();
  expect(await fresh.json('restore', '--from', directory)).toMatchObject({ schemaRecords: 2 });

  const small = await startNode();
  await createSchemasTopic(small.cluster, '_schemas');
  expect((await small.run('restore', '--from', directory)).stderr).toContain('Raise max.message.bytes');
  expect(await readSchemas(small.cluster)).toEqual([OWN, highest({ '.': 7 })]);
});

test('a restore leaves out a schema that the registry could not read, and a dry run says so', async () => {
  const directory = temporaryDirectory();
  const [old, fresh] = [await startNode({ topics: { orders: 1 } }), await startNode()];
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

test('a mirror leaves out a schema that exceeds a batch once its deletion is folded in', async () => {
  const [old, fresh] = [await startNode({ topics: { orders: 1 } }), await startNode()];
  const growing = {
    key: schema('a', 2).key,
    value: `{"id":2,"schema":"${'a'.repeat(950_000)}","n":[${Array(9000).fill('1e20')}]}`,
  };
  const deletion = record({ keytype: 'DELETE_SUBJECT', subject: 'a' }, { subject: 'a', version: 1 });
  await addSchemas(old.cluster, () => [OWN, growing, deletion]);
  await fresh.json('mirror', 'start', 'old', '--from', old.broker.bootstrapServers);
  const keys = async () => (await readSchemas(fresh.cluster)).map(({ key }) => key);
  await eventually(async () => expect(await keys()).toContain(OWN.key));
  expect(await keys()).toEqual([highest(null).key, OWN.key]);
});

test('a mirror leaves out a schema that the registry could not read', async () => {
  const old = await startNode({ topics: { orders: 1 } });
  const fresh = await startNode({ configs: { 'http.consume.max.record.bytes': '100000' } });
  await addSchemas(old.cluster, () => [
    { key: schema('a', 2).key, value: `{"id":2,"schema":"${'a'.repeat(100_000)}"}` },
    OWN,
  ]);
  await fresh.json('mirror', 'start', 'old', '--from', old.broker.bootstrapServers);
  const keys = async () => (await readSchemas(fresh.cluster)).map(({ key }) => key);
  await eventually(async () => expect(await keys()).toContain(OWN.key));
  expect(await keys()).toEqual([highest(null).key, OWN.key]);
});

test('a registry that is too large for a mirror can be moved without its topics, as the refusal advises', async () => {
  const directory = temporaryDirectory();
  const [old, fresh] = [await startNode({ topics: { orders: 1 } }), await startNode()];
  await createSchemasTopic(old.cluster, '_schemas', { 'max.message.bytes': '3000000' });
  const large = record(JSON.parse(schema('orders-value', 7).key), { id: 7, schema: 'a'.repeat(2 * 1024 ** 2) });
  await old.broker.produce('_schemas', [OWN, large]);
  await expect(readSchemas(old.cluster)).rejects.toThrow('back up its topic with `samsa backup --topics`');
  await old.json('backup', '--to', directory, '--topics', '_schemas');
  expect(await fresh.json('restore', '--from', directory)).toMatchObject({ schemaRecords: 2, topics: [] });
});

test('a restore with --no-schemas reserves the IDs, but neither lowers nor exhausts them', async () => {
  const directory = temporaryDirectory();
  const [old, fresh] = [await startNode({ topics: { orders: 1 } }), await startNode()];
  await addSchemas(old.cluster, () => [schema('a', 7), schema('b', 2 ** 31 - 1), highest({ '.x': 2, '.y': 3 })]);
  await addSchemas(fresh.cluster, () => [highest({ '.x': 5 })]);
  await old.json('backup', '--to', directory);
  await fresh.json('restore', '--from', directory, '--no-schemas', '--dry-run');
  await fresh.json('restore', '--from', directory, '--no-schemas');
  expect(await readSchemas(fresh.cluster)).toEqual([highest({ '.x': 5 }), highest({ '.x': 5, '.': 7, '.y': 3 })]);
});

const reserve = (cluster: Cluster, highestIds: object) => {
  const { key, value } = highest(highestIds);
  return reserveSchemaIds(cluster, '_schemas', async (visit) =>
    visit({ offset: 0, key: Buffer.from(key), value: Buffer.from(value!), headers: [] }),
  );
};

test('a reservation does not take the registry above 96 MiB', async () => {
  const { cluster } = await startNode();
  // Each JSON value counts as 64 bytes, so these take 94.4 MiB, and each record of the highest IDs takes 1.2 MiB.
  const padding = Array(15).fill(record({}, Array(99_990).fill(0)));
  const contexts = Object.fromEntries(Array.from({ length: 9000 }, (_, at) => [`.${at}`, 1]));
  await addSchemas(cluster, () => [...padding, highest(contexts)], '_schemas', { limits: COMMAND_LIMITS });
  await reserve(cluster, { '.0': 1 });
  await expect(reserve(cluster, { '.': 7 })).rejects.toThrow("this cluster's _schemas would have more than 96 MiB");
  expect(await offsetRangeOf(cluster, '_schemas')).toEqual({ start: 0, end: 16 });
});

test.each([
  [99, 3],
  [65, 990],
])('a reservation adds only %i contexts of %i characters, and reports the rest', async (fitting, chars) => {
  const { cluster } = await startNode();
  const contexts = Array.from({ length: 200 }, (_, at) => [`.${String(at).padEnd(chars - 1, 'x')}`, 1]);
  await addSchemas(cluster, () => [highest({ '.own': 1 })]);
  const known = { '.own': 2, '.': 7 };
  await expect(reserve(cluster, { ...Object.fromEntries(contexts), ...known })).rejects.toThrow('too many contexts');
  const { highestIds } = JSON.parse((await readSchemas(cluster)).at(-1)!.value!);
  expect(highestIds).toEqual({ ...Object.fromEntries(contexts.slice(0, fitting)), ...known });
});
