/** Large or awkward, but ordinary, clusters that a mirror and a restore must copy without further options. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { readGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { MetadataSync } from '../../../src/admin/mirror/metadata-sync.ts';
import { listMirrorTopics } from '../../../src/admin/mirror/mirror-topics.ts';
import { describeMirror } from '../../../src/admin/mirror/mirrors.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { Sites } from './sites.ts';

const MIB = 1024 ** 2;

async function start() {
  const world = new Sites(1);
  return { world, old: await world.open(), fresh: await world.open() };
}

it('a mirror keeps syncing when a topic is named like a partition of another', async () => {
  const { world, old, fresh } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'orders', numPartitions: 3 }));
  await world.mirror(old, fresh);
  await world.run(8000);
  await world.finish(new Producer(old.cluster).send('orders-2', [{ partition: 0, value: 'a' }]));
  await world.finish(commitOffsets(old.cluster, 'billing', [{ topic: 'orders-2', partition: 0, offset: 1 }]));
  await world.run(15_000);
  expect(await world.finish(describeMirror(fresh.cluster, 'old'))).toMatchObject({ problems: [], lag: 0 });
  expect(await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders-2'])))).toMatchObject([{ offset: 1 }]);
});

it('a mirror whose metadata sync fails says what has stopped, and does not claim to have no lag', async () => {
  const { world, old, fresh } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
  await world.mirror(old, fresh);
  await world.run(8000);
  const run = vi.spyOn(MetadataSync.prototype, 'run').mockRejectedValue(new Error('no metadata'));
  onTestFinished(() => run.mockRestore());
  await world.run(8000);
  expect(await world.finish(describeMirror(fresh.cluster, 'old'))).toMatchObject({
    lag: null,
    problems: [expect.stringMatching(/group offsets, ACLs and schemas are not being synced: no metadata/)],
  });
  run.mockRestore();
  await world.run(8000);
  expect(await world.finish(describeMirror(fresh.cluster, 'old'))).toMatchObject({ problems: [], lag: 0 });
});

it.each(['mirror', 'restore'] as const)('a %s copies a batch that only its topic allows', async (how) => {
  const { world, old, fresh } = await start();
  await world.finish(ensureTopic(old.cluster, { name: 'orders', configs: { 'max.message.bytes': 20 * MIB } }));
  const place = { topic: 'orders', partition: 0 };
  const batch = buildBatch([{ timestamp: world.time.now(), key: null, value: Buffer.alloc(9 * MIB) }]);
  await world.finish(world.nodes[0]!.broker.replicas.get(place).append(batch, 'coordinator'));
  await world.run(1000);
  await (how === 'mirror' ? world.mirror(old, fresh) : world.backUp(old));
  await (how === 'mirror' ? world.run(10_000) : world.restore(fresh));
  expect(world.nodes[1]!.broker.replicas.get(place).log.logEndOffset).toBe(1);
});

it('the names of 20,000 topics can be checked for unfinished restores', { tags: 'long' }, async () => {
  const { world, fresh } = await start();
  const names = Array.from({ length: 20_000 }, (_, at) => String(at));
  expect(await world.finish(listMirrorTopics(fresh.cluster, names))).toEqual([]);
});

it('a mirror copies a registry with 1,200 versions of 9 KB', async () => {
  const { world, old, fresh } = await start();
  const fields = Array.from({ length: 250 }, (_, at) => ({ name: `field${at}`, type: 'int' }));
  const messages = Array.from({ length: 1200 }, (_, at) => {
    const subject = `topic${at % 100}-value`;
    const version = 1 + Math.floor(at / 100);
    const schema = JSON.stringify({ type: 'record', name: `R${at}`, fields });
    return {
      key: JSON.stringify({ keytype: 'SCHEMA', subject, version, magic: 1 }),
      value: JSON.stringify({ subject, version, id: at + 1, schema, deleted: false }),
    };
  });
  await world.finish(ensureTopic(old.cluster, { name: '_schemas', configs: { 'cleanup.policy': 'compact' } }));
  const producer = new Producer(old.cluster);
  for (let at = 0; at < messages.length; at += 50) {
    await world.finish(producer.send('_schemas', messages.slice(at, at + 50)));
  }
  await world.mirror(old, fresh);
  await world.run(20_000);
  expect((await world.finish(describeMirror(fresh.cluster, 'old'))).problems).toEqual([]);
  expect(world.nodes[1]!.broker.replicas.get({ topic: '_schemas', partition: 0 }).log.logEndOffset).toBe(1200);
});
