import { describe, expect, test } from 'vitest';
import { valuesIn } from '../../src/chaos/outputs/expected.ts';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { agree } from '../../src/chaos/reference/agreement.ts';
import {
  checkForeignKeys,
  foreignKeysOf,
  suspectedSequences,
  withProvenSequences,
} from '../../src/chaos/reference/sequences.ts';
import { expecting, record, verdict } from './items.ts';

const uuid = (digit: number) => `${digit}23e4567-e89b-12d3-a456-426614174000`;
const event = (id: number, item = 'tea') => [record(null, { id: uuid(id), item })];
const row = (id: number) => rowsOf(`${uuid(id)}|tea`);
const learned = (write: (id: number) => Item[], ignored: string[] = []) =>
  agree(expecting(write(1), { ignored }), write(2), new Set());

test('an event must have the ID of its row, unless that field is ignored', () => {
  const reference = [learned(event), learned(row)];
  expect(verdict(reference, [...event(3), ...row(3)]).status).toBe('passed');
  expect(verdict(reference, [...event(4), ...row(3)])).toMatchObject({
    status: 'failed',
    problem: 'changed',
    unexpected: event(4),
  });
  expect(verdict([learned(event, ['value.id in t']), learned(row)], [...event(4), ...row(3)]).status).toBe('passed');
});

test('an ID that all records share is a question, because it may be that of the process', () => {
  const reference = learned((id) => [...event(id), ...event(id, 'jam')]);
  expect(verdict([reference], [...event(3), ...event(4, 'jam')]).question).toMatch(/\nignore: \[value.id in t]$/);
});

test('a trace ID that differs from that of the row is a question, because each attempt may have its own', () => {
  const traced = (id: number) => [record(null, { traceId: uuid(id), item: 'tea' })];
  expect(verdict([learned(traced), learned(row)], [...traced(4), ...row(3)]).status).toBe('undecided');
});

test('the summary says whether duplicates have different IDs', () => {
  const sentAgainAs = (id: number) => verdict([learned(event)], [...event(3), ...event(id)]);
  expect(sentAgainAs(3)).toMatchObject({ summary: '1 record duplicated', excuses: [] });
  expect(sentAgainAs(4)).toMatchObject({
    summary: '1 record duplicated with different IDs',
    excuses: [expect.stringContaining('different IDs in value.id')],
  });
});

test('consecutive IDs from the input are not a sequence', () => {
  const rows = rowsOf('order-1|0\norder-2|1');
  expect(suspectedSequences(expecting(rows))).toEqual(['state.1']);
  expect(suspectedSequences(expecting(rows, { inputValues: valuesIn([record('order-1', '')]) }))).toEqual([]);
});

describe('a column with the primary keys of another table', () => {
  const tables = (orders: string, lines: string) =>
    new Map([
      ['(state.orders)', rowsOf(orders, '(state.orders)')],
      ['(state.lines)', rowsOf(lines, '(state.lines)')],
    ]);
  const whole = tables('1|ada\n2|bob', '1|1|tea\n2|2|jam');
  const referenceGiven = (partial: typeof whole) =>
    Array.from(whole, ([name, rows]) =>
      withProvenSequences(expecting(rows, { foreignKeys: foreignKeysOf(name, whole) }), partial.get(name)!),
    );

  test.each([
    [3, 'passed'],
    [2, 'undecided'],
    [4, 'undecided'],
  ])('must follow a key that skips to 3: with %i, the run is %s', (id, status) => {
    const run = tables('1|ada\n3|bob', `1|1|tea\n2|${id}|jam`);
    expect(verdict(referenceGiven(tables('1|bob', '1|1|jam')), [...run.values()].flat()).status).toBe(status);
  });

  test('may be a counter if it shifts without those keys', () => {
    expect(() => checkForeignKeys(referenceGiven(tables('2|bob', '1|1|jam')))).toThrow('ignore: [state.lines.2]');
  });
});
