/** Tasks that cannot work as requested. Each test checks that Samsa names the cause, and then follows its advice. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { restore } from '../../src/admin/backup/restore.ts';
import { MirrorPartitionWriter } from '../../src/admin/mirror/partition-writer.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { queue } from '../../src/client/queue/index.ts';
import { NodeFileSystem } from '../../src/common/platform/files/node-file-system.ts';
import { DirectoryStore } from '../../src/common/storage/directory-store.ts';
import { type EmbeddedBroker, startCluster } from '../../src/index.ts';
import { startNode, temporaryDirectory } from '../admin/backup/support.ts';
import { callOn } from '../services/http/support.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { cli } from './commands/support.ts';

const HOUR_MS = 3_600_000;
const failure = (text: RegExp) => ({ code: 1, stderr: expect.stringMatching(text) });

async function backupOfOrders(): Promise<string> {
  const { broker, json } = await startNode();
  const directory = temporaryDirectory();
  await broker.produce('orders', [{ value: 'a' }, { value: 'b' }]);
  await json('backup', '--to', directory);
  return directory;
}

test('super.users without an authorizer warns that ACLs are off', () => {
  const set = ['super.users=User:admin'];
  const [warning = ''] = loadBrokerConfig({ set }).warnings;
  expect(warning).toMatch(/ACLs are off.*super\.users/);
  const { config, warnings } = loadBrokerConfig({ set: [...set, /\S+=\S+\w/.exec(warning)![0]] });
  expect(warnings.join()).not.toContain('ACLs are off');
  expect(config.original('authorizer.class.name')).toBe('org.apache.kafka.metadata.authorizer.StandardAuthorizer');
});

test('commands do not reach another cluster that has the advertised address', async () => {
  const other = await startNode({ topics: { orders: 1 } });
  await other.json('group', 'reset', 'billing', '--topic', 'orders', '--to', '0');
  const { port } = await startTestBroker({ 'advertised.listeners': `PLAINTEXT://${other.broker.bootstrapServers}` });
  await cli(port, ['topic', 'create', 'orders']);
  for (const line of ['group delete billing', 'consume orders -e', 'produce orders']) {
    expect(await cli(port, line.split(' '), { stdin: 'a\n' }), line).toMatchObject(
      failure(/^samsa: INCONSISTENT_CLUSTER_ID: .*advertises .* belongs to another cluster/),
    );
  }
  expect(await other.json('group', 'list')).toMatchObject([{ group: 'billing' }]);
});

test('a mirror topic refuses the changes that belong in its source', async () => {
  const source = await startNode({ topics: { orders: 1 } });
  const { run, json } = await startNode();
  await json('mirror', 'start', 'old', '--from', source.broker.bootstrapServers);
  await expect.poll(() => json('topic', 'list')).toMatchObject([{ topic: 'orders' }]);
  for (const line of [
    'topic alter orders -c retention.ms=1d',
    'config set topic orders retention.ms=1d',
    'topic alter orders -p 2',
  ]) {
    expect(await run(...line.split(' ')), line).toMatchObject(failure(/in the source.*samsa mirror promote old/));
  }
  await json('topic', 'alter', 'orders', '-c', 'min.insync.replicas=1');
  await source.json('topic', 'alter', 'orders', '-c', 'retention.ms=1d');
  await json('mirror', 'promote', 'old', '--idle', '0');
  expect(await json('topic', 'describe', 'orders')).toMatchObject([{ configs: { 'retention.ms': '86400000' } }]);
  await json('topic', 'alter', 'orders', '-c', 'retention.ms=2d', '-p', '2');
});

test('consume -e names an interrupted restore', async () => {
  const directory = await backupOfOrders();
  const { run, json } = await startNode();
  using _interruption = vi.spyOn(MirrorPartitionWriter.prototype, 'skipTo').mockRejectedValueOnce(new Error('killed'));
  expect(await run('restore', '--from', directory)).toMatchObject({ code: 1 });
  for (const more of [[], ['-G', 'billing']]) {
    expect(await run('consume', 'orders', '-e', ...more)).toMatchObject(failure(/interrupted.*same samsa restore/));
  }
  await json('restore', '--from', directory);
  expect(await run('consume', 'orders', '-e')).toEqual({ code: 0, stdout: 'a\nb\n', stderr: '' });
});

test("a backup into a broker's log directory is refused", async () => {
  const parent = temporaryDirectory();
  const dataDir = join(parent, 'data');
  const { run, json } = await startNode({ storage: { directory: dataDir }, topics: { orders: 1 } });
  for (const to of [dataDir, join(dataDir, 'backups', 'daily')]) {
    expect((await run('backup', '--to', to)).stderr).toContain('is a log directory');
  }
  expect(readdirSync(dataDir)).not.toContain('backups');
  await json('backup', '--to', join(parent, 'data-backups'));
});

test('a restore replaces the empty topics of an init file, and keeps their replication factor', async () => {
  const directory = await backupOfOrders();
  await using cluster = await startCluster({
    brokers: 2,
    init: { topics: [{ name: 'orders', partitions: 3, replicationFactor: 2 }] },
  });
  const run = (...more: string[]) => cli(0, ['restore', '--from', directory, '-b', cluster.bootstrapServers, ...more]);
  expect(await run('--dry-run')).toMatchObject({ code: 0 });
  expect((await cluster.getTopicMetadata('orders')).partitions).toHaveLength(3);
  expect(await run()).toMatchObject({ code: 0, stderr: expect.stringMatching(/replaces.*orders/) });
  await cluster.produce('orders', [{ value: 'c' }]);
  expect((await cluster.records('orders')).map(({ value }) => String(value))).toEqual(['a', 'b', 'c']);
  expect((await cluster.getTopicMetadata('orders')).partitions[0]!.replicaNodes).toHaveLength(2);
});

test('a restore keeps an empty topic that has a delayed message', async () => {
  const directory = await backupOfOrders();
  const { broker, run } = await startNode({ topics: { orders: 1 } });
  await broker.produce('orders', [{ value: 'later', delayMs: HOUR_MS }]);
  expect(await run('restore', '--from', directory)).toMatchObject(failure(/never overwrites/));
});

test('a restore keeps a topic whose only record is acknowledged, but not yet replicated', async () => {
  const directory = await backupOfOrders();
  await using cluster = await startCluster({
    init: { topics: [{ name: 'orders', replicationFactor: 3, configs: { 'min.insync.replicas': 3 } }] },
  });
  await cluster.stop(3);
  await cluster.produce('orders', [{ value: 'first' }], { acks: 1 });
  const result = await cli(0, ['restore', '--from', directory, '-b', cluster.brokers[0]!.address]);
  expect(result).toMatchObject(failure(/never overwrites/));
});

test('a restore keeps a topic that gets its first record while the backup is being verified', async () => {
  const directory = await backupOfOrders();
  const { broker, cluster, read } = await startNode({ topics: { orders: 1 } });
  const store = new DirectoryStore(new NodeFileSystem(), directory, directory);
  let produced: Promise<unknown> | undefined;
  const onProgress = () => {
    produced ??= broker.produce('orders', [{ value: 'first' }]);
  };
  await expect(restore(cluster, store, { signal: new AbortController().signal, onProgress })).rejects.toThrow(
    'orders has been used',
  );
  await produced;
  await broker.produce('orders', [{ value: 'second' }]);
  expect(await read('orders')).toEqual(['0:0:first', '0:1:second']);
});

test("the console's advice on a cluster has commands for those who ran npx", async () => {
  vi.stubEnv('npm_command', 'exec');
  onTestFinished(() => void vi.unstubAllEnvs());
  await using cluster = await startCluster({
    configs: { 'http.listeners': 'http://127.0.0.1:0' },
    init: { topics: [{ name: 'orders', replicationFactor: 1 }] },
  });
  const { findings } = (await callOn(cluster.brokers[0]!.httpUrl, 'GET', '/cluster')).body;
  expect(JSON.stringify(findings)).toContain('npx samsa-kafka topic alter');
});

test('a healthy queue worker has no errors in samsa clients', async () => {
  const { broker, json } = await startNode({ topics: { jobs: 1 } });
  await using jobs = queue('jobs', { brokers: broker.addresses, clientId: 'worker', deadLetterTopic: 'dlq.jobs' });
  await Promise.all([
    once(
      jobs.process(() => {}),
      'completed',
    ),
    jobs.add(1),
  ]);
  expect(await json('clients')).toContainEqual(expect.objectContaining({ clientId: 'worker', errors: [] }));
});

test.each<[string, string[], (broker: EmbeddedBroker) => Promise<unknown>]>([
  ['its topic with the CLI', ['new'], (broker) => cli(broker.port, ['topic', 'delete', 'jobs', '--yes'])],
  ['its topic over HTTP', ['new'], (broker) => callOn(broker.httpUrl, 'DELETE', '/topics/jobs')],
  ['its topic in a test', ['new'], (broker) => broker.deleteTopic('jobs')],
  ['another topic', ['new', 'old'], (broker) => broker.deleteTopic('other')],
])('after deleting %s, a queue with a pending retry runs %j', async (_, expected, remove) => {
  const { broker } = await startNode({ topics: { other: 1 }, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  const old = broker.queue<string>('jobs', { retryDelayMs: HOUR_MS });
  await Promise.all([
    once(
      old.process(() => Promise.reject(new Error('no'))),
      'failed',
    ),
    old.add('old'),
  ]);
  await old.close();
  await remove(broker);
  const jobs = broker.queue<string>('jobs');
  const ran = new Set<string>();
  await Promise.all([
    once(
      jobs.process((job) => void ran.add(job.json())),
      'completed',
    ),
    jobs.add('new'),
  ]);
  await broker.clock.advance(2 * HOUR_MS);
  await broker.waitForQueue('jobs');
  expect([...ran]).toEqual(expected);
});
