import { expect, test } from 'vitest';
import { Deliveries } from '../../../src/broker/scheduler/deliveries.ts';
import { SchedulerState } from '../../../src/broker/scheduler/scheduler-state.ts';
import { Semaphore } from '../../../src/common/async/semaphore.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

test('large messages that are due together are read within a budget, and do not hold up small ones', async () => {
  const clock = new SimulatedClock();
  const state = new SchedulerState();
  const topicId = 'AAAAAAAAAAAAAAAAAAAAAg';
  for (const [id, bytes] of [1e6, 1e6, 1e6, 1e6, 10].entries()) {
    const value = { topicId, partition: id, dueMs: 0, owner: 'a', key: null, value: Buffer.alloc(bytes), headers: [] };
    state.replay(id, -1, { kind: 'message', key: { id }, value });
  }
  const offsets: number[] = [];
  const log = { reader: () => ({ read: (offset: number) => new Promise(() => offsets.push(offset)) }) };
  const ports = {
    clock,
    dueClock: clock,
    image: () => ({ topicsById: new Map([[topicId, { name: 't' }]]), configs: () => new Map() }),
    maxMessageBytes: () => 2e6,
    inTurn: async (work: () => unknown) => work(),
    permits: new Semaphore(() => 64),
    largePermits: new Semaphore(() => 2.5e6),
  };
  new Deliveries(state, log as never, ports as never).start();
  await clock.advance(1000);
  expect(offsets.sort()).toEqual([0, 1, 4]);
});
