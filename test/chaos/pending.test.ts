import { expect, test } from 'vitest';
import type { ChaosFlags } from '../../src/chaos/options.ts';
import type { ExpectedOutput } from '../../src/chaos/outputs/expected.ts';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { diffOutputs } from '../../src/chaos/verdict/diff-outputs.ts';
import type { Evidence } from '../../src/chaos/verdict/evidence.ts';
import { pendingIn } from '../../src/chaos/verdict/pending.ts';
import { evidenceOf, expecting, inTopic, record } from './items.ts';

const INPUT = inTopic('orders', ...[100, 200, 400].map((cents) => record('ada', { cents })));
const INVOICES = inTopic('invoices', record('ada', 'paid'));
const CRASH = { traits: new Set(['restarted'] as const) };
const STATE = { state: ['cat totals'] };
const PROXY = { ...STATE, proxy: ['6380:localhost:6379'] };

function dueOf(reference: ExpectedOutput[], items: Item[], facts: Partial<Evidence>, flags: ChaosFlags) {
  const evidence = evidenceOf(reference, [...INPUT, ...items], facts);
  return pendingIn(diffOutputs(reference, evidence), evidence, flags)?.due;
}

test.each<[string, string, string, Partial<Evidence>, ChaosFlags]>([
  ['is too high', 'late', 'ada|800', {}, STATE],
  ['is too high after a restart', 'late', 'ada|800', CRASH, PROXY],
  ['is too low after a restart', 'late', 'ada|600', CRASH, PROXY],
  ['is too low in a database without a proxy', 'late', 'ada|600', CRASH, STATE],
  ['is too low in an instance that may be backing off', 'late', 'ada|600', {}, PROXY],
  ['is too low next to a pending job', 'late', 'ada|600\njob|7|leased|worker', CRASH, PROXY],
  ['is too low, with an explicit timeout', 'late', 'ada|600', CRASH, { ...PROXY, timeout: 120_000 }],
  ['is too low with input that Samsa cannot see', 'late', 'ada|600', { ...CRASH, mayStillSend: true }, PROXY],
  ['is absent', 'late', '', CRASH, PROXY],
])('the correction of a total that %s is due %s', (_, due, rows, facts, flags) => {
  const reference = [expecting(rowsOf('ada|700'))];
  const evidence = evidenceOf(reference, [...INPUT, ...rowsOf(rows)], facts);
  const outputs = new Map([...evidence.outputs, ['(state)', rowsOf(rows)]]);
  expect(dueOf(reference, [], { ...facts, outputs }, flags)).toBe(due);
});

test.each(['ada|600', 'ada|800'])('a record may come late from an outbox, although the total is %s', (rows) => {
  const reference = [expecting(rowsOf('ada|700')), expecting(INVOICES)];
  expect(dueOf(reference, [...rowsOf(rows), ...inTopic('invoices', record('eve', '?'))], CRASH, PROXY)).toBe('late');
});

test('a total in a topic is final if the restarted application has no database', () => {
  const total = (cents: number) => inTopic('totals', record('ada', { cents }));
  expect(dueOf([expecting(total(700), { isTable: true })], total(800), CRASH, {})).toBe('soon');
});

test('an extra row may be a job that is removed late, unless it is accepted', () => {
  const reference = [expecting(rowsOf('ada|700'))];
  const rows = rowsOf('ada|700\njob|7|leased|worker');
  expect(dueOf(reference, rows, CRASH, PROXY)).toBe('late');
  expect(dueOf(reference, rows, CRASH, { ...PROXY, accept: ['unexpected in state'] })).toBe('soon');
});

test('after a bad record, only output that can be taken back is waited for', () => {
  const traits = new Set(['bad-record'] as const);
  const invoices = inTopic('invoices', ...INVOICES, record('unknown', 'void'));
  expect(dueOf([expecting(INVOICES)], invoices, { traits }, {})).toBeUndefined();
  expect(dueOf([expecting(INVOICES, { isTable: true })], invoices, { traits }, {})).toBe('soon');
  expect(dueOf([expecting(rowsOf('ada|paid'))], rowsOf('ada|paid\nunknown|void'), { traits }, STATE)).toBe('soon');
  expect(dueOf([expecting(INVOICES)], invoices, {}, {})).toBe('soon');
});
