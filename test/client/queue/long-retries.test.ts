import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterPersister } from '../../../src/broker/coordinator/share/cluster-persister.ts';
import { combineBatches } from '../../../src/broker/coordinator/share/state-batches.ts';
import { RecordState } from '../../../src/broker/share/window.ts';
import { type EmbeddedBroker, type Queue, Retry, startBroker } from '../../../src/index.ts';

const HOUR_MS = 3_600_000;

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

/**
 * Adds 2,100 jobs in two batches. The second batch starts beyond share.partition.max.record.locks, so it would be
 * blocked if an earlier message stayed in the partition while waiting for a retry.
 */
async function addHealthy(jobs: Pick<Queue, 'send'>): Promise<void> {
  for (const length of [2000, 100]) await jobs.send(Array.from({ length }, () => ({ value: 'healthy' })));
}

test('a job that keeps failing for six hours eventually completes, without delaying other jobs or appearing in other queues', async () => {
  const jobs = broker.queue<string>('jobs', { attempts: 100, retryDelayMs: HOUR_MS / 2 });
  const recoversMs = broker.clock.now() + 6 * HOUR_MS;
  const counts: number[] = [];
  let failed = 0;
  let completed = 0;
  const worker = jobs.process(
    (message) => {
      if (message.text() !== '"failing"') return;
      counts.push(message.deliveryCount);
      if (broker.clock.now() < recoversMs) throw new Error('the bank is down');
    },
    { concurrency: 500 },
  );
  worker.on('failed', () => failed++).on('completed', () => completed++);
  await jobs.add('failing');
  await addHealthy(jobs);
  await expect.poll(() => completed).toBe(2100);
  for (let attempt = 1; attempt <= 12; attempt++) {
    await expect.poll(() => failed).toBe(attempt);
    await broker.clock.advance(HOUR_MS / 2);
  }
  await expect.poll(() => completed).toBe(2101);
  expect(counts).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
  expect(await broker.consume('jobs', { offset: 2101 })).toEqual([]);
});

test('a handler can choose the delay before the next attempt', async () => {
  const jobs = broker.queue('jobs');
  const worker = jobs.process(({ deliveryCount }) => {
    if (deliveryCount === 1) throw new Retry('rate limited', { delayMs: HOUR_MS });
  });
  await Promise.all([once(worker, 'failed'), jobs.add(1)]);
  expect(await jobs.counts()).toMatchObject({ delayed: 1 });
  const [[message]] = await Promise.all([once(worker, 'completed'), broker.clock.advance(HOUR_MS)]);
  expect(message).toMatchObject({ topic: 'jobs', offset: 0, deliveryCount: 2 });
});

test('if only one attempt is allowed, a job is dead-lettered on its first failure', async () => {
  const jobs = broker.queue('jobs', { attempts: 1, deadLetterTopic: 'dlq.jobs' });
  let runs = 0;
  const worker = jobs.process(() => {
    throw new Error(`run ${++runs}`);
  });
  await Promise.all([once(worker, 'failed'), jobs.add(1)]);
  await expect.poll(() => jobs.deadLetters()).toHaveLength(1);
  expect(runs).toBe(1);
});

test('a job that waits for a short retry does not hold up the jobs behind it', async () => {
  const jobs = broker.queue('jobs', { attempts: 3, retryDelayMs: 60_000 });
  const events: string[] = [];
  jobs
    .process((message) => (message.offset === 0 ? Promise.reject(new Error('no')) : undefined), { concurrency: 500 })
    .on('failed', () => events.push('failed'))
    .on('completed', () => events.push('completed'));
  await jobs.add('failing');
  await addHealthy(jobs);
  await expect.poll(() => events.length).toBe(2101);
  expect(await jobs.counts()).toEqual({ waiting: 0, active: 0, delayed: 1, dead: 0 });
});

test('retries of jobs that fail at the same time are scheduled together, rather than with one request each', async () => {
  const jobs = broker.queue('jobs', { retryDelayMs: HOUR_MS });
  await jobs.send(Array.from({ length: 50 }, () => ({ value: 'failing' })));
  const requests = broker.faults.inject({ api: 'ShareAcknowledge', delayMs: 0 });
  let failed = 0;
  const fail = (): Promise<void> => Promise.reject(new Error('the bank is down'));
  jobs.process(fail, { concurrency: 50 }).on('failed', () => failed++);
  await expect.poll(() => failed).toBe(50);
  expect(await jobs.counts()).toMatchObject({ delayed: 50 });
  expect(requests.fired).toBeLessThan(10);
});

test('a retry that the broker refuses is redelivered with a warning, and does not affect the others', async () => {
  const jobs = broker.queue<string>('jobs', { retryDelayMs: 0 });
  await jobs.send(['refused', 'accepted'].map((value) => ({ value })));
  const warnings: string[] = [];
  const worker = jobs.process(
    (job) => {
      const delayMs = job.text() === 'refused' ? 10 ** 14 : HOUR_MS;
      if (job.deliveryCount === 1) throw new Retry('later', { delayMs });
    },
    { concurrency: 2 },
  );
  worker.on('failed', () => {}).on('warning', ({ message }) => warnings.push(message));

  const [message] = await once(worker, 'completed');
  expect(message.text()).toBe('refused');
  expect(warnings).toEqual([expect.stringMatching(/^cannot write a retry .*samsa.scheduler.max.delay.ms/)]);
  await expect.poll(() => jobs.counts()).toEqual({ waiting: 0, active: 0, delayed: 1, dead: 0 });
});

test('a refused retry leaves the job stored as available, and Apache Kafka could deliver it at any moment', async () => {
  const write = vi.spyOn(ClusterPersister.prototype, 'write');
  onTestFinished(() => write.mockRestore());
  const jobs = broker.queue('jobs', { retryDelayMs: HOUR_MS });
  await jobs.add('refused');
  const worker = jobs.process(() => Promise.reject(new Retry('later', { delayMs: 10 ** 14 })));
  worker.on('warning', () => {});
  await once(worker, 'failed');

  const written = write.mock.calls.flatMap(([, { stateBatches }]) => stateBatches);
  expect(written.map(({ deliveryState }) => deliveryState)).not.toContain(RecordState.ACQUIRED);
  expect(combineBatches(written, 0)).toEqual([
    { firstOffset: 0, lastOffset: 0, deliveryState: RecordState.AVAILABLE, deliveryCount: 1 },
  ]);
});
