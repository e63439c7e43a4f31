import { expect, test } from 'vitest';
import { describeWorst, LAG_ONLY, outlookOf, totalProgress } from '../../src/client/groups/outlook.ts';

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
  expect(totalProgress([known, known])).toMatchObject({ lag: 2, ageMs: 5, inPerSecond: 4, outPerSecond: 6 });
  expect(totalProgress([known, { lag: 1, ...LAG_ONLY }])).toMatchObject({ lag: 2, ...LAG_ONLY });
});

test('a group is as bad as its worst partition, however much traffic the others have', () => {
  const partitions = [500, 4700].map((lag, partition) => {
    const rates = partition === 0 ? { inPerSecond: 1000, outPerSecond: 1000 } : { inPerSecond: 10, outPerSecond: 4 };
    return { topic: 't', partition, lag, ageMs: null, ...rates, member: { clientId: `shipper-${partition}` } };
  });
  expect(outlookOf(totalProgress(partitions))).toBe('falling behind');
  expect(describeWorst(partitions)).toBe('t-1 receives 10/s, and shipper-1 handles 4/s');
});
