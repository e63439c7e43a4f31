import { expect, test } from 'vitest';
import type { History } from '../../console/api/cluster.ts';
import { withKept } from '../../console/cluster/kept-histories.ts';
import { receivesNothing } from '../../console/groups/receives-nothing.ts';
import { totalLag } from '../../src/client/groups/total-lag.ts';

test('a commit beyond the end of one partition does not hide the backlog of another', () => {
  const of = (...lags: (number | null)[]) => totalLag(lags.map((lag) => ({ lag })));
  expect(of(-41, 41)).toBe(41);
  expect(of(2, null)).toBeNull();
  expect(of(-41, 0)).toBe(-41);
});

test('a group is not said to receive nothing if it reads another topic, or has only skipped records at a restart', () => {
  const quiet = { lag: 0, outPerSecond: 0 };
  expect(receivesNothing(quiet, [{ code: 'empty-topic', partition: null }])).toBe(true);
  expect(receivesNothing(quiet, [{ code: 'starts-at-latest', partition: null }])).toBe(true);
  expect(receivesNothing({ ...quiet, outPerSecond: 5 }, [{ code: 'empty-topic', partition: null }])).toBe(false);
  expect(receivesNothing(quiet, [{ code: 'starts-at-latest', partition: 0 }])).toBe(false);
});

function history(...seconds: number[]): History {
  const figures = { messagesIn: seconds, bytesIn: seconds, bytesOut: seconds, produceMs: seconds, fetchMs: seconds };
  return { intervalMs: 10_000, seconds, ...figures, residentBytes: seconds, cpu: seconds };
}

test('the metric history of a broker is kept after it crashes or restarts, until the broker is removed or an hour has passed', () => {
  const before = [1, 2, 3, 4].map((id) => ({ id, history: history(10, 20) }));
  const now = [
    { id: 1, history: history(10, 20, 30, 40) },
    { id: 3, history: history(40) },
  ];
  expect(withKept(before, now, [1, 2, 3])).toEqual([
    now[0],
    { id: 2, history: history(10, 20) },
    { id: 3, history: history(10, 20, 40) },
  ]);
  expect(withKept(before, [{ id: 1, history: history(4000) }], [1, 2])[1]).toEqual({ id: 2, history: null });
});
