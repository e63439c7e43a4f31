/**
 * A queue worker for `kills.test.ts`. Its arguments are the broker addresses, the queue name, the event file and the
 * lock duration. The worker logs each event before acting on it, so no event is lost when the worker is killed.
 */

import { openSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type QueueMessage, queue } from 'samsa-kafka/queue';

/** A line of the event file. */
export interface WorkerEvent {
  event: 'began' | 'accepted' | 'released' | 'aborted' | 'confirmed' | 'lost';
  atMs: number;
  /** Identifies the delivery. */
  hold: string;
  pid: number;
  /** `PARTITION:OFFSET` */
  record: string;
  deliveryCount: number;
  value: string | null;
}

const [brokers = '', name = '', file = '', lockMs] = process.argv.slice(2);
const events = openSync(file, 'a');
const ids = new WeakMap<QueueMessage, string>();
let deliveries = 0;

function report(event: WorkerEvent['event'], message: QueueMessage) {
  if (!ids.has(message)) ids.set(message, `${process.pid}.${++deliveries}`);
  const { partition, offset, deliveryCount } = message;
  const atMs = Number(process.hrtime.bigint()) / 1e6;
  const record = `${partition}:${offset}`;
  const line: WorkerEvent = {
    event,
    atMs,
    hold: ids.get(message)!,
    pid: process.pid,
    record,
    deliveryCount,
    value: message.text(),
  };
  writeSync(events, `${JSON.stringify(line)}\n`);
}

async function handle(message: QueueMessage) {
  report('began', message);
  message.signal.addEventListener('abort', () => report('aborted', message));
  // A few jobs run for longer than the lock duration, so that their locks have to be renewed.
  await sleep(Math.random() < 0.002 ? 1.3 * Number(lockMs) : Math.random() * 300);
  const fails = message.deliveryCount < 3 && Math.random() < 0.1;
  report(fails ? 'released' : 'accepted', message);
  if (fails) throw new Error('by chance');
}

// Without a delay, the broker redelivers each message itself, which is what the history is checked for.
const settings = { attempts: 10, retryDelayMs: 0, lockMs: Number(lockMs) };
const worker = queue(name, { brokers: brokers.split(','), ...settings }).process(handle, {
  concurrency: 2,
});
worker.on('completed', (message) => report('confirmed', message));
worker.on('lost', (message) => report('lost', message));
worker.on('failed', () => {});
worker.on('warning', () => {});
// Exit when the parent process does.
process.stdin.on('end', () => process.exit()).resume();
