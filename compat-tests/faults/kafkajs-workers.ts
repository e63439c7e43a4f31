/**
 * The kafkajs workers of the suites `faults` and `planned` whose sends overlap. kafkajs then reuses sequence numbers, so
 * a send may fail, but one that succeeds must be stored. They log the events of nemesis/history.ts.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Kafka, Producer, ProducerConfig, Sender } from 'kafkajs';

const PARTITIONS = 3;
/** Each lane awaits its own sends. The checker takes it for a producer or a transaction, since lanes have no common order. */
const LANES = ['a', 'b'];

export interface Worker {
  readonly kafka: Kafka;
  readonly name: string;
  readonly topic: string;
  readonly transactionTimeoutMs?: number;
  log(...words: unknown[]): void;
  isStopping(): boolean;
  progressed(): void;
  /** Called before the worker continues with a new producer, unless it throws. */
  failed(failure: unknown): void;
}

export function produceOverlapping(worker: Worker): Promise<void> {
  return runSessions(worker, { idempotent: true }, async (producer, session) => {
    for (let number = 0; !worker.isStopping(); number++) {
      await inLanes(session, (lane) => {
        const value = `${lane}/${number}`;
        worker.log('produce', lane, `${worker.topic}-${number % PARTITIONS}`, value);
        return send(worker, producer, number % PARTITIONS, value);
      });
      worker.progressed();
      await sleep(50);
    }
  });
}

export function transactOverlapping(worker: Worker): Promise<void> {
  const { name: transactionalId, transactionTimeoutMs: transactionTimeout = 60_000 } = worker;
  return runSessions(worker, { transactionalId, transactionTimeout }, async (producer, session) => {
    for (let number = 0; ; number++) {
      // The first call also aborts what the previous producer has left open.
      const transaction = await producer.transaction();
      if (worker.isStopping()) return;

      const name = `${session}#${number}`;
      await inLanes(name, async (lane) => {
        for (const step of [0, 1]) {
          const partition = (number + step) % PARTITIONS;
          worker.log('send', lane, `${worker.topic}-${partition}`, `${lane}/${step}`, '-');
          await send(worker, transaction, partition, `${lane}/${step}`);
        }
      });

      if (number % 5 === 4) {
        await transaction.abort();
      } else {
        await inLanes(name, (lane) => worker.log('commit', lane));
        await transaction.commit();
        await inLanes(name, (lane) => worker.log('committed', lane));
        worker.progressed();
      }
      await sleep(150);
    }
  });
}

/** Runs sessions, each with a new producer, until one ends without a failure. */
async function runSessions(
  worker: Worker,
  config: ProducerConfig,
  run: (producer: Producer, session: string) => Promise<void>,
): Promise<void> {
  for (let number = 0; ; number++) {
    const producer = worker.kafka.producer(config);
    try {
      await producer.connect();
      return await run(producer, `${worker.name}.${number}`);
    } catch (failure) {
      worker.failed(failure);
    } finally {
      await producer.disconnect();
    }
    await sleep(200);
  }
}

/** Waits for all lanes, even if one fails, so that no send outlives its producer. */
async function inLanes(name: string, run: (lane: string) => Promise<void> | void): Promise<void> {
  const running = LANES.map((lane) => run(`${name}${lane}`));
  await Promise.allSettled(running);
  await Promise.all(running);
}

async function send({ topic, log }: Worker, sender: Sender, partition: number, value: string): Promise<void> {
  const [result] = await sender.send({ topic, messages: [{ partition, value }] });
  log('ack', value, result!.baseOffset);
}
