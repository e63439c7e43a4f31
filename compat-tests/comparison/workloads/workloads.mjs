/**
 * Large workloads of honest applications. The same scenarios run on Apache Kafka and on Samsa, with the same settings,
 * and nothing may be refused, dropped or reordered on either. Add one for the nearest honest input of each new limit.
 * `npm run test:compat -- workloads`; `-- samsa` or `-- kafka` chooses the broker, and `SCENARIO=REGEX` the scenarios.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createSecureContext } from 'node:tls';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { Cluster } from '../../harness/cluster.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { tlsListener } from '../../harness/tls.ts';
import { step, until } from '../../harness/wait.ts';

const { Raw } = await import('../../harness/raw/connection.ts');
const python = pythonWith('clients/librdkafka');

const LIMIT_MS = 300_000;
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
const LARGE_RECORDS = { 'max.message.bytes': '100000000' };
const SHARE_SESSIONS = 2000;
const SETTINGS = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found=true',
  // With Kafka's default of 50, the kernel resets some of 2,000 simultaneous connections. Real clients would reconnect.
  'socket.listen.backlog.size=4096',
  'offsets.topic.num.partitions=5',
  'transaction.state.log.num.partitions=5',
  'share.coordinator.state.topic.num.partitions=5',
];
const [TOPIC, GROUP] = [2, 32];
/** UNKNOWN_TOPIC_OR_PARTITION, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE and NOT_COORDINATOR. */
const NOT_READY = [3, 14, 15, 16];
const times = (length, make) => Array.from({ length }, (_, at) => make(at));

const onOneBroker = {
  ...Object.fromEntries(
    CODECS.flatMap((codec) => [
      [`a 40 MB record, ${codec}`, (broker) => large(broker, `record-${codec}`, codec, 1, 40_000_000)],
      [`a batch of 400,000 records, ${codec}`, (broker) => large(broker, `batch-${codec}`, codec, 400_000, 90)],
    ]),
  ),
  'a 40 MB record that the broker recompresses': (broker) =>
    large(broker, 'recompressed', 'lz4', 1, 40_000_000, { 'compression.type': 'zstd' }),

  async '2,000 partitions in one producer and one consumer'({ address, admin }) {
    await createTopic(admin, 'wide', 2000);
    await traffic('wide', address, 'wide', 2000).done;
  },

  async '300,000 transactional IDs, as Flink makes them, and then a new consumer'({ admin }) {
    const init = (at) => {
      const transactionalId = `orders-sink-${at % 100}-${Math.floor(at / 100)}`;
      return admin.request('InitProducerId', 4, { transactionalId, transactionTimeoutMs: 900_000 });
    };
    await findCoordinator(admin, 1);
    await repeat(300_000, async (at) => succeeded(...(await retried(async () => [await init(at)]))));
    const protocols = [{ name: 'range', metadata: Buffer.alloc(10) }];
    const join = { groupId: 'new', sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 1000, memberId: '', protocols };
    await findCoordinator(admin, 0);
    succeeded(
      ...(await retried(async () => [await admin.request('JoinGroup', 3, { ...join, protocolType: 'consumer' })])),
    );
  },

  async '50,000 groups with 400,000 offsets'({ admin }) {
    await createTopic(admin, 'committed', 8);
    const partitions = times(8, (partitionIndex) => ({ partitionIndex, committedOffset: 1 }));
    const commit = async (at) => {
      const request = { groupId: `console-consumer-${at}`, topics: [{ name: 'committed', partitions }] };
      return (await admin.request('OffsetCommit', 8, request)).topics[0].partitions;
    };
    await findCoordinator(admin, 0);
    await repeat(50_000, async (at) => succeeded(...(await retried(() => commit(at)))));
    const { groups } = await admin.request('ListGroups', 4, {});
    assert.equal(groups.filter(({ groupId }) => groupId.startsWith('console-consumer-')).length, 50_000);
  },

  async 'a config for a group with a long ID'({ admin }) {
    await setConfig(admin, GROUP, 'team.service.'.repeat(30), 'consumer.session.timeout.ms', '50000');
  },

  async '2,000 connections with a share session each'({ address }) {
    const members = [];
    try {
      while (members.length < SHARE_SESSIONS) members.push(await Raw.connect(address, { responseTimeoutMs: LIMIT_MS }));
      const open = { shareSessionEpoch: 0, maxWaitMs: 0, maxRecords: 1, batchSize: 1 };
      const fetch = (member, at) =>
        member.request('ShareFetch', 1, { groupId: `jobs-${at % 20}`, memberId: `member-${at}`, ...open });
      succeeded(...(await Promise.all(members.map(fetch))));
    } finally {
      for (const member of members) member.close();
    }
  },

  async '2,000 mTLS clients connect at once'({ tls }) {
    const pem = readFileSync(tls.environment.COMPAT_TLS_KEYSTORE);
    const secureContext = createSecureContext({ key: pem, cert: pem });
    const port = Number(tls.address.split(':')[1]);
    const sockets = times(2000, () => connect({ host: '127.0.0.1', port, secureContext, rejectUnauthorized: false }));
    const outcomes = sockets.map((socket) => {
      socket.write(Buffer.from('0000000a0012000000000001ffff', 'hex')); // ApiVersions
      socket.setTimeout(LIMIT_MS, () => socket.destroy());
      return new Promise((resolve) =>
        socket
          .on('data', () => resolve())
          .on('error', resolve)
          .on('close', () => resolve('closed')),
      );
    });
    const failures = (await Promise.all(outcomes)).filter(Boolean);
    for (const socket of sockets) socket.destroy();
    assert.equal(failures.length, 0, `${failures.length} clients failed: ${failures[0]}`);
  },

  'config changes during traffic with acks=0': (broker) => configChanges(broker, 'unacknowledged', 'acks=0'),
  'config changes during traffic with retries': (broker) => configChanges(broker, 'retried', 'acks=all'),

  async 'ACL changes during traffic'({ address, admin }) {
    await createTopic(admin, 'guarded', 2);
    const acl = { resourceType: TOPIC, host: '*', operation: 2, permissionType: 3 };
    const allow = async (principal) => {
      const creations = [{ ...acl, resourceName: 'guarded', resourcePatternType: 3, principal }];
      succeeded(...(await admin.request('CreateAcls', 3, { creations })).results);
    };
    await allow('User:ANONYMOUS');
    await during([address, 'guarded', 2, 'compression.type=zstd'], 10, async (at) => {
      await allow(`User:u${at}`);
      const filter = {
        resourceTypeFilter: TOPIC,
        resourceNameFilter: 'guarded',
        patternTypeFilter: 3,
        hostFilter: null,
      };
      const filters = [{ ...filter, principalFilter: `User:u${at}`, operation: 1, permissionType: 1 }];
      succeeded(...(await admin.request('DeleteAcls', 3, { filters })).filterResults);
    });
  },
};

const onTwoBrokers = {
  async 'reassignments during traffic'({ address, admin }) {
    await createTopic(admin, 'moved', 2);
    await during([address, 'moved', 2, 'compression.type=lz4', 'enable.idempotence=true'], 4, async (at) => {
      // As kafka-reassign-partitions does, set the throttled replicas first, and clear them afterwards.
      await setConfig(admin, TOPIC, 'moved', 'follower.replication.throttled.replicas', '*');
      const partitions = times(2, (partitionIndex) => ({
        partitionIndex,
        replicas: [1 + ((at + partitionIndex) % 2)],
      }));
      const request = { timeoutMs: LIMIT_MS, topics: [{ name: 'moved', partitions }] };
      succeeded(...(await admin.request('AlterPartitionReassignments', 0, request)).responses[0].partitions);
      const pending = () => admin.request('ListPartitionReassignments', 0, { timeoutMs: LIMIT_MS, topics: null });
      await until('the reassignment', async () => (await pending()).topics.length === 0, LIMIT_MS);
      await setConfig(admin, TOPIC, 'moved', 'follower.replication.throttled.replicas', '');
    });
  },
};

async function large({ address, admin }, topic, codec, count, size, configs = {}) {
  await createTopic(admin, topic, 1, { ...LARGE_RECORDS, ...configs });
  await traffic('large', address, topic, codec, count, size).done;
}

async function configChanges({ address, admin }, topic, acks) {
  await createTopic(admin, topic, 2);
  await during([address, topic, 2, 'compression.type=lz4', acks], 10, (at) =>
    setConfig(admin, TOPIC, topic, 'retention.ms', `${86_400_000 + at}`),
  );
}

/** Makes `count` changes while a producer is writing, and then checks its records. */
async function during(producer, count, change) {
  const { child, done } = traffic('steady', ...producer);
  try {
    await Promise.race([once(child.stdout, 'data'), done]);
    for (let at = 0; at < count; at++) await Promise.all([change(at), sleep(300)]);
  } finally {
    child.stdin.end();
    await done;
  }
}

function traffic(...args) {
  const child = spawn(python, [folder('comparison/workloads', 'traffic.py'), ...args.map(String)]);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const done = once(child, 'close').then(([code]) => {
    assert.equal(code, 0, output.slice(-1000));
    console.log(`# ${output.match(/^\d+$/m)} records`);
  });
  done.catch(() => {});
  return { child, done };
}

function succeeded(...results) {
  const failed = results.filter(({ errorCode }) => errorCode !== 0);
  assert.equal(failed.length, 0, `${failed.length} failed: ${JSON.stringify(failed[0])}`);
}

/** Repeats a request while its coordinator or topic is not ready, as clients do. Resolves with its results. */
function retried(request) {
  const attempt = async () => {
    const results = await request();
    return results.some(({ errorCode }) => NOT_READY.includes(errorCode)) ? false : results;
  };
  return until('the coordinator', attempt, LIMIT_MS);
}

async function findCoordinator(admin, keyType) {
  const find = () => admin.request('FindCoordinator', 4, { keyType, coordinatorKeys: ['any'] });
  succeeded(...(await retried(async () => (await find()).coordinators)));
}

/** Runs `work` for each number below `count`, 50 at a time. */
async function repeat(count, work) {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(times(50, worker));
}

async function createTopic(admin, name, numPartitions, settings = {}) {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
  const assignments = times(numPartitions, (partitionIndex) => ({ partitionIndex, brokerIds: [1] }));
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
  succeeded(...(await admin.request('CreateTopics', 7, { topics, timeoutMs: LIMIT_MS })).topics);
  // Apache Kafka responds before it has created the logs.
  const partitions = times(numPartitions, (partitionIndex) => ({ partitionIndex, timestamp: -1n }));
  const isServed = async () => {
    const response = await admin.request('ListOffsets', 5, { replicaId: -1, topics: [{ name, partitions }] });
    return response.topics[0].partitions.every(({ errorCode }) => errorCode === 0);
  };
  await until(`the leaders of ${name}`, isServed, LIMIT_MS);
}

async function setConfig(admin, resourceType, resourceName, name, value) {
  const resources = [{ resourceType, resourceName, configs: [{ name, configOperation: 0, value }] }];
  succeeded(...(await admin.request('IncrementalAlterConfigs', 1, { resources })).responses);
}

async function run(kind, scenarios, start) {
  const chosen = Object.entries(scenarios).filter(([name]) => new RegExp(process.env.SCENARIO ?? '').test(name));
  if (chosen.length === 0) return;
  const { stop, ...broker } = await start(kind);
  const admin = await Raw.connect(broker.address, { responseTimeoutMs: LIMIT_MS });
  for (const [name, scenario] of chosen) {
    await step(`${kind}: ${name}`, () => scenario({ ...broker, admin })).catch(() => (process.exitCode = 1));
  }
  admin.close();
  for (const line of broker.log?.().match(/^.*"level":"(warn|error)".*$/gm) ?? []) console.log(`# ${line}`);
  await stop();
}

async function oneBroker(kind) {
  const tls = await tlsListener();
  const { how, forKafka } = tls;
  // Each broker has a heap of 1 GB, which is Apache Kafka's default.
  const broker =
    kind === 'samsa'
      ? await startSamsa({
          ...how,
          settings: [...how.settings, ...SETTINGS],
          nodeArgs: ['--max-old-space-size=1024'],
          startLimitMs: LIMIT_MS,
          stopLimitMs: LIMIT_MS,
        })
      : await startKafka({
          ...forKafka,
          settings: [...forKafka.settings, ...SETTINGS],
          java: [...quickJvm, '-Xmx1g'],
          startLimitMs: LIMIT_MS,
        });
  return { address: broker.address, log: broker.log, tls, stop: () => broker.stop().finally(tls.remove) };
}

async function twoBrokers(kind) {
  const cluster = new Cluster();
  await cluster.start(kind, `${kind}:broker`);
  return { address: cluster.node(1).address, stop: () => cluster.end() };
}

const kinds = ['kafka', 'samsa'].filter((kind) => process.argv.includes(kind));
for (const kind of kinds.length > 0 ? kinds : ['kafka', 'samsa']) {
  await run(kind, onOneBroker, oneBroker);
  await run(kind, onTwoBrokers, twoBrokers);
}
