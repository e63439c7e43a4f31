// Writes an invoice for each order.
import { Kafka, logLevel, Partitioners } from 'kafkajs';

const brokers = (process.env.KAFKA_BOOTSTRAP_SERVERS ?? 'localhost:9092').split(',');
const kafka = new Kafka({ clientId: 'billing', brokers, logLevel: logLevel.ERROR });
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
const consumer = kafka.consumer({ groupId: 'billing' });

// When kafkajs gives up, exit so that the supervisor restarts the service.
consumer.on(consumer.events.CRASH, () => process.exit(1));

await producer.connect();
await consumer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ topic, partition, message: order }) => {
    const invoice = { key: order.key, value: `invoice for ${order.value}` };
    const next = { topic, partition, offset: String(Number(order.offset) + 1) };

    // Commit right away, so that nobody is billed twice.
    await consumer.commitOffsets([next]);
    await producer.send({ topic: 'invoices', messages: [invoice] });
  },
});
