import { describe, expect, test } from 'vitest';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { summarize, whyUndecided } from '../../src/chaos/report/summary.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import { call, expecting, inTopic, record, verdict } from './items.ts';
import { fetch, history } from './timelines.ts';

const orders = inTopic('orders', record('ada', { item: 'tea' }), record('bob', { item: 'jam' }));
const invoices = inTopic('invoices', record('ada', 'invoice for tea'), record('bob', 'invoice for jam'));
const withoutAda = [...orders, ...invoices.slice(1)];
const rows = rowsOf('ada|tea\nbob|jam');
const billing = [expecting(invoices)];
const having = (...traits: Trait[]) => ({ traits: new Set(traits) });
const CRASH = history(fetch(0, 1), 'restarted', fetch(0, 1));

const failed = (problem: string) => ({ status: 'failed', problem });
const warned = (problem: string) => ({ status: 'warning', problem });
const PASSED = { status: 'passed' };

describe('a missing record', () => {
  test.each([
    ['its input', record('ada', { item: 'tea' })],
    ['its input in an envelope', record(null, { error: 'failed', order: '{"item":"tea"}' })],
    ['its input in base64', record(null, { payload: btoa('{"item":"tea"}') })],
    ['the record itself', record('ada', 'invoice for tea')],
  ])('is excused if a dead-letter topic holds %s, and undecided if another topic does', (_, letter) => {
    const excused = { ...PASSED, notes: ['1 record dead-lettered'], excuses: [expect.stringContaining('must replay')] };
    const items = [...withoutAda, ...inTopic('failed', letter)];
    expect(whyUndecided([verdict(billing, items)])).toMatch(/\ndead-letters: \[failed]$/);
    expect(verdict(billing, items, { deadLetterOutputs: ['failed'] })).toMatchObject(excused);
    expect(verdict(billing, [...withoutAda, ...inTopic('orders.DLT', letter)])).toMatchObject(excused);
  });

  test("is excused by a queue's dead letter, which the broker has written", () => {
    const items = [...withoutAda, ...inTopic('dlq.orders', orders[0]!)];
    const evidence = { writtenTopics: new Set(['invoices', 'dlq.orders']) };
    expect(verdict(billing, items, evidence)).toMatchObject({ ...PASSED, notes: ['1 record dead-lettered'] });
  });

  test.each(['audit', 'payment-deadlines', 'orders.dlq'])('is lost if %s gets a copy even without faults', (topic) => {
    const copies = inTopic(topic, ...orders);
    const baseline = new Map([[topic, copies]]);
    expect(verdict(billing, [...withoutAda, ...copies], { baseline })).toMatchObject(failed('lost'));
  });

  test('is undecided if a dead letter holds an edited record, and lost if it holds another one', () => {
    const withLetter = (item: string) => verdict(billing, [...withoutAda, ...inTopic('dlq', record(null, { item }))]);
    expect([withLetter('TEA').status, withLetter('jam').status]).toEqual(['undecided', 'failed']);
  });

  test('is not excused by the dead letter of an equal record', () => {
    const twice = [expecting([...invoices, { ...invoices[0]! }])];
    expect(verdict(twice, [...withoutAda, ...inTopic('orders.dlq', orders[0]!)]).status).toBe('undecided');
  });

  test('is lost if a failure event takes its place after a bad record', () => {
    const items = [...withoutAda, ...inTopic('invoices', record('ada', { status: 'rejected' }))];
    expect(verdict(billing, items, having('bad-record'))).toMatchObject(failed('lost'));
  });

  test.each([
    ['a log line about it', record('ada', 'could not send the invoice for tea')],
    ['another input', record('bob', { item: 'jam' })],
  ])('is lost if another topic holds only %s', (_, letter) => {
    expect(verdict(billing, [...withoutAda, ...inTopic('app-logs', letter)])).toMatchObject(failed('lost'));
  });

  test('is lost if the application has taken it out of its retry topic again', () => {
    const readTopics = new Set(['orders', 'retries']);
    expect(verdict(billing, [...withoutAda, ...inTopic('retries', orders[0]!)], { readTopics })).toMatchObject(
      failed('lost'),
    );
  });

  test('is undecided while the application runs on input that Samsa cannot see', () => {
    const result = verdict(billing, invoices.slice(1), { mayStillSend: true });
    expect(whyUndecided([result])).toMatch(/^1 record not sent within 20 s.*\ntimeout: /s);
    expect(verdict(billing, invoices.slice(1))).toMatchObject(failed('lost'));
  });
});

test('no output overrules another', () => {
  const both = [...billing, expecting(rows)];
  expect(verdict(both, [...withoutAda, ...rows], { isCheckPassed: true })).toMatchObject(failed('lost'));
  expect(verdict(both, [...invoices, rows[0]!])).toMatchObject({ ...failed('lost'), summary: '1 row lost' });
  const deadLettered = [...withoutAda, ...inTopic('orders-dlq', orders[0]!)];
  expect(verdict(billing, deadLettered, { isCheckPassed: false })).toMatchObject(failed('check-failed'));
});

test('a repeated row is a warning, a duplicate record is accepted, and both fail with --exactly-once', () => {
  expect(verdict([expecting(rows)], [...rows, ...rows])).toMatchObject(warned('repeated'));
  expect(verdict([expecting(rows)], [...rows, ...rows], {}, { exactlyOnce: true })).toMatchObject(failed('repeated'));
  expect(verdict(billing, [...invoices, ...invoices], {}, { strict: true })).toMatchObject(PASSED);
  expect(verdict(billing, [...invoices, ...invoices], {}, { exactlyOnce: true })).toMatchObject(failed('duplicated'));
});

test('a changed record names its changed fields, but not the ignored ones', () => {
  const reference = expecting([record('tea', { left: 9, at: 1 })], { ignored: ['value.at'] });
  expect(verdict([reference], [record('tea', { left: 8, at: 2 })]).summary).toBe('1 record changed in value.left');
});

test('a stall fails although the output is complete, and at a bad record it is a warning', () => {
  expect(verdict(billing, invoices, { stall: 'no progress' })).toMatchObject(failed('stuck'));
  const blocked = { stall: 'no progress', isUnfinished: true, ...having('bad-record') };
  expect(verdict(billing, withoutAda, blocked)).toMatchObject(warned('bad-record'));
  expect(verdict(billing, withoutAda, blocked, { strict: true })).toMatchObject(failed('bad-record'));
  expect(verdict(billing, withoutAda, having('bad-record'))).toMatchObject(failed('lost'));
  const passedOn = [...invoices, ...inTopic('invoices', record('ad9', 'invoice for null'))];
  expect(verdict(billing, passedOn, having('bad-record'))).toMatchObject({
    ...warned('bad-record'),
    summary: expect.stringContaining('ad9 = invoice for null'),
  });
});

test.each([
  ['lost', 'passed'],
  ['lost:kill', 'passed'],
  ['lost:pause', 'failed'],
  ['stuck', 'failed'],
  ['lost in invoices', 'passed'],
  ['lost:kill in invoices', 'passed'],
  ['lost:pause in invoices', 'failed'],
  ['lost in audit', 'failed'],
])('with --accept %s, a loss after a kill has %s', (accepted, status) => {
  expect(verdict(billing, withoutAda, {}, { accept: [accepted] })).toMatchObject({ status, summary: '1 record lost' });
});

describe('created after shipped', () => {
  const updates = [record('ada', 'created'), record('ada', 'shipped')];
  const items = [...inTopic('orders', ...updates), ...updates.toReversed()];
  const table = [expecting(updates, { isTable: true })];

  test('fails on a compacted topic, and is a warning on another', () => {
    expect(verdict(table, items)).toMatchObject(failed('stale'));
    expect(verdict([expecting(updates)], items)).toMatchObject(warned('reordered'));
  });

  test('is a warning if a paused instance wrote it', () => {
    expect(verdict(table, items, having('two-instances'))).toMatchObject(warned('reordered'));
  });

  test('is correct if the inputs came from different partitions', () => {
    const inputs = inTopic('orders', ...updates.map((each, partition) => ({ ...each, partition })));
    expect(verdict(table, [...inputs, ...updates.toReversed()])).toMatchObject(PASSED);
  });
});

describe('a request', () => {
  const numbered = (items: Item[], options = {}) =>
    expecting(
      items.map((item, index) => ({ ...item, request: index + 1 })),
      options,
    );
  const api = [numbered(invoices)];
  const first = (isAcknowledged: boolean, attempts = 1) => ({
    requests: new Map([
      [1, { isAcknowledged, attempts }],
      [2, { isAcknowledged: true, attempts: 1 }],
    ]),
  });

  test('must have its effect only if it was acknowledged', () => {
    expect(verdict(api, invoices.slice(1), first(true))).toMatchObject(failed('lost'));
    expect(verdict(api, invoices.slice(1), first(false))).toMatchObject(PASSED);
    expect(verdict(api, invoices, first(false))).toMatchObject(PASSED);
  });

  test('that failed does not excuse another', () => {
    expect(verdict(api, invoices.slice(0, 1), first(false))).toMatchObject({
      ...failed('lost'),
      missing: [{ request: 2 }],
    });
  });

  test('may have its effect twice only if it was sent twice', () => {
    expect(verdict([numbered(rows)], [rows[0]!, ...rows], first(true, 2))).toMatchObject(PASSED);
    expect(verdict([numbered(rows)], [rows[0]!, ...rows], first(true))).toMatchObject(warned('repeated'));
  });

  test('that failed between its two writes is a warning', () => {
    expect(verdict([...api, numbered(rows)], [...rows, invoices[1]!], first(false))).toMatchObject({
      ...warned('partial'),
      summary: expect.stringContaining('row: ada|tea (request 1), but no invoices: ada'),
    });
  });

  test('that failed excuses a total, but no other row', () => {
    const total = { ...rowsOf('sold|2')[0]!, request: 2, contributors: [1, 2] };
    const reference = [...api, expecting([...numbered(rows).items, total])];
    const leaving = (state: string) => verdict(reference, [...rowsOf(state), invoices[1]!], first(false));
    expect(leaving('bob|jam\nsold|1')).toMatchObject(PASSED);
    expect(leaving('bob|jam\nsold|1').excuses.join()).toContain('sold|2');
    expect(leaving('ada|tea\nbob|jam\nsold|2')).toMatchObject(warned('partial'));
    expect(leaving('sold|1')).toMatchObject(failed('lost'));
  });

  test('that failed may shift a counter, but not reset it', () => {
    const counted = (...numbers: number[]) =>
      numbers.map((n, index) => record(`${index}`, { invoice: `INV-2027-${n}` }));
    const requests = new Map(
      [1, 2, 3].map((number) => [number, { isAcknowledged: true, attempts: number === 2 ? 2 : 1 }]),
    );
    const reference = [numbered(counted(1, 2, 3), { dependent: ['value.invoice'] })];
    expect(verdict(reference, counted(1, 3, 4), { requests })).toMatchObject(PASSED);
    expect(verdict(reference, counted(1, 2, 1), { requests }).status).toBe('undecided');
  });

  test('that failed leaves a total undecided', () => {
    const total = [expecting([{ ...rowsOf('sold|2')[0]!, request: 2, contributors: [1, 2] }])];
    expect(verdict(total, rowsOf('sold|1'), first(false)).status).toBe('skipped');
    expect(verdict(total, rowsOf('sold|1'), first(true))).toMatchObject(failed('changed'));
  });
});

test('a relay that loses the event of an acknowledged request is not told to use an outbox', () => {
  const reference = [expecting([{ ...rows[0]!, request: 1 }]), expecting([{ ...invoices[0]!, request: 1 }])];
  const requests = new Map([[1, { isAcknowledged: true, attempts: 1 }]]);

  expect(verdict(reference, [rows[0]!], { requests, ...CRASH }).likelyMistake).toMatch(/relay must mark a row/);
});

test('a longer timeout is advised next to the cause if it could change the verdict', () => {
  const adviceWith = (items: Item[], facts: object = CRASH) =>
    verdict([...billing, expecting(rows)], items, facts, { state: ['cat'] }).likelyMistake;

  expect(adviceWith([...withoutAda, ...rows])).toContain('more than 20 s of silence, raise --timeout');
  expect(adviceWith([...invoices, ...rows, ...rowsOf('outbox|ada|leased')])).toContain('raise --timeout');
  expect(adviceWith([...invoices, ...rows], { stall: 'it made no progress' })).toContain('raise --timeout');
  // Without a database, a restarted application has nowhere to find the missing record.
  expect(verdict(billing, withoutAda, CRASH).likelyMistake).not.toContain('--timeout');
});

test('runs that were mostly skipped are not a pass', () => {
  const passed = verdict(billing, invoices);
  const skipped = { ...passed, status: 'skipped' } as const;
  expect(whyUndecided([passed, ...Array(21).fill(skipped)])).toMatch(/^21 of 22 runs had to be skipped/);
  expect(whyUndecided([passed, passed, skipped])).toBeUndefined();
});

test('the summary has the worst result for each property', () => {
  const summary = summarize([verdict(billing, invoices), verdict(billing, withoutAda)]);
  expect(summary.map(({ property, status, summary }) => `${property}: ${status}, ${summary}`)).toEqual([
    'nothing is lost: failed, output was lost in 1 run: kill [lost]',
    'no value changes: held, 2 runs',
    'no record is duplicated: held, 2 runs',
    'order per key is kept: not-tested, no key has two records',
    'it recovers without help: held, 2 runs',
  ]);
});

test('a property that one run leaves undecided has not held', () => {
  const blocked = verdict(billing, withoutAda, { stall: 'no progress', isUnfinished: true, ...having('bad-record') });
  expect(
    summarize([verdict(billing, invoices), blocked]).filter(({ property }) => property === 'nothing is lost'),
  ).toMatchObject([
    { status: 'undecided', summary: 'the application did not finish in kill:after-fetch:1; held in 1 run' },
  ]);
});

test('a total that counts a bad record is a question, which the printed line decides', () => {
  const judged = (flags = {}) => verdict([expecting(rowsOf('seen|2'))], rowsOf('seen|3'), having('bad-record'), flags);
  expect(judged()).toMatchObject({
    status: 'undecided',
    question: expect.stringMatching(/\naccept: \[shifted-total in state]$/),
  });
  expect(judged({ accept: ['shifted-total in state'] })).toMatchObject(PASSED);
  expect(judged({ accept: ['changed:kill'] })).toMatchObject(PASSED);
});

describe('a row with an earlier value', () => {
  const updates = inTopic('orders', record('ada', 'created'), record('ada', 'shipped'));
  const leaving = (state: string, trait: Trait) =>
    verdict([expecting(rowsOf('ada|shipped'))], [...updates, ...rowsOf(state)], history(trait, fetch(0, 1)));

  test('is a lost update after an outage', () => {
    const { summary, likelyMistake } = leaving('ada|created', 'dependency-down');
    expect(`${summary}. ${likelyMistake}`).toMatch(/^1 update lost\. .*dependency/);
  });

  test('is a warning if a paused instance wrote it, unlike any other value', () => {
    expect(leaving('ada|created', 'two-instances')).toMatchObject(warned('reordered'));
    expect(leaving('ada|void', 'two-instances')).toMatchObject(failed('changed'));
    expect(leaving('commit failed', 'two-instances')).toMatchObject(failed('lost'));
  });

  test('is a question in a table too, but never in a topic of events', () => {
    const totals = (...values: number[]) => inTopic('totals', ...values.map((total) => record('tea', { total })));
    const statusIn = (isTable: boolean) => {
      const reference = [expecting(totals(10), { isTable, interim: totals(5, 10) })];
      return verdict(reference, totals(5), having('two-instances')).status;
    };
    expect([statusIn(true), statusIn(false)]).toEqual(['undecided', 'failed']);
  });

  test('is a question only if a run without faults has had that value', () => {
    const reference = [expecting(rowsOf('tea|10'), { interim: rowsOf('tea|5\ntea|12') })];
    const statusWith = (state: string) => verdict(reference, rowsOf(state), having('two-instances')).status;
    expect([statusWith('tea|5'), statusWith('tea|3')]).toEqual(['undecided', 'failed']);
  });
});

test('input that arrives twice causes at most a warning, unless something is lost', () => {
  const twice = having('duplicate-input');
  const exactlyOnce = true;
  expect(verdict([expecting(rows)], [...rows, rows[0]!], twice, { exactlyOnce })).toMatchObject(
    warned('duplicate-input'),
  );
  expect(verdict(billing, [...invoices, invoices[0]!], twice)).toMatchObject(PASSED);
  expect(verdict(billing, withoutAda, twice)).toMatchObject(failed('lost'));
});

test.each([
  ['ab', 'abab', PASSED],
  ['ab', 'ba', failed('stale')],
  ['ab', 'aba', failed('stale')],
  ['a-', 'a-a', failed('stale')],
  ['aba', 'ab', failed('lost')],
  ['ab', 'b', { question: expect.stringContaining('accept: [skipped-update in PUT /status]') }],
])('if a path should get the PUTs and DELETEs %s, then %s is judged as %j', (wanted, sent, result) => {
  const calls = (values: string) =>
    [...values].map((value) => (value === '-' ? call('DELETE /status') : call('PUT /status', { value })));
  expect(verdict([expecting(calls(wanted))], calls(sent), {}, { exactlyOnce: true })).toMatchObject(result);
});

test("an element that a path's last PUT lacks is lost, because no later call replaces it", () => {
  const body = (...values: string[]) => values.map((value) => ({ ...call('PUT /file', { value }), update: 0 }));
  expect(verdict([expecting(body('a', 'b'))], body('b'), {})).toMatchObject(failed('lost'));
});
