import { expect, it } from 'vitest';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { ExpiryClock } from '../../../src/broker/log/expiry-clock.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, NOW, TOPIC_ID } from './fixture.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

class SkewedClock extends SimulatedClock {
  skewMs = 0;
  sleptMs = 0;

  override now(): number {
    return super.now() + this.skewMs + this.sleptMs;
  }
}

async function opened() {
  const clock = new SkewedClock(NOW);
  const fs = new MemoryFileSystem();
  await fs.makeDirectory('/data');
  const ports = { clock, fs, logger: silentLogger };
  const options = { directory: '/data', suspendedMs: () => clock.sleptMs, graceMs: () => 60 * MINUTE_MS };
  return { clock, ports, expiryClock: new ExpiryClock({ ...ports, ...options }) };
}

it.each([
  ['an 8-day system suspend', { sleptMs: 8 * DAY_MS }, 8 * DAY_MS],
  ['a 5-minute forward clock jump', { skewMs: 5 * MINUTE_MS }, 5 * MINUTE_MS],
  ['a 5-minute backward clock jump', { skewMs: -5 * MINUTE_MS }, -5 * MINUTE_MS],
])('the clock used for expiring data reflects %s immediately', async (_, change, expectedMs) => {
  const { clock, expiryClock } = await opened();
  Object.assign(clock, change);
  expect([expiryClock.now() - NOW, expiryClock.jump]).toEqual([expectedMs, undefined]);
});

it('the expiry clock keeps running during the grace period after a clock jump, and a second jump restarts the grace period', async () => {
  const { clock, expiryClock } = await opened();
  clock.skewMs = DAY_MS;
  expect(expiryClock.now()).toBe(NOW);
  await clock.advance(59 * MINUTE_MS);
  clock.skewMs = 8 * DAY_MS;
  expect(expiryClock.jump).toEqual({ aheadMs: 8 * DAY_MS, remainingMs: 60 * MINUTE_MS });
  await clock.advance(59 * MINUTE_MS);
  expect(expiryClock.now()).toBe(NOW + 118 * MINUTE_MS);
  await clock.advance(MINUTE_MS);
  expect(expiryClock.now()).toBe(NOW + 119 * MINUTE_MS + 8 * DAY_MS);
});

it('after a jump back, the earlier time decides what expires, and the node keeps the later one for the grace period', async () => {
  const { clock, expiryClock } = await opened();
  expiryClock.start();
  clock.skewMs = -DAY_MS;
  expect([expiryClock.now(), expiryClock.nodeClock.now()]).toEqual([NOW - DAY_MS, NOW]);
  await clock.advance(59 * MINUTE_MS);
  expect(expiryClock.jump).toEqual({ aheadMs: -DAY_MS, remainingMs: MINUTE_MS });
  await clock.advance(MINUTE_MS);
  expect([expiryClock.nodeClock.now(), expiryClock.jump]).toEqual([clock.now(), undefined]);
  await expiryClock.stop();
});

it('short suspensions do not add up to a jump back', async () => {
  const { clock, expiryClock } = await opened();
  expiryClock.start();
  for (const _ of [1, 2, 3]) {
    clock.sleptMs += 6 * MINUTE_MS;
    expiryClock.now();
  }
  await clock.advance(MINUTE_MS);
  expect(expiryClock.jump).toBeUndefined();
  await expiryClock.stop();
});

it('after 8 days of downtime, the warning says that overdue jobs are held back, and how to release them', async () => {
  const { ports } = await opened();
  await ports.fs.replaceFile('/data/.samsa-clock', `${NOW - 8 * DAY_MS} -1\n`);
  const warnings: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: unknown, message?: string) => void warnings.push(message) };
  const clock = new ExpiryClock({ ...ports, logger, directory: '/data', suspendedMs: () => 0, graceMs: () => DAY_MS });
  clock.start();
  await clock.stop();
  expect(warnings).toEqual([expect.stringMatching(/delayed messages and retries .* held back.*grace\.ms=0/)]);
});

it('after a virtual machine has slept for a weekend, only expiry waits, but a jump of over a week also holds back deliveries', async () => {
  const { clock, ports } = await opened();
  const run = async (skewMs = clock.skewMs) => {
    const expiryClock = new ExpiryClock({ ...ports, directory: '/data', suspendedMs: () => 0, graceMs: () => DAY_MS });
    expiryClock.start();
    clock.skewMs = skewMs;
    await clock.advance(MINUTE_MS);
    await expiryClock.stop();
    return [clock.now() - expiryClock.now(), expiryClock.deliveryLagMs].map((ms) => Math.round(ms / DAY_MS));
  };
  expect(await run(3 * DAY_MS)).toEqual([3, 0]);
  expect(await run()).toEqual([3, 0]);
  expect(await run(8 * DAY_MS)).toEqual([8, 8]);
  expect(await run()).toEqual([8, 8]);
});

it('compaction pauses during the grace period after a clock jump', async () => {
  const { clock, ports, expiryClock } = await opened();
  const config = { ...defaultLogConfig, cleanupPolicy: new Set(['compact'] as const), segmentBytes: 100 };
  const logs = await LogManager.open({ ...ports, expiryClock, dirs: ['/data'], configFor: () => config });
  const log = await logs.getOrCreate({ topic: 'orders', partition: 0 }, TOPIC_ID);
  for (const key of ['a', 'a', 'a']) await append(log, batch([key]));
  log.updateHighWatermark(3);
  clock.skewMs = 8 * DAY_MS;
  expect(await logs.compact()).toBe(false);
  clock.skewMs = 0;
  expect(await logs.compact()).toBe(true);
  await logs.close();
});
