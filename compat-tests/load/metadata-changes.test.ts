/**
 * Tests metadata changes on a broker with thousands of partitions.
 * - While 100 topics are deleted on a broker with 3,000 partitions, another client's CreateTopics request must not stall.
 * - The elapsed time and CPU time of each kind of change are reported for 10,000 partitions.
 * Requires Linux, for /proc.
 */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildBatch } from 'samsa-kafka/protocol';
import { test } from 'vitest';
import { cpuMsOf } from '../harness/proc.ts';
import { Raw } from '../harness/raw/connection.ts';
import { scenarioBroker } from '../harness/suite.ts';
import { STALL_MS, timed } from '../harness/wait.ts';
import { limits, partitions } from './many-partitions.ts';

const responseTimeoutMs = 120_000;

test('CreateTopics does not stall while 100 topics are deleted', async () => {
  const broker = await scenarioBroker(limits);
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
  const times: number[] = [];
  const endAt = performance.now() + 3_000;
  while (isDeleting || performance.now() < endAt) {
    times.push(await timed(() => create(other, [`new-${times.length}`], 1)));
    await sleep(5);
  }
  await deletion;
  const longestMs = Math.max(...times);
  console.log(`at most ${ms(longestMs)}`);
  assert.ok(longestMs <= STALL_MS);
  client.close();
  other.close();
});

/**
 * Uses many topics with few partitions each, so that the measurements include per-topic costs as well as per-partition
 * costs.
 */
test(`every kind of change succeeds with ${partitions} partitions`, async () => {
  const topics = names('topic', partitions / 10);
  const hundreds = Array.from({ length: topics.length / 100 }, (_, i) => topics.slice(i * 100, i * 100 + 100));
  const broker = await scenarioBroker(limits);
  let client = await Raw.connect(broker.address, { responseTimeoutMs });
  const measure = async (what: string, run: () => Promise<void>) => {
    const cpuBefore = cpuMsOf(broker.pid);
    const wallMs = await timed(run);
    console.log(`${what}: ${ms(wallMs)}, CPU ${ms(cpuMsOf(broker.pid) - cpuBefore)}`);
  };
  console.log(`${partitions} partitions in ${topics.length} topics`);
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
  const stoppedMs = await timed(() => broker.stop());
  await broker.start();
  console.log(`stop: ${ms(stoppedMs)}; start: ${ms(broker.readyMs)}, CPU ${ms(cpuMsOf(broker.pid))}`);
  client = await Raw.connect(broker.address, { responseTimeoutMs });
  await measure('delete topics, 100 per request', async () => {
    for (const some of hundreds) await deleteTopics(client, some);
    await create(client, ['after'], 1);
  });
  client.close();
});

async function create(client: Raw, topics: string[], numPartitions: number) {
  const settings = { numPartitions, replicationFactor: 1, assignments: [], configs: [] };
  const body = { topics: topics.map((name) => ({ name, ...settings })), timeoutMs: responseTimeoutMs };
  expectNone((await client.request('CreateTopics', 6, body)).topics);
}

async function deleteTopics(client: Raw, topicNames: string[]) {
  expectNone((await client.request('DeleteTopics', 5, { topicNames, timeoutMs: responseTimeoutMs })).responses);
}

async function produce(client: Raw, topics: string[], numPartitions: number) {
  const records = buildBatch([{ key: null, value: Buffer.from('value'), headers: [], timestamp: Date.now() }]);
  const partitionData = Array.from({ length: numPartitions }, (_, index) => ({ index, records }));
  const topicData = topics.map((name) => ({ name, partitionData }));
  const body = { transactionalId: null, acks: -1, timeoutMs: responseTimeoutMs, topicData };
  const { responses } = await client.request('Produce', 9, body);
  for (const { partitionResponses } of responses) expectNone(partitionResponses);
}

/** @param type the config resource type: 2 for topics, 4 for brokers */
async function alterConfigs(client: Raw, type: number, resources: string[], name: string, value: string) {
  const configs = [{ name, configOperation: 0, value }];
  const body = {
    resources: resources.map((resourceName) => ({ resourceType: type, resourceName, configs })),
    validateOnly: false,
  };
  expectNone((await client.request('IncrementalAlterConfigs', 1, body)).responses);
}

function expectNone(responses: { errorCode: number; errorMessage: string | null }[]) {
  for (const { errorCode, errorMessage } of responses) {
    if (errorCode !== 0) throw new Error(`error ${errorCode}: ${errorMessage}`);
  }
}

function names(what: string, count: number) {
  return Array.from({ length: count }, (_, i) => `${what}-${i}`);
}

function ms(value: number) {
  return `${Math.round(value)} ms`;
}
