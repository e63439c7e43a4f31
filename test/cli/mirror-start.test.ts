import { expect, test } from 'vitest';
import { startNode } from '../admin/backup/support.ts';

test('a mirror starts if a topic is named like a partition of another', async () => {
  const old = await startNode({ topics: { orders: 3, 'orders-2': 1 } });
  const fresh = await startNode();
  expect(await fresh.json('mirror', 'start', 'old', '--from', old.broker.bootstrapServers)).toMatchObject({
    topics: [
      { topic: 'orders', partitions: 3 },
      { topic: 'orders-2', partitions: 1 },
    ],
  });
});
