import { expect, test } from 'vitest';
import { commitOffsets } from '../../src/client/groups/committed-offsets.ts';
import { lagsOf } from '../../src/client/groups/groups.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { watchedClient } from '../support/watched-client.ts';

test('group lag is reported even while a partition has no leader', async () => {
  const { broker } = await startTestBroker({ 'num.partitions': '2' });
  const client = broker.localClient();
  for (const partition of [0, 1]) await client.produce('t', [{ partition, value: 'a' }]);
  const whole = client.cluster.createChild();
  const partitions = [0, 1].map((partition) => ({ topic: 't', partition, offset: 0 }));
  await commitOffsets(whole, 'g', partitions);
  const described = await whole.metadata(['t']);
  for (const each of described.topics[0]!.partitions) {
    if (each.partitionIndex === 1) Object.assign(each, { leaderId: -1 });
  }
  const cluster = watchedClient(client, (request) =>
    request === 'MetadataRequest' ? Promise.resolve(described) : undefined,
  ).cluster.createChild();
  const lags = await lagsOf(cluster, { groupId: 'g', type: 'classic', members: [] });
  expect(lags.map(({ partition, end, lag }) => [partition, end, lag]).sort()).toEqual([
    [0, 1, 1],
    [1, null, null],
  ]);
  whole.close();
  cluster.close();
});
