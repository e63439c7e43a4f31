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

    await producer.send({ topic: 'invoices', messages: [invoice] });
    // Commit last. A crash can now repeat an invoice, but cannot lose one.
    await consumer.commitOffsets([next]);
  },
});
