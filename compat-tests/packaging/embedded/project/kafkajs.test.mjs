/** Tests how kafkajs handles the embedded broker's injected faults, resets and clock advances. */
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import kafkajs from 'kafkajs';
import { startBroker } from 'samsa-kafka';

/** A test that waits this long times out. */
const NEVER_MS = 1_200_000;

process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';
const broker = await startBroker();
broker.waitTimeoutMs = 60_000;
const { Kafka, logLevel } = kafkajs;
const client = (options = {}) =>
  new Kafka({ clientId: 'app', brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING, ...options });
beforeEach(() => broker.reset());
after(() => broker.close());

async function produced(options, inject) {
  const producer = client(options).producer();
  await producer.connect();
  await broker.createTopic('t');
  await producer.send({ topic: 't', messages: [{ value: 'first' }] });
  const fault = broker.faults.inject(inject);
  try {
    return { fault, outcome: await producer.send({ topic: 't', messages: [{ value: 'second' }] }).catch((e) => e) };
  } finally {
    fault.remove();
    await producer.disconnect();
  }
}

const values = async (topic) => (await broker.records(topic)).map(({ value }) => String(value));

test('kafkajs refreshes metadata and retries after NOT_LEADER_OR_FOLLOWER', async () => {
  const { fault, outcome } = await produced(
    { retry: { initialRetryTime: 10 } },
    { api: 'Produce', topic: 't', error: 'NOT_LEADER_OR_FOLLOWER', count: 2 },
  );
  assert.equal(outcome[0].errorCode, 0);
  assert.equal(fault.fired, 2);
  assert.deepEqual(await values('t'), ['first', 'second']);
});

test('kafkajs reconnects and retries after a disconnect', async () => {
  const { fault, outcome } = await produced(
    { retry: { initialRetryTime: 10 } },
    { api: 'Produce', clientId: 'app', disconnect: true, count: 1 },
  );
  assert.equal(outcome[0].errorCode, 0);
  assert.equal(fault.fired, 1);
  assert.deepEqual(await values('t'), ['first', 'second']);
});

test('a lost acknowledgement makes kafkajs write the message twice, unless the producer is idempotent', async () => {
  await broker.createTopic('t');
  for (const [idempotent, copies] of [
    [false, 2],
    [true, 1],
  ]) {
    const producer = client({ retry: { initialRetryTime: 10 } }).producer({ idempotent });
    await producer.connect();
    const value = `idempotent: ${idempotent}`;
    const fault = broker.faults.inject({ api: 'Produce', topic: 't', after: true, disconnect: true, count: 1 });
    await producer.send({ topic: 't', messages: [{ value }] });
    assert.equal(fault.fired, 1);
    assert.equal((await values('t')).filter((each) => each === value).length, copies);
    await producer.disconnect();
  }
});

test('when the broker silently drops a request, kafkajs times out and nothing is written', async () => {
  const { fault, outcome } = await produced(
    { requestTimeout: 2_000, retry: { retries: 0 } },
    { api: 'Produce', blackHole: true },
  );
  assert.match(String(outcome), /timed out/);
  assert.equal(fault.fired, 1);
  assert.deepEqual(await values('t'), ['first']);
});

test('a delay fault makes kafkajs wait until the broker’s clock advances', async () => {
  const producer = client().producer();
  await producer.connect();
  const fault = broker.faults.inject({ api: 'Produce', delayMs: 20_000, count: 1 });
  const sent = producer.send({ topic: 't', messages: [{ value: 'late' }] });
  await fault.whenFired();
  assert.deepEqual(await values('t'), []);
  await broker.clock.advance(20_000);
  await sent;
  assert.deepEqual(await values('t'), ['late']);
  await producer.disconnect();
});

test('after a broker reset, an existing producer recreates its topic without waiting for a retry', async () => {
  const producer = client({ retry: { retries: 0 } }).producer();
  await producer.connect();
  for (let round = 0; round < 5; round++) {
    await producer.send({ topic: 't', messages: [{ value: String(round) }] });
    assert.deepEqual(await values('t'), [String(round)]);
    await broker.reset();
  }
  await producer.disconnect();
});

test('after a broker reset, a new consumer joins its group and reads without waiting for a retry', async () => {
  const retry = { initialRetryTime: NEVER_MS, maxRetryTime: NEVER_MS };
  for (let round = 0; round < 20; round++) {
    await broker.produce('t', { value: String(round) });
    const consumer = client({ retry, connectionTimeout: NEVER_MS }).consumer({ groupId: 'g', retry });
    await consumer.connect();
    await consumer.subscribe({ topic: 't', fromBeginning: true });
    const { message } = await new Promise((eachMessage, reject) => consumer.run({ eachMessage }).catch(reject));
    assert.equal(String(message.value), String(round));
    await consumer.disconnect();
    await broker.reset();
  }
});

test('message headers use the same format as kafkajs', async () => {
  const headers = { once: 'a', twice: ['b', Buffer.from([0xff])], nothing: null, empty: '' };
  await broker.produce('t', { value: 'a', headers });
  const seen = [];
  const consumer = client().consumer({ groupId: 'g' });
  await consumer.connect();
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(message) });
  await broker.waitFor(() => assert.equal(seen.length, 1));
  await consumer.disconnect();
  assert.deepEqual((await broker.records('t'))[0].headers, seen[0].headers);
});

test('a consumer disconnects without waiting for its pending fetch, even after a reset deleted its topics', async () => {
  for (const end of [async () => {}, () => broker.reset()]) {
    await broker.produce('t', { value: 'a' });
    const seen = [];
    const consumer = client({ requestTimeout: NEVER_MS }).consumer({ groupId: 'g', maxWaitTimeInMs: NEVER_MS });
    await consumer.connect();
    await consumer.subscribe({ topic: 't', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void seen.push(message) });
    await broker.waitFor(() => seen.length === 1);
    await end();
    await consumer.disconnect();
  }
});

test('a consumer that stays connected across broker resets receives the records produced afterwards', async () => {
  const seen = [];
  const consumer = client().consumer({ groupId: 'g' });
  await consumer.connect();
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) });
  for (const value of ['a', 'b', 'c']) {
    await broker.reset();
    await broker.produce('t', { value });
    await broker.waitFor(() => assert.equal(seen.at(-1), value));
    await broker.waitForConsumerGroup('g');
  }
  await consumer.disconnect();
  assert.deepEqual(seen, ['a', 'b', 'c']);
});

test('advancing the clock expires the session of an unresponsive group member, and another member takes over its partitions', async () => {
  await broker.createTopic('t', { numPartitions: 2 });
  const assigned = new Map();
  const consumers = [];
  const join = async (clientId) => {
    // Disable restarts, or a consumer that loses its connection during `disconnect()` would start again.
    const retry = { retries: 0, restartOnFailure: async () => false };
    const kafka = client({ clientId, requestTimeout: 2_000, retry });
    const consumer = kafka.consumer({ groupId: 'g', heartbeatInterval: 50, maxWaitTimeInMs: 50 });
    consumers.push(consumer);
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) =>
      assigned.set(clientId, payload.memberAssignment.t?.length ?? 0),
    );
    await consumer.connect();
    await consumer.subscribe({ topic: 't' });
    await consumer.run({ eachMessage: async () => {} });
  };
  try {
    await join('silent');
    await join('other');
    await broker.waitFor(() => assigned.get('silent') === 1 && assigned.get('other') === 1);
    await broker.faults.inject({ clientId: 'silent', blackHole: true }).whenFired();
    await broker.clock.advance(31_000);
    await broker.waitFor(() => assigned.get('other') === 2);
  } finally {
    broker.faults.clear();
    await Promise.all(consumers.map((consumer) => consumer.disconnect().catch(() => {})));
  }
});

test('a failed disk write returns KAFKA_STORAGE_ERROR', async () => {
  const own = await startBroker();
  try {
    const producer = client({ brokers: [own.bootstrapServers], retry: { retries: 0 } }).producer();
    await producer.connect();
    await producer.send({ topic: 't', messages: [{ value: 'first' }] });
    const fault = own.faults.inject({ refuseWrites: 'ENOSPC', topic: 't', count: 1 });
    await assert.rejects(producer.send({ topic: 't', messages: [{ value: 'second' }] }), (error) =>
      /KAFKA_STORAGE_ERROR|disk error/i.test(`${error.type} ${error.cause?.type} ${error}`),
    );
    assert.equal(fault.fired, 1);
    await producer.disconnect();
  } finally {
    await own.close();
  }
});
