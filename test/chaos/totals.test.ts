import { describe, expect, test } from 'vitest';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import type { Evidence } from '../../src/chaos/verdict/evidence.ts';
import { expecting, inTopic, record, verdict } from './items.ts';
import { called, commit, fetch, history } from './timelines.ts';

const payments = (...amounts: number[]) => inTopic('orders', ...amounts.map((cents) => record('ada', { cents })));
const having = (...traits: Trait[]) => ({ traits: new Set(traits) });
/** The last of three records is delivered again. */
const CRASH = history(fetch(0, 2), commit(2), 'restarted', 'redelivery', fetch(2), commit(3));
const LOST_RESPONSE = history(fetch(0, 2), called('response lost'), 'call-unconfirmed', commit(3));

function judged(amounts: number[], versions: string[], found: string, facts: Partial<Evidence>) {
  const superseded = versions.slice(0, -1).flatMap((version) => rowsOf(version));
  const reference = expecting(rowsOf(versions.at(-1)!), { superseded });
  return verdict([reference], [...payments(...amounts), ...rowsOf(found)], facts);
}

test.each([
  ['is too low after a lost response', ['ada|700'], 'ada|600', LOST_RESPONSE, /skip the rest/],
  ['is too high after a lost response', ['ada|700'], 'ada|800', LOST_RESPONSE, /retried although it was applied/],
  ['counts down, and is too high', ['ada|1000', 'ada|300'], 'ada|400', LOST_RESPONSE, /skip the rest/],
  ['counts records, and is too high', ['ada|3'], 'ada|4', CRASH, /processing them twice/],
  ['has a redelivered amount twice', ['ada|700'], 'ada|1100', CRASH, /processing them twice/],
  ['lacks a redelivered amount', ['ada|700'], 'ada|300', CRASH, /marked as done before/],
  ['equals an earlier version', ['ada|300', 'ada|700'], 'ada|300', CRASH, /marked as done before/],
  ['lacks a committed amount', ['ada|700'], 'ada|500', CRASH, /^A total lacks the effect/],
  ['is the only column', ['700'], '800', {}, /^A write takes effect twice/],
  ['is not the sum of its input', ['ada|55'], 'ada|66', LOST_RESPONSE, /shows no cause/],
])('a total that %s gets the matching cause, and no advice to ignore it', (_, versions, found, facts, cause) => {
  expect(judged([100, 200, 400], versions, found, facts)).toMatchObject({
    status: 'failed',
    likelyMistake: expect.stringMatching(cause),
    advice: null,
  });
});

test('no cause is named if a skipped withdrawal would look like a doubled deposit', () => {
  const { likelyMistake } = judged([100, -100, 400], ['ada|400'], 'ada|500', LOST_RESPONSE);
  expect(likelyMistake).toMatch(/shows no cause/);
});

test.each([
  [['ada|10', 'ada|8'], /^A total lacks the effect/],
  [['ada|10', 'ada|12'], /shows no cause/],
])(
  'a total of driven requests with the earlier versions %j is explained only if it moves one way',
  (earlier, cause) => {
    const total = { ...rowsOf('ada|5')[0]!, request: 3, contributors: [1, 2, 3] };
    const reference = expecting([total], { superseded: rowsOf(earlier.join('\n')) });
    const requests = new Map([1, 2, 3].map((request) => [request, { isAcknowledged: true, attempts: 1 }]));
    expect(verdict([reference], rowsOf('ada|7'), { requests, ...CRASH }).likelyMistake).toMatch(cause);
  },
);

describe('the form of the state', () => {
  type Totals = Record<string, number>;
  const input = inTopic(
    'orders',
    ...[100, 200, 400].map((cents) => record('ada', { cents })),
    record('bob', { cents: 50 }),
  );
  const forms: Record<string, (totals: Totals) => unknown> = {
    'a map': (totals) => totals,
    'a map of strings': (totals) => Object.fromEntries(Object.entries(totals).map(([name, sum]) => [name, `${sum}`])),
    'a map in an object': (totals) => ({ totals }),
    'a map of objects': (totals) => Object.fromEntries(Object.entries(totals).map(([name, sum]) => [name, { sum }])),
    'a list of objects': (totals) => Object.entries(totals).map(([name, sum]) => ({ name, sum })),
    'a list of lists': Object.entries,
  };

  function resultWith(print: (totals: Totals) => string, found: Totals, facts: Partial<Evidence>) {
    const rows = (totals: Totals) => rowsOf(print(totals), '(state)', input);
    const reference = expecting(rows({ ada: 700, bob: 50 }), { superseded: rows({ ada: 300 }) });
    const { status, problem, likelyMistake } = verdict([reference], [...input, ...rows(found)], facts);
    return { status, problem, likelyMistake };
  }

  test.each<[Totals, Partial<Evidence>, string, RegExp]>([
    [{ ada: 1100, bob: 50 }, CRASH, 'changed', /processing them twice/],
    [{ ada: 300, bob: 50 }, CRASH, 'lost', /marked as done before/],
    [{ ada: 500, bob: 50 }, CRASH, 'changed', /^A total lacks the effect/],
    [{ ada: 700 }, history('dependency-down', fetch(0, 3), commit(4)), 'lost', /dependency is unreachable/],
    [{ ada: 300, bob: 50 }, having('two-instances'), 'reordered', /paused instance/],
  ])('changes neither the verdict nor the cause for %j (%#)', (found, facts, problem, cause) => {
    const ofColumns = resultWith((totals) => Object.entries(totals).join('\n'), found, facts);
    expect(ofColumns).toMatchObject({ problem, likelyMistake: expect.stringMatching(cause) });
    for (const [name, form] of Object.entries(forms)) {
      expect(
        resultWith((totals) => JSON.stringify(form(totals)), found, facts),
        name,
      ).toEqual(ofColumns);
    }
  });

  test('a field next to the entries of a map can be ignored without ignoring the totals', () => {
    const rows = (ada: number, lastMs: number) => rowsOf(JSON.stringify({ ada, lastMs }), '(state)', input);
    const reference = expecting(rows(700, 13), { ignored: ['state.lastMs'] });
    expect(verdict([reference], [...input, ...rows(700, 21)], CRASH).status).toBe('passed');
    expect(verdict([reference], [...input, ...rows(1100, 21)], CRASH).status).toBe('failed');
  });

  test('a key may have an ID among its parts', () => {
    expect(rowsOf('{"user:ada:total":700,"user:bob:total":50}', '(state)', input)).toHaveLength(2);
  });

  test('the records are read once, however many objects a document has', () => {
    let reads = 0;
    const counted = new Proxy(input, {
      get: (target, name) => {
        if (name === '0') reads++;
        return Reflect.get(target, name);
      },
    });
    rowsOf('{"a":{"status":"paid"},"b":{"status":"paid"}}', '(state)', counted);
    expect(reads).toBe(1);
  });

  test.each(['{"account":1,"cents":100}', '{"id":1,"shares":{"ada":2}}'])('%s is one row, and not a map', (row) => {
    expect(rowsOf(row, '(state)', input).map(({ value }) => value)).toEqual([row]);
  });
});

describe('a total in a topic', () => {
  const totals = (...values: number[]) => inTopic('totals', ...values.map((value) => record('ada', `${value}`)));
  const leaving = (values: number[], facts: Partial<Evidence>) =>
    verdict([expecting(totals(450, 1249), { isTable: true })], [...payments(450, 799), ...totals(...values)], facts);
  const paused = (...traits: Trait[]) => ({
    ...having('two-instances', 'transactions', 'write-refused', ...traits),
    transactionalTopics: new Set(['totals']),
  });

  test('fails after a pause if it has a value that the reference never had, even outside a transaction', () => {
    for (const facts of [paused(), having('two-instances')]) {
      expect(leaving([450, 799], facts)).toMatchObject({ status: 'failed', question: null, advice: null });
    }
  });

  test.each([[[450]], [[450, 1249, 450]]])('fails as %j after a pause if it is transactional', (values) => {
    expect(leaving(values, paused())).toMatchObject({ status: 'failed', question: null, advice: null });
    expect(leaving(values, { ...paused(), transactionalTopics: new Set(['other']) }).status).not.toBe('failed');
  });

  test.each([
    [[450, 799], paused(), /^A total lacks the effect/],
    [[450, 1249, 450], paused('no-generation'), /group metadata/],
    [[450, 799], paused('streams'), /state store, not in a field.*changelog/],
    [
      [450, 799],
      { ...CRASH, ...having(...CRASH.traits, 'streams', 'state-store') },
      /changelog.*processing\.guarantee/,
    ],
    [[450, 1699], { ...CRASH, ...having(...CRASH.traits, 'streams', 'state-store') }, /twice.*processing\.guarantee/],
    [[450, 1249, 450], having('streams', 'two-instances'), /old instance.*processing\.guarantee/],
  ])('gets advice that fits the application for %j (%#)', (values, facts, cause) => {
    expect(leaving(values, facts).likelyMistake).toMatch(cause);
  });
});
