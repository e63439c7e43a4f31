import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { AdjustableClock } from '../../src/common/platform/adjustable-clock.ts';
import { NodeFileSystem } from '../../src/common/platform/files/node-file-system.ts';
import { type EmbeddedBroker, startBroker, startCluster } from '../../src/index.ts';
import { linesLogger } from '../support/lines-logger.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../support/timeouts.ts';
import { loopIterations } from '../support/turns.ts';

const DAY_MS = 24 * 3_600_000;

async function started(): Promise<EmbeddedBroker> {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  return broker;
}

describe('the broker clock', () => {
  test("is independent of the test runner's fake timers, and the broker keeps working while they are enabled", async () => {
    vi.useFakeTimers({ now: 0, toFake: [...FAKED] });
    onTestFinished(() => void vi.useRealTimers());
    const broker = await started();
    const beforeMs = broker.clock.now();
    expect(beforeMs).toBeGreaterThan(Date.UTC(2024));
    await broker.createTopic('t', { configs: { 'compression.type': 'gzip' } });
    await broker.produce('t', { value: 'a' });
    const stream = broker.stream('t');
    expect(String((await stream.next()).value.value)).toBe('a');
    await broker.clock.advance(3_600_000);
    expect(broker.clock.now() - beforeMs).toBeGreaterThanOrEqual(3_600_000);
    expect(await broker.waitFor(async () => (await broker.records('t')).length === 1, POLL_TIMEOUT_MS)).toBe(true);
    await expect(broker.waitFor(() => false, { timeout: 20 })).rejects.toThrow('after 20 ms');
    await stream.return();
    await broker.reset();
    await broker.close();
    expect(Date.now()).toBe(0);
  });

  test('concurrent advances add up, and each timer fires once and in order', async () => {
    const inner = new SimulatedClock();
    const clock = new AdjustableClock(inner);
    const startMs = clock.monotonic();
    const fired: number[] = [];
    for (const dueMs of [1_500, 500, 2_500]) clock.after(dueMs, () => fired.push(clock.monotonic() - startMs));
    await Promise.all([clock.advance(1_000), clock.advance(1_000)]);
    expect(clock.monotonic() - startMs).toBe(2_000);
    expect(fired).toEqual([500, 1_500]);
    await clock.advance(1_000);
    expect(fired).toEqual([500, 1_500, 2_500]);
  });

  test('advancing the clock by a month takes only a few thousand event loop iterations, even with a one-second timer', async () => {
    const clock = new AdjustableClock(new SimulatedClock());
    const startMs = clock.monotonic();
    let fired = 0;
    const again = (): void => {
      fired++;
      clock.after(1_000, again);
    };
    again();
    const order: string[] = [];
    clock.after(50_000, () => order.push('later'));
    clock.after(40_000, () => order.push('sooner'));
    await clock.advance(30 * 24 * 3_600_000);
    expect(fired).toBeGreaterThan(1_000);
    expect(fired).toBeLessThan(10_000);
    expect(order).toEqual(['sooner', 'later']);
    expect(clock.monotonic() - startMs).toBe(30 * 24 * 3_600_000);
  });

  test('maintenance timers fire only a few times while the clock advances, and never delay other timers', async () => {
    const clock = new AdjustableClock(new SimulatedClock());
    const startMs = clock.monotonic();
    const upkeep: number[] = [];
    const again = (): void => {
      upkeep.push(clock.monotonic() - startMs);
      clock.after(1_000, again, 'upkeep');
    };
    clock.after(1_000, again, 'upkeep');
    const deadlines: number[] = [];
    const deadline = (): void => void deadlines.push(clock.monotonic() - startMs);
    // The second timer starts when the first one fires.
    clock.after(5_000, () => {
      deadline();
      clock.after(7_000, deadline);
    });
    await clock.advance(DAY_MS);
    expect(upkeep.length).toBeLessThan(10);
    expect(upkeep.at(-1)).toBe(DAY_MS);
    expect(deadlines).toEqual([5_000, 12_000]);
  });

  test('advancing the clock fires the same timers no matter how much real time passes meanwhile', async () => {
    const firedWith = async (realMsPerTimer: number): Promise<number[]> => {
      const inner = new SimulatedClock();
      const clock = new AdjustableClock(inner);
      const firedMs: number[] = [];
      // Simulate an idle worker: each fetch waits for 50 ms, and the timer for the next fetch is marked as a
      // maintenance (`upkeep`) timer.
      const fetch = (): void => {
        clock.after(50, () => {
          firedMs.push(clock.monotonic());
          clock.after(1, fetch, 'upkeep');
          void inner.advance(realMsPerTimer);
        });
      };
      fetch();
      await clock.advance(4_000);
      return firedMs;
    };
    expect([await firedWith(0), await firedWith(2)]).toEqual([[50], [50]]);
  });

  test('advancing the clock by a week runs all tasks that become due, and needs only a small number of event loop iterations', async () => {
    const warnings: unknown[] = [];
    const note = (...about: unknown[]): void => void warnings.push(about);
    const quiet = (): void => {};
    const logger = { log: quiet, info: quiet, debug: quiet, warn: note, error: note };
    const broker = await startBroker({ topics: { t: 1 }, logger });
    onTestFinished(() => broker.close());
    await broker.produce('t', { value: 'a' });
    const transaction = broker.transaction(async (open) => {
      await open.send('t', { value: 'never committed' });
      const turns = loopIterations();
      await broker.clock.advance(8 * DAY_MS);
      // Running every heartbeat and checkpoint that is due during the week would take 10,000 event loop iterations.
      expect(turns()).toBeLessThan(1_000);
      expect(await broker.records('t')).toEqual([]);
    });
    // The transaction was aborted after a minute, and its transactional ID expired `transactional.id.expiration.ms`
    // later.
    await expect(transaction).rejects.toMatchObject({ error: 'INVALID_PRODUCER_ID_MAPPING' });
    await broker.produce('t', { value: 'b' });
    expect((await broker.records('t')).map(({ value }) => String(value))).toEqual(['b']);
    expect(warnings).toEqual([['aborted timed-out transactions', expect.anything()]]);
  });

  test('a transaction succeeds after its transactional ID has expired, but not after it was fenced', async () => {
    const configs = {
      'node.id': 1,
      'transactional.id.expiration.ms': 60_000,
      'transaction.remove.expired.transaction.cleanup.interval.ms': 10_000,
    };
    const broker = await startBroker({ topics: { t: 1 }, configs });
    onTestFinished(() => broker.close());
    const send = (value: string) => broker.transaction((open) => open.send('t', { value }));
    await send('a');
    await broker.clock.advance(120_000);
    await send('b');
    await broker.fenceProducer('samsa-embedded-1-0');
    await broker.clock.advance(5000);
    await expect(send('fenced')).rejects.toMatchObject({ error: 'PRODUCER_FENCED' });
    await send('c');
    expect((await broker.records('t')).map(({ value }) => String(value))).toEqual(['a', 'b', 'c']);
  });

  test('advance accepts only a finite, non-negative number', async () => {
    const clock = new AdjustableClock(new SimulatedClock());
    for (const ms of ['5', Number.NaN, Number.POSITIVE_INFINITY, -1, undefined]) {
      // Bypass the type checker, as a plain JavaScript caller would.
      await expect(Reflect.apply(clock.advance, clock, [ms])).rejects.toThrow(`cannot advance the clock by ${ms} ms`);
    }
  });
});

/** All the timer APIs that vitest can fake. */
const FAKED = [
  'setTimeout',
  'clearTimeout',
  'setInterval',
  'clearInterval',
  'setImmediate',
  'clearImmediate',
  'Date',
  'performance',
  'queueMicrotask',
] as const;

test("advancing a cluster's clock by a week expires records on all brokers, without a failover", async () => {
  await using cluster = await startCluster({ topics: { orders: { configs: { 'retention.ms': DAY_MS } } } });
  await cluster.produce('orders', { value: 'tea' });
  const leadership = async () => {
    const { leaderId, leaderEpoch } = (await cluster.getTopicMetadata('orders')).partitions[0]!;
    return { leaderId, leaderEpoch, controller: (await cluster.activeController()).nodeId };
  };
  const before = await leadership();
  const startMs = cluster.clock.now();
  await cluster.clock.advance(7 * DAY_MS);
  expect(await cluster.records('orders')).toEqual([]);
  const { timestamp } = await cluster.produce('orders', { value: 'milk' });
  expect(timestamp).toBeGreaterThanOrEqual(startMs + 7 * DAY_MS);
  expect(await leadership()).toEqual(before);
});

describe.each([
  ['broker', startBroker],
  ['cluster', startCluster],
])('resetting a %s', (_, start) => {
  test('sets the clock back to real time, so that records produced afterwards do not expire early', async () => {
    await using samsa = await start({ topics: { orders: 1 } });
    await samsa.produce('orders', { value: 'tea' });
    // The reset also undoes an advance that the test did not await.
    const advancing = samsa.clock.advance(30 * DAY_MS);
    await samsa.reset();
    await advancing;
    expect(samsa.clock.now()).toBeLessThanOrEqual(Date.now());
    expect(samsa.clock.now()).toBeGreaterThan(Date.now() - DAY_MS);

    // External clients take timestamps from the system clock.
    await samsa.produce('orders', { value: 'milk', timestamp: Date.now() });
    await samsa.clock.advance(DAY_MS);
    expect((await samsa.records('orders')).map(({ value }) => String(value))).toEqual(['milk']);
    // Retention still works: the records are deleted after the default retention period of 7 days.
    await samsa.clock.advance(7 * DAY_MS);
    await samsa.waitFor(async () => (await samsa.records('orders')).length === 0, POLL_TIMEOUT_MS);
  });
});

test('on a real disk, advancing the clock resolves only after delays, timeouts and retention have taken effect', async () => {
  const topics = { delayed: 1, blocked: 1, expiring: { numPartitions: 4, configs: { 'retention.ms': DAY_MS } } };
  await using broker = await startBroker({ storage: 'temporary', topics });
  await broker.produce('delayed', { value: 'tea', delayMs: 10_000 });
  await broker.clock.advance(10_000);
  expect(await broker.records('delayed')).toHaveLength(1);

  const transaction = broker.transaction(async (open) => {
    await open.send('blocked', { value: 'aborted' });
    await broker.produce('blocked', { value: 'tea' });
    await broker.clock.advance(80_000);
    expect(await broker.records('blocked')).toHaveLength(1);
  });
  await expect(transaction).rejects.toMatchObject({ error: expect.stringMatching(/FENCED|EPOCH/) });

  for (const partition of [0, 1, 2, 3]) await broker.produce('expiring', { partition, value: 'tea' });
  await broker.clock.advance(2 * DAY_MS);
  expect(await broker.records('expiring')).toEqual([]);
});

test('advancing the clock during a write to a real disk does not make the disk look stalled', async () => {
  const lines: string[] = [];
  const configs = { 'broker.session.timeout.ms': NEVER_MS };
  const broker = await startBroker({ storage: 'temporary', configs, logger: linesLogger(lines) });
  onTestFinished(() => broker.close());
  await broker.createTopic('orders');
  await broker.produce('orders', { value: 'tea' });

  let finishWrites!: () => void;
  const held = new Promise<void>((resolve) => {
    finishWrites = resolve;
  });
  const checkpoints = vi.spyOn(NodeFileSystem.prototype, 'replaceFile').mockReturnValue(held);
  onTestFinished(() => {
    checkpoints.mockRestore();
    finishWrites();
  });
  for (let step = 0; step < 50; step++) await broker.clock.advance(NEVER_MS / 30);

  expect(checkpoints).toHaveBeenCalled();
  expect(lines.filter((line) => line.includes('stalled'))).toEqual([]);
});

test('waitTimeoutMs sets the default timeout of the wait methods, and still applies after a reset', async () => {
  const broker = await started();
  broker.waitTimeoutMs = 20;
  await broker.reset();
  await expect(broker.waitFor(() => false)).rejects.toThrow(' 20 ms');
  await expect(broker.waitFor(() => false, 30)).rejects.toThrow(' 30 ms');
});
