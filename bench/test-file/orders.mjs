/**
 * A test file as users write it, with the default settings of kafkajs, or with `FETCH_WAIT_MS`. With `BROKERS` it uses
 * that broker, and otherwise it starts the package that `SAMSA` names. Its last line of output has its timings.
 */
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import kafkajs from 'kafkajs';

const TESTS = 20;
const { BROKERS, SAMSA = 'samsa-kafka', FETCH_WAIT_MS } = process.env;
const fetchWait = FETCH_WAIT_MS === undefined ? {} : { maxWaitTimeInMs: Number(FETCH_WAIT_MS) };

const startedAt = performance.now();
const broker = BROKERS === undefined ? await (await import(SAMSA)).startBroker() : undefined;
const readyMs = performance.now() - startedAt;
const kafka = new kafkajs.Kafka({ brokers: [BROKERS ?? broker.bootstrapServers], logLevel: kafkajs.logLevel.NOTHING });
/** @type {number[]} */
const disconnectsMs = [];

beforeEach(() => broker?.reset());
after(() => broker?.close());
process.on('exit', () => console.log(JSON.stringify({ readyMs, disconnectsMs })));

for (let number = 0; number < TESTS; number++) {
  test(`order ${number} arrives`, async () => {
    // Only Samsa has a reset, so each test has its own topic and group.
    const topic = `orders-${number}`;
    const producer = kafka.producer();
    const consumer = kafka.consumer({ groupId: `billing-${number}`, ...fetchWait });
    const { promise: received, resolve } = Promise.withResolvers();

    await producer.connect();
    await producer.send({ topic, messages: [{ value: `tea ${number}` }] });
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) });
    assert.equal(await received, `tea ${number}`);

    // A real test has more to check, and its consumer has sent its next fetch by the time that it ends.
    await new Promise((fetching) => consumer.on(consumer.events.FETCH_START, () => setImmediate(fetching, null)));
    const endedAt = performance.now();
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
    disconnectsMs.push(performance.now() - endedAt);
  });
}
