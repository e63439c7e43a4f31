import { expect, test } from 'vitest';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { agree } from '../../src/chaos/reference/agreement.ts';
import { variesInOrder } from '../../src/chaos/report/summary.ts';
import { expecting, inTopic, record, verdict } from './items.ts';

const SCANS = inTopic('orders', record('p1', 'sent'), record('p1', 'delivered'), record('p2', 'sent'));
const EXCUSE = expect.stringMatching(/^the order of the rows in state/);

const history = (...statuses: string[]) => ({ history: statuses.map((status) => ({ status })) });
const scans = (...lines: string[]) => lines.map((line) => ({ parcel: line.slice(0, 2), status: line.slice(3) }));
const rowsIn = (state: unknown): Item[] =>
  rowsOf(typeof state === 'string' ? state : JSON.stringify(state), '(state)', SCANS);

function judged(references: unknown[], found: unknown, input = SCANS, facts = {}, flags = {}) {
  const [first, second = first] = references.map(rowsIn);
  return verdict([agree(expecting(first!), second!, new Set())], [...input, ...rowsIn(found)], facts, flags);
}

test.each<[string, (...statuses: string[]) => unknown]>([
  ['a named list', history],
  ['a bare list', (...statuses) => history(...statuses).history],
  ['a list of all keys', (...statuses) => scans('p2 sent', ...statuses.map((status) => `p1 ${status}`))],
])("in %s, one key's rows must keep their order", (_, print) => {
  const reference = [print('sent', 'delivered')];
  expect(judged(reference, print('sent', 'delivered'))).toMatchObject({ status: 'passed', excuses: [] });
  expect(judged(reference, print('delivered', 'sent'))).toMatchObject({
    status: 'failed',
    summary: 'the rows of 1 key out of order',
    advice: expect.stringContaining('let state sort it'),
  });
  expect(judged(reference, print('sent', 'delivered', 'sent')).problem).toBe('repeated');
});

test('the rows of different keys may have any order, which is disclosed', () => {
  const result = judged([scans('p1 sent', 'p1 delivered', 'p2 sent')], scans('p1 sent', 'p2 sent', 'p1 delivered'));
  expect(result).toMatchObject({ status: 'passed', excuses: [EXCUSE] });
});

test('lines may have any order, which is disclosed', () => {
  const result = judged(['p1|sent\np1|delivered'], 'p1|delivered\np1|sent');
  expect(result).toMatchObject({ status: 'passed', excuses: [EXCUSE] });
});

test('an order that varies without faults is not tested', () => {
  const references = [history('sent', 'delivered'), history('delivered', 'sent')];
  expect(judged(references, history('delivered', 'sent')).status).toBe('passed');

  const [first, second] = references.map(rowsIn);
  expect([first!, second!].map((other) => variesInOrder(agree(expecting(first!), other, new Set())))).toEqual([
    false,
    true,
  ]);
});

test("keys that interleave differently without faults do not excuse one key's order", () => {
  const references = [scans('p1 sent', 'p1 delivered', 'p2 sent'), scans('p2 sent', 'p1 sent', 'p1 delivered')];
  expect(judged(references, scans('p2 sent', 'p1 delivered', 'p1 sent')).status).toBe('failed');
});

test.each<[string, object[], Item[]]>([
  [
    'have IDs of their own',
    [
      { id: 'x', status: 'sent' },
      { id: 'y', status: 'delivered' },
    ],
    SCANS,
  ],
  [
    'stem from one record',
    [
      { via: 'mail', status: 'delivered' },
      { via: 'sms', status: 'delivered' },
    ],
    SCANS,
  ],
  [
    'stem from records without a key',
    history('sent', 'delivered').history,
    SCANS.map((each) => ({ ...each, key: null })),
  ],
  ['stem from requests', history('sent', 'delivered').history, []],
])('the order of rows that %s is a question', (_, rows, input) => {
  expect(judged([rows], rows.toReversed(), input).question).toMatch(/\naccept: \[interleaved in state]$/);
  expect(judged([rows], rows.toReversed(), input, {}, { accept: ['interleaved in state'] }).status).toBe('passed');
});

test('that answer does not accept a reordered history', () => {
  const flags = { accept: ['interleaved in state'] };
  expect(judged([history('sent', 'delivered')], history('delivered', 'sent'), SCANS, {}, flags).status).toBe('failed');
});

test('rows with different IDs and no input key may have any order', () => {
  expect(judged([[{ id: 1 }, { id: 2 }]], [{ id: 2 }, { id: 1 }], []).status).toBe('passed');
});

test('a row that a paused instance appends late is a warning', () => {
  const facts = { traits: new Set(['two-instances']) };
  expect(judged([history('sent', 'delivered')], history('delivered', 'sent'), SCANS, facts).status).toBe('warning');
});

test('the loss of one of two equal rows is no reordering', () => {
  const result = judged([history('sent', 'delivered', 'sent')], history('delivered', 'sent'));
  expect(result).toMatchObject({ summary: '1 row lost', reorderings: [] });
});
