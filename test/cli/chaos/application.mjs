// The application under test in chaos.test.ts. It bills all orders, and exits. Its argument selects a behaviour.
import { spawn } from 'node:child_process';
import { appendFileSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import kafkajs from 'kafkajs';

const [behaviour, port] = process.argv.slice(2);
const output = process.argv.find((arg) => arg.startsWith('to='))?.slice(3) ?? 'invoices';
const startChild = (options) => spawn(process.execPath, [import.meta.filename, 'child', port], options);
const parents = {
  parent: () => startChild({ stdio: 'inherit' }),
  // Like `timeout`, `setsid` or `sudo`.
  'detaching-parent': () => startChild({ stdio: 'ignore', detached: true }),
  // Like a script that redirects the application's output.
  'redirecting-parent': () => startChild({ stdio: 'ignore' }),
  // The child is started only after the process between them has exited, so nothing links it to this one.
  'daemon-parent': () => {
    const line = '(read -r go <&3; exec "$@") & exit';
    const args = ['-c', line, 'sh', process.execPath, import.meta.filename, 'child', port];
    const shell = spawn('sh', args, { stdio: ['ignore', 'inherit', 'inherit', 'pipe'], detached: true });
    shell.on('exit', () => shell.stdio[3].end('\n'));
  },
};
if (behaviour in parents) {
  parents[behaviour]();
  console.log('started');
  await new Promise(() => setInterval(() => {}, 1000));
}
if (behaviour === 'child') {
  // It reports SIGTERM, repeats what it receives, and lives as long as its connection.
  process.on('SIGTERM', () => socket.write('SIGTERM'));
  const socket = connect(Number(port), '127.0.0.1');
  await new Promise((resolve) => socket.pipe(socket).on('error', resolve).on('close', resolve));
  process.exit(0);
}

const { DATABASE, KAFKA_BOOTSTRAP_SERVERS } = process.env;
if (behaviour === 'appends' && readFileSync(DATABASE, 'utf8').includes('last')) process.exit(0);

console.log('starting');
// A timeout would make it repeat a request on a busy machine, and kafkajs' defaults are as short as 1 s.
const NEVER_MS = 1_200_000;
const kafka = new kafkajs.Kafka({
  brokers: [KAFKA_BOOTSTRAP_SERVERS],
  logLevel: kafkajs.logLevel.NOTHING,
  connectionTimeout: NEVER_MS,
  requestTimeout: NEVER_MS,
  retry: { initialRetryTime: 50, maxRetryTime: 200, retries: 1000 },
});
const consumer = kafka.consumer({
  groupId: behaviour === 'random-group' ? `billing-${process.pid}` : 'billing',
  // The broker rejects a session timeout of less than 6 s.
  sessionTimeout: behaviour === 'short-session' ? 4000 : NEVER_MS,
  rebalanceTimeout: NEVER_MS,
});
if (behaviour === 'short-session') consumer.on(consumer.events.CRASH, () => process.exit(1));
const producer = kafka.producer();
await producer.connect();
const acks = behaviour === 'no-acks' ? 0 : -1;
const contents = {
  varies: () => ({
    value: JSON.stringify({ item: 'tea', runId: process.pid }),
    headers: { trace: String(process.pid) },
  }),
  'varies-wholly': () => ({ value: `tea ${process.pid}` }),
  // Like a time to the minute, it is the same in the first two runs. `--before` adds a character for each run.
  'varies-later': () => ({ value: JSON.stringify({ item: 'tea', time: readFileSync(DATABASE).length > 2 ? 1 : 0 }) }),
  // Schema 1 is a record of a string and a boolean, which alternates between runs.
  avro: () => ({ value: Buffer.from([0, 0, 0, 0, 1, 6, ...Buffer.from('tea'), readFileSync(DATABASE).length % 2]) }),
};
const content = contents[behaviour] ?? (() => ({ value: JSON.stringify({ item: '<tea>' }) }));
await consumer.subscribe({ topic: 'orders', fromBeginning: !process.argv.includes('latest') });
if (behaviour === 'retries') await consumer.subscribe({ topic: 'retries' });
if (process.argv.includes('idle-commit')) {
  const admin = kafka.admin();
  const [{ partitions }] = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] });
  if (partitions[0].offset <= 0) {
    await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: '0' }] });
  }
}
if (process.argv.includes('batch') && (await kafka.admin().fetchTopicOffsets('orders'))[0].high === '0') {
  process.exit(0);
}
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ topic, partition, message: { key, offset } }) => {
    const commit = () => consumer.commitOffsets([{ topic, partition, offset: String(Number(offset) + 1) }]);
    if (behaviour === 'retries' && topic === 'orders') {
      await producer.send({ topic: 'retries', messages: [{ key, value: '' }], timeout: NEVER_MS });
      return commit();
    }
    if (behaviour === 'commits-first') await commit();
    if (behaviour === 'slow' && offset === '0') await new Promise((resolve) => setTimeout(resolve, 12_000));
    const send = () => producer.send({ topic: output, messages: [{ key, ...content() }], acks, timeout: NEVER_MS });
    if (behaviour === 'skips' && !(await send().catch(console.error))) return;
    if (behaviour === 'appends') appendFileSync(DATABASE, `${key} `);
    else if (behaviour === 'swallows') await send().catch(console.error);
    else if (behaviour !== 'skips') await send().catch(() => process.exit(1));
    if (behaviour === 'commits-last' && String(key) !== 'last') return;
    if (behaviour !== 'commits-first') await commit();
    if (String(key) === 'last' && behaviour !== 'stays') process.exit(0);
  },
});
