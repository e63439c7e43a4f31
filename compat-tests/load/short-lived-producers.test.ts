/**
 * A million idempotent producers each write one record to each of `--partitions` partitions, on a broker with default
 * settings and a heap of 256 MB. The broker remembers a producer for 15 minutes, so this takes hours on its clock, which
 * the test moves ahead. A steady kafkajs producer beside them must see no error, and write no duplicate.
 */
import assert from 'node:assert/strict';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildBatch } from 'samsa-kafka/protocol';
import { afterAll, beforeAll } from 'vitest';
import { type Observer, observe } from '../clients/kafkajs/observer.ts';
import { temporaryDirectory } from '../harness/cleanup.ts';
import { Raw, type Requester } from '../harness/raw/connection.ts';
import { step, suiteOptions, useBroker } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';

const options = suiteOptions({
  producers: { type: 'string', default: '1000000' },
  partitions: { type: 'string', default: '1' },
});
const PRODUCERS = Number(options.producers);
const PARTITIONS_EACH = Number(options.partitions);
const PARTITIONS = 10;
/** A quarter of the heap, at 1 KiB per producer and partition. */
const LIMIT = 65_536;
/** The producers per minute of the broker's clock. In 15 minutes, they fill half of the limit. */
const PER_MINUTE = Math.floor(LIMIT / 2 / 15 / PARTITIONS_EACH);
const NOT_ENOUGH_REPLICAS = 19;

const offsetFile = join(temporaryDirectory('clock'), 'offset');
let offsetMs = 0;
writeFileSync(offsetFile, '0');
const broker = await useBroker({
  http: true,
  nodeArgs: ['--max-old-space-size=256', '--import', new URL('clock-offset.mjs', import.meta.url).href],
  env: { CLOCK_OFFSET_FILE: offsetFile },
});

let observer: Observer;
let steady: ReturnType<Observer['kafka']['producer']>;
let steadyCount = 0;

beforeAll(async () => {
  observer = await observe(broker.address);
  await observer.admin.createTopics({ topics: [{ topic: 'events', numPartitions: PARTITIONS }] });
  await observer.admin.createTopics({ topics: [{ topic: 'steady', numPartitions: 2 }] });
  // With one retry, which a restart needs for reconnecting, a producer that has to wait fails.
  steady = observer.kafka.producer({ idempotent: true, retry: { retries: 1 } });
  await steady.connect();
});
afterAll(() => Promise.all([steady.disconnect(), observer.close()]));

/** Each record must get the next offset of its partition, which rules out a duplicate. */
async function sendSteady(): Promise<void> {
  const message = { partition: 0, value: String(steadyCount), timestamp: String(Date.now() + offsetMs) };
  const [result] = await steady.send({ topic: 'steady', messages: [message] });
  assert.equal(Number(result!.baseOffset), steadyCount++);
}

/** Creates a producer, and returns the first error code of its one request, or 0. */
async function callFunction(request: Requester): Promise<number> {
  const { producerId } = await request('InitProducerId', 4, { transactionalId: null });
  assert.ok(producerId >= 0, 'no producer ID');
  const record = { timestamp: Date.now() + offsetMs, key: null, value: Buffer.from('a') };
  const records = buildBatch([record], { producerId, producerEpoch: 0, baseSequence: 0 });
  const partitionData = Array.from({ length: PARTITIONS_EACH }, (_, at) => ({
    index: (producerId + at) % PARTITIONS,
    records,
  }));
  const topicData = [{ name: 'events', partitionData }];
  const { responses } = await request('Produce', 11, { acks: -1, timeoutMs: 30_000, topicData });
  return responses[0]!.partitionResponses.find(({ errorCode }) => errorCode !== 0)?.errorCode ?? 0;
}

/** Runs the producers beside one record of the steady producer. Returns the number that have to wait. */
async function runProducers(count: number): Promise<number> {
  const raw = await Raw.connect(broker.address, { clientId: 'checkout' });
  const calls = Promise.all(Array.from({ length: count }, () => callFunction(raw.request)));
  const [errorCodes] = await Promise.all([calls, sendSteady()]).finally(() => raw.close());
  const errors = errorCodes.filter((errorCode) => errorCode !== 0);
  assert.ok(
    errors.every((errorCode) => errorCode === NOT_ENOUGH_REPLICAS),
    `errors ${[...new Set(errors)]}`,
  );
  return errors.length;
}

async function passMinute(): Promise<void> {
  offsetMs += 60_000;
  writeFileSync(`${offsetFile}.new`, String(offsetMs));
  renameSync(`${offsetFile}.new`, offsetFile);
  broker.signal('SIGWINCH');
  await sendSteady();
}

async function get(path: string): Promise<string> {
  return (await fetch(broker.url + path)).text();
}

async function printUsage(when: string): Promise<void> {
  const metrics = await get('/metrics');
  const used = (limit: string) => Number(new RegExp(`^samsa_limit_used.*"${limit}".* (\\S+)`, 'm').exec(metrics)![1]);
  console.log(`${when}: ${used('producers')} entries, heap ${Math.round(used('heap') / 1e6)} MB`);
}

step(`${PRODUCERS} producers write without waiting, and a finding names their client`, async () => {
  for (let done = 0; done < PRODUCERS; done += PER_MINUTE) {
    assert.equal(await runProducers(Math.min(PER_MINUTE, PRODUCERS - done)), 0, `after ${done} producers`);
    await passMinute();
    if (done % 100_000 < PER_MINUTE) await printUsage(`${done} producers`);
  }
  assert.match(await get('/findings'), /checkout[^"]* keeps creating producers/);
});

step('the broker restarts after a crash, and new producers do not wait', async () => {
  await broker.kill();
  // The broker would take the hours since its last clock checkpoint for a wrong clock.
  rmSync(join(broker.data, '.samsa-clock'), { force: true });
  await broker.start();
  await printUsage('after the crash');
  assert.equal(await runProducers(PER_MINUTE), 0);
});

step('in a burst, new producers wait and health warns, while the steady one can use a further partition', async () => {
  let rounds = 0;
  while ((await runProducers(PER_MINUTE)) < PER_MINUTE / 2) assert.ok(rounds++ < 100, 'no producer had to wait');
  await printUsage('at the limit');
  assert.match(await get('/health'), /idempotent producers/);
  await steady.send({ topic: 'steady', messages: [{ partition: 1, value: 'further' }] });
});

step('the broker restarts at its limit, and accepts new producers 15 minutes later', async () => {
  await broker.stop();
  await broker.start();
  await printUsage('after the restart');
  for (let minute = 0; minute < 16; minute++) await passMinute();
  await until('a new producer to be accepted', async () => (await runProducers(1)) === 0);
});

step('the steady producer has written each record once', async () => {
  const values = (await observer.read('steady')).get(0)!.map(({ value }) => Number(value));
  assert.deepEqual(values, [...Array(steadyCount).keys()]);
});
