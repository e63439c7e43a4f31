/** A restore leaves each job in one place, although the queue's position in the backup is older than its topics. */
import { expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { COPY_DEAD_LETTERS } from '../../../protocol/samsa/queues.ts';
import { Archive } from '../../../src/admin/backup/archive.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { alterShareOffsets } from '../../../src/client/share/share-offsets.ts';
import { Sites } from './sites.ts';

async function start(...jobs: string[]) {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open();
  await world.createQueue(old);
  const add = (...names: string[]) =>
    world.finish(old.jobs.send(names.map((name) => ({ partition: 0, value: JSON.stringify(name) }))));
  await add(...jobs);

  /** Restores a backup that has read the queue's positions before `during`, and its topics afterwards. */
  async function restoreAround(during: () => Promise<unknown>): Promise<void> {
    const archive = new Archive(world.bucket);
    const backUp = async () => world.finish(archive.readBackup((await world.backUp(old)).id!));
    const { offsets } = await backUp();
    await during();
    await world.finish(archive.writeBackup({ ...(await backUp()), offsets }));
    expect((await world.restore(fresh)).warnings).toEqual([]);
  }
  return { world, old, fresh, add, restoreAround };
}

it('a job that was rejected, retried or completed during the backup has one series of attempts', async () => {
  const { world, old, fresh, restoreAround } = await start('done', 'dead', 'due', 'delayed', 'revived');
  await restoreAround(async () => {
    const reactions = { done: 'accept', dead: 'reject', due: 5000, delayed: 3_600_000, revived: 'reject' } as const;
    await world.work(old, (job) => reactions[job as keyof typeof reactions]);
    await world.finish(old.jobs.retryDeadLetters(['0:1']));
    await world.run(6000);
  });

  expect(await world.work(fresh)).toEqual(['done', 'due', 'revived']);
  expect(await world.finish(fresh.jobs.counts())).toEqual({ waiting: 0, active: 0, delayed: 1, dead: 1 });
});

it('a letter without a copy of its job also keeps it from running', async () => {
  const { world, old, fresh, restoreAround } = await start('done', 'dead');
  const group = { type: ConfigResourceType.GROUP, name: 'jobs' };
  await world.finish(alterConfigs(old.cluster, group, [{ name: COPY_DEAD_LETTERS, value: 'false' }]));
  await restoreAround(() => world.work(old, (job) => (job === 'dead' ? 'reject' : 'accept')));

  expect(await world.work(fresh)).toEqual(['done']);
  expect(await world.deadLetters(fresh)).toEqual(['dead']);
});

it('a letter far beyond the position does not hold up the jobs before it', async () => {
  const names = Array.from({ length: 5000 }, (_, at) => `job${at}`);
  const { world, old, fresh, restoreAround } = await start(...names, 'dead', 'last');
  await restoreAround(() => world.work(old, (job) => (job === 'dead' ? 'reject' : 'accept')));
  expect(await world.work(fresh)).toEqual([...names, 'last'].sort());
});

it("the letter of a deleted topic's job does not finish the job that now has its offset", async () => {
  const { world, old, fresh, add } = await start('same');
  await world.work(old, () => 'reject');
  await world.deleteTopic(old, 'jobs');
  await world.finish(ensureTopic(old.cluster, { name: 'jobs', numPartitions: 2 }));
  await world.run(1500);
  await add('same');

  await world.move('restore', old, fresh);
  expect(await world.work(fresh)).toEqual(['same']);
  expect(await world.deadLetters(fresh)).toEqual(['same']);
});

it('a queue that was rewound still replays the jobs whose retries and letters are finished', async () => {
  const { world, old, fresh } = await start('discarded', 'retried');
  await world.work(old, (job) => (job === 'retried' ? 5000 : 'reject'));
  await world.run(6000);
  expect(await world.work(old)).toEqual(['retried']);
  await world.finish(old.jobs.discardDeadLetters('all'));
  await world.finish(alterShareOffsets(old.cluster, 'jobs', [{ topic: 'jobs', partition: 0, offset: 0 }]));

  await world.move('restore', old, fresh);
  expect(await world.work(fresh)).toEqual(['discarded', 'retried']);
});
