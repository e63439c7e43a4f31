/** The commands of actors.mjs, on kafkajs. */
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';

const stops = new Map();
const report = (id, event) => console.log(`${id} ${event}`.replaceAll('\n', ' '));

function kafkaFor({ id, address, tls, sasl }) {
  return new kafkajs.Kafka({
    clientId: id,
    brokers: address.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 10_000,
    ...(tls && { ssl: { ca: readFileSync(tls) } }),
    ...(sasl && { sasl: { mechanism: 'plain', username: 'app', password: sasl } }),
  });
}

async function consume(command, stop) {
  const { id, group, topics, from = 'earliest', commit = 'auto', workMs = 0, timeoutMs = 30_000, onBad } = command;
  while (!stop.isRequested) {
    const consumer = kafkaFor(command).consumer({
      groupId: group,
      sessionTimeout: Number(timeoutMs),
      maxWaitTimeInMs: 1000,
      ...(onBad === 'restart' && { retry: { retries: 0, restartOnFailure: async () => false } }),
    });
    let hasCrashed = false;
    consumer.on(consumer.events.CRASH, ({ payload }) => {
      hasCrashed = !payload.restart;
      report(id, `error ${payload.error.message}`);
    });
    try {
      await consumer.connect();
      await consumer.subscribe({ topics: topics.split(','), fromBeginning: from === 'earliest' });
      await consumer.run({
        autoCommit: commit === 'auto' || commit === 'batch',
        async eachMessage({ topic, partition, message }) {
          report(id, 'record');
          if (String(message.value) === 'bad' && onBad !== 'skip') throw new Error('cannot parse');
          if (workMs > 0) await sleep(Number(workMs));
          if (commit === 'record')
            await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]);
        },
      });
      while (!stop.isRequested && !hasCrashed) await sleep(100);
    } finally {
      await consumer.disconnect();
    }
  }
}

async function produce(command, stop) {
  const {
    id,
    topic,
    count = 1,
    size,
    isKeyed,
    hash,
    pauseMs = 0,
    isPerRecord,
    transaction: transactionalId,
    end,
  } = command;
  const value = size ? Buffer.alloc(Number(size), 'x') : Buffer.from(command.value ?? '6f6b', 'hex');
  const { DefaultPartitioner, LegacyPartitioner } = kafkajs.Partitioners;
  const options = {
    createPartitioner: hash === 'other' ? LegacyPartitioner : DefaultPartitioner,
    ...(transactionalId && { transactionalId, idempotent: true, maxInFlightRequests: 1 }),
  };
  let producer;
  try {
    for (let i = 0; i < Number(count) && !stop.isRequested; i++) {
      if (isPerRecord) await producer?.disconnect();
      if (producer === undefined || isPerRecord) {
        producer = kafkaFor(command).producer(options);
        await producer.connect();
      }
      const transaction = transactionalId && (await producer.transaction());
      await (transaction || producer).send({ topic, messages: [{ key: isKeyed ? `customer-${i}` : null, value }] });
      if (transaction && end !== 'abandon') await transaction.commit();
      report(id, 'sent');
      await sleep(Number(pauseMs));
    }
  } finally {
    await producer?.disconnect();
  }
}

report('-', 'ready');
for await (const line of createInterface({ input: process.stdin })) {
  const command = Object.fromEntries(line.split(' ').map((word) => word.split(/=(.*)/, 2)));
  const { id } = command;
  if (command.do === 'stop') {
    stops.get(id).isRequested = true;
    continue;
  }
  stops.set(id, { isRequested: false });
  (command.do === 'consume' ? consume : produce)(command, stops.get(id))
    .catch((failure) => report(id, `error ${failure.message}`))
    .then(() => report(id, 'done'));
}
process.exit();
