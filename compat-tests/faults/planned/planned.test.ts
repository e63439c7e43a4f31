/**
 * Runs planned operations under clients with default settings, and excuses nothing: a scenario fails on any anomaly in
 * the history, on a non-retriable error, on an offset that goes back, and on a client that does not resume.
 * One scenario has a producer with a long `linger.ms` instead, to stage a race. See ../README.md.
 *
 *   --against KIND   `samsa`, `kafka`, or one per node: `samsa,kafka,samsa`
 *   --rounds N       how often a scenario repeats its operation (10)
 *   --short          runs each operation once or twice, always with a paused follower
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { onTestFinished, test } from 'vitest';
import { faultsOf } from '../../../test/simulation/transactions/check-history.ts';
import type { Read } from '../../../test/simulation/transactions/history.ts';
import { kindsOf } from '../../cluster/support.ts';
import type { Cluster } from '../../harness/cluster.ts';
import { folder } from '../../harness/install.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { committedRecords } from '../../harness/raw/read-committed.ts';
import { isShort, scenarioCluster, suiteOptions } from '../../harness/suite.ts';
import { eventually, timed } from '../../harness/wait.ts';
import { summarize } from '../nemesis/history.ts';
import { DefaultClients, RESUME_TIMEOUT_MS } from './clients.ts';
import { LingeringProducer } from './lingering.ts';
import { expectSuccess, Operator, REPLICAS } from './operator.ts';

const TOPICS = ['records', 'transactions'];
const PARTITIONS = 3;
const BROKER_SETTINGS = [
  'min.insync.replicas=2',
  // With these, most groups and transactional IDs have a partition to themselves, as with the default of 50.
  'offsets.topic.num.partitions=12',
  'transaction.state.log.num.partitions=12',
];

const OPERATIONS = {
  'a preferred leader election': (operator: Operator) => operator.electPreferredLeaders(),
  'a restart of all nodes': (operator: Operator) => operator.restartAll(),
  'a rolling restart': (operator: Operator) => operator.restartInTurn(),
  'a reassignment of the internal topics': (operator: Operator) => operator.reassignInternalTopics(),
};
type Operation = keyof typeof OPERATIONS;

const options = suiteOptions({
  against: { type: 'string', default: 'samsa' },
  rounds: { type: 'string', default: '10' },
});

if (isShort) {
  const election = 'a preferred leader election';
  test('clients do not notice elections and a reassignment while a follower pauses', () =>
    run({ pausesFollower: true }, [election, election, 'a reassignment of the internal topics']));
  test('clients do not notice restarts while a follower pauses', () =>
    run({ pausesFollower: true }, ['a restart of all nodes', 'a rolling restart']));
} else {
  for (const operation of Object.keys(OPERATIONS) as Operation[]) {
    const rounds = Array<Operation>(Number(options.rounds)).fill(operation);
    test(`clients do not notice ${operation}`, () => run({ pausesFollower: false }, rounds));
    test(`clients do not notice ${operation} while a follower pauses`, () => run({ pausesFollower: true }, rounds));
  }
}

// This cluster is otherwise idle. With any other traffic, the followers would learn each high watermark at once.
test('a transaction survives a move of its coordinator while a follower pauses', async () => {
  const cluster = await scenarioCluster(kindsOf(options.against, REPLICAS), { settings: BROKER_SETTINGS });
  const operator = new Operator(cluster, true);
  await operator.createTopics(['transactions'], PARTITIONS);
  const producer = new LingeringProducer(cluster, 'transactions', PARTITIONS);
  onTestFinished(() => producer.kill());

  // The first transaction creates `__transaction_state`.
  await producer.begin('first');
  await producer.commit();
  await operator.awaitInSync();

  const values = Array.from({ length: isShort ? 2 : Number(options.rounds) }, (_, round) => `round-${round}`);
  for (const value of values) {
    await operator.electPreferredLeaders({ before: () => producer.begin(value), after: () => producer.commit() });
  }

  for (const { messages } of await readAll(cluster, 'transactions')) {
    assert.deepEqual(
      messages.map(({ value }) => value),
      ['first', ...values],
    );
  }
});

test.skipIf(isShort)('the transactional kafkajs example bills each order once during rolling restarts', async () => {
  const cluster = await scenarioCluster(kindsOf(options.against, REPLICAS), { settings: BROKER_SETTINGS });
  const operator = new Operator(cluster, false);
  await operator.createTopics(['orders', 'invoices'], PARTITIONS);

  const service = spawn(process.execPath, [folder('../examples/node/billing-transactional.ts')], {
    env: { ...process.env, KAFKA_BOOTSTRAP_SERVERS: cluster.address },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  onTestFinished(() => void service.kill('SIGKILL'));
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const ordering = placeOrders(cluster, stop.signal);
  ordering.catch(() => {});

  const valuesOf = async (topic: string) =>
    (await readAll(cluster, topic)).map(({ messages }) => messages.map(({ value }) => value));
  await eventually(async () => assert.ok((await valuesOf('invoices')).flat().length > 0), RESUME_TIMEOUT_MS);
  await operator.awaitInSync();
  for (let round = 0; round < Number(options.rounds); round++) await operator.restartInTurn();
  stop.abort();
  await ordering;

  const expected = (await valuesOf('orders')).map((orders) => orders.map((order) => `invoice for ${order}`));
  await eventually(async () => assert.deepEqual(await valuesOf('invoices'), expected), RESUME_TIMEOUT_MS);
  assert.equal(service.exitCode, null);
  console.log(`${expected.flat().length} orders were billed`);
});

/** A retry may store an order twice. Each copy then needs its own invoice. */
async function placeOrders(cluster: Cluster, signal: AbortSignal): Promise<void> {
  const retry = { retries: 100, maxRetryTime: 1000 };
  const kafka = new Kafka({ brokers: cluster.address.split(','), logLevel: logLevel.NOTHING, retry });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  try {
    for (let number = 0; !signal.aborted; number++) {
      await producer.send({
        topic: 'orders',
        messages: [{ partition: number % PARTITIONS, value: `order-${number}` }],
      });
      await sleep(50);
    }
  } finally {
    await producer.disconnect();
  }
}

/** Runs the operations on a new cluster. The same clients work through all of them. */
async function run({ pausesFollower }: { pausesFollower: boolean }, operations: Operation[]): Promise<void> {
  const cluster = await scenarioCluster(kindsOf(options.against, REPLICAS), { settings: BROKER_SETTINGS });
  const hasRestarts = operations.some((operation) => operation.includes('restart'));
  const clients = new DefaultClients(cluster.address, cluster.folder, hasRestarts);
  onTestFinished(async ({ task }) => {
    clients.kill();
    if (task.result?.state === 'fail') await keepEvidence(cluster);
  });

  const operator = new Operator(cluster, pausesFollower);
  await operator.createTopics(TOPICS, PARTITIONS);
  await clients.start();
  await clients.awaitProgress();
  await operator.awaitInSync();

  for (const operation of operations) {
    const operationMs = await timed(() => OPERATIONS[operation](operator));
    const resumeMs = await timed(() => clients.awaitProgress());
    console.log(`${operation} took ${Math.round(operationMs)} ms, and the clients ${Math.round(resumeMs)} ms more`);
  }

  const anomalies = await findAnomalies(cluster, clients);
  assert.ok(anomalies.length === 0, summarize(anomalies));
}

async function keepEvidence(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.end()));
  const kept = mkdtempSync(join(tmpdir(), 'samsa-planned-'));
  cpSync(cluster.folder, kept, { recursive: true });
  console.log(`the events, logs and data are in ${kept}`);
}

/** Stops the clients, and checks what they saw against the contents of the topics. */
async function findAnomalies(cluster: Cluster, clients: DefaultClients): Promise<string[]> {
  await clients.stop();
  const records = await readAll(cluster, 'records');
  await clients.awaitConsumers(records.reduce((sum, { next }) => sum + next, 0));
  const finalReads = [...records, ...(await readAll(cluster, 'transactions'))];

  const { transactions, reads, errors } = clients.events();
  const stored = finalReads.flatMap(({ messages }) => messages);
  console.log(`${stored.length} records were stored, and consumers received ${reads.length}`);
  return [
    ...errors.map((error) => `error in ${error.replace(' ', ': ')}`),
    ...[...clients.stuck].map((worker) => `not resumed: ${worker}`),
    ...faultsOf({ transactions, reads, finalReads, copiedPartitions: [] }),
  ];
}

/** Reads each partition of a topic, as soon as it has no open transaction. */
async function readAll(cluster: Cluster, topic: string): Promise<Read[]> {
  const metadata = await requesterOf(cluster.node(1).address)('Metadata', 12, { topics: [{ name: topic }] });
  const reads: Read[] = [];
  for (const { partitionIndex, leaderId } of metadata.topics[0]!.partitions) {
    const request = requesterOf(cluster.node(leaderId).address);
    const partition = `${topic}-${partitionIndex}`;
    const next = await eventually(async () => {
      const partitions = [{ partition: partitionIndex, fetchOffset: 0, partitionMaxBytes: 1 }];
      const { responses } = await request('Fetch', 12, { sessionEpoch: -1, topics: [{ topic, partitions }] });
      expectSuccess(responses[0]!.partitions);
      const { lastStableOffset, highWatermark } = responses[0]!.partitions[0]!;
      assert.equal(lastStableOffset, highWatermark, `${partition} has an open transaction`);
      return highWatermark;
    }, RESUME_TIMEOUT_MS);
    const messages = await committedRecords(request, topic, partitionIndex);
    reads.push({ reader: 'the final read', partition, from: 0, next, messages, respondedAt: Infinity });
  }
  return reads;
}
