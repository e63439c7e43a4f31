/** A suite of a hundred tests of a program that uses kafkajs, each on a broker as new. */
const { Kafka, Partitioners, logLevel } = require('kafkajs');
const { startBroker } = require('samsa-kafka');

let broker;
let producer;
beforeAll(async () => {
  broker = await startBroker();
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
  producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
});
beforeEach(() => broker.reset());
afterAll(async () => {
  await producer.disconnect();
  await broker.close();
});

test.each(Array.from({ length: 100 }, (_, i) => i))('order %i is the only record in its topic', async (i) => {
  await producer.send({ topic: 'orders', messages: [{ value: `${i}` }] });
  expect((await broker.records('orders')).map(({ value }) => String(value))).toEqual([`${i}`]);
});
