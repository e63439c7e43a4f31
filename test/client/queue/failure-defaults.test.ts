/** A queue without settings backs off and keeps its failed jobs, or says that it cannot. */
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import * as configs from '../../../src/client/resources/configs.ts';
import * as features from '../../../src/client/resources/features.ts';
import { type EmbeddedBroker, Reject, startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { callOn } from '../../services/http/support.ts';

async function start(): Promise<EmbeddedBroker> {
  const broker = await startBroker({ topics: { jobs: 1 }, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => broker.close());
  return broker;
}

/** Starts and closes a worker, and returns its warnings. */
async function warningsOf(broker: EmbeddedBroker, options: Parameters<EmbeddedBroker['queue']>[1] = {}) {
  const warnings: string[] = [];
  const worker = broker.queue('jobs', options).process(() => {});
  await worker.on('warning', ({ message }) => warnings.push(message)).ready();
  await worker.close();
  return warnings;
}

const describeJobs = async (broker: EmbeddedBroker) => (await callOn(broker.httpUrl, 'GET', '/queues/jobs')).body;

test('a failing job is retried after 1, 2, 4 and 8 seconds, and then dead-lettered', async () => {
  const broker = await start();
  const jobs = broker.queue('jobs');
  const timesMs: number[] = [];
  const worker = jobs.process(() => {
    timesMs.push(broker.clock.now());
    throw new Error('the database is down');
  });
  worker.on('failed', () => {});
  await Promise.all([once(worker, 'failed'), jobs.add('job')]);

  for (const [at, delayMs] of [1000, 2000, 4000, 8000].entries()) {
    await Promise.all([once(worker, 'failed'), broker.clock.advance(delayMs)]);
    expect(timesMs[at + 1]! - timesMs[at]!).toBeGreaterThanOrEqual(delayMs);
  }
  await expect
    .poll(() => jobs.deadLetters())
    .toMatchObject([{ error: 'Error: the database is down', topic: 'jobs', offset: 0, deliveryCount: 5 }]);
  expect(timesMs).toHaveLength(5);
});

test('a job that is rejected over HTTP is dead-lettered', async () => {
  const broker = await start();
  const post = (path: string, body?: object) => callOn(broker.httpUrl, 'POST', `/queues/jobs/${path}`, body);
  await broker.produce('jobs', { value: 'job' });
  const { body } = await post('receive?wait=30000');
  expect(body).not.toHaveProperty('warnings');
  await post('acknowledge', { receipts: [body.messages[0].receipt], outcome: 'reject' });
  await expect.poll(() => describeJobs(broker)).toMatchObject({ deadLetterTopic: 'dlq.jobs', deadLetters: 1 });
});

test.each(['send_email', 'émails & co', 'q'.repeat(255)])('the queue %s keeps its dead letters', async (name) => {
  const jobs = (await start()).queue(name, { topics: ['jobs'] });
  await jobs.add('job');
  jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
  await expect.poll(() => jobs.deadLetters()).toHaveLength(1);
});

test('defaults that were turned off stay off for later workers', async () => {
  const broker = await start();
  expect(await warningsOf(broker, { retryDelayMs: 0, deadLetterTopic: '' })).toEqual([]);
  expect(await warningsOf(broker)).toEqual([]);
  expect(await describeJobs(broker)).toMatchObject({ deadLetterTopic: null });
  expect((await cli(broker.port, ['config', 'get', 'group', 'jobs'])).stdout).toMatch(/backoff\.mode\W+off/);
});

test('the next worker creates the default dead-letter topic again if it was deleted', async () => {
  const broker = await start();
  await warningsOf(broker);
  await broker.deleteTopic('dlq.jobs');

  const jobs = broker.queue('jobs');
  await jobs.add('job');
  jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
  await expect.poll(() => jobs.deadLetters()).toHaveLength(1);
});

async function withoutConfigs(broker: EmbeddedBroker, keys: readonly string[]): Promise<void> {
  await warningsOf(broker, { retryDelayMs: 0, deadLetterTopic: '' });
  expect(await cli(broker.port, ['config', 'unset', 'group', 'jobs', ...keys])).toMatchObject({ code: 0 });
}
const FAILURE_KEYS = ['share.release.backoff.mode', 'errors.deadletterqueue.topic.name'];

test('an existing queue gets the defaults', async () => {
  const broker = await start();
  await withoutConfigs(broker, FAILURE_KEYS);
  expect(await warningsOf(broker)).toEqual([]);
  expect(await describeJobs(broker)).toMatchObject({ deadLetterTopic: 'dlq.jobs' });
});

test("a plain share group keeps Kafka's defaults, and its workers say so on every interface", async () => {
  const broker = await start();
  await withoutConfigs(broker, [...FAILURE_KEYS, 'share.auto.offset.reset', 'share.isolation.level']);
  const warnings = await warningsOf(broker);
  expect(warnings).toEqual([expect.stringMatching(/without a delay/), expect.stringMatching(/are discarded/)]);
  expect((await callOn(broker.httpUrl, 'POST', '/queues/jobs/receive')).body).toEqual({ messages: [], warnings });
  expect(await describeJobs(broker)).toMatchObject({ deadLetterTopic: null });
});

test('a queue uses a dead-letter topic that somebody else has created', async () => {
  const broker = await start();
  await broker.createTopic('dlq.jobs');
  const jobs = broker.queue('jobs');
  await jobs.add('job');
  jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
  await expect.poll(() => jobs.deadLetters()).toHaveLength(1);
});

test('on brokers without backoff and dead letters, a worker refuses or warns until they are turned off', async () => {
  const { alterConfigs } = configs;
  const shareVersion = { feature: 'share.version', min: 0, max: 1, level: 1 };
  const spies = [
    vi.spyOn(features, 'listFeatures').mockResolvedValue({ features: [shareVersion], epoch: 0 }),
    vi.spyOn(configs, 'alterConfigs').mockImplementation(async (...args) => {
      const unknown = args[2].find(({ name }) => name.startsWith('share.release.'));
      if (unknown !== undefined) throw new KafkaError('INVALID_CONFIG', `Unknown group config name: ${unknown.name}`);
      return alterConfigs(...args);
    }),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
  const broker = await start();
  await expect(warningsOf(broker)).rejects.toThrow(/dead letters need .*deadLetterTopic: ''/);
  expect(await warningsOf(broker, { deadLetterTopic: '' })).toEqual([
    expect.stringMatching(/retry delays need Samsa.*retryDelayMs/),
  ]);
  expect(await warningsOf(broker, { retryDelayMs: 0, deadLetterTopic: '' })).toEqual([]);
});
