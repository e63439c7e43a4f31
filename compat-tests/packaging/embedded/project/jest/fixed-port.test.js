/** A test that was written for Apache Kafka, and relies on a `globalSetup` to start the broker. */
const { Kafka, logLevel } = require('kafkajs');

test('an order comes back', async () => {
  const kafka = new Kafka({ brokers: ['localhost:9092'], logLevel: logLevel.NOTHING });
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 })];
  await Promise.all([producer.connect(), consumer.connect()]);
  await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] });
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  const { message } = await new Promise((eachMessage) => consumer.run({ eachMessage }));
  await Promise.all([producer.disconnect(), consumer.disconnect()]);
  expect(String(message.value)).toBe('tea');
});
