/** The default retention never deletes an unfinished job or a dead letter, and a topic's own says what it took. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { queue } from '../../../src/client/queue/index.ts';
import { type EmbeddedBroker, Reject, Retry, startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { callOn } from '../../services/http/support.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const DAY_MS = 86_400_000;

async function start(options?: Parameters<typeof startBroker>[0]): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  broker.waitTimeoutMs = POLL_TIMEOUT_MS;
  onTestFinished(() => broker.close());
  return broker;
}

/** Advances the clock until retention has emptied a topic that no queue reads, and then has run once more. */
async function outliveRetention(broker: EmbeddedBroker): Promise<void> {
  for (let round = 0; round < 2; round++) {
    await broker.produce('other', { value: 'expires' });
    await expect.poll(() => broker.clock.advance(9 * DAY_MS).then(() => broker.records('other'))).toEqual([]);
  }
}

/** Leaves the queue with one dead letter, one retry that is due in a day, one waiting job, and no worker. */
async function abandonedQueue(broker: EmbeddedBroker) {
  const jobs = broker.queue<string>('jobs');
  const worker = jobs.process((job) => {
    throw job.json() === 'dead' ? new Reject() : new Retry('later', { delayMs: DAY_MS });
  });
  for (const value of ['dead', 'retried']) await Promise.all([once(worker, 'failed'), jobs.add(value)]);
  await expect.poll(() => jobs.deadLetters()).toHaveLength(1);
  await worker.close();
  await jobs.add('waiting');
  return jobs;
}

test.each([{}, { 'log.retention.hours': 168 }, { 'log.retention.bytes': 0 }])(
  'the default retention %o keeps waiting jobs, retries and dead letters until they are finished',
  async (configs) => {
    const broker = await start({ configs });
    const jobs = await abandonedQueue(broker);
    await outliveRetention(broker);
    expect(await jobs.counts()).toEqual({ waiting: 2, active: 0, delayed: 0, dead: 1 });

    const done: string[] = [];
    const worker = jobs.process((job) => void done.push(job.json()));
    await expect.poll(() => done.toSorted()).toEqual(['retried', 'waiting']);
    await worker.close();
    await jobs.discardDeadLetters('all');
    await outliveRetention(broker);
    for (const topic of ['jobs', 'samsa.retry.jobs', 'dlq.jobs']) {
      expect(await broker.records(topic), topic).toEqual([]);
    }
    expect(await jobs.counts()).toEqual({ waiting: 0, active: 0, delayed: 0, dead: 0 });
  },
);

test('the default retention keeps the jobs of a queue that has never had a worker', async () => {
  const broker = await start();
  const jobs = broker.queue('jobs');
  await jobs.add('waiting');
  await jobs.close();
  await outliveRetention(broker);
  expect(await broker.records('jobs')).toHaveLength(1);
});

test('a queue that has never had a worker is listed and described, until it is deleted', async () => {
  const broker = await start({ topics: { plain: 1 }, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  const jobs = broker.queue('jobs');
  await jobs.add('waiting');
  await jobs.close();
  await cli(broker.port, ['config', 'set', 'group', 'plain', 'share.auto.offset.reset=earliest']);
  const listed = async () => JSON.parse((await cli(broker.port, ['queue', 'list', '--json'])).stdout);
  const described = (name: string) => callOn(broker.httpUrl, 'GET', `/queues/${name}`);

  expect(await listed()).toEqual([{ queue: 'jobs', waiting: 1, active: 0, delayed: 0, dead: 0, retrying: 0 }]);
  expect((await described('jobs')).body).toMatchObject({ state: 'Empty', waiting: 1, inFlight: 0, workers: [] });
  expect((await described('plain')).status).toBe(404);
  const groups = async (query: string) => (await callOn(broker.httpUrl, 'GET', `/groups${query}`)).body.groups;
  for (const query of ['', '?topic=jobs']) {
    expect(await groups(query)).toMatchObject([{ group: 'jobs', type: 'share', members: 0, queue: { waiting: 1 } }]);
  }
  expect(await groups('?topic=plain')).toEqual([]);
  expect((await callOn(broker.httpUrl, 'GET', '/groups/jobs')).body).toMatchObject({ type: 'share', offsets: [] });

  expect(await cli(broker.port, ['group', 'delete', 'jobs'])).toMatchObject({ code: 0 });
  await expect.poll(listed).toEqual([]);
  expect((await described('jobs')).status).toBe(404);
});

test.each(['dlq.new', ''])("dead letters are kept after deadLetterTopic has changed to '%s'", async (changed) => {
  const broker = await start();
  const jobs = await abandonedQueue(broker);
  await broker.queue('another').add('job');
  const use = async (deadLetterTopic: string) => {
    const worker = broker.queue('jobs', { deadLetterTopic }).process(() => {});
    await worker.ready();
    await worker.close();
  };

  await use(changed);
  await outliveRetention(broker);
  await use('dlq.jobs');
  expect(await jobs.discardDeadLetters('all')).toBe(1);

  await use(changed);
  await outliveRetention(broker);
  expect(await broker.records('dlq.jobs')).toEqual([]);
});

test('dead letters are kept once the retention.ms of their topic has been removed', async () => {
  const broker = await start();
  await broker.createTopic('dlq.jobs', { configs: { 'retention.ms': 8 * DAY_MS } });
  const jobs = await abandonedQueue(broker);
  expect(await cli(broker.port, ['config', 'unset', 'topic', 'dlq.jobs', 'retention.ms'])).toMatchObject({ code: 0 });
  await outliveRetention(broker);
  expect(await jobs.deadLetters()).toHaveLength(1);
});

test.each(['orders', 'jobs'])('group delete-offsets frees the topic %s, which a queue no longer reads', async (old) => {
  const broker = await start({ topics: { [old]: 2, refunds: 1 } });
  for (const topic of [old, 'refunds']) {
    const worker = broker.queue('jobs', { topics: [topic] }).process(() => {});
    await Promise.all([once(worker, 'completed'), broker.produce(topic, { value: 'done' })]);
    await worker.close();
  }
  for (const topic of [old, 'refunds']) await broker.produce(topic, { value: 'waiting' });
  const deleteOffsets = (topic: string) => cli(broker.port, ['group', 'delete-offsets', 'jobs', '--topic', topic]);

  expect(await deleteOffsets(`${old}:0`)).toMatchObject({ code: 1, stderr: expect.stringContaining('whole topic') });
  await outliveRetention(broker);
  expect(await broker.records(old)).not.toEqual([]);

  expect(await deleteOffsets(old)).toMatchObject({ code: 0 });
  await outliveRetention(broker);
  expect(await broker.records(old)).toEqual([]);
  expect(await broker.records('refunds')).not.toEqual([]);
});

test('a queue does not keep a topic with its name that it does not read', async () => {
  const broker = await start({ topics: { orders: 1, audit: 1 } });
  const worker = broker.queue('audit', { topics: ['orders'] }).process(() => {});
  await worker.ready();
  await worker.close();
  for (const topic of ['orders', 'audit']) await broker.produce(topic, { value: 'old' });
  await outliveRetention(broker);
  expect(await broker.records('audit')).toEqual([]);
  expect(await broker.records('orders')).toHaveLength(1);
});

test("a plain share group keeps Kafka's retention, even while the cluster has a queue", async () => {
  const broker = await start();
  await abandonedQueue(broker);
  await broker.queue('another', { startAt: 'earliest' }).add('job');
  await cli(broker.port, ['config', 'unset', 'group', 'jobs', 'share.isolation.level']);
  await outliveRetention(broker);
  expect(await broker.records('jobs')).toEqual([]);
});

test.each([
  { where: 'topic jobs retention.ms=86400000', counts: { waiting: 1, dead: 1, deleted: 1 }, lost: 'unfinished job' },
  { where: 'topic jobs retention.bytes=0', counts: { waiting: 1, dead: 1, deleted: 1 }, lost: 'unfinished job' },
  { where: 'topic dlq.jobs retention.ms=86400000', counts: { waiting: 2, dead: 0, deleted: 1 }, lost: 'dead letter' },
])(
  "a topic's own retention wins, and the counts and health say what it took: $where",
  async ({ where, counts, lost }) => {
    const broker = await start();
    const jobs = await abandonedQueue(broker);
    expect(await cli(broker.port, ['config', 'set', ...where.split(' ')])).toMatchObject({ code: 0 });

    const afterHours = () => broker.clock.advance(DAY_MS / 2).then(() => jobs.counts());
    await expect.poll(afterHours).toEqual({ active: 0, delayed: 0, ...counts });
    expect((await cli(broker.port, ['cluster'])).stdout).toContain(`retention has deleted 1 ${lost} of queue jobs`);
    expect(await broker.findings()).toContainEqual(
      expect.objectContaining({ code: 'deleted-before-read', groupId: 'jobs' }),
    );
  },
);

test("advancing the clock past a delay runs the job of an application's own worker once", async () => {
  const broker = await start({ topics: { jobs: 2 } });
  const jobs = queue('jobs', { brokers: [broker.bootstrapServers], attempts: 3 });
  onTestFinished(() => jobs.close());
  let runs = 0;
  const worker = jobs.process(() => void runs++, { concurrency: 4 }).on('warning', () => {});
  await worker.ready();

  for (const [at, days] of [2, 7].entries()) {
    await jobs.add('reminder', { delayMs: DAY_MS });
    await broker.clock.advance(days * DAY_MS);
    expect(await broker.waitForQueue('jobs')).toMatchObject({ dead: 0 });
    expect(runs).toBe(at + 1);
  }
});

test("advancing the clock does not expire the lock of an application's running handler", async () => {
  const broker = await start({ topics: { jobs: 1 } });
  const jobs = queue('jobs', { brokers: [broker.bootstrapServers] });
  onTestFinished(() => jobs.close());
  const counts: number[] = [];
  const worker = jobs.process(async ({ deliveryCount }) => {
    counts.push(deliveryCount);
    if (deliveryCount === 1) await broker.clock.advance(DAY_MS);
  });
  await Promise.all([
    once(
      worker.on('warning', () => {}),
      'completed',
    ),
    jobs.add('job'),
  ]);
  expect(counts).toEqual([1]);
});

test('a worker that stays connected across reset() keeps its dead letters', async () => {
  const broker = await start({ topics: { jobs: 1 } });
  const jobs = queue('jobs', { brokers: [broker.bootstrapServers] });
  onTestFinished(() => jobs.close());
  const worker = jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
  await worker.on('warning', () => {}).ready();

  await broker.reset();
  await broker.produce('jobs', { value: 'nobody' });
  expect(await broker.waitForRecords('dlq.jobs', 1)).toMatchObject([{ value: Buffer.from('nobody') }]);
});
