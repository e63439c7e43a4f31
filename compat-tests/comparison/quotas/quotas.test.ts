/**
 * Compares quotas on Samsa and on Apache Kafka: the same requests must get the same throttle times, and the Java
 * clients must reach the configured rates. `--seconds N` sets how long the rates are measured (110 by default).
 */
import assert from 'node:assert/strict';
import { buildBatch } from 'samsa-kafka/protocol';
import { beforeAll, test } from 'vitest';
import type { Broker } from '../../harness/broker.ts';
import { compileJava, startJavaProcess } from '../../harness/java/jvm.ts';
import { type ApiName, Raw, type RequestOf } from '../../harness/raw/connection.ts';
import { suiteOptions, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

/**
 * The warm-up skips the initial burst, which can last for ten quota windows. After that, each client's rate follows a
 * pattern that repeats every eleven windows.
 */
const warmupSeconds = 16;
const seconds = Number(suiteOptions({ seconds: { type: 'string', default: '110' } }).seconds);
const limits = { producer_byte_rate: 1_000_000, consumer_byte_rate: 1_000_000, controller_mutation_rate: 1 };

/** Uses a new connection per request, because throttling mutes the connection. */
async function ask<Api extends ApiName>({ address }: Broker, api: Api, version: number, body: NoInfer<RequestOf<Api>>) {
  const raw = await Raw.connect(address);
  return raw.request(api, version, body).finally(() => raw.close());
}

function produce(broker: Broker, name: string, bytes: number) {
  const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.alloc(bytes) }]);
  return ask(broker, 'Produce', 9, {
    acks: 1,
    timeoutMs: 30_000,
    topicData: [{ name, partitionData: [{ index: 0, records }] }],
  });
}

function create(broker: Broker, name: string, numPartitions: number, version = 7) {
  return ask(broker, 'CreateTopics', version, {
    timeoutMs: 30_000,
    topics: [{ name, numPartitions, replicationFactor: 1 }],
  });
}

async function setQuotas(broker: Broker, clientId: string, quotas: Record<string, number>) {
  const entity = [{ entityType: 'client-id', entityName: clientId }];
  const ops = Object.entries(quotas).map(([key, value]) => ({ key, value, remove: false }));
  await ask(broker, 'AlterClientQuotas', 1, { entries: [{ entity, ops }] });
  const components = [{ entityType: 'client-id', matchType: 0, match: clientId }];
  await until(
    'the quotas',
    async () => (await ask(broker, 'DescribeClientQuotas', 1, { components })).entries!.length > 0,
  );
}

async function fill(broker: Broker) {
  for (const name of ['in', 'out']) {
    await create(broker, name, 1);
    await until(
      `a leader of ${name}`,
      async () => (await produce(broker, name, 100_000)).responses[0]!.partitionResponses[0]!.errorCode === 0,
    );
  }
  const bytes = limits.consumer_byte_rate * (warmupSeconds + seconds + 30);
  for (let written = 0; written < bytes; written += 100_000) await produce(broker, 'in', 100_000);
}

/** Sends requests that are subject to quotas, and returns the response and the throttle time for each. */
async function throttleTimes(broker: Broker) {
  await setQuotas(broker, 'raw', {
    producer_byte_rate: 10_000,
    consumer_byte_rate: 15_000,
    controller_mutation_rate: 0.1,
  });
  const seen: [what: string, throttleTimeMs: number][] = [];
  for (const bytes of [90_000, 210_000, 300_000]) {
    const { throttleTimeMs, responses } = await produce(broker, 'out', bytes);
    seen.push([`Produce of ${bytes} bytes: error ${responses[0]!.partitionResponses[0]!.errorCode}`, throttleTimeMs]);
  }
  for (const fetchOffset of [0, 1]) {
    const topics = [{ topic: 'in', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }] }];
    const { throttleTimeMs, responses } = await ask(broker, 'Fetch', 12, { maxWaitMs: 0, sessionEpoch: -1, topics });
    seen.push([`Fetch: ${responses.length} topics`, throttleTimeMs]);
  }
  for (const [name, partitions, version] of [
    ['a', 6, 7],
    ['b', 1, 7],
    ['c', 2, 5],
  ] as const) {
    const { throttleTimeMs, topics } = await create(broker, name, partitions, version);
    seen.push([`CreateTopics ${version} of ${partitions}: error ${topics[0]!.errorCode}`, throttleTimeMs]);
  }
  const { throttleTimeMs, responses } = await ask(broker, 'DeleteTopics', 5, { timeoutMs: 30_000, topicNames: ['a'] });
  seen.push([`DeleteTopics: error ${responses[0]!.errorCode}`, throttleTimeMs]);
  return seen;
}

async function rates(broker: Broker) {
  await setQuotas(broker, 'limited', limits);
  const classPath = compileJava('comparison/quotas', ['Throttled']);
  const java = startJavaProcess(classPath, 'Throttled', [broker.address, warmupSeconds, seconds].map(String));
  assert.equal(await java.exited, 0, java.log());
  return Object.fromEntries(
    [...java.log().matchAll(/^rate (\S+) (\S+)$/gm)].map(([, quota, rate]) => [quota!, Number(rate)]),
  );
}

const brokers = [await useBroker(), await useBroker({ kind: 'kafka' })] as const;
beforeAll(async () => {
  await Promise.all(brokers.map(fill));
});

test('responses and throttle times match those of Apache Kafka', async () => {
  const samsa = await throttleTimes(brokers[0]);
  const kafka = await throttleTimes(brokers[1]);
  for (const [i, [what, ms]] of samsa.entries()) {
    console.log(`${what}: ${ms} ms, Apache Kafka ${kafka[i]![1]} ms`);
    assert.equal(what, kafka[i]![0]);
    // Allow some tolerance, because the throttle time depends on how much time has passed since the first request,
    // and that varies between runs.
    assert.ok(Math.abs(ms - kafka[i]![1]) <= Math.min(2000, kafka[i]![1] / 4), what);
  }
});

test("the Java clients' rates are within 10% of their quotas, or as low as with Apache Kafka", async () => {
  const [samsa, kafka] = await Promise.all([rates(brokers[0]), rates(brokers[1])]);
  const shares = Object.entries(limits).map(
    ([quota, limit]) => [quota, samsa[quota]! / limit, kafka[quota]! / limit] as const,
  );
  for (const [quota, ours, theirs] of shares) {
    console.log(`${quota}: ${ours.toFixed(3)} of the quota, Apache Kafka ${theirs.toFixed(3)}`);
  }
  // A throttled Fetch returns no records, so the consumer reaches only about 85% of its quota with Apache Kafka too.
  for (const [quota, ours, theirs] of shares) assert.ok(ours >= Math.min(0.9, theirs - 0.03) && ours <= 1.1, quota);
});
