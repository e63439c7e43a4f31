/** @platformatic/kafka's transactions. Argument: ADDRESS. Reads one command per line; see transactions/scenarios.ts. */
import { Consumer, FetchIsolationLevels, type Message, Producer } from '@platformatic/kafka';
import { fresh } from '../../harness/random.ts';
import { type Commands, serve } from '../../harness/service.ts';

type Transaction = Awaited<ReturnType<Producer['beginTransaction']>>;

/** That of the other libraries. This one's default is five seconds. */
const TRANSACTION_TIMEOUT_MS = 60_000;

const connection = { clientId: 'compat-platformatic', bootstrapBrokers: [process.argv[2]!] };
/** Each producer and its open transaction, by name. */
const producers = new Map<string, Producer>();
const transactions = new Map<string, Transaction>();

const commands: Commands = {
  async init(name, transactionalId) {
    producers.set(name, await producerOf(transactionalId));
  },
  async begin(name) {
    transactions.set(name, await producers.get(name)!.beginTransaction());
  },
  async send(name, topic, prefix, count) {
    const values = Array.from({ length: Number(count) }, (_, i) => `${prefix}${i}`);
    await sendTo(transactions.get(name)!, topic, values);
  },
  commit: (name) => transactions.get(name)!.commit(),
  abort: (name) => transactions.get(name)!.abort(),
  async read(topic, isolation) {
    const values: string[] = [];
    await consume(fresh('reader'), topic, isolation, async ([{ partition, value }]) => {
      values.push(`${partition}:${value}`);
      return ['0:end0', '1:end1'].every((end) => values.includes(end));
    });
    return values.join(' ');
  },
  async transform(transactionalId, groupId, source, sink, count, end) {
    const producer = await producerOf(transactionalId);
    let taken: Message[] = [];
    const copy = async (messages: Message[], consumer: Consumer): Promise<boolean> => {
      taken = messages;
      const transaction = await producer.beginTransaction();
      await transaction.addConsumer(consumer);
      const values = messages.map(({ value }) => `${value}!`);
      await sendTo(transaction, sink, values);
      for (const message of messages) await transaction.addOffset(message);
      await (end === 'commit' ? transaction.commit() : transaction.abort());
      return true;
    };
    await consume(groupId, source, 'committed', copy, Number(count));
    await producer.close();
    return taken.length;
  },
  async process(groupId, topic) {
    await consume(groupId, topic, 'committed', async ([message]) => {
      await message.commit();
      return true;
    });
  },
};

async function producerOf(transactionalId: string): Promise<Producer> {
  // By default, the library claims producer ID 0 and epoch 0. Apache Kafka then fences every producer but the ID's first.
  const producer = new Producer({
    ...connection,
    transactionalId,
    idempotent: true,
    timeout: TRANSACTION_TIMEOUT_MS,
    producerId: -1n,
    producerEpoch: -1,
  });
  // The library obtains its producer ID and epoch when the first transaction begins.
  await (await producer.beginTransaction()).cancel();
  return producer;
}

async function sendTo(transaction: Transaction, topic: string, values: string[]): Promise<void> {
  const messages = values.map((value, i) => ({ topic, partition: i % 2, value: Buffer.from(value) }));
  await transaction.send({ messages });
}

/** Passes a topic's records to `work`, at most `most` at a time, until it returns true. */
async function consume(
  groupId: string,
  topic: string,
  isolation: string,
  work: (messages: [Message, ...Message[]], consumer: Consumer) => Promise<boolean>,
  most = 1,
): Promise<void> {
  const consumer = new Consumer({ ...connection, groupId });
  const { READ_COMMITTED, READ_UNCOMMITTED } = FetchIsolationLevels;
  const stream = await consumer.consume({
    topics: [topic],
    mode: 'committed',
    fallbackMode: 'earliest',
    isolationLevel: isolation === 'committed' ? READ_COMMITTED : READ_UNCOMMITTED,
    maxWaitTime: 50,
    autocommit: false,
  });
  try {
    for await (const first of stream) {
      const messages: [Message, ...Message[]] = [first];
      while (messages.length < most && stream.readableLength > 0) messages.push(stream.read());
      if (await work(messages, consumer)) return;
    }
  } finally {
    await consumer.close(true);
  }
}

await serve(commands);
