// Charges each order through a payment API.
import { Kafka, logLevel } from 'kafkajs';

const brokers = (process.env.KAFKA_BOOTSTRAP_SERVERS ?? 'localhost:9092').split(',');
const paymentsUrl = process.env.PAYMENTS_URL ?? 'http://127.0.0.1:18080';
const consumer = new Kafka({ clientId: 'payments', brokers, logLevel: logLevel.ERROR }).consumer({
  groupId: 'payments',
});

interface Order {
  id: string;
  cents: number;
}

function parse(value: Buffer | null): Order | undefined {
  try {
    const { id, cents } = JSON.parse(String(value));
    return typeof id === 'string' && Number.isInteger(cents) ? { id, cents } : undefined;
  } catch {
    return undefined;
  }
}

async function charge(order: Order): Promise<void> {
  const response = await fetch(`${paymentsUrl}/charges`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ order: order.id, cents: order.cents }),
    signal: AbortSignal.timeout(5000),
  });
  // After an error, kafkajs delivers the order again.
  if (!response.ok) throw new Error(`cannot charge ${order.id}: HTTP ${response.status}`);
}

// When kafkajs gives up, exit so that the supervisor restarts the service.
consumer.on(consumer.events.CRASH, () => process.exit(1));

await consumer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
await consumer.run({
  eachMessage: async ({ message }) => {
    const order = parse(message.value);
    if (order === undefined) console.error(`skipping the invalid order at offset ${message.offset}`);
    else await charge(order);
  },
});
