/**
 * A producer and a consumer group that must survive node failures. Argument: ADDRESSES. Reads one command per line; see
 * cluster/clients.test.ts.
 */
import kafkajs from 'kafkajs';
import { type Commands, serve } from '../../harness/service.ts';
import { until } from '../../harness/wait.ts';

const { Kafka, logLevel } = kafkajs;
const kafka = new Kafka({ clientId: 'failover', brokers: process.argv[2]!.split(','), logLevel: logLevel.NOTHING });
const producer = kafka.producer();
const acknowledged = new Set();
const read = new Set();
let isOver = false;
let writing: Promise<void>;

const commands: Commands = {
  async begin(topic) {
    await producer.connect();
    const consumer = kafka.consumer({ groupId: topic });
    await consumer.connect();
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void read.add(String(message.value)) });
    writing = write(topic);
    // Avoid an unhandled rejection. The promise is awaited in `end`.
    writing.catch(() => {});
  },
  async end() {
    isOver = true;
    await writing;
    await until('everything to be read', () => [...acknowledged].every((value) => read.has(value)));
    return acknowledged.size;
  },
};

async function write(topic: string): Promise<void> {
  for (let number = 0; !isOver; number++) {
    await producer.send({ topic, messages: [{ key: `${number}`, value: `${number}` }] });
    acknowledged.add(`${number}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

await serve(commands);
