import { expect, it } from 'vitest';
import { refusalOf, Usage } from '../../../src/broker/scheduler/usage.ts';

const LIMITS = { messages: 10_000, bytes: 10_000_000 };

/** Adds messages to the first partition until they are refused, and returns their number. */
function fill(usages: readonly Usage[], payer: string, bytes: number): number {
  let added = 0;
  for (const topicId of ['first', 'second']) {
    for (; refusalOf(usages, LIMITS, { topicId, payer }, false) === null; added++) {
      usages[0]!.charge(usages[0]!.open(topicId, payer), 1, bytes);
    }
  }
  return added;
}

it.each([
  ['messages', 1],
  ['bytes', 10_000],
])("a user's %s from failed brokers leave others their usual share", (_, bytes) => {
  const usages = [new Usage(), new Usage(), new Usage()];
  const [share] = usages.map((usage) => fill([usage], 'mallory', bytes));
  expect(fill(usages, 'mallory', bytes)).toBe(0);
  // Three quarters of the remaining quarter, where mallory's share is three quarters.
  expect(fill(usages, 'alice', bytes) / share!).toBeCloseTo(0.25, 1);
  let more = 0;
  for (let i = 0; i < 100; i++) more += fill(usages, `user ${i}`, bytes);
  expect(more / share!).toBeLessThan(0.1);
});
