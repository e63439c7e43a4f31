/**
 * Kafka Streams with `exactly_once_v2`: two instances of a stateful word count run while an instance or a broker is
 * repeatedly killed. Each word must end up with the counts 1, 2, 3, … up to its total, without gaps or duplicates. `npm
 * run test:compat -- streams --full`
 *
 * Runs SEEDS (10) seeds with `group.protocol=streams` and a standby for each task, then CLASSIC_SEEDS (2) with the
 * classic protocol. SEED (1) is the first seed, and KILLS (6) the kills per seed. Even seeds use a three-node cluster.
 * WAITS=0 kills without waiting for a stable group. AGAINST=kafka validates the suite against Apache Kafka.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startMortalBroker } from '../../harness/broker.ts';
import { Cluster } from '../../harness/cluster.ts';
import { streamsClassPath } from '../../harness/install.ts';
import { startJavaProcess, startJavaService } from '../../harness/java/jvm.ts';
import { randomFrom } from '../../harness/random.ts';
import { until } from '../../harness/wait.ts';

const kind = process.env.AGAINST ?? 'samsa';
const seeds = Number(process.env.SEEDS ?? 10);
const classicSeeds = Number(process.env.CLASSIC_SEEDS ?? 2);
const waits = process.env.WAITS !== '0';
const firstSeed = Number(process.env.SEED ?? 1);
const kills = Number(process.env.KILLS ?? 6);
/**
 * How long the test produces input between two kills. The interval is short enough that some kills happen while the
 * previously killed process is still restarting.
 */
const roundMs = 2000;
const GROUP = 'word-count';
const linesASecond = 150;
const settings = [
  'auto.create.topics.enable=false',
  'group.min.session.timeout.ms=1000',
  'group.streams.min.session.timeout.ms=3000',
  'group.streams.session.timeout.ms=3000',
  'group.streams.min.heartbeat.interval.ms=500',
  'group.streams.heartbeat.interval.ms=500',
  'group.streams.num.standby.replicas=1',
];
const clusterSettings = [
  'default.replication.factor=3',
  'offsets.topic.num.partitions=3',
  'transaction.state.log.num.partitions=3',
];

// This module depends on the build output, so it is imported dynamically once the build has finished.
const { Raw } = await import('../../harness/raw/connection.ts');
const classPath = streamsClassPath();
let failed = 0;
for (let seed = firstSeed; seed < firstSeed + seeds + classicSeeds; seed++) {
  const protocol = seed < firstSeed + seeds ? 'streams' : 'classic';
  const startedAt = Date.now();
  try {
    const { words, killed } = await run(seed, protocol);
    console.log(
      `ok seed ${seed}, ${protocol}: ${words} words counted exactly once despite kills of ${killed.join(', ')}`,
    );
  } catch (error) {
    failed += 1;
    console.log(`not ok seed ${seed}, ${protocol}: ${String(error?.stack ?? error).replaceAll('\n', ' | ')}`);
  }
  console.log(`# ${((Date.now() - startedAt) / 1000).toFixed(0)} s`);
}
process.exit(failed === 0 ? 0 : 1);

async function run(seed, protocol) {
  const random = randomFrom(seed);
  const state = mkdtempSync(join(tmpdir(), 'streams-'));
  const brokers = seed % 2 === 0 ? await startCluster() : await startMortalBroker(kind, settings);
  const addresses = brokers.address.split(',');
  const topics = ['lines', 'counts'].map((name) => ({ name, numPartitions: 3, replicationFactor: addresses.length }));
  await until('the topics', async () => {
    const created = await ask(addresses[0], 'CreateTopics', 7, { topics, timeoutMs: 10_000 });
    return created.topics.every(({ errorCode }) => errorCode === 0);
  });
  const start = (number) => {
    const args = [brokers.address, GROUP, join(state, `${number}`), 'lines', 'counts', protocol];
    return startJavaProcess(classPath, 'WordCount', args);
  };
  const instances = [start(0), start(1)];
  const words = startJavaService(classPath, 'Words', [], [brokers.address, 'lines', 'counts']);
  const killed = [];
  const kill = async () => {
    const victim = Math.floor(random() * 3);
    if (victim < 2) {
      killed.push(`instance ${victim}`);
      await instances[victim].kill();
      instances[victim] = start(victim);
      return;
    }
    const coordinator = (await findGroup(addresses))?.at;
    const at = (random() < 0.7 ? coordinator : undefined) ?? Math.floor(random() * addresses.length);
    killed.push(at === coordinator ? 'the coordinator' : 'a broker');
    await brokers.restart(at);
  };
  try {
    for (let round = 0; round < kills; round++) {
      const isStable = async () => (await findGroup(addresses))?.groupState === 'Stable';
      if (waits && (round === 0 || random() < 0.7)) await until('a stable group', isStable, 120_000);
      const seconds = roundMs / 1000;
      const written = words.ask(`write ${seed * 1000 + round} ${seconds * linesASecond} ${seconds}`);
      await Promise.all([written, sleep((0.2 + 0.6 * random()) * roundMs).then(kill)]);
    }
    await words.ask('complete 120');
    const { groupType } = await until('the group', () => findGroup(addresses));
    if (groupType !== protocol) throw new Error(`the group has the type ${groupType}`);
    await Promise.all(instances.map((instance) => instance.stop()));
    return { words: await words.ask('exact'), killed };
  } catch (error) {
    const ends = instances.map((instance) => instance.log().slice(-3000));
    error.message += `\nkilled: ${killed}\n${[...ends, brokers.log().slice(-6000)].join('\n---\n')}`;
    throw error;
  } finally {
    words.kill();
    await Promise.all(instances.map((instance) => instance.kill()));
    await brokers.stop().catch((error) => console.log(`# ${error.message.slice(0, 500)}`));
    rmSync(state, { recursive: true, force: true });
  }
}

/**
 * Starts a three-node cluster with the same interface as `startMortalBroker`, except that `restart` takes the index of
 * the node to restart.
 */
async function startCluster() {
  const cluster = new Cluster({ settings: [...settings, ...clusterSettings] });
  await cluster.start(kind, kind, kind);
  return {
    address: cluster.address,
    log: () => cluster.nodes.map(({ log }) => log.slice(-2000)).join('\n'),
    async restart(at) {
      await cluster.nodes[at].kill();
      await cluster.nodes[at].start();
    },
    stop: () => cluster.end(),
  };
}

/** The group's ListGroups entry and the index of its coordinator, or undefined if no broker lists the group. */
async function findGroup(addresses) {
  for (const [at, address] of addresses.entries()) {
    const listed = (await ask(address, 'ListGroups', 5, {})).groups.find(({ groupId }) => groupId === GROUP);
    if (listed !== undefined) return { ...listed, at };
  }
}

async function ask(address, ...request) {
  const raw = await Raw.connect(address);
  return raw.request(...request).finally(() => raw.close());
}
