/** kafkajs transactions. Argument: ADDRESS. Reads one command per line; see transactions/scenarios.ts. */
import kafkajs, {
  type Batch,
  type Consumer,
  type ConsumerConfig,
  type KafkaMessage,
  type Producer,
  type Transaction,
} from 'kafkajs';
import { fresh } from '../../harness/random.ts';
import { type Commands, serve } from '../../harness/service.ts';
import { registerCodecs } from './codecs.ts';

const { Kafka, logLevel } = kafkajs;
// Register the codecs, because the franz-go client in these tests compresses its batches with snappy.
await registerCodecs();
const kafka = new Kafka({ clientId: 'compat-kafkajs', brokers: [process.argv[2]!], logLevel: logLevel.NOTHING });
/** Each producer and its open transaction, by name. */
const producers = new Map<string, Producer>();
const transactions = new Map<string, Transaction>();

const commands: Commands = {
  async init(name, transactionalId) {
    producers.set(name, await producerOf(transactionalId));
  },
  async begin(name) {
    transactions.set(name, await producers.get(name)!.transaction());
  },
  async send(name, topic, prefix, count) {
    const values = Array.from({ length: Number(count) }, (_, i) => `${prefix}${i}`);
    await sendTo(transactions.get(name)!, topic, values);
  },
  commit: (name) => transactions.get(name)!.commit(),
  abort: (name) => transactions.get(name)!.abort(),
  async read(topic, isolation) {
    const values: string[] = [];
    const how = { groupId: fresh('reader'), readUncommitted: isolation === 'uncommitted' };
    await consume(how, topic, async ({ partition, messages }) => {
      values.push(...messages.map(({ value }) => `${partition}:${value}`));
      return ['0:end0', '1:end1'].every((end) => values.includes(end));
    });
    return values.join(' ');
  },
  async transform(transactionalId, groupId, source, sink, count, end) {
    const producer = await producerOf(transactionalId);
    let taken: KafkaMessage[] = [];
    await consume({ groupId }, source, async ({ partition, messages }) => {
      // Another batch may arrive before the consumer has stopped; ignore it.
      if (taken.length > 0 || messages.length === 0) return taken.length > 0;
      taken = messages.slice(0, Number(count));
      const transaction = await producer.transaction();
      await sendTo(
        transaction,
        sink,
        taken.map(({ value }) => `${value}!`),
      );
      const offset = String(Number(taken.at(-1)!.offset) + 1);
      await transaction.sendOffsets({
        consumerGroupId: groupId,
        topics: [{ topic: source, partitions: [{ partition, offset }] }],
      });
      await (end === 'commit' ? transaction.commit() : transaction.abort());
      return true;
    });
    await producer.disconnect();
    return taken.length;
  },
  async process(groupId, topic) {
    await consume({ groupId }, topic, async ({ partition, messages }, consumer) => {
      if (messages.length === 0) return false;
      await consumer.commitOffsets([{ topic, partition, offset: String(Number(messages.at(-1)!.offset) + 1) }]);
      return true;
    });
  },
};

async function producerOf(transactionalId: string): Promise<Producer> {
  const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  // Run an empty transaction, because kafkajs obtains the producer ID and epoch only when the first transaction begins.
  await (await producer.transaction()).abort();
  return producer;
}

function sendTo(transaction: Transaction, topic: string, values: string[]) {
  return transaction.send({ topic, messages: values.map((value, i) => ({ value, partition: i % 2 })) });
}

/** Passes a topic's batches to `work` until it returns true. Rejects if `work` throws. */
async function consume(
  how: ConsumerConfig,
  topic: string,
  work: (batch: Batch, consumer: Consumer) => Promise<boolean>,
) {
  const consumer = kafka.consumer({ maxWaitTimeInMs: 50, ...how });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  try {
    await new Promise<void>((resolve, reject) => {
      const run = consumer.run({
        autoCommit: false,
        eachBatch: async ({ batch }) => {
          try {
            if (await work(batch, consumer)) resolve();
          } catch (error) {
            reject(error);
          }
        },
      });
      run.catch(reject);
    });
  } finally {
    await consumer.disconnect();
  }
}

await serve(commands);
