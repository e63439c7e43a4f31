import { expect, test } from 'vitest';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import { agree, attribute } from '../../src/chaos/reference/agreement.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import { expecting, record } from './items.ts';

const ignoredBetween = (first: object, second: object, ...traits: Trait[]) =>
  agree(expecting([record('tea', first)]), [record('tea', second)], new Set(traits)).ignored;
const stages = (...states: string[]) => states.map((state, index) => ({ request: index + 1, items: rowsOf(state) }));

test('a total that continues from the previous run is blamed on local state, and a timestamp is not', () => {
  const against = (total: number) =>
    ignoredBetween({ item: 'tea', total: 3, at: 1.7e12 }, { item: 'tea', total, at: 1.8e12 }, 'streams', 'state-store');
  expect(() => against(6)).toThrow(/local state.*before: rm -rf \/tmp\/kafka-streams/s);
  expect(against(3)).toEqual(['value.at']);
});

test('the only field of a value is not ignored unasked', () => {
  expect(() => ignoredBetween({ id: 'a' }, { id: 'b' })).toThrow('ignore: [value.id]');
});

test('a field with dots in its name can be ignored', () => {
  const sale = (id: string) => ({ item: 'tea', 'com.shop.Meta': { 'trace.id': id } });
  expect(ignoredBetween(sale('a'), sale('b'))).toEqual(['value.com.shop.Meta.trace.id']);
});

test('an order that varies without faults is not expected', () => {
  const items = [record('a', '1'), record('a', '2')];
  expect(agree(expecting(items), items, new Set()).isOrdered).toBe(true);
  expect(agree(expecting(items), items.toReversed(), new Set()).isOrdered).toBe(false);
});

test('a row belongs to the request after which it appeared, even among equal rows', () => {
  const { items, isCumulative } = attribute(stages('tea', 'jam\ntea', 'jam\ntea\ntea'), false);
  expect(items.map(({ value, request }) => `${value} ${request}`)).toEqual(['jam 2', 'tea 1', 'tea 3']);
  expect(isCumulative).toBe(false);
  expect(attribute(stages('tea|1', 'tea|2'), false).isCumulative).toBe(true);
});

test('a column that shifts when a request is left out is ignored', () => {
  const { items } = attribute(stages('a|10', 'a|10\nb|20', 'a|10\nb|20\nc|30'), false);
  expect(agree(expecting(items), rowsOf('a|10\nc|20'), new Set(), 2).ignored).toEqual(['state.2']);
  expect(agree(expecting(items), rowsOf('a|10\nc|30'), new Set(), 2).ignored).toEqual([]);
});
