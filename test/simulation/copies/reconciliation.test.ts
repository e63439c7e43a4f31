/** A mirror makes its copies equal to the source whatever it missed, and leaves everything else alone. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { JOIN_GROUP } from '../../../protocol/schema/11-join-group.ts';
import { LEAVE_GROUP } from '../../../protocol/schema/13-leave-group.ts';
import { deleteAcls } from '../../../src/admin/acls.ts';
import { Archive } from '../../../src/admin/backup/archive.ts';
import * as aclCopies from '../../../src/admin/copy/acls.ts';
import { aclKey, addAcls, readAcls } from '../../../src/admin/copy/acls.ts';
import * as groupConfigs from '../../../src/admin/copy/group-configs.ts';
import { configsOfGroup } from '../../../src/admin/copy/group-configs.ts';
import * as groupOffsets from '../../../src/admin/copy/group-offsets.ts';
import { readGroupOffsets, writeGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { readTopics } from '../../../src/admin/copy/topics.ts';
import { AclSync } from '../../../src/admin/mirror/acl-sync.ts';
import { Ledger } from '../../../src/admin/mirror/ledger.ts';
import { describeMirror, promoteMirror, stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { deleteGroup } from '../../../src/client/groups/groups.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { appendAt, createSchemasTopic, type SchemaRecord } from '../../../src/client/schemas/schemas-topic.ts';
import { prepareQueue } from '../../../src/client/share/queue-settings.ts';
import { addSchemas, readSchemas } from '../../support/schemas.ts';
import { AUTHORIZER, type Site, Sites } from './sites.ts';

const ORDERS = { topic: 'orders', partition: 0 };

async function start() {
  const world = new Sites(1);
  const old = await world.open(AUTHORIZER);
  const fresh = await world.open(AUTHORIZER);
  await world.finish(new Producer(old.cluster).send('orders', Array(100).fill({ value: 'a' })));
  return { world, old, fresh };
}

function softDeleted({ key, value }: SchemaRecord): SchemaRecord {
  return { key, value: JSON.stringify({ ...JSON.parse(value!), deleted: true }) };
}

function reservation(id: number): SchemaRecord {
  return { key: '{"keytype":"NOOP","magic":0}', value: `{"highestIds":{".":${id}}}` };
}

function mayRead(principal: string, resourceType: number = ResourceType.TOPIC, resourceName = 'orders'): Acl {
  const rule = { host: '*', operation: AclOperation.READ, permissionType: AclPermission.ALLOW };
  return { ...rule, principal: `User:${principal}`, resourceType, resourceName, patternType: PatternType.LITERAL };
}

it.each(['restarts', 'has stopped the mirror'])(
  'ACLs that are revoked and groups that are rewound or deleted while the destination %s follow the source',
  async (outage) => {
    const { world, old, fresh } = await start();
    const commit = ({ cluster }: Site, group: string, offset: number) =>
      world.finish(commitOffsets(cluster, group, [{ ...ORDERS, offset }]));
    for (const group of ['billing', 'deleted']) await commit(old, group, 100);
    const revoked = [mayRead('mallory'), mayRead('mallory', ResourceType.GROUP, 'billing'), mayRead('local')];
    await world.finish(addAcls(old.cluster, [mayRead('alice'), ...revoked]));
    await world.finish(addAcls(fresh.cluster, [mayRead('local')]));
    await world.mirror(old, fresh);
    await world.run(8000);
    await world.finish(addAcls(fresh.cluster, [mayRead('added')]));
    await commit(fresh, 'local', 7);
    expect(await world.finish(readAcls(fresh.cluster))).toHaveLength(5);

    if (outage === 'restarts') world.kill(fresh);
    else await world.finish(stopMirror(fresh.cluster, 'old'));
    const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
    const filters = revoked.map(({ principal }) => ({
      ...any,
      resourceNameFilter: null,
      hostFilter: null,
      principalFilter: principal,
    }));
    await world.finish(deleteAcls(old.cluster, filters));
    await commit(old, 'billing', 20);
    await world.finish(deleteGroup(old.cluster, 'deleted'));
    await (outage === 'restarts' ? world.revive(fresh) : world.mirror(old, fresh));
    await world.promote(fresh);

    const principals = (await world.finish(readAcls(fresh.cluster)))!.map(({ principal }) => principal);
    expect(principals.sort()).toEqual(['User:added', 'User:alice', 'User:local']);
    const offsets = await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders'])));
    expect(offsets.map(({ group, offset }) => `${group}=${offset}`).sort()).toEqual(['billing=20', 'local=7']);
  },
);

it('a queue that has had workers in the destination is not rewound, and the summary says so', async () => {
  const { world, old, fresh } = await start();
  await world.createQueue(old);
  await world.finish(old.jobs.add('a'));
  await world.mirror(old, fresh);
  await world.run(8000);
  expect(await world.work(fresh)).toEqual(['a']);
  expect((await world.promote(fresh)).notCopied).toContainEqual(expect.stringMatching(/group jobs .*not rewound/));
  expect(await world.work(fresh)).toEqual([]);
});

it("a source's queue changes nothing in a queue of the same name that consumes this cluster's own topic", async () => {
  const { world, old, fresh } = await start();
  await world.finish(ensureTopic(fresh.cluster, { name: 'jobs' }));
  await world.work(fresh);
  await world.finish(new Producer(old.cluster).send('samsa.retry.jobs', [{ value: '"injected"' }]));
  const position = { ...ORDERS, group: 'jobs', offset: 0, metadata: '', isShareGroup: true };
  await world.finish(writeGroupOffsets(old.cluster, [position]));
  await world.finish(prepareQueue(old.cluster, 'jobs', { deadLetterTopic: 'dlq.leak' }, () => {}));
  await world.mirror(old, fresh);
  const { topics, notCopied } = await world.promote(fresh);
  expect(topics).toEqual(['dlq.leak', 'orders']);
  expect(Object.values(await world.finish(configsOfGroup(fresh.cluster, 'jobs')))).not.toContain('dlq.leak');
  expect(notCopied.join()).toMatch(/samsa\.retry\.jobs is not copied.*group jobs has its own topics/);
});

const record = (key: object, value: object): SchemaRecord => ({
  key: JSON.stringify(key),
  value: JSON.stringify(value),
});
const schema = (subject: string, id: number, more = {}) =>
  record({ keytype: 'SCHEMA', subject, version: 1, magic: 1 }, { subject, version: 1, id, schema: '"int"', ...more });
const deletion = (subject: string, version = 1) =>
  record({ keytype: 'DELETE_SUBJECT', subject, magic: 0 }, { subject, version });
const GLOBAL_MODE = record({ keytype: 'MODE', magic: 0 }, { mode: 'READONLY' });
const GLOBAL_CONFIG = record({ keytype: 'CONFIG', magic: 0 }, { compatibilityLevel: 'NONE' });

async function register(world: Sites, { cluster }: Site, records: readonly SchemaRecord[]): Promise<void> {
  await world.finish(createSchemasTopic(cluster, '_schemas'));
  await world.finish(appendAt(cluster, { topic: '_schemas', partition: 0 }, 0, records));
}

it.each(['mirror', 'restore'])(
  "a %s of some topics copies only their schemas, and keeps the destination's settings",
  async (how) => {
    const { world, old, fresh } = await start();
    const wanted = [
      schema('com.example.Order', 5),
      schema('custom-name', 6),
      schema('common-value', 2),
      schema('orders-value', 3, { references: [{ name: 'c', subject: 'common-value', version: 1 }] }),
    ];
    const others = [schema('payroll-value', 4), schema('payroll-com.example.Pay', 7), GLOBAL_MODE, GLOBAL_CONFIG];
    await register(world, old, [...wanted, ...others]);
    const topics = ['orders'];
    await (how === 'mirror' ? world.mirror(old, fresh, { topics }) : world.backUp(old));
    const { notCopied } = await (how === 'mirror' ? world.promote(fresh) : world.restore(fresh, { topics }));
    expect(await world.finish(readSchemas(fresh.cluster))).toEqual([reservation(7), ...wanted]);
    for (const text of ['payroll-value', 'global']) expect(notCopied.join()).toContain(text);
  },
);

it.each(['mirror', 'restore'])('a %s fails before it writes if this cluster has its own schemas', async (how) => {
  const { world, old, fresh } = await start();
  const own = schema('pay-value', 1, { schema: '"long"' });
  await register(world, old, [
    schema('orders-value', 1),
    schema('orders-key', 7),
    deletion('pay-value'),
    GLOBAL_CONFIG,
  ]);
  await register(world, fresh, [own]);
  if (how === 'restore') await world.backUp(old);
  const copy = (options = {}) => (how === 'mirror' ? world.mirror(old, fresh, options) : world.restore(fresh, options));

  await expect(copy()).rejects.toThrow(/^schemas cannot be copied, .* of its own \(pay-value\)/);
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([own]);
  expect(await world.finish(readTopics(fresh.cluster, (name) => name === 'orders'))).toEqual([]);

  await copy({ schemasTopic: null });
  if (how === 'mirror') await world.promote(fresh);
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([own, reservation(7)]);
});

it('a schema conflict that arises in a running mirror is a problem until it is restarted with --no-schemas', async () => {
  const { world, old, fresh } = await start();
  await world.mirror(old, fresh);
  await register(world, fresh, [schema('pay-value', 1, { schema: '"long"' })]);
  await register(world, old, [schema('orders-value', 1)]);
  await world.run(30_000);
  const { problems } = await world.finish(describeMirror(fresh.cluster, 'old'));
  expect(problems).toEqual([expect.stringMatching(/^schemas cannot be copied, .* stop the mirror/)]);

  await world.finish(stopMirror(fresh.cluster, 'old'));
  await world.mirror(old, fresh, { schemasTopic: null });
  expect((await world.promote(fresh)).topics).toEqual(['orders']);
});

it('a later restore or mirror adds to the schemas of an earlier one from the same registry', async () => {
  const { world, old, fresh } = await start();
  for (const name of ['pay', 'mail']) await world.finish(ensureTopic(old.cluster, { name }));
  const [orders, pay, mail] = ['orders', 'pay', 'mail'].map((topic, at) => schema(`${topic}-value`, 3 - at));
  await register(world, old, [orders!, pay!, mail!]);
  await world.backUp(old);
  for (const topic of ['orders', 'pay']) await world.restore(fresh, { topics: [topic] });
  await world.finish(addSchemas(old.cluster, [deletion('orders-value')]));
  await world.mirror(old, fresh, { topics: ['mail'] });
  await world.promote(fresh);
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([orders, pay, mail]);
});

it.each(['mirror', 'restore'])('a %s with --no-schemas only reserves their IDs', async (how) => {
  const { world, old, fresh } = await start();
  await register(world, old, [schema('a', 7), GLOBAL_CONFIG]);
  await (how === 'mirror' ? world.mirror(old, fresh, { schemasTopic: null }) : world.backUp(old));
  await (how === 'mirror' ? world.promote(fresh) : world.restore(fresh, { schemasTopic: null }));
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([reservation(7)]);
});

it('a topic stays in its mirror, with its offsets and schemas, if a restart no longer selects it', async () => {
  const { world, old, fresh } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'other' }));
  await world.finish(commitOffsets(old.cluster, 'billing', [{ ...ORDERS, offset: 10 }]));
  await world.mirror(old, fresh);
  await world.run(8000);
  await world.finish(stopMirror(fresh.cluster, 'old'));
  await world.finish(commitOffsets(old.cluster, 'billing', [{ ...ORDERS, offset: 100 }]));
  await register(world, old, [schema('orders-value', 1)]);
  const { warnings } = await world.mirror(old, fresh, { topics: ['other'] });
  expect((await world.promote(fresh)).topics).toEqual(['orders', 'other']);
  expect(await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders'])))).toMatchObject([{ offset: 100 }]);
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([schema('orders-value', 1)]);
  expect(warnings).toEqual([expect.stringContaining('keeps copying orders,')]);
});

it.each(['mirror', 'restore'] as const)('a %s does not copy preallocate', async (how) => {
  const { world, old, fresh } = await start();
  await world.finish(
    ensureTopic(old.cluster, { name: 'large', configs: { preallocate: 'true', 'segment.bytes': '1048576' } }),
  );
  await world.move(how, old, fresh);
  const [copy] = await world.finish(readTopics(fresh.cluster, (name) => name === 'large'));
  expect(copy!.configs).toHaveProperty(['segment.bytes']);
  expect(copy!.configs).not.toHaveProperty('preallocate');
});

it('a mirror of all topics follows deletions of the subjects that it copied, but never the global mode', async () => {
  const { world, old, fresh } = await start();
  const copied = [schema('orders-value', 1), GLOBAL_CONFIG];
  await register(world, old, [...copied, GLOBAL_MODE]);
  await world.mirror(old, fresh);
  await world.run(3000);
  world.kill(fresh);
  await world.finish(appendAt(old.cluster, { topic: '_schemas', partition: 0 }, 3, [deletion('orders-value')]));
  await world.revive(fresh);
  await world.promote(fresh);
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([...copied, softDeleted(copied[0]!)]);
});

it('an offset that the source deletes in only one partition is deleted in the mirror too', async () => {
  const { world, old, fresh } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'wide', numPartitions: 2 }));
  const commit = (...partitions: number[]) =>
    world.finish(
      commitOffsets(
        old.cluster,
        'billing',
        partitions.map((partition) => ({ topic: 'wide', partition, offset: 0 })),
      ),
    );
  const copied = async () =>
    (await world.finish(readGroupOffsets(fresh.cluster, new Set(['wide'])))).map(({ partition }) => partition).sort();
  await commit(0, 1);
  await world.mirror(old, fresh);
  await world.run(8000);
  expect(await copied()).toEqual([0, 1]);
  await world.finish(stopMirror(fresh.cluster, 'old'));
  await world.finish(deleteGroup(old.cluster, 'billing'));
  await commit(0);
  await world.mirror(old, fresh);
  await world.run(8000);
  expect(await copied()).toEqual([0]);
});

it('a source cannot delete a subject that this cluster registered under a name that the source once used', async () => {
  const { world, old, fresh } = await start();
  const place = { topic: '_schemas', partition: 0 };
  const first = schema('pay-value', 1);
  await register(world, old, [first]);
  await world.mirror(old, fresh);
  await world.run(8000);
  await world.finish(appendAt(old.cluster, place, 1, [{ ...first, value: null }]));
  await world.run(8000);
  const own = schema('pay-value', 2, { schema: '"long"' });
  expect(await world.finish(appendAt(fresh.cluster, place, 2, [own]))).toBe(true);
  // The source has even guessed the schema.
  await world.finish(appendAt(old.cluster, place, 2, [own, deletion('pay-value')]));
  await world.promote(fresh);
  expect((await world.finish(readSchemas(fresh.cluster))).slice(1)).toEqual([
    reservation(1),
    { ...first, value: null },
    own,
  ]);
});

it('a copied subject keeps following a source that has compacted away one of its versions', async () => {
  const { world, old, fresh } = await start();
  const place = { topic: '_schemas', partition: 0 };
  const first = schema('pay-value', 1);
  const second = {
    key: JSON.stringify({ ...JSON.parse(first.key), version: 2 }),
    value: JSON.stringify({ ...JSON.parse(first.value!), version: 2, id: 2 }),
  };
  await register(world, old, [first, second]);
  await world.mirror(old, fresh);
  await world.run(8000);
  await world.finish(stopMirror(fresh.cluster, 'old'));
  const later = [{ ...first, value: null }, GLOBAL_CONFIG];
  await world.finish(appendAt(old.cluster, place, 2, later));
  // Like compaction, this removes the first version and keeps its tombstone.
  world.nodes[0]!.broker.replicas.get(place).moveLogStart(1, 'the mirror');
  await world.mirror(old, fresh);
  await world.run(8000);
  await world.finish(appendAt(old.cluster, place, 4, [deletion('pay-value', 2)]));
  await world.promote(fresh);
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([first, second, ...later, softDeleted(second)]);
});

it('a schema that cannot be copied holds up a promotion, and a restore warns about it', async () => {
  const { world, old, fresh } = await start();
  const references = Array(1001).fill({ name: 'b', subject: 'b', version: 1 });
  await register(world, old, [schema('orders-value', 1, { references })]);
  const omission = expect.stringContaining('schemas of orders-value cannot be copied');
  await world.backUp(old);
  expect((await world.restore(fresh, { dryRun: true })).warnings).toEqual([omission]);
  await world.mirror(old, fresh);
  await world.run(8000);
  let isPromoted = false;
  promoteMirror(fresh.cluster, 'old', {}).then(
    () => {
      isPromoted = true;
    },
    () => {},
  );
  await world.run(20_000);
  expect(isPromoted).toBe(false);
  expect((await world.promote(fresh, { force: true })).notCopied).toContainEqual(omission);
});

it('a backup and a promotion report a registry that their user may not see', async () => {
  const world = new Sites(1);
  const old = await world.open({ ...AUTHORIZER, 'super.users': 'User:root', 'allow.everyone.if.no.acl.found': 'true' });
  const fresh = await world.open(AUTHORIZER);
  await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
  await register(world, old, [schema('orders-value', 1)]);
  await world.finish(addAcls(old.cluster, [mayRead('registry', ResourceType.TOPIC, '_schemas')]));
  const sentence = expect.stringMatching(/^schemas are not .* _schemas$/);
  await expect(world.backUp(old)).rejects.toThrow('may not describe _schemas');
  await expect(world.mirror(old, fresh)).rejects.toThrow('may not describe _schemas');

  expect((await world.backUp(old, { topics: ['*'] })).notCopied).toContainEqual(sentence);
  await world.mirror(old, fresh, { topics: ['*'] });
  expect((await world.promote(fresh)).notCopied).toContainEqual(sentence);
});

it('an archive cannot delete a subject that this cluster registers while the restore verifies it', async () => {
  const { world, old, fresh } = await start();
  const copied = schema('orders-value', 1);
  const own = schema('pay-value', 2);
  await register(world, old, [copied, deletion('pay-value'), GLOBAL_MODE]);
  await world.backUp(old);
  await world.finish(createSchemasTopic(fresh.cluster, '_schemas'));
  const { readSegment } = Archive.prototype;
  const spy = vi.spyOn(Archive.prototype, 'readSegment');
  spy.mockImplementationOnce(async function (this: Archive, ...args) {
    await appendAt(fresh.cluster, { topic: '_schemas', partition: 0 }, 0, [own]);
    return readSegment.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  await expect(world.restore(fresh)).rejects.toThrow(/^schemas cannot be copied, .* of its own \(pay-value\)/);
  expect(await world.finish(readSchemas(fresh.cluster))).toEqual([own]);
});

it('a sync writes the ledger once for all groups that get configs, and once for all that have vanished', async () => {
  const { world, old, fresh } = await start();
  const names = ['a', 'b', 'c'];
  for (const name of names) {
    const position = { ...ORDERS, group: `queue-${name}`, offset: 0, metadata: '', isShareGroup: true };
    await world.finish(writeGroupOffsets(old.cluster, [position]));
    await world.finish(prepareQueue(old.cluster, position.group, { attempts: 3 }, () => {}));
    await world.finish(commitOffsets(old.cluster, name, [{ ...ORDERS, offset: 0 }]));
  }
  const watch = (method: 'add' | 'remove', kind: string) => {
    const original = Ledger.prototype[method];
    const calls: { size: number; isArray: boolean }[] = [];
    const spy = vi.spyOn(Ledger.prototype, method).mockImplementation(function (this: Ledger, items) {
      const all = [...items];
      const size = all.filter((item) => item.startsWith(`["${kind}"`)).length;
      if (size > 0) calls.push({ size, isArray: Array.isArray(items) });
      return original.call(this, all);
    });
    onTestFinished(() => spy.mockRestore());
    return calls;
  };
  const calls = [watch('add', 'config'), watch('remove', 'offsets')];
  await world.mirror(old, fresh);
  await world.run(12_000);
  await world.finish(stopMirror(fresh.cluster, 'old'));
  for (const name of names) await world.finish(deleteGroup(old.cluster, name));
  await world.mirror(old, fresh);
  await world.run(8000);
  // The item of each config repeats its group ID, so an array of them all could take gigabytes.
  expect(calls).toMatchObject([[{ size: 3, isArray: false }], [{ size: 3 }]]);
});

it.each(['mirror', 'restore'])('a %s copies the other configs of a group that has an unknown one', async (how) => {
  const { world, old, fresh } = await start();
  const position = { ...ORDERS, group: 'mail', offset: 0, metadata: '', isShareGroup: true };
  await world.finish(writeGroupOffsets(old.cluster, [position]));
  await world.finish(prepareQueue(old.cluster, 'mail', { attempts: 3 }, () => {}));
  const { configsOfGroup: read } = groupConfigs;
  const spy = vi.spyOn(groupConfigs, 'configsOfGroup').mockImplementation(async (cluster, group) => {
    const configs = await read(cluster, group);
    return Object.keys(configs).length === 0 ? configs : { ...configs, 'share.future': '1' };
  });
  onTestFinished(() => spy.mockRestore());
  await (how === 'mirror' ? world.mirror(old, fresh) : world.backUp(old));
  const sentence = 'group mail has configs that Samsa does not have: share.future';
  if (how === 'restore') expect((await world.restore(fresh, { dryRun: true })).notCopied).toContain(sentence);
  const { notCopied } = await (how === 'mirror' ? world.promote(fresh) : world.restore(fresh));
  expect(notCopied).toContain(sentence);
  expect(await world.finish(read(fresh.cluster, 'mail'))).toMatchObject({ 'share.delivery.count.limit': '3' });
});

async function startAclSync() {
  const { world, old, fresh } = await start();
  const ledger = new Ledger(fresh.cluster, 'old', new Map());
  const acls = new AclSync(old.cluster, fresh.cluster, 'mirrored', ledger);
  const sync = (topics = ['orders']) =>
    world.finish(acls.read([]).then(() => acls.copy(ResourceType.TOPIC, topics, () => false)));
  return { world, old, fresh, ledger, sync };
}

it('a sync without changes builds the key of an ACL once for each cluster', async () => {
  const { world, old, sync } = await startAclSync();
  await world.finish(addAcls(old.cluster, [mayRead('alice')]));
  await sync();
  const spy = vi.spyOn(aclCopies, 'aclKey');
  onTestFinished(() => spy.mockRestore());
  await sync();
  expect(spy).toHaveBeenCalledTimes(2);
});

/** Syncs ACLs that a real source would refuse to store. */
async function startHostileAclSync() {
  const { world, old, fresh, ledger, sync } = await startAclSync();
  const { readAcls: read } = aclCopies;
  const spy = vi.spyOn(aclCopies, 'readAcls');
  onTestFinished(() => spy.mockRestore());
  const syncTo = (acls: Acl[]) => {
    spy.mockImplementation(async (cluster, options) => (cluster === old.cluster ? acls : read(cluster, options)));
    return sync();
  };
  const invalid = { ...mayRead(''), principal: 'no colon' };
  return { ledger, syncTo, invalid, copies: async () => (await world.finish(read(fresh.cluster)))! };
}

it('a revoked grant leaves the ledger even if the rest of the sync fails', async () => {
  const { ledger, syncTo, invalid } = await startHostileAclSync();
  await syncTo([mayRead('alice')]);
  expect(ledger.has(aclKey(mayRead('alice')))).toBe(true);
  await expect(syncTo([invalid])).rejects.toThrow('has no type');
  expect(ledger.has(aclKey(mayRead('alice')))).toBe(false);
});

it('a revocation is applied even if it needs too many comparisons for one request', { tags: 'long' }, async () => {
  const { world, fresh, ledger, sync } = await startAclSync();
  const copies = Array.from({ length: 4000 }, (_, at) => ({ ...mayRead('eve'), host: `10.0.${at >> 8}.${at & 255}` }));
  await world.finish(ledger.add(copies.map(aclKey)));
  await world.finish(addAcls(fresh.cluster, copies));
  await sync();
  expect(await world.finish(readAcls(fresh.cluster))).toEqual([]);
});

async function startWithShortRetention() {
  const world = new Sites(1);
  const retention = { 'offsets.retention.minutes': '2', 'offsets.retention.check.interval.ms': '1000' };
  const old = await world.open();
  const fresh = await world.open(retention);
  await world.finish(new Producer(old.cluster).send('orders', Array(100).fill({ value: 'a' })));
  await world.finish(commitOffsets(old.cluster, 'billing', [{ ...ORDERS, offset: 20 }]));
  await world.mirror(old, fresh);
  await world.run(8000);
  const offsets = async () =>
    (await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders', 'own'])))).map(
      ({ group, offset }) => `${group}=${offset}`,
    );
  return { world, old, fresh, offsets };
}

it.each([false, true])(
  'copied offsets have most of their retention left after a promotion (forced: %s)',
  async (force) => {
    const { world, fresh, offsets } = await startWithShortRetention();
    await world.run(90_000);
    await world.promote(fresh, { force });
    await world.run(95_000);
    expect(await offsets()).toEqual(['billing=20']);
    await world.run(30_000);
    expect(await offsets()).toEqual([]);
  },
);

it("copied offsets do not expire while the source is down, but those of this cluster's own topics do", async () => {
  const { world, old, fresh, offsets } = await startWithShortRetention();
  await world.finish(ensureTopic(fresh.cluster, { name: 'own' }));
  await world.finish(commitOffsets(fresh.cluster, 'local', [{ topic: 'own', partition: 0, offset: 7 }]));
  expect(await offsets()).toContain('local=7');
  world.kill(old);
  await world.run(250_000);
  expect(await offsets()).toEqual(['billing=20']);
});

it('a sync does not rewind a group that joins, commits and leaves between its read and its write', async () => {
  const { world, old, fresh, offsets } = await startWithShortRetention();
  const write = groupOffsets.writeGroupOffsets;
  let hasInterleaved = false;
  const spy = vi.spyOn(groupOffsets, 'writeGroupOffsets').mockImplementation(async (cluster, changes) => {
    if (changes.length === 0) return [];
    spy.mockRestore();
    const link = await fresh.cluster.any();
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
    const join = { groupId: 'billing', memberId: '', sessionTimeoutMs: 10_000, protocolType: 'consumer', protocols };
    const { memberId } = await link.send(JOIN_GROUP, join, { maxVersion: 0 });
    await link.send(LEAVE_GROUP, { groupId: 'billing', memberId }, { maxVersion: 0 });
    await commitOffsets(fresh.cluster, 'billing', [{ ...ORDERS, offset: 50 }]);
    hasInterleaved = true;
    return write(cluster, changes);
  });
  onTestFinished(() => spy.mockRestore());
  await world.finish(commitOffsets(old.cluster, 'billing', [{ ...ORDERS, offset: 30 }]));
  await world.run(20_000);
  expect(hasInterleaved).toBe(true);
  expect(await offsets()).toEqual(['billing=50']);
  await world.finish(commitOffsets(old.cluster, 'billing', [{ ...ORDERS, offset: 60 }]));
  await world.run(8000);
  expect(await offsets()).toEqual(['billing=60']);
});
