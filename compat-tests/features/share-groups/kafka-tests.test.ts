/**
 * Runs Apache Kafka's own share group integration tests, unmodified, from its published jar. Each test gets a new
 * cluster with the configs that the test declares.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { type EmbeddedCluster, startCluster } from 'samsa-kafka';
import { onTestFinished, test } from 'vitest';
import { compileJava, quickJvm } from '../../harness/java/jvm.ts';
import type { Commands } from '../../harness/service.ts';
import { until } from '../../harness/wait.ts';
import { Queue } from './queue.ts';

const suites = [
  'ShareGroupHeartbeatRequestTest',
  'ShareGroupHeartbeatRequestTest$WithAssignmentBatchingDisabledTest',
  'ShareGroupDescribeRequestTest',
  'ShareFetchAcknowledgeRequestTest',
];

let cluster: EmbeddedCluster;
/** What KafkaTests.java asks for during a test. */
const responses: Commands = {
  async begin(brokers, ...settings) {
    const configs = Object.fromEntries(settings.map((setting) => setting.split('=')));
    cluster = await startCluster({ brokers: Number(brokers), configs });
    onTestFinished(() => cluster.close());
    return cluster.addresses.map((address) => address.split(':').at(-1)).join(' ');
  },
  stop: (id) => cluster.stop(Number(id)),
  start: (id) => cluster.start(Number(id)),
  async leaders(topic) {
    const seenAt = async (address: string) => {
      const { topics } = await new Queue(address).ask('Metadata', 12, {
        topics: [{ name: topic }],
        allowAutoTopicCreation: false,
      });
      return topics[0]!.errorCode === 0 && topics[0]!.partitions.map(({ leaderId }) => leaderId).join(' ');
    };
    const [leaders] = await Promise.all(cluster.addresses.map((address) => until(topic, () => seenAt(address))));
    return leaders;
  },
};

const args = [
  ...quickJvm,
  '-XX:-PrintWarnings',
  '-cp',
  compileJava('features/share-groups', ['KafkaTests'], 'features/share-groups/kafka-tests.pom.xml'),
  'KafkaTests',
  ...suites.map((name) => `kafka.server.${name}`),
];
const java = spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] });
const lines = createInterface({ input: java.stdout })[Symbol.asyncIterator]();

test.each((await nextResult()).split('\t'))('%s', async (name) => {
  java.stdin.write(`${name}\n`);
  await nextResult();
});

/** Serves the JVM until it reports a result. Resolves with the text after `ok`. */
async function nextResult(): Promise<string> {
  for (;;) {
    const { done, value: line } = await lines.next();
    assert.ok(!done, 'the JVM has exited');
    const [first = '', ...words] = line.split(' ');
    if (first === 'ok') return words.join(' ');
    if (first === 'error') throw new Error(words.join(' '));
    if (first.startsWith('?')) java.stdin.write(`${await responses[first.slice(1)]!(...words)}\n`);
    else console.log(line);
  }
}
