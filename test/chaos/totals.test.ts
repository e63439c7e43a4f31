import { expect, test } from 'vitest';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import type { Evidence } from '../../src/chaos/verdict/evidence.ts';
import { expecting, inTopic, record, verdict } from './items.ts';

const payments = (...amounts: number[]) => inTopic('orders', ...amounts.map((cents) => record('ada', { cents })));
const having = (...traits: Trait[]) => ({ traits: new Set(traits) });
const offsets = (offset: number) => new Map([['orders-0', offset]]);
/** The last of three records is delivered again. */
const CRASH = { crash: { fetched: offsets(3), committed: offsets(2), resumed: offsets(2) } };
const LOST_RESPONSE = having('call-unconfirmed');

function judged(amounts: number[], versions: string[], found: string, facts: Partial<Evidence>) {
  const superseded = versions.slice(0, -1).flatMap((version) => rowsOf(version));
  const reference = expecting(rowsOf(versions.at(-1)!), { superseded });
  return verdict([reference], [...payments(...amounts), ...rowsOf(found)], facts);
}

test.each([
  ['is too low after a lost response', ['ada|700'], 'ada|600', LOST_RESPONSE, /marked as done before/],
  ['is too high after a lost response', ['ada|700'], 'ada|800', LOST_RESPONSE, /retried although it was applied/],
  ['counts down, and is too high', ['ada|1000', 'ada|300'], 'ada|400', LOST_RESPONSE, /marked as done before/],
  ['counts records, and is too high', ['ada|3'], 'ada|4', CRASH, /processing them twice/],
  ['has a redelivered amount twice', ['ada|700'], 'ada|1100', CRASH, /processing them twice/],
  ['lacks a redelivered amount', ['ada|700'], 'ada|300', CRASH, /marked as done before/],
  ['equals an earlier version', ['ada|300', 'ada|700'], 'ada|300', CRASH, /marked as done before/],
  ['lacks a committed amount', ['ada|700'], 'ada|500', CRASH, /^A total lacks the effect/],
  ['is the only column', ['700'], '800', {}, /^A total includes the effect of some input twice/],
  ['is not the sum of its input', ['ada|55'], 'ada|66', LOST_RESPONSE, /do not show the cause/],
])('a total that %s gets the matching cause, and no advice to ignore it', (_, versions, found, facts, cause) => {
  expect(judged([100, 200, 400], versions, found, facts)).toMatchObject({
    status: 'failed',
    likelyMistake: expect.stringMatching(cause),
    advice: null,
  });
});

test('no cause is named if a skipped withdrawal would look like a doubled deposit', () => {
  const { likelyMistake } = judged([100, -100, 400], ['ada|400'], 'ada|500', LOST_RESPONSE);
  expect(likelyMistake).toMatch(/do not show the cause/);
});

test.each([
  [['ada|10', 'ada|8'], /^A total lacks the effect/],
  [['ada|10', 'ada|12'], /do not show the cause/],
])(
  'a total of driven requests with the earlier versions %j is explained only if it moves one way',
  (earlier, cause) => {
    const total = { ...rowsOf('ada|5')[0]!, request: 3, contributors: [1, 2, 3] };
    const reference = expecting([total], { superseded: rowsOf(earlier.join('\n')) });
    const requests = new Map([1, 2, 3].map((request) => [request, { isAcknowledged: true, attempts: 1 }]));
    expect(verdict([reference], rowsOf('ada|7'), { requests, ...CRASH }).likelyMistake).toMatch(cause);
  },
);
