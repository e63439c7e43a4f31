/** The records in a queue's auxiliary topics are untrusted input. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { clientConfig } from '../../../src/client/client-config.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { resolvedRecord, unresolved } from '../../../src/client/share/dead-letter-log.ts';
import * as offsets from '../../../src/client/share/share-offsets.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { expandingBatch } from '../../fuzz/corpus/sources.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

function connect(port: number): Cluster {
  const cluster = new Cluster(
    clientConfig(new Map([['bootstrap.servers', `127.0.0.1:${port}`]]), () => ''),
    { clock: new SystemClock(), random: systemRandom },
  );
  onTestFinished(() => cluster.close());
  return cluster;
}

test('listing dead letters fails clearly if the topic of resolved letters expands to too many bytes', async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  await jobs.process(() => {}).ready();
  await broker.createTopic('dlq.jobs.resolved');
  const records = expandingBatch({ key: Buffer.alloc(1_000_000), value: null });
  const topicData = [{ name: 'dlq.jobs.resolved', partitionData: [{ index: 0, records }] }];
  for (let i = 0; i < 5; i++) await broker.client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  await expect(jobs.deadLetters()).rejects.toThrow(/dlq.jobs.resolved has more than 64 MiB .* delete that topic/);
});

test("a queue's state of resolved letters is not parsed if it is too large", async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  await jobs.process(() => {}).ready();
  await broker.createTopic('dlq.jobs.resolved');
  for (const letter of 'AB') {
    const key = JSON.stringify({ queue: 'jobs', topicId: letter.repeat(22), partition: 0 });
    await broker.produce('dlq.jobs.resolved', { key, value: JSON.stringify(Array(100_000).fill([0, 0])) });
  }
  await expect(jobs.deadLetters()).rejects.toThrow(/dlq.jobs.resolved has more than 1 MiB .* delete that topic/);
});

test('inverted and repeated ranges of resolved letters do not repeat letters', async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  await jobs.process(() => {}).ready();
  await broker.createTopic('dlq.jobs.resolved');
  const { topicId } = await broker.getTopicMetadata('dlq.jobs');
  const key = JSON.stringify({ queue: 'jobs', topicId, partition: 0 });
  await broker.produce('dlq.jobs.resolved', { key, value: '[[1,0],[1,0],[2,3]]' });
  const cluster = connect(broker.port);
  const log = {
    queue: 'jobs',
    topic: 'dlq.jobs',
    topicId,
    bounds: [[0, 4] as const],
    isReadCommitted: false,
    startsAtEarliest: true,
  };
  expect(await unresolved(cluster, log)).toEqual([
    [
      [0, 2],
      [3, 4],
    ],
  ]);
});

test('the state of resolved letters cannot grow until it is unreadable, but can always shrink', () => {
  const ranges = Array.from({ length: 20_000 }, (_, at) => [2 * at, 2 * at + 1] as const);
  const write = (before: typeof ranges, after: typeof ranges) => () =>
    resolvedRecord({ queue: 'jobs' } as never, [before], 0, after, [0, 0]);
  expect(write(ranges.slice(1), ranges)).toThrow(/too many gaps/);
  expect(write(ranges, ranges.slice(1))).not.toThrow();
});

test('a dead letter without a copy is not retried from a topic that was recreated', async () => {
  const broker = await startBroker({ topics: { jobs: 1 } });
  onTestFinished(() => broker.close());
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  const timestamp = broker.clock.now() - 1000;
  await jobs.add('unrelated');
  const worker = jobs.process(() => {});
  await broker.waitForQueue('jobs', POLL_TIMEOUT_MS);
  await worker.close();
  const origin = { group: 'jobs', topic: 'jobs', partition: '0', offset: '0' };
  const headers = Object.entries(origin).map(([key, value]) => ({ key: `__dlq.errors.${key}`, value }));
  await broker.produce('dlq.jobs', { headers, timestamp });
  await expect(jobs.retryDeadLetters('all')).rejects.toThrow(/has no copy of its message.* 0 retried/);
});

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

/** Starts a broker with ACLs, on which an administrator has moved the queue `jobs` past a record in `secret`. */
async function startWithSecret() {
  const broker = await startBroker({ topics: { secret: 1 }, configs: AUTHORIZER });
  onTestFinished(() => broker.close());
  await broker.produce('secret', { value: 'approved', headers: { token: 'classified' }, timestamp: 1_700_000_000_000 });
  await broker.createTopic('dlq.jobs', { configs: { 'errors.deadletterqueue.group.enable': true } });
  const configs = ['errors.deadletterqueue.topic.name=dlq.jobs', 'share.isolation.level=read_committed'];
  expect(await cli(broker.port, ['config', 'set', 'group', 'jobs', ...configs])).toMatchObject({ code: 0 });
  const cluster = connect(broker.port);
  const moveTo = (topic: string, offset: number) =>
    offsets.alterShareOffsets(cluster, 'jobs', [{ topic, partition: 0, offset }]);
  const forge = (topic: string, value: string | null) => {
    const origin = { group: 'jobs', topic, partition: '0', offset: '0' };
    const headers = Object.entries(origin).map(([key, value]) => ({ key: `__dlq.errors.${key}`, value }));
    return broker.produce('dlq.jobs', { headers, value });
  };
  await moveTo('secret', 1);
  return { broker, jobs: broker.queue('jobs'), moveTo, forge };
}

test("with ACLs, a forged dead letter cannot make an administrator copy a record, whatever the queue's offset", async () => {
  const { jobs, forge } = await startWithSecret();
  await forge('secret', null);
  await expect(jobs.retryDeadLetters('all')).rejects.toThrow(/has no copy of its message.* ACLs.* 0 retried/);
});

test.each([0, 1])('with ACLs, guessing a value reveals nothing if the queue is at offset %i', async (offset) => {
  const { broker, jobs, moveTo, forge } = await startWithSecret();
  await moveTo('secret', offset);
  for (const guess of ['approved', 'declined']) await forge('secret', guess);
  expect(await jobs.retryDeadLetters('all')).toBe(2);
  const retries = await broker.records('samsa.retry.jobs');
  expect(retries.map(({ value }) => `${value}`)).toEqual(['approved', 'declined']);
  expect(retries.flatMap(({ headers }) => Object.values(headers)).join()).not.toMatch(/classified|1700000000000/);
});

test("with ACLs, a dead letter without a copy is still restored from the queue's own retry topic", async () => {
  const { broker, jobs, moveTo, forge } = await startWithSecret();
  await broker.createTopic('samsa.retry.jobs');
  await broker.produce('samsa.retry.jobs', { value: 'large', timestamp: 1_700_000_000_000 });
  await moveTo('samsa.retry.jobs', 1);
  await forge('samsa.retry.jobs', null);
  expect(await jobs.retryDeadLetters('all')).toBe(1);
  expect((await broker.records('samsa.retry.jobs')).map(({ value }) => `${value}`)).toEqual(['large', 'large']);
});

test("dead letters from many partitions do not each cost a description of all the queue's partitions", async () => {
  const broker = await startBroker({ topics: { jobs: 8 } });
  onTestFinished(() => broker.close());
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  await jobs.add('first');
  const worker = jobs.process(() => {});
  await broker.waitForQueue('jobs', POLL_TIMEOUT_MS);
  await worker.close();
  for (let partition = 0; partition < 8; partition++) {
    const origin = { group: 'jobs', topic: 'jobs', partition: `${partition}`, offset: '0' };
    const headers = Object.entries(origin).map(([key, value]) => ({ key: `__dlq.errors.${key}`, value }));
    await broker.produce('dlq.jobs', { headers });
  }
  const shareOffsets = vi.spyOn(offsets, 'shareOffsets');
  onTestFinished(() => shareOffsets.mockRestore());
  expect(await jobs.deadLetters()).toHaveLength(8);
  const described = (await Promise.all(shareOffsets.mock.results.map(({ value }) => value))).flat();
  expect(described.length).toBeGreaterThan(0);
  expect(described.length).toBeLessThanOrEqual(3 * 8);
});
