// Writes exactly one invoice for each order, even if brokers restart. Both topics need the same number of partitions.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Batch, Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';

const brokers = (process.env.KAFKA_BOOTSTRAP_SERVERS ?? 'localhost:9092').split(',');
const kafka = new Kafka({ clientId: 'billing', brokers, logLevel: logLevel.ERROR, retry: { retries: 10 } });
const groupId = 'billing';

/** The producer of one input partition, and the offset of the first order that has no invoice yet. */
interface Writer {
  readonly producer: Producer;
  nextOffset?: number;
}

const writers = new Map<number, Writer>();

function writerOf(partition: number): Writer {
  // With one transactional ID per partition, the partition's new owner fences the previous one.
  const config = { transactionalId: `billing-${partition}`, createPartitioner: Partitioners.DefaultPartitioner };
  const writer = writers.get(partition) ?? { producer: kafka.producer(config) };
  writers.set(partition, writer);
  return writer;
}

async function committedOffset(topic: string, partition: number): Promise<number> {
  const admin = kafka.admin();
  await admin.connect();
  const [found] = await admin.fetchOffsets({ groupId, topics: [topic] }).finally(() => admin.disconnect());
  return Number(found?.partitions.find((each) => each.partition === partition)?.offset ?? -1);
}

async function bill({ topic, partition, messages }: Batch, writer: Writer): Promise<void> {
  if (writer.nextOffset === undefined) await writer.producer.connect();
  // A new producer's first transaction waits until that of its predecessor is committed or aborted. Only then does the
  // committed offset show whether a commit that seemed to fail has succeeded.
  const transaction = await writer.producer.transaction();
  const nextOffset = writer.nextOffset ?? (await committedOffset(topic, partition));
  writer.nextOffset = nextOffset;

  const orders = messages.filter(({ offset }) => Number(offset) >= nextOffset);
  if (orders.length === 0) return transaction.abort();

  // Send to a single partition, because kafkajs can omit some when it retries.
  const invoices = orders.map((order) => ({ partition, key: order.key, value: `invoice for ${order.value}` }));
  await transaction.send({ topic: 'invoices', messages: invoices });

  const endOffset = Number(orders.at(-1)!.offset) + 1;
  const topics = [{ topic, partitions: [{ partition, offset: String(endOffset) }] }];
  await transaction.sendOffsets({ consumerGroupId: groupId, topics });
  await transaction.commit();
  writer.nextOffset = endOffset;
}

const consumer = kafka.consumer({ groupId });

// When kafkajs gives up, exit so that the supervisor restarts the service.
consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || process.exit(1));

await consumer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
await consumer.run({
  autoCommit: false,
  eachBatch: async ({ batch, heartbeat }) => {
    for (;;) {
      const writer = writerOf(batch.partition);
      try {
        return await bill(batch, writer);
      } catch (error) {
        // kafkajs never retries a commit or an abort, and its producer is unusable after one has failed. So do not
        // abort: replace the producer, and let the new one settle the transaction.
        console.error(`continuing with a new producer for partition ${batch.partition}: ${error}`);
        writers.delete(batch.partition);
        await writer.producer.disconnect();
      }

      await sleep(200);
      // This throws if the partition may have moved to another instance.
      await heartbeat();
    }
  },
});
