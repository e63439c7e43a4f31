/** A restore that is run again finds topics that already have configs, and perhaps fewer records. */
import { expect, it, onTestFinished, vi } from 'vitest';
import type { RestoreOptions } from '../../../src/admin/backup/restore-options.ts';
import { readTopics } from '../../../src/admin/copy/topics.ts';
import * as mirrorTopics from '../../../src/admin/mirror/mirror-topics.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { Sites } from './sites.ts';

const FOREVER = { configs: new Map([['retention.ms', '-1']]) };
const EXPIRED = expect.stringContaining("older than their topic's retention");

/** Restores three expired records, but stops before the promotion. Retention first runs after a minute. */
async function interrupted(options: Partial<RestoreOptions> = {}) {
  const world = new Sites(1);
  const settings = { 'log.initial.task.delay.ms': '60000', 'log.retention.check.interval.ms': '60000' };
  const old = await world.open(settings);
  const fresh = await world.open(settings);
  await world.finish(ensureTopic(old.cluster, { name: 'orders', configs: { 'retention.ms': '1000' } }));
  await world.finish(new Producer(old.cluster).send('orders', Array(3).fill({ value: 'a' })));
  await world.backUp(old);
  await world.run(2000);
  const spy = vi.spyOn(mirrorTopics, 'promoteTopics').mockRejectedValueOnce(new Error('interrupted'));
  onTestFinished(() => spy.mockRestore());
  await expect(world.restore(fresh, { allowExpired: true, ...options })).rejects.toThrow('interrupted');
  const retention = async () => (await world.finish(readTopics(fresh.cluster, () => true)))[0]!.configs['retention.ms'];
  return { world, fresh, retention };
}

it('a resumed restore applies -c, but not in a dry run', async () => {
  const { world, fresh, retention } = await interrupted();
  await expect(world.restore(fresh)).rejects.toThrow('add -c retention.ms=-1');
  expect((await world.restore(fresh, { dryRun: true, allowExpired: true })).warnings).toEqual([EXPIRED]);
  const invalid = { configs: new Map([['retention.ms', 'never']]), dryRun: true };
  await expect(world.restore(fresh, invalid)).rejects.toThrow('retention.ms');
  await world.restore(fresh, { ...FOREVER, dryRun: true });
  expect(await retention()).toBe('1000');
  expect((await world.restore(fresh, FOREVER)).warnings).toEqual([]);
  expect(await retention()).toBe('-1');
});

it('a resumed restore keeps the -c of the first run, and does not warn of the archived retention', async () => {
  const { world, fresh, retention } = await interrupted(FOREVER);
  expect((await world.restore(fresh)).warnings).toEqual([]);
  expect(await retention()).toBe('-1');
});

it('a resumed restore reports the records that retention has deleted in between', async () => {
  const { world, fresh } = await interrupted();
  await world.run(130_000);
  const { notCopied } = await world.restore(fresh, FOREVER);
  expect(notCopied).toContainEqual(expect.stringMatching(/retention has already deleted records of orders-0/));
});

it('a resumed restore warns that it cannot change the replication factor', async () => {
  const { world, fresh } = await interrupted(FOREVER);
  const { warnings } = await world.restore(fresh, { replicationFactor: 3 });
  expect(warnings).toEqual([expect.stringMatching(/--replication-factor does not apply to orders/)]);
});

it('a resumed promotion does not report a topic as restored that has been deleted since', async () => {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open();
  for (const name of ['a', 'b']) await world.finish(ensureTopic(old.cluster, { name }));
  await world.backUp(old);
  const { promoteTopics } = mirrorTopics;
  const spy = vi
    .spyOn(mirrorTopics, 'promoteTopics')
    .mockImplementationOnce((cluster, names) =>
      promoteTopics(cluster, names, () => Promise.reject(new Error('interrupted'))),
    );
  onTestFinished(() => spy.mockRestore());
  await expect(world.restore(fresh)).rejects.toThrow('interrupted');
  await world.deleteTopic(fresh, 'a');
  const { topics, notCopied } = await world.restore(fresh);
  expect(topics).toMatchObject([{ topic: 'b' }]);
  expect(notCopied).toContainEqual(expect.stringMatching(/deleted .*: a$/));
});
