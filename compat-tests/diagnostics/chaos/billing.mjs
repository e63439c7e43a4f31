/** A billing service on kafkajs: `billing.mjs DESIGN buggy|fixed`. applications.ts describes the designs. */
import { randomUUID } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';

const [design, version] = process.argv.slice(2);
const isBuggy = version === 'buggy';
const { KAFKA_BOOTSTRAP_SERVERS, SESSION_TIMEOUT_MS = 30_000, DATABASE } = process.env;
const kafka = new kafkajs.Kafka({ brokers: KAFKA_BOOTSTRAP_SERVERS.split(','), logLevel: kafkajs.logLevel.ERROR });
const consumer = kafka.consumer({ groupId: 'billing', sessionTimeout: Number(SESSION_TIMEOUT_MS) });
const transactionalId = { 'outside-transaction': 'billing', 'unique-id': randomUUID() }[design];
const producer = kafka.producer({
  createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  ...(transactionalId !== undefined && { transactionalId, maxInFlightRequests: 1, idempotent: true }),
});

async function send({ key, value }, through = producer) {
  await sleep(10);
  await through.send({ topic: 'invoices', messages: [{ key, value: `invoice for ${value}` }] });
}

const commit = (offset) => consumer.commitOffsets([offset]);
/** The sends and offsets of `no-flush-on-exit` since its last commit. */
let pending = { sends: [], offsets: new Map() };

async function commitPending(flushes) {
  const { sends, offsets } = pending;
  pending = { sends: [], offsets: new Map() };
  if (flushes) await Promise.all(sends);
  if (offsets.size > 0) await consumer.commitOffsets([...offsets.values()]).catch(console.error);
}

let committing = Promise.resolve();

/** Each handles a batch. `next` is the offset after it. */
const handlers = {
  async 'commit-first'(orders, next) {
    if (isBuggy) await commit(next);
    for (const order of orders) await send(order);
    if (!isBuggy) await commit(next);
  },
  async 'worker-pool'(orders) {
    const queue = [...orders];
    const workers = Array.from({ length: 2 }, async () => {
      while (queue.length > 0) await send(queue.shift());
    });
    if (!isBuggy) await Promise.all(workers);
  },
  async 'no-flush'(orders, next) {
    const sends = orders.map((order) => send(order));
    if (isBuggy) await sleep(50);
    else await Promise.all(sends);
    await commit(next);
  },
  'no-flush-on-exit'(orders, next) {
    if (pending.sends.length === 0) {
      setTimeout(() => {
        committing = committing.then(() => commitPending(true));
      }, 3000);
    }
    pending.sends.push(...orders.map((order) => send(order)));
    pending.offsets.set(next.partition, next);
  },
  async 'swallowed-error'(orders, next) {
    for (const order of orders) await (isBuggy ? send(order).catch(console.error) : send(order));
    await commit(next);
  },
  async database(orders, next) {
    for (const { key } of orders) {
      await sleep(10);
      const draft = join(DATABASE, `.${randomUUID()}`);
      writeFileSync(draft, key);
      renameSync(draft, join(DATABASE, isBuggy ? randomUUID() : String(key)));
    }
    await commit(next);
  },
  async 'outside-transaction'(orders, next, commitsOutside = isBuggy) {
    // Exit on any error, so that the next instance aborts the transaction and resumes from the committed offsets.
    try {
      const transaction = await producer.transaction();
      for (const order of orders) await send(order, transaction);
      const topics = [{ topic: next.topic, partitions: [next] }];
      if (!commitsOutside) await transaction.sendOffsets({ consumerGroupId: 'billing', topics });
      await transaction.commit();
      if (commitsOutside) await commit(next);
    } catch (error) {
      console.error(error);
      process.exit(1);
    }
  },
  'unique-id': (orders, next) => handlers['outside-transaction'](orders, next, false),
};

consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || process.exit(1));
await producer.connect();
await consumer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
process.once('SIGTERM', async () => {
  if (design === 'no-flush-on-exit') await committing.then(() => commitPending(!isBuggy));
  await consumer.disconnect();
  process.exit();
});
await consumer.run({
  autoCommit: design === 'worker-pool',
  eachBatch: async ({ batch: { topic, partition, messages } }) => {
    if (messages.length === 0) return;
    await handlers[design](messages, { topic, partition, offset: String(Number(messages.at(-1).offset) + 1) });
  },
});
