import { expect, test } from 'vitest';
import type { ChaosFlags } from '../../src/chaos/options.ts';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { agreeOverTime, type Comparison, checkInstance } from '../../src/chaos/reference/control.ts';
import { suspectOutputs } from '../../src/chaos/report/result.ts';
import { call, expecting, inTopic, record, verdict } from './items.ts';

const holds = (...values: object[]) => inTopic('holds', ...values.map((value) => record('ada', value)));
const RESERVED = holds({ status: 'reserved' });
const EXPIRED = holds({ status: 'reserved' }, { status: 'expired' });
/** A timer has fired 15 s after input that arrived at 31 s. */
const TIMER = { longestSilenceMs: 15_000, workMs: 46_000 };

function comparing(expected: Item[], written: Item[], timings = {}, flags: ChaosFlags = {}): Comparison {
  return {
    reference: {
      outputs: [expecting(expected, { ignored: flags.ignore ?? [] })],
      traits: new Set(),
      longestSilenceMs: 200,
    },
    control: { outputs: new Map([[expected[0]!.topic, written]]), longestSilenceMs: 200, workMs: 31_000, ...timings },
    suspects: new Map([['holds', ['missing', 'unexpected', 'duplicates']]]),
    flags,
  };
}

test('changed or unexpected output needs a control, whether it fails or is in question', () => {
  const suspectsIn = (items: Item[], facts = {}) => [
    ...suspectOutputs(verdict([expecting(RESERVED)], items, facts)).keys(),
  ];
  expect(suspectsIn(holds({ status: 'expired' }))).toEqual(['holds']);
  expect(suspectsIn(EXPIRED)).toEqual(['holds']);
  expect(suspectsIn(EXPIRED, { traits: new Set(['broker-down']) })).toEqual(['holds']);
});

test('a run that passes or has a warning has no suspects', () => {
  const suspectsIn = (items: Item[], facts = {}) => [
    ...suspectOutputs(verdict([expecting(RESERVED)], items, facts)).keys(),
  ];
  expect(suspectsIn(RESERVED)).toEqual([]);
  expect(suspectsIn(EXPIRED, { traits: new Set(['bad-record']) })).toEqual([]);
});

test('accepted output needs no control, which could hide a loss in another output', () => {
  const reference = [expecting(RESERVED), expecting(inTopic('invoices', record('ada', 'tea')))];
  const flags = { accept: ['unexpected in holds'] };
  const loss = verdict(reference, EXPIRED, {}, flags);
  expect(loss).toMatchObject({ status: 'failed', problem: 'lost' });
  expect([...suspectOutputs(loss).keys()]).toEqual(['invoices']);

  const change = verdict([expecting(RESERVED)], holds({ status: 'sold' }), {}, flags);
  expect([...suspectOutputs(change).keys()]).toEqual(['holds']);
});

/** Judges a run again after a control. */
function controlled(expected: Item[], run: Item[], control: Item[], flags: ChaosFlags = {}) {
  const suspects = suspectOutputs(verdict([expecting(expected)], run, {}, flags));
  return verdict(agreeOverTime({ ...comparing(expected, control, TIMER, flags), suspects }), run, {}, flags);
}

test('rows that also expire without faults are not lost, and no line lets them expire in the reference', () => {
  const seats = rowsOf('a1|ada\nb2|bob');
  expect(() => controlled(seats, rowsOf('b2|bob'), [])).toThrow(
    /only in the reference: row: a1\|ada\n.*\nRows of state seem to expire[^\n]*$/,
  );
  expect(controlled(seats, rowsOf('b2|bob'), seats)).toMatchObject({ status: 'failed', problem: 'lost' });
});

test('a record that the control lacks too is not lost', () => {
  expect(() => controlled(RESERVED, [], [])).toThrow(/when the input arrives[^\n]*$/);
});

test('a loss is not explained by a control that has additional records', () => {
  expect(controlled(RESERVED, [], [...EXPIRED, ...RESERVED])).toMatchObject({ status: 'failed', problem: 'lost' });
});

test('a duplicate fails only if the control has none', () => {
  const twice = [...RESERVED, ...RESERVED];
  expect(() => controlled(RESERVED, twice, twice, { exactlyOnce: true })).toThrow('the fault cannot be blamed');
  expect(controlled(RESERVED, twice, EXPIRED, { exactlyOnce: true }).problem).toBe('duplicated');
});

test("a control that reorders one key excuses no other key's old value", () => {
  const updates = (...lines: string[]) => lines.map((line) => call(`PUT /${line[0]}`, { version: line[1] }));
  const inOrder = updates('a1', 'a2', 'b1', 'b2');
  const staleA = updates('a2', 'a1', 'b1', 'b2');
  const staleB = updates('a1', 'a2', 'b2', 'b1');
  expect([inOrder, staleA, staleB].map((control) => controlled(inOrder, staleA, control).status)).toEqual([
    'failed',
    'passed',
    'undecided',
  ]);
});

test('a control that agrees with the reference leaves the failure', () => {
  const comparison = comparing(RESERVED, RESERVED, TIMER);
  checkInstance(comparison);
  expect(verdict(agreeOverTime(comparison), EXPIRED).status).toBe('failed');
});

test('a control that differs only in another output leaves the failure', () => {
  const comparison = {
    ...comparing(RESERVED, EXPIRED, TIMER),
    suspects: new Map([['invoices', ['missing'] as const]]),
  };
  expect(agreeOverTime(comparison)).toEqual(comparison.reference.outputs);
});

test.each<[ChaosFlags, RegExp]>([
  [{}, /only in that run: +holds: ada = {"status":"expired"}\n.*\n\nsettle: 5s$/],
  [{ timeout: 20_000 }, /\n\nsettle: 5s\ntimeout: 50s$/],
])('output after a long silence gets the lines that make the reference wait for it, with %j', (flags, lines) => {
  expect(() => agreeOverTime(comparing(RESERVED, EXPIRED, TIMER, flags))).toThrow(lines);
});

test('settle is not advised again if the reference has waited long enough', () => {
  const comparison = comparing(RESERVED, holds({ status: 'expired' }), TIMER, { settle: 5000 });
  expect(() => agreeOverTime(comparison)).toThrow(
    /when the input arrives.*\n\nignore: \[value.status in holds = expired\|reserved] +#[^\n]*$/,
  );
});

test('a timestamp that differs in the control is excused', () => {
  const at = (time: string) => holds({ status: 'reserved', at: `2027-01-04T${time}:00Z` });
  expect(verdict(agreeOverTime(comparing(at('10:00'), at('10:01'))), at('10:02')).status).toBe('passed');
});

test.each(['by', 'workerId'])('the field %s, which names the instance, gets a line that ignores only it', (field) => {
  const by = (instance: number, cents = 450) => holds({ cents, [field]: `worker-${instance}` });
  const entry = `value.${field} in holds = worker-*`;
  expect(() => checkInstance(comparing(by(1), by(2), {}, { ignore: ['headers'] }))).toThrow(
    `\n\nignore: [headers, ${entry}] `,
  );

  const answered = comparing(by(1), by(2), {}, { ignore: [entry] });
  checkInstance(answered);
  expect(verdict(agreeOverTime(answered), by(2)).status).toBe('passed');
  expect(verdict(agreeOverTime(answered), by(2, 900)).status).toBe('failed');
});
