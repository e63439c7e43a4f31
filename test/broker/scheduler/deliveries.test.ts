import { expect, test } from 'vitest';
import { Deliveries } from '../../../src/broker/scheduler/deliveries.ts';
import { SchedulerState } from '../../../src/broker/scheduler/scheduler-state.ts';
import { Semaphore } from '../../../src/common/async/semaphore.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

/** Returns the indexes of the messages that are read, if each has its own partition and no delivery ever ends. */
async function started(messages: readonly (readonly [owner: string, bytes: number])[]) {
  const clock = new SimulatedClock();
  const state = new SchedulerState();
  const topicId = 'AAAAAAAAAAAAAAAAAAAAAg';
  for (const [id, [owner, bytes]] of messages.entries()) {
    const value = { topicId, partition: id, dueMs: 0, owner, key: null, value: Buffer.alloc(bytes), headers: [] };
    state.replay(id, -1, { kind: 'message', key: { id }, value });
  }
  const offsets: number[] = [];
  const log = { reader: () => ({ read: (offset: number) => new Promise(() => offsets.push(offset)) }) };
  const ports = {
    clock,
    dueClock: clock,
    image: () => ({ topicsById: new Map([[topicId, { name: 't' }]]), configs: () => new Map() }),
    maxMessageBytes: () => 2e6,
    withinBudget: async (work: () => unknown) => work(),
    permits: new Semaphore({ total: 64 }),
    largePermits: new Semaphore({ total: 2.5e6 }),
  };
  new Deliveries(state, log as never, ports as never).start();
  await clock.advance(1000);
  return offsets.sort();
}

test('large messages that are due together are read within a budget, and do not hold up small ones', async () => {
  const messages = [1e6, 1e6, 1e6, 1e6, 10].map((bytes) => ['a', bytes] as const);
  expect(await started(messages)).toEqual([0, 1, 4]);
});
