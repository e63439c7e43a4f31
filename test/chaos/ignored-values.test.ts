import { expect, test } from 'vitest';
import { describeValues } from '../../src/chaos/outputs/allowed-values.ts';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { agree } from '../../src/chaos/reference/agreement.ts';
import { expecting, record, verdict } from './items.ts';

const holds = (first: string, second = first): Item[] => rowsOf(`a1|ada|${first}\nb2|bob|${second}`);
const entriesIn = (text: string): string[] => /^ignore: \[(.*)]/m.exec(text)![1]!.split(', ');

function advisedFor(first: Item[], second: Item[]): string[] {
  try {
    agree(expecting(first), second, new Set());
  } catch (error) {
    return entriesIn(String(error));
  }
  return expect.unreachable('the runs agree');
}

function judged(reference: Item[], ignore: string[], run: Item[]) {
  return verdict([expecting(reference, { ignored: ignore })], run, {}, { ignore });
}

test.each([
  ['a countdown', '3599', '3588', ['3400', '3600'], ['-1', '0', '60', '3599000', 'never']],
  ['a duration', '1', '3', ['0', '9.5'], ['-1', '30000']],
  ['a debt', '-450', '-799', ['-500'], ['450', '-1']],
  ['a status', 'reserved', 'expired', ['expired'], ['failed', 'expired twice']],
  ['a countdown with a unit', '3599s', '3588s', ['20s'], ['-1s', 'never']],
  ['an instance', 'pod-1', 'pod-2', ['pod-17'], ['pod-', 'unknown']],
])('the line for %s allows only values like those without faults', (_, first, second, usual, unusual) => {
  const ignore = advisedFor(holds(first), holds(second));
  const statusWith = (value: string) => judged(holds(first), ignore, holds(second, value)).status;
  expect(usual.map(statusWith)).toEqual(usual.map(() => 'passed'));
  expect(unusual.map(statusWith)).toEqual(unusual.map(() => 'undecided'));
});

test('the answer to a question allows that value, and no other marker', () => {
  const { question } = judged(holds('3599'), ['state.3 = 1000..10000'], holds('3500', '-1'));
  expect(question).toContain('row: b2|bob|3599 became row: b2|bob|-1');

  const ignore = entriesIn(question!);
  expect(ignore).toEqual(['state.3 = 1000..10000', 'state.3 = -1']);
  expect(judged(holds('3599'), ignore, holds('3500', '-1')).status).toBe('passed');
  expect(judged(holds('3599'), ignore, holds('3500', '-2')).status).toBe('undecided');
});

test('a marker that one row always has is not allowed in another', () => {
  const ignore = advisedFor(holds('3599', '-1'), holds('3588', '-1'));
  expect(judged(holds('3599', '-1'), ignore, holds('3500', '-1')).status).toBe('passed');
  expect(judged(holds('3599', '-1'), ignore, holds('-1', '-1')).status).toBe('undecided');
});

test('an entry without values allows any value of the same type', () => {
  expect(judged(holds('3599'), ['state.3'], holds('-1')).status).toBe('passed');
  expect(judged(holds('3599'), ['state.3 = 1000..10000'], holds('NULL')).status).toBe('failed');
});

test('the values apply to each element of an array, and only in the output that the entry names', () => {
  const scores = (...values: number[]) => [record('a', { item: 'tea', scores: values })];
  const statusWith = (entry: string) =>
    judged(scores(1, 2), ['value.scores in t = 0..10', entry], scores(3, 99)).status;
  expect(statusWith('value.scores in other = 0..100')).toBe('undecided');
  expect(statusWith('value.scores in t = 0..100')).toBe('passed');
});

test('a time that is ignored unasked may not become negative', () => {
  const hold = (remainingTime: number) => [record('a', { seat: 'a1', remainingTime })];
  const reference = [agree(expecting(hold(3599)), hold(3588), new Set())];
  expect(verdict(reference, hold(20)).status).toBe('passed');
  expect(verdict(reference, hold(-1)).question).toMatch(/\nignore: \[value.remainingTime in t = -1]$/);
});

test.each([[['true', 'false']], [[...'abcdef']], [['tea, please', 'jam']]])('%j are not listed', (values) => {
  expect(describeValues(values)).toBeUndefined();
});
