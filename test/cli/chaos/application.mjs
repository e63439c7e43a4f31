// The application under test in chaos.test.ts. It bills all orders, and exits. Its argument selects a behaviour.
import { spawn } from 'node:child_process';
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
  await new Promise(() => setInterval(() => {}, 1000));
}
if (behaviour === 'child') {
  // It reports SIGTERM, repeats what it receives, and lives as long as its connection.
  process.on('SIGTERM', () => socket.write('SIGTERM'));
  const socket = connect(Number(port), '127.0.0.1');
  await new Promise((resolve) => socket.pipe(socket).on('error', resolve).on('close', resolve));
  process.exit(0);
}

const kafka = new kafkajs.Kafka({ brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS], logLevel: kafkajs.logLevel.NOTHING });
const [consumer, producer] = [kafka.consumer({ groupId: 'billing' }), kafka.producer()];
await producer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ topic, partition, message: { key, offset } }) => {
    const commit = () => consumer.commitOffsets([{ topic, partition, offset: String(Number(offset) + 1) }]);
    if (behaviour === 'commits-first') await commit();
    const value = JSON.stringify({ item: '<tea>', pid: behaviour === 'varies' ? process.pid : undefined });
    await producer.send({ topic: output, messages: [{ key, value }] });
    if (behaviour !== 'commits-first') await commit();
    if (String(key) === 'last') process.exit(0);
  },
});
