import { expect, it } from 'vitest';
import type { RequestContext } from '../../../src/broker/handlers/request-context.ts';
import { ClientTopics } from '../../../src/broker/peers/client-topics.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

it("leaves a client's creations beyond the first 8 to later heartbeats, and does not delay other clients", async () => {
  const timeouts: (() => void)[] = [];
  const forward = () => new Promise<never>((_resolve, reject) => timeouts.push(() => reject(new Error('timed out'))));
  const topics = new ClientTopics({ forward }, new SimulatedClock(), silentLogger);
  const heartbeat = (user: string, name: string) => {
    const context = { principal: { type: 'User', name: user }, clientHost: '/10.0.0.1' } as RequestContext;
    topics.create([{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }], context, 1000);
  };

  for (let i = 0; i < 100; i++) heartbeat('zoe', `zoe-${i}`);
  expect(timeouts).toHaveLength(8);
  heartbeat('max', 'max-0');
  expect(timeouts).toHaveLength(9);

  timeouts[0]!();
  await new Promise(setImmediate);
  heartbeat('zoe', 'zoe-99');
  expect(timeouts).toHaveLength(10);
});
