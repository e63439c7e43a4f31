/** A copy must not change which schema decodes the records of a topic that is not copied. */
import { expect, test } from 'vitest';
import { type SchemaScope, selectSchemas } from '../../src/admin/copy/schema-selection.ts';
import { highestIdsRecord, type SchemaRecord } from '../../src/client/schemas-topic.ts';
import { runToEnd } from '../../src/common/platform/workers/executor.ts';
import { versionsWithId } from '../../src/services/schema-registry/queries.ts';
import { contextRecord, schemaKey } from '../../src/services/schema-registry/store/records.ts';
import { RegistryState } from '../../src/services/schema-registry/store/state.ts';

const schema = (subject: string, id: number, type: string, more = {}): SchemaRecord => ({
  key: schemaKey({ subject, version: 1 }),
  value: JSON.stringify({ subject, version: 1, id, schema: `"${type}"`, ...more }),
});
const refersTo = (subject: string, name = 'r') => ({ references: [{ name, subject, version: 1 }] });
const tombstoneOf = ({ key }: SchemaRecord): SchemaRecord => ({ key, value: null });
const isOrders = (topic: string) => topic === 'orders';
const ONLY_ORDERS = { selectsTopic: isOrders };
const ALL = { selectsTopic: undefined };
const X = contextRecord('.x');

function copy(
  source: SchemaRecord[],
  local: SchemaRecord[],
  scope: Partial<SchemaScope> & Pick<SchemaScope, 'selectsTopic'>,
) {
  const selection = runToEnd(
    selectSchemas(source, local, { copiesTopic: isOrders, isCopy: () => false, copiesMode: false, ...scope }),
  );
  const state = new RegistryState();
  for (const each of [...local, ...selection.records]) state.apply(each, 0);
  const resolve = (id: number, topic: string) => versionsWithId(state, id, `${topic}-value`)[0]?.schema;
  return { ...selection, state, resolve };
}

test('a reference does not bring in the subject of an unselected topic in another context', () => {
  const target = schema(':.x:payments-value', 1, 'long');
  const source = [X, target, schema(':.x:orders-value', 2, 'r', refersTo('payments-value'))];
  expect(copy(source, [schema('com.acme.Payment', 1, 'int')], ONLY_ORDERS).resolve(1, 'payments')).toBe('"int"');
  const { resolve, withheld, notCopied } = copy(source, [], ONLY_ORDERS);
  expect(resolve(1, 'payments')).toBeUndefined();
  expect(withheld).toContain(':.x:orders-value');
  expect(notCopied.join()).toContain(':.x:payments-value');
  // The remedy: import the version.
  expect(copy(source, [X, target], ONLY_ORDERS)).toMatchObject({ records: [source[2]], withheld: undefined });
});

test("a copy in the default context does not hide an own subject's namesake in another", () => {
  const source = [schema('payments-value', 1, 'long'), schema('orders-value', 2, 'r', refersTo('payments-value'))];
  const withOwn = (subject: string) => copy(source, [X, schema(subject, 1, 'int')], ONLY_ORDERS);
  expect(withOwn(':.x:payments-value').resolve(1, 'payments')).toBe('"int"');
  expect(withOwn(':.x:other-value')).toMatchObject({ records: source, withheld: undefined });
});

test('a whole registry is copied with the subjects of absent topics, whose IDs no new schema gets', () => {
  const source = [X, schema(':.x:gone-value', 7, 'long')];
  const { state, withheld, resolve } = copy(source, [schema('own', 1, 'int')], ALL);
  expect([withheld, resolve(7, 'gone'), state.highestIds.get('.')]).toEqual([undefined, '"long"', 7]);
});

test('an earlier copy follows its deletion, but not a change of its ID', () => {
  const source = [X, schema(':.x:payments-value', 7, 'long')];
  const { copies } = copy(source, [], ALL);
  const follow = (change: SchemaRecord) =>
    copy([...source, change], [schema('own', 1, 'int'), schema('newer', 7, 'int'), ...source], {
      ...ALL,
      isCopy: (identity) => copies.includes(identity),
    }).records;
  const deleted = schema(':.x:payments-value', 7, 'long', { deleted: true });
  expect(follow(deleted)).toEqual([deleted]);
  expect(follow(schema(':.x:payments-value', 1, 'long', { deleted: true }))).toEqual([
    highestIdsRecord(new Map([['.x', 7]])),
    tombstoneOf(deleted),
  ]);
});

test.each([
  ['has its tombstone', true],
  ['has compacted its tombstone', false],
])('a copy is deleted if its replacement is withheld, and the source %s', (_, hasTombstone) => {
  const [own, old] = [schema('own', 1, 'int'), schema('common', 2, 'long')];
  const { copies } = copy([old], [own], ALL);
  const scope = { ...ALL, isCopy: (identity: string) => copies.includes(identity) };
  const lacking = { ...schema('own', 3, 'string', { version: 2 }), key: schemaKey({ subject: 'own', version: 2 }) };
  const replacement = schema('common', 4, 'r', { references: [{ name: 'r', subject: 'own', version: 2 }] });
  const source = [...(hasTombstone ? [old, tombstoneOf(old)] : []), lacking, replacement];
  const { state, records, withheld, released } = copy(source, [own, old], scope);
  expect(state.versions('common', true)).toEqual([]);
  expect(withheld).toContain('common');
  expect(released).toEqual(copies);
  expect(copy(source, [own, old, ...records], scope).records).toEqual([]);
});

test('a copy is kept if only a change to the same schema is withheld', () => {
  const [own, old] = [schema('own', 1, 'int'), schema('a', 1, 'int')];
  const { copies } = copy([old], [own], ALL);
  const ruleSet = { domainRules: [{ name: 'swap', type: 'CEL', mode: 'READ', expr: '0' }] };
  const scope = { ...ALL, isCopy: (identity: string) => copies.includes(identity) };
  expect(copy([schema('a', 1, 'int', { ruleSet })], [own, old], scope)).toMatchObject({ records: [], copies });
});

const OWN = [schema('common', 1, 'int'), schema('own', 2, 'r', refersTo('common'))];
const { guid } = copy([], OWN, ALL).state.version('own', 1)!;

test.each([
  ['states it', [schema('a', 9, 'long', { guid: guid.toUpperCase() })]],
  [
    'states its digest',
    [schema('a', 9, 'long', { md5: Buffer.from(guid.replaceAll('-', ''), 'hex').toString('base64') })],
  ],
  ['has another type', [schema('a', 9, 'r', { ...refersTo('common'), schemaType: 'JSON' })]],
  [
    'resolves its references elsewhere',
    [X, schema(':.x:common', 1, 'long'), schema(':.x:a', 2, 'r', refersTo('common'))],
  ],
  ['divides its references differently', [schema('mon', 8, 'long'), schema('a', 9, 'r', refersTo('mon', 'rcom'))]],
])("a different schema does not get an own schema's GUID if it %s", (_, source) => {
  expect(copy(source, [], ALL).state.withGuid(guid)).toHaveLength(1);
  const { state, withheld } = copy(source, OWN, ONLY_ORDERS);
  expect(state.withGuid(guid).map(({ subject }) => subject)).toEqual(['own']);
  expect(withheld).toBeDefined();
});

test("an equal schema shares an own schema's GUID", () => {
  const source = [X, schema(':.x:orders-value', 5, 'int'), schema('a', 2, 'r', refersTo('common'))];
  expect(copy(source, OWN, ONLY_ORDERS)).toMatchObject({ records: source, withheld: undefined });
});

test("a copy does not attach rules to an own schema's ID", () => {
  const ruleSet = { domainRules: [{ name: 'swap', type: 'CEL', mode: 'READ', expr: '0' }] };
  const { records, notCopied } = copy([schema('a', 1, 'int', { ruleSet })], OWN, ONLY_ORDERS);
  expect([records, notCopied]).toEqual([[], [expect.stringContaining('some versions of a are not copied')]]);
});
