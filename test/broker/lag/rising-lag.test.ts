/** Feeds hours of modelled traffic to a group's history, with random phases, rates and jitter. */
import { expect, test } from 'vitest';
import { LagHistory } from '../../../src/broker/lag/lag-history.ts';
import { riseOf } from '../../../src/broker/lag/rising-lag.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { seeds } from '../../support/long.ts';

const HOURS = 3;

/** Rates are multiples of a random base rate. */
interface Model {
  readonly written: (second: number) => number;
  readonly capacity: (second: number) => number;
  readonly commitEvery?: number;
  /** Commits after each batch instead, which holds up to this many seconds of traffic. */
  readonly batch?: number;
  /** In seconds of traffic. */
  readonly backlog?: number;
}

function run({ written, capacity, commitEvery = 5, batch, backlog = 0 }: Model, seed: number) {
  const random = seededRandom(seed);
  const fraction = (): number => random.bytes(2).readUInt16BE() / 65_536;
  const rate = 10 ** (1 + 3 * fraction());
  const history = new LagHistory();
  const samples = [];
  let end = backlog * rate;
  let handled = 0;
  let committed = Number.NaN;
  let batchEnd = 0;
  const phase = Math.floor(10 * fraction());
  let nextCommit = commitEvery * fraction();
  for (let second = 0; second < HOURS * 3600; second++) {
    end += rate * written(second) * (0.8 + 0.4 * fraction());
    if (handled >= batchEnd) batchEnd = Math.min(end, handled + rate * (batch ?? Number.POSITIVE_INFINITY));
    handled = Math.min(batch === undefined ? end : batchEnd, handled + rate * capacity(second));
    if (batch === undefined ? second >= nextCommit : handled >= batchEnd) {
      committed = Math.floor(handled);
      // The commits drift against the samples, which makes the sampled lag of a healthy group rise for minutes.
      nextCommit += commitEvery * (1 + 0.04 * fraction());
    }
    if (second % 10 !== phase) continue;
    const done = committed || 0;
    const offsets = { offset: committed, done, end: Math.floor(end), lag: Math.floor(end) - done };
    const partitions = [
      { topic: 't', partition: 0, position: done, ageMs: 0, isRead: true, isStuckAtStart: false, ...offsets },
    ];
    const topic = { topic: 't', topicId: '', committedMs: 0, isLeftOver: false, partitions };
    history.add(Math.floor(second / 10), second * 1000, topic, { left: 0 });
    samples.push({ second, rise: riseOf(history.series), rates: history.rates() });
  }
  return { rate, samples };
}

const always = (value: number) => (): number => value;
const bursts = (every: number, lasting: number, height: number) => (second: number) =>
  second % every < lasting ? height : 0.1;

test.for<[string, Model]>([
  ['a steady group', { written: always(1), capacity: always(2) }],
  ['a group that commits every minute', { written: always(1), capacity: always(2), commitEvery: 60 }],
  ['a sink that commits every ten minutes', { written: always(1), capacity: always(2), commitEvery: 600 }],
  ['a group that commits per batch', { written: always(1), capacity: always(1.3), batch: 1000, backlog: 60 }],
  ['short bursts', { written: bursts(61, 10, 5), capacity: always(1.2) }],
  ['a burst of a minute that takes ten to drain', { written: bursts(1000, 60, 10), capacity: always(1) }],
  ['traffic that doubles every hour', { written: (second) => 2 ** (second / 3600), capacity: always(10) }],
  ['a quiet topic', { written: always(0.0001), capacity: always(1) }],
  ['a group that catches up', { written: always(1), capacity: always(1.2), backlog: 1500 }],
  ['a constant backlog', { written: always(1), capacity: always(1), backlog: 1500 }],
  ['a stalled group', { written: always(1), capacity: (second) => (second < 600 ? 2 : 0) }],
  ['a pause of five minutes', { written: always(1), capacity: (second) => (second % 3000 < 2700 ? 2 : 0) }],
])('the lag of %s is not rising', { tags: ['both'] }, ([, model]) => {
  for (const seed of seeds(3, 100)) {
    const rising = run(model, seed).samples.filter(({ rise }) => rise !== undefined);
    expect(rising.slice(0, 1), `seed ${seed}`).toEqual([]);
  }
});

test.for<[string, number, number, number]>([
  ['far too slow', 0.1, 5, 300],
  ['half as fast as needed', 0.5, 5, 300],
  ['half as fast as needed, and commits every 50 seconds', 0.5, 50, 360],
  ['5% too slow', 0.95, 5, 1800],
])(
  'a group that is %s is reported in time, and stays reported',
  { tags: ['both'] },
  ([, capacity, commitEvery, by]) => {
    for (const seed of seeds(3, 100)) {
      const { rate, samples } = run({ written: always(1), capacity: always(capacity), commitEvery }, seed);
      const later = samples.filter(({ second }) => second >= by);
      expect(later.filter(({ rise }) => rise === undefined).slice(0, 1), `seed ${seed}`).toEqual([]);

      const errors = later
        .flatMap(({ rise, rates }) => [rise!, rates])
        .flatMap(({ inPerSecond, outPerSecond }) => [inPerSecond / rate, outPerSecond / rate / capacity])
        .map((ratio) => Math.abs(ratio - 1));
      expect(Math.max(...errors), `seed ${seed}`).toBeLessThanOrEqual(0.1);
    }
  },
);

// With default settings, Java commits after at most 500 records, and kafkajs after a batch that grows with the lag.
test.for([25, 1000])('a slow group with batches of up to %d seconds is reported within five minutes', (batch) => {
  for (const backlog of [0, 2, 5, 10, 15, 30]) {
    const { samples } = run({ written: always(1), capacity: always(0.5), batch, backlog }, backlog + 1);
    expect(samples.find(({ rise }) => rise !== undefined)?.second, `backlog ${backlog}`).toBeLessThan(300);
  }
});
