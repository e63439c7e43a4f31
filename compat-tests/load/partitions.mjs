/**
 * `npm run test:compat -- partitions`: checks a broker with 10,000 partitions against the documented limits.
 *
 * - resident memory when idle: 400 MB
 * - open file descriptors: bounded regardless of partition count, even when all partitions are written and read
 * - no acknowledged record is missing after SIGTERM or SIGKILL
 *
 * PARTITIONS=… sets the count. Also reports the creation time and the startup times. Requires Linux, for /proc.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { startSamsa } from '../harness/broker.ts';
import { fresh } from '../harness/wait.ts';

const partitions = Number(process.env.PARTITIONS ?? 10_000);
const partitionsATopic = 500;
const idleLimitMb = 400;
/**
 * The file descriptor limit is `samsa.log.max.open.files` plus an allowance for sockets, the metadata log and Node's
 * own descriptors.
 */
const descriptorLimit = 4_096 + 100;
/** How long to wait after startup before measuring the idle broker's memory usage. */
const settleMs = 3_000;
const limits = { startLimitMs: 120_000, stopLimitMs: 120_000 };

// These modules depend on the build output, so they are imported dynamically once the build has finished.
const { buildBatch } = await import('samsa-kafka/protocol');
const { Raw } = await import('../harness/raw/connection.ts');
let [passed, failed] = [0, 0];
const topics = Array.from({ length: Math.ceil(partitions / partitionsATopic) }, () => fresh('partitions'));

let broker = await startSamsa(limits);
const createdMs = await timed(createAll);
console.log(`# created ${partitions} partitions in ${seconds(createdMs)}; resident ${residentMb()} MB`);
const producedMs = await timed(() => produceAll(0));
console.log(`# a record to each in ${seconds(producedMs)}; resident ${residentMb()} MB, ${descriptors()} descriptors`);
check(`the broker has ${descriptors()} open file descriptors after producing (limit ${descriptorLimit})`, isBounded());

const stoppedMs = await timed(() => broker.stop({ keepData: true }));
broker = await startSamsa({ home: broker.home, ...limits });
console.log(`# SIGTERM: stopped after ${seconds(stoppedMs)}, ready after ${seconds(broker.readyMs)}`);
await new Promise((resolve) => setTimeout(resolve, settleMs));
check(
  `the idle broker uses ${residentMb()} MB of resident memory (limit ${idleLimitMb} MB)`,
  residentMb() <= idleLimitMb,
);
console.log(`# idle: ${descriptors()} descriptors`);
await verifyAll('after SIGTERM', 1);
check(`the broker has ${descriptors()} open file descriptors after consuming (limit ${descriptorLimit})`, isBounded());

await produceAll(1);
await broker.kill();
broker = await startSamsa({ home: broker.home, ...limits });
const eachMs = (broker.readyMs / partitions).toFixed(2);
console.log(`# SIGKILL: ready after ${seconds(broker.readyMs)}, ${eachMs} ms per partition`);
await verifyAll('after SIGKILL', 2);
await broker.stop();
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;

async function createAll() {
  const client = await Raw.connect(broker.address);
  for (const name of topics) {
    const numPartitions = partitionsATopic;
    const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] };
    const { topics: made } = await client.request('CreateTopics', 6, { topics: [topic], timeoutMs: 60_000 });
    if (made[0].errorCode !== 0) throw new Error(`${name} could not be created: ${made[0].errorMessage}`);
  }
  client.close();
}

async function produceAll(round) {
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
    for (const { index, errorCode } of responses[0].partitionResponses) {
      if (errorCode !== 0) throw new Error(`${name}-${index} rejected a record: error ${errorCode}`);
    }
  }
  client.close();
}

/** Verifies the end offset and the contents of every partition. */
async function verifyAll(when, count) {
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
  check(`${when}: ${partitions - wrong} of ${partitions} partitions return their ${count} records`, wrong === 0);
}

/**
 * A response for many partitions counts as full after 200 ms of reads. Like a consumer, this then fetches the partitions
 * that were left out, as long as each response has records.
 */
async function fetchAll(client, topic, wanted) {
  const partitions = wanted.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1024 ** 2 }));
  const { responses } = await client.request('Fetch', 11, {
    ...{ replicaId: -1, maxWaitMs: 0, minBytes: 0, maxBytes: 50 * 1024 ** 2, isolationLevel: 0 },
    ...{ sessionId: 0, sessionEpoch: -1, forgottenTopicsData: [], rackId: '' },
    topics: [{ topic, partitions }],
  });
  const results = responses[0].partitions;
  const end = results.findLastIndex(({ errorCode, records }) => errorCode !== 0 || records?.length > 0) + 1;
  if (end === 0 || end === wanted.length) return results;
  return [...results.slice(0, end), ...(await fetchAll(client, topic, wanted.slice(end)))];
}

function indexes() {
  return Array.from({ length: partitionsATopic }, (_, index) => index);
}

async function timed(run) {
  const startedAt = performance.now();
  await run();
  return performance.now() - startedAt;
}

function isBounded() {
  return descriptors() <= descriptorLimit;
}

function descriptors() {
  return readdirSync(`/proc/${broker.pid}/fd`).length;
}

function residentMb() {
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${broker.pid}/status`, 'utf8'));
  return Math.round(Number(kilobytes) / 1024);
}

function seconds(ms) {
  return `${(ms / 1000).toFixed(2)} s`;
}

function check(what, holds) {
  if (holds) passed += 1;
  else failed += 1;
  console.log(`${holds ? 'ok' : 'not ok'} ${what}`);
}
