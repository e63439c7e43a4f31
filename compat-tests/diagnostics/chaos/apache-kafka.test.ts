/**
 * The bugs that `samsa chaos` reports are real: each also loses or duplicates records on Apache Kafka, where a proxy
 * injects the equivalent fault. The corrected application, under the same fault, does neither.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import kafkajs from 'kafkajs';
import { beforeAll, describe, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import type { Command } from '../../harness/commands.ts';
import { freePort } from '../../harness/ports.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { committedValues } from '../../harness/raw/read-committed.ts';
import { isShort, step, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { applications, ORDERS } from './applications.ts';

const PRODUCE = 0;
const OFFSET_COMMIT = 8;
const LIMIT_MS = 180_000;
/** How long output is held for a corrected application, which never commits in the meantime. */
const HOLD_MS = 8000;

/**
 * The proxy holds the first request of `api`, and all later ones on that connection. With `refuses`, it makes Apache
 * Kafka reject them instead.
 */
interface Fault {
  readonly api: number;
  readonly refuses?: boolean;
  readonly awaitsCommit?: boolean;
  readonly signal: NodeJS.Signals;
}

const FAULTS: Record<string, Fault> = {
  'commit-first': { api: PRODUCE, awaitsCommit: true, signal: 'SIGKILL' },
  'worker-pool': { api: PRODUCE, awaitsCommit: true, signal: 'SIGKILL' },
  'no-flush': { api: PRODUCE, awaitsCommit: true, signal: 'SIGKILL' },
  'no-flush-on-exit': { api: PRODUCE, signal: 'SIGTERM' },
  'swallowed-error': { api: PRODUCE, refuses: true, awaitsCommit: true, signal: 'SIGKILL' },
  database: { api: OFFSET_COMMIT, signal: 'SIGKILL' },
  'outside-transaction': { api: OFFSET_COMMIT, signal: 'SIGKILL' },
};

/** Sets an invalid `acks`. In every version, it is two bytes after the client ID if there is no transactional ID. */
function invalidate(produce: Buffer): void {
  produce.writeInt16BE(2, 14 + produce.readInt16BE(12) + 2);
}

const port = await freePort();
const proxyPort = await freePort();
const proxy: { fault: Fault | undefined; hits: number } = { fault: undefined, hits: 0 };
const server = createServer((client) => {
  const broker = connect(port, '127.0.0.1');
  let received = Buffer.alloc(0);
  let isHeld = false;
  broker.pipe(client);
  client.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    while (!isHeld && received.length >= 4 && received.length >= 4 + received.readInt32BE(0)) {
      const frame = received.subarray(0, 4 + received.readInt32BE(0));
      received = received.subarray(frame.length);
      if (frame.readInt16BE(4) === proxy.fault?.api) {
        proxy.hits++;
        if (proxy.fault.refuses) invalidate(frame);
        else isHeld = true;
      }
      if (!isHeld) broker.write(frame);
    }
  });
  for (const socket of [client, broker]) {
    socket.on('error', () => {}).on('close', () => [client, broker].map((each) => each.destroy()));
  }
});
beforeAll(async () => {
  await once(server.listen(proxyPort, '127.0.0.1'), 'listening');
});
const address = `127.0.0.1:${proxyPort}`;
const settings = [
  `advertised.listeners=PLAINTEXT://${address}`,
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
];
const kafka = await useBroker({ kind: 'kafka', port, settings, startTimeoutMs: LIMIT_MS });
const own = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 10 } });
const admin = own.admin();
const producer = own.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });

const sum = (partitions: { offset: string }[]) =>
  partitions.reduce((total, { offset }) => total + Math.max(0, Number(offset)), 0);
const committed = async () =>
  sum((await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] }))[0]!.partitions);
const isGroupEmpty = async () => (await admin.describeGroups(['billing'])).groups[0]!.members.length === 0;

async function invoiceCount(): Promise<number> {
  return (await committedValues(requesterOf(kafka.address, { responseTimeoutMs: LIMIT_MS }), 'invoices', 0)).length;
}

/** Adds the orders, and resolves to the number of invoices or rows that the application wrote for them. */
async function resultsOf([program, ...args]: Command, design: string): Promise<number> {
  const fault = FAULTS[design]!;
  const database = temporaryDirectory('chaos');
  const env = { ...process.env, KAFKA_BOOTSTRAP_SERVERS: address, SESSION_TIMEOUT_MS: '10000', DATABASE: database };
  const start = () => {
    const child = spawn(program, args, { env, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    return Object.assign(child, { exited: once(child, 'exit') });
  };
  const atMost = (ms: number, condition: () => boolean | Promise<boolean>) => {
    const endMs = Date.now() + ms;
    return until('the fault', async () => Date.now() > endMs || (await condition()), LIMIT_MS);
  };
  const invoicesBefore = await invoiceCount();
  const committedBefore = await committed();
  const isDone = async () => (await committed()) === committedBefore + ORDERS.length;
  await producer.send({ topic: 'orders', messages: ORDERS.map((key, i) => ({ key, value: 'tea', partition: i % 2 })) });
  Object.assign(proxy, { fault, hits: 0 });
  const app = start();
  // A transactional application that has been corrected sends no OffsetCommit.
  await until('a request to hold', async () => proxy.hits > 0 || (await isDone()), LIMIT_MS);
  if (fault.awaitsCommit) await atMost(HOLD_MS, async () => (await committed()) > committedBefore);
  app.kill(fault.signal);
  await atMost(HOLD_MS, () => (app.exitCode ?? app.signalCode) !== null);
  app.kill('SIGKILL');
  await app.exited;
  proxy.fault = undefined;
  // If everything is committed, a restart would do nothing.
  if (!(await isDone())) {
    const restarted = start();
    await until('all orders to be committed', isDone, LIMIT_MS);
    restarted.kill('SIGTERM');
    await restarted.exited;
  }
  if (design !== 'database') return (await invoiceCount()) - invoicesBefore;
  return readdirSync(database).filter((name) => !name.startsWith('.')).length;
}

beforeAll(async () => {
  await admin.createTopics({
    topics: [
      { topic: 'orders', numPartitions: 2 },
      { topic: 'invoices', numPartitions: 1 },
    ],
  });
  // Apache Kafka names a leader or coordinator before it serves requests.
  await until('the group coordinator', () => committed().catch(() => false), LIMIT_MS);
  await until('the leader of invoices', () => invoiceCount().catch(() => false), LIMIT_MS);
  await producer.connect();
});

const selected = [...applications('buggy'), ...applications('fixed')].filter(({ client, design }) =>
  isShort ? client === 'librdkafka' && ['commit-first', 'swallowed-error'].includes(design) : design in FAULTS,
);

describe.each([...Map.groupBy(selected, ({ client }) => client)])('Apache Kafka, %s', (_, ofClient) => {
  // The clients have no assignor in common, so a killed member of the previous one would keep this one out.
  beforeAll(() => until('an empty group', isGroupEmpty, LIMIT_MS));

  for (const { design, version, problem, judge, command } of ofClient) {
    const expected = version === 'fixed' ? 'complete' : problem === 'lost' ? 'lost' : 'duplicated';
    step(`the results of the ${version} ${design} application are ${expected}`, async () => {
      const count = await resultsOf(command(), design);
      // The applications that are not exactly-once may repeat an invoice.
      const isDuplicated = count > ORDERS.length && judge !== undefined;
      assert.equal(count < ORDERS.length ? 'lost' : isDuplicated ? 'duplicated' : 'complete', expected);
    });
  }
});
