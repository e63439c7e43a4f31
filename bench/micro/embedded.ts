/**
 * Prints one line of JSON with these timings in milliseconds: the first broker start in this process, the median of
 * later starts, and 100 tests with a broker reset between them. The 100 tests run three times: with the broker's own
 * client, with a shared kafkajs producer, and with a new kafkajs group consumer per test. With the argument `cluster`,
 * prints the time from `startCluster` until three replicas have a record instead. With `slice`, prints the time and
 * the CPU time of a reset without a backup, and with slices of 1,000 and 100,000 records.
 */
import { execFile } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import kafkajs from 'kafkajs';
import { startBroker, startCluster } from 'samsa-kafka';

const TESTS = 100;

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return Math.round((performance.now() - startedAt) * 10) / 10;
}

async function start() {
  let broker!: { close(): Promise<void> };
  const took = await timed(async () => {
    broker = await startBroker();
  });
  await broker.close();
  return took;
}

async function replicateOneRecord() {
  let cluster!: Awaited<ReturnType<typeof startCluster>>;
  const took = await timed(async () => {
    cluster = await startCluster({ brokers: 3, topics: { t: 1 } });
    await cluster.produce('t', { value: 'v' }, { acks: -1 });
  });
  await cluster.close();
  return took;
}

async function resetCost(backup?: string) {
  await using broker = await startBroker(backup === undefined ? { topics: { t: 1 } } : { init: { backup } });
  const resets = async () => {
    for (let i = 0; i < TESTS; i++) await broker.reset();
  };
  await resets();

  const before = process.cpuUsage();
  const totalMs = await timed(resets);
  const { user, system } = process.cpuUsage(before);
  return { ms: totalMs / TESTS, cpuMs: (user + system) / 1000 / TESTS };
}

async function sliceResetCost(records: number) {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'samsa-slice-'));
  await using source = await startBroker();
  const messages = Array.from({ length: 1000 }, (_, at) => ({ key: `key-${at}`, value: 'v'.repeat(100) }));
  for (let written = 0; written < records; written += messages.length) await source.produce('t', messages);

  const samsa = join(import.meta.dirname, '../../dist/cli/main.js');
  const args = ['backup', '-b', source.bootstrapServers, '--last', String(records), '--to', directory.path];
  await promisify(execFile)(process.execPath, [samsa, ...args]);
  return await resetCost(directory.path);
}

if (process.argv[2] === 'slice') {
  const empty = await resetCost();
  const thousand = await sliceResetCost(1000);
  const hundredThousand = await sliceResetCost(100_000);
  console.log(JSON.stringify({ empty, thousand, hundredThousand }));
  process.exit();
}

if (process.argv[2] === 'cluster') {
  console.log(
    JSON.stringify({ firstClusterMs: await replicateOneRecord(), laterClusterMs: await replicateOneRecord() }),
  );
  process.exit();
}

const firstStartMs = await start();
const later = [];
for (let i = 0; i < 20; i++) later.push(await start());
const laterStartMs = later.sort((a, b) => a - b)[later.length / 2];

const broker = await startBroker();
const kafka = new kafkajs.Kafka({ brokers: [broker.bootstrapServers], logLevel: kafkajs.logLevel.NOTHING });
const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
await producer.connect();
const suite = (test: () => Promise<void>) =>
  timed(async () => {
    for (let i = 0; i < TESTS; i++) {
      await test();
      await broker.reset();
    }
  });
const resetMs = await suite(async () => {});
const ownClientMs = await suite(async () => {
  await broker.produce('t', { key: 'k', value: 'v' });
  if ((await broker.records('t')).length !== 1) throw new Error('not one record');
});
const kafkajsProducerMs = await suite(async () => {
  await producer.send({ topic: 't', messages: [{ value: 'v' }] });
  if ((await broker.records('t')).length !== 1) throw new Error('not one record');
});
const kafkajsGroupMs = await suite(async () => {
  await producer.send({ topic: 't', messages: [{ value: 'v' }] });
  const consumer = kafka.consumer({ groupId: 'g' });
  await consumer.connect();
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  await new Promise<void>((resolve, reject) => {
    consumer.run({ eachMessage: async () => resolve() }).catch(reject);
  });
  await consumer.disconnect();
});
await producer.disconnect();
await broker.close();
console.log(JSON.stringify({ firstStartMs, laterStartMs, resetMs, ownClientMs, kafkajsProducerMs, kafkajsGroupMs }));
