// The application under test in chaos.test.ts. It bills all orders, and exits. Its argument selects a behaviour.
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import kafkajs from 'kafkajs';

const [behaviour, port] = process.argv.slice(2);
const output = process.argv.find((arg) => arg.startsWith('to='))?.slice(3) ?? 'invoices';
if (behaviour === 'parent') spawn(process.execPath, [import.meta.filename, 'child', port], { stdio: 'inherit' });
if (behaviour === 'child') connect(Number(port), '127.0.0.1');
if (behaviour === 'parent' || behaviour === 'child') await new Promise(() => setInterval(() => {}, 1000));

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
