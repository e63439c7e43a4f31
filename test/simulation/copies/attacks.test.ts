/** Sources, archives and unlucky timing that must not cost the destination its jobs, its ACLs or its schemas. */

import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { BatchView, type NewRecord } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import * as control from '../../../protocol/records/control.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import * as mirrorRules from '../../../protocol/samsa/mirror.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../../protocol/schema/76-share-group-heartbeat.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import * as aclRequests from '../../../src/admin/acls.ts';
import { Archive } from '../../../src/admin/backup/archive.ts';
import * as clusterState from '../../../src/admin/backup/cluster-state.ts';
import { prune, verify } from '../../../src/admin/backup/maintenance.ts';
import { tierSource } from '../../../src/admin/backup/tier-source.ts';
import { addAcls, readAcls } from '../../../src/admin/copy/acls.ts';
import { configsOfGroup, topicsOfLocalQueues } from '../../../src/admin/copy/group-configs.ts';
import { clampedTo, readGroupOffsets, writeGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { groupsThatFit } from '../../../src/admin/copy/groups.ts';
import { findPending } from '../../../src/admin/copy/pending-messages.ts';
import { MetadataSync } from '../../../src/admin/mirror/metadata-sync.ts';
import { createMirrorTopic, promoteTopics } from '../../../src/admin/mirror/mirror-topics.ts';
import { describeMirror, promoteMirror, stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import { MirrorPartitionWriter, sendMirrorOperation } from '../../../src/admin/mirror/partition-writer.ts';
import * as mirrorSteps from '../../../src/broker/log/appends/mirror-batches.ts';
import { MessageScheduler } from '../../../src/broker/scheduler/message-scheduler.ts';
import { decodeCopy, schedulerRecordSerde } from '../../../src/broker/scheduler/records.ts';
import { Usage } from '../../../src/broker/scheduler/usage.ts';
import * as deliveries from '../../../src/broker/share/deliveries.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { readPart, STORED_BATCHES } from '../../../src/client/consume/scan.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { deleteTopics, ensureTopic } from '../../../src/client/resources/topics.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { excerpt } from '../../../src/common/records/excerpt.ts';
import { formatManifest, keyOf } from '../../../src/common/storage/manifest.ts';
import { bytesSource } from '../../../src/common/storage/store.ts';
import * as api from '../../support/apis.ts';
import { CLIENT } from '../broker-cluster.ts';
import { AUTHORIZER, Sites, signal } from './sites.ts';

async function start(settings = {}) {
  const world = new Sites(1);
  return { world, old: await world.open(settings), fresh: await world.open(settings) };
}

it.each(['samsa.retry.jobs', 'dlq.jobs.resolved'])(
  "a restore adds %s to this cluster's own queue only if --topics names it",
  async (topic) => {
    const { world, old, fresh } = await start();
    await world.createQueue(fresh);
    await world.finish(new Producer(old.cluster).send(topic, [{ value: '"injected"' }]));
    await world.backUp(old);
    for (const options of [{}, { dryRun: true }, { topics: ['*'] }]) {
      await expect(world.restore(fresh, options)).rejects.toThrow(`${topic} would change a queue of this cluster`);
    }
    expect(await world.work(fresh)).toEqual([]);
    expect((await world.restore(fresh, { topics: [topic] })).topics).toMatchObject([{ topic }]);
  },
);

it.each(['restore', 'mirror'] as const)(
  "a %s does not supply the dead-letter topic of this cluster's own queue",
  async (how) => {
    const { world, old, fresh } = await start();
    await world.createQueue(fresh);
    await world.deleteTopic(fresh, 'dlq.jobs');
    await world.finish(new Producer(old.cluster).send('dlq.jobs', [{ value: '"injected"' }]));
    const outcome = await (how === 'restore'
      ? world.backUp(old).then(() => world.restore(fresh))
      : world.mirror(old, fresh).then(() => world.promote(fresh))
    ).then(({ notCopied }) => notCopied.join(), String);
    expect(outcome).toMatch(/dlq\.jobs .*would change a queue of this cluster/);
    expect((await world.finish(fresh.cluster.metadata(null))).topics.map(({ name }) => name)).not.toContain('dlq.jobs');
  },
);

it('a mirror reports at its start that it will withhold the topic of a local queue', async () => {
  const { world, old, fresh } = await start();
  await world.createQueue(fresh);
  await world.finish(new Producer(old.cluster).send('samsa.retry.jobs', [{ value: '"injected"' }]));
  expect(await world.mirror(old, fresh)).toMatchObject({
    topics: [],
    warnings: [expect.stringMatching(/samsa\.retry\.jobs .*would change a queue/)],
  });
});

it("a copy cannot block the dead-letter topic of this cluster's own queue with a colliding name", async () => {
  const { world, fresh } = await start();
  await world.createQueue(fresh);
  await world.deleteTopic(fresh, 'dlq.jobs');
  const colliding = ['dlq_jobs', 'DLQ.jobs', 'samsa.retry.JOBS', 'Jobs.resolved'];
  const names = [...colliding, 'dlq-jobs', 'jobs_resolved', 'samsa_retry_jobs'];
  expect([...(await world.finish(topicsOfLocalQueues(fresh.cluster, names, ['jobs'])))]).toEqual(colliding);
});

/** The restoring user may do everything, except with the resource that has an ACL for someone else. */
async function startWithHidden(resourceType: number, resourceName: string, topic: string) {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open({
    ...AUTHORIZER,
    'super.users': 'User:root',
    'allow.everyone.if.no.acl.found': 'true',
  });
  await world.finish(ensureTopic(fresh.cluster, { name: 'secret' }));
  const position = { group: 'pay', topic: 'secret', partition: 0, offset: 0, metadata: '', isShareGroup: true };
  await world.finish(writeGroupOffsets(fresh.cluster, [position]));
  const on = { resourceType, resourceName, patternType: PatternType.LITERAL, host: '*' };
  const rule = { ...on, principal: 'User:*', permissionType: AclPermission.ALLOW };
  const operations = [AclOperation.ALTER_CONFIGS, AclOperation.CREATE];
  const onRetries = {
    ...rule,
    resourceType: ResourceType.TOPIC,
    resourceName: 'samsa.retry.pay',
    operation: AclOperation.ALL,
  };
  await world.finish(addAcls(fresh.cluster, [onRetries, ...operations.map((operation) => ({ ...rule, operation }))]));
  await world.finish(ensureTopic(old.cluster, { name: topic }));
  const configs = { 'errors.deadletterqueue.topic.name': 'dlq.mallory' };
  const archive = new Archive(world.bucket);
  const backup = await world.finish(archive.readBackup((await world.backUp(old)).id!));
  await world.finish(archive.writeBackup({ ...backup, groupConfigs: [{ group: 'pay', configs }] }));
  return { world, fresh };
}

it.each([
  ['topic', ResourceType.TOPIC, 'secret'],
  ['group', ResourceType.GROUP, 'pay'],
])('a restore does not configure a queue whose %s its user may not describe', async (_, type, name) => {
  const { world, fresh } = await startWithHidden(type, name, 'orders');
  const { notCopied } = await world.restore(fresh);
  expect(await world.finish(configsOfGroup(fresh.cluster, 'pay'))).toEqual({});
  expect(notCopied).toContainEqual(expect.stringMatching(/keep their configs: pay$/));
});

it.each(['samsa.retry.pay', 'secret.resolved'])(
  'a restore does not add %s to a queue whose topic its user may not describe',
  async (topic) => {
    const { world, fresh } = await startWithHidden(ResourceType.TOPIC, 'secret', topic);
    await expect(world.restore(fresh, { dryRun: true })).rejects.toThrow(`${topic} would change a queue`);
  },
);

it("a mirror warns if a queue of this cluster has inherited the source's dead-letter topic", async () => {
  const { world, old, fresh } = await start();
  await world.createQueue(old);
  await world.mirror(old, fresh);
  await world.run(8000);
  const notes = async () => (await world.finish(describeMirror(fresh.cluster, 'old'))).notes;
  expect(await notes()).toEqual([]);
  await world.finish(ensureTopic(fresh.cluster, { name: 'pay' }));
  await world.finish(
    writeGroupOffsets(fresh.cluster, [
      { group: 'jobs', topic: 'pay', partition: 0, offset: 0, metadata: '', isShareGroup: true },
    ]),
  );
  await world.run(8000);
  expect(await notes()).toContainEqual(
    expect.stringMatching(/source supplies the retry or dead-letter topic .* jobs$/),
  );
});

it.each([
  ["a local user's name", (_: number, world: Sites) => world.network.host(CLIENT).address],
  ['a new name for each', (id: number) => `User:${id}`],
])('copied delayed messages with %s as their owner leave room for local users', async (_, ownerOf) => {
  const world = new Sites(1);
  const site = await world.open({ 'samsa.scheduler.max.messages': '400' });
  const topic = { name: 'copy', partitions: 1, configs: new Map(), mirror: 'old', source: 'x' };
  await world.finish(createMirrorTopic(site.cluster, topic));
  const { topicId } = await world.finish(site.cluster.retrying(() => site.cluster.topic('copy')));
  const place = { topic: 'copy', partition: 0 };
  const flood = async () => {
    for (let id = 0; id < 400; id++) {
      const value = {
        topicId,
        partition: 0,
        dueMs: 2 ** 42,
        key: null,
        value: null,
        headers: [],
        owner: ownerOf(id, world),
      };
      const batch = buildBatch([
        { timestamp: 0, ...schedulerRecordSerde.encode({ kind: 'message', key: { id }, value }) },
      ]);
      await site.cluster.retrying(() => sendMirrorOperation(site.cluster, place, 'schedule', batch));
    }
  };
  await expect(world.finish(flood())).rejects.toThrow('too many scheduled messages');
  for (let job = 0; job < 10; job++) await world.finish(site.jobs.add('local', { delayMs: 60_000 }));
});

it('a restore and a promotion check first that the delayed messages fit', async () => {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open({ 'samsa.scheduler.max.messages': '100' });
  const jobs = (length: number) => Array.from({ length }, () => ({ value: '"a"', delayMs: 3_600_000 }));
  await world.finish(old.jobs.send(jobs(61)));
  await world.finish(new Producer(fresh.cluster).send('own', jobs(20)));
  await world.backUp(old);
  const lack = /room for 60 delayed messages, not for 61; raise samsa.scheduler.max.messages/;
  for (const dryRun of [true, false]) await expect(world.restore(fresh, { dryRun })).rejects.toThrow(lack);
  expect((await world.mirror(old, fresh)).warnings).toEqual([expect.stringMatching(lack)]);
  promoteMirror(fresh.cluster, 'old').catch(() => {});
  await world.run(20_000);
  expect(await world.finish(describeMirror(fresh.cluster, 'old'))).toMatchObject({
    state: 'promoting',
    waitingFor: expect.stringMatching(lack),
  });
});

it('a stalled promotion reports the delayed messages that the source has delivered and compacted away', async () => {
  const { world, old, fresh } = await start();
  await world.finish(old.jobs.add('soon', { delayMs: 30_000 }));
  const later = () => world.finish(old.jobs.add('later', { delayMs: 3_600_000 }));
  await later();
  const changes = Object.entries({ 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' }).map(([name, value]) => ({
    name,
    value,
    configOperation: AlterConfigOp.SET,
  }));
  await world.finish(
    alterConfigs(old.cluster, { type: ConfigResourceType.TOPIC, name: '__scheduled_messages' }, changes),
  );
  await world.mirror(old, fresh);
  let isStalled = true;
  const { toLeader } = Cluster.prototype;
  const spy = vi.spyOn(Cluster.prototype, 'toLeader').mockImplementation(function (this: Cluster, ...args) {
    const isCopying =
      (args[2] as unknown) === FETCH && args[1][0]?.topic === '__scheduled_messages' && Object(args[3]).maxBytes > 1;
    return isStalled && isCopying ? Promise.reject(new Error('unreachable')) : toLeader.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const promotion = promoteMirror(fresh.cluster, 'old', { idleMs: 2000 });
  await world.run(35_000);
  await later();
  await world.run(40_000);
  isStalled = false;
  const { copied, notCopied } = await world.finish(promotion);
  expect(copied!.delayedMessages).toBe(1);
  expect(notCopied.slice(0, 2)).toEqual([
    expect.stringContaining('up to 1 delayed message,'),
    expect.stringContaining('which are left behind: jobs-0 from offset 0'),
  ]);
});

it("a source cannot add ACLs to a topic or group that has become the destination's own", async () => {
  const { world, old, fresh } = await start(AUTHORIZER);
  const rule = { host: '*', operation: AclOperation.ALL, permissionType: AclPermission.ALLOW };
  const acls = (principal: string): Acl[] => [
    { ...rule, principal, patternType: PatternType.LITERAL, resourceType: ResourceType.TOPIC, resourceName: 'pay' },
    { ...rule, principal, patternType: PatternType.LITERAL, resourceType: ResourceType.GROUP, resourceName: 'hr' },
  ];
  for (const name of ['orders', 'pay']) await world.finish(ensureTopic(old.cluster, { name }));
  await world.finish(commitOffsets(old.cluster, 'hr', [{ topic: 'orders', partition: 0, offset: 0 }]));
  await world.finish(addAcls(old.cluster, acls('User:alice')));
  await world.mirror(old, fresh);
  await world.run(8000);
  await world.finish(stopMirror(fresh.cluster, 'old'));
  await world.deleteTopic(fresh, 'pay');
  await world.finish(ensureTopic(fresh.cluster, { name: 'pay' }));
  await world.finish(commitOffsets(fresh.cluster, 'hr', [{ topic: 'pay', partition: 0, offset: 0 }]));
  await world.finish(addAcls(old.cluster, acls('User:mallory')));
  await world.mirror(old, fresh, { topics: ['orders'] });
  const { notCopied } = await world.promote(fresh);
  for (const name of ['pay', 'hr']) {
    expect(notCopied).toContainEqual(expect.stringMatching(`review the ACLs of ${name}$`));
  }
  const principals = (await world.finish(readAcls(fresh.cluster)))!.map(({ principal }) => principal);
  expect(principals).toEqual(['User:alice', 'User:alice']);
});

it('a marker that the source has itself copied does not end a transaction of one of its own producers', async () => {
  const world = new Sites(1);
  const { cluster } = await world.open();
  const topic = { name: 'copy', partitions: 1, configs: new Map(), mirror: 'old', source: 'x' };
  await world.finish(createMirrorTopic(cluster, topic));
  const place = { topic: 'copy', partition: 0 };
  const append = (records: Buffer) =>
    world.finish(cluster.retrying(() => sendMirrorOperation(cluster, place, 'append', records)));
  // This stores the ID 2^52 + 7, which must stay distinct from the source's ID 2^52 + 7.
  await append(buildBatch([EMPTY], { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true }));
  const marker = { producerEpoch: 0, timestamp: 0, coordinatorEpoch: 0, baseOffset: 1 };
  await append(buildEndTxnMarker({ ...marker, type: 'commit', producerId: 2 ** 52 + 7 }));
  const { log } = world.nodes[0]!.broker.replicas.get(place);
  expect(log.lastStableOffset).toBe(0);
  await append(buildEndTxnMarker({ ...marker, type: 'commit', producerId: 7, baseOffset: 2 }));
  expect(log.lastStableOffset).toBe(3);
});

it.each(['restore', 'mirror'] as const)('a %s does not supply the topic of the schema registry', async (how) => {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open({ 'schema.registry.topic': 'registry' });
  await world.finish(new Producer(old.cluster).send('registry', [{ key: '{}', value: '{}' }]));
  await world.backUp(old);
  const outcome = await (how === 'restore'
    ? world.restore(fresh, { dryRun: true })
    : world
        .mirror(old, fresh)
        .then(() => world.run(8000))
        .then(() => world.finish(describeMirror(fresh.cluster, 'old')))
  ).then((result) => JSON.stringify(result), String);
  expect(outcome).toContain('registry is a system topic');
});

it.each(['restore', 'mirror'] as const)(
  'a %s gives no dead-letter topic to a running queue of this cluster that has not fetched yet',
  async (how) => {
    const { world, old, fresh } = await start();
    await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
    const position = { group: 'pay', topic: 'orders', partition: 0, offset: 0, metadata: '', isShareGroup: true };
    await world.finish(writeGroupOffsets(old.cluster, [position]));
    const stolen = { name: 'errors.deadletterqueue.topic.name', value: 'dlq.evil', configOperation: AlterConfigOp.SET };
    await world.finish(alterConfigs(old.cluster, { type: ConfigResourceType.GROUP, name: 'pay' }, [stolen]));
    await world.backUp(old);
    const link = await world.finish(fresh.cluster.retrying(() => fresh.cluster.coordinator('pay')));
    const join = { groupId: 'pay', memberId: 'a', memberEpoch: 0, subscribedTopicNames: ['payments'] };
    await world.run(1000);
    expect(await world.finish(link.send(SHARE_GROUP_HEARTBEAT, join))).toMatchObject({ errorCode: 0 });
    await (how === 'restore' ? world.restore(fresh, { skipActiveGroups: true }) : world.mirror(old, fresh));
    await world.run(8000);
    expect(await world.finish(configsOfGroup(fresh.cluster, 'pay'))).toEqual({});
  },
);

it('a promotion reports the delayed messages that the source schedules or cancels after the cut', async () => {
  const { world, old, fresh } = await start();
  const { id } = await world.finish(old.jobs.add('cancelled', { delayMs: 3_600_000 }));
  await world.finish(old.jobs.add('delivered', { delayMs: 20_000 }));
  await world.mirror(old, fresh);
  let isStalled = true;
  const { toLeader } = Cluster.prototype;
  const spy = vi.spyOn(Cluster.prototype, 'toLeader').mockImplementation(function (this: Cluster, ...args) {
    const isCopying =
      (args[2] as unknown) === FETCH && args[1][0]?.topic === '__scheduled_messages' && Object(args[3]).maxBytes > 1;
    return isStalled && isCopying ? Promise.reject(new Error('unreachable')) : toLeader.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const promotion = promoteMirror(fresh.cluster, 'old', { idleMs: 2000 });
  await world.run(25_000);
  await world.finish(old.jobs.cancel(id!));
  await world.finish(old.jobs.add('late', { delayMs: 3_600_000 }));
  await world.run(1000);
  isStalled = false;
  expect((await world.finish(promotion)).notCopied).toContainEqual(
    expect.stringContaining('scheduled or cancelled 2 delayed messages'),
  );
});

it('a delivery is not mistaken for a batch of an earlier cluster that had the same producer ID', async () => {
  const { world, old, fresh } = await start();
  const topic = { name: 'jobs', partitions: 1, configs: new Map(), mirror: 'restore', source: 'x' };
  await world.finish(createMirrorTopic(old.cluster, topic));
  // Every cluster numbers its producers from 0, and an open transaction must still be aborted by each promotion.
  const record = { ...EMPTY, timestamp: world.time.now(), value: Buffer.from('"first"') };
  const header = { producerEpoch: 0, baseSequence: 0 };
  const batches = [0, 1, 2, 3].map((producerId) =>
    buildBatch([record], { ...header, producerId, baseOffset: producerId, isTransactional: producerId === 3 }),
  );
  const place = { topic: 'jobs', partition: 0 };
  await world.finish(
    old.cluster.retrying(() => sendMirrorOperation(old.cluster, place, 'append', Buffer.concat(batches))),
  );
  await world.finish(promoteTopics(old.cluster, ['jobs']));
  await world.finish(old.jobs.add('delayed', { delayMs: 30_000 }));
  await world.mirror(old, fresh);
  let isStalled = true;
  const { toLeader } = Cluster.prototype;
  const spy = vi.spyOn(Cluster.prototype, 'toLeader').mockImplementation(function (this: Cluster, ...args) {
    const isCopying =
      (args[2] as unknown) === FETCH && args[1][0]?.topic === '__scheduled_messages' && Object(args[3]).maxBytes > 1;
    return isStalled && isCopying ? Promise.reject(new Error('unreachable')) : toLeader.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const promotion = promoteMirror(fresh.cluster, 'old', { idleMs: 2000 });
  await world.run(35_000);
  isStalled = false;
  expect((await world.finish(promotion)).copied!.delayedMessages).toBe(1);
  for (const { broker } of world.nodes) {
    const { log } = broker.replicas.get(place);
    expect(log.lastStableOffset).toBe(log.logEndOffset);
  }
});

it('dead letters of compressed jobs are stored compressed, which is left to a worker thread', async () => {
  const run = vi.spyOn(InlineExecutor.prototype, 'run');
  onTestFinished(() => run.mockRestore());
  const world = new Sites(1);
  const site = await world.open();
  await world.createQueue(site);
  const job = '0'.repeat(200_000);
  const records = buildBatch([{ ...EMPTY, timestamp: world.time.now(), value: Buffer.from(`"${job}"`) }], {
    compression: 'gzip',
  });
  const { replicas } = world.nodes[0]!.broker;
  await world.finish(replicas.get({ topic: 'jobs', partition: 0 }).append(records, 'client'));
  await world.work(site, () => 'reject');
  expect(await world.deadLetters(site)).toEqual([job]);
  expect(replicas.get({ topic: 'dlq.jobs', partition: 0 }).log.sizeInBytes).toBeLessThan(2000);
  expect(run.mock.calls.map(([{ name }]) => name)).toContain('compression');
});

it('dead letters that are much larger than their originals are all written', async () => {
  const world = new Sites(1);
  const site = await world.open();
  await world.createQueue(site);
  const record = {
    ...EMPTY,
    timestamp: world.time.now(),
    value: Buffer.from(`"${randomBytes(300_000).toString('hex')}"`),
  };
  const records = buildBatch(Array(16).fill(record), { compression: 'zstd' });
  const { replicas } = world.nodes[0]!.broker;
  await world.finish(replicas.get({ topic: 'jobs', partition: 0 }).append(records, 'client'));
  await world.work(site, () => 'reject');
  const { log } = replicas.get({ topic: 'dlq.jobs', partition: 0 });
  await world.until('all are dead-lettered', () => log.logEndOffset === 16, 60_000);
});

it('a job with as many headers as a reader accepts does not make the dead letters unreadable', async () => {
  const world = new Sites(1);
  const site = await world.open();
  await world.createQueue(site);
  const headers = Array(9999).fill({ key: 'h', value: null });
  const records = buildBatch([{ timestamp: world.time.now(), key: null, value: Buffer.from('"job"'), headers }]);
  await world.finish(world.nodes[0]!.broker.replicas.get({ topic: 'jobs', partition: 0 }).append(records, 'client'));
  await world.work(site, () => 'reject');
  expect(await world.deadLetters(site)).toEqual(['job']);
  // The HTTP API and the console read through `excerpt`.
  const { log } = world.nodes[0]!.broker.replicas.get({ topic: 'dlq.jobs', partition: 0 });
  const read = await world.finish(log.read(0, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' }));
  const limits = { fromOffset: 0, maxRecords: 1, maxBytes: 1 };
  expect(() => excerpt.run({ records: Buffer.concat(read.records), ...limits })).not.toThrow();
});

it('delayed messages that their topic rejects do not keep the broker busy', async () => {
  const world = new Sites(1);
  const { cluster } = await world.open();
  await world.finish(
    new Producer(cluster).send(
      'a',
      Array.from({ length: 100 }, () => ({ value: 'a', partition: 0, delayMs: 2000 })),
    ),
  );
  const compact = { name: 'cleanup.policy', value: 'compact', configOperation: AlterConfigOp.SET };
  await world.finish(alterConfigs(cluster, { type: ConfigResourceType.TOPIC, name: 'a' }, [compact]));
  await world.run(4000);
  const failures = await world.metric('samsa_scheduler_delivery_failures_total');
  expect(failures).toBeGreaterThan(0);
  expect(failures).toBeLessThan(40);
});

const EMPTY = { timestamp: 0, key: null, value: null };

it.each([
  ['is compressed', () => buildBatch([EMPTY], { compression: 'gzip' })],
  ['has headers', () => buildBatch([{ ...EMPTY, headers: [{ key: '', value: null }] }])],
  ['has too many records', () => buildBatch(Array(200_001).fill(EMPTY))],
])("a batch of a source's scheduler log is not decoded if it %s", async (_, build) => {
  const log = {
    async *read() {
      yield [new BatchView(build())];
    },
    isBeforeCut: () => true,
  };
  await expect(findPending(log, new Map())).rejects.toThrow('no scheduler has written');
});

/** A tagged field section with `count` empty fields. */
const tags = (count: number) => Buffer.concat([Buffer.from([count]), Buffer.alloc(2 * count, Buffer.from([9, 0]))]);
const logOf = (...records: NewRecord[]) => ({
  async *read() {
    yield [new BatchView(buildBatch(records))];
  },
  isBeforeCut: () => true,
});

it.each([
  ['a message key', Buffer.alloc(10), null],
  ['a delivery key', Buffer.concat([Buffer.from([0, 2]), Buffer.alloc(20)]), Buffer.alloc(16)],
])("%s in a source's scheduler log cannot have many tagged fields", async (_, fields, value) => {
  const find = (count: number) =>
    findPending(logOf({ timestamp: 0, key: Buffer.concat([fields, tags(count)]), value }), new Map());
  expect(await find(1)).toHaveLength(0);
  await expect(find(100)).rejects.toThrow('too many tagged fields');
});

it('the headers of a copied message cannot have many tagged fields between them', () => {
  const decode = (headers: number) => () => {
    // The version, target, due time, null key and null value, and then headers with an empty key and no value.
    const each = Array(headers).fill(Buffer.concat([Buffer.from([1, 0]), tags(1)]));
    return decodeCopy(
      Buffer.alloc(11),
      Buffer.concat([Buffer.alloc(32), Buffer.from([headers + 1]), ...each, tags(0)]),
    );
  };
  expect(decode(1)).not.toThrow();
  expect(decode(100)).toThrow('too many tagged fields');
});

it("a broker can serve its clients between the records of a source's scheduler log", async () => {
  const clock = new SystemClock();
  let nowMs = 0;
  vi.spyOn(clock, 'monotonic').mockImplementation(() => nowMs++);
  const timeBudget = new TimeBudget(clock);
  const wait = vi.spyOn(timeBudget, 'wait');
  const log = logOf(...Array(20).fill({ timestamp: 0, key: Buffer.alloc(11), value: null }));
  await findPending(log, new Map(), timeBudget);
  expect(wait.mock.calls.length).toBeGreaterThanOrEqual(20);
});

it('a message that is cancelled before its transaction commits is not copied', async () => {
  const key = Buffer.alloc(11);
  const message = (value: Buffer | null, options: object) => buildBatch([{ timestamp: 0, key, value }], options);
  const scheduled = message(Buffer.alloc(22), { producerId: 1, isTransactional: true });
  const commit = buildEndTxnMarker({
    type: 'commit',
    producerId: 1,
    producerEpoch: 0,
    coordinatorEpoch: 0,
    timestamp: 0,
  });
  const pendingIn = (...batches: Buffer[]) => {
    const read = async function* () {
      yield batches.map((each) => new BatchView(each));
    };
    return findPending({ read, isBeforeCut: () => true }, Object.assign(new Map(), { has: () => true }));
  };
  expect(await pendingIn(scheduled, commit)).toHaveLength(1);
  expect(await pendingIn(scheduled, message(null, {}), commit)).toHaveLength(0);
});

it('copied delayed messages are stored a few thousand headers at a time', async () => {
  const { world, old, fresh } = await start();
  const headers = Array(1000).fill({ key: '', value: null });
  const messages = Array(20).fill({ value: 'a', partition: 0, delayMs: 3_600_000, headers });
  await world.finish(new Producer(old.cluster).send('a', messages));
  await world.backUp(old);
  const handle = vi.spyOn(MessageScheduler.prototype, 'handle');
  onTestFinished(() => handle.mockRestore());
  await world.restore(fresh);
  const counts = handle.mock.calls.flatMap(([, { isCopy, batch }]) => (isCopy ? [new BatchView(batch!).count] : []));
  expect(counts.reduce((sum, count) => sum + count)).toBe(20);
  expect(Math.max(...counts)).toBeLessThanOrEqual(5);
});

it('an object name in a tiered storage bucket cannot ask for any number of partitions', async () => {
  const key = `t-${'A'.repeat(22)}/600000/${'0'.repeat(20)}-${'B'.repeat(22)}.log`;
  const store = {
    name: 'the bucket',
    async *list() {
      yield { key };
    },
  };
  // A segment without a manifest is only listed.
  await expect(tierSource(store as never, signal).then(() => {})).rejects.toThrow(`stray objects such as ${key}`);
});

it("a writer that uses the scheduler's producer ID with a higher epoch does not stop deliveries", async () => {
  const world = new Sites(1);
  const { cluster } = await world.open();
  const schedule = async (): Promise<void> => {
    await world.finish(new Producer(cluster).send('a', [{ value: 'a', partition: 0, delayMs: 100 }]));
    await world.run(2000);
  };
  const place = { topic: 'a', partition: 0 };
  await schedule();
  const { batches } = await world.finish(readPart(cluster, { ...place, offset: 0 }, STORED_BATCHES));
  const { producerId } = batches!.at(-1)!;
  const records = buildBatch([EMPTY], { producerId, producerEpoch: 1, baseSequence: 0 });
  const topicData = [{ name: 'a', partitionData: [{ index: 0, records }] }];
  await world.finish((await world.finish(cluster.any())).send(api.produce, { acks: -1, topicData }, { maxVersion: 9 }));
  await schedule();
  expect(await world.metric('samsa_scheduler_delivered_total')).toBe(2);
});

it.each([
  ['coordinator', false],
  ['leader', true],
])("a backup waits for a queue's position while the %s cannot report it", async (_, asksLeader) => {
  const { world, old, fresh } = await start();
  await world.createQueue(old);
  await world.finish(old.jobs.add('finished'));
  await world.work(old);
  await world.finish(old.jobs.add('waiting'));
  const link = await world.finish(old.cluster.coordinator('jobs'));
  const send = link.send.bind(link);
  let failures = 0;
  vi.spyOn(link, 'send').mockImplementation(async (api, body, options) => {
    const isAsked = (api as unknown) === DESCRIBE_SHARE_GROUP_OFFSETS && !!Object(body).asksLeader === asksLeader;
    if (!isAsked || failures > 0) return send(api, body, options);
    failures++;
    const failed = { startOffset: -1, deliveries: null, errorCode: ErrorCode.LEADER_NOT_AVAILABLE };
    const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, ...failed }));
    return { groups: [{ groupId: 'jobs', errorCode: 0, topics: [{ topicName: 'jobs', partitions }] }] } as never;
  });
  await world.move('restore', old, fresh);
  expect(failures).toBe(1);
  expect(await world.work(fresh)).toEqual(['waiting']);
});

it('a promotion without an idle time keeps a job that fails in the source while it catches up', async () => {
  const { world, old, fresh } = await start();
  await world.createQueue(old);
  // Create the retry topic first, because a new topic makes the promotion read the source again.
  await world.finish(old.jobs.add('earlier'));
  await world.work(old, () => 3000);
  await world.run(3000);
  expect(await world.work(old)).toEqual(['earlier']);
  await world.finish(old.jobs.add('a'));
  const producer = new Producer(old.cluster);
  for (let batch = 0; batch < 8; batch++) {
    await world.finish(producer.send('large', [{ value: Buffer.alloc(900_000) }]));
  }
  await world.mirror(old, fresh, { bytesPerSecond: 200_000 });
  await world.run(2000);
  let isPromoted = false;
  const promotion = promoteMirror(fresh.cluster, 'old', { idleMs: 0 }).then(() => {
    isPromoted = true;
  });
  await world.run(2000);
  expect(await world.work(old, () => 120_000)).toEqual(['a']);
  expect(isPromoted).toBe(false);
  await world.finish(promotion);
  world.kill(old);
  await world.run(120_000);
  expect(await world.work(fresh)).toEqual(['a']);
});

it('a backup that could not be read is not written', async () => {
  const { world, old } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'a' }));
  const backup = await world.finish(new Archive(world.bucket).readBackup((await world.backUp(old)).id!));
  const write = (change: object) =>
    world.finish(new Archive(world.bucket, 100_000).writeBackup({ ...backup, ...change }));
  await expect(write({ users: ['u'.repeat(100_000)] })).rejects.toThrow(/too large to read.* --full/);
  await expect(write({ delayedMessages: -1 })).rejects.toThrow('delayedMessages is invalid');
  await write({});
});

it.each(['refuses', 'has stored'])('a backup succeeds if a cluster %s record states above 2^53', async (how) => {
  const { world, old } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'a' }));
  const states = [{ firstOffset: 2 ** 53 + 10, lastOffset: 2 ** 53 + 20, deliveryState: 2, deliveryCount: 1 }];
  const position = { group: 'q', topic: 'a', partition: 0, offset: 2 ** 53, metadata: '', isShareGroup: true, states };
  const spy = vi.spyOn(deliveries, 'checkStates');
  onTestFinished(() => spy.mockRestore());
  if (how === 'has stored') spy.mockReturnValue(undefined);
  expect(await world.finish(writeGroupOffsets(old.cluster, [position]))).toHaveLength(how === 'refuses' ? 1 : 0);
  await world.backUp(old);
});

it('a backup leaves out the largest groups, rather than outgrow its metadata', () => {
  const position = { topic: 'a', partition: 0, offset: 0, isShareGroup: false };
  const offsets = [
    // JSON takes six bytes for each of these characters.
    { ...position, group: 'mallory', metadata: '\x01'.repeat(200) },
    { ...position, group: 'billing', metadata: '' },
  ];
  const warn = vi.fn();
  const groupConfigs = offsets.map(({ group }) => ({ group, configs: {} }));
  expect(groupsThatFit({ offsets, groupConfigs }, 1000, warn)).toEqual({
    offsets: [offsets[1]],
    groupConfigs: [groupConfigs[1]],
  });
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/not backed up.*: mallory$/)]]);
});

it("a restore gets past a group whose offsets exceed one batch, or this cluster's limits", async () => {
  const world = new Sites(1);
  const old = await world.open({ 'offset.metadata.max.bytes': '30000' });
  const fresh = await world.open();
  await world.finish(ensureTopic(old.cluster, { name: 'a' }));
  const position = { topic: 'a', partition: 0, offset: 0, metadata: 'm'.repeat(5000) };
  await world.finish(commitOffsets(old.cluster, 'refused', [position]));
  await world.backUp(old);
  await expect(world.restore(fresh)).rejects.toThrow(/refused with OFFSET_METADATA_TOO_LARGE.* --skip-active-groups/);
  expect((await world.restore(fresh, { skipActiveGroups: true })).notCopied).toContainEqual(
    expect.stringContaining('group refused are not restored'),
  );

  await world.finish(ensureTopic(old.cluster, { name: 'b', numPartitions: 40 }));
  const wide = Array.from({ length: 40 }, (_, partition) => ({
    group: 'wide',
    topic: 'b',
    partition,
    offset: 0,
    metadata: 'm'.repeat(30_000),
    isShareGroup: false,
  }));
  expect(await world.finish(writeGroupOffsets(old.cluster, wide))).toEqual([]);
  expect(await world.finish(readGroupOffsets(old.cluster, new Set(['b'])))).toHaveLength(40);
});

it('a restored topic is not left without ACLs if only a prefixed ALLOW protected the original', async () => {
  const { world, old, fresh } = await start(AUTHORIZER);
  await world.finish(ensureTopic(old.cluster, { name: 'pay.cards' }));
  const rule = { host: '*', operation: AclOperation.READ, permissionType: AclPermission.ALLOW, principal: 'User:pay' };
  const prefixed = {
    ...rule,
    resourceType: ResourceType.TOPIC,
    resourceName: 'pay.',
    patternType: PatternType.PREFIXED,
  };
  await world.finish(addAcls(old.cluster, [prefixed]));
  await world.backUp(old);
  const restored = async (site: typeof old, name: string) =>
    (await world.restore(site, { topics: ['pay.cards'], renames: new Map([['pay.cards', name]]) })).aclRules;
  const literal = (resourceName: string) => [{ ...prefixed, resourceName, patternType: PatternType.LITERAL }];
  expect(await restored(old, 'old.cards')).toEqual(literal('old.cards'));
  expect(await restored(old, 'pay.copy')).toEqual([]);
  expect(await restored(fresh, 'pay.cards')).toEqual(literal('pay.cards'));
});

it('a backup and verify warn of records that a restore would refuse', async () => {
  const { world, old, fresh } = await start();
  await world.finish(new Producer(old.cluster).send('a', [{ value: 'a' }]));
  vi.spyOn(mirrorRules, 'checkSourceBatch').mockImplementation(() => {
    throw new KafkaError('INVALID_RECORD', 'refusing to copy it');
  });
  onTestFinished(() => void vi.restoreAllMocks());
  const warnings = [expect.stringMatching(/cannot be restored.*refusing to copy it/)];
  expect(await world.backUp(old)).toMatchObject({ warnings });
  expect((await world.finish(verify(world.bucket, { signal }))).warnings).toEqual(expect.arrayContaining(warnings));
  expect((await world.restore(fresh, { dryRun: true })).warnings).toEqual(warnings);
});

it('a restore warns if a renamed retry or dead-letter topic has no ACL', async () => {
  const { world, old } = await start(AUTHORIZER);
  await world.createQueue(old);
  await world.finish(ensureTopic(old.cluster, { name: 'samsa.retry.jobs' }));
  await world.backUp(old);
  const warningsOf = async (from: string) =>
    (await world.restore(old, { topics: [from], renames: new Map([[from, 'copy']]), dryRun: true })).warnings.join();
  expect(await warningsOf('dlq.jobs')).toContain('no ACL covers copy');
  expect(await warningsOf('samsa.retry.jobs')).toContain('no ACL covers copy');
  expect(await warningsOf('jobs')).not.toContain('no ACL');
  const rule = { host: '*', operation: AclOperation.READ, permissionType: AclPermission.ALLOW, principal: 'User:a' };
  const resource = { resourceType: ResourceType.TOPIC, resourceName: 'co', patternType: PatternType.PREFIXED };
  await world.finish(addAcls(old.cluster, [{ ...rule, ...resource }]));
  expect(await warningsOf('dlq.jobs')).not.toContain('no ACL');
});

it('a promotion waits for a group whose offsets this cluster refuses', async () => {
  const world = new Sites(1);
  const old = await world.open({ 'offset.metadata.max.bytes': '30000' });
  const fresh = await world.open();
  await world.finish(ensureTopic(old.cluster, { name: 'a' }));
  const commit = (group: string, metadata: string) =>
    world.finish(commitOffsets(old.cluster, group, [{ topic: 'a', partition: 0, offset: 0, metadata }]));
  await commit('refused', 'm'.repeat(5000));
  await commit('billing', '');
  await world.mirror(old, fresh);
  let isPromoted = false;
  const promotion = promoteMirror(fresh.cluster, 'old', {}).then(() => {
    isPromoted = true;
  });
  await world.run(40_000);
  expect(isPromoted).toBe(false);
  const { problems } = await world.finish(describeMirror(fresh.cluster, 'old'));
  expect(problems).toEqual([expect.stringMatching(/refused .*OFFSET_METADATA_TOO_LARGE/)]);
  expect(await world.finish(readGroupOffsets(fresh.cluster, new Set(['a'])))).toMatchObject([{ group: 'billing' }]);
  await commit('refused', '');
  await world.finish(promotion);
});

it('a gap and a promotion abort open transactions in small steps, and build no marker in vain', async () => {
  const { world, old, fresh } = await start();
  const place = { topic: 'a', partition: 0 };
  const topic = { name: 'a', partitions: 1, configs: new Map(), mirror: 'older', source: 'x' };
  await world.finish(createMirrorTopic(old.cluster, topic));
  const writer = await world.finish(MirrorPartitionWriter.open(old.cluster, place));
  const open = Array.from({ length: 2400 }, (_, at) =>
    buildBatch([EMPTY], { baseOffset: at, producerId: at, producerEpoch: 0, baseSequence: 0, isTransactional: true }),
  );
  await world.finish(writer.append(Buffer.concat(open)));
  await world.mirror(old, fresh);
  await world.run(8000);
  const built = vi.spyOn(control, 'buildEndTxnMarker');
  const applied = vi.spyOn(mirrorSteps, 'mirrorBatches');
  onTestFinished(() => void vi.restoreAllMocks());
  for (const gapEnd of [2401, 3500]) {
    await world.finish(stopMirror(fresh.cluster, 'old'));
    await world.finish(writer.deleteBefore(gapEnd));
    await world.mirror(old, fresh);
    await world.run(8000);
    expect(built.mock.calls.length).toBe(gapEnd - 2400);
  }
  await world.promote(fresh, { force: true });
  const { log } = world.nodes[1]!.broker.replicas.get(place);
  expect([log.logEndOffset, log.lastStableOffset]).toEqual([4800, 4800]);
  expect(Math.max(...applied.mock.results.map(({ value }) => value.length))).toBeLessThanOrEqual(500);
});

it("a source's names cannot make the status of mirrors too large to send", async () => {
  const { world, old, fresh } = await start();
  const lines = Array.from({ length: 10 }, (_, at) => `${at}`.padEnd(400, '\x01'));
  const copied = { groups: 0, acls: 0, subjects: 0 };
  vi.spyOn(MetadataSync.prototype, 'run').mockResolvedValue({ problems: lines, notes: lines, copied });
  onTestFinished(() => void vi.restoreAllMocks());
  await world.mirror(old, fresh);
  await world.run(8000);
  expect((await world.finish(describeMirror(fresh.cluster, 'old'))).problems[0]).toContain('0\x01');
});

it('a restore from tiered storage warns if leaders have uploaded different histories', async () => {
  const world = new Sites(1);
  const empty = Buffer.alloc(0);
  const indexes = { offset: empty, timestamp: empty, producerSnapshot: empty, leaderEpoch: empty, transaction: null };
  const warningsAfter = async (leaderEpoch: number, startOffset: number, endOffset: number) => {
    const segment = {
      topic: 'a',
      topicId: 'A'.repeat(22),
      partition: 0,
      id: `${leaderEpoch}`.repeat(22),
      startOffset,
      endOffset,
      maxTimestampMs: 0,
      brokerId: 1,
      eventTimestampMs: 0,
      txnIndexEmpty: true,
      leaderEpochs: [{ leaderEpoch, offset: startOffset }],
    };
    await world.finish(world.bucket.put(keyOf(segment, 'log'), bytesSource(Buffer.alloc(1))));
    const manifest = bytesSource(formatManifest(segment, 1, indexes));
    await world.finish(world.bucket.put(keyOf(segment, 'rsm-manifest'), manifest));
    return (await world.finish(tierSource(world.bucket, signal))).topics[0]!.warnings;
  };
  expect([await warningsAfter(0, 0, 99), await warningsAfter(1, 100, 199)]).toEqual([[], []]);
  expect(await warningsAfter(2, 150, 219)).toEqual([expect.stringContaining('several histories of a-0')]);
});

it('pruning repeats what the remaining backups lack', async () => {
  const { world, old } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'a' }));
  await world.backUp(old);
  const archive = new Archive(world.bucket);
  const last = await world.finish(archive.readBackup((await world.backUp(old)).id!));
  await world.finish(archive.writeBackup({ ...last, omissions: ['ACLs are not backed up'] }));
  const { warnings } = await world.finish(prune(world.bucket, { signal, keep: 1, dryRun: true }));
  expect(warnings).toEqual([`backup ${last.id}: ACLs are not backed up`]);
});

it('verify and pruning warn of a backup that has left out delayed messages', async () => {
  const { world, old } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'a' }));
  await world.backUp(old);
  const archive = new Archive(world.bucket);
  const last = await world.finish(archive.readBackup((await world.backUp(old)).id!));
  await world.finish(archive.writeBackup({ ...last, delayedMessages: 2 }));
  const warnings = [`backup ${last.id}: pending delayed messages are not backed up`];
  expect(await world.finish(verify(world.bucket, { signal }))).toMatchObject({ warnings });
  expect(await world.finish(prune(world.bucket, { signal, keep: 1, dryRun: true }))).toMatchObject({ warnings });
});

it.each(['restore', 'mirror'] as const)(
  "a %s does not point a copied queue at this cluster's own dead-letter topic, even if that is yet to be created",
  async (how) => {
    for (const exists of [true, false]) {
      const { world, old, fresh } = await start();
      await world.createQueue(fresh);
      if (!exists) await world.deleteTopic(fresh, 'dlq.jobs');
      await world.finish(ensureTopic(old.cluster, { name: 'evil' }));
      const position = { group: 'evil', topic: 'evil', partition: 0, offset: 0, metadata: '', isShareGroup: true };
      await world.finish(writeGroupOffsets(old.cluster, [position]));
      const configs = { 'errors.deadletterqueue.topic.name': ' dlq.jobs', 'share.delivery.count.limit': '3' };
      const changes = Object.entries(configs).map(([name, value]) => ({ name, value, configOperation: 0 }));
      await world.finish(alterConfigs(old.cluster, { type: ConfigResourceType.GROUP, name: 'evil' }, changes));
      const { notCopied } = await (how === 'restore'
        ? world.backUp(old).then(() => world.restore(fresh))
        : world.mirror(old, fresh).then(() => world.promote(fresh)));
      expect(await world.finish(configsOfGroup(fresh.cluster, 'evil'))).toEqual({ 'share.delivery.count.limit': '3' });
      expect(notCopied.join()).toMatch(/group evil does not get the dead-letter topic dlq\.jobs/);
    }
  },
);

it.each([
  [AclOperation.READ, 'TOPIC_AUTHORIZATION_FAILED'],
  [AclOperation.CREATE, undefined],
  [AclOperation.WRITE, undefined],
])('naming a dead-letter topic takes Create or Write on it, besides AlterConfigs (%i)', async (operation, error) => {
  const world = new Sites(1);
  const { cluster } = await world.open({
    ...AUTHORIZER,
    'super.users': 'User:root',
    'allow.everyone.if.no.acl.found': 'true',
  });
  const on = { resourceType: ResourceType.TOPIC, resourceName: 'dlq.jobs', patternType: PatternType.LITERAL };
  const rule = { principal: 'User:*', host: '*', permissionType: AclPermission.ALLOW };
  const onCluster = { ...on, ...rule, resourceType: ResourceType.CLUSTER, resourceName: 'kafka-cluster' };
  const others = [AclOperation.ALTER, AclOperation.CLUSTER_ACTION].map((each) => ({ ...onCluster, operation: each }));
  await world.finish(addAcls(cluster, [{ ...on, ...rule, operation }, ...others]));
  const change = { name: 'errors.deadletterqueue.topic.name', value: 'dlq.jobs ', configOperation: AlterConfigOp.SET };
  const altering = alterConfigs(cluster, { type: ConfigResourceType.GROUP, name: 'evil' }, [change]);
  expect(
    await world.finish(
      altering.then(
        () => undefined,
        (failure: KafkaError) => failure.error,
      ),
    ),
  ).toBe(error);
});

it('a backup leaves out a topic that is deleted before its offsets are read', async () => {
  const { world, old } = await start();
  for (const name of ['kept', 'brief']) await world.finish(ensureTopic(old.cluster, { name }));
  const { readClusterState } = clusterState;
  const spy = vi.spyOn(clusterState, 'readClusterState').mockImplementationOnce(async (...args) => {
    const link = await old.cluster.any();
    await deleteTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), ['brief']);
    return readClusterState(...args);
  });
  onTestFinished(() => spy.mockRestore());
  const { topics, notCopied } = await world.backUp(old);
  expect(topics).toMatchObject([{ topic: 'kept' }]);
  expect(notCopied).toContain('brief was deleted during the backup');
});

it('copied delayed messages keep a limited number of owners', async () => {
  const { world, fresh } = await start();
  const { cluster } = fresh;
  const topic = { name: 'copy', partitions: 1, configs: new Map(), mirror: 'old', source: 'x' };
  await world.finish(createMirrorTopic(cluster, topic));
  const { topicId } = await world.finish(cluster.retrying(() => cluster.topic('copy')));
  const open = vi.spyOn(Usage.prototype, 'open');
  onTestFinished(() => open.mockRestore());
  let id = 0;
  for (const first of [0, 3000, 0]) {
    const records = Array.from({ length: 3000 }, (_, at) => {
      const owner = `User:${first + at}`;
      const value = { topicId, partition: 0, dueMs: 2 ** 42, key: null, value: null, headers: [], owner };
      return { timestamp: 0, ...schedulerRecordSerde.encode({ kind: 'message', key: { id: id++ }, value }) };
    });
    const place = { topic: 'copy', partition: 0 };
    await world.finish(cluster.retrying(() => sendMirrorOperation(cluster, place, 'schedule', buildBatch(records))));
  }
  const owners = open.mock.calls.map(([, owner]) => owner);
  expect([owners.length, new Set(owners).size]).toEqual([9000, 4001]);
  expect([owners[3999], owners[4000], owners[8999]]).toEqual(['User:3999', '(copies)', 'User:2999']);
});

it('tagged fields of ACLs and record states are not copied', async () => {
  const tagged = { unknownTaggedFields: [{ tag: 9, data: Buffer.from('x') }] };
  const { world, fresh } = await start(AUTHORIZER);
  const create = vi.spyOn(aclRequests, 'createAcls');
  onTestFinished(() => create.mockRestore());
  const rule = { host: '*', operation: AclOperation.READ, permissionType: AclPermission.ALLOW, principal: 'User:a' };
  const resource = { resourceType: ResourceType.TOPIC, resourceName: 'a', patternType: PatternType.LITERAL };
  await world.finish(addAcls(fresh.cluster, [{ ...rule, ...resource, ...tagged }]));
  expect(create.mock.calls[0]![1][0]).not.toHaveProperty('unknownTaggedFields');
  const state = { firstOffset: 1, lastOffset: 1, deliveryState: 2, deliveryCount: 1 };
  const position = { group: 'q', topic: 'a', partition: 0, offset: 0, metadata: '', isShareGroup: true };
  expect(clampedTo(5, { ...position, states: [{ ...state, ...tagged }] }).states).toEqual([state]);
});
