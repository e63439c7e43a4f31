import { expect, test } from 'vitest';
import { evenWaves, type Wave, wavesOf } from '../../src/chaos/input/input.ts';

const records = [...'aaaabbb'].map((topic, index) => ({
  topic,
  partition: 0,
  key: null,
  value: `${topic}${index}`,
  headers: {},
  timestamp: undefined,
}));
const valuesOf = (waves: Wave[]) => waves.map((wave) => wave.records.map(({ value }) => value).join(' '));

test('every topic has input before, during and after a fault', () => {
  expect(valuesOf(wavesOf(records, []))).toEqual(['a0 a1 b4', 'a2 b5', 'a3 b6']);
});

test('a large input is split evenly, and in order', () => {
  expect(valuesOf(evenWaves(records, 2))).toEqual(['a0 a1 b4 b5', 'a2 a3 b6']);
});
