/**
 * Tests the replication throttle against the rules of Apache Kafka's `ReplicationQuotaManager` and
 * `ReplicaManager.shouldLeaderThrottle`.
 */
import { expect, it } from 'vitest';
import { SyncPromise } from '../../../src/common/async/sync-promise.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { Replicas, throttle } from './replicas.ts';

const ONLY_LEADER = { throttledReplicas: { leader: ['0:1'], follower: [] } };

it('the replication rate is averaged over the last eleven seconds', async () => {
  const clock = new SimulatedClock();
  const limit = throttle({ clock }, 'leader', 1, () => 1000);
  expect([limit.bytesPerSecond, limit.isExceeded]).toEqual([0, false]);
  limit.record(3000);
  expect([limit.bytesPerSecond, limit.isExceeded]).toEqual([3000, true]);
  await clock.advance(2000);
  expect(limit.bytesPerSecond).toBe(1500);
  await clock.advance(1000);
  expect([limit.bytesPerSecond, limit.isExceeded]).toEqual([1000, false]);
  limit.record(8000);
  await clock.advance(7999);
  expect(limit.isExceeded).toBe(true);
  await clock.advance(1);
  expect(limit.bytesPerSecond).toBe(1000);
});

it('recorded bytes stop counting towards the rate when their one-second window expires', async () => {
  const clock = new SimulatedClock();
  const limit = throttle({ clock }, 'leader', 1, () => 1000);
  await clock.advance(5000);
  limit.record(1);
  await clock.advance(999);
  limit.record(500);
  await clock.advance(1);
  limit.record(20_000);
  await clock.advance(10_000);
  // The first window, with 501 bytes, has expired after eleven seconds.
  expect(limit.bytesPerSecond).toBe(2000);
});

it.each([
  [['*'], true],
  [['0:1'], true],
  [['0:2', '1:1'], false],
  [[], false],
])('matching partition 0 on broker 1 against the throttled replica list %o returns %s', async (leader, expected) => {
  const replicas = await Replicas.open(2, { config: { throttledReplicas: { leader, follower: [] } } });
  expect(throttle(replicas, 'leader', 1, () => 1).concerns(replicas.leader)).toBe(expected);
  expect(throttle(replicas, 'follower', 1, () => 1).concerns(replicas.leader)).toBe(false);
});

it('a leader throttles followers that are outside the ISR by making their fetches wait', async () => {
  const replicas = await Replicas.open(3, { isr: [1, 2], config: ONLY_LEADER });
  await replicas.append('a');
  const limit = throttle(replicas, 'leader', 1, () => 1000);
  const options = { throttle: limit };
  expect((await replicas.fetch(3, { fetchOffset: 0 }, options)).recordsBytes).toBeGreaterThan(0);
  limit.record(2000);
  expect((await replicas.fetch(3, { fetchOffset: 0 }, options)).recordsBytes).toBe(0);
  expect((await replicas.fetch(2, { fetchOffset: 0 }, options)).recordsBytes).toBeGreaterThan(0);
  const waiting = replicas.startFetch(3, { fetchOffset: 0 }, { ...options, maxWaitMs: 500 });
  let isAnswered = false;
  const responded = (): void => {
    isAnswered = true;
  };
  if (waiting instanceof SyncPromise) waiting.then(responded, responded);
  await replicas.append('b');
  expect(isAnswered).toBe(false);
  await replicas.clock.advance(500);
  expect(isAnswered).toBe(true);
});
