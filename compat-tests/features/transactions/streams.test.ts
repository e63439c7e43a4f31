/**
 * Kafka Streams with `exactly_once_v2`: two instances of a stateful word count run while an instance or a broker is
 * repeatedly killed. Each word must end up with the counts 1, 2, 3, … up to its total, without gaps or duplicates.
 *
 *   --seeds 10         seeds with `group.protocol=streams` and a standby for each task
 *   --classic-seeds 2  further seeds with the classic protocol
 *   --seed 1           the first seed; even seeds use a three-node cluster
 *   --kills 6          the kills per seed
 *   --no-waits         kills without waiting for a stable group
 *   --against kafka    validates the suite
 */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'vitest';
import { kindOf } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { compileJava, startJavaProcess, startJavaService } from '../../harness/java/jvm.ts';
import { randomFrom } from '../../harness/random.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { scenarioBroker, scenarioCluster, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

const options = suiteOptions({
  seeds: { type: 'string', default: '10' },
  'classic-seeds': { type: 'string', default: '2' },
  seed: { type: 'string', default: '1' },
  kills: { type: 'string', default: '6' },
  'no-waits': { type: 'boolean' },
  against: { type: 'string', default: 'samsa' },
});
const kind = kindOf(options.against);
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

for (let at = 0; at < Number(options.seeds) + Number(options['classic-seeds']); at++) {
  const seed = Number(options.seed) + at;
  const protocol = at < Number(options.seeds) ? 'streams' : 'classic';
  test(`seed ${seed}, ${protocol}: words are counted exactly once despite kills`, () => run(seed, protocol));
}

async function run(seed: number, protocol: string): Promise<void> {
  const classPath = compileJava(
    'features/transactions',
    ['WordCount', 'Words'],
    'features/transactions/streams.pom.xml',
  );
  const random = randomFrom(seed);
  const state = temporaryDirectory('streams');
  const brokers =
    seed % 2 === 0
      ? (await scenarioCluster([kind, kind, kind], { settings: [...settings, ...clusterSettings] })).nodes
      : [await scenarioBroker({ kind, settings })];
  const addresses = brokers.map(({ address }) => address);
  const topics = ['lines', 'counts'].map((name) => ({ name, numPartitions: 3, replicationFactor: addresses.length }));
  await until('the topics', async () => {
    const created = await requesterOf(addresses[0]!)('CreateTopics', 7, { topics, timeoutMs: 10_000 });
    return created.topics.every(({ errorCode }) => errorCode === 0);
  });
  const start = (number: number) => {
    const args = [addresses.join(), GROUP, join(state, `${number}`), 'lines', 'counts', protocol];
    return startJavaProcess(classPath, 'WordCount', args);
  };
  const instances = [start(0), start(1)];
  const words = startJavaService(classPath, 'Words', [], [addresses.join(), 'lines', 'counts']);
  const killed: string[] = [];
  const kill = async () => {
    const victim = Math.floor(random() * 3);
    if (victim < 2) {
      killed.push(`instance ${victim}`);
      await instances[victim]!.kill();
      instances[victim] = start(victim);
      return;
    }
    const coordinator = (await findGroup(addresses))?.at;
    const at = (random() < 0.7 ? coordinator : undefined) ?? Math.floor(random() * addresses.length);
    killed.push(at === coordinator ? 'the coordinator' : 'a broker');
    await brokers[at]!.kill();
    await brokers[at]!.start();
  };
  try {
    for (let round = 0; round < Number(options.kills); round++) {
      const isStable = async () => (await findGroup(addresses))?.groupState === 'Stable';
      if (!options['no-waits'] && (round === 0 || random() < 0.7)) await until('a stable group', isStable, 120_000);
      const seconds = roundMs / 1000;
      const written = words.ask(`write ${seed * 1000 + round} ${seconds * linesASecond} ${seconds}`);
      await Promise.all([written, sleep((0.2 + 0.6 * random()) * roundMs).then(kill)]);
    }
    await words.ask('complete 120');
    const { groupType } = await until('the group', () => findGroup(addresses));
    assert.equal(groupType, protocol);
    await Promise.all(instances.map((instance) => instance.stop()));
    console.log(`${await words.ask('exact')} words`);
  } catch (error) {
    for (const instance of instances) console.log(instance.log().slice(-3000));
    throw error;
  } finally {
    words.kill();
    await Promise.all(instances.map((instance) => instance.kill()));
    console.log(`killed: ${killed.join(', ')}`);
  }
}

/** The group's ListGroups entry and the index of its coordinator, or undefined if no broker lists the group. */
async function findGroup(addresses: string[]) {
  for (const [at, address] of addresses.entries()) {
    const listed = (await requesterOf(address)('ListGroups', 5, {})).groups.find(({ groupId }) => groupId === GROUP);
    if (listed !== undefined) return { ...listed, at };
  }
}
