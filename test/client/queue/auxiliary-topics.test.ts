/** A queue's retry and dead-letter topics must neither lose nor hide jobs. */
import { expect, onTestFinished, test } from 'vitest';
import { type EmbeddedBroker, Reject, startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const SETTINGS = { attempts: 2, deadLetterTopic: 'dlq.jobs' };

async function start(options?: Parameters<typeof startBroker>[0]): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  broker.waitTimeoutMs = POLL_TIMEOUT_MS;
  onTestFinished(() => broker.close());
  return broker;
}

/** Adds three jobs, fails them until they are dead-lettered, and stops the worker. */
async function failJobs(broker: EmbeddedBroker, retryDelayMs = 0) {
  const jobs = broker.queue<number>('jobs', { ...SETTINGS, retryDelayMs });
  for (const value of [1, 2, 3]) await jobs.add(value);
  const worker = jobs.process(() => Promise.reject(new Error('no'))).on('failed', () => {});
  expect(await broker.waitForQueue('jobs')).toMatchObject({ dead: 3 });
  await worker.close();
  return jobs;
}

async function retentionOf(broker: EmbeddedBroker, topic: string): Promise<string | undefined> {
  const [{ configs }] = JSON.parse((await cli(broker.port, ['topic', 'describe', topic, '--json'])).stdout);
  return configs['retention.ms'];
}

const WEEK = { 'log.retention.hours': 168 };

test.each([
  { retentionMs: -1, retryDelayMs: 0, configs: {}, expected: '-1' },
  { retentionMs: 3_600_000, retryDelayMs: 1, configs: WEEK, expected: undefined },
  // The default retention keeps unfinished jobs for longer than that.
  { retentionMs: 2_592_000_000, retryDelayMs: 1, configs: WEEK, expected: undefined },
])(
  'retries and dead letters inherit retention.ms=$retentionMs only if it is unlimited, with $configs',
  async ({ retentionMs, retryDelayMs, configs, expected }) => {
    const broker = await start({ configs });
    await broker.createTopic('jobs', { configs: { 'retention.ms': retentionMs } });
    await (await failJobs(broker, retryDelayMs)).retryDeadLetters('all');
    for (const topic of ['dlq.jobs', 'samsa.retry.jobs']) {
      expect(await retentionOf(broker, topic), topic).toBe(expected);
    }
  },
);

test('dead letters are kept on a broker that compacts topics by default', async () => {
  const broker = await start({ configs: { 'log.cleanup.policy': 'compact' } });
  await broker.createTopic('jobs', { configs: { 'cleanup.policy': 'delete' } });
  expect(await (await failJobs(broker)).deadLetters()).toHaveLength(3);
});

test('a worker rejects a compacted dead-letter topic', async () => {
  const broker = await start();
  await broker.createTopic('dlq.jobs', { configs: { 'cleanup.policy': 'compact' } });
  const worker = broker.queue('jobs', SETTINGS).process(() => {});
  await expect(worker.on('error', () => {}).ready()).rejects.toThrow('deadLetterTopic dlq.jobs is compacted');
});

test.each([0, 1])('HTTP counts retried dead letters as waiting, with retryDelayMs=%i', async (retryDelayMs) => {
  const broker = await start({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  const jobs = await failJobs(broker, retryDelayMs);
  for (const { id } of await jobs.deadLetters()) await jobs.retryDeadLetters(id);
  const state = async () => (await fetch(`${broker.httpUrl}/queues/jobs`)).json();
  await expect.poll(state).toMatchObject({ waiting: 3, deadLetters: 0 });
});

test('a completed retry is not counted as waiting', async () => {
  const broker = await start();
  const jobs = broker.queue<string>('jobs', { ...SETTINGS, retryDelayMs: 1 });
  for (const value of ['rejected', 'retried']) await jobs.add(value);
  const worker = jobs.process((job) => {
    if (job.json() === 'rejected') throw new Reject('no');
    if (job.deliveryCount === 1) throw new Error('later');
  });
  await worker.on('failed', () => {}).ready();
  await broker.waitForQueue('jobs');
  await worker.close();
  await jobs.retryDeadLetters('all');
  await broker.waitForRecords('samsa.retry.jobs', 2);
  await expect.poll(() => jobs.counts()).toEqual({ waiting: 1, active: 0, delayed: 0, dead: 0 });
});

test('retrying dead letters sends no CreateTopics request once the retry topic exists', async () => {
  const broker = await start();
  await broker.createTopic('jobs', { configs: { 'retention.ms': -1 } });
  const jobs = await failJobs(broker);
  await jobs.retryDeadLetters('0:0');
  const creations = broker.faults.inject({ api: 'CreateTopics', delayMs: 0, optional: true });
  expect(await jobs.retryDeadLetters('all')).toBe(2);
  expect(creations.fired).toBe(0);
});

test("the retry topic inherits the queue's retention even if the dead-letter topic has a shorter one", async () => {
  const broker = await start();
  await broker.createTopic('jobs', { configs: { 'retention.ms': -1 } });
  await broker.createTopic('dlq.jobs');
  await (await failJobs(broker)).retryDeadLetters('all');
  expect(await retentionOf(broker, 'samsa.retry.jobs')).toBe('-1');
});

test('a dead-letter topic that is set over HTTP inherits the retention of the topics that the queue reads', async () => {
  const broker = await start({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  await broker.createTopic('orders', { configs: { 'retention.ms': -1 } });
  await broker
    .queue('jobs', { topics: ['orders'] })
    .process(() => {})
    .ready();
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(SETTINGS) };
  expect((await fetch(`${broker.httpUrl}/queues/jobs/settings`, request)).status).toBe(204);
  expect(await retentionOf(broker, 'dlq.jobs')).toBe('-1');
});

test.each([{ hidden: ['samsa.retry.jobs'] }, { hidden: ['samsa.retry.jobs', 'jobs'] }])(
  "one topic's short retention does not apply to all retries if the worker may not describe the configs of $hidden",
  async ({ hidden }) => {
    const broker = await start({
      topics: { jobs: 1 },
      configs: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'allow.everyone.if.no.acl.found': true,
        ...WEEK,
      },
    });
    const allow = (operation: string) =>
      Promise.all(
        hidden.map((topic) =>
          cli(broker.port, ['acl', 'add', '--topic', topic, '--principal', 'ANONYMOUS', '-o', operation]),
        ),
      );
    for (const operation of ['create', 'read', 'write']) await allow(operation);
    await broker.createTopic('pings', { configs: { 'retention.ms': 60_000 } });
    const jobs = broker.queue('jobs', { topics: ['jobs', 'pings'], retryDelayMs: 60_000 });
    const worker = jobs.process(() => Promise.reject(new Error('no')));
    await Promise.all([new Promise((resolve) => worker.once('failed', resolve)), jobs.add(1, { topic: 'jobs' })]);
    await allow('all');
    expect(await retentionOf(broker, 'samsa.retry.jobs')).toBeUndefined();
  },
);

test.each([
  { topicBytes: 1_000_000, brokerBytes: 2_000_000, expected: '16842752' },
  { topicBytes: 1_000_000, brokerBytes: 20_000_000, expected: '20065536' },
  { topicBytes: 30_000_000, brokerBytes: 2_000_000, expected: '30065536' },
])(
  "inheriting max.message.bytes=$topicBytes never lowers the broker's limit of $brokerBytes, even if the new topic's is hidden",
  async ({ topicBytes, brokerBytes, expected }) => {
    const broker = await start({
      configs: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'allow.everyone.if.no.acl.found': true,
        'message.max.bytes': brokerBytes,
      },
    });
    const allow = (operation: string, topic = 'dlq.jobs') =>
      cli(broker.port, ['acl', 'add', '--topic', topic, '--principal', 'ANONYMOUS', '-o', operation]);
    for (const operation of ['create', 'read', 'write']) await allow(operation);
    await allow('all', 'samsa.retry.jobs');
    await broker.createTopic('jobs', { configs: { 'max.message.bytes': topicBytes } });
    await broker
      .queue('jobs', SETTINGS)
      .process(() => {})
      .ready();
    await allow('all');
    const [{ configs }] = JSON.parse((await cli(broker.port, ['topic', 'describe', 'dlq.jobs', '--json'])).stdout);
    expect(configs['max.message.bytes']).toBe(expected);
  },
);

test('describing a queue with waiting retries sends one request to the coordinator and one to the leader', async () => {
  const broker = await start({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  await (await failJobs(broker)).retryDeadLetters('all');
  const requests = broker.faults.inject({ api: 'DescribeShareGroupOffsets', delayMs: 0 });
  expect((await fetch(`${broker.httpUrl}/queues/jobs`)).status).toBe(200);
  expect(requests.fired).toBe(2);
});

test('a job waits while its dead-letter topic is deleted, and health names the command that releases it', async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const run = (line: string) => cli(broker.port, line.split(' '));
  const jobs = broker.queue('jobs', SETTINGS);
  const worker = jobs.process(() => Promise.reject(new Reject('no address'))).on('failed', () => {});
  await worker.ready();
  expect(await run('topic delete dlq.jobs --yes')).toMatchObject({ code: 0 });
  await jobs.add('job');

  const fix = 'topic create dlq.jobs --config errors.deadletterqueue.group.enable=true';
  await expect.poll(() => run('cluster')).toMatchObject({ code: 1, stdout: expect.stringContaining(`samsa ${fix}`) });
  expect((await run('group describe jobs')).stdout).toContain('cannot be written: the topic dlq.jobs does not exist');
  expect(await jobs.counts()).toMatchObject({ waiting: 1 });

  expect(await run(fix)).toMatchObject({ code: 0 });
  await expect.poll(() => jobs.deadLetters()).toMatchObject([{ error: 'Reject: no address' }]);
  await expect.poll(() => run('cluster')).toMatchObject({ code: 0 });
});
