/** A worker that could not keep failed jobs refuses to start, unless its user accepts their loss. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { type EmbeddedBroker, Reject, startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { callOn } from '../../services/http/support.ts';

async function start(): Promise<EmbeddedBroker> {
  const configs = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
    'http.listeners': 'http://127.0.0.1:0',
  };
  const broker = await startBroker({ topics: { jobs: 1 }, configs });
  onTestFinished(() => broker.close());
  return broker;
}

/** Leaves the user only these operations on the resource. */
async function allowOnly(broker: EmbeddedBroker, resource: string, operations: readonly string[]): Promise<void> {
  const words = ['acl', 'add', ...`--${resource}`.split(' '), '--principal', 'ANONYMOUS'];
  expect(await cli(broker.port, [...words, ...operations.flatMap((each) => ['-o', each])])).toMatchObject({ code: 0 });
}

test.each([
  { resource: 'group jobs', allowed: ['read'], missing: 'DescribeConfigs and AlterConfigs for group jobs' },
  { resource: 'topic dlq.jobs', allowed: ['describe'], missing: 'Create for topic dlq.jobs' },
  { resource: 'topic dlq.jobs', allowed: ['read'], missing: 'DescribeConfigs for topic dlq.jobs', exists: true },
  {
    resource: 'topic dlq.jobs',
    allowed: ['write', 'describe-configs'],
    missing: 'AlterConfigs for topic dlq.jobs',
    exists: true,
  },
])('a worker refuses to start without $missing, on every interface', async ({ resource, allowed, missing, exists }) => {
  const broker = await start();
  if (exists) await broker.createTopic('dlq.jobs');
  await allowOnly(broker, resource, allowed);
  await allowOnly(broker, 'cluster', ['describe']);
  const refusal = new RegExp(`${missing}.*deadLetterTopic: ''`);

  await expect(
    broker
      .queue('jobs')
      .process(() => {})
      .ready(),
  ).rejects.toThrow(refusal);
  const received = await callOn(broker.httpUrl, 'POST', '/queues/jobs/receive');
  expect(received).toMatchObject({ status: 403, body: { detail: expect.stringMatching(refusal) } });
  const [frame] = await once(new WebSocket(`${broker.httpUrl!.replace('http', 'ws')}/queues/jobs/ws`), 'message');
  expect(frame.data).toMatch(refusal);
});

test("a worker with only Read starts with deadLetterTopic: '', and does not skip earlier jobs", async () => {
  const broker = await start();
  await allowOnly(broker, 'group jobs', ['read']);
  const jobs = broker.queue('jobs', { deadLetterTopic: '' });
  await jobs.add('early');
  const [message] = await once(
    jobs.process(() => {}).on('warning', () => {}),
    'completed',
  );
  expect(message.json()).toBe('early');
});

test('a worker with only Read serves a queue whose settings somebody else has applied', async () => {
  const broker = await start();
  expect(await callOn(broker.httpUrl, 'POST', '/queues/jobs/settings', {})).toMatchObject({ status: 204 });
  await allowOnly(broker, 'topic dlq.jobs', ['read']);
  await allowOnly(broker, 'group jobs', ['read']);
  const jobs = broker.queue('jobs');
  await jobs.add('early');
  const worker = jobs.process(() => Promise.reject(new Reject()));
  worker.on('failed', () => {}).on('warning', () => {});
  expect(await broker.waitForRecords('dlq.jobs', 1)).toMatchObject([{ value: Buffer.from('"early"') }]);
});

test('the broker schedules no retry for a worker that may not write to the retry topic', async () => {
  const broker = await start();
  await allowOnly(broker, 'topic samsa.retry.jobs', ['create', 'read']);
  const jobs = broker.queue('jobs', { retryDelayMs: 1 });
  const worker = jobs.process(({ deliveryCount }) => (deliveryCount === 1 ? Promise.reject(new Error()) : undefined));
  const events = [
    once(worker, 'warning'),
    once(
      worker.on('failed', () => {}),
      'completed',
    ),
  ];
  await jobs.add('job');

  const [warning] = await events[0]!;
  expect(warning).toMatchObject({ error: 'TOPIC_AUTHORIZATION_FAILED', message: expect.stringContaining('a retry') });
  await events[1];
  expect(await broker.records('samsa.retry.jobs')).toEqual([]);
});
