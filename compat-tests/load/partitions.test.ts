/**
 * Checks a broker with 10,000 partitions against the documented limits.
 *
 * - resident memory when idle: 400 MB
 * - open file descriptors: bounded regardless of partition count, even when all partitions are written and read
 * - no acknowledged record is missing after SIGTERM or SIGKILL
 *
 * Also reports the creation time and the startup times. Requires Linux, for /proc.
 */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildBatch } from 'samsa-kafka/protocol';
import { descriptorCount, memoryMib } from '../harness/proc.ts';
import { fresh } from '../harness/random.ts';
import { Raw, type ResponseOf } from '../harness/raw/connection.ts';
import { step, useBroker } from '../harness/suite.ts';
import { timed } from '../harness/wait.ts';
import { limits, partitions } from './many-partitions.ts';

const partitionsATopic = 500;
const idleLimitMb = 400;
const maxOpenFiles = 4096;
/**
 * The file descriptor limit is `samsa.log.max.open.files` plus an allowance for sockets, the metadata log and Node's
 * own descriptors.
 */
const descriptorLimit = maxOpenFiles + 100;
/** How long to wait after startup before measuring the idle broker's memory usage. */
const settleMs = 3_000;

const topics = Array.from({ length: Math.ceil(partitions / partitionsATopic) }, () => fresh('partitions'));

const broker = await useBroker({ ...limits, settings: [`samsa.log.max.open.files=${maxOpenFiles}`] });

step(`the broker has at most ${descriptorLimit} open file descriptors after producing`, async () => {
  const createdMs = await timed(createAll);
  console.log(`created ${partitions} partitions in ${seconds(createdMs)}; resident ${residentMb()} MB`);
  const producedMs = await timed(() => produceAll(0));
  console.log(`a record to each in ${seconds(producedMs)}; resident ${residentMb()} MB, ${descriptors()} descriptors`);
  assertBounded();
});

step(`the idle broker uses at most ${idleLimitMb} MB of resident memory`, async () => {
  const stoppedMs = await timed(() => broker.stop());
  await broker.start();
  console.log(`SIGTERM: stopped after ${seconds(stoppedMs)}, ready after ${seconds(broker.readyMs)}`);
  await sleep(settleMs);
  console.log(`idle: resident ${residentMb()} MB, ${descriptors()} descriptors`);
  assert.ok(residentMb() <= idleLimitMb);
});

step('after SIGTERM, every partition returns its record', () => verifyAll(1));

step(`the broker has at most ${descriptorLimit} open file descriptors after consuming`, assertBounded);

step('after SIGKILL, every partition returns its two records', async () => {
  await produceAll(1);
  await broker.kill();
  await broker.start();
  const eachMs = (broker.readyMs / partitions).toFixed(2);
  console.log(`SIGKILL: ready after ${seconds(broker.readyMs)}, ${eachMs} ms per partition`);
  await verifyAll(2);
});

async function createAll() {
  const client = await Raw.connect(broker.address);
  for (const name of topics) {
    const numPartitions = partitionsATopic;
    const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] };
    const { topics: made } = await client.request('CreateTopics', 6, { topics: [topic], timeoutMs: 60_000 });
    if (made[0]!.errorCode !== 0) throw new Error(`${name} could not be created: ${made[0]!.errorMessage}`);
  }
  client.close();
}

async function produceAll(round: number) {
  const client = await Raw.connect(broker.address);
  for (const name of topics) {
    const partitionData = indexes().map((index) => ({
      index,
      records: buildBatch([
        { key: null, value: Buffer.from(`${name}-${index}-${round}.`), headers: [], timestamp: Date.now() },
      ]),
    }));
    const body = { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData: [{ name, partitionData }] };
    const { responses } = await client.request('Produce', 9, body);
    for (const { index, errorCode } of responses[0]!.partitionResponses) {
      if (errorCode !== 0) throw new Error(`${name}-${index} rejected a record: error ${errorCode}`);
    }
  }
  client.close();
}

/** Verifies the end offset and the contents of every partition. */
async function verifyAll(count: number) {
  const client = await Raw.connect(broker.address);
  let wrong = 0;
  for (const topic of topics) {
    for (const { partitionIndex, errorCode, highWatermark, records } of await fetchAll(client, topic, indexes())) {
      const text = records?.toString('latin1') ?? '';
      const isThere = Array.from({ length: count }, (_, i) => text.includes(`${topic}-${partitionIndex}-${i}.`));
      if (errorCode !== 0 || highWatermark !== count || isThere.includes(false)) wrong++;
    }
  }
  client.close();
  assert.equal(wrong, 0, `${wrong} of ${partitions} partitions are wrong`);
}

/**
 * A response for many partitions counts as full after 200 ms of reads. Like a consumer, this then fetches the
 * partitions that were left out, as long as each response has records.
 */
async function fetchAll(
  client: Raw,
  topic: string,
  wanted: number[],
): Promise<ResponseOf<'Fetch'>['responses'][number]['partitions']> {
  const partitions = wanted.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1024 ** 2 }));
  const { responses } = await client.request('Fetch', 11, {
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 50 * 1024 ** 2,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    forgottenTopicsData: [],
    rackId: '',
    topics: [{ topic, partitions }],
  });
  const results = responses[0]!.partitions;
  const end = results.findLastIndex(({ errorCode, records }) => errorCode !== 0 || records?.length) + 1;
  if (end === 0 || end === wanted.length) return results;
  return [...results.slice(0, end), ...(await fetchAll(client, topic, wanted.slice(end)))];
}

function indexes() {
  return Array.from({ length: partitionsATopic }, (_, index) => index);
}

function assertBounded() {
  assert.ok(descriptors() <= descriptorLimit, `${descriptors()} descriptors`);
}

function descriptors() {
  return descriptorCount(broker.pid);
}

function residentMb() {
  return Math.round(memoryMib(broker.pid));
}

function seconds(ms: number) {
  return `${(ms / 1000).toFixed(2)} s`;
}
