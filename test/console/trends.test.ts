import { expect, test } from 'vitest';
import type { History } from '../../console/api/cluster.ts';
import { withKept } from '../../console/cluster/kept-histories.ts';
import { type LagSample, lagSentence, timeLagOf, trendOf, withSample } from '../../console/groups/lag-trend.ts';
import { totalLag } from '../../src/client/groups/total-lag.ts';

/** Samples the lag every three seconds, as the Groups page does. */
function watch(seconds: number, lagAt: (second: number) => number): LagSample[] {
  let samples: LagSample[] = [];
  for (let at = 0; at <= seconds; at += 3) samples = withSample(samples, { atMs: at * 1000, lag: lagAt(at) });
  return samples;
}

/** The lag at a given second for a consumer that keeps up but commits only every five seconds. */
const uncommitted = (second: number): number => 1000 * (second % 5);

test.each<[string, string | undefined, LagSample[]]>([
  ['a group that was watched too briefly', undefined, watch(9, (at) => at)],
  ['a stopped consumer of an idle topic', 'steady', watch(60, () => 500)],
  ['a large backlog that rises slowly', 'growing', watch(12, (at) => 1_000_000 + at)],
  ['a slow consumer', 'growing', watch(60, (at) => uncommitted(at) + 500 * at)],
  ['a consumer that is catching up', 'shrinking', watch(60, (at) => 50_000 + uncommitted(at) - 500 * at)],
  ['a consumer that has just stopped', 'growing', watch(600, (at) => 100 * Math.max(0, at - 576))],
])('the trend of %s is %s', (_, trend, samples) => {
  expect(trendOf(samples)).toBe(trend);
});

test('lag that rises and falls between commits is not reported as a trend', () => {
  for (let seconds = 12; seconds < 90; seconds += 3) expect(trendOf(watch(seconds, uncommitted))).toBe('steady');
});

test('lag samples are kept for five minutes', () => {
  expect(watch(900, () => 1)).toHaveLength(100);
});

test('lag is expressed as a duration, which is marked as a lower bound if the lag of any partition is unknown', () => {
  const of = (...times: (number | null)[]) => timeLagOf(times.map((timeLagMs) => ({ timeLagMs })));
  expect(lagSentence(9, of(0, 250_000, 1000), 'growing')).toBe('4 minutes behind, growing');
  expect(lagSentence(9, of(90_000, null), undefined)).toBe('at least 90 seconds behind');
  expect(lagSentence(9, of(0, null), 'steady')).toBe('steady');
  expect(lagSentence(0, of(250_000), 'shrinking')).toBe('caught up');
});

test('a queue whose jobs await a retry has no exact time lag', () => {
  expect(lagSentence(3, timeLagOf([{ timeLagMs: 0 }], true), 'steady')).toBe('steady');
  expect(lagSentence(4, timeLagOf([{ timeLagMs: 1000 }], true), undefined)).toBe('at least 1 second behind');
});

test('a commit beyond the end of one partition does not hide the backlog of another', () => {
  const of = (...lags: (number | null)[]) => totalLag(lags.map((lag) => ({ lag })));
  expect(of(-41, 41)).toBe(41);
  expect(of(2, null)).toBeNull();
  expect(lagSentence(of(-41, 0), undefined, undefined)).toBe('committed beyond the end');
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
