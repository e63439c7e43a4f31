/** Admin operations that the worker scenarios need. */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { findGroup, lagsOf } from '../../../src/client/groups/groups.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { createTopics } from '../../../src/client/resources/topics.ts';
import { describeQueue } from '../../../src/client/share/queue-state.ts';
import { Transactions } from '../../../src/client/transactions/transactions.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';

export function adminOf(address: string) {
  const config = clientConfig(new Map([['bootstrap.servers', address]]), () => '');
  const cluster = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
  return {
    async createTopic(name: string, numPartitions: number): Promise<void> {
      const link = await cluster.any();
      const topics = [{ name, numPartitions }];
      const [created] = await createTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), topics);
      throwIfFailed(created!);
    },
    async produce(topic: string, values: readonly string[], compression: CompressionType): Promise<void> {
      await new Producer(cluster, { compression }).send(
        topic,
        values.map((value) => ({ value })),
      );
    },
    async transact(topic: string, value: string, isAborted: boolean): Promise<void> {
      const abort = new Error('aborted');
      await new Transactions(topic)
        .run(cluster, async (transaction) => {
          await transaction.send(topic, [{ value }]);
          if (isAborted) throw abort;
        })
        .catch((failure: unknown) => {
          if (failure !== abort) throw failure;
        });
    },
    setGroupConfig: (name: string, key: string, value: string) =>
      alterConfigs(cluster, { type: ConfigResourceType.GROUP, name }, [{ name: key, value, configOperation: 0 }]),
    commit: (groupId: string, topic: string) => commitOffsets(cluster, groupId, [{ topic, partition: 0, offset: 0 }]),
    async describe(groupId: string) {
      const group = await findGroup(cluster, groupId);
      return { ...group, lags: await lagsOf(cluster, group) };
    },
    describeQueue: (groupId: string) => describeQueue(cluster, groupId),
    close: () => cluster.close(),
  };
}
