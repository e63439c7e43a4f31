/** Mirrors, backups and restores report problems before they change anything, and account for what they left out. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { listBackups, verify } from '../../../src/admin/backup/maintenance.ts';
import { readGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { describeMirror, stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import type { Message } from '../../../src/client/messages.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { scheduledCount } from '../../../src/client/samsa/scheduling.ts';
import { ShareConsumer } from '../../../src/client/share/share-consumer.ts';
import { imageOf } from '../broker-cluster.ts';
import { replace } from '../planted-bug.ts';
import { type Site, Sites, signal } from './sites.ts';

const ORDERS = { topic: 'orders', partition: 0 };

async function start() {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open();
  await world.finish(ensureTopic(old.cluster, { name: 'orders' }));
  const send = (messages: readonly Message[]) => new Producer(old.cluster).send('orders', messages);
  const produce = (count: number) => world.finish(send(Array(count).fill({ value: 'a' })));
  const logOf = ({ id }: Site) => world.nodes.find((node) => node.id === id)!.broker.replicas.find('orders', 0)?.log;
  return { world, old, fresh, send, produce, logOf };
}

it('a restore refuses to start while a group that it would reposition has members, in a dry run too', async () => {
  const { world, old } = await start();
  await world.createQueue(old);
  await world.backUp(old);
  const consumer = new ShareConsumer(old.cluster, { groupId: 'jobs', topics: ['jobs'] });
  await world.finish(consumer.receive({ max: 1, waitMs: 1000 }));
  const renamed = await world.restore(old, { topics: ['jobs'], renames: new Map([['jobs', 'copy']]), dryRun: true });
  expect(renamed).toMatchObject({ groups: [], warnings: [expect.stringContaining('group jobs')] });
  await world.deleteTopic(old, 'jobs');
  for (const dryRun of [true, false]) {
    await expect(world.restore(old, { topics: ['jobs'], dryRun })).rejects.toThrow(/group jobs .* has active members/);
  }
  expect(imageOf(world.nodes[0]!).topicsByName.has('jobs')).toBe(false);
  expect(await world.restore(old, { topics: ['jobs'], skipActiveGroups: true })).toMatchObject({ groups: [] });
});

/** Makes the source report a topic config that Samsa would not accept, as Kafka 3.9 or a vendor's broker may. */
async function reportConfig(world: Sites, { cluster }: Site, name: string, value: string): Promise<void> {
  const prototype = Object.getPrototypeOf(await world.finish(cluster.any()));
  const remove = replace(
    prototype,
    'send',
    (send) =>
      async function (this: unknown, ...args: unknown[]) {
        const response = await send.apply(this, args);
        for (const { resourceName, configs } of response.results ?? []) {
          const isSource = configs?.length > 10 && !JSON.stringify(configs).includes('samsa.mirror');
          if (resourceName === 'orders' && isSource) configs.push({ name, value, configSource: 1 });
        }
        return response;
      },
  );
  onTestFinished(remove);
}

it('a mirror raises a segment size that is below the minimum, and says so when it starts', async () => {
  const { world, old, fresh, produce, logOf } = await start();
  await produce(3);
  await reportConfig(world, old, 'segment.bytes', '65536');
  const warning = expect.stringMatching(/orders.*segment\.bytes=65536.*1048576/);
  expect((await world.mirror(old, fresh)).warnings).toEqual([warning]);
  expect((await world.promote(fresh)).notCopied).toContainEqual(warning);
  expect([logOf(fresh)?.logEndOffset, logOf(fresh)?.config.segmentBytes]).toEqual([3, 1048576]);
});

it('a mirror does not start if the destination would refuse to create one of its topics', async () => {
  const { world, old, fresh } = await start();
  await reportConfig(world, old, 'compression.type', 'brotli');
  await expect(world.mirror(old, fresh)).rejects.toThrow(/orders.*brotli/);
});

it('a promotion waits for a producer that writes every few seconds', async () => {
  const { world, old, fresh, send, logOf } = await start();
  const writing = (async () => {
    for (let count = 0; count < 8; count++) {
      await send([{ value: 'a' }]);
      await world.sleep(5000);
    }
  })();
  await world.mirror(old, fresh);
  await world.run(6000);
  const { notCopied } = await world.promote(fresh);
  await world.finish(writing);
  expect(logOf(fresh)!.logEndOffset).toBe(8);
  expect(notCopied).toContainEqual(expect.stringMatching(/records that the source receives from now on/));
});

it('a restore to a point in time reports records that a later timestamp cut off, and can cut at an offset', async () => {
  const { world, old, fresh, send, logOf } = await start();
  const atMs = world.time.now() + 1000;
  const messages = Array.from({ length: 100 }, (_, at) => ({ timestamp: at === 5 ? atMs + 60_000 : atMs - 500 }));
  await world.finish(send(messages));
  await world.finish(commitOffsets(old.cluster, 'billing', [{ ...ORDERS, offset: 100 }]));
  await world.run(2000);
  await world.backUp(old);
  expect((await world.restore(fresh, { atMs, dryRun: true })).warnings).toEqual([
    expect.stringMatching(/orders-0 .*offset 5.* 94 .*--end-offset orders-0=100/),
  ]);
  const endOffsets = new Map([['orders-0', 60]]);
  expect((await world.restore(fresh, { atMs, endOffsets })).warnings).toEqual([]);
  expect(logOf(fresh)!.logEndOffset).toBe(60);
  expect(await world.finish(readGroupOffsets(fresh.cluster, new Set(['orders'])))).toMatchObject([{ offset: 60 }]);
  const misspelled = { endOffsets: new Map([['orders-1', 1]]), renames: new Map([['orders', 'copy']]) };
  await expect(world.restore(fresh, misspelled)).rejects.toThrow('orders-1');
});

it.each([0, 5])('a mirror reports records that the source deleted after it had copied %i', async (copied) => {
  const { world, old, fresh, produce } = await start();
  await produce(copied);
  await world.mirror(old, fresh);
  await world.run(3000);
  await world.finish(stopMirror(fresh.cluster, 'old'));
  await produce(20 - copied);
  await world.finish(deleteRecords(old.cluster, [ORDERS], 15));
  await world.mirror(old, fresh);
  await world.run(3000);
  world.kill(fresh);
  await world.revive(fresh);
  const gap = expect.stringContaining(`offsets ${copied} to 14 of orders-0`);
  expect((await world.finish(describeMirror(fresh.cluster, 'old'))).topics).toMatchObject([{ missed: gap }]);
  expect((await world.promote(fresh)).notCopied).toContainEqual(gap);
});

it('a mirror does not report records that were deleted before it started', async () => {
  const { world, old, fresh, produce } = await start();
  await produce(20);
  await world.finish(deleteRecords(old.cluster, [ORDERS], 15));
  await world.mirror(old, fresh);
  expect((await world.promote(fresh)).notCopied.join()).not.toContain('deleted');
});

it('backup, list and verify report records that were deleted between two backups', async () => {
  const { world, old, produce } = await start();
  await produce(5);
  await world.backUp(old);
  await produce(15);
  await world.finish(deleteRecords(old.cluster, [ORDERS], 15));
  const gap = expect.stringContaining('offsets 5 to 14 of orders-0');
  expect(await world.backUp(old)).toMatchObject({ warnings: [gap], notCopied: expect.arrayContaining([gap]) });
  expect(await world.finish(listBackups(world.bucket))).toMatchObject([{ missedOffsets: 0 }, { missedOffsets: 10 }]);
  expect((await world.finish(verify(world.bucket, { signal }))).warnings).toEqual([gap]);
});

it('a promotion names the records that the source receives while it runs', async () => {
  const { world, old, fresh, send } = await start();
  await world.mirror(old, fresh);
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await send([{ value: 'a' }]).then(() => world.sleep(20));
  })();
  const { notCopied } = await world.promote(fresh, { idleMs: 0 });
  isWriting = false;
  await world.finish(writing);
  expect(notCopied[0]).toMatch(/left behind: orders-0 from offset \d+/);
});

it('a topic that is deleted while delayed messages are counted does not hold up the count', async () => {
  const world = new Sites(1);
  const site = await world.open();
  await world.createQueue(site);
  await world.finish(site.jobs.add('later', { delayMs: 600_000 }));
  await world.finish(ensureTopic(site.cluster, { name: 'gone' }));
  const stale = await world.finish(site.cluster.metadata(['jobs', 'gone']));
  await world.deleteTopic(site, 'gone');
  vi.spyOn(site.cluster, 'metadata').mockResolvedValueOnce(stale);
  expect(await world.finish(scheduledCount(site.cluster, ['jobs', 'gone']))).toBe(1);
});
