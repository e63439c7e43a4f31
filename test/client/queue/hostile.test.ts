/** The records in a queue's auxiliary topics are untrusted input. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { resolvedRecord, unresolved } from '../../../src/client/share/dead-letter-log.ts';
import * as offsets from '../../../src/client/share/share-offsets.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { Reject, startBroker } from '../../../src/index.ts';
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
  await expect(jobs.retryDeadLetters('all')).rejects.toThrow(/has no copy of its record.* 0 retried/);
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
  const forge = (topic: string, value: string | Buffer | null) => {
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
  const retry = jobs.retryDeadLetters('all');
  await expect(retry).rejects.toThrow(/has no copy of its record.* ACLs.* 0 retried/);
  await expect(retry).rejects.toThrow(/copy\.record\.enable.*max\.message\.bytes.* secret-0 .*forged/);
});

test('the retry topic takes a large job once a refusal has advised adding it there', async () => {
  const { broker, jobs, forge } = await startWithSecret();
  await forge('secret', null);
  await expect(jobs.retryDeadLetters('all')).rejects.toThrow('add that record to samsa.retry.jobs');
  await broker.produce('samsa.retry.jobs', { value: 'a'.repeat(1_500_000) });
  expect(await broker.records('samsa.retry.jobs')).toHaveLength(1);
});

test.each([0, 1])('with ACLs, guessing a value reveals nothing if the queue is at offset %i', async (offset) => {
  const { broker, jobs, moveTo, forge } = await startWithSecret();
  await moveTo('secret', offset);
  for (const guess of ['approved', 'declined']) await forge('secret', guess);
  // The list shows what the retry delivers, and the retry reports what is missing.
  expect(JSON.stringify(await jobs.deadLetters())).not.toMatch(/token|1700000000000/);
  await expect(jobs.retryDeadLetters('all')).rejects.toThrow(
    /^dead letter 0:0 \(and 1 more\) was retried without the original's headers and timestamp.*; 2 retried$/,
  );
  expect(await jobs.retryDeadLetters('all')).toBe(0);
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

test.each([
  ['its error does not fit', {}, 1_048_000],
  ['its topic allows larger messages', { 'max.message.bytes': 1_500_200 }, 1_500_000],
])('with ACLs, a job is retried with its headers and timestamp if %s', async (_, configs, bytes) => {
  const broker = await startBroker({ configs: AUTHORIZER });
  onTestFinished(() => broker.close());
  await broker.createTopic('jobs', { numPartitions: 1, configs });
  const timestamp = Date.now() - 60_000;
  await broker.produce('jobs', { value: 'a'.repeat(bytes), headers: { tenant: 'acme' }, timestamp });
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  const worker = jobs.process(() => Promise.reject(new Reject('e'.repeat(900)))).on('failed', () => {});
  await broker.waitForQueue('jobs', POLL_TIMEOUT_MS);
  await broker.waitForRecords('dlq.jobs', 1, POLL_TIMEOUT_MS);
  await worker.close();
  await jobs.retryDeadLetters('0:0');
  const [retry] = await broker.waitForRecords('samsa.retry.jobs', 1, POLL_TIMEOUT_MS);
  expect([retry!.value!.length, `${retry!.headers.tenant}`]).toEqual([bytes, 'acme']);
  expect(Object.values(retry!.headers).map(String)).toContain(String(timestamp));
});

test('the CLI shows the topic that a dead letter names, and does not corrupt binary data', async () => {
  const { broker, forge } = await startWithSecret();
  await forge('secret', Buffer.of(0xff));
  const list = async (...flags: string[]) =>
    (await cli(broker.port, ['queue', 'dead-letters', 'jobs', ...flags])).stdout;
  expect(await list()).toMatch(/\n0:0 .* secret /);
  expect(JSON.parse(await list('--json'))).toMatchObject([{ topic: 'secret', value: { base64: '/w==' } }]);
});

test('the CLI cuts a forged topic to the length of a topic name', async () => {
  const { broker, forge } = await startWithSecret();
  await forge('x'.repeat(10_000), 'value');
  const { stdout } = await cli(broker.port, ['queue', 'dead-letters', 'jobs']);
  expect(/x{2,}/.exec(stdout)?.[0].length).toBe(249);
});

test('the CLI marks a value that it has cut', async () => {
  const { broker, forge } = await startWithSecret();
  await forge('jobs', 'x'.repeat(100));
  const { stdout } = await cli(broker.port, ['queue', 'dead-letters', 'jobs']);
  expect(stdout).toMatch(/ x{60}… /);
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
