import { expect, test } from 'vitest';
import { callsOf } from '../../src/chaos/outputs/item.ts';
import { RepeatedCalls } from '../../src/chaos/run/repeated-calls.ts';
import { expecting } from './items.ts';

const batch = (...documents: object[]) => callsOf('(api)', 'POST /bulk', JSON.stringify(documents));

test('a call is progress as often as the reference has it, whatever its ignored fields', () => {
  const reference = expecting(batch({ id: 1, at: 1 }, { id: 1, at: 2 }), { ignored: ['api.body.at'] });
  const calls = new RepeatedCalls([reference]);

  expect([3, 4, 5].map((at) => calls.add(batch({ id: 1, at }), true))).toEqual(['progress', 'progress', 'repeated']);
});

test('a batch is progress if any part of it is new', () => {
  const calls = new RepeatedCalls([]);
  calls.add(batch({ id: 1 }), true);

  expect(calls.add(batch({ id: 1 }, { id: 2 }), true)).toBe('progress');
  expect(calls.add(batch({ id: 2 }), true)).toBe('repeated');
});

test('a rejection counts only if the call succeeds in the reference', () => {
  const calls = new RepeatedCalls([expecting(batch({ id: 1 }))]);

  expect(calls.add(batch({ id: 1 }), false)).toBe('rejected');
  expect(calls.add(batch({ metric: 'lag' }), false)).toBeUndefined();
});
