/** One budget covers all that a restore or a mirror makes a broker keep in memory, and one option raises it. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { Archive } from '../../../src/admin/backup/archive.ts';
import { verify } from '../../../src/admin/backup/maintenance.ts';
import { addSchemas, readSchemas } from '../../../src/admin/copy/schemas.ts';
import * as topicCopies from '../../../src/admin/copy/topics.ts';
import { setMirrorFields } from '../../../src/admin/mirror/definition.ts';
import * as delayedMessages from '../../../src/admin/mirror/delayed-messages.ts';
import { createMirrorTopic } from '../../../src/admin/mirror/mirror-topics.ts';
import { describeMirror } from '../../../src/admin/mirror/mirrors.ts';
import { sendMirrorOperation } from '../../../src/admin/mirror/partition-writer.ts';
import { schedulerRecordSerde } from '../../../src/broker/scheduler/records.ts';
import { Usage } from '../../../src/broker/scheduler/usage.ts';
import { alterConfigs } from '../../../src/client/configs.ts';
import { ensureTopic } from '../../../src/client/topics.ts';
import { type Site, Sites, signal } from './sites.ts';

const MIB = 1024 ** 2;
/** A mirror of one partition: 24 KB, and 180 MB for producers. */
const MIRROR_BYTES = 180_024_000;

async function start(settings: Record<string, string> = {}) {
  onTestFinished(() => void vi.restoreAllMocks());
  const world = new Sites(1);
  const [old, fresh] = [await world.open(), await world.open(settings)];
  await world.finish(ensureTopic(old.cluster, { name: 'jobs' }));
  await world.run(1000);
  return { world, old, fresh };
}

const suggestedIn = (text: string): number => Number(/--max-memory (\d+)MB/.exec(text)?.[1]) * MIB;

async function addSchema(world: Sites, { cluster }: Site): Promise<void> {
  const key = JSON.stringify({ keytype: 'SCHEMA', subject: 's', version: 1, magic: 1 });
  const schema = JSON.stringify({ type: 'string', doc: 'a'.repeat(100_000) });
  const value = JSON.stringify({ subject: 's', version: 1, id: 1, schema, deleted: false });
  await world.finish(addSchemas(cluster, () => [{ key, value }]));
}

async function addProducers(world: Sites): Promise<void> {
  const partition = world.nodes[0]!.broker.replicas.get({ topic: 'jobs', partition: 0 });
  for (let producerId = 0; producerId < 100; producerId++) {
    const record = { timestamp: world.time.now(), key: null, value: null };
    const batch = buildBatch([record], { producerId, producerEpoch: 0, baseSequence: 0 });
    await world.finish(partition.append(batch, 'coordinator'));
  }
}

async function addDelayed(world: Sites, { jobs }: Site): Promise<void> {
  await world.finish(Promise.all(Array.from({ length: 200 }, () => jobs.add('later', { delayMs: 3_600_000 }))));
}

async function compact(world: Sites, { cluster }: Site): Promise<void> {
  const change = { name: 'cleanup.policy', value: 'compact', configOperation: AlterConfigOp.SET };
  await world.finish(alterConfigs(cluster, { type: ConfigResourceType.TOPIC, name: 'jobs' }, [change]));
  await world.run(1000);
}

it.each([
  ['compacted topics', compact],
  ['schema records', addSchema],
  ['producers', addProducers],
  ['delayed messages', addDelayed],
])('a restore charges %s before it changes anything, and names a limit that is enough', async (kind, add) => {
  const { world, old, fresh } = await start({ 'samsa.mirror.max.producers': '10' });
  await add(world, old);
  await world.backUp(old);
  let outcome = '';
  for (const dryRun of [true, false]) {
    outcome = await world.restore(fresh, { dryRun, maxMemoryBytes: 40_000 }).then(() => 'restored', String);
    expect(outcome).toContain(`too many ${kind}`);
  }
  expect((await world.finish(fresh.cluster.metadata(['jobs', '_schemas']))).topics).toMatchObject([
    { partitions: [] },
    { partitions: [] },
  ]);
  expect((await world.restore(fresh, { maxMemoryBytes: suggestedIn(outcome) })).topics).toHaveLength(1);
});

it("a restore charges what the cleaner holds for a compacted topic's producers", async () => {
  const { world, old, fresh } = await start();
  await addProducers(world);
  await compact(world, old);
  await world.backUp(old);
  // The cleaner, one partition, and 100 producers at 700 bytes.
  const maxMemoryBytes = 150 * MIB + 24_000 + 70_000;
  const outcome = await world.restore(fresh, { dryRun: true, maxMemoryBytes }).then(() => 'restored', String);
  expect(outcome).toContain('too many producers of compacted topics');
});

it('verify and the first refusal name a limit with which a large backup passes', async () => {
  const { world, old, fresh } = await start();
  const archive = new Archive(world.bucket);
  const backup = await world.finish(archive.readBackup((await world.backUp(old)).id!));
  const topic = backup.topics.find(({ name }) => name === 'jobs')!;
  const partitions = Array(1000).fill({ ...topic.partitions[0], endOffset: 1, cutOffset: 1 });
  const topics = Array.from({ length: 21 }, (_, at) => ({ ...topic, name: `t${at}`, partitions }));
  const quotas = Array.from({ length: 90_000 }, (_, at) => ({
    owner: { user: `${at}` },
    values: { request_percentage: 1 },
  }));
  vi.spyOn(Archive.prototype, 'readBackup').mockResolvedValue({ ...backup, topics, quotas });
  const options = { dryRun: true, allAcls: true };
  const refusal = await world.restore(fresh, options).then(() => 'restored', String);
  expect(refusal).toMatch(/too many partitions.* --max-memory/);
  const { warnings } = await world.finish(verify(world.bucket, { signal }));
  expect(suggestedIn(warnings.join())).toBe(suggestedIn(refusal));
  const result = await world.restore(fresh, { ...options, maxMemoryBytes: suggestedIn(refusal) });
  expect([result.topics.length, result.quotas.length]).toEqual([21, 90_000]);
});

it('a mirror counts its partitions as having records, and its start names a limit that is enough', async () => {
  const { world, old, fresh } = await start();
  const topics = Array.from({ length: 14 }, (_, at) => ({
    name: `t${at}`,
    topicId: 'x',
    partitions: 1000,
    configs: {},
  }));
  vi.spyOn(topicCopies, 'readTopics').mockResolvedValue(topics);
  const refusal = await world.mirror(old, fresh).then(() => 'started', String);
  expect(refusal).toMatch(/too many partitions.* --max-memory/);
  expect((await world.mirror(old, fresh, { maxMemoryBytes: suggestedIn(refusal) })).topics).toHaveLength(14);
});

it('a mirror charges schemas before it copies them', async () => {
  const { world, old, fresh } = await start();
  await addSchema(world, old);
  await world.mirror(old, fresh, { maxMemoryBytes: MIRROR_BYTES + 30_000 });
  await world.run(6000);
  const { problems } = await world.finish(describeMirror(fresh.cluster, 'old'));
  expect(problems.join()).toMatch(/too many schema records.* --max-memory/);
  expect(JSON.stringify(await world.finish(readSchemas(fresh.cluster)))).not.toContain('SCHEMA');
});

it.each([
  ['before the decision', 200, 'promoting'],
  ['even if the source reports too few', 1, 'stopping'],
])('a promotion charges delayed messages %s', async (_, reported, state) => {
  const { world, old, fresh } = await start();
  await addDelayed(world, old);
  vi.spyOn(delayedMessages, 'delayedMessageCount').mockResolvedValue(reported);
  await world.mirror(old, fresh, { maxMemoryBytes: MIRROR_BYTES + 30_000 });
  await world.finish(setMirrorFields(fresh.cluster, 'old', { promoting: '0' }));
  await world.run(20_000);
  expect(await world.finish(describeMirror(fresh.cluster, 'old'))).toMatchObject({
    state,
    problems: [expect.stringMatching(/delayed messages.* --max-memory/)],
  });
});

it('a mirror charges compaction at its start, and when the source turns it on', async () => {
  const { world, old, fresh } = await start();
  const options = { maxMemoryBytes: MIRROR_BYTES + 30_000 };
  await world.mirror(old, fresh, options);
  await world.run(6000);
  await compact(world, old);
  await world.run(6000);
  const refusal = /too many compacted topics.* --max-memory/;
  expect((await world.finish(describeMirror(fresh.cluster, 'old'))).problems.join()).toMatch(refusal);
  const [copy] = await world.finish(topicCopies.readTopics(fresh.cluster, (name) => name === 'jobs'));
  expect(copy!.configs['cleanup.policy']).not.toBe('compact');
  await expect(world.mirror(old, await world.open(), options)).rejects.toThrow(refusal);
});

it('copied delayed messages keep a limited number of owners', async () => {
  const { world, fresh } = await start();
  const { cluster } = fresh;
  const topic = { name: 'copy', partitions: 1, configs: new Map(), mirror: 'old', source: 'x' };
  await world.finish(createMirrorTopic(cluster, topic));
  const { topicId } = await world.finish(cluster.retrying(() => cluster.topic('copy')));
  const open = vi.spyOn(Usage.prototype, 'open');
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
