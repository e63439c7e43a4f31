/**
 * `npm run test:compat -- partitions`: tests metadata changes on a broker with thousands of partitions.
 * - While 100 topics are deleted on a broker with 3,000 partitions, another client's CreateTopics request must not stall.
 * - The elapsed time and CPU time of each kind of change are reported for 10,000 partitions (set PARTITIONS to change
 *   the count).
 * Requires Linux, for /proc.
 */
import { readFileSync } from 'node:fs';
import { startSamsa } from '../harness/broker.ts';
import { STALL_MS } from '../harness/wait.ts';

const partitions = Number(process.env.PARTITIONS ?? 10_000);
const limits = { startLimitMs: 120_000, stopLimitMs: 120_000 };
const responseTimeoutMs = 120_000;
const ticksPerSecond = 100;

// These modules depend on the build output, so they are imported dynamically once the build has finished.
const { buildBatch } = await import('samsa-kafka/protocol');
const { Raw } = await import('../harness/raw/connection.ts');

let failed = 0;
let broker;
try {
  await deletionBesideCreation();
  await changesOfAll();
} catch (error) {
  console.log(`the broker's log ends with\n${broker.log().slice(-4000)}`);
  await broker.kill();
  throw error;
}
process.exitCode = failed === 0 ? 0 : 1;

async function deletionBesideCreation() {
  broker = await startSamsa(limits);
  const client = await Raw.connect(broker.address, { responseTimeoutMs });
  await create(client, names('kept', 6), 500);
  const deleted = names('deleted', 100);
  await create(client, deleted, 4);
  await produce(client, deleted, 4);
  const other = await Raw.connect(broker.address, { responseTimeoutMs });
  let isDeleting = true;
  const deletion = deleteTopics(client, deleted).then(() => {
    isDeleting = false;
  });
  const times = [];
  const endAt = performance.now() + 3_000;
  while (isDeleting || performance.now() < endAt) {
    times.push(await timed(() => create(other, [`new-${times.length}`], 1)));
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  await deletion;
  const longestMs = Math.max(...times);
  if (longestMs > STALL_MS) failed++;
  console.log(`${failed > 0 ? 'not ok' : 'ok'} CreateTopics while deleting 100 topics: at most ${ms(longestMs)}`);
  client.close();
  other.close();
  await broker.stop();
}

/**
 * Uses many topics with few partitions each, so that the measurements include per-topic costs as well as per-partition
 * costs.
 */
async function changesOfAll() {
  const topics = names('topic', partitions / 10);
  const hundreds = Array.from({ length: topics.length / 100 }, (_, i) => topics.slice(i * 100, i * 100 + 100));
  broker = await startSamsa(limits);
  let client = await Raw.connect(broker.address, { responseTimeoutMs });
  const measure = async (what, run) => {
    const cpuBefore = cpuMs(broker.pid);
    const wallMs = await timed(run);
    console.log(`# ${what}: ${ms(wallMs)}, CPU ${ms(cpuMs(broker.pid) - cpuBefore)}`);
  };
  console.log(`# ${partitions} partitions in ${topics.length} topics`);
  await measure('create topics, 100 per request', async () => {
    for (const some of hundreds) await create(client, some, 10);
  });
  await measure('produce a record to each partition', async () => {
    for (const some of hundreds) await produce(client, some, 10);
  });
  await measure('create 200 more topics, one per request', async () => {
    for (const name of names('single', 200)) await create(client, [name], 1);
  });
  await measure('alter a config of each topic, 100 per request', async () => {
    for (const some of hundreds) await alterConfigs(client, 2, some, 'retention.ms', '1000000000');
  });
  await measure('alter a cluster-wide topic default 20 times', async () => {
    for (let i = 0; i < 20; i++) await alterConfigs(client, 4, [''], 'log.retention.ms', `${1_000_000_000 + i}`);
  });
  client.close();
  const stoppedMs = await timed(() => broker.stop({ keepData: true }));
  broker = await startSamsa({ home: broker.home, ...limits });
  console.log(`# stop: ${ms(stoppedMs)}; start: ${ms(broker.readyMs)}, CPU ${ms(cpuMs(broker.pid))}`);
  client = await Raw.connect(broker.address, { responseTimeoutMs });
  await measure('delete topics, 100 per request', async () => {
    for (const some of hundreds) await deleteTopics(client, some);
    await create(client, ['after'], 1);
  });
  client.close();
  await broker.stop();
}

async function create(client, topics, numPartitions) {
  const settings = { numPartitions, replicationFactor: 1, assignments: [], configs: [] };
  const body = { topics: topics.map((name) => ({ name, ...settings })), timeoutMs: responseTimeoutMs };
  expectNone((await client.request('CreateTopics', 6, body)).topics);
}

async function deleteTopics(client, topicNames) {
  expectNone((await client.request('DeleteTopics', 5, { topicNames, timeoutMs: responseTimeoutMs })).responses);
}

async function produce(client, topics, numPartitions) {
  const records = buildBatch([{ key: null, value: Buffer.from('value'), headers: [], timestamp: Date.now() }]);
  const partitionData = Array.from({ length: numPartitions }, (_, index) => ({ index, records }));
  const topicData = topics.map((name) => ({ name, partitionData }));
  const body = { transactionalId: null, acks: -1, timeoutMs: responseTimeoutMs, topicData };
  const { responses } = await client.request('Produce', 9, body);
  for (const { partitionResponses } of responses) expectNone(partitionResponses);
}

/** @param type the config resource type: 2 for topics, 4 for brokers */
async function alterConfigs(client, type, resources, name, value) {
  const configs = [{ name, configOperation: 0, value }];
  const body = {
    resources: resources.map((resourceName) => ({ resourceType: type, resourceName, configs })),
    validateOnly: false,
  };
  expectNone((await client.request('IncrementalAlterConfigs', 1, body)).responses);
}

function expectNone(responses) {
  for (const { errorCode, errorMessage } of responses) {
    if (errorCode !== 0) throw new Error(`error ${errorCode}: ${errorMessage}`);
  }
}

function names(what, count) {
  return Array.from({ length: count }, (_, i) => `${what}-${i}`);
}

async function timed(run) {
  const startedAt = performance.now();
  await run();
  return performance.now() - startedAt;
}

/** Returns the user and system CPU time of all threads of a process, in milliseconds. */
function cpuMs(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
  return ((Number(fields[11]) + Number(fields[12])) / ticksPerSecond) * 1000;
}

function ms(value) {
  return `${Math.round(value)} ms`;
}
