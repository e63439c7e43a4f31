/** Tools read a resource's configs, change one, and write them all back. Writing back what was read changes nothing. */
import { describe, expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import { ALTER_CONFIGS } from '../../protocol/schema/33-alter-configs.ts';
import { throwIfFailed } from '../../src/client/errors.ts';
import { alterConfigs, describeConfigs } from '../../src/client/resources/configs.ts';
import { imageOf } from './broker-cluster.ts';
import { ObservedCluster } from './observed-cluster.ts';

const MIN_ISR = 'min.insync.replicas';
const SAFE = 'samsa.safe.min.insync.replicas';
const CLUSTER = { type: ConfigResourceType.BROKER, name: '', source: ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG };
const BROKER = { type: ConfigResourceType.BROKER, name: '1', source: ConfigSource.DYNAMIC_BROKER_CONFIG };
const TOPIC = { type: ConfigResourceType.TOPIC, name: 'orders', source: ConfigSource.TOPIC_CONFIG };
const GROUP = { type: ConfigResourceType.GROUP, name: 'billing', source: ConfigSource.GROUP_CONFIG };
const METRICS = { type: ConfigResourceType.CLIENT_METRICS, name: 'all', source: ConfigSource.CLIENT_METRICS_CONFIG };
const LOGGERS = {
  type: ConfigResourceType.BROKER_LOGGER,
  name: '1',
  source: ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG,
};

type Resource = { readonly type: number; readonly name: string; readonly source: number };
type Configs = readonly { readonly name: string; readonly value: string | null }[];

const writers = {
  async AlterConfigs(world: ObservedCluster, { type, name }: Resource, configs: Configs): Promise<void> {
    const link = await world.client.at({ host: 'node1', port: 9092 });
    const resources = [{ resourceType: type, resourceName: name, configs }];
    throwIfFailed((await link.send(ALTER_CONFIGS, { resources })).responses[0]!);
  },
  async IncrementalAlterConfigs(world: ObservedCluster, resource: Resource, configs: Configs): Promise<void> {
    const changes = configs.map(({ name, value }) => ({ name, value, configOperation: AlterConfigOp.SET }));
    await alterConfigs(world.client, resource, changes);
  },
};

/** Each resource, and the configs that it has before the test. */
const CASES: readonly [Resource, Readonly<Record<string, string>>][] = [
  [CLUSTER, {}],
  [CLUSTER, { 'message.max.bytes': '2000000' }],
  [CLUSTER, { [MIN_ISR]: '1' }],
  [CLUSTER, { [MIN_ISR]: '2' }],
  [CLUSTER, { [MIN_ISR]: '2', [SAFE]: 'false' }],
  [CLUSTER, { [SAFE]: 'true' }],
  [BROKER, {}],
  [BROKER, { 'log.cleaner.threads': '2', [SAFE]: 'true' }],
  [TOPIC, {}],
  [TOPIC, { 'cleanup.policy': 'compact,delete', [MIN_ISR]: '2' }],
  [GROUP, { 'share.auto.offset.reset': 'earliest' }],
  [METRICS, { metrics: 'org.apache.kafka', 'interval.ms': '5000' }],
  [LOGGERS, { root: 'WARN' }],
];

/** Reads what is set on a resource itself, as `kafka-configs.sh` does. */
async function ownConfigs(world: ObservedCluster, resource: Resource): Promise<Configs> {
  const described = await world.finish(describeConfigs(world.client, resource));
  return described.flatMap(({ name, value, configSource }) =>
    configSource === resource.source ? { name, value } : [],
  );
}

async function stateOf(world: ObservedCluster) {
  await world.run(100);
  const described = [CLUSTER, BROKER, TOPIC, GROUP, METRICS, LOGGERS].map((each) =>
    describeConfigs(world.client, each),
  );
  return {
    described: await world.finish(Promise.all(described)),
    stored: new Map(imageOf(world.node(1)).configsByResource),
    partition: world.registration,
  };
}

describe.each(Object.entries(writers))('%s', (api, write) => {
  // AlterConfigs cannot change log levels.
  const cases = CASES.filter(([resource]) => resource !== LOGGERS || api !== 'AlterConfigs');

  it.each(cases)('writes back %j with %j, and changes nothing', async (resource, configs) => {
    const world = await ObservedCluster.start([1, 2, 3]);
    const given = Object.entries(configs).map(([name, value]) => ({ name, value }));
    await world.finish(writers.IncrementalAlterConfigs(world, resource, given));
    // With the leader alone, another replica is eligible, which a change of the minimum ISR would undo.
    await world.kill(3);
    await world.kill(2);
    const before = await stateOf(world);

    const read = await ownConfigs(world, resource);
    expect(read).toEqual(expect.arrayContaining(given));
    await world.finish(write(world, resource, read));
    expect(await stateOf(world)).toEqual(before);
  });

  it.each([
    ['message.max.bytes', '2000000', '2'],
    [MIN_ISR, '1', '1'],
  ])('adds the cluster-wide %s=%s, after which the minimum ISR is %s', async (name, value, minIsr) => {
    const world = await ObservedCluster.start([1, 2, 3]);
    await world.finish(write(world, CLUSTER, [...(await ownConfigs(world, CLUSTER)), { name, value }]));
    await world.run(100);
    const described = await world.finish(describeConfigs(world.client, TOPIC, { keys: [MIN_ISR] }));
    expect(described).toMatchObject([{ value: minIsr }]);
  });
});
