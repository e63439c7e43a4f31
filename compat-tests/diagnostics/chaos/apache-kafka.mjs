/**
 * The bugs that `samsa chaos` reports are real: each also loses or duplicates records on Apache Kafka, where a proxy
 * injects the equivalent fault. The corrected application, under the same fault, does neither.
 *
 *   --clients NAME,…  --designs NAME,…  --versions buggy,fixed
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import kafkajs from 'kafkajs';
import { startKafka } from '../../harness/broker.ts';
import { freePort } from '../../harness/ports.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { committedValues } from '../../harness/raw/read-committed.ts';
import { leave, step, until } from '../../harness/wait.ts';
import { clients, designs, ORDERS } from './applications.mjs';

const common = Object.keys(designs).filter((name) => designs[name].only === undefined);
const { values: options } = parseArgs({
  options: {
    clients: { type: 'string', default: Object.keys(clients).join() },
    designs: { type: 'string', default: common.join() },
    versions: { type: 'string', default: 'buggy,fixed' },
  },
});

const [PRODUCE, OFFSET_COMMIT] = [0, 8];
const LIMIT_MS = 180_000;
/** How long output is held for a corrected application, which never commits in the meantime. */
const HOLD_MS = 8000;

/**
 * The proxy holds the first request of `api`, and all later ones on that connection. With `refuses`, it makes Apache
 * Kafka reject them instead.
 */
const FAULTS = {
  'commit-first': { api: PRODUCE, awaitsCommit: true, signal: 'SIGKILL' },
  'worker-pool': { api: PRODUCE, awaitsCommit: true, signal: 'SIGKILL' },
  'no-flush': { api: PRODUCE, awaitsCommit: true, signal: 'SIGKILL' },
  'no-flush-on-exit': { api: PRODUCE, signal: 'SIGTERM' },
  'swallowed-error': { api: PRODUCE, refuses: true, awaitsCommit: true, signal: 'SIGKILL' },
  database: { api: OFFSET_COMMIT, signal: 'SIGKILL' },
  'outside-transaction': { api: OFFSET_COMMIT, signal: 'SIGKILL' },
};

/** Sets an invalid `acks`. In every version, it is two bytes after the client ID if there is no transactional ID. */
function invalidate(produce) {
  produce.writeInt16BE(2, 14 + produce.readInt16BE(12) + 2);
}

const port = await freePort();
const proxy = { api: undefined, refuses: false, hits: 0 };
const server = createServer((client) => {
  const broker = connect(port, '127.0.0.1');
  let [received, isHeld] = [Buffer.alloc(0), false];
  broker.pipe(client);
  client.on('data', (chunk) => {
    received = Buffer.concat([received, chunk]);
    while (!isHeld && received.length >= 4 && received.length >= 4 + received.readInt32BE(0)) {
      const frame = received.subarray(0, 4 + received.readInt32BE(0));
      received = received.subarray(frame.length);
      if (frame.readInt16BE(4) === proxy.api) {
        proxy.hits++;
        if (proxy.refuses) invalidate(frame);
        else isHeld = true;
      }
      if (!isHeld) broker.write(frame);
    }
  });
  for (const socket of [client, broker]) {
    socket.on('error', () => {}).on('close', () => [client, broker].map((each) => each.destroy()));
  }
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const address = `127.0.0.1:${server.address().port}`;
const settings = [
  `advertised.listeners=PLAINTEXT://${address}`,
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
];
const kafka = await startKafka({ port, settings, startLimitMs: LIMIT_MS });
const own = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 10 } });
const [admin, producer] = [own.admin(), own.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })];

const sum = (partitions) => partitions.reduce((total, { offset }) => total + Math.max(0, Number(offset)), 0);
const committed = async () => sum((await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] }))[0].partitions);
const isGroupEmpty = async () => (await admin.describeGroups(['billing'])).groups[0].members.length === 0;

async function invoiceCount() {
  const raw = await Raw.connect(kafka.address, { responseTimeoutMs: LIMIT_MS });
  const values = await committedValues((...request) => raw.request(...request), 'invoices', 0).finally(() =>
    raw.close(),
  );
  return values.length;
}

/** Adds the orders, and resolves to the number of invoices or rows that the application wrote for them. */
async function resultsOf(command, design) {
  const { api, refuses, awaitsCommit, signal } = FAULTS[design];
  const database = mkdtempSync(join(tmpdir(), 'samsa-chaos-'));
  const env = { ...process.env, KAFKA_BOOTSTRAP_SERVERS: address, SESSION_TIMEOUT_MS: '10000', DATABASE: database };
  let app;
  const start = () => {
    app = spawn(command[0], command.slice(1), { env, stdio: 'ignore' });
    app.exited = once(app, 'exit');
  };
  const hasExited = () => (app.exitCode ?? app.signalCode) !== null;
  const atMost = (ms, condition) => {
    const endMs = Date.now() + ms;
    return until('the fault', async () => Date.now() > endMs || (await condition()), LIMIT_MS);
  };
  const [invoicesBefore, committedBefore] = [await invoiceCount(), await committed()];
  const isDone = async () => (await committed()) === committedBefore + ORDERS.length;
  await producer.send({ topic: 'orders', messages: ORDERS.map((key, i) => ({ key, value: 'tea', partition: i % 2 })) });
  try {
    Object.assign(proxy, { api, refuses, hits: 0 });
    start();
    // A transactional application that has been corrected sends no OffsetCommit.
    await until('a request to hold', async () => proxy.hits > 0 || (await isDone()), LIMIT_MS);
    if (awaitsCommit) await atMost(HOLD_MS, async () => (await committed()) > committedBefore);
    app.kill(signal);
    await atMost(HOLD_MS, hasExited);
    app.kill('SIGKILL');
    await app.exited;
    proxy.api = undefined;
    // If everything is committed, a restart would do nothing.
    if (!(await isDone())) {
      start();
      await until('all orders to be committed', isDone, LIMIT_MS);
      app.kill('SIGTERM');
      await app.exited;
    }
    if (design !== 'database') return (await invoiceCount()) - invoicesBefore;
    return readdirSync(database).filter((name) => !name.startsWith('.')).length;
  } finally {
    app.kill('SIGKILL');
    rmSync(database, { recursive: true, force: true });
  }
}

try {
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
  for (const client of options.clients.split(',')) {
    // The clients have no assignor in common, so a killed member of the previous one would keep this one out.
    await until('an empty group', isGroupEmpty, LIMIT_MS);
    for (const design of options.designs.split(',')) {
      for (const version of options.versions.split(',')) {
        const expected = version === 'fixed' ? 'complete' : designs[design].problem === 'lost' ? 'lost' : 'duplicated';
        await step(
          `Apache Kafka, ${client}: the results of the ${version} ${design} application are ${expected}`,
          async () => {
            const count = await resultsOf([...clients[client](), design, version], design);
            console.log(`# ${count} results for ${ORDERS.length} orders`);
            // The applications that are not exactly-once may repeat an invoice.
            const isExact = designs[design].judge !== undefined;
            const isDuplicated = count > ORDERS.length && isExact;
            assert.equal(count < ORDERS.length ? 'lost' : isDuplicated ? 'duplicated' : 'complete', expected);
          },
        );
      }
    }
  }
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await kafka.kill();
  leave();
}
