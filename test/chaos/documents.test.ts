import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { identityOf, rowsOf } from '../../src/chaos/outputs/item.ts';
import { expecting, inTopic, record, verdict } from './items.ts';

const INPUT = inTopic('orders', ...['ada', 'bob', 'o1', 'o2'].map((key) => record(key, { status: 'paid' })));
const RUNS = { numRuns: 500 };

const rowsIn = (text: string) => rowsOf(text, '(state)', INPUT);
const compared = (text: string): string[] => rowsIn(text).map(identityOf).sort();
const statusOf = (reference: string, found: string) =>
  verdict([expecting(rowsIn(reference))], [...INPUT, ...rowsIn(found)]).status;

type Entry = readonly [key: string, value: unknown];

/** Keys that occur in the records, keys that do not, and words that could be the name of a table. */
const dataKeys = fc.constantFrom('ada', 'bob', 'o1', 'o2', 'user:ada', 'o77', 'eve@example.com');
const names = fc.constantFrom('open', 'closed', 'history');
const scalars = fc.oneof(fc.constantFrom('paid', 'shipped', 'new', true, null), fc.nat(9));
const objects = fc.dictionary(fc.constantFrom('status', 'cents', 'at'), scalars, { minKeys: 1 });
const listsOf = (elements: fc.Arbitrary<unknown>) => fc.array(elements, { minLength: 1, maxLength: 4 });
const values: fc.Arbitrary<unknown> = fc.oneof(scalars, objects, listsOf(scalars), listsOf(objects));
const maps = fc.uniqueArray(fc.tuple(fc.oneof(dataKeys, names), values), { minLength: 1, selector: ([key]) => key });

/** The ways in which a command may print the entries of a map. */
const printers = fc.constantFrom<(entries: readonly Entry[]) => string>(
  (entries) => JSON.stringify(Object.fromEntries(entries)),
  (entries) => JSON.stringify({ data: { users: Object.fromEntries(entries) }, took: 3 }),
  (entries) => JSON.stringify({ eu: { users: Object.fromEntries(entries) } }),
  (entries) => JSON.stringify(entries),
  (entries) => entries.map(([id, value]) => JSON.stringify({ id, value })).join('\n'),
  (entries) => entries.map(([key, value]) => JSON.stringify({ [key]: value })).join('\n'),
);

/** Ignores the order of an object's fields. */
const canonical = (value: unknown): string => JSON.stringify(value, ['at', 'cents', 'status']);

test('any change of a value changes the rows', async () => {
  await fc.assert(
    fc.property(maps, printers, fc.nat(), fc.nat(), (entries, print, n, position) => {
      const index = n % entries.length;
      const [key, value] = entries[index]!;
      const edit = (old: unknown): unknown => {
        if (typeof old !== 'object' || old === null) return 'refunded';
        const inner = Object.entries(old);
        const [name, field] = inner[position % inner.length]!;
        return Array.isArray(old) ? old.with(Number(name), edit(field)) : { ...old, [name]: edit(field) };
      };
      expect(compared(print(entries.with(index, [key, edit(value)])))).not.toEqual(compared(print(entries)));
    }),
    RUNS,
  );
});

test('any change of the key that a value belongs to changes the rows', async () => {
  await fc.assert(
    fc.property(maps, printers, fc.oneof(dataKeys, names), (entries, print, otherKey) => {
      const [key, value] = entries[0]!;
      const other = entries.find(([each]) => each === otherKey);
      const contentOf = (each: unknown): string => [each].flat().map(canonical).sort().join();
      fc.pre(other === undefined || contentOf(other[1]) !== contentOf(value));

      // If the other key is in use, the two swap their values.
      const swapped = entries.map(
        ([each, own]): Entry => [each === key ? otherKey : each === otherKey ? key : each, own],
      );
      expect(compared(print(swapped))).not.toEqual(compared(print(entries)));
    }),
    RUNS,
  );
});

test("any change of the order within a key's list changes the rows", async () => {
  const withOtherOrder = (elements: fc.Arbitrary<unknown>) =>
    fc
      .array(elements, { minLength: 2, maxLength: 4 })
      .chain((list) => fc.tuple(fc.constant(list), fc.shuffledSubarray(list, { minLength: list.length })))
      .filter(([list, shuffled]) => canonical(list) !== canonical(shuffled));
  // Objects in a list that has a name are the rows of a table.
  const lists = fc.oneof(
    fc.tuple(dataKeys, withOtherOrder(fc.oneof(scalars, objects))),
    fc.tuple(names, withOtherOrder(scalars)),
  );

  await fc.assert(
    fc.property(maps, printers, lists, (entries, print, [key, [list, shuffled]]) => {
      const others = entries.filter(([each]) => each !== key);
      expect(compared(print([...others, [key, shuffled]]))).not.toEqual(compared(print([...others, [key, list]])));
    }),
    RUNS,
  );
});

test('the order of the rows is free', async () => {
  await fc.assert(
    fc.property(maps, printers, (entries, print) => {
      expect(compared(print(entries.toReversed()))).toEqual(compared(print(entries)));
    }),
    RUNS,
  );
});

test.each([
  ['{"o1":["paid","shipped"]}', '{"o1":["shipped","paid"]}'],
  ['{"ada":[450],"bob":[50]}', '{"ada":[50],"bob":[450]}'],
  ['{"o1":[{"paid":1},{"shipped":1}]}', '{"o1":[{"shipped":1},{"paid":1}]}'],
  ['{"order":"o1","events":[{"n":1},{"n":2}]}', '{"order":"o1","events":[{"n":2},{"n":1}]}'],
  ['{"open":["o1"],"closed":["o2"]}', '{"open":["o2"],"closed":["o1"]}'],
  ['{"eu":{"sum":{"ada":1}},"us":{"sum":{"ada":2}}}', '{"eu":{"sum":{"ada":2}},"us":{"sum":{"ada":1}}}'],
  ['["ada",450]\n["bob",50]', '["ada",50]\n["bob",450]'],
  ['{"who":"x","rows":[{"n":1}]}\n{"who":"y","rows":[]}', '{"who":"x","rows":[]}\n{"who":"y","rows":[{"n":1}]}'],
])('the state %j fails as %j', (reference, found) => {
  expect(statusOf(reference, found)).toBe('failed');
});

test.each<[string, (ids: string[]) => unknown]>([
  ['a list', (ids) => ids],
  ['a table', (ids) => ({ orders: ids.map((id) => ({ id, items: ['tea', 'jam'] })) })],
  ['a page', (ids) => ({ status: 'paid', page: 1, data: { 'paid-orders': ids.map((id) => [id, 450]) } })],
  ['two tables', (ids) => ({ orders: ids.map((id) => ({ id })), outbox: [], done: ids.map((id) => ({ id })) })],
  ['a set of IDs', (ids) => ({ processed: ids })],
])('in %s, rows may have any order, and each is lost or repeated on its own', (_, print) => {
  const statusWith = (...ids: string[]) => statusOf(JSON.stringify(print(['o1', 'o2'])), JSON.stringify(print(ids)));
  expect(statusWith('o2', 'o1')).toBe('passed');
  expect(statusWith('o1', 'o2', 'o1')).toBe('warning');
  expect(statusWith('o2')).toBe('failed');
});

test('a table keeps its rows if a dead letter names a topic of the same name', () => {
  const letters = inTopic('orders.dlq', record(null, '?', { 'original-topic': 'orders' }));
  const text = '{"orders":[{"id":1},{"id":2}]}';
  expect(rowsOf(text, '(state)', [...INPUT, ...letters])).toEqual(rowsIn(text));
});

test('a set of IDs keeps its rows if one of them is in no record', () => {
  expect(rowsIn('{"processed":["o1","o77"]}').map(({ value }) => value)).toEqual(['o1', 'o77']);
});
