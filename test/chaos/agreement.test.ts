import { expect, test } from 'vitest';
import { compare } from '../../src/chaos/outputs/compare.ts';
import { valuesIn } from '../../src/chaos/outputs/expected.ts';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import { agree, agreeWithout, attribute } from '../../src/chaos/reference/agreement.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import { call, expecting, record } from './items.ts';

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
  expect(() => ignoredBetween({ id: 'a' }, { id: 'b' })).toThrow('ignore: [value.id in t = a|b]');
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

test('an ignored field that is sometimes null without faults may be null', () => {
  const sale = (coupon: string | null) => [record('a', { item: 'tea', coupon })];
  expect(
    compare(agree(expecting(sale('x'), { ignored: ['value.coupon'] }), sale(null), new Set()), sale(null)).missing,
  ).toEqual([]);
});

test('only the generated ID in a path is masked', () => {
  const request = (path: string) => [call(`POST /intents/${path}`)];
  const expected = agree(expecting(request('pi_3f9a8c7b6d/capture')), request('pi_77b1e0c2aa/capture'), new Set());
  const matches = (path: string) => compare(expected, request(path)).missing.length === 0;

  expect(['pi_abcdefabcd/capture', 'pi_1234567890/capture'].map(matches)).toEqual([true, true]);
  expect(
    ['pi_5c5c5c5c5c/cancel', 'pi_5c5c5c5c5c/reauthorize', 're_5c5c5c5c5c/capture', 'pi_undefined/capture'].filter(
      matches,
    ),
  ).toEqual([]);
});

test.each([
  ['ada|1680', 'ada|1120', 'state.2 = 100..10000'],
  ['1680|ada\n450|bob', '1120|ada\n450|bob', 'state.1 = 100..10000'],
  ['ada|168000000', 'ada|112000000', 'state.2 = 10000000..1000000000'],
  ['ada|approved', 'ada|declined', 'state.2 = approved|declined'],
  ['ada|approved at 10:00', 'ada|declined at 10:01', 'state.2 = approved at *|declined at *'],
])('the difference between %j and %j is not ignored unasked', (first, second, path) => {
  expect(() => agree(expecting(rowsOf(first)), rowsOf(second), new Set())).toThrow(`ignore: [${path}]`);
});

test('a serial column and a timestamp in any format are ignored unasked', () => {
  expect(agree(expecting(rowsOf('1|tea\n2|jam')), rowsOf('3|tea\n4|jam'), new Set()).ignored).toEqual(['state.1']);
  const sale = (second: number) => ({ item: 'tea', soldAt: [2027, 1, 2, 10, 0, second] });
  expect(ignoredBetween(sale(1), sale(2))).toEqual(['value.soldAt']);
});

test('an ID from the input is not generated, even if it varies', () => {
  const sale = (customerId: string) => [record('a', { item: 'tea', customerId })];
  const first = sale('123e4567-e89b-12d3-a456-426614174000');
  const second = sale('223e4567-e89b-12d3-a456-426614174000');
  const expected = expecting(first, { inputValues: valuesIn([...first, ...second]) });
  expect(() => agree(expected, second, new Set())).toThrow('ignore: [value.customerId in t = *]');
});

test('ignoring the path of one endpoint does not hide a call to another', () => {
  const request = (path: string) => [call(`POST /intents/${path}`)];
  const ignored = ['api.path in POST /intents/*/capture', 'api.path in POST /intents/*/cancel'];
  expect(() => agree(expecting(request('1/capture')), request('2/capture'), new Set())).toThrow(`[${ignored[0]}]`);

  const expected = agree(expecting(request('1/capture'), { ignored }), request('2/capture'), new Set());
  expect(compare(expected, request('3/capture')).missing).toEqual([]);
  expect(compare(expected, request('3/cancel')).missing).toHaveLength(1);
});
