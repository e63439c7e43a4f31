/**
 * `npm run test:compat -- crash --full`: kills the broker with SIGKILL under load, during segment rolls, retention and
 * compaction. After each restart, every acknowledged record must exist once and in order (for a compacted topic, the
 * last of each key), every batch checksum must be valid, and no acknowledged offset commit may be lost. Unacknowledged
 * batches are resent, as an idempotent producer would.
 *
 * Producers keep five requests in flight, on segments of about 40 KB. Kills also hit shutdown and startup. Retention
 * may remove no more than it is allowed to. A run fails if its load caused no retention, no compaction or no
 * unacknowledged batch.
 *
 *   --kills N      total kills, ten per data directory (300)
 *   --seed N       of the first directory (1). It determines what is written, and when and how the broker is killed
 *   --histories N  runs the same checks with a simulated power loss at every step of this many histories (8)
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { vitest } from '../../../scripts/test/vitest.mjs';
import { type Broker, startBroker } from '../../harness/broker.ts';
import { respondsToApiVersions } from '../../harness/broker-process.ts';
import { outputOf } from '../../harness/commands.ts';
import { randomFrom } from '../../harness/random.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { keepOnFailure, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { checkPartition, checkSomewhere } from './checker.ts';
import { Commits } from './commits.ts';
import { Partition, topics } from './partitions.ts';

const options = suiteOptions({
  kills: { type: 'string', default: '300' },
  seed: { type: 'string', default: '1' },
  histories: { type: 'string', default: '8' },
});
const totalKills = Number(options.kills);
const killsPerDirectory = 10;
const settings = [
  'log.retention.check.interval.ms=40',
  'log.cleaner.backoff.ms=20',
  'log.segment.delete.delay.ms=100',
  'log.flush.offset.checkpoint.interval.ms=100',
  'offsets.topic.num.partitions=1',
];

const totals = {
  kills: 0,
  inStart: 0,
  inStop: 0,
  acknowledged: 0,
  sentAgain: 0,
  commits: 0,
  compactedAway: 0,
  aged: 0,
};

for (let done = 0, seed = Number(options.seed); done < totalKills; done += killsPerDirectory, seed++) {
  const kills = Math.min(killsPerDirectory, totalKills - done);
  test(`${kills} kills with seed ${seed}: nothing lost, duplicated or corrupted`, () => killRepeatedly(seed, kills));
}

test('the run covered compaction, retention, commits and unacknowledged batches', () => {
  console.log(totals);
  assert.ok(totals.compactedAway > 0 && totals.aged > 0 && totals.commits > 0 && totals.sentAgain > 0);
});

if (options.histories !== '0') {
  test(`${options.histories} histories survive a power loss at every step`, async () => {
    const env = { POWER_LOSS_HISTORIES: options.histories, SEED: options.seed };
    await outputOf([process.execPath, vitest, 'run', 'test/broker/log/power-loss.test.ts'], { cwd: root, env });
  });
}

/** Kills a broker under load `kills` times, reusing one data directory, and checks the data after every restart. */
async function killRepeatedly(seed: number, kills: number) {
  const random = randomFrom(seed);
  const commits = new Commits();
  const broker = await startBroker({ settings });
  keepOnFailure(broker.home);
  onTestFinished(() => broker.end());
  const partitions = await begin(broker, random);
  const hasCompacted = async () => {
    if (totals.compactedAway > 0) return true;
    await growCompacted(broker, partitions);
    await check(broker, partitions, commits);
    return totals.compactedAway > 0;
  };
  for (let kill = 1; kill <= kills; kill++) {
    const raw = await Raw.connect(broker.address);
    await commits.begin(raw);
    raw.close();
    await loadAndKill(broker, partitions, commits, random);
    totals.kills += 1;
    while (random() < 0.3) await killInStart(broker, random);
    await broker.start();
    await check(broker, partitions, commits);
    // On a slow machine, a broker may never live long enough to compact. The next kill then hits a running cleaner.
    if (kill === Math.ceil(kills / 2)) await until('a compaction', hasCompacted, 120_000);
  }
  totals.acknowledged += partitions.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  totals.commits += commits.acknowledged;
  await broker.stop();
  // A graceful shutdown must keep everything too, and the next startup skips log recovery.
  await broker.start();
  await check(broker, partitions, commits);
  await broker.close();
  console.log(`seed ${seed}: ${kills} kills, ${partitions.map(({ name, next }) => `${name} ${next}`).join(', ')}`);
}

async function begin(broker: Broker, random: () => number) {
  const raw = await Raw.connect(broker.address);
  const created = await raw.request('CreateTopics', 5, {
    topics: Object.entries(topics).map(([name, { partitions: numPartitions, configs }]) => ({
      name,
      numPartitions,
      replicationFactor: 1,
      assignments: [],
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
    })),
    timeoutMs: 10_000,
    validateOnly: false,
  });
  const refused = created.topics.find(({ errorCode }) => errorCode !== 0);
  if (refused !== undefined) throw new Error(`${refused.name} was not created: ${refused.errorMessage}`);
  const partitions = [];
  for (const [topic, { partitions: count }] of Object.entries(topics)) {
    for (let index = 0; index < count; index++) partitions.push(new Partition(topic, index, random));
  }
  for (const partition of partitions) await partition.begin(raw);
  raw.close();
  return partitions;
}

/**
 * Runs producers on separate connections, an offset committer and a reader until the broker is killed. The broker is
 * killed either during normal operation or while it is shutting down.
 */
async function loadAndKill(broker: Broker, partitions: Partition[], commits: Commits, random: () => number) {
  let isOver = false;
  let isStopping = false;
  const state = { isOver: () => isOver, mayRefuse: () => isStopping };
  const connections = await Promise.all(
    Array.from({ length: partitions.length + 2 }, () => Raw.connect(broker.address)),
  );
  const reader = connections.at(-1)!;
  const read = async () => {
    while (!isOver) {
      await checkSomewhere(reader, partitions[Math.floor(Math.random() * partitions.length)]!, Math.random);
      await sleep(5);
    }
  };
  const work = [
    ...partitions.map((partition, at) => partition.load(connections[at]!, state)),
    commits.load(connections.at(-2)!, state),
    read(),
  ];
  const failures = Promise.all(work);
  const inStop = random() < 0.15;
  const loadMs = 50 + random() * 850;
  const stopMs = random() * 60;
  try {
    await Promise.race([failures, sleep(loadMs)]);
    if (inStop) {
      totals.inStop += 1;
      isStopping = true;
      broker.terminate();
      await sleep(stopMs);
    }
  } finally {
    await broker.kill();
    isOver = true;
    await failures.finally(() => connections.map((each) => each.close()));
  }
}

/** The active segment is never compacted, and on a slow machine the load between kills may not have filled it. */
async function growCompacted(broker: Broker, partitions: Partition[]) {
  const raw = await Raw.connect(broker.address);
  const partition = partitions.find(({ topic }) => topic === 'compacted')!;
  const end = partition.next + 100;
  await partition.load(raw, { isOver: () => partition.next >= end, mayRefuse: () => false });
  raw.close();
}

/** Kills a broker at a random point during startup. */
async function killInStart(broker: Broker, random: () => number) {
  totals.inStart += 1;
  const deadline = sleep(random() * 700);
  broker.launch();
  const ready = until('the broker', async () => !broker.isRunning || respondsToApiVersions(broker.address));
  await Promise.race([deadline, ready]);
  await broker.kill();
  await ready;
}

async function check(broker: Broker, partitions: Partition[], commits: Commits) {
  const raw = await Raw.connect(broker.address);
  await commits.check(raw);
  for (const partition of partitions) {
    totals.sentAgain += partition.pending.length;
    await partition.resend(raw);
    const found = await checkPartition(raw, partition);
    const missing = partition.next - found.length;
    if (partition.topic === 'compacted') totals.compactedAway += missing;
    else totals.aged += missing;
  }
  raw.close();
}
