/**
 * Kills one, several or all nodes with SIGKILL under load, including during startup and shutdown: `npm run test:compat
 * -- kills --full`. Three combined nodes serve an idempotent Java producer with acks=all. After each round, every
 * record must exist exactly once, in order, at its acknowledged offset, and all replicas must be byte-identical.
 *
 *   --kind KIND    `samsa`, `kafka`, or one for each node: `samsa,kafka,samsa`
 *   --kills N      total kills (300)
 *   --round N      kills between two checks (25)
 *   --seed N       determines which node is killed, and when (1)
 */
import { cpSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { clusterClassPath } from '../harness/install.ts';
import { startJavaService } from '../harness/java/jvm.ts';
import { randomFrom } from '../harness/random.ts';

const { values: options } = parseArgs({
  options: {
    kind: { type: 'string', default: 'samsa' },
    kills: { type: 'string', default: '300' },
    round: { type: 'string', default: '25' },
    seed: { type: 'string', default: '1' },
  },
});
const size = 3;
const partitions = 12;
const everyMs = 2;
const kinds = options.kind.split(',');
const random = randomFrom(Number(options.seed));
const counts = { kills: 0, atOnce: 0, all: 0, inStart: 0, inStop: 0, records: 0, batches: 0 };

const { compareReplicas } = await import('./replicas.mjs');
const { diagnose } = await import('./diagnosis.mjs');
const cluster = new Cluster({ settings: ['offsets.topic.num.partitions=3'] });
let writer;
try {
  await cluster.start(...Array.from({ length: size }, (_, at) => kinds[at % kinds.length]));
  writer = startJavaService(clusterClassPath(), 'Writer', [], [cluster.address]);
  for (let round = 1; counts.kills < Number(options.kills); round++) await killsUnderLoad(`round-${round}`);
  console.log(`ok ${JSON.stringify(counts)}: nothing lost, no duplicates, all replicas are identical`);
} catch (error) {
  process.exitCode = 1;
  console.log((await diagnose(cluster.nodes)).join('\n'));
  const kept = `${cluster.folder}-failed`;
  cpSync(cluster.folder, kept, { recursive: true });
  console.log(`not ok after ${JSON.stringify(counts)}: ${error.stack}`);
  console.log(`# the nodes' logs and data are in ${kept}`);
} finally {
  writer?.kill();
  await cluster.end();
}

async function killsUnderLoad(topic) {
  await writer.ask(`create ${topic} ${partitions} ${size} min.insync.replicas=2`);
  await writer.ask(`write ${topic} ${everyMs}`);
  // Kafka accepts any sequence number from a producer that is new to the log. If its first batch fails with
  // NOT_ENOUGH_REPLICAS and the second is accepted, every retry of the first is rejected as out of order.
  await writer.ask(`resume ${size}`);
  const last = Math.min(counts.kills + Number(options.round), Number(options.kills));
  while (counts.kills < last) {
    await wait(random() * 1000);
    await killSome();
  }
  await writer.ask(`settle ${size}`);
  counts.records += Number(await writer.ask('check'));
  counts.batches += compareReplicas(cluster.nodes);
  console.log(`# ${topic}: ${JSON.stringify(counts)}`);
}

/** Kills one to three nodes and restarts them, sometimes after a delay. */
async function killSome() {
  const victims = cluster.nodes.filter(() => random() < 0.45);
  if (victims.length > 1) counts.atOnce += 1;
  if (victims.length === size) counts.all += 1;
  const inStop = random() < 0.1;
  if (inStop) {
    for (const node of victims) node.terminate();
    await wait(random() * 100);
  }
  await Promise.all(victims.map((node) => node.kill()));
  counts.kills += victims.length;
  if (inStop) counts.inStop += victims.length;
  if (random() < 0.5) await wait(random() * 1000);
  for (const node of victims) node.launch();
  if (victims.length > 0 && random() < 0.2) {
    await wait(random() * 500);
    await victims[0].kill();
    counts.kills += 1;
    counts.inStart += 1;
    victims[0].launch();
  }
}

function wait(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
