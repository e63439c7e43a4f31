import { expect, test } from 'vitest';
import { rowsOf } from '../../src/chaos/outputs/item.ts';
import type { Entry } from '../../src/chaos/run/history.ts';
import { CAUSES, type Cause } from '../../src/chaos/verdict/cause-texts.ts';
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

function nameOf({ likelyMistake }: { likelyMistake: string | null }): string | undefined {
  return Object.entries(CAUSES).find(([, text]) => likelyMistake?.startsWith(text))?.[0];
}

test.each<[Cause, string, Step[]]>([
  ['earlyCommit', 'a commit and a crash', [BOTH, commit(1), 'restarted', fetch(1)]],
  ['earlyCommit', 'a commit, a failed call and an exit', [BOTH, commit(1), FAILED, 'exited', 'restarted']],
  ['swallowedError', 'a commit and a refused write', [BOTH, commit(1), REFUSED]],
  ['earlyCommit', 'a commit before SIGTERM', [BOTH, commit(1), 'terminated', 'exited', DROPPED, 'restarted']],
  ['earlyCommit', 'a commit while a call hangs', [BOTH, called('hangs', ADA), commit(2), 'restarted']],
  ['earlyCommit', 'a backlog, a commit and a crash', ['backlog', BOTH, commit(1), 'exited', 'restarted']],
  ['earlyCommit', 'a transaction and a crash', [BOTH, commit(1, 'TxnOffsetCommit'), endTransaction(true), 'restarted']],

  ['commitOnClose', 'a failed call, a commit and an exit', [BOTH, FAILED, commit(1), 'exited', 'restarted']],
  ['commitOnClose', 'a refused write, a commit and an exit', [BOTH, REFUSED, commit(1), 'exited', 'restarted']],
  ['commitBeforeExit', 'more work before the exit', [BOTH, REFUSED, commit(1), REFUSED, 'exited', 'restarted']],
  ['commitBeforeExit', 'an outage, a commit and an exit', ['dependency-down', BOTH, commit(1), 'exited', 'restarted']],

  ['commitAheadOfRetry', 'a retry after the commit', [BOTH, FAILED, commit(1), called(200, ADA)]],
  [
    'commitAheadOfRetry',
    'a call after an outage',
    ['dependency-down', BOTH, commit(1), 'outage-over', called(200, ADA)],
  ],
  ['ignoredStatus', 'a failed call and no retry', [BOTH, FAILED, commit(1), called(200, BOB), commit(2)]],
  ['ignoredStatus', 'a failed call and a redelivery of another record', [BOTH, FAILED, fetch(1), commit(2)]],
  ['unknown', 'a retry before the commit', [BOTH, FAILED, called(200, ADA), commit(1)]],
  ['unknown', 'a failed call of another record', [BOTH, called('HTTP 500', BOB), commit(2)]],
  ['unknown', 'a declined call', [BOTH, called(402, ADA), commit(2)]],

  ['abandonedBatch', 'a commit after SIGTERM', [BOTH, 'terminated', commit(2), 'exited', 'restarted']],
  ['earlyExit', 'a write in flight at the exit', [BOTH, 'terminated', commit(2), 'exited', DROPPED, 'restarted']],
  ['earlyExit', 'a call in flight at the exit', [BOTH, 'terminated', commit(2), called('never applied', ADA)]],
  ['commitOnShutdown', 'SIGTERM in an outage', ['dependency-down', BOTH, 'terminated', commit(1), 'restarted']],
  ['unknown', 'a commit in an outage', ['dependency-down', BOTH, commit(1), 'terminated', 'exited', 'restarted']],

  ['skippedAsDone', 'a redelivery after a crash', [BOTH, 'restarted', BOTH, commit(2)]],
  ['skippedAsDone', 'a redelivery after a failed call', [BOTH, FAILED, BOTH, commit(2)]],
  ['skippedAsDone', 'a redelivery after a lost response', [BOTH, called('response lost'), BOTH, commit(2)]],
  ['skippedAsDone', 'a redelivery after an outage', ['dependency-down', BOTH, 'outage-over', BOTH, commit(2)]],
  ['swallowedDependencyError', 'a redelivery during an outage', ['dependency-down', BOTH, BOTH, commit(2)]],
  ['swallowedDependencyError', 'a timeout', [BOTH, called('hangs', ADA), called('abandoned', ADA), commit(2)]],
  ['unknown', 'an outage before the delivery', ['dependency-down', 'outage-over', BOTH, commit(2)]],
  ['abandonedWork', 'a lost response from the database', [BOTH, called('response lost'), commit(2)]],

  ['swallowedError', 'a refused write and a commit', [BOTH, REFUSED, WRITTEN, commit(2)]],
  ['swallowedError', 'a refused write and a later stall', [BOTH, REFUSED, commit(1), 'stalled', 'restarted']],
  ['swallowedError', 'a broker outage', [BOTH, 'broker-down', DROPPED, 'outage-over', commit(2)]],
  ['unknown', 'a refused write before the delivery', [REFUSED, BOTH, commit(2)]],
  [
    'skippedAbort',
    'an abort',
    [BOTH, REFUSED, endTransaction(false), commit(2, 'TxnOffsetCommit'), endTransaction(true)],
  ],

  ['earlyAcknowledgement', 'a share group that moves on', ['share-group', fetch(0, 1, 'ShareFetch'), 'restarted']],
  ['swallowedError', 'a share group and a refused write', ['share-group', fetch(0, 1, 'ShareFetch'), REFUSED]],
  [
    'unknown',
    'a share group that delivers its batch again',
    ['share-group', fetch(0, 1, 'ShareFetch'), 'restarted', fetch(0, 1, 'ShareFetch')],
  ],

  ['latestOffset', 'no commit and no redelivery', [BOTH, 'restarted']],
  ['latestOffset', 'a fetch beyond the record', ['restarted', 'skipped-input', fetch(1)]],
  ['droppedBatch', 'a bad record', ['bad-record', BOTH, commit(2)]],
  ['overflow', 'a backlog and a stall', ['backlog', BOTH, commit(1), 'stalled', 'restarted']],
  ['commitOnRevoke', 'a commit during a rebalance', ['rebalances', BOTH, commit(2)]],
  ['unknown', 'nothing unusual', [BOTH, commit(2)]],
])('a loss has the cause %s after %s', (cause, _, steps) => {
  expect(nameOf(verdict(billing, withoutAda, history(...steps)))).toBe(cause);
});

test('the commit of an earlier record is not blamed for a loss', () => {
  const facts = history(BOTH, commit(1), 'restarted', fetch(1), commit(2));
  expect(nameOf(verdict(billing, [...orders, invoices[0]!], facts))).toBe('skippedAsDone');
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

  expect(nameOf(verdict(billing, [...withoutAda, ...payments], facts))).toBe('swallowedError');
});

test('a relay that marks a row before its send is told so', () => {
  const facts = { ...history(DROPPED, 'restarted'), readTopics: new Set<string>() };
  expect(nameOf(verdict(billing, [invoices[1]!], facts))).toBe('skippedAsSent');
});

test.each<[Cause, Step[]]>([
  ['earlyResponse', [acknowledged(1), acknowledged(2), 'restarted']],
  ['swallowedError', [acknowledged(1), REFUSED, acknowledged(2)]],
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
  const result = verdict(
    [expecting(rowsOf('ada|shipped'))],
    [...updates, ...rowsOf('ada|paid')],
    facts,
    {},
    facts.timeline,
  );

  expect(nameOf(result)).toBe('commitAheadOfRetry');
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
  const crash = { fetched: new Map([['orders-0', 2]]), committed: new Map(), resumed: new Map([['orders-0', 0]]) };
  const result = verdict(billing, withoutAda, { ...history(...steps), crash, isUnfinished: true, stall: 'stuck' });
  expect(nameOf(result)).toBe(cause);
  expect(result.likelyMistake?.includes('--timeout')).toBe(cause === 'unknown');
});
