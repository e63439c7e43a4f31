import { expect, test } from 'vitest';
import { commitOffsets } from '../../src/client/groups/committed-offsets.ts';
import { findGroup } from '../../src/client/groups/groups.ts';
import { formatPartitions } from '../../src/client/groups/partition-ranges.ts';
import { startTestBroker } from '../support/test-broker.ts';

test('partitions are formatted as ranges and grouped by topic', () => {
  const orders = [7, 2, 0, 1, 10, 9].map((partition) => ({ topic: 'orders', partition }));
  expect(formatPartitions([...orders, { topic: 'bills', partition: 4 }])).toBe('bills 4; orders 0-2,7,9-10');
  expect(formatPartitions([])).toBe('');
});

test('a classic group can be described even if the other group types are disabled on the broker', async () => {
  const { broker } = await startTestBroker({ 'group.coordinator.rebalance.protocols': 'classic' });
  const client = broker.localClient();
  await client.produce('t', [{ value: 'a' }]);
  await commitOffsets(client.cluster, 'g', [{ topic: 't', partition: 0, offset: 1 }]);
  expect(await findGroup(client.cluster, 'g')).toMatchObject({ type: 'classic', state: 'Empty', members: [] });
  await expect(findGroup(client.cluster, 'other')).rejects.toMatchObject({ error: 'GROUP_ID_NOT_FOUND' });
  await client.close();
});
