import { expect, test } from 'vitest';
import { KafkaError } from '../../protocol/errors.ts';
import { committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import type { LocalClient } from '../../src/client/local/local-client.ts';
import { Transactions } from '../../src/client/transactions/transactions.ts';
import { seededRandom } from '../../src/common/platform/random.ts';
import { startTestBroker } from '../support/test-broker.ts';

const settings = { 'transaction.state.log.num.partitions': '1', 'offsets.topic.num.partitions': '1' };
const ORDERS = 20;

/**
 * Makes the client lose some responses after the broker has processed the requests. `share` is the fraction of
 * responses to lose.
 */
function loseResponses(client: LocalClient, share: number): { lost: number } {
  const random = seededRandom(7);
  const count = { lost: 0 };
  const request = client.request.bind(client);
  client.request = async (...given) => {
    const response = await request(...given);
    if (random.float() >= share) return response;
    count.lost += 1;
    throw new KafkaError('NETWORK_EXCEPTION', 'the response was lost');
  };
  return count;
}

test('an order-billing pipeline processes each order exactly once, despite lost responses and failed transactions', {
  tags: 'long',
}, async () => {
  const { broker } = await startTestBroker(settings);
  const client = broker.localClient();
  await client.createTopics([{ name: 'orders' }, { name: 'bills' }]);
  const orders = Array.from({ length: ORDERS }, (_, i) => ({ value: `${i}` }));
  await client.produce('orders', orders);
  const count = loseResponses(client, 0.1);
  const transactions = new Transactions('billing');
  const place = { topic: 'orders', partition: 0 };
  let failures = 0;
  for (;;) {
    const committed = await committedOffsets(client.cluster, 'billing', [place]);
    const offset = committed.get('orders-0')?.offset ?? 0;
    if (offset === ORDERS) break;
    await transactions
      .run(client.cluster, async (transaction) => {
        await transaction.send('bills', [orders[offset]!]);
        await transaction.commitOffsets('billing', [{ ...place, offset: offset + 1 }]);
        if (offset % 5 === 0 && failures <= offset / 5) throw new Error('the biller fails');
      })
      .catch(() => {
        failures += 1;
      });
  }
  expect([failures, count.lost > 10]).toEqual([ORDERS / 5, true]);
  const reader = broker.localClient();
  const partitions = [{ topic: 'bills', partition: 0, offset: 0 }];
  const [read] = await reader.fetch({ partitions, isolation: 'read_committed' });
  expect(read!.messages.map(({ value }) => String(value))).toEqual(orders.map(({ value }) => value));
});
