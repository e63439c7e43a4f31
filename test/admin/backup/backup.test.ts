import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AclPermission } from '../../../protocol/acls.ts';
import { Archive, backupTimeMs } from '../../../src/admin/backup/archive.ts';
import { takeBackup } from '../../../src/admin/backup/backup.ts';
import { restore } from '../../../src/admin/backup/restore.ts';
import { readAcls } from '../../../src/admin/copy/acls.ts';
import { readGroupOffsets, writeGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import * as coordinatorKeys from '../../../src/broker/coordinator/share/coordinator-key.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { DirectoryStore } from '../../../src/common/storage/directory-store.ts';
import { fakeS3, listen, type Serve } from '../../broker/tier/fake-s3.ts';
import { authority } from '../../support/certificates.ts';
import { eventually } from '../../support/eventually.ts';
import { addSchemas, readSchemas } from '../../support/schemas.ts';
import { filesIn, startNode, temporaryDirectory } from './support.ts';

const BACKUPS = 's3://my-bucket/backups/prod';
const SECURED = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'http.listeners': 'http://127.0.0.1:0',
};
const SCHEMA = {
  key: '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}',
  value: '{"subject":"orders-value","version":1,"id":41,"schema":"\\"int\\"","deleted":false}',
};
const place = { topic: 'orders', partition: 0, metadata: '' };

/** Starts a server and points the commands at it. Returns its URL. */
async function useS3(serve: Serve): Promise<string> {
  const s3 = await listen(serve);
  onTestFinished(() => {
    s3.close();
    vi.unstubAllEnvs();
  });
  const env = { AWS_ENDPOINT_URL_S3: s3.url, AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key', AWS_REGION: 'x-1' };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  return s3.url;
}

test("the AWS console's empty folder objects do not count as foreign data, but any other object does", async () => {
  const url = await useS3(fakeS3());
  for (const key of ['new/', 'new/inner/', 'used/', 'used/empty-file']) {
    await fetch(`${url}/bucket/${key}`, { method: 'PUT' });
  }
  const node = await startNode();
  await node.broker.produce('orders', { value: 'a' });
  await node.json('backup', '--to', 's3://bucket/new');
  await node.json('backup', 'verify', 's3://bucket/new');
  expect((await node.run('backup', '--to', 's3://bucket/used')).stderr).toContain('already contains empty-file');
});

test("a backup continues after the SDK's own retries have ended, and warns once", async () => {
  const s3 = fakeS3();
  let uploads = 0;
  await useS3((request, response) =>
    request.method === 'PUT' && ++uploads <= 2 ? response.writeHead(503).end() : s3(request, response),
  );
  vi.stubEnv('AWS_MAX_ATTEMPTS', '1');
  const node = await startNode();
  await node.broker.produce('orders', { value: 'a' });
  const { code, stderr } = await node.run('backup', '--to', 's3://bucket/prod');
  expect([code, stderr.match(/status 503.* Retrying for up to 2 minutes/g)?.length]).toEqual([0, 1]);
  await node.json('backup', 'verify', 's3://bucket/prod');
});

test('after all disks are lost, a restore from S3 recovers records, groups, queues, ACLs and schemas', async () => {
  await useS3(fakeS3());
  const values = { [BACKUPS]: 's3://bucket/prod' };
  const old = await startNode({ configs: SECURED });
  await old.json('topic', 'create', 'orders', '-p', '2', '-c', 'retention.ms=999999999');
  await old.broker.produce(
    'orders',
    ['a', 'b', 'c'].map((value) => ({ value, partition: 0 })),
  );
  await old.json('backup', '--to', 's3://bucket/prod');
  await old.broker.transaction((tx) =>
    tx.send(
      'orders',
      [0, 1].map((partition) => ({ value: 'd', partition })),
    ),
  );
  const offsets = [
    { ...place, group: 'billing', offset: 2, isShareGroup: false },
    { ...place, group: 'emails', offset: 1, isShareGroup: true },
  ];
  await writeGroupOffsets(old.cluster, offsets);
  await old.run('config', 'set', 'group', 'emails', 'share.delivery.count.limit=3');
  await old.run('acl', 'add', '--topic', 'orders', '--principal', 'alice', '-o', 'read');
  await old.run('user', 'quota', '-u', 'alice', 'producer_byte_rate=1000');
  await addSchemas(old.cluster, [SCHEMA]);
  await old.broker.transaction(async (tx) => {
    await tx.send('orders', { value: 'open', partition: 1 });
    await old.runbook('Backup and restore', values);
  });
  expect((await old.run('cluster')).stdout).toMatch(/the last backup is .* old/);
  expect(await (await fetch(`${old.broker.httpUrl}/metrics`)).text()).toMatch(/^samsa_backup_age_seconds/m);
  await old.close();

  const fresh = await startNode({ configs: SECURED });
  await fresh.runbook('All disks are lost', values);
  await fresh.broker.produce('orders', { value: 'new', partition: 1 });
  expect(await fresh.read('orders')).toEqual(['0:0:a', '0:1:b', '0:2:c', '0:3:d', '1:0:d', '1:3:new']);
  expect(
    (await fresh.run('consume', 'orders', '-o', 'earliest', '-e', '--isolation', 'read_uncommitted')).stdout,
  ).not.toContain('open');
  expect(await readGroupOffsets(fresh.cluster, new Set(['orders']))).toEqual(expect.arrayContaining(offsets));
  expect(await readAcls(fresh.cluster)).toMatchObject([{ resourceName: 'orders', principal: 'User:alice' }]);
  expect(await readSchemas(fresh.cluster)).toEqual([SCHEMA]);
  expect((await fresh.run('config', 'get', 'group', 'emails')).stdout).toContain('share.delivery.count.limit');
  expect((await fresh.run('user', 'quota')).stdout).toContain('1000');
  expect((await fresh.json('topic', 'describe', 'orders'))[0].configs).toEqual({ 'retention.ms': '999999999' });
  expect((await fresh.run('restore', '--from', 's3://bucket/prod')).stderr).toContain('never overwrites a topic');
});

test('a restore asks to create only the users that the cluster lacks', async () => {
  const { run, json } = await startNode({ topics: { orders: 1 } });
  const directory = temporaryDirectory();
  for (const name of ['admin', 'alice']) await run('user', 'add', name, '--password', 'secret');
  await json('backup', '--to', directory);
  const plan = () => run('restore', '--from', directory, '--rename', 'orders=copy', '--dry-run');
  expect(await plan()).toMatchObject({ code: 0, stderr: expect.not.stringContaining('samsa user add') });
  await run('user', 'remove', 'alice');
  expect((await plan()).stderr).toContain('use samsa user add to create these users: alice\n');
});

test('a point-in-time restore can stop partway through a batch, and restores group offsets as they were at that time', async () => {
  const { broker, cluster, read, runbook, json } = await startNode({ topics: { orders: 1 } });
  const values = { [BACKUPS]: pathToFileURL(temporaryDirectory()).href };
  const commit = (group: string, offset: number) =>
    writeGroupOffsets(cluster, [{ ...place, group, offset, isShareGroup: false }]);
  const atMs = broker.clock.now() + 3_600_000;
  await broker.produce(
    'orders',
    [-1, 0, 1, 2].map((ms) => ({ value: `v${ms}`, timestamp: atMs + ms - 1_800_000 })),
  );
  await commit('billing', 1);
  await commit('ahead', 4);
  await broker.clock.advance(3_600_000);
  await commit('billing', 4);
  await commit('later', 4);
  await runbook('Bad records were written', {
    ...values,
    '2026-12-26T09:00Z': new Date(atMs - 1_800_000).toISOString(),
  });
  expect(await read('orders-restored')).toEqual(['0:0:v-1', '0:1:v0']);
  const restored = await readGroupOffsets(cluster, new Set(['orders-restored']));
  expect(restored.map(({ group, offset }) => `${group}=${offset}`).sort()).toEqual(['ahead=2', 'billing=1']);

  await json('topic', 'delete', 'orders', '--yes');
  await runbook('A topic was deleted by mistake', values);
  expect(await read('orders')).toHaveLength(4);
});

test('a restore to a time at which a backup was reading its offsets is exact, or warns', async () => {
  const { broker, cluster, read } = await startNode({ topics: { orders: 2 } });
  const store = new DirectoryStore(new NodeFileSystem(), temporaryDirectory(), 'store');
  const startMs = broker.clock.now() - 60_000;
  const { signal } = new AbortController();
  const write = (partition: number, ms: number) =>
    broker.produce('orders', [{ partition, value: `v${ms}`, timestamp: startMs + ms }]);
  const restoreAs = (name: string) =>
    restore(cluster, store, { signal, topics: ['orders'], atMs: startMs + 50, renames: new Map([['orders', name]]) });
  // The first backup takes from 0 to 100 ms to read its offsets: partition 0 early, and partition 1 late.
  await write(0, -10);
  await write(1, 70);
  const now = vi.spyOn(cluster.ports.clock, 'now');
  now.mockReturnValueOnce(startMs).mockReturnValue(startMs + 100);
  await takeBackup(cluster, store, { signal });
  now.mockRestore();
  await write(0, 40);
  await write(0, 60);
  expect((await restoreAs('early')).warnings.join()).toContain('may lack the last records');
  await takeBackup(cluster, store, { signal });
  expect((await restoreAs('exact')).warnings).toEqual([]);
  expect(await read('exact')).toEqual(['0:0:v-10', '0:1:v40']);
});

test('verify, restore and prune report a damaged or missing backup object without modifying anything', async () => {
  const { broker, run, json } = await startNode({ topics: { orders: 1 } });
  const directory = temporaryDirectory();
  for (const value of ['a', 'b']) {
    await broker.produce('orders', { value });
    await json('backup', '--to', directory);
  }
  const restoring = ['restore', '--from', directory, '--rename', 'orders=copy'];
  const keys = [...filesIn(directory, '.log'), filesIn(directory, 'Z.json.gz')[1]!, 'index.json.gz'];
  expect(keys).toHaveLength(4);
  for (const key of keys) {
    const path = join(directory, key);
    const intact = readFileSync(path);
    // In a segment file, corrupt byte 7: it is part of the base offset, which is not covered by any CRC.
    const flipped = intact.map((byte, at) => (at === (key.endsWith('.log') ? 7 : 20) ? byte ^ 4 : byte));
    for (const damage of [() => writeFileSync(path, flipped), () => rmSync(path)]) {
      damage();
      for (const args of [['backup', 'verify', directory], restoring, ['backup', 'prune', directory, '--keep', '1']]) {
        expect(await run(...args)).toMatchObject({ code: 1, stderr: expect.stringContaining(key) });
      }
      expect(await broker.topics()).toEqual(['orders']);
    }
    writeFileSync(path, intact);
  }
  await json('backup', '--to', directory, '--full');
  expect(await json('backup', 'prune', directory, '--keep', '1')).toMatchObject({ deletedSegments: 2 });
  expect(filesIn(directory, '.log')).toHaveLength(1);
  expect((await json(...restoring)).topics[0].partitions).toEqual([{ partition: 0, start: 0, end: 2 }]);
  expect((await run('backup', '--to', join(directory, 'segments'))).stderr).toContain('is not a backup archive');
});

test('an interrupted backup and an interrupted restore resume where they stopped', async () => {
  const { broker, cluster, read } = await startNode({ topics: { orders: 8 } });
  await broker.produce(
    'orders',
    Array.from({ length: 8 }, (_, partition) => ({ value: 'a', partition })),
  );
  const store = new DirectoryStore(new NodeFileSystem(), temporaryDirectory(), 'store');
  /**
   * Aborts the operation when the fifth partition reports progress. By then, at least one partition has been copied
   * completely.
   */
  const interrupted = (wanted: string) => {
    const stop = new AbortController();
    let calls = 0;
    return {
      signal: stop.signal,
      onProgress: ({ label }: { label: string }) => label === wanted && ++calls === 6 && stop.abort(),
    };
  };
  const { signal } = new AbortController();
  await expect(takeBackup(cluster, store, interrupted('copying'))).rejects.toThrow('aborted');
  await expect(restore(cluster, store, { signal })).rejects.toThrow('no complete backup');
  const { copiedBytes, totalBytes } = await takeBackup(cluster, store, { signal });
  expect(copiedBytes).toBeLessThan(totalBytes!);

  const renames = new Map([['orders', 'copy']]);
  await expect(restore(cluster, store, { ...interrupted('restoring'), renames })).rejects.toThrow('aborted');
  await expect(broker.produce('copy', { value: 'early' })).rejects.toThrow();
  await expect(restore(cluster, store, { signal, renames, atMs: 1 })).rejects.toThrow('is an unfinished restore');
  await restore(cluster, store, { signal, renames });
  expect(await read('copy')).toEqual(await read('orders'));
});

test('a deleted topic can be restored using only its tiered storage bucket', async () => {
  const bucket = temporaryDirectory();
  const url = pathToFileURL(bucket).href;
  const configs = { 'samsa.remote.storage': url, 'rlmm.config.remote.log.metadata.topic.num.partitions': 1 };
  const { broker, json, run, read, runbook } = await startNode({
    storage: { directory: temporaryDirectory() },
    configs,
  });
  await broker.createTopic('orders', { numPartitions: 1, configs: { 'internal.segment.bytes': 1024 } });
  const values = [...'abcd'].map((letter) => letter.repeat(600));
  for (const value of values) await broker.produce('orders', { value });
  await eventually(() => expect(filesIn(bucket, '.rsm-manifest')).toHaveLength(3));
  await json('topic', 'delete', 'orders', '--yes');
  const log = filesIn(bucket, '.log')[1]!;
  const manifest = filesIn(bucket, '.rsm-manifest')[1]!;
  for (const key of [log, manifest]) {
    const intact = readFileSync(join(bucket, key));
    rmSync(join(bucket, key));
    expect((await run('restore', '--from', url)).stderr).toContain(key);
    writeFileSync(
      join(bucket, key),
      intact.map((byte, at) => (at === 0 ? byte ^ 1 : byte)),
    );
    expect((await run('backup', 'verify', url)).stderr).toContain(key);
    writeFileSync(join(bucket, key), intact);
  }
  await runbook('Only tiered storage is left', { 's3://my-bucket/cluster-1': url });
  expect(await read('orders')).toEqual(values.slice(0, 3).map((value, offset) => `0:${offset}:${value}`));
});

test('a restore from tiered storage does not restore incomplete transactions when an entire partition is missing from the bucket', async () => {
  const bucket = temporaryDirectory();
  const url = pathToFileURL(bucket).href;
  const configs = { 'samsa.remote.storage': url, 'rlmm.config.remote.log.metadata.topic.num.partitions': 1 };
  const { broker, json, run, read } = await startNode({ storage: { directory: temporaryDirectory() }, configs });
  await broker.createTopic('orders', { numPartitions: 2, configs: { 'internal.segment.bytes': 1024 } });
  await broker.transaction((tx) =>
    tx.send(
      'orders',
      [0, 1].map((partition) => ({ value: 'a', partition })),
    ),
  );
  await eventually(async () => expect(await read('orders')).toHaveLength(2));
  await broker.produce('orders', { value: 'b'.repeat(900), partition: 0 });
  await eventually(() => expect(filesIn(bucket, '.rsm-manifest')).toHaveLength(1));
  const restoring = (name: string) => ['restore', '--from', url, '--rename', `orders=${name}`];
  expect(await run(...restoring('whole'))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--partitions orders=N'),
  });
  expect((await json(...restoring('whole'), '--partitions', 'orders=2')).warnings).toContainEqual(
    expect.stringContaining('orders-1'),
  );
  await json(...restoring('partial'), '--partial-transactions');
  expect([await read('whole'), await read('partial')]).toEqual([[], ['0:0:a']]);
});

test.each([[['--topics', 'orders']], [[]]])(
  'restoring into the original cluster does not bring back ACLs that have since been revoked: %j',
  async (flags) => {
    const { cluster, json } = await startNode({ topics: { orders: 1 }, configs: SECURED });
    const directory = temporaryDirectory();
    const rules = ['--topic', '--group'].map((resource) => [
      resource,
      'orders',
      '--principal',
      'mallory',
      '-o',
      'read',
    ]);
    for (const rule of rules) await json('acl', 'add', ...rule);
    await json('backup', '--to', directory);
    for (const rule of rules) await json('acl', 'remove', ...rule);
    await json('acl', 'add', '--topic', 'orders', '--principal', 'alice', '-o', 'read');
    await json('restore', '--from', directory, '--rename', 'orders=copy', ...flags);
    const granted = (await readAcls(cluster))!.map(({ principal, resourceName }) => `${principal} ${resourceName}`);
    expect(granted.sort()).toEqual(['User:alice copy', 'User:alice orders']);
  },
);

test('a backup and a restore work over TLS and SASL, and a backup needs only the documented ACLs', async () => {
  const ca = authority();
  const { cert, key } = ca.issue({ CN: 'broker' });
  const { broker, run, read } = await startNode({
    topics: { orders: 1 },
    configs: {
      ...SECURED,
      listeners: 'SASL_SSL://localhost:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_ssl.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret" user_backup="secret";',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.certificate.chain': cert,
      'ssl.keystore.key': key,
      'super.users': 'User:ANONYMOUS;User:admin',
    },
  });
  const as = (user: string, ...args: string[]) => {
    const properties = {
      'security.protocol': 'SASL_SSL',
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': ca.cert,
      'sasl.mechanism': 'PLAIN',
      'sasl.username': user,
      'sasl.password': 'secret',
    };
    const options = Object.entries(properties).flatMap((entry) => ['-X', entry.join('=')]);
    return run(...args, '-b', broker.bootstrapServers, ...options);
  };
  const directory = temporaryDirectory();
  await broker.transaction((tx) => tx.send('orders', { value: 'a' }));
  expect(await as('admin', 'group', 'reset', 'billing', '--to', '1', '--topic', 'orders')).toMatchObject({ code: 0 });
  // To a user without permissions the cluster looks empty. The backup must fail, because an empty backup would allow
  // pruning to delete the real backups.
  expect(await as('backup', 'backup', '--to', directory)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('may not describe'),
  });
  const reading = ['-o', 'read', '-o', 'describe-configs'];
  for (const rule of [
    ['--topic', '*', ...reading],
    ['--group', '*', ...reading],
    ['--cluster', '-o', 'describe'],
    ['--transactional-id', '*', '-o', 'describe'],
  ]) {
    expect(await as('admin', 'acl', 'add', '--principal', 'backup', ...rule)).toMatchObject({ code: 0 });
  }
  expect(await as('backup', 'backup', '--to', directory)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('1 topic, 1 group, 6 ACLs'),
  });
  await as('admin', 'acl', 'add', '--principal', 'backup', '--topic', 'orders', '-o', 'all', '--deny');
  await as('admin', 'topic', 'create', 'audit');
  expect((await as('backup', 'backup', '--to', directory)).stderr).toContain('may not describe orders, which backup');
  const partial = ['backup', '--to', temporaryDirectory()];
  expect(await as('backup', ...partial)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/may not describe orders\. .* add --topics '\*'/),
  });
  expect(await as('backup', ...partial, '--topics', '*')).toMatchObject({ code: 0 });
  expect(await as('backup', 'backup', '--to', directory, '--full', '--topics', '*', '--dry-run')).toMatchObject({
    code: 0,
  });
  await as('admin', 'acl', 'remove', '--principal', 'backup', '--cluster', '--yes');
  expect(await as('backup', ...partial)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Describe on the cluster'),
  });
  const restoring = ['restore', '--from', directory, '--rename', 'orders=copy'];
  expect(await as('backup', ...restoring)).toMatchObject({ code: 1 });
  expect(await as('admin', ...restoring)).toMatchObject({ code: 0 });
  expect(await read('copy')).toEqual(['0:0:a']);
});

test('a restore of records that retention would delete changes nothing until the operator chooses', async () => {
  const old = await startNode();
  const directory = temporaryDirectory();
  await old.broker.produce('orders', { value: 'tea', timestamp: Date.now() - 8 * 86_400_000 });
  await old.broker.produce('recent', { value: 'tea', timestamp: Date.now() - 6 * 86_400_000 });
  await old.json('backup', '--to', directory);
  const { broker, run, json } = await startNode();
  const restoring = ['restore', '--from', directory];

  for (const more of [[], ['--dry-run'], ['-c', 'retention.ms=180h']]) {
    expect(await run(...restoring, ...more)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/records of orders are older .* -c retention.ms=-1.* --allow-expired/),
    });
  }
  expect(await broker.topics()).toEqual([]);

  await json(...restoring, '--topics', 'recent');
  await json(...restoring, '--topics', 'orders', '--rename', 'orders=expiring', '--allow-expired');
  await json(...restoring, '--topics', 'orders', '-c', 'retention.ms=-1');
  await broker.clock.advance(3_600_000);
  await eventually(async () => expect(await broker.records('expiring')).toEqual([]));
  expect(await broker.records('orders')).toHaveLength(1);
  expect(await broker.records('recent')).toHaveLength(1);
});

test('samsa cluster, the console and the metrics show the age of the last complete backup', async () => {
  const { broker, run, json } = await startNode({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  const get = async (path: string) => (await fetch(`${broker.httpUrl}${path}`)).text();
  const reports = async () => [(await run('cluster')).stdout, await get('/cluster')];
  const ageSeconds = async () => Number(/^samsa_backup_age_seconds\S* (\S+)/m.exec(await get('/metrics'))?.[1]);
  const backup = ['backup', '--to', temporaryDirectory()];
  await json(...backup, '--dry-run');
  expect((await reports()).join()).not.toContain('backup');
  expect(await ageSeconds()).toBeNaN();
  await json(...backup);
  await eventually(async () => expect(await ageSeconds()).toBeLessThan(3600));
  for (const report of await reports()) expect(report).toMatch(/the last backup is \S+ (s|seconds?|min\w*) old/);
  const setConfig = (assignment: string) => json('config', 'set', 'broker', 'default', assignment);
  await setConfig(`samsa.backup.last.timestamp=${Date.now() - 3 * 86_400_000}`);
  await eventually(async () => expect(Math.round((await ageSeconds()) / 86_400)).toBe(3));
  for (const report of await reports()) expect(report).toMatch(/the last backup is 3 days old.*Check the job/s);
  await setConfig(`samsa.backup.max.age.ms=${7 * 86_400_000}`);
  await eventually(async () => expect((await reports()).join()).not.toContain('Check the job'));
});

test('a restored topic keeps the retention and compaction lag that it inherited from its brokers', async () => {
  const directory = temporaryDirectory();
  const configs = { 'log.retention.hours': 8760, 'log.cleaner.min.compaction.lag.ms': 5000 };
  const old = await startNode({ topics: { orders: 1 }, configs });
  await old.json('topic', 'alter', 'orders', '-c', 'cleanup.policy=compact,delete');
  await old.json('backup', '--to', directory);
  const fresh = await startNode();
  await fresh.json('restore', '--from', directory);
  expect((await fresh.json('topic', 'describe', 'orders'))[0].configs).toEqual({
    'cleanup.policy': 'compact,delete',
    'min.compaction.lag.ms': '5000',
    'retention.ms': '31536000000',
  });
});

test("a restored topic does not inherit the destination cluster's shorter retention or its compaction policy", async () => {
  const directory = temporaryDirectory();
  const old = await startNode({ topics: { orders: 1 } });
  await old.json('backup', '--to', directory);
  const fresh = await startNode({ configs: { 'log.retention.hours': 1, 'log.cleanup.policy': 'compact' } });
  await fresh.json('restore', '--from', directory);
  expect((await fresh.json('topic', 'describe', 'orders'))[0].configs).toEqual({
    'cleanup.policy': 'delete',
    'retention.ms': '604800000',
  });
});

test('a topic from an earlier backup is left out of the next one only if --full is given or the topic was deleted', async () => {
  const { run, json } = await startNode({ topics: { audit: 1, orders: 1, payments: 1 } });
  const backup = ['backup', '--to', temporaryDirectory()];
  await json(...backup);
  await json('topic', 'delete', 'audit', '--yes');
  await json(...backup, '--topics', 'orders,payments');
  expect(await run(...backup, '--topics', 'orders')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('leaves out payments'),
  });
  expect((await json(...backup, '--topics', 'orders', '--full')).topics).toMatchObject([{ topic: 'orders' }]);
});

test('a cluster that was rebuilt with the same ID cannot add to the backups of the lost cluster', async () => {
  const directory = temporaryDirectory();
  const backup = ['backup', '--to', directory];
  const lost = await startNode({ topics: { orders: 1 } });
  await lost.json(...backup);
  // Deleting every topic does not make it a different cluster.
  await lost.json('topic', 'delete', 'orders', '--yes');
  await lost.json('topic', 'create', 'orders');
  await lost.json(...backup);
  await lost.close();

  const rebuilt = await startNode({ topics: { orders: 1 } });
  await shareClusterId(directory, rebuilt.cluster);
  for (const flags of [[], ['--full']]) {
    expect(await rebuilt.run(...backup, ...flags)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('seems to have been rebuilt'),
    });
  }
  await rebuilt.json('backup', '--to', temporaryDirectory());
  expect((await rebuilt.run(...backup)).stderr).toContain('seems to have been rebuilt');
});

/** An embedded broker always has a random cluster ID, so this writes that ID to the archive instead. */
async function shareClusterId(directory: string, cluster: Cluster): Promise<void> {
  const archive = new Archive(new DirectoryStore(new NodeFileSystem(), directory, 'store'));
  const clusterId = (await cluster.metadata([])).clusterId!;
  const { ids } = await archive.contents();
  for (const id of ids) await archive.writeBackup({ ...(await archive.readBackup(id)), clusterId });
  await archive.writeIndex({ clusterId, backups: ids });
}

test('a restore fails if its schemas conflict with those of a cluster that was rebuilt with the same ID', async () => {
  const directory = temporaryDirectory();
  const lost = await startNode({ topics: { orders: 1 } });
  await addSchemas(lost.cluster, [SCHEMA]);
  await lost.json('backup', '--to', directory);
  const rebuilt = await startNode();
  await shareClusterId(directory, rebuilt.cluster);
  const other = (text: string) => text.replace('orders', 'users').replace('int', 'string');
  await addSchemas(rebuilt.cluster, [{ key: other(SCHEMA.key), value: other(SCHEMA.value) }]);
  expect(await rebuilt.run('restore', '--from', directory)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/schemas cannot be copied.* of its own \(users-value\).*--no-schemas/),
  });
  expect((await rebuilt.run('topic', 'list')).stdout).not.toContain('orders');
  expect(await rebuilt.run('restore', '--from', directory, '--no-schemas')).toMatchObject({ code: 0 });
  expect(await readSchemas(rebuilt.cluster)).toHaveLength(1);
});

test('prefixed and wildcard DENY rules still apply to a topic that is restored under another name or in another cluster', async () => {
  const directory = temporaryDirectory();
  const old = await startNode({ topics: { 'hr.pay': 1 }, configs: SECURED });
  const deny = (...rule: string[]) => old.json('acl', 'add', '--deny', '-o', 'read', ...rule);
  await deny('--principal', 'alice', '--topic', 'hr.', '--prefix');
  await deny('--principal', 'bob', '--topic', '*');
  await deny('--principal', 'carol', '--topic', 'sales.', '--prefix');
  await old.json('backup', '--to', directory);
  const deniedOn = async (cluster: Cluster, topic: string) =>
    (await readAcls(cluster))!
      .filter(({ resourceName, permissionType }) => resourceName === topic && permissionType === AclPermission.DENY)
      .map(({ principal }) => principal)
      .sort();
  await old.json('restore', '--from', directory, '--rename', 'hr.pay=copy');
  expect(await deniedOn(old.cluster, 'copy')).toEqual(['User:alice']);
  const fresh = await startNode({ configs: SECURED });
  await fresh.json('restore', '--from', directory, '--topics', 'hr.pay');
  expect(await deniedOn(fresh.cluster, 'hr.pay')).toEqual(['User:alice', 'User:bob']);
});

test('--no-history restores intact topics and their group offsets when the group history is damaged', async () => {
  const directory = temporaryDirectory();
  const { broker, cluster, run, json, read } = await startNode({ topics: { orders: 1 } });
  await broker.produce('orders', { value: 'a' });
  await writeGroupOffsets(cluster, [{ ...place, group: 'billing', offset: 1, isShareGroup: false }]);
  await json('backup', '--to', directory);
  rmSync(join(directory, filesIn(directory, '.log').find((key) => key.includes('__consumer_offsets'))!));
  const restoring = ['restore', '--from', directory, '--rename', 'orders=copy'];
  expect(await run(...restoring)).toMatchObject({ code: 1, stderr: expect.stringContaining('--no-history') });
  await json(...restoring, '--no-history');
  expect(await read('copy')).toEqual(['0:0:a']);
  expect(await readGroupOffsets(cluster, new Set(['copy']))).toMatchObject([{ group: 'billing', offset: 1 }]);
});

test('a point-in-time restore of a recreated topic uses the topic that existed at that time', async () => {
  const directory = temporaryDirectory();
  const { broker, json, read } = await startNode({ topics: { orders: 1 } });
  await broker.produce('orders', { value: 'old' });
  const firstMs = backupTimeMs((await json('backup', '--to', directory)).id);
  await json('topic', 'delete', 'orders', '--yes');
  await broker.produce('orders', { value: 'good', timestamp: firstMs + 2 });
  await broker.produce('orders', { value: 'bad', timestamp: firstMs + 3 });
  await expect.poll(Date.now).toBeGreaterThan(firstMs + 3);
  await json('backup', '--to', directory);
  for (const [value, atMs] of Object.entries({ old: firstMs + 1, good: firstMs + 2 })) {
    await json('restore', '--from', directory, '--at', new Date(atMs).toISOString(), '--rename', `orders=${value}`);
    expect(await read(value)).toEqual([`0:0:${value}`]);
  }
});

test('a topic cannot be restored under the name of a system topic', async () => {
  const directory = temporaryDirectory();
  const { cluster, run, json } = await startNode({ topics: { orders: 1 } });
  await json('backup', '--to', directory);
  for (const name of ['__transaction_state', '_schemas']) {
    expect((await run('restore', '--from', directory, '--rename', `orders=${name}`)).stderr).toContain('system topic');
    expect((await cluster.metadata(null)).topics.map((topic) => topic.name)).not.toContain(name);
  }
});

test('listing fails for a location that is not a backup archive', async () => {
  const { run } = await startNode();
  expect(await run('backup', 'list', join(temporaryDirectory(), 'typo'))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('typo is not a backup archive'),
  });
});

test('a backup and a restore print what they have not copied, and a restore can end at an offset', async () => {
  const { broker, run, read } = await startNode({ topics: { orders: 1, audit: 1 } });
  const directory = temporaryDirectory();
  await broker.produce('orders', [{ value: 'a' }, { value: 'b' }, { value: 'c', delayMs: 3_600_000 }]);
  expect((await run('backup', '--to', directory, '--topics', 'orders')).stdout).toMatch(
    /1 delayed message;.*\nnot copied:\n {2}- --topics does not select audit\n/,
  );
  const restoring = ['restore', '--from', directory, '--rename', 'orders=copy', '--end-offset'];
  expect((await run(...restoring, 'orders=1')).stderr).toContain('such as orders-0=100');
  expect((await run(...restoring, 'orders-0=3')).stderr).toContain('must be from 0 to 2');
  expect((await run(...restoring, 'orders-0=1')).stdout).toMatch(/1 delayed message, .*\nnot copied:\n/);
  expect(await read('copy')).toEqual(['0:0:a']);
});

test('a backup reports schemas separately from its topics', async () => {
  const { cluster, run, json } = await startNode({ topics: { orders: 1 } });
  const directory = temporaryDirectory();
  await addSchemas(cluster, [SCHEMA]);
  expect((await run('backup', '--to', directory)).stdout).toContain(': 1 topic, 0 groups, 0 ACLs, schemas;');
  expect(await json('backup', 'list', directory)).toMatchObject([{ topics: 1 }]);
});

test('pruning deletes abandoned partial segments, but no recent or foreign .part files', async () => {
  const { broker, json } = await startNode({ topics: { orders: 1 } });
  const directory = temporaryDirectory();
  await broker.produce('orders', { value: 'a' });
  const { id } = await json('backup', '--to', directory);
  const folder = dirname(filesIn(directory, '.log')[0]!);
  const partial = (ageHours: number): string => {
    const segmentId = Buffer.alloc(16);
    segmentId.writeUIntBE(backupTimeMs(id) - ageHours * 3_600_000, 0, 6);
    return `${folder}/${'0'.repeat(20)}-${segmentId.toString('base64url')}.log.part`;
  };
  const kept = [partial(-1), partial(23), `${folder}/notes.log.part`, 'video.part'].sort();
  for (const path of [...kept, partial(25)]) writeFileSync(join(directory, path), 'half');
  await json('backup', 'prune', directory, '--keep', '1', '--dry-run');
  expect(filesIn(directory, '.part')).toContain(partial(25));
  expect(await json('backup', 'prune', directory, '--keep', '1')).toMatchObject({ freedBytes: 4 });
  expect(filesIn(directory, '.part')).toEqual(kept);
  await json('backup', 'verify', directory);
});

test('a backup leaves out a share group whose ID is too long to describe, and names it', async () => {
  const { broker, cluster, run } = await startNode();
  await broker.produce('orders', { value: 'a', partition: 0 });
  const offsets = ['q'.repeat(300), 'emails'].map((group) => ({ ...place, group, offset: 1, isShareGroup: true }));
  // Apache Kafka creates such groups, and Samsa may take over its directory.
  const limit = vi.spyOn(coordinatorKeys, 'checkShareGroupId').mockReturnValue();
  expect(await writeGroupOffsets(cluster, offsets).finally(() => limit.mockRestore())).toEqual([]);
  const { code, stdout, stderr } = await run('backup', '--to', temporaryDirectory());
  expect(code, stderr).toBe(0);
  expect(stdout + stderr).toMatch(/offsets of share group q+… are not copied/);
  expect(await readGroupOffsets(cluster, new Set(['orders']))).toMatchObject([{ group: 'emails', offset: 1 }]);
});

test('a mirror of all topics does not start if ACLs hide one', async () => {
  const { broker, json } = await startNode({
    configs: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': true,
    },
    topics: { orders: 1, payments: 1 },
  });
  await json('acl', 'add', '--principal', 'accounting', '--topic', 'payments', '-o', 'read');
  const { run } = await startNode();
  const starting = ['mirror', 'start', 'old', '--from', broker.bootstrapServers, '--dry-run'];

  expect(await run(...starting)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/may not describe payments .* --topics '\*'/),
  });
  expect(await run(...starting, '--topics', '*')).toMatchObject({ code: 0 });
  expect(await run(...starting, '--exclude-topics', 'payments')).toMatchObject({ code: 0 });
});
