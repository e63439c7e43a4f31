/** Each failed job has one dead letter, which holds all of it, and a count says if it is not exact. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { queue } from '../../../src/client/queue/index.ts';
import { type EmbeddedBroker, Reject, startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { callOn } from '../../services/http/support.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

async function start(): Promise<EmbeddedBroker> {
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  broker.waitTimeoutMs = POLL_TIMEOUT_MS;
  onTestFinished(() => broker.close());
  return broker;
}

async function rejectAll(broker: EmbeddedBroker, values: readonly string[]) {
  const jobs = broker.queue('jobs');
  await jobs.send(values.map((value) => ({ value })));
  const worker = jobs.process(() => Promise.reject(new Reject('no')), { concurrency: 500 }).on('failed', () => {});
  await worker.ready();
  await broker.waitForQueue('jobs');
  await worker.close();
  return jobs;
}

test.each(['all', '0:0', '0:2'])('a job that has failed twice is listed, counted and retried once: %s', async (id) => {
  const broker = await start();
  const jobs = await rejectAll(broker, ['a', 'b']);
  const [first] = await broker.records('dlq.jobs');
  await broker.produce('dlq.jobs', { value: first!.value, headers: first!.headers });

  expect((await jobs.deadLetters()).map((letter) => letter.text()).sort()).toEqual(['a', 'b']);
  expect(await jobs.counts()).toMatchObject({ dead: 2 });
  expect((await callOn(broker.httpUrl, 'GET', '/queues/jobs/dead-letters?after=0:1')).body.deadLetters).toEqual([]);

  const retried = id === 'all' ? 2 : 1;
  expect(await jobs.retryDeadLetters(id)).toBe(retried);
  await expect.poll(() => jobs.counts()).toMatchObject({ waiting: retried, dead: 2 - retried });
});

test.each([
  { bytes: 1_048_500, limit: 1_048_588, others: [] },
  { bytes: 1_048_500, limit: 1_048_588, others: ['dlq.jobs', 'samsa.retry.jobs'] },
  { bytes: 5_000_000, limit: 5_000_088, others: [] },
])(
  'a job of $bytes bytes is kept and retried, if somebody else has created $others',
  async ({ bytes, limit, others }) => {
    const broker = await start();
    await broker.createTopic('jobs', { configs: { 'max.message.bytes': limit } });
    for (const name of others) await broker.createTopic(name);
    const value = randomBytes(bytes / 2).toString('hex');
    const jobs = await rejectAll(broker, [value]);

    expect((await jobs.deadLetters()).map((letter) => letter.text() === value)).toEqual([true]);
    expect((await callOn(broker.httpUrl, 'GET', '/queues/jobs/dead-letters')).body.deadLetters).toHaveLength(1);
    expect(await jobs.retryDeadLetters('all')).toBe(1);
    const retried = await new Promise((resolve) => jobs.process((job) => resolve(job.text())));
    expect(retried === value).toBe(true);
  },
);

test('a job that fits its topic only when it is compressed gets a whole letter, and can be retried', async () => {
  const broker = await start();
  const value = 'x'.repeat(17_000_000);
  await broker.produce('jobs', { value }, { compression: 'gzip' });
  const jobs = queue('jobs', { brokers: [broker.bootstrapServers] });
  onTestFinished(() => jobs.close());
  const worker = jobs.process(() => Promise.reject(new Reject('no')));
  await once(worker, 'failed');
  await worker.close();

  expect((await broker.waitForRecords('dlq.jobs', 1)).map((letter) => letter.value?.length)).toEqual([value.length]);
  expect(await jobs.retryDeadLetters('all')).toBe(1);
  expect(await new Promise((resolve) => jobs.process((job) => resolve(job.text() === value)))).toBe(true);
});

test("the next worker raises the limits that a queue's topics have stored, if its own topic accepts more", async () => {
  const broker = await start();
  await broker.createTopic('jobs', { configs: { 'max.message.bytes': 6_000_000 } });
  for (const name of ['dlq.jobs', 'samsa.retry.jobs']) {
    await broker.createTopic(name, { configs: { 'max.message.bytes': 4 * 1024 ** 2 } });
  }
  const jobs = await rejectAll(broker, [randomBytes(2_500_000).toString('hex')]);
  expect(await jobs.retryDeadLetters('all')).toBe(1);
});

test("a job waits while it exceeds the dead-letter topic's own limit, and health names that limit", async () => {
  const broker = await start();
  await broker.createTopic('dlq.jobs', { configs: { 'max.message.bytes': 2000 } });
  const jobs = broker.queue('jobs');
  await jobs.send({ value: 'x'.repeat(3000) });
  jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
  await expect
    .poll(async () => (await cli(broker.port, ['cluster'])).stdout)
    .toMatch(/Raise its\s+max\.message\.bytes/);

  await cli(broker.port, ['config', 'set', 'topic', 'dlq.jobs', 'max.message.bytes=10000']);
  await expect.poll(async () => (await jobs.deadLetters())[0]?.text()).toHaveLength(3000);
});

test("a large backlog of retried letters is marked as approximate, and counts towards the topic's groups", async () => {
  const broker = await start();
  const jobs = await rejectAll(
    broker,
    Array.from({ length: 1100 }, (_, at) => String(at)),
  );
  expect(await jobs.counts()).toEqual({ waiting: 0, active: 0, delayed: 0, dead: 1100 });
  await jobs.retryDeadLetters('all');

  expect(await jobs.counts()).toMatchObject({ approximate: true });
  expect((await cli(broker.port, ['queue', 'list'])).stdout).toContain('approximate');
  const [{ queue }] = (await callOn(broker.httpUrl, 'GET', '/groups?topic=jobs')).body.groups;
  expect(queue).toMatchObject({ approximate: true });
  expect(queue.waiting).toBeGreaterThanOrEqual(1100);
});

test('transaction markers are not counted as waiting jobs', async () => {
  const broker = await start();
  const jobs = await rejectAll(broker, ['a']);
  for (const value of ['b', 'c']) await broker.transaction((transaction) => transaction.send('jobs', [{ value }]));
  await expect.poll(() => jobs.counts()).toEqual({ waiting: 2, active: 0, delayed: 0, dead: 1 });
});
