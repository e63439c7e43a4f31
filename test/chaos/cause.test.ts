import { describe, expect, test } from 'vitest';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import type { Entry } from '../../src/chaos/run/history.ts';
import { CAUSES } from '../../src/chaos/verdict/causes.ts';
import { causesDoc } from './causes-doc.ts';
import { call, expecting, inTopic, record, verdict } from './items.ts';
import {
  acknowledged,
  called,
  commit,
  DROPPED,
  endTransaction,
  fetch,
  history,
  REFUSED,
  type Step,
  WRITTEN,
} from './timelines.ts';

const orders = inTopic('orders', record('ada', { item: 'tea' }), record('bob', { item: 'jam' }));
const invoices = inTopic('invoices', record('ada', 'invoice for tea'), record('bob', 'invoice for jam'));
const billing = [expecting(invoices)];
const withoutAda = [...orders, invoices[1]!];
const ADA = call('POST /charges', { customer: 'ada' });
const BOB = call('POST /charges', { customer: 'bob' });
const BOTH = fetch(0, 1);
const FAILED = called('HTTP 500', ADA);

type Cause = keyof typeof CAUSES | 'unknown';

function nameOf({ likelyMistake }: { likelyMistake: string | null }): string | undefined {
  if (likelyMistake?.startsWith('The history shows no cause.')) return 'unknown';
  return Object.entries(CAUSES).find(([, { text }]) => likelyMistake?.startsWith(text))?.[0];
}

test('docs/reference/chaos-causes.md matches the table (regenerate with vitest -u)', async () => {
  await expect(causesDoc()).toMatchFileSnapshot('../../docs/reference/chaos-causes.md');
});

test.each<[Cause, string, Step[]]>([
  ['earlyCommit', 'a commit and a crash', [BOTH, commit(1), 'restarted', fetch(1)]],
  ['earlyCommit', 'a commit, a failed call and an exit', [BOTH, commit(1), FAILED, 'exited', 'restarted']],
  ['swallowedSendError', 'a commit and a refused write', [BOTH, commit(1), REFUSED]],
  ['earlyCommit', 'a commit before SIGTERM', [BOTH, commit(1), 'terminated', 'exited', DROPPED, 'restarted']],
  ['earlyCommit', 'a commit while a call hangs', [BOTH, called('hangs', ADA), commit(2), 'restarted']],
  ['earlyCommit', 'a backlog, a commit and a crash', ['backlog', BOTH, commit(1), 'exited', 'restarted']],
  ['earlyCommit', 'a transaction and a crash', [BOTH, commit(1, 'TxnOffsetCommit'), endTransaction(true), 'restarted']],

  ['commitOnExit', 'a failed call, a commit and an exit', [BOTH, FAILED, commit(1), 'exited', 'restarted']],
  ['commitOnExit', 'a refused write, a commit and an exit', [BOTH, REFUSED, commit(1), 'exited', 'restarted']],
  ['commitOnExit', 'more work before the exit', [BOTH, REFUSED, commit(1), REFUSED, 'exited', 'restarted']],
  ['commitOnExit', 'an outage, a commit and an exit', ['dependency-down', BOTH, commit(1), 'exited', 'restarted']],

  ['lateRetry', 'a retry after the commit', [BOTH, FAILED, commit(1), called(200, ADA)]],
  ['lateRetry', 'a call after an outage', ['dependency-down', BOTH, commit(1), 'outage-over', called(200, ADA)]],
  ['swallowedCallError', 'a failed call and no retry', [BOTH, FAILED, commit(1), called(200, BOB), commit(2)]],
  ['swallowedCallError', 'a failed call and a redelivery of another record', [BOTH, FAILED, fetch(1), commit(2)]],
  ['unknown', 'a retry before the commit', [BOTH, FAILED, called(200, ADA), commit(1)]],
  ['unknown', 'a failed call of another record', [BOTH, called('HTTP 500', BOB), commit(2)]],
  ['unknown', 'a declined call', [BOTH, called(402, ADA), commit(2)]],

  ['abandonedBatch', 'a commit after SIGTERM', [BOTH, 'terminated', commit(2), 'exited', 'restarted']],
  ['earlyExit', 'a write in flight at the exit', [BOTH, 'terminated', commit(2), 'exited', DROPPED, 'restarted']],
  ['earlyExit', 'a call in flight at the exit', [BOTH, 'terminated', commit(2), called('never applied', ADA)]],
  ['commitOnExit', 'SIGTERM in an outage', ['dependency-down', BOTH, 'terminated', commit(1), 'restarted']],
  ['unknown', 'a commit in an outage', ['dependency-down', BOTH, commit(1), 'terminated', 'exited', 'restarted']],

  ['markedTooEarly', 'a redelivery after a crash', [BOTH, 'restarted', BOTH, commit(2)]],
  ['markedTooEarly', 'a redelivery after a failed call', [BOTH, FAILED, BOTH, commit(2)]],
  ['markedTooEarly', 'a redelivery after a lost response', [BOTH, called('response lost'), BOTH, commit(2)]],
  ['markedTooEarly', 'a redelivery after an outage', ['dependency-down', BOTH, 'outage-over', BOTH, commit(2)]],
  ['swallowedCallError', 'a redelivery during an outage', ['dependency-down', BOTH, BOTH, commit(2)]],
  ['swallowedCallError', 'a timeout', [BOTH, called('hangs', ADA), called('abandoned', ADA), commit(2)]],
  ['unknown', 'an outage before the delivery', ['dependency-down', 'outage-over', BOTH, commit(2)]],
  ['abandonedWork', 'a lost response from the database', [BOTH, called('response lost'), commit(2)]],

  ['swallowedSendError', 'a refused write and a commit', [BOTH, REFUSED, WRITTEN, commit(2)]],
  ['swallowedSendError', 'a refused write and a later stall', [BOTH, REFUSED, commit(1), 'stalled', 'restarted']],
  ['swallowedSendError', 'a broker outage', [BOTH, 'broker-down', DROPPED, 'outage-over', commit(2)]],
  ['unknown', 'a refused write before the delivery', [REFUSED, BOTH, commit(2)]],
  [
    'skippedAbort',
    'an abort',
    [BOTH, REFUSED, endTransaction(false), commit(2, 'TxnOffsetCommit'), endTransaction(true)],
  ],

  ['earlyAcknowledgement', 'a share group that moves on', ['share-group', fetch(0, 1, 'ShareFetch'), 'restarted']],
  ['swallowedSendError', 'a share group and a refused write', ['share-group', fetch(0, 1, 'ShareFetch'), REFUSED]],
  [
    'unknown',
    'a share group that delivers its batch again',
    ['share-group', fetch(0, 1, 'ShareFetch'), 'restarted', fetch(0, 1, 'ShareFetch')],
  ],

  ['noResume', 'no commit and no redelivery', [BOTH, 'restarted']],
  ['noResume', 'a fetch beyond the record', ['restarted', 'skipped-input', fetch(1)]],
  ['droppedBatch', 'a bad record', ['bad-record', BOTH, commit(2)]],
  ['overflow', 'a backlog and a stall', ['backlog', BOTH, commit(1), 'stalled', 'restarted']],
  ['abandonedBatch', 'a commit during a rebalance', ['rebalances', BOTH, commit(2)]],
  ['unknown', 'nothing unusual', [BOTH, commit(2)]],
])('a loss has the cause %s after %s', (cause, _, steps) => {
  expect(nameOf(verdict(billing, withoutAda, history(...steps)))).toBe(cause);
});

test('the commit of an earlier record is not blamed for a loss', () => {
  const facts = history(BOTH, commit(1), 'restarted', fetch(1), commit(2));
  expect(nameOf(verdict(billing, [...orders, invoices[0]!], facts))).toBe('markedTooEarly');
});

test('no cause is named if the inputs that an output may stem from show different ones', () => {
  const hashes = inTopic('hashes', record(null, 'h1x'), record(null, 'h2x'));
  const causeAfter = (...steps: Step[]) =>
    nameOf(verdict([expecting(hashes)], [...orders, hashes[1]!], history(...steps)));

  expect(causeAfter(BOTH, commit(1), 'restarted', fetch(1), commit(2))).toBe('unknown');
  expect(causeAfter(BOTH, commit(2), 'restarted')).toBe('earlyCommit');
});

test('the first step of a saga is not blamed for a send that the second one ignores', () => {
  const payments = inTopic('payments', ...orders);
  const inPayments = (entry: Entry): Entry => {
    const partitions = entry.request!.partitions.map((each) => ({ ...each, topic: 'payments' }));
    return { ...entry, request: { ...entry.request!, partitions } };
  };
  const events = history(BOTH, WRITTEN, commit(2), inPayments(BOTH), REFUSED, inPayments(commit(2)));
  const facts = { ...events, readTopics: new Set(['orders', 'payments']) };

  expect(nameOf(verdict(billing, [...withoutAda, ...payments], facts))).toBe('swallowedSendError');
});

test('a relay that marks a row before its send is told so', () => {
  const facts = { ...history(DROPPED, 'restarted'), readTopics: new Set<string>() };
  expect(nameOf(verdict(billing, [invoices[1]!], facts))).toBe('markedTooEarly');
});

test.each<[Cause, Step[]]>([
  ['earlyResponse', [acknowledged(1), acknowledged(2), 'restarted']],
  ['swallowedSendError', [acknowledged(1), REFUSED, acknowledged(2)]],
  ['unknown', [REFUSED, acknowledged(1), acknowledged(2)]],
])('the loss of an acknowledged request has the cause %s', (cause, steps) => {
  const reference = expecting(invoices.map((item, index) => ({ ...item, request: index + 1 })));
  const requests = new Map([1, 2].map((request) => [request, { isAcknowledged: true, attempts: 1 }]));
  expect(nameOf(verdict([reference], [invoices[0]!], { ...history(...steps), requests }))).toBe(cause);
});

test('an update that is overwritten gets the cause of the older one, whose retry is shown', () => {
  const updates = inTopic('orders', record('ada', 'paid'), record('ada', 'shipped'));
  const paid = call('POST /notify', { status: 'paid' });
  const retry = { ...called(200, paid), text: 'the retry' };
  const later = Array.from({ length: 8 }, (_, index) => commit(index + 3));
  const facts = history(fetch(0), called('HTTP 500', paid), commit(1), fetch(1), commit(2), retry, ...later);
  const result = verdict([expecting(rowsOf('ada|shipped'))], [...updates, ...rowsOf('ada|paid')], facts);

  expect(nameOf(result)).toBe('lateRetry');
  expect(result.timeline).toEqual(expect.arrayContaining(['call (HTTP 500)', 'OffsetCommit', 'the retry']));
});

test.each<[Cause, Step[]]>([
  ['lateRetry', [BOTH, REFUSED, WRITTEN, WRITTEN, commit(2)]],
  ['unknown', [REFUSED, BOTH, WRITTEN, WRITTEN, commit(2)]],
])('a wrong order has the cause %s', (cause, steps) => {
  const updates = inTopic('orders', record('ada', 'paid'), record('ada', 'shipped'));
  const copies = inTopic('copies', ...updates);
  expect(nameOf(verdict([expecting(copies)], [...updates, ...copies.toReversed()], history(...steps)))).toBe(cause);
});

test('an abandoned batch names the default of kafkajs that commits it', () => {
  const facts = history(BOTH, 'terminated', commit(2), 'exited', 'restarted');
  expect(verdict(billing, withoutAda, facts).likelyMistake).toContain('eachBatchAutoResolve: false');
});

test.each<[Cause, string, Step[]]>([
  ['crashOnRedelivery', 'exits at the same records', [BOTH, 'restarted', BOTH, 'exited']],
  ['unknown', 'exits before it fetches', [BOTH, 'restarted', BOTH, 'exited', 'restarted', 'exited']],
  ['unknown', 'gets further each time', [BOTH, 'restarted', BOTH, commit(1), 'exited']],
  ['unknown', 'stalls', [BOTH, 'restarted', BOTH, 'stalled']],
])('an application that never finishes has the cause %s if it %s', (cause, _, steps) => {
  const result = verdict(billing, withoutAda, {
    ...history('redelivery', ...steps),
    isUnfinished: true,
    stall: 'stuck',
  });
  expect(nameOf(result)).toBe(cause);
  expect(result.likelyMistake?.includes('--timeout')).toBe(cause === 'unknown');
});

test('a stalled application is told about --liveness only if that is not set', () => {
  const causeWith = (flags: object) => verdict(billing, invoices, { stall: 'no progress' }, flags).likelyMistake;
  expect(causeWith({})).toContain('--liveness');
  expect(causeWith({ liveness: 'true' })).not.toContain('--liveness');
});

describe('a missing call', () => {
  const judged = (...steps: Step[]) => verdict([expecting([ADA, BOB])], [...orders, BOB], history(...steps));
  const mailed = called(200, BOB);

  test.each<[Cause, string, Step[]]>([
    ['missingCall', 'calls follow their commit', [BOTH, commit(2), called('hangs', ADA), mailed, 'restarted']],
    ['missingCall', 'a call for committed input follows the restart', [BOTH, commit(2), 'restarted', mailed]],
    ['missingCall', 'calls follow an outage', ['dependency-down', BOTH, commit(2), 'outage-over', mailed]],
    ['earlyCommit', 'calls precede their commit', [BOTH, called('hangs', ADA), mailed, commit(2), 'restarted']],
    ['earlyCommit', 'only later input gets a call', [fetch(0), commit(1), 'restarted', fetch(1), commit(2), mailed]],
    ['swallowedCallError', 'it has failed', [BOTH, commit(2), FAILED, mailed]],
    ['reusedKey', 'it had the key of another body', [BOTH, commit(2), mailed, called('key reused', ADA)]],
    ['missingCall', 'another call had such a key', [BOTH, commit(2), mailed, called('key reused', BOB)]],
  ])('has the cause %s if %s', (cause, _, steps) => {
    expect(nameOf(judged(...steps))).toBe(cause);
  });

  test('is shown whole, or with its key and its result if it is long', () => {
    const withBody = (length: number): string => `POST /mail ${'x'.repeat(length)} with Idempotency-Key: 7 (HTTP 500)`;
    const attempts = [400, 5000].map((length) => ({ ...FAILED, text: withBody(length) }));
    const { timeline } = judged(BOTH, ...attempts);
    expect(timeline).toContain(withBody(400));
    expect(timeline.at(-1)).toMatch(/^POST \/mail x{1,300}…x{1,300} with Idempotency-Key: 7 \(HTTP 500\)$/);
  });

  test('is shown with each of its attempts, however far they are from the fault', () => {
    const others = Array.from({ length: 9 }, (_, index) => ({ ...WRITTEN, text: `Produce ${index}` }));
    const attempts = [FAILED, FAILED, ...others, called('never applied', ADA), ...others.map((each) => ({ ...each }))];
    expect(judged('restarted', BOTH, ...attempts).timeline).toEqual(
      expect.arrayContaining(['call (HTTP 500), 2 times', '…', 'call (never applied)']),
    );
  });
});

test.each<[Cause, Step[]]>([
  ['otherResult', [BOTH, 'two-instances', { ...BOTH }, commit(2)]],
  ['unknown', [BOTH, commit(2)]],
])('a second result for one input has the cause %s', (cause, steps) => {
  const items = [...orders, ...invoices, ...inTopic('invoices', record('ada', 'refusal of tea'))];
  expect(nameOf(verdict(billing, items, history(...steps)))).toBe(cause);
});

test.each<[Cause, Step[]]>([
  ['staleCache', [fetch(0), 'two-instances', fetch(0), commit(1), { text: 'it ends', isAction: true }, fetch(1)]],
  ['unknown', [BOTH, 'two-instances', BOTH, commit(2), { text: 'it ends', isAction: true }]],
])('a row that no run without faults has had, after a pause, has the cause %s', (cause, steps) => {
  expect(nameOf(verdict([expecting(rowsOf('tea|10'))], [...orders, ...rowsOf('tea|3')], history(...steps)))).toBe(
    cause,
  );
});
