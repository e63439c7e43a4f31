/**
 * Runs MirrorMaker 2 between Samsa and Apache Kafka in both directions, replicating topics, configs, ACLs, records,
 * heartbeats and consumer groups. `--short` skips killing MirrorMaker and Samsa.
 * `--against kafka` validates the suite against Apache Kafka.
 *
 * Records are compared in order, by a hash of key, value, headers and timestamp. After a kill they may be repeated, but
 * not reordered. A group that switches clusters must miss no record: it continues at its offset or earlier, and exactly
 * there if it was at the end. MirrorMaker may copy that last offset only with the next records, also between two Apache
 * Kafka clusters, so the suite writes some before it checks. In ACLs, it reduces ALL to READ, and omits WRITE.
 */
import assert from 'node:assert/strict';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { kindOf } from '../../harness/broker-process.ts';
import type { JavaProcess } from '../../harness/java/jvm.ts';
import { isShort, step, suiteOptions, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { createCluster, type MirroredCluster } from './cluster.ts';
import { startMirrorMaker } from './process.ts';
import { createReplication } from './replication.ts';

const { against } = suiteOptions({ against: { type: 'string', default: 'samsa' } });
/** One cluster always has the alias `samsa`, even when it runs Apache Kafka. */
const aliases = ['samsa', 'kafka'] as const;
type Alias = (typeof aliases)[number];
const otherOf = { samsa: 'kafka', kafka: 'samsa' } as const;
const topic = 'orders';
const partitions = 3;
/** The offsets of a group that has read only part of the topic. */
const middle = new Map([
  [0, 500],
  [1, 600],
  [2, 0],
]);
const configs = {
  samsa: { 'max.message.bytes': '2000000', 'compression.type': 'gzip', 'delete.retention.ms': '123456' },
  kafka: { 'segment.bytes': '2097152', 'compression.type': 'lz4', 'index.interval.bytes': '8192' },
};
const limitMs = 120_000;
const brokerSettings = [
  'group.min.session.timeout.ms=1000',
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
];
const everySecond = [
  'refresh.topics',
  'refresh.groups',
  'sync.topic.configs',
  'sync.topic.acls',
  'emit.heartbeats',
  'emit.checkpoints',
  'sync.group.offsets',
];
const mirrorSettings = [
  'tasks.max=2',
  'topics=orders.*',
  'groups=team-.*',
  'offset.lag.max=0',
  'sync.group.offsets.enabled=true',
  ...everySecond.map((what) => `${what}.interval.seconds=1`),
  // Short timeouts, so that a killed MirrorMaker worker is detected quickly.
  ...aliases.flatMap((alias) => [
    `${alias}.session.timeout.ms=3000`,
    `${alias}.heartbeat.interval.ms=500`,
    `${alias}.scheduled.rebalance.max.delay.ms=1000`,
  ]),
];

const brokers = {
  samsa: await useBroker({ kind: kindOf(against), settings: brokerSettings }),
  kafka: await useBroker({ kind: 'kafka', settings: brokerSettings }),
};
let clusters: Record<Alias, MirroredCluster>;
let mirrorMaker: JavaProcess | undefined;
const directions = aliases.map((from) => {
  const to = otherOf[from];
  return { from, to, replication: () => createReplication(from, clusters[from], clusters[to], topic) };
});

beforeAll(async () => {
  clusters = {
    samsa: await createCluster('samsa', brokers.samsa.address),
    kafka: await createCluster('kafka', brokers.kafka.address),
  };
});
beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(mirrorMaker?.log().slice(-8000))));
afterAll(() => Promise.all(aliases.map((alias) => clusters[alias].close())));

step('each cluster is seeded with topics, records, ACLs and groups', async () => {
  for (const alias of aliases) {
    const cluster = clusters[alias];
    await cluster.createTopic(topic, partitions, configs[alias]);
    await cluster.produce(topic, partitions, 2000);
    for (const operation of ['READ', 'ALL', 'WRITE'] as const) {
      await cluster.allow(topic, `User:${alias}-${operation}`, operation);
    }
    await cluster.commit(`team-${alias}-done`, topic, await cluster.ends(topic));
    await cluster.commit(`team-${alias}-half`, topic, middle);
  }
  startMirror({ acls: true });
});
for (const { from, to, replication } of directions) {
  step(`${from} to ${to}: the topic, its configs and all records are replicated unchanged`, async () => {
    await clusters[to].topicExists(replication().remote);
    const all = { all: true };
    assert.deepEqual(
      await clusters[to].topicConfigs(replication().remote, all),
      await clusters[from].topicConfigs(topic, all),
    );
    await replication().isWhole();
  });
}
for (const direction of directions) metadataSteps(direction);

step('records are not replicated back to the cluster that they came from', async () => {
  for (const alias of aliases) {
    const names = (await clusters[alias].admin.listTopics()).filter((name) => name.includes(topic));
    assert.deepEqual(names.sort(), [topic, `${otherOf[alias]}.${topic}`].sort());
  }
});

if (!isShort) killSteps();

step('MirrorMaker shuts down when it is asked to stop', async () => {
  assert.ok([0, 143].includes(Number(await mirrorMaker!.stop())));
});

function metadataSteps({ from, to, replication }: (typeof directions)[number]): void {
  step(`${from} to ${to}: ACLs are replicated as read permissions`, () => replication().aclsAre(rightsOf(from)));

  step(
    `${from} to ${to}: offset translation keeps a caught-up group caught up, and does not make a lagging group skip records`,
    async () => {
      // MirrorMaker loses its latest offset syncs when its tasks restart, so produce new records to trigger more.
      await clusters[from].produce(topic, partitions, 30);
      await clusters[from].commit(`team-${from}-done`, topic, await clusters[from].ends(topic));
      await replication().groupIsAtTheEnd(`team-${from}-done`);
      await replication().groupGoesOn(`team-${from}-half`, middle);
    },
  );

  step(`${from} to ${to}: heartbeats are replicated, and checkpoints are kept`, async () => {
    await until('heartbeats', async () => (await clusters[to].count(`${from}.heartbeats`)) > 2, limitMs);
    await until('checkpoints', async () => (await clusters[to].count(`${from}.checkpoints.internal`)) > 0, limitMs);
  });

  step(`${from} to ${to}: a changed config and a new partition are replicated`, async () => {
    await clusters[from].alterConfigs(topic, { ...configs[from], 'retention.bytes': '987654321' });
    await clusters[from].admin.createPartitions({ topicPartitions: [{ topic, count: partitions + 1 }] });
    await clusters[from].produce(topic, partitions + 1, 400);
    await replication().configIs('retention.bytes', '987654321');
    const partitionsThere = async () => (await clusters[to].ends(replication().remote)).size;
    await until('the partition', async () => (await partitionsThere()) === partitions + 1, limitMs);
    await replication().isWhole();
  });
}

function killSteps(): void {
  step('no records are lost when MirrorMaker is killed mid-run and restarted', async () => {
    await whileProducing(async () => {
      await mirrorMaker!.kill();
      startMirror({ acls: false });
      for (const { to, replication } of directions) await clusters[to].grows(replication().remote);
    });
    for (const { replication } of directions) await replication().hasLostNothing();
  });

  step('no records are lost when Samsa is killed mid-run and restarted', async () => {
    await whileProducing(async () => {
      await brokers.samsa.restart();
      for (const { to, replication } of directions) await clusters[to].grows(replication().remote);
    });
    for (const { replication } of directions) await replication().hasLostNothing();
  });

  step('ACLs are not replicated when ACL sync is disabled', async () => {
    for (const { from, replication } of directions) {
      await clusters[from].allow(topic, `User:${from}-late`, 'READ');
      await clusters[from].alterConfigs(topic, { ...configs[from], 'retention.bytes': '555555555' });
      await replication().configIs('retention.bytes', '555555555');
      await replication().aclsAre(rightsOf(from));
    }
  });
}

/** MirrorMaker drops WRITE ACLs, and downgrades ALL to READ. */
function rightsOf(alias: Alias): string[] {
  return [`User:${alias}-ALL READ`, `User:${alias}-READ READ`];
}

function startMirror({ acls }: { acls: boolean }): void {
  const addresses = Object.fromEntries(aliases.map((alias) => [alias, brokers[alias].address]));
  mirrorMaker = startMirrorMaker(addresses, [...mirrorSettings, `sync.topic.acls.enabled=${acls}`]);
}

/** Runs `work` while producing to both clusters. */
async function whileProducing(work: () => Promise<void>) {
  let going = true;
  const producing = aliases.map(async (alias) => {
    while (going) {
      await clusters[alias].produce(topic, partitions + 1, 40);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  });
  try {
    await work();
  } finally {
    going = false;
    await Promise.all(producing);
  }
}
