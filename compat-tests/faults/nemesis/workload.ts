/** The kafkajs clients of the fault suite. clients.ts describes the workers and commands. */
import kafkajs from 'kafkajs';
import { serve } from '../../harness/service.ts';
import { produceOverlapping, transactOverlapping } from '../kafkajs-workers.ts';
import { logEvent } from './history.ts';

const [address = ''] = process.argv.slice(2);
const kafka = new kafkajs.Kafka({
  brokers: address.split(','),
  requestTimeout: 4000,
  retry: { retries: 10, maxRetryTime: 1000 },
  logLevel: kafkajs.logLevel.NOTHING,
});
const running = new Map<string, { progress: number; isStopping: boolean }>();

await serve({
  start(topic, _output, _groupProtocol, _seed, eventFile) {
    for (const [role, run] of Object.entries({ produce: produceOverlapping, transact: transactOverlapping })) {
      const state = { progress: 0, isStopping: false };
      const name = `kafkajs-${role}`;
      running.set(role, state);
      void run({
        kafka,
        name,
        topic,
        transactionTimeoutMs: 15_000,
        log: (...words) => logEvent(eventFile, ...words),
        isStopping: () => state.isStopping,
        progressed: () => state.progress++,
        failed: (failure) => logEvent(eventFile, 'error', name, failure),
      }).then(() => running.delete(role));
    }
  },
  stop(role) {
    const state = running.get(role);
    if (state !== undefined) state.isStopping = true;
  },
  progress: () => Array.from(running, ([role, { progress }]) => `${role}=${progress}`).join(' '),
});
