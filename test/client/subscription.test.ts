import { expect, onTestFinished, test, vi } from 'vitest';
import { Subscription } from '../../src/client/groups/subscription.ts';
import { startTestBroker } from '../support/test-broker.ts';

/** Creates a subscription to all topics on a broker that has one topic, and spies on its topic lookups. */
async function subscriptionToAll() {
  const { broker } = await startTestBroker();
  const client = broker.localClient();
  await client.produce('orders', [{ value: 'a' }]);
  const cluster = client.cluster.createChild();
  onTestFinished(() => cluster.close());
  const looks = vi.spyOn(cluster, 'metadata');
  return { subscription: new Subscription(cluster, { matching: async (names) => names }), looks };
}

test('concurrent calls share one topic lookup', async () => {
  const { subscription, looks } = await subscriptionToAll();
  const [first, second] = await Promise.all([subscription.topics(), subscription.topics()]);
  expect(first).toEqual(['orders']);
  expect(second).toBe(first);
  expect(await subscription.topics()).toBe(first);
  expect(looks).toHaveBeenCalledTimes(1);
});

test('a failed topic lookup is retried', async () => {
  const { subscription, looks } = await subscriptionToAll();
  looks.mockRejectedValueOnce(new Error('no broker'));
  await expect(subscription.topics()).rejects.toThrow('no broker');
  expect(await subscription.topics()).toEqual(['orders']);
});
