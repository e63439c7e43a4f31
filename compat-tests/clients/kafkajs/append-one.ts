/** Appends a message to a topic, and reads the topic. Arguments: the address, and how many messages it must then have. */
import kafkajs from 'kafkajs';
import { readFrom } from './operations.ts';

const [address = '', count = ''] = process.argv.slice(2);
const topic = 'appended';
const kafka = new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.WARN, connectionTimeout: 30_000 });
const producer = kafka.producer({ retry: { retries: 10 } });
await producer.connect();
await producer.send({ topic, messages: [{ value: count }] });
await producer.disconnect();
await readFrom(kafka, topic, Number(count));
