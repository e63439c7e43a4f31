/**
 * Runs MirrorMaker 2 between Samsa and Apache Kafka in both directions, replicating topics, configs, ACLs, records,
 * heartbeats and consumer groups: `npm run test:compat -- mirror-maker --full`. KILLS=0 skips killing MirrorMaker and
 * Samsa. AGAINST=kafka validates the suite against Apache Kafka.
 */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { npmInstall } from '../../harness/install.ts';
import { leave, step, until } from '../../harness/wait.ts';
import { startMirrorMaker } from './process.mjs';
import { createReplication } from './replication.mjs';

const withKills = process.env.KILLS !== '0';
const againstKafka = process.env.AGAINST === 'kafka';
/** One cluster always has the alias `samsa`, even when it runs Apache Kafka. */
const aliases = ['samsa', 'kafka'];
const otherOf = { samsa: 'kafka', kafka: 'samsa' };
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
  ...['refresh.topics', 'refresh.groups', 'sync.topic.configs', 'sync.topic.acls'],
  ...['emit.heartbeats', 'emit.checkpoints', 'sync.group.offsets'],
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

const { createCluster } = await import('./cluster.mjs');

const brokers = {};
const clusters = {};
let directions;
let mirrorMaker;
try {
  const startFirst = againstKafka ? startKafka : startSamsa;
  brokers.samsa = await startFirst({ settings: brokerSettings });
  brokers.kafka = await startKafka({ settings: brokerSettings });
  for (const alias of aliases) clusters[alias] = await createCluster(alias, brokers[alias].address);
  directions = aliases.map((from) => {
    const to = otherOf[from];
    return { from, to, replication: createReplication(from, clusters[from], clusters[to], topic) };
  });
  await run();
} catch (error) {
  console.log(`# ${error?.message}`);
  console.log(`MirrorMaker:\n${mirrorMaker?.log().slice(-8000)}`);
  if (!againstKafka) console.log(`Samsa:\n${brokers.samsa?.log().slice(-4000)}`);
  process.exitCode = 1;
} finally {
  await mirrorMaker?.kill();
  for (const cluster of Object.values(clusters)) await cluster.close();
  for (const broker of Object.values(brokers)) {
    await broker.kill();
    rmSync(broker.home.data, { recursive: true, force: true });
  }
}
leave();

async function run() {
  await step('each cluster is seeded with topics, records, ACLs and groups', async () => {
    for (const alias of aliases) {
      const cluster = clusters[alias];
      await cluster.createTopic(topic, partitions, configs[alias]);
      await cluster.produce(topic, partitions, 2000);
      for (const operation of ['READ', 'ALL', 'WRITE']) {
        await cluster.allow(topic, `User:${alias}-${operation}`, operation);
      }
      await cluster.commit(`team-${alias}-done`, topic, await cluster.ends(topic));
      await cluster.commit(`team-${alias}-half`, topic, middle);
    }
    startMirror({ acls: true });
  });
  for (const { from, to, replication } of directions) {
    await step(`${from} to ${to}: the topic, its configs and all records are replicated unchanged`, async () => {
      await clusters[to].topicExists(replication.remote);
      const all = { all: true };
      assert.deepEqual(
        await clusters[to].topicConfigs(replication.remote, all),
        await clusters[from].topicConfigs(topic, all),
      );
      await replication.isWhole();
    });
  }
  for (const direction of directions) await goesOver(direction);
  await step('records are not replicated back to the cluster that they came from', async () => {
    for (const alias of aliases) {
      const names = (await clusters[alias].admin.listTopics()).filter((name) => name.includes(topic));
      assert.deepEqual(names.sort(), [topic, `${otherOf[alias]}.${topic}`].sort());
    }
  });
  if (withKills) await afterKills();
  await step('MirrorMaker shuts down when it is asked to stop', async () => {
    assert.ok([0, 143].includes(await mirrorMaker.stop()));
  });
}

async function goesOver({ from, to, replication }) {
  await step(`${from} to ${to}: ACLs are replicated as read permissions`, () => replication.aclsAre(rightsOf(from)));
  await step(
    `${from} to ${to}: offset translation keeps a caught-up group caught up, and does not make a lagging group skip records`,
    async () => {
      // MirrorMaker loses its latest offset syncs when its tasks restart, so produce new records to trigger more.
      await clusters[from].produce(topic, partitions, 30);
      await clusters[from].commit(`team-${from}-done`, topic, await clusters[from].ends(topic));
      await replication.groupIsAtTheEnd(`team-${from}-done`);
      await replication.groupGoesOn(`team-${from}-half`, middle);
    },
  );
  await step(`${from} to ${to}: heartbeats are replicated, and checkpoints are kept`, async () => {
    await until('heartbeats', async () => (await clusters[to].count(`${from}.heartbeats`)) > 2, limitMs);
    await until('checkpoints', async () => (await clusters[to].count(`${from}.checkpoints.internal`)) > 0, limitMs);
  });
  await step(`${from} to ${to}: a changed config and a new partition are replicated`, async () => {
    await clusters[from].alterConfigs(topic, { ...configs[from], 'retention.bytes': '987654321' });
    await clusters[from].admin.createPartitions({ topicPartitions: [{ topic, count: partitions + 1 }] });
    await clusters[from].produce(topic, partitions + 1, 400);
    await replication.configIs('retention.bytes', '987654321');
    const partitionsThere = async () => (await clusters[to].ends(replication.remote)).size;
    await until('the partition', async () => (await partitionsThere()) === partitions + 1, limitMs);
    await replication.isWhole();
  });
}

async function afterKills() {
  await step('no records are lost when MirrorMaker is killed mid-run and restarted', async () => {
    await whileProducing(async () => {
      await mirrorMaker.kill();
      startMirror({ acls: false });
      for (const { to, replication } of directions) await clusters[to].grows(replication.remote);
    });
    for (const { replication } of directions) await replication.hasLostNothing();
  });
  // Skip the broker restart when running against Apache Kafka, because its data directory is temporary in this suite.
  if (!againstKafka) {
    await step('no records are lost when Samsa is killed mid-run and restarted', async () => {
      await whileProducing(async () => {
        await brokers.samsa.kill();
        brokers.samsa = await startSamsa({ home: brokers.samsa.home, settings: brokerSettings });
        for (const { to, replication } of directions) await clusters[to].grows(replication.remote);
      });
      for (const { replication } of directions) await replication.hasLostNothing();
    });
  }
  await step('ACLs are not replicated when ACL sync is disabled', async () => {
    for (const { from, replication } of directions) {
      await clusters[from].allow(topic, `User:${from}-late`, 'READ');
      await clusters[from].alterConfigs(topic, { ...configs[from], 'retention.bytes': '555555555' });
      await replication.configIs('retention.bytes', '555555555');
      await replication.aclsAre(rightsOf(from));
    }
  });
}

/** MirrorMaker drops WRITE ACLs, and downgrades ALL to READ. */
function rightsOf(alias) {
  return [`User:${alias}-ALL READ`, `User:${alias}-READ READ`];
}

function startMirror({ acls }) {
  const addresses = Object.fromEntries(aliases.map((alias) => [alias, brokers[alias].address]));
  mirrorMaker = startMirrorMaker(addresses, [...mirrorSettings, `sync.topic.acls.enabled=${acls}`]);
}

/** Runs `work` while producing to both clusters. */
async function whileProducing(work) {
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
