/**
 * Scenarios for the controller APIs that manage features, registrations and all types of configs. Each scenario cleans
 * up after itself.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { EntryOf, RequestOf } from '../../harness/raw/connection.ts';
import type { Target } from './target.ts';

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA';
/** A UUID that does not identify anything in the cluster. */
const UNUSED = 'AAAAAAAAAAAAAAAAAAAAyA';
const TOPIC = 2;
const BROKER = 4;
const LOGGER = 8;
const CLIENT_METRICS = 16;
const GROUP = 32;
const SET = 0;
const DELETE = 1;

/** Waits briefly, because Apache Kafka acknowledges a change before its broker has applied it. */
const settled = () => sleep(500);

export async function controller(broker: Target) {
  await features(broker);
  await configResources(broker);
  await partitions(broker);
  await controllerListener(broker);
}

async function partitions({ ask }: Target) {
  const topics = [{ name: 'moved', numPartitions: 2, replicationFactor: 1 }];
  await ask(null, 'CreateTopics', 7, { topics, timeoutMs: 10_000 });
  await settled();
  const elect = (
    what: string,
    electionType: number,
    topicPartitions: RequestOf<'ElectLeaders'>['topicPartitions'],
    version = 2,
  ) => ask(`elect ${what}`, 'ElectLeaders', version, { electionType, topicPartitions, timeoutMs: 5000 });
  const named = [
    { topic: 'moved', partitions: [0, 1, 7, 0] },
    { topic: 'missing', partitions: [0] },
  ];
  for (const type of [0, 1, 5]) {
    await elect(`listed partitions, type ${type}`, type, named);
    await elect(`listed partitions, type ${type}, version 1`, type, named, 1);
  }
  await elect('no topics', 0, []);
  await elect('no partitions', 0, [{ topic: 'moved', partitions: [] }]);
  await elect('version 0', 0, named, 0);

  const move = (what: string, replicas: (number[] | null)[], more = {}, version = 1) =>
    ask(`reassign ${what}`, 'AlterPartitionReassignments', version, {
      topics: [{ name: 'moved', partitions: replicas.map((each, i) => ({ partitionIndex: i % 2, replicas: each })) }],
      timeoutMs: 5000,
      ...more,
    });
  await move('to the current replicas', [[1], [1]]);
  await move('to unknown brokers', [[1, 2], [2]]);
  await move('to no replicas and to broker -1', [[], [-1]]);
  await move('to one broker twice', [[1, 1]]);
  await move('with nothing to cancel', [null]);
  await move('and cancel', [[1], [1], null]);
  await move('with a fixed replication factor', [[1, 2], []], { allowReplicationFactorChange: false });
  await move('version 0', [[1]], {}, 0);
  await move('unknown partitions', [], {
    topics: [
      { name: 'moved', partitions: [{ partitionIndex: 7, replicas: [1] }] },
      {
        name: 'missing',
        partitions: [
          { partitionIndex: 0, replicas: [1] },
          { partitionIndex: 1, replicas: null },
        ],
      },
    ],
  });
  await move('nothing', [], { topics: [] });
  const moving = (what: string, topics: RequestOf<'ListPartitionReassignments'>['topics']) =>
    ask(`list reassignments: ${what}`, 'ListPartitionReassignments', 0, { topics, timeoutMs: 5000 });
  await moving('all', null);
  await moving('none', []);
  await moving('listed partitions', [
    { name: 'moved', partitionIndexes: [0, 7] },
    { name: 'missing', partitionIndexes: [0] },
  ]);
  for (const endpointType of [1, 2, 3]) {
    await ask(`cluster, endpoints of type ${endpointType}`, 'DescribeCluster', 2, {
      endpointType,
      includeClusterAuthorizedOperations: true,
    });
  }
  await ask(null, 'DeleteTopics', 6, { topics: [{ name: 'moved', topicId: ZERO }], timeoutMs: 10_000 });
}

async function controllerListener({ askController: ask }: Target) {
  for (const [version, endpointType] of [
    [2, 1],
    [2, 2],
    [2, 3],
    [1, 2],
  ] as const) {
    await ask(`controllers, type ${endpointType}`, 'DescribeCluster', version, {
      endpointType,
      includeClusterAuthorizedOperations: true,
    });
  }
  await ask('controllers, version 0', 'DescribeCluster', 0, {});
  const { clusterId } = await ask(null, 'DescribeCluster', 2, { endpointType: 2 });
  for (const [brokerId, brokerEpoch] of [
    [1, -1],
    [9, 1],
  ] as const) {
    const broker = { brokerId, brokerEpoch };
    await ask(`producer IDs for broker ${brokerId}`, 'AllocateProducerIds', 0, broker);
    await ask(`heartbeat of broker ${brokerId}`, 'BrokerHeartbeat', 1, broker);
    await ask(`directories of broker ${brokerId}`, 'AssignReplicasToDirs', 0, { ...broker, directories: [] });
    await ask(`no partitions from broker ${brokerId}`, 'AlterPartition', 3, { ...broker, topics: [] });
    const topics = [{ topicId: UNUSED, partitions: [{ partitionIndex: 0 }] }];
    await ask(`unknown topic from broker ${brokerId}`, 'AlterPartition', 3, { ...broker, topics });
  }
  const software = { clientSoftwareName: 'differential', clientSoftwareVersion: '1' };
  const { finalizedFeatures } = await ask(null, 'ApiVersions', 4, software);
  const newest = finalizedFeatures.find(({ name }) => name === 'metadata.version')!.maxVersionLevel;
  const supporting = (maxSupportedVersion: number) => [
    { name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion },
  ];
  const register = (what: string, more?: RequestOf<'BrokerRegistration'>) =>
    ask(`register ${what}`, 'BrokerRegistration', 4, {
      brokerId: 9,
      clusterId,
      incarnationId: UNUSED,
      listeners: [{ name: 'PLAINTEXT', host: 'h', port: 1, securityProtocol: 0 }],
      features: supporting(newest),
      rack: null,
      logDirs: [UNUSED],
      ...more,
    });
  await register('with the wrong cluster ID', { clusterId: 'x' });
  await register('with a broker ID in use', { brokerId: 1 });
  await register('without directories', { logDirs: [] });
  await register('with a reserved directory', { logDirs: [ZERO] });
  await register('with a directory twice', { logDirs: [UNUSED, UNUSED] });
  await register('without features', { features: [] });
  await register('as a migrating ZooKeeper broker', { isMigratingZkBroker: true });
  await register('with too old a metadata.version', { features: supporting(newest - 1) });
  await register('with only metadata.version', {});
  const envelope = { requestData: Buffer.from('x'), clientHostAddress: Buffer.from([127, 0, 0, 1]) };
  for (const requestPrincipal of [null, Buffer.alloc(0)]) {
    const what = `envelope with ${requestPrincipal === null ? 'a null' : 'an empty'} principal`;
    await ask(what, 'Envelope', 0, { ...envelope, requestPrincipal });
  }
  const alter = (
    what: string,
    resourceType: number,
    resourceName: string,
    configs: EntryOf<'IncrementalAlterConfigs', 'resources'>['configs'],
    times = 1,
  ) =>
    ask(`controller: alter ${what}`, 'IncrementalAlterConfigs', 1, {
      resources: Array.from({ length: times }, () => ({ resourceType, resourceName, configs })),
    });
  const level = [{ name: 'root', configOperation: SET, value: 'WARN' }];
  await alter('a logger', LOGGER, '1', level);
  await alter('a logger of another node', LOGGER, '2', level);
  await alter('an unknown type', 99, 'x', level);
  await alter('another broker', BROKER, '9', [{ name: 'log.retention.ms', configOperation: SET, value: '1' }]);
  await alter('the same resource twice', CLIENT_METRICS, 'sub', [], 2);
  await ask('controller: configs', 'DescribeConfigs', 4, {
    resources: [{ resourceType: BROKER, resourceName: '2', configurationKeys: [] }],
  });
}

async function features({ ask }: Target) {
  const update = (what: string, feature: string, maxVersionLevel: number, upgradeType = 1, version = 2) =>
    ask(`feature: ${what}`, 'UpdateFeatures', version, {
      featureUpdates: [{ feature, maxVersionLevel, upgradeType }],
      validateOnly: true,
    });
  for (const level of [99, 33, 32, 30, 29, 23, 7, 6, 0]) {
    for (const type of [1, 2, 3]) {
      await update(`metadata.version ${level}, upgrade type ${type}`, 'metadata.version', level, type);
    }
  }
  await update('a negative level', 'group.version', -1, 2);
  await update('unknown feature', 'nope', 1);
  await update('disable an unknown feature', 'nope', 0);
  await update('no name', '', 1);
  await update('downgrade with type UPGRADE', 'group.version', 0);
  await update('downgrade', 'group.version', 0, 2);
  await update('downgrade, version 1', 'transaction.version', 1, 2, 1);
  await update('unchanged level', 'group.version', 1);
  await update('level too high', 'group.version', 2);
  await update('no upgrade type', 'group.version', 1, 0);
  await update('unknown upgrade type', 'group.version', 1, 9);
  await update('kraft.version too high', 'kraft.version', 2);
  await update('kraft.version 1', 'kraft.version', 1);
  await ask('feature: none', 'UpdateFeatures', 1, { featureUpdates: [] });
  await ask('feature: two updates, one invalid', 'UpdateFeatures', 1, {
    featureUpdates: [
      { feature: 'group.version', maxVersionLevel: 0, upgradeType: 2 },
      { feature: 'share.version', maxVersionLevel: 7, upgradeType: 1 },
    ],
  });
  await ask('feature: allowDowngrade=true', 'UpdateFeatures', 0, {
    featureUpdates: [{ feature: 'group.version', maxVersionLevel: 1, allowDowngrade: true }],
  });
  await ask('feature: allowDowngrade=false', 'UpdateFeatures', 0, {
    featureUpdates: [{ feature: 'group.version', maxVersionLevel: 0, allowDowngrade: false }],
  });
  for (const brokerId of [77, -1]) await ask(`unregister broker ${brokerId}`, 'UnregisterBroker', 0, { brokerId });
}

async function configResources({ ask }: Target) {
  const list = (what: string, body: RequestOf<'ListConfigResources'> = {}, version = 1) =>
    ask(`list configs: ${what}`, 'ListConfigResources', version, body);
  const describe = (
    what: string,
    resourceType: number,
    resourceName: string,
    configurationKeys: string[] | null = null,
  ) =>
    ask(`configs of ${what}`, 'DescribeConfigs', 4, {
      resources: [{ resourceType, resourceName, configurationKeys }],
      includeSynonyms: true,
    });
  const alter = (
    what: string,
    resourceType: number,
    resourceName: string,
    configs: [name: string, operation: number, value: string | null][],
    validateOnly = false,
  ) =>
    ask(`alter ${what}`, 'IncrementalAlterConfigs', 1, {
      resources: [
        {
          resourceType,
          resourceName,
          configs: configs.map(([name, configOperation, value]) => ({ name, configOperation, value })),
        },
      ],
      validateOnly,
    });
  for (const type of [BROKER, LOGGER, CLIENT_METRICS, GROUP, 0, 1, 99]) {
    await list(`type ${type}`, { resourceTypes: [type] });
  }
  await list('one bad type', { resourceTypes: [BROKER, 99] });
  await list('version 0', {}, 0);
  for (const name of ['', '2', 'x']) {
    await describe(`logger ${name}`, LOGGER, name);
    await describe(`broker ${name}`, BROKER, name, ['log.retention.ms']);
  }
  for (const type of [0, 1, 99]) await describe(`type ${type}`, type, 'x');

  await alter('a logger', LOGGER, '1', [['root', SET, 'WARN']]);
  await describe('a logger', LOGGER, '1', ['root']);
  await alter('an unknown logger', LOGGER, '1', [['nosuch', SET, 'INFO']]);
  await alter('a logger to an invalid level', LOGGER, '1', [['root', SET, 'OFF']]);
  await alter('a logger to a lowercase level', LOGGER, '1', [['root', SET, 'info']]);
  await alter('the root logger by delete', LOGGER, '1', [['root', DELETE, null]]);
  await alter('a logger by append', LOGGER, '1', [['root', 2, 'INFO']]);
  await alter('a logger by subtract', LOGGER, '1', [['root', 3, 'INFO']]);
  await alter('a logger to null', LOGGER, '1', [['root', SET, null]]);
  await alter('no logger', LOGGER, '1', []);
  for (const name of ['', '2', 'x']) await alter(`a logger of node ${name}`, LOGGER, name, [['root', SET, 'INFO']]);

  for (const name of ['2', 'x', '-1']) await alter(`broker ${name}`, BROKER, name, [['log.cleaner.threads', SET, '2']]);
  const brokerWide: [string, string][] = [
    ['node.id', '3'],
    ['num.io.threads', '1'],
    ['num.io.threads', '20'],
    ['log.cleaner.threads', '5'],
    ['log.cleaner.threads', '0'],
    ['log.cleaner.threads', 'x'],
    ['nonsense', 'x'],
    ['max.connections.per.ip', '-1'],
    ['listeners', 'PLAINTEXT://:1'],
    ['ssl.keystore.location', '/x'],
    ['min.insync.replicas', '2'],
  ];
  for (const [name, value] of brokerWide) {
    await alter(`all brokers: ${name}=${value}`, BROKER, '', [[name, SET, value]], true);
  }
  await alter('one broker: set min.insync.replicas', BROKER, '1', [['min.insync.replicas', SET, '2']]);
  await alter('all brokers: delete min.insync.replicas', BROKER, '', [['min.insync.replicas', DELETE, null]]);
  await alter('a broker by an unknown operation', BROKER, '', [['log.cleaner.threads', 9, '2']]);
  await alter('all brokers: set retention', BROKER, '', [['log.retention.ms', SET, '123456789']]);
  await settled();
  await describe('all brokers', BROKER, '', ['log.retention.ms']);
  await describe('a broker with a cluster-wide default', BROKER, '1', ['log.retention.ms', 'log.retention.hours']);
  await alter('one broker: set retention', BROKER, '1', [['log.retention.ms', SET, '987654321']]);
  await settled();
  await describe('a broker that overrides the default', BROKER, '1', ['log.retention.ms']);
  await alter('one broker: delete retention', BROKER, '1', [['log.retention.ms', DELETE, null]]);
  await alter('all brokers: delete retention', BROKER, '', [['log.retention.ms', DELETE, null]]);

  const subscription: [string, string][] = [
    ['interval.ms', '5'],
    ['interval.ms', '3600001'],
    ['interval.ms', 'x'],
    ['match', 'client_id'],
    ['match', 'nope=x'],
    ['match', 'client_id=['],
    ['match', 'client_id=a=b'],
    ['metrics', ''],
    ['nope', '1'],
  ];
  for (const [name, value] of subscription) {
    await alter(`a subscription: ${name}=${value}`, CLIENT_METRICS, 'sub', [[name, SET, value]], true);
  }
  await alter('a subscription by append', CLIENT_METRICS, 'sub', [['metrics', 2, 'a.']]);
  await alter('an unnamed subscription', CLIENT_METRICS, '', [['interval.ms', SET, '1000']]);
  await describe('an unnamed subscription', CLIENT_METRICS, '');
  await describe('a subscription before it exists', CLIENT_METRICS, 'sub');
  await alter('a subscription', CLIENT_METRICS, 'sub', [
    ['interval.ms', SET, '100'],
    ['match', SET, 'client_id=a.*,client_software_name=x'],
    ['metrics', SET, 'a.,b.'],
  ]);
  await settled();
  await describe('a subscription', CLIENT_METRICS, 'sub');
  await list('subscriptions', {}, 0);
  await alter('a subscription: delete all configs', CLIENT_METRICS, 'sub', [
    ['interval.ms', DELETE, null],
    ['match', DELETE, null],
    ['metrics', DELETE, null],
  ]);
  await settled();
  await list('no subscriptions', {}, 0);

  await describe('a group with defaults', GROUP, 'g');
  await describe('an unnamed group', GROUP, '');
  await alter('an unnamed group', GROUP, '', [['consumer.session.timeout.ms', SET, '50000']]);
  const { results } = await ask(null, 'DescribeConfigs', 4, {
    resources: [{ resourceType: GROUP, resourceName: 'g' }],
  });
  for (const name of results[0]!.configs.map((config) => config.name).sort()) {
    for (const value of ['-1', '0', '1', '2147483647', 'latest']) {
      await alter(`a group: ${name}=${value}`, GROUP, 'g', [[name, SET, value]], true);
    }
  }
  await alter('a group: unknown config', GROUP, 'g', [['nope', SET, '1']]);
  await alter('a group', GROUP, 'g', [['consumer.session.timeout.ms', SET, '50000']]);
  await settled();
  await describe('a group', GROUP, 'g');
  await list('groups', { resourceTypes: [GROUP] });
  await alter('a group: delete a config', GROUP, 'g', [['consumer.session.timeout.ms', DELETE, null]]);

  await ask('alter the same resource twice', 'IncrementalAlterConfigs', 1, {
    resources: [BROKER, BROKER].map((resourceType) => ({ resourceType, resourceName: '', configs: [] })),
  });
  await ask('alter loggers with the legacy API', 'AlterConfigs', 2, {
    resources: [{ resourceType: LOGGER, resourceName: '1', configs: [{ name: 'root', value: 'INFO' }] }],
  });
  await ask('create a topic with conflicting compaction lags', 'CreateTopics', 7, {
    topics: [
      {
        name: 'conflict',
        numPartitions: 1,
        replicationFactor: 1,
        configs: [
          { name: 'min.compaction.lag.ms', value: '2' },
          { name: 'max.compaction.lag.ms', value: '1' },
        ],
      },
    ],
  });
  for (const type of [0, 1, 99]) await alter(`type ${type}`, type, 'x', [['a', SET, 'b']]);
  await describe('a missing topic', TOPIC, 'missing');
}
