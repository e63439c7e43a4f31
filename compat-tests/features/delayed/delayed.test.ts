/**
 * Schedules 1 KB messages on a cluster of three brokers. Each message must be delivered to its topic exactly once, and
 * never before it is due.
 * --messages N  the number of messages (1,000,000)
 * --rate N      how many messages become due per second, in random order (10,000)
 * --slowdown N  for a busy machine: allows N times as long for scheduling, and waits N times as long between kills (1)
 * --no-kills    does not kill brokers, so that the reported lateness is that of a healthy cluster
 */

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { queue } from 'samsa-kafka/queue';
import { onTestFinished, test } from 'vitest';
import type { ClusterNode } from '../../harness/cluster.ts';
import { memoryMib } from '../../harness/proc.ts';
import { randomFrom } from '../../harness/random.ts';
import { suiteOptions, useCluster } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

const options = suiteOptions({
  messages: { type: 'string', default: '1000000' },
  rate: { type: 'string', default: '10000' },
  slowdown: { type: 'string', default: '1' },
  'no-kills': { type: 'boolean', default: false },
});
const TOPIC = 'delayed';
const BATCH = 2000;
const TIMEOUT_MS = 300_000 * Number(options.slowdown);
const MAX_GROWTH_MB = 200;
/** New brokers are slower until their code is compiled, so the lateness of the first seconds is also reported. */
const COLD_SECONDS = 30;
const count = Number(options.messages);
const slowdown = Number(options.slowdown);
const spreadMs = (count / Number(options.rate)) * 1000;
const random = randomFrom(1);

const settings = ['num.partitions=6', 'default.replication.factor=3', 'min.insync.replicas=2'];
const cluster = useCluster(['samsa', 'samsa', 'samsa'], {
  settings: [...settings, 'offsets.topic.num.partitions=1'],
  under: tmpdir(),
});

test(`${count} messages arrive once and not early, despite kills`, async () => {
  const brokers = cluster.address.split(',');
  const jobs = queue(TOPIC, { brokers });
  onTestFinished(() => jobs.close({ force: true }));
  await until('the topic', () => jobs.send({ key: 'first', delayMs: 0 }).catch(() => false), TIMEOUT_MS);
  const idleMb = Math.min(...cluster.nodes.map(anonymousMb));
  let peakMb = idleMb;
  const sampling = setInterval(() => {
    peakMb = Math.max(peakMb, ...cluster.nodes.map(anonymousMb));
  }, 200);
  onTestFinished(() => clearInterval(sampling));

  // The time at which the first message is due. It leaves enough time to schedule all messages at 4,000 per second,
  // including failovers.
  const firstMs = Date.now() + (5000 + count / 4) * slowdown;
  const dueMs = Float64Array.from({ length: count }, () => Math.ceil(firstMs + random() * spreadMs));
  const offsets = new Float64Array(count).fill(-1);
  const lateness: number[] = [];
  let early = 0;
  let repeated = 0;
  // This consumer is never disconnected: after a broker was killed, that can hang or leave it reconnecting.
  const consumer = new kafkajs.Kafka({ brokers, logLevel: 0, retry: { retries: 100, maxRetryTime: 500 } }).consumer({
    groupId: 'reader',
    maxWaitTimeInMs: 10,
  });
  await consumer.subscribe({ topics: [TOPIC], fromBeginning: true });
  await consumer.run({
    // With `autoCommit`, kafkajs commits after every batch regardless of the interval, and the next batch waits for
    // that commit. The wait would be measured as lateness.
    autoCommit: false,
    autoCommitInterval: 1000,
    async eachBatch({ batch, commitOffsetsIfNecessary }) {
      for (const { key, offset, timestamp } of batch.messages) {
        const n = Number(String(key));
        if (Number.isNaN(n) || offsets[n] === Number(offset)) continue;
        if (offsets[n]! >= 0) repeated++;
        else lateness.push(Date.now() - dueMs[n]!);
        if (Number(timestamp) < dueMs[n]!) early++;
        offsets[n] = Number(offset);
      }
      await commitOffsetsIfNecessary();
    },
  });

  const kill = async () => {
    const node = cluster.nodes[Math.floor(random() * 3)]!;
    await node.kill();
    await node.start();
  };
  let kills = 0;
  let spareMs = 0;
  const killing = async () => {
    for (; !options['no-kills'] && Date.now() < firstMs + spreadMs; kills++) {
      await sleep(random() * 10_000 * slowdown).then(kill);
    }
  };
  const scheduling = async () => {
    const value = Buffer.alloc(1024, 'x');
    for (let from = 0; from < count; from += BATCH) {
      const numbers = Array.from({ length: Math.min(BATCH, count - from) }, (_, at) => from + at);
      await jobs.send(numbers.map((n) => ({ key: String(n), value, at: dueMs[n]! })));
    }
    spareMs = firstMs - Date.now();
    console.log(`scheduled ${count} messages, ${Math.round(spareMs / 1000)} s before the first was due`);
  };
  await Promise.all([killing(), scheduling()]);
  await until('all messages', () => lateness.length === count, spreadMs + TIMEOUT_MS);
  await until('an empty scheduler', async () => (await jobs.counts()).delayed === 0, TIMEOUT_MS);
  // Wait as long as a leader change takes, so that any duplicate delivery has time to arrive.
  await sleep(3000);

  const p99 = p99Of(lateness);
  const coldP99Ms = p99Of(lateness.slice(0, COLD_SECONDS * Number(options.rate)));
  const growthMb = Math.round(peakMb - idleMb);
  console.log({ count, kills, early, repeated, p99LatenessMs: p99, coldP99Ms, growthMb });
  assert.deepEqual({ early, repeated }, { early: 0, repeated: 0 });
  assert.ok(spareMs > 0, 'the messages were never all waiting at once, so the figures are too low: raise --slowdown');
  assert.ok(growthMb <= MAX_GROWTH_MB, `a broker grew by ${growthMb} MB`);
});

function p99Of(values: number[]) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * 0.99)];
}

/** Returns the node's resident memory in MB, excluding memory-mapped files. Returns 0 while the node is down. */
function anonymousMb(node: ClusterNode): number {
  return (node.isRunning && memoryMib(node.pid, 'RssAnon')) || 0;
}
