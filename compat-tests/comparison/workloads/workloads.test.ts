/**
 * Large workloads of honest applications. The same scenarios run on Apache Kafka and on Samsa, with the same settings,
 * and nothing may be refused, dropped or reordered on either. Add one for the nearest honest input of each new limit.
 * The short form leaves out Apache Kafka.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createSecureContext } from 'node:tls';
import { afterAll, beforeAll, describe, test } from 'vitest';
import type { Kind } from '../../harness/broker-process.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { isShort, useBroker, useCluster } from '../../harness/suite.ts';
import { tlsListener } from '../../harness/tls.ts';
import { until } from '../../harness/wait.ts';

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
const TOPIC = 2;
const GROUP = 32;
/** UNKNOWN_TOPIC_OR_PARTITION, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE and NOT_COORDINATOR. */
const NOT_READY = [3, 14, 15, 16];
const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));

/** The broker that the current scenario uses, and a connection to it. */
let address: string;
let admin: Raw;

describe.each<Kind>(isShort ? ['samsa'] : ['kafka', 'samsa'])('%s', (kind) => {
  describe('one broker', () => onOneBroker(kind));
  describe('two brokers', () => onTwoBrokers(kind));
});

function useAdmin(addressOf: () => string) {
  beforeAll(async () => {
    address = addressOf();
    admin = await Raw.connect(address, { responseTimeoutMs: LIMIT_MS });
  });
  afterAll(() => admin.close());
}

async function onOneBroker(kind: Kind) {
  const tls = await tlsListener();
  const broker = await useBroker({
    kind,
    listeners: tls.listeners,
    settings: [...tls.settings, ...SETTINGS],
    // Each broker has a heap of 1 GB, which is Apache Kafka's default.
    nodeArgs: ['--max-old-space-size=1024'],
    java: [...quickJvm, '-Xmx1g'],
    startTimeoutMs: LIMIT_MS,
    stopTimeoutMs: LIMIT_MS,
  });
  useAdmin(() => broker.address);
  afterAll(() => {
    for (const line of broker.log.match(/^.*"level":"(warn|error)".*$/gm) ?? []) console.log(line);
  });

  for (const codec of CODECS) {
    test(`a 40 MB record, ${codec}`, () => large(`record-${codec}`, codec, 1, 40_000_000));
    test(`a batch of 400,000 records, ${codec}`, () => large(`batch-${codec}`, codec, 400_000, 90));
  }
  test('a 40 MB record that the broker recompresses', () =>
    large('recompressed', 'lz4', 1, 40_000_000, { 'compression.type': 'zstd' }));

  test('2,000 partitions in one producer and one consumer', async () => {
    await createTopic('wide', 2000);
    await traffic('wide', address, 'wide', 2000).done;
  });

  test('300,000 transactional IDs, as Flink makes them, and then a new consumer', async () => {
    const init = (at: number) => {
      const transactionalId = `orders-sink-${at % 100}-${Math.floor(at / 100)}`;
      return admin.request('InitProducerId', 4, { transactionalId, transactionTimeoutMs: 900_000 });
    };
    await findCoordinator(1);
    await repeat(300_000, async (at) => succeeded(...(await retried(async () => [await init(at)]))));
    const protocols = [{ name: 'range', metadata: Buffer.alloc(10) }];
    const join = { groupId: 'new', sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 1000, memberId: '', protocols };
    await findCoordinator(0);
    succeeded(
      ...(await retried(async () => [await admin.request('JoinGroup', 3, { ...join, protocolType: 'consumer' })])),
    );
  });

  test('50,000 groups with 400,000 offsets', async () => {
    await createTopic('committed', 8);
    const partitions = times(8, (partitionIndex) => ({ partitionIndex, committedOffset: 1 }));
    const commit = async (at: number) => {
      const request = { groupId: `console-consumer-${at}`, topics: [{ name: 'committed', partitions }] };
      return (await admin.request('OffsetCommit', 8, request)).topics[0]!.partitions;
    };
    await findCoordinator(0);
    await repeat(50_000, async (at) => succeeded(...(await retried(() => commit(at)))));
    const { groups } = await admin.request('ListGroups', 4, {});
    assert.equal(groups.filter(({ groupId }) => groupId.startsWith('console-consumer-')).length, 50_000);
  });

  test('a config for a group with a long ID', async () => {
    await setConfig(GROUP, 'team.service.'.repeat(30), 'consumer.session.timeout.ms', '50000');
  });

  test('2,000 connections with a share session each', async () => {
    const members = [];
    try {
      while (members.length < SHARE_SESSIONS) members.push(await Raw.connect(address, { responseTimeoutMs: LIMIT_MS }));
      const open = { shareSessionEpoch: 0, maxWaitMs: 0, maxRecords: 1, batchSize: 1 };
      const fetch = (member: Raw, at: number) =>
        member.request('ShareFetch', 1, { groupId: `jobs-${at % 20}`, memberId: `member-${at}`, ...open });
      succeeded(...(await Promise.all(members.map(fetch))));
    } finally {
      for (const member of members) member.close();
    }
  });

  test('2,000 mTLS clients connect at once', async () => {
    const pem = readFileSync(tls.keystore);
    const secureContext = createSecureContext({ key: pem, cert: pem });
    const port = Number(tls.address.split(':')[1]);
    const sockets = times(2000, () => connect({ host: '127.0.0.1', port, secureContext, rejectUnauthorized: false }));
    const outcomes = sockets.map((socket) => {
      socket.write(Buffer.from('0000000a0012000000000001ffff', 'hex')); // ApiVersions
      socket.setTimeout(LIMIT_MS, () => socket.destroy());
      return new Promise((resolve) =>
        socket
          .on('data', () => resolve(undefined))
          .on('error', resolve)
          .on('close', () => resolve('closed')),
      );
    });
    const failures = (await Promise.all(outcomes)).filter(Boolean);
    for (const socket of sockets) socket.destroy();
    assert.equal(failures.length, 0, `${failures.length} clients failed: ${failures[0]}`);
  });

  test('config changes during traffic with acks=0', () => configChanges('unacknowledged', 'acks=0'));
  test('config changes during traffic with retries', () => configChanges('retried', 'acks=all'));

  test('ACL changes during traffic', async () => {
    await createTopic('guarded', 2);
    const acl = { resourceType: TOPIC, host: '*', operation: 2, permissionType: 3 };
    const allow = async (principal: string) => {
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
  });
}

function onTwoBrokers(kind: Kind) {
  const cluster = useCluster([kind, `${kind}:broker`]);
  useAdmin(() => cluster.node(1).address);

  test('reassignments during traffic', async () => {
    await createTopic('moved', 2);
    await during([address, 'moved', 2, 'compression.type=lz4', 'enable.idempotence=true'], 4, async (at) => {
      // As kafka-reassign-partitions does, set the throttled replicas first, and clear them afterwards.
      await setConfig(TOPIC, 'moved', 'follower.replication.throttled.replicas', '*');
      const partitions = times(2, (partitionIndex) => ({
        partitionIndex,
        replicas: [1 + ((at + partitionIndex) % 2)],
      }));
      const request = { timeoutMs: LIMIT_MS, topics: [{ name: 'moved', partitions }] };
      succeeded(...(await admin.request('AlterPartitionReassignments', 0, request)).responses[0]!.partitions);
      const pending = () => admin.request('ListPartitionReassignments', 0, { timeoutMs: LIMIT_MS, topics: null });
      await until('the reassignment', async () => (await pending()).topics.length === 0, LIMIT_MS);
      await setConfig(TOPIC, 'moved', 'follower.replication.throttled.replicas', '');
    });
  });
}

async function large(topic: string, codec: string, count: number, size: number, configs = {}) {
  await createTopic(topic, 1, { ...LARGE_RECORDS, ...configs });
  await traffic('large', address, topic, codec, count, size).done;
}

async function configChanges(topic: string, acks: string) {
  await createTopic(topic, 2);
  await during([address, topic, 2, 'compression.type=lz4', acks], 10, (at) =>
    setConfig(TOPIC, topic, 'retention.ms', `${86_400_000 + at}`),
  );
}

/** Makes `count` changes while a producer is writing, and then checks its records. */
async function during(producer: (string | number)[], count: number, change: (at: number) => Promise<void>) {
  const { child, done } = traffic('steady', ...producer);
  try {
    await Promise.race([once(child.stdout, 'data'), done]);
    for (let at = 0; at < count; at++) await Promise.all([change(at), sleep(300)]);
  } finally {
    child.stdin.end();
    await done;
  }
}

function traffic(...args: (string | number)[]) {
  const child = spawn(pythonWith('clients/librdkafka'), [
    folder('comparison/workloads', 'traffic.py'),
    ...args.map(String),
  ]);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const done = once(child, 'close').then(([code]) => {
    assert.equal(code, 0, output.slice(-1000));
    console.log(`${output.match(/^\d+$/m)} records`);
  });
  done.catch(() => {});
  return { child, done };
}

function succeeded(...results: { errorCode: number }[]) {
  const failed = results.filter(({ errorCode }) => errorCode !== 0);
  assert.equal(failed.length, 0, `${failed.length} failed: ${JSON.stringify(failed[0])}`);
}

/** Repeats a request while its coordinator or topic is not ready, as clients do. Resolves with its results. */
function retried(request: () => Promise<{ errorCode: number }[]>) {
  const attempt = async () => {
    const results = await request();
    return results.some(({ errorCode }) => NOT_READY.includes(errorCode)) ? false : results;
  };
  return until('the coordinator', attempt, LIMIT_MS);
}

async function findCoordinator(keyType: number) {
  const find = () => admin.request('FindCoordinator', 4, { keyType, coordinatorKeys: ['any'] });
  succeeded(...(await retried(async () => (await find()).coordinators)));
}

/** Runs `work` for each number below `count`, 50 at a time. */
async function repeat(count: number, work: (at: number) => Promise<void>) {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(times(50, worker));
}

async function createTopic(name: string, numPartitions: number, settings: Record<string, string> = {}) {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
  const assignments = times(numPartitions, (partitionIndex) => ({ partitionIndex, brokerIds: [1] }));
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
  succeeded(...(await admin.request('CreateTopics', 7, { topics, timeoutMs: LIMIT_MS })).topics);
  // Apache Kafka responds before it has created the logs.
  const partitions = times(numPartitions, (partitionIndex) => ({ partitionIndex, timestamp: -1n }));
  const isServed = async () => {
    const response = await admin.request('ListOffsets', 5, { replicaId: -1, topics: [{ name, partitions }] });
    return response.topics[0]!.partitions.every(({ errorCode }) => errorCode === 0);
  };
  await until(`the leaders of ${name}`, isServed, LIMIT_MS);
}

async function setConfig(resourceType: number, resourceName: string, name: string, value: string) {
  const resources = [{ resourceType, resourceName, configs: [{ name, configOperation: 0, value }] }];
  succeeded(...(await admin.request('IncrementalAlterConfigs', 1, { resources })).responses);
}
