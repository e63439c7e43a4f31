/** Delayed messages, retries and dead letters under quotas, limits, ACLs and unexpected headers. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { type EmbeddedBroker, Retry, startBroker } from '../../../src/index.ts';

const HOUR_MS = 3_600_000;

async function start(configs: Record<string, string> = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ configs });
  onTestFinished(() => broker.close());
  await broker.createTopic('jobs');
  return broker;
}

test('the retry of a message with a cancel header does not cancel another retry', async () => {
  const broker = await start();
  const jobs = broker.queue('jobs');
  const worker = jobs.process(() => Promise.reject(new Retry('later', { delayMs: HOUR_MS })));
  await Promise.all([once(worker, 'failed'), jobs.add(1)]);
  await Promise.all([once(worker, 'failed'), jobs.add(2, { headers: { 'samsa-cancel': '0' } })]);
  expect(await jobs.counts()).toMatchObject({ delayed: 2 });
});
