/** The commands of actors.ts, on kafkajs. */

import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Producer } from 'kafkajs';
import type { ActorCommand } from './actors.ts';

/** A command as it arrives, with every value as text. */
type Words = Partial<Record<keyof ActorCommand, string>> &
  Record<'id' | 'address' | 'group' | 'topics' | 'topic', string>;

const stops = new Map<string, AbortController>();
const report = (id: string, event: string) => console.log(`${id} ${event}`.replaceAll('\n', ' '));

function kafkaFor({ id, address, tls, sasl }: Words) {
  return new kafkajs.Kafka({
    clientId: id,
    brokers: address.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 10_000,
    ...(tls && { ssl: { ca: readFileSync(tls) } }),
    ...(sasl && { sasl: { mechanism: 'plain', username: 'app', password: sasl } }),
  });
}

async function consume(command: Words, stop: AbortSignal) {
  const { id, group, topics, from = 'earliest', commit = 'auto', workMs = 0, timeoutMs = 30_000, onBad } = command;
  while (!stop.aborted) {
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
          if (Number(workMs) > 0) await sleep(Number(workMs));
          if (commit === 'record') {
            await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]);
          }
        },
      });
      while (!stop.aborted && !hasCrashed) await sleep(100);
    } finally {
      await consumer.disconnect();
    }
  }
}

async function produce(command: Words, stop: AbortSignal) {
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
  let producer: Producer | undefined;
  try {
    for (let i = 0; i < Number(count) && !stop.aborted; i++) {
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
  const command: Words = Object.fromEntries(line.split(' ').map((word) => word.split(/=(.*)/, 2)));
  const { id } = command;
  if (command.do === 'stop') {
    stops.get(id)!.abort();
    continue;
  }
  const stop = new AbortController();
  stops.set(id, stop);
  void (command.do === 'consume' ? consume : produce)(command, stop.signal)
    .catch((failure) => report(id, `error ${failure.message}`))
    .then(() => report(id, 'done'));
}
process.exit();
