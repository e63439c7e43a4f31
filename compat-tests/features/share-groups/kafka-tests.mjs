/**
 * Runs Apache Kafka's own share group integration tests, unmodified, from its published jar: `npm run test:compat --
 * share-kafka-tests`. Each test gets a new cluster with the configs that the test declares. Set ONLY=TEXT to select
 * tests.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { kafkaTestsClassPath } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { until } from '../../harness/wait.ts';

const suites = [
  'ShareGroupHeartbeatRequestTest',
  'ShareGroupHeartbeatRequestTest$WithAssignmentBatchingDisabledTest',
  'ShareGroupDescribeRequestTest',
  'ShareFetchAcknowledgeRequestTest',
];

const { startCluster } = await import('samsa-kafka');
const { Queue } = await import('./queue.mjs');

let cluster;
const responses = {
  async begin(brokers, ...settings) {
    await cluster?.close();
    const configs = Object.fromEntries(settings.map((setting) => setting.split('=')));
    cluster = await startCluster({ brokers: Number(brokers), configs });
    return cluster.addresses.map((address) => address.split(':').at(-1)).join(' ');
  },
  stop: (id) => cluster.stop(Number(id)),
  start: (id) => cluster.start(Number(id)),
  async leaders(topic) {
    const seenAt = async (address) => {
      const { topics } = await new Queue(address).ask('Metadata', 12, {
        topics: [{ name: topic }],
        allowAutoTopicCreation: false,
      });
      return topics[0].errorCode === 0 && topics[0].partitions.map(({ leaderId }) => leaderId).join(' ');
    };
    const [leaders] = await Promise.all(cluster.addresses.map((address) => until(topic, () => seenAt(address))));
    return leaders;
  },
};

const args = [
  ...quickJvm,
  '-XX:-PrintWarnings',
  '-cp',
  kafkaTestsClassPath(),
  'KafkaTests',
  ...suites.map((name) => `kafka.server.${name}`),
];
const java = spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] });
const ended = once(java, 'close');
try {
  for await (const line of createInterface({ input: java.stdout })) {
    if (line.startsWith('?')) {
      const [question, ...words] = line.slice(1).split(' ');
      java.stdin.write(`${await responses[question](...words)}\n`);
    } else console.log(line);
    if (line.startsWith('not ok')) process.exitCode = 1;
  }
  const [code] = await ended;
  if (code !== 0) process.exitCode = 1;
} finally {
  java.kill('SIGKILL');
  await cluster?.close();
}
