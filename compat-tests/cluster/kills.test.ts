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
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished, test } from 'vitest';
import { randomFrom } from '../harness/random.ts';
import type { Service } from '../harness/service.ts';
import { keepOnFailure, suiteOptions, useCluster } from '../harness/suite.ts';
import { diagnoseOnFailure } from './diagnosis.ts';
import { compareReplicas } from './replicas.ts';
import { kindsOf } from './support.ts';
import { startWriter } from './writer.ts';

const options = suiteOptions({
  kind: { type: 'string', default: 'samsa' },
  kills: { type: 'string', default: '300' },
  round: { type: 'string', default: '25' },
  seed: { type: 'string', default: '1' },
});
const size = 3;
const partitions = 12;
const everyMs = 2;
const kinds = kindsOf(options.kind, size);
const random = randomFrom(Number(options.seed));
const counts = { kills: 0, atOnce: 0, all: 0, inStart: 0, inStop: 0, records: 0, batches: 0 };

const cluster = useCluster(kinds, { settings: ['offsets.topic.num.partitions=3'] });

test(`${options.kills} kills: nothing lost, no duplicates, all replicas are identical`, async () => {
  keepOnFailure(cluster.folder);
  diagnoseOnFailure(cluster);
  const writer = startWriter(cluster.address);
  onTestFinished(() => writer.kill());
  for (let round = 1; counts.kills < Number(options.kills); round++) await killsUnderLoad(writer, `round-${round}`);
});

async function killsUnderLoad(writer: Service, topic: string) {
  await writer.ask(`create ${topic} ${partitions} ${size} min.insync.replicas=2`);
  await writer.ask(`write ${topic} ${everyMs}`);
  // Kafka accepts any sequence number from a producer that is new to the log. If its first batch fails with
  // NOT_ENOUGH_REPLICAS and the second is accepted, every retry of the first is rejected as out of order.
  await writer.ask(`resume ${size}`);
  const last = Math.min(counts.kills + Number(options.round), Number(options.kills));
  while (counts.kills < last) {
    await sleep(random() * 1000);
    await killSome();
  }
  await writer.ask(`settle ${size}`);
  counts.records += Number(await writer.ask('check'));
  counts.batches += compareReplicas(cluster.nodes);
  console.log(`${topic}: ${JSON.stringify(counts)}`);
}

/** Kills one to three nodes and restarts them, sometimes after a delay. */
async function killSome() {
  const victims = cluster.nodes.filter(() => random() < 0.45);
  if (victims.length > 1) counts.atOnce += 1;
  if (victims.length === size) counts.all += 1;
  const inStop = random() < 0.1;
  if (inStop) {
    for (const node of victims) node.terminate();
    await sleep(random() * 100);
  }
  await Promise.all(victims.map((node) => node.kill()));
  counts.kills += victims.length;
  if (inStop) counts.inStop += victims.length;
  if (random() < 0.5) await sleep(random() * 1000);
  for (const node of victims) node.launch();
  if (victims.length > 0 && random() < 0.2) {
    await sleep(random() * 500);
    await victims[0]!.kill();
    counts.kills += 1;
    counts.inStart += 1;
    victims[0]!.launch();
  }
}
