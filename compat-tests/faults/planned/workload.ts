/**
 * The kafkajs producers of the suite `planned`. clients.ts describes the workers and commands.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { serve } from '../../harness/service.ts';
import { produceOverlapping, transactOverlapping, type Worker } from '../kafkajs-workers.ts';
import { logEvent } from '../nemesis/history.ts';

const PARTITIONS = 3;

const [address = '', eventFile = ''] = process.argv.slice(2);
const kafka = new kafkajs.Kafka({
  brokers: address.split(','),
  retry: { retries: Number.MAX_SAFE_INTEGER, maxRetryTime: 1000 },
  logCreator: () => (entry) => log('note', JSON.stringify(entry.log)),
});
const progress = new Map<string, number>();
let isStopping = false;

/** Sends to one partition at a time, and awaits each send. */
async function produce(name: string): Promise<void> {
  const producer = kafka.producer({ idempotent: true });
  await producer.connect();

  for (let number = 0; !isStopping; number++) {
    const partition = number % PARTITIONS;
    const value = `${name}/${number}`;
    log('produce', name, `records-${partition}`, value);
    const [result] = await producer.send({ topic: 'records', messages: [{ partition, value }] });
    log('ack', value, result!.baseOffset);
    progress.set(name, number + 1);
    await sleep(20);
  }
}

function log(...words: unknown[]): void {
  logEvent(eventFile, ...words);
}

function overlapping(name: string, topic: string): Worker {
  return {
    kafka,
    name,
    topic,
    log,
    isStopping: () => isStopping,
    progressed: () => progress.set(name, progress.get(name)! + 1),
    failed(failure) {
      if (!isExpected(failure)) throw failure;
      log('note', name, 'continues with a new producer after', failure);
    },
  };
}

/** A send fails if kafkajs has reused its sequence numbers. Commits and aborts fail too, since kafkajs never retries them. */
function isExpected(failure: unknown): boolean {
  if (!(failure instanceof Error)) return false;
  if ('type' in failure && failure.type === 'OUT_OF_ORDER_SEQUENCE_NUMBER') return true;
  // kafkajs gives up its search, without retries, if the last broker that it knows stops meanwhile.
  if (failure.message === 'Failed to find group coordinator') return true;
  return ('retriable' in failure && failure.retriable === true) || isExpected(failure.cause);
}

const roles: Record<string, (name: string) => Promise<void>> = {
  produce,
  overlap: (name) => produceOverlapping(overlapping(name, 'records')),
  transact: (name) => transactOverlapping(overlapping(name, 'transactions')),
};

await serve({
  start(role, name) {
    progress.set(name, 0);
    roles[role]!(name)
      .catch((failure) => log('error', name, failure))
      .finally(() => progress.delete(name));
  },
  progress: () => Array.from(progress, ([name, count]) => `${name}=${count}`).join(' '),
  stop() {
    isStopping = true;
  },
});
