import { expect, test } from 'vitest';
import {
  delivered,
  evenWaves,
  otherDeliveries,
  startsWithBatch,
  type Wave,
  wavesOf,
  withFullFirstBatch,
} from '../../src/chaos/input/input.ts';

const records = [...'aaaabbb'].map((topic, index) => ({
  topic,
  partition: 0,
  key: null,
  value: `${topic}${index}`,
  headers: {},
  timestamp: undefined,
}));
const valuesOf = (waves: readonly Wave[]) => waves.map((wave) => wave.records.map(({ value }) => value).join(' '));

test('every topic has input before, during and after a fault', () => {
  expect(valuesOf(wavesOf(records, []))).toEqual(['a0 a1 b4', 'a2 b5', 'a3 b6']);
});

test('other deliveries keep the order of the waves', () => {
  const waves = wavesOf(records, []);
  expect(valuesOf(delivered(waves, 'at-once'))).toEqual(['a0 a1 b4 a2 b5 a3 b6']);
  expect(valuesOf(delivered(waves, 'one-by-one'))).toEqual(['a0', 'a1', 'b4', 'a2', 'b5', 'a3', 'b6']);
});

test.each([
  [10, []],
  [11, [1]],
  [12, [2]],
])('of %i records, the first ten arrive one at a time, and the rest as %j', (length, rest) => {
  const many = Array.from({ length }, (_, index) => ({ ...records[0]!, value: `a${index}` }));
  const sizes = delivered(wavesOf(many, []), 'one-by-one').map((wave) => wave.records.length);
  expect(sizes).toEqual([...Array(10).fill(1), ...rest]);
});

test.each([
  [1, []],
  [3, ['at-once']],
  [4, ['at-once', 'one-by-one']],
])('%i records get only the deliveries that form other batches', (count, deliveries) => {
  expect([...otherDeliveries(wavesOf(records.slice(0, count), [])).keys()]).toEqual(deliveries);
});

test('a large input is split evenly, and in order', () => {
  expect(valuesOf(evenWaves(records, 2))).toEqual(['a0 a1 b4 b5', 'a2 a3 b6']);
});

test.each([
  ['one partition', 'a0 a0 a0', ['a0 a0', '', 'a0'], true],
  ['two topics', 'a0 a0 a0 b0 b0 b0', ['a0 b0 a0 b0', '', 'a0 b0'], true],
  ['two partitions', 'a0 a1 a0 a1', ['a0 a1 a0', '', 'a1'], true],
  ['a first wave that is a batch already', 'a0 a0 a0 a0', ['a0 a0', 'a0', 'a0'], true],
  ['one record per partition', 'a0 a1 a2', ['a0 a1', '', 'a2'], false],
])('SIGTERM gets the batch that the input allows, with %s', (_, partitions, expected, hasBatch) => {
  const input = partitions
    .split(' ')
    .map((value) => ({ ...records[0]!, topic: value[0]!, partition: Number(value[1]), value }));
  const waves = wavesOf(input, []);
  expect(valuesOf(withFullFirstBatch(waves))).toEqual(expected);
  expect(startsWithBatch(waves)).toBe(hasBatch);
});
