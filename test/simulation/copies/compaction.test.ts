/** What a restore or a mirror does when compaction or a deletion has changed the history that it reads. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { records } from '../../../protocol/records/batch.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { DELETE_GROUPS } from '../../../protocol/schema/42-delete-groups.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { Archive } from '../../../src/admin/backup/archive.ts';
import { takeBackup } from '../../../src/admin/backup/backup.ts';
import { addAcls, readAcls } from '../../../src/admin/copy/acls.ts';
import { configsOfGroup } from '../../../src/admin/copy/group-configs.ts';
import { readGroupOffsets, writeGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { describeMirror, stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import * as offsetRecords from '../../../src/broker/coordinator/group/group-records.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { readPart, STORED_BATCHES } from '../../../src/client/consume/scan.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import type { Message } from '../../../src/client/messages.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { scheduledCount } from '../../../src/client/samsa/scheduling.ts';
import { AUTHORIZER, type Site, Sites, signal } from './sites.ts';

const COMPACTS_SOON = { 'log.roll.ms': '5000', 'log.cleaner.backoff.ms': '1000' };

async function start(configs = {}) {
  const world = new Sites(1);
  const old = await world.open(COMPACTS_SOON);
  const fresh = await world.open();
  await world.finish(ensureTopic(old.cluster, { name: 'orders', configs }));
  const producer = new Producer(old.cluster);
  const send = (...messages: Message[]) => world.finish(producer.send('orders', messages));
  const commit = (offset: number) =>
    world.finish(commitOffsets(old.cluster, 'billing', [{ topic: 'orders', partition: 0, offset }]));
  return {
    world,
    old,
    fresh,
    send,
    commit,
    /** Produces and consumes the records up to `offset`, from `from` on. */
    async advance(from: number, offset: number) {
      await send(...Array(offset - from).fill({ value: 'a' }));
      await commit(offset);
      await world.run(500);
    },
    /** Repeats a write until compaction has removed the earlier ones. */
    async supersede(write: () => Promise<unknown>) {
      for (let round = 0; round < 4; round++) {
        await world.run(7000);
        await write();
      }
    },
    offsetsIn: async ({ cluster }: Site) =>
      (await world.finish(readGroupOffsets(cluster, new Set(['orders'])))).map(({ offset }) => offset),
  };
}

it('a group keeps its position if its commits are compacted while the backup is running', async () => {
  const { world, old, fresh, advance, commit, supersede, offsetsIn } = await start();
  await advance(0, 10);
  await world.backUp(old);
  await advance(10, 100);
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const { toLeader } = Cluster.prototype;
  const spy = vi.spyOn(Cluster.prototype, 'toLeader').mockImplementation(async function (this: Cluster, ...args) {
    if ((args[2] as unknown) === FETCH && args[1][0]?.topic === '__consumer_offsets') await resumed;
    return toLeader.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const backup = takeBackup(old.cluster, world.bucket, { signal });
  await supersede(() => commit(100));
  resume();
  await world.finish(backup);
  await world.restore(fresh);
  expect(await offsetsIn(fresh)).toEqual([100]);
});

it.each([
  ['copies a key that is overwritten and compacted before it is copied', 1, []],
  [
    'warns if that happens in every pass',
    Number.POSITIVE_INFINITY,
    [expect.stringMatching(/^keys of orders may be stale/)],
  ],
])('a backup %s', async (_, slowPasses, warnings) => {
  const { world, old, fresh } = await start({ 'cleanup.policy': 'compact' });
  const producer = new Producer(old.cluster);
  const write = () => producer.send('orders', [{ key: 'a', value: 'v' }]);
  await world.finish(write());
  let passes = 0;
  const { toLeader } = Cluster.prototype;
  const spy = vi.spyOn(Cluster.prototype, 'toLeader').mockImplementation(async function (this: Cluster, ...args) {
    const isCopy = (args[2] as unknown) === FETCH && args[1][0]?.topic === 'orders';
    for (let round = isCopy && passes++ < slowPasses ? 4 : 0; round > 0; round--) {
      await world.sleep(7000);
      await write();
    }
    return toLeader.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  expect((await world.backUp(old)).warnings).toEqual(warnings);
  spy.mockRestore();
  if (warnings.length > 0) return;
  await world.restore(fresh);
  const { batches = [] } = await world.finish(
    readPart(fresh.cluster, { topic: 'orders', partition: 0, offset: 0 }, STORED_BATCHES),
  );
  expect(batches.flatMap((batch) => [...records(batch)]).at(-1)).toMatchObject({ offset: 4, key: Buffer.from('a') });
});

it('a topic that is created while a backup starts is not archived without its offsets', async () => {
  const { world, old, fresh } = await start();
  await world.createQueue(old);
  const { metadata } = Cluster.prototype;
  let late: Promise<unknown> | undefined;
  const spy = vi.spyOn(Cluster.prototype, 'metadata').mockImplementation(async function (this: Cluster, ...args) {
    const listed = await metadata.apply(this, args);
    if (args[0] !== null) return listed;
    late ??= new Producer(old.cluster).send('late', [{ value: 'a' }]);
    await late;
    return listed;
  });
  onTestFinished(() => spy.mockRestore());
  await world.backUp(old);
  expect(late).toBeDefined();
  const restored = (await world.restore(fresh)).topics.map(({ topic }) => topic);
  expect([restored.includes('orders'), restored.includes('late')]).toEqual([true, false]);
});

it('a backup keeps delayed messages that are delivered and compacted away before they are copied', async () => {
  const { world, old, fresh, send } = await start();
  const producer = new Producer(old.cluster);
  await send({ value: 'due', partition: 0, delayMs: 3000 });
  const segments = { name: 'segment.ms', value: '100', configOperation: AlterConfigOp.SET };
  await world.finish(
    alterConfigs(old.cluster, { type: ConfigResourceType.TOPIC, name: '__scheduled_messages' }, [segments]),
  );
  let stall: Promise<void> | undefined;
  const scheduleMore = async (): Promise<void> => {
    for (let round = 0; round < 4; round++) {
      await world.sleep(7000);
      await producer.send('orders', [{ value: 'later', partition: 0, delayMs: 3_600_000 }]);
    }
  };
  const { toLeader } = Cluster.prototype;
  const spy = vi.spyOn(Cluster.prototype, 'toLeader').mockImplementation(async function (this: Cluster, ...args) {
    const isCopy = (args[2] as unknown) === FETCH && Object(args[3]).maxBytes > 1;
    if (isCopy) stall ??= scheduleMore();
    if (isCopy) await stall;
    return toLeader.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  expect((await world.backUp(old)).warnings).toEqual([]);
  await world.restore(fresh);
  await world.run(5000);
  const { batches = [] } = await world.finish(
    readPart(fresh.cluster, { topic: 'orders', partition: 0, offset: 0 }, STORED_BATCHES),
  );
  expect(batches.flatMap((batch) => [...records(batch)]).map(({ value }) => `${value}`)).toEqual(['due']);
});

it('a restore to a time has the delayed messages of a topic that only the later backup selects', async () => {
  const { world, old, fresh, send } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'other' }));
  await send({ value: 'pending', partition: 0, delayMs: 3_600_000 });
  await world.backUp(old, { topics: ['other'] });
  await world.run(500);
  const atMs = world.time.now();
  await world.run(500);
  await world.backUp(old, { topics: ['other', 'orders'] });
  expect(await world.restore(fresh, { topics: ['orders'], atMs })).toMatchObject({ delayedMessages: 1 });
});

it.each([true, false])('a restore to a time warns if the commits of that time are gone (%s)', async (isCompacted) => {
  const { world, old, fresh, advance, commit, supersede, offsetsIn } = await start();
  await advance(0, 10);
  await world.backUp(old);
  await advance(10, 100);
  const atMs = world.time.now();
  await world.run(500);
  await advance(100, 110);
  if (isCompacted) await supersede(() => commit(110));
  await world.backUp(old);
  const { warnings } = await world.restore(fresh, { atMs });
  expect([await offsetsIn(fresh), warnings]).toEqual(
    isCompacted ? [[10], [expect.stringMatching(/position of billing .* may repeat records/)]] : [[100], []],
  );
});

it('a restore to a time warns about a group that was deleted, and compacted away, before the next backup', async () => {
  const { world, old, fresh, advance, supersede } = await start();
  await advance(0, 10);
  await world.backUp(old);
  await advance(10, 100);
  const atMs = world.time.now();
  await world.run(500);
  await world.finish(old.cluster.toCoordinator('billing', DELETE_GROUPS, { groupsNames: ['billing'] }, () => {}));
  await world.finish(ensureTopic(old.cluster, { name: 'other' }));
  await supersede(() =>
    world.finish(commitOffsets(old.cluster, 'other', [{ topic: 'other', partition: 0, offset: 0 }])),
  );
  await world.backUp(old);
  const { warnings } = await world.restore(fresh, { atMs, topics: ['orders'] });
  expect(warnings).toEqual([expect.stringMatching(/position of billing .* may repeat records/)]);
});

it.each([true, false])('a restore to a time warns if keys of that time may be gone (%s)', async (isCompacted) => {
  const { world, old, fresh, send, supersede } = await start({ 'cleanup.policy': 'compact', 'delete.retention.ms': 1 });
  await send({ key: 'a', value: 'good' }, { key: 'b', value: 'good' });
  await world.run(500);
  await world.backUp(old);
  await world.run(500);
  const atMs = world.time.now();
  await world.run(500);
  const spoil = () => send({ key: 'a', value: 'bad' });
  await (isCompacted ? supersede(spoil) : spoil());
  await world.backUp(old);
  const warning = expect.stringMatching(/orders-0 .* stale or missing.* --backup/);
  expect((await world.restore(fresh, { atMs, dryRun: true })).warnings).toEqual(isCompacted ? [warning] : []);
  expect((await world.restore(fresh)).warnings).toEqual([]);
});

it('a topic that is restored to a time after its deletion gets its offsets back', async () => {
  const { world, old, advance, offsetsIn } = await start();
  await advance(0, 100);
  await world.backUp(old);
  await world.run(500);
  await world.deleteTopic(old, 'orders');
  await world.run(2000);
  const atMs = world.time.now();
  await world.run(500);
  await world.backUp(old);
  await world.restore(old, { topics: ['orders'], atMs });
  expect(await offsetsIn(old)).toEqual([100]);
});

it.each(['before its deletion', 'after its deletion', 'before a gap', 'before a narrower backup'])(
  'a topic that is restored to a time %s keeps the delayed messages of the backup that has its records',
  async (when) => {
    const { world, old, fresh, send } = await start();
    await world.finish(ensureTopic(old.cluster, { name: 'other' }));
    await send({ value: 'plain' });
    await send({ value: 'soon', partition: 0, delayMs: 20_000 }, { value: 'late', partition: 0, delayMs: 3_600_000 });
    await world.backUp(old);
    await world.run(25_000);
    await send({ value: 'added', partition: 0, delayMs: 3_600_000 });
    if (when === 'after its deletion') await world.deleteTopic(old, 'orders');
    await world.run(2000);
    const atMs = world.time.now();
    await world.run(500);
    if (when === 'before its deletion') await world.deleteTopic(old, 'orders');
    if (when === 'before a gap') await world.finish(deleteRecords(old.cluster, [{ topic: 'orders', partition: 0 }], 2));
    await world.backUp(old, when === 'before a narrower backup' ? { full: true, topics: ['other'] } : {});
    // The later backup has the added message, unless the deletion or the selection has removed it.
    const hasAdded = when === 'before its deletion' || when === 'before a gap';
    expect((await world.restore(fresh, { topics: ['orders'], atMs })).delayedMessages).toBe(hasAdded ? 3 : 2);
    await world.run(5000);
    expect(await world.finish(scheduledCount(fresh.cluster, ['orders']))).toBe(hasAdded ? 2 : 1);
    const { batches = [] } = await world.finish(
      readPart(fresh.cluster, { topic: 'orders', partition: 0, offset: 0 }, STORED_BATCHES),
    );
    expect(batches.flatMap((batch) => [...records(batch)]).map(({ value }) => `${value}`)).toEqual(['plain', 'soon']);
  },
);

it('a restore to a time warns if only the earlier backup has the history of the groups', async () => {
  const { world, old, fresh, advance } = await start();
  await advance(0, 10);
  await world.backUp(old);
  await world.run(500);
  const atMs = world.time.now();
  await world.run(500);
  const archive = new Archive(world.bucket);
  const later = await world.finish(archive.readBackup((await world.backUp(old)).id!));
  await world.finish(archive.writeBackup({ ...later, topics: later.topics.filter(({ role }) => role === 'data') }));
  const { warnings } = await world.restore(fresh, { atMs });
  expect(warnings).toContainEqual(expect.stringMatching(/^__consumer_offsets is not in backup/));
});

it('a topic and a queue that are newer than the preceding backup get their ACLs and configs', async () => {
  const world = new Sites(1);
  const old = await world.open(AUTHORIZER);
  const fresh = await world.open(AUTHORIZER);
  const rule = { host: '*', operation: AclOperation.READ, permissionType: AclPermission.ALLOW };
  const grant = (principal: string, resourceType: number, resourceName: string, patternType: number) =>
    world.finish(addAcls(old.cluster, [{ ...rule, principal, resourceType, resourceName, patternType }]));
  await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
  await grant('User:before', ResourceType.TOPIC, 'orders', PatternType.LITERAL);
  await world.backUp(old);
  await grant('User:worker', ResourceType.TOPIC, 'job', PatternType.PREFIXED);
  await grant('User:worker', ResourceType.GROUP, 'jobs', PatternType.LITERAL);
  await world.createQueue(old);
  const atMs = world.time.now();
  await world.run(500);
  await grant('User:after', ResourceType.TOPIC, 'orders', PatternType.LITERAL);
  await world.backUp(old);
  const { warnings } = await world.restore(fresh, { atMs, allAcls: true });
  const acls = (await world.finish(readAcls(fresh.cluster)))!;
  expect(acls.map(({ principal, resourceName }) => `${principal} ${resourceName}`).sort()).toEqual([
    'User:before orders',
    'User:worker jobs',
    'User:worker jobs',
  ]);
  expect(Object.values(await world.finish(configsOfGroup(fresh.cluster, 'jobs')))).toEqual(
    expect.arrayContaining(['read_committed', 'dlq.jobs']),
  );
  expect(warnings).toContainEqual(expect.stringMatching(/^ACLs were changed between/));
});

it("a recreated topic does not get its predecessor's queue position", async () => {
  const { world, old, fresh, send } = await start();
  const position = { group: 'mail', topic: 'orders', partition: 0, metadata: '', isShareGroup: true };
  await send({ value: 'a' }, { value: 'b' });
  await world.finish(writeGroupOffsets(old.cluster, [{ ...position, offset: 2 }]));
  await world.backUp(old);
  await world.deleteTopic(old, 'orders');
  await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
  await world.finish(new Producer(old.cluster).send('orders', Array(3).fill({ value: 'new' })));
  await world.finish(writeGroupOffsets(old.cluster, [{ ...position, offset: 1 }]));
  const atMs = world.time.now();
  await world.run(500);
  await world.backUp(old);
  await world.restore(fresh, { atMs });
  expect(await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders'])))).toMatchObject([{ offset: 1 }]);
});

it("a deleted topic is restored with its own ACLs, and not with its successor's", async () => {
  const world = new Sites(1);
  const old = await world.open(AUTHORIZER);
  const rule = { host: '*', operation: AclOperation.READ, permissionType: AclPermission.ALLOW };
  const resource = { resourceType: ResourceType.TOPIC, resourceName: 'orders', patternType: PatternType.LITERAL };
  const create = async (principal: string) => {
    await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
    await world.finish(addAcls(old.cluster, [{ ...rule, ...resource, principal }]));
    await world.backUp(old);
  };
  await create('User:alice');
  const atMs = world.time.now();
  await world.deleteTopic(old, 'orders');
  await create('User:bob');
  const options = { atMs, topics: ['orders'], renames: new Map([['orders', 'old']]), dryRun: true };
  expect((await world.restore(old, options)).aclRules).toMatchObject([{ principal: 'User:alice' }]);
});

it("a restore warns of repeated deliveries if only the earlier backup has the scheduler's log", async () => {
  const { world, old, fresh, send } = await start();
  await send({ value: 'soon', partition: 0, delayMs: 20_000 });
  await world.backUp(old);
  await world.run(25_000);
  const atMs = world.time.now();
  await world.run(500);
  const archive = new Archive(world.bucket);
  const later = await world.finish(archive.readBackup((await world.backUp(old)).id!));
  await world.finish(archive.writeBackup({ ...later, topics: later.topics.filter(({ role }) => role === 'data') }));
  const { warnings } = await world.restore(fresh, { atMs, dryRun: true });
  expect(warnings).toContainEqual(expect.stringMatching(/^delayed messages .* are delivered again/));
});

it('a topic that was restored after the requested time does not supply its later queue position', async () => {
  const { world, old, fresh, send } = await start();
  const position = { group: 'mail', topic: 'orders', partition: 0, metadata: '', isShareGroup: true };
  await send({ value: 'a' }, { value: 'b' });
  await world.finish(writeGroupOffsets(old.cluster, [{ ...position, offset: 1 }]));
  await world.backUp(old);
  const atMs = world.time.now();
  await world.deleteTopic(old, 'orders');
  await world.restore(old, { topics: ['orders'] });
  await world.finish(writeGroupOffsets(old.cluster, [{ ...position, offset: 2 }]));
  await world.backUp(old);
  await world.restore(fresh, { atMs });
  expect(await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders'])))).toMatchObject([{ offset: 1 }]);
});

it("a deleted topic does not get its successor's offset if compaction has removed the deletion", async () => {
  const { world, old, fresh, advance, commit, supersede, offsetsIn } = await start();
  await advance(0, 10);
  await world.backUp(old);
  await world.deleteTopic(old, 'orders');
  for (const name of ['orders', 'other']) await world.finish(ensureTopic(old.cluster, { name }));
  await commit(3);
  const atMs = world.time.now();
  await supersede(() =>
    world.finish(commitOffsets(old.cluster, 'other', [{ topic: 'other', partition: 0, offset: 0 }])),
  );
  await world.backUp(old);
  await world.restore(fresh, { atMs, topics: ['orders'] });
  expect(await offsetsIn(fresh)).toEqual([10]);
});

it.each([
  { hasTopicId: true, hasEarlier: true, offset: 5, warning: 'skips the records in between' },
  { hasTopicId: false, hasEarlier: true, offset: 5, warning: 'skips the records in between' },
  { hasTopicId: true, hasEarlier: false, offset: 5, warning: 'skips the records in between' },
  { hasTopicId: false, hasEarlier: false, offset: 10, warning: 'may repeat or skip records' },
])(
  "a recreated topic does not get its predecessor's offset unnoticed if compaction has removed the deletion (%j)",
  async ({ hasTopicId, hasEarlier, offset, warning }) => {
    const { world, old, fresh, advance, commit, supersede, offsetsIn } = await start();
    // Older Kafka releases store commits without a topic ID.
    const { newOffsetCommitValue: newValue } = offsetRecords;
    const spy = vi.spyOn(offsetRecords, 'newOffsetCommitValue');
    onTestFinished(() => spy.mockRestore());
    if (!hasTopicId) spy.mockImplementation((fields) => newValue({ ...fields, topicId: ZERO_UUID }));
    await advance(0, 10);
    // An incremental backup keeps its predecessor's segments, and with them this commit.
    await world.backUp(old);
    await world.deleteTopic(old, 'orders');
    await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
    await world.finish(new Producer(old.cluster).send('orders', Array(20).fill({ value: 'new' })));
    await commit(3);
    const atMs = world.time.now();
    await supersede(() => commit(5));
    const { id } = await world.backUp(old);
    const { warnings } = await world.restore(fresh, { atMs, ...(!hasEarlier && { backupId: id! }) });
    expect(await offsetsIn(fresh)).toEqual([offset]);
    expect(warnings).toContainEqual(expect.stringMatching(`position of billing .* ${warning}`));
  },
);

it('a restore to a time does not read a recreated topic that it does not select', async () => {
  const { world, old, fresh, send } = await start();
  await world.finish(new Producer(old.cluster).send('other', [{ value: 'a' }]));
  await send({ value: 'a' });
  await world.backUp(old);
  await world.deleteTopic(old, 'orders');
  const atMs = world.time.now();
  await world.restore(old, { topics: ['orders'] });
  await world.backUp(old);
  const read = vi.spyOn(Archive.prototype, 'readSegment');
  onTestFinished(() => read.mockRestore());
  await world.restore(fresh, { atMs, topics: ['other'], dryRun: true });
  const keys = read.mock.calls.map(([key]) => key).join();
  expect([keys.includes('other'), keys.includes('orders')]).toEqual([true, false]);
});

it.each([
  { retentionMs: 5000, isCompacted: true, warns: true },
  { retentionMs: 5000, isCompacted: false, warns: false },
  { retentionMs: 60_000, isCompacted: true, warns: false },
])('a mirror warns only if it may have missed tombstones while it was stopped: %o', async (each) => {
  const { world, old, fresh, send, supersede } = await start({
    'cleanup.policy': 'compact',
    'delete.retention.ms': `${each.retentionMs}`,
    'min.cleanable.dirty.ratio': each.isCompacted ? '0' : '1',
  });
  const missed = async () => {
    await world.mirror(old, fresh);
    await world.run(3000);
    return (await world.finish(describeMirror(fresh.cluster, 'old'))).topics[0]!.missed;
  };
  // Neither compaction before the first copy nor the age of the records is a reason to warn.
  await supersede(() => send({ key: 'gone', value: 'a', timestamp: 1 }));
  expect(await missed()).toBeNull();
  await world.finish(stopMirror(fresh.cluster, 'old'));
  await send({ key: 'gone', value: null });
  await supersede(() => send({ key: each.isCompacted ? 'other' : `${world.time.now()}`, value: 'a' }));
  expect(await missed()).toEqual(each.warns ? expect.stringMatching(/orders may .*delete\.retention\.ms/) : null);
  expect((await world.promote(fresh)).notCopied.join().includes('tombstones')).toBe(each.warns);
});

it('a mirror warns of missed tombstones after its broker was killed, and can be promoted by force', async () => {
  const { world, old, fresh, send, supersede } = await start({
    'cleanup.policy': 'compact',
    'delete.retention.ms': '20000',
    'min.cleanable.dirty.ratio': '0',
  });
  await send({ key: 'gone', value: 'a' });
  await world.mirror(old, fresh);
  await world.run(3000);
  world.kill(fresh);
  await send({ key: 'gone', value: null });
  await supersede(() => send({ key: 'other', value: 'a' }));
  await world.revive(fresh);
  await world.run(3000);
  expect((await world.promote(fresh, { force: true })).notCopied.join()).toContain('missed tombstones');
});
