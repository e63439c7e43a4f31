/** Health checks, such as Micronaut's, compare the replication settings of DescribeConfigs with the broker count. */
import { expect, test } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { DESCRIBE_CONFIGS } from '../../../protocol/schema/32-describe-configs.ts';
import { CAPPED_WHILE_UNSET } from '../../../src/common/config/samsa-defaults.ts';
import { type EmbeddedBroker, type EmbeddedCluster, startBroker, startCluster } from '../../../src/index.ts';

const { BROKER, TOPIC } = ConfigResourceType;

async function described(target: EmbeddedBroker | EmbeddedCluster, resourceType: number, resourceName: string) {
  const { client } = target.brokers[0]!;
  const { results } = await client.request(DESCRIBE_CONFIGS, 4, {
    resources: [{ resourceType, resourceName, configurationKeys: null }],
  });
  return Object.fromEntries(results[0]!.configs.map(({ name, value }) => [name, Number(value)]));
}

test.each([
  [1, 1],
  [2, 1],
  [3, 2],
])(
  '%i brokers report the replication that internal topics get, before and after they exist',
  async (brokers, minIsr) => {
    await using cluster = await startCluster({ brokers });
    const expected = Object.fromEntries(
      CAPPED_WHILE_UNSET.map((key) => [key, key.endsWith('.isr') ? minIsr : brokers]),
    );
    expect(await described(cluster, BROKER, '1')).toMatchObject(expected);

    await cluster.transaction((tx) => tx.send('orders', { value: 'tea' }));
    expect(await described(cluster, BROKER, '1')).toMatchObject(expected);
    expect(await described(cluster, TOPIC, '__transaction_state')).toMatchObject({ 'min.insync.replicas': minIsr });
    expect((await cluster.getTopicMetadata('__transaction_state')).partitions[0]!.replicaNodes).toHaveLength(brokers);
  },
);

test('a value that the user has set is reported as it is', async () => {
  const configs = { 'transaction.state.log.min.isr': 2 };
  await using broker = await startBroker({ configs });
  expect(await described(broker, BROKER, '1')).toMatchObject(configs);
});
