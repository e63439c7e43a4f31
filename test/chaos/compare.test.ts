import { expect, test } from 'vitest';
import { compare, reorderings, varyingParts } from '../../src/chaos/outputs/compare.ts';
import type { ExpectedOutput } from '../../src/chaos/outputs/expected.ts';
import { describeItem, type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { withProvenSequences } from '../../src/chaos/reference/sequences.ts';
import { expecting, record } from './items.ts';

const difference = (expected: Item[], actual: Item[], options: Partial<ExpectedOutput> = {}) =>
  compare(expecting(expected, options), actual);

const NONE = { missing: [], unexpected: [], duplicates: [], regrouped: expect.anything() };
const a = record('a', '1');
const b = record('b', '1');
const c = record('c', '1');

test('records are compared in any order, and each copy counts', () => {
  expect(difference([a, b], [b, a])).toEqual(NONE);
  expect(difference([a, a, b], [a, b, b, c])).toEqual({ ...NONE, missing: [a], unexpected: [c], duplicates: [b] });
});

test('headers are compared by name, unless they are ignored', () => {
  const first = record('a', '1', { x: '1', id: '1' });
  const second = record('a', '1', { id: '2', x: '1' });
  expect(difference([first], [record('a', '1', { id: '1', x: '1' })])).toEqual(NONE);
  expect(difference([first], [second]).unexpected).toEqual([second]);
  for (const part of ['headers', 'headers.id']) {
    expect(difference([first], [second], { ignored: [part] })).toEqual(NONE);
  }
  expect(difference([first], [second], { ignored: ['headers.x'] }).unexpected).toEqual([second]);
});

test('an ignored JSON field is left out wherever its path leads, and the other fields still count', () => {
  const invoice = (total: number, at: number) => record('a', { total, lines: [{ at }, { at }] });
  const ignored = ['value.lines.at'];
  expect(difference([invoice(3, 1)], [invoice(3, 2)], { ignored })).toEqual(NONE);
  expect(difference([invoice(3, 1)], [invoice(4, 2)], { ignored }).missing).toEqual([invoice(3, 1)]);
});

test('a table may have other intermediate values, but not another final value', () => {
  const counts = (...values: string[]) => values.map((value) => record('tea', value));
  expect(difference(counts('3'), counts('1', '3'), { isTable: true })).toEqual(NONE);
  expect(difference(counts('3'), counts('1', '3')).unexpected).toEqual(counts('1'));
  expect(difference(counts('3'), counts('3', '4'), { isTable: true })).toMatchObject({ unexpected: counts('4') });
});

test.each([
  ['123', true, []],
  ['12123', true, []],
  ['1233', true, []],
  ['1231', false, []],
  ['132', false, [{ isStale: false }]],
  ['213', true, [{ isStale: true }]],
  ['1231', true, [{ isStale: true }]],
  ['132', true, [{ isStale: true }]],
])('the order %s of one key (table: %s) has the reorderings %j', (order, isTable, found) => {
  const counts = (values: string) => [...values].map((value) => record('tea', value));
  expect(reorderings(expecting(counts('123'), { isTable }), counts(order))).toMatchObject(found);
});

test('IDs may shift only if they do so with less input, and something else tells the rows apart', () => {
  const against = (reference: string, withLessInput: string, actual: string) =>
    compare(withProvenSequences(expecting(rowsOf(reference)), rowsOf(withLessInput)), rowsOf(actual));
  expect(against('1|tea\n2|jam', '1|jam', '1|tea\n3|jam')).toEqual(NONE);
  expect(against('27-1|tea\n27-2|jam', '27-1|jam', '27-1|tea\n27-3|jam')).toEqual(NONE);
  expect(against('1|tea\n2|jam', '2|jam', '1|tea\n3|jam').missing).toEqual(rowsOf('2|jam'));
  expect(against('1|tea\n2|jam', '1|jam', '1|tea\n2|tea\n3|jam').duplicates).toEqual(rowsOf('1|tea'));
  expect(against('1|tea\n2|tea', '1|tea', '1|tea\n1|tea').missing).toEqual(rowsOf('2|tea'));
  expect(against('tea|1\njam|2', 'jam|1', 'tea|2\njam|2').missing).toEqual(rowsOf('tea|1'));
});

test.each([
  [7, true],
  [0.12345678901234566, true],
  [1, false],
  [null, false],
  [undefined, false],
  ['7', false],
])('an ignored ID must keep its type and stay unique: %s', (id, isEqual) => {
  const invoices = (second: unknown) => [record('a', { item: 'tea', id: 1 }), record('b', { item: 'jam', id: second })];
  expect(difference(invoices(2), invoices(id), { ignored: ['value.id'] }).missing).toHaveLength(isEqual ? 0 : 1);
});

test('an ignored column of one table is still compared in another', () => {
  const changed = (table: string) =>
    difference(rowsOf('a|1', table), rowsOf('a|2', table), { ignored: ['state.orders.2'] }).missing.length;
  expect([changed('(state.orders)'), changed('(state.stock)')]).toEqual([0, 1]);
});

test('large numbers are not rounded', () => {
  const first = record('a', '{"n":9007199254740992}');
  const second = record('a', '{"n":9007199254740993}');
  expect(difference([first], [second]).missing).toEqual([first]);
});

test.each([
  [' id | item\r\n----+-----\r\n 1 | tea\r\n(1 row)\r\n', ['id | item', '1 | tea']],
  ['[{"id":1},\n{"id":2}]', ['{"id":1}', '{"id":2}']],
  ['{"id":1}\n{"id":2}', ['{"id":1}', '{"id":2}']],
  ['{"page":{"orders":[{"id":1}]},"total":1}', ['{"id":1}', '{"total":1}']],
])('the state %j has the rows %j', (text, rows) => {
  expect(rowsOf(text).map(({ value }) => value)).toEqual(rows);
});

test('records without keys are never compared as a table', () => {
  const first = record(null, '1');
  const second = record(null, '2');
  expect(difference([first, second], [second], { isTable: true }).missing).toEqual([first]);
});

test('the parts that vary between two runs are named as --ignore takes them', () => {
  const run = (at: number) => [1, 2].map((id) => record(`${id}`, { id, meta: { at } }, { trace: `${at}`, v: '1' }));
  expect(varyingParts(run(1), run(2).reverse(), expecting([a]))).toEqual(['headers.trace', 'value.meta.at']);
});

test('headers are shown if nothing else differs', () => {
  const first = record('a', '1', { id: '1' });
  const second = record('a', '1', { id: '2' });
  expect(describeItem(first, [second])).toBe('t: a = 1 with headers {"id":"1"}');
  expect(describeItem(first, [b])).toBe('t: a = 1');
});

test('a field varies if its values go to other keys', () => {
  const run = (declined: string) => ['a', 'b'].map((id) => record(id, { id, isPaid: id !== declined }));
  expect(varyingParts(run('a'), run('b'), expecting([a]))).toEqual(['value.isPaid']);
});

test('a field that is ignored in one topic is still compared in another', () => {
  const missing = (entry: string) =>
    difference([record('a', { n: 1 })], [record('a', { n: 2 })], { ignored: [entry] }).missing.length;
  expect([missing('value.n in t'), missing('value.n in other')]).toEqual([0, 1]);
});
