import { expect, test, vi } from 'vitest';
import { type Acknowledge, Lock, type Outcome } from '../../../src/client/share/lock.ts';
import { MessageMemory, messagePool } from '../../../src/services/http/messages/message-memory.ts';
import { holdLocked } from '../../../src/services/http/queues/shared-consumers.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const LOCK_MS = 30_000;

/** A lock whose leader confirms everything, and whose retry is being written until `finishRetry` is called. */
function held() {
  const clock = new SimulatedClock();
  const sent: Acknowledge[] = [];
  const send = async (lock: Lock, type: Acknowledge): Promise<void> => {
    if (lock.refusal !== undefined) throw lock.refusal;
    sent.push(type);
    await Promise.resolve();
    if (type === 'renew') lock.extend(LOCK_MS);
    else lock.confirm();
  };
  const partition = { topic: 'jobs', topicId: 'id', partition: 0 };
  const lock = new Lock({ partition, offset: 0, durationMs: LOCK_MS, clock, send });
  let finishRetry = (): void => {};
  const written = new Promise<Outcome>((resolve) => {
    finishRetry = () => resolve('accept');
  });
  const retry = vi.fn(() => written);
  lock.beforeRelease = retry;
  return { lock, clock, sent, retry, finishRetry };
}

test('a lock that is released unused lets go of its message before the leader confirms', () => {
  const { lock } = held();
  lock.releaseUnused();
  expect(lock.beforeRelease).toBeUndefined();
});

test('only the first outcome takes effect', async () => {
  const { lock, sent, retry, finishRetry } = held();
  finishRetry();
  expect(await Promise.allSettled([lock.settle('accept'), lock.settle('release', { delayMs: 1 })])).toMatchObject([
    { status: 'fulfilled' },
    { status: 'rejected', reason: { error: 'INVALID_RECORD_STATE' } },
  ]);
  expect(retry).not.toHaveBeenCalled();
  expect(sent).toEqual(['accept']);
});

test('a lock does not expire while its retry is being prepared', async () => {
  const { lock, clock, sent, finishRetry } = held();
  await clock.advance(LOCK_MS - 1000);
  const released = lock.settle('release');
  await clock.advance(3 * LOCK_MS);
  finishRetry();
  await released;
  await clock.advance(LOCK_MS);
  expect(sent.at(-1)).toBe('accept');
});

test('a message is charged while its retry is being prepared, even if its lock is lost', async () => {
  const { lock, clock, finishRetry } = held();
  const pool = messagePool(0);
  const content = { key: null, value: Buffer.alloc(100_000), headers: [] };
  const message = { topic: 'jobs', partition: 0, offset: 0, timestamp: 0, ...content };
  holdLocked([{ message, lock, deliveryCount: 1 }], new MessageMemory(pool, 'worker', clock));
  // Only an empty pool has room for a gigabyte.
  const isEmpty = () => new MessageMemory(pool, 'other', clock).grow(2 ** 30);
  const released = lock.settle('release');
  lock.lose('the leader has changed');
  expect(isEmpty()).toBe(false);
  finishRetry();
  await expect(released).rejects.toThrow('the leader has changed');
  expect(isEmpty()).toBe(true);
});
