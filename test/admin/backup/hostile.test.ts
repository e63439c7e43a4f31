/** An archive is untrusted input: whoever can write to the bucket can edit a backup so that it still verifies. */
import { expect, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { readAcls } from '../../../src/admin/copy/acls.ts';
import { configsOfGroup } from '../../../src/admin/copy/group-configs.ts';
import { describeQuotas } from '../../../src/admin/quotas.ts';
import { ARCHIVES, editBackup } from '../../fuzz/corpus/archives.ts';
import { startNode, temporaryDirectory } from './support.ts';

const SECURED = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

async function backUp(): Promise<string> {
  const directory = temporaryDirectory();
  const { broker, json, close } = await startNode({ topics: { orders: 1 } });
  await broker.produce('orders', { value: 'a' });
  await json('backup', '--to', directory);
  await close();
  return directory;
}

test.each(Object.entries(ARCHIVES))('a restore refuses a backup with %s', async (_, { edit, error }) => {
  const directory = await backUp();
  editBackup(directory, edit);
  const { run } = await startNode();
  expect(await run('restore', '--from', directory)).toMatchObject({ code: 1, stderr: expect.stringMatching(error) });
});

test('an edited backup grants nothing beyond what it restores, and a dry run lists every ACL', async () => {
  const directory = await backUp();
  const acl = (resourceType: number, resourceName: string) => ({
    resourceType,
    resourceName,
    patternType: PatternType.LITERAL,
    principal: 'User:mallory',
    host: '*',
    operation: AclOperation.ALL,
    permissionType: AclPermission.ALLOW,
  });
  const { CLUSTER, TOPIC, GROUP, TRANSACTIONAL_ID } = ResourceType;
  const acls = [
    acl(CLUSTER, 'kafka-cluster'),
    acl(TOPIC, '*'),
    acl(TOPIC, 'payroll'),
    acl(GROUP, 'hr'),
    acl(TRANSACTIONAL_ID, '*'),
  ];
  const offsets = [{ group: 'hr', topic: 'orders', partition: 0, offset: 0, metadata: '', isShareGroup: false }];
  editBackup(directory, (backup) => JSON.stringify({ ...backup, acls, offsets }));
  const { cluster, run, json } = await startNode({ topics: { payroll: 1 }, configs: SECURED });
  await json('group', 'reset', 'hr', '--to', 'earliest', '--topic', 'payroll');
  const { stdout, stderr } = await run('restore', '--from', directory, '--dry-run', '--all-acls');
  expect(stderr).toContain('grants rights on the whole cluster to User:mallory');
  expect(stdout).toMatch(/User:mallory +allow +all +cluster/);
  expect(await run('restore', '--from', directory)).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/5 ACLs .* --all-acls/),
  });
  expect(await readAcls(cluster)).toEqual([acl(TOPIC, 'orders')]);
});

test('an edited backup adds quotas only with --all-acls, and a dry run lists them', async () => {
  const directory = await backUp();
  const quotas = [{ owner: { user: 'alice' }, values: { producer_byte_rate: 1 } }];
  editBackup(directory, (backup) => JSON.stringify({ ...backup, quotas }));
  const { cluster, run } = await startNode();
  const { stdout } = await run('restore', '--from', directory, '--dry-run', '--all-acls');
  const { stderr } = await run('restore', '--from', directory);
  expect(await describeQuotas(cluster)).toEqual([]);
  expect(stderr).toMatch(/quotas .* --all-acls/);
  expect(stdout).toMatch(/alice .*producer_byte_rate +1/);
});

test("an edited backup cannot choose the dead-letter topic of the cluster's own queue", async () => {
  const directory = await backUp();
  const groupConfigs = [{ group: 'payments', configs: { 'errors.deadletterqueue.topic.name': 'dlq.mallory' } }];
  editBackup(directory, (backup) => JSON.stringify({ ...backup, groupConfigs }));
  const { broker, cluster, json } = await startNode();
  await broker.queue('payments').add(1);
  broker.queue('payments').process(() => {});
  await broker.waitForQueue('payments');
  await json('restore', '--from', directory);
  expect(await configsOfGroup(cluster, 'payments')).toMatchObject({
    'errors.deadletterqueue.topic.name': 'dlq.payments',
  });
});

test('a restore and verify repeat what a backup left out, without its control characters', async () => {
  const directory = await backUp();
  editBackup(directory, (backup) => JSON.stringify({ ...backup, omissions: ['group \x1b[2Jx is not backed up'] }));
  const { run } = await startNode();
  for (const { stderr } of [await run('restore', '--from', directory), await run('backup', 'verify', directory)]) {
    expect(stderr).toMatch(/group .*x is not backed up/);
    expect(stderr).not.toContain('\x1b');
  }
});

test('a topic with the longest name can be backed up to a directory, verified, pruned and restored', async () => {
  const directory = temporaryDirectory();
  const topic = 'x'.repeat(249);
  const { broker, json } = await startNode({ topics: { [topic]: 1 } });
  await broker.produce(topic, { value: 'a' });
  await json('backup', '--to', directory);
  expect(await json('backup', '--to', directory)).toMatchObject({ warnings: [], copiedBytes: 0 });
  const fresh = await startNode();
  await fresh.json('backup', 'prune', directory, '--keep', '1');
  await fresh.json('restore', '--from', directory);
  expect(await fresh.read(topic)).toEqual(['0:0:a']);
});

test("batches after a partition's declared end offset are not restored", async () => {
  const directory = temporaryDirectory();
  const { broker, json } = await startNode({ topics: { orders: 1 } });
  for (const value of ['a', 'b']) await broker.produce('orders', { value });
  await json('backup', '--to', directory);
  editBackup(directory, (backup) => JSON.stringify(backup).replace('"endOffset":2', '"endOffset":1'));
  const fresh = await startNode();
  await fresh.json('restore', '--from', directory);
  expect(await fresh.read('orders')).toEqual(['0:0:a']);
});
