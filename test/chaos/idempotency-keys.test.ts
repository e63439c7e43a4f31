import { expect, test } from 'vitest';
import type { Item } from '../../src/chaos/outputs/item.ts';
import { call, expecting, verdict } from './items.ts';

const label = call('POST /labels', { order: 'order-1' });
const withKeys = (...keys: string[]): Item[] => keys.map((idempotencyKey) => ({ ...label, idempotencyKey }));
const reference = [expecting(withKeys('a'))];

test('a call that is repeated with a different idempotency key fails by default', () => {
  expect(verdict(reference, withKeys('b', 'c'))).toMatchObject({
    status: 'failed',
    problem: 'repeated',
    summary: '1 call repeated with a different idempotency key',
    likelyMistake: expect.stringContaining('sends a new idempotency key'),
  });
});

test.each<[string, Item[], Item[], string]>([
  ['one call whose key differs from the reference', withKeys('a'), withKeys('b'), 'passed'],
  ['two equal calls that the reference also makes', withKeys('a', 'b'), withKeys('c', 'd'), 'passed'],
  ['a third call where the reference makes two', withKeys('a', 'b'), withKeys('c', 'd', 'e'), 'failed'],
  ['a repeated batch of two equal elements', withKeys('a', 'a'), withKeys('b', 'b', 'c', 'c'), 'failed'],
  ['a repeated call without a key', [label], [label, label], 'warning'],
  ['a repeated call of which only one has a key', [label], [label, ...withKeys('a')], 'warning'],
])('a run with %s is judged by its number of keys', (_, expected, actual, status) => {
  expect(verdict([expecting(expected)], actual).status).toBe(status);
});

test('a PUT may be repeated with any key', () => {
  const puts = withKeys('a', 'b').map((item) => ({ ...item, key: 'PUT /labels/1' }));
  expect(verdict([expecting(puts.slice(1))], puts).status).toBe('passed');
});

test('the key of one call does not make the repetition of another a failure', () => {
  const token = call('POST /token');
  const result = verdict([expecting([token, ...withKeys('a')])], [token, token, ...withKeys('b')]);
  expect(result).toMatchObject({ status: 'warning', summary: '1 call repeated' });
});

test('a new key for input that arrives twice is only a warning', () => {
  const result = verdict(reference, withKeys('b', 'c'), { traits: new Set(['duplicate-input']) });
  expect(result).toMatchObject({ status: 'warning', problem: 'duplicate-input' });
});

test('a harmless call can be accepted, whatever its keys', () => {
  expect(verdict(reference, withKeys('b', 'c'), {}, { accept: ['repeated in POST /labels'] }).status).toBe('passed');
});
