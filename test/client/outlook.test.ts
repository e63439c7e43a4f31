import { expect, test } from 'vitest';
import { LAG_ONLY, outlookOf, totalProgress } from '../../src/client/groups/outlook.ts';

test.each([
  [0, null, null, 'caught up'],
  [-3, 0, 0, 'committed beyond the end'],
  [null, 5, 5, null],
  [500, null, null, null],
  [500, 5, 0, 'no recent commits'],
  [500, 100, 92, 'keeping up'],
  // A record has just arrived in a quiet topic.
  [1, 0.05, 0.03, null],
  [1, 0.02, 0.02, null],
  [4700, 20, 2, 'falling behind'],
  [4700, 20, 21, 'not catching up'],
  [4800, 20, 40, 'catches up in 4 minutes'],
])('a lag of %s with %s in and %s out per second means: %s', (lag, inPerSecond, outPerSecond, outlook) => {
  expect(outlookOf({ lag, ageMs: null, inPerSecond, outPerSecond })).toBe(outlook);
});

test('a total is unknown if any of its parts is', () => {
  const known = { lag: 1, ageMs: 5, inPerSecond: 2, outPerSecond: 3 };
  expect(totalProgress([known, known])).toEqual({ lag: 2, ageMs: 5, inPerSecond: 4, outPerSecond: 6 });
  expect(totalProgress([known, { lag: 1, ...LAG_ONLY }])).toEqual({ lag: 2, ...LAG_ONLY });
});
