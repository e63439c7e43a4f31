import { expect, test } from 'vitest';
import { compare } from '../../src/chaos/outputs/compare.ts';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import { agree, agreeWithout, attribute } from '../../src/chaos/reference/agreement.ts';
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
  const items = attribute(stages('tea', 'jam\ntea', 'jam\ntea\ntea'), false);
  expect(items.map(({ value, request }) => `${value} ${request}`)).toEqual(['jam 2', 'tea 1', 'tea 3']);
  expect(items.filter(({ contributors }) => contributors)).toEqual([]);
});

test('a running total belongs to all requests that have updated it, and the rows next to it do not', () => {
  const items = attribute(stages('1|tea\nsold|1', '1|tea\n2|jam\nsold|2', '1|tea\n2|jam\n3|rye\nsold|3'), false);
  expect(items.map(({ contributors }) => contributors)).toEqual([undefined, undefined, undefined, [1, 2, 3]]);
  expect(agreeWithout(2, expecting(items), rowsOf('1|tea\n2|rye\nsold|2'), new Set()).ignored).toEqual(['state.1']);
});

test('a column that shifts when a request is left out is ignored only after a failed request', () => {
  const expected = expecting(attribute(stages('a|10', 'a|10\nb|20', 'a|10\nb|20\nc|30'), false));
  expect(agreeWithout(2, expected, rowsOf('a|10\nc|20'), new Set())).toMatchObject({
    ignored: [],
    dependent: ['state.2'],
  });
  expect(agreeWithout(2, expected, rowsOf('a|10\nc|30'), new Set())).toMatchObject({ ignored: [], dependent: [] });
});

test.each(['-', ''])(
  'generated UUIDs and timestamps in a text are masked, and the rest of it is compared (%j)',
  (dash) => {
    const uuid = (digit: number) => `${digit}23e4567-e89b-12d3-a456-426614174000`.replaceAll('-', dash);
    const invoice = (run: number, item = 'tea', order = 9) => [
      record('a', `invoice ${uuid(run)} of 2027-01-02T10:00:0${run}.5Z for ${item}, order ${uuid(order)}`),
    ];
    const expected = agree(expecting(invoice(1)), invoice(2), new Set());
    const missing = [invoice(3), invoice(3, 'jam'), invoice(3, 'tea', 8)].map(
      (run) => compare(expected, run).missing.length,
    );
    expect(missing).toEqual([0, 1, 1]);
  },
);

test('a field that is sometimes null without faults may be null', () => {
  const sale = (coupon: string | null) => [record('a', { item: 'tea', coupon })];
  expect(compare(agree(expecting(sale('x')), sale(null), new Set()), sale(null)).missing).toEqual([]);
});
