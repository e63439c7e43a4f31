/** A queue keeps its jobs, dead letters, settings and IDs when it is copied to another cluster. */

import { describe, expect, it } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { Archive, segmentsOf } from '../../../src/admin/backup/archive.ts';
import { addAcls } from '../../../src/admin/copy/acls.ts';
import { readTopics } from '../../../src/admin/copy/topics.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { declaredQueues } from '../../../src/client/share/queue-settings.ts';
import { TransactionalProducer } from '../../../src/client/transactions/transactional-producer.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedCopyBugs, runQueueCopies } from './run-queue-copies.ts';
import { AUTHORIZER, type Site, Sites } from './sites.ts';

const HOUR_MS = 3_600_000;

async function start() {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open();
  await world.createQueue(old);
  const add = async ({ jobs }: Site, job: string, delayMs?: number) =>
    (await world.finish(jobs.add(job, { key: 'same', delayMs }))).id!;
  return { world, old, fresh, add };
}

describe('random queue operations and copies', () => {
  it('behave like a simple model', forSeeds([3]), () => overSeeds([3], runQueueCopies));

  it.each(Object.entries(plantedCopyBugs))(
    'fail with a deliberately injected bug: %s',
    { tags: 'long' },
    async (_, bug) => void (await catchBug(bug, 20)),
  );
});

describe.each(['restore', 'mirror'] as const)('after a %s', (how) => {
  it('retried and discarded dead letters stay resolved', async () => {
    const { world, old, fresh, add } = await start();
    for (const job of ['a', 'b', 'c', 'd']) await add(old, job);
    await world.work(old, () => 'reject');
    const [a, b, c] = (await world.finish(old.jobs.deadLetters())).map(({ id }) => id);
    await world.finish(old.jobs.retryDeadLetters([a!, b!]));
    await world.finish(old.jobs.discardDeadLetters(c!));
    expect(await world.work(old)).toEqual(['a', 'b']);
    await world.move(how, old, fresh);
    expect(await world.deadLetters(fresh)).toEqual(['d']);
    expect(await world.finish(fresh.jobs.retryDeadLetters('all'))).toBe(1);
    expect(await world.work(fresh)).toEqual(['d']);
  });

  it("the queue's topics have no retention of their own, which would delete its jobs", async () => {
    const { world, old, fresh, add } = await start();
    await add(old, 'waiting');
    await world.move(how, old, fresh);
    const topics = await world.finish(readTopics(fresh.cluster, (name) => name.endsWith('jobs')));
    expect(topics.map(({ name, configs }) => [name, configs['retention.ms']])).toEqual([
      ['dlq.jobs', undefined],
      ['jobs', undefined],
    ]);
  });

  it('a queue that awaits its first worker is still a queue, whose jobs do not expire', async () => {
    const world = new Sites(1);
    const old = await world.open();
    const fresh = await world.open();
    await world.finish(ensureTopic(old.cluster, { name: 'jobs', numPartitions: 1 }));
    await world.finish(old.jobs.add('waiting'));
    await world.move(how, old, fresh);
    expect(await world.finish(declaredQueues(fresh.cluster, []))).toEqual(['jobs']);
    const [topic] = await world.finish(readTopics(fresh.cluster, (name) => name === 'jobs'));
    expect(topic!.configs).not.toHaveProperty(['retention.ms']);
    expect(await world.work(fresh)).toEqual(['waiting']);
  });

  it('finished jobs do not run again, even behind an unfinished one', async () => {
    const { world, old, fresh, add } = await start();
    for (const job of ['a', 'b', 'held', 'c']) await add(old, job);
    await world.work(old, (job) => (job === 'held' ? 'hold' : 'accept'));
    await world.move(how, old, fresh);
    expect(await world.work(fresh)).toEqual(['held']);
  });

  it('delayed jobs and retries run when they are due, and their IDs still cancel only them', async () => {
    const { world, old, fresh, add } = await start();
    const ids = [await add(old, 'cancelled later', 60_000), await add(old, 'cancelled', 60_000)];
    await add(old, 'delayed', 60_000);
    await add(old, 'retried');
    await world.work(old, () => 60_000);
    await world.finish(old.jobs.cancel(ids[1]!));
    await world.move(how, old, fresh);
    expect(ids).not.toContain(await add(fresh, 'new', 50_000));
    expect(await world.finish(Promise.all(ids.map((id) => fresh.jobs.cancel(id))))).toEqual([true, false]);
    expect(await world.work(fresh)).toEqual([]);
    await world.run(60_000);
    expect(await world.work(fresh)).toEqual(['delayed', 'new', 'retried']);
  });

  it('jobs of aborted transactions do not run, whether or not they were delayed', async () => {
    const { world, old, fresh } = await start();
    const producer = new TransactionalProducer('shop');
    for (const outcome of ['aborted', 'committed']) {
      const sent = producer.run(old.cluster, async (transaction) => {
        await transaction.send('jobs', [{ value: `"${outcome}"` }, { value: `"${outcome} later"`, delayMs: 20_000 }]);
        if (outcome === 'aborted') throw new Error('abort');
      });
      await world.finish(sent.catch(() => {}));
    }
    await world.move(how, old, fresh);
    await world.run(20_000);
    expect(await world.work(fresh)).toEqual(['committed', 'committed later']);
  });

  it('delayed messages that the user may not read are reported as missing', async () => {
    const world = new Sites(1);
    const open = { ...AUTHORIZER, 'super.users': '', 'allow.everyone.if.no.acl.found': 'true' };
    const old = await world.open(open);
    const fresh = await world.open(AUTHORIZER);
    await world.finish(old.jobs.add('a', { delayMs: HOUR_MS }));
    const rule = { resourceType: ResourceType.TOPIC, resourceName: '__scheduled_messages', host: '*' };
    const acl = { ...rule, patternType: PatternType.LITERAL, principal: 'User:ANONYMOUS' };
    await world.finish(
      addAcls(old.cluster, [
        { ...acl, operation: AclOperation.ALL, permissionType: AclPermission.ALLOW },
        { ...acl, operation: AclOperation.READ, permissionType: AclPermission.DENY },
      ]),
    );
    const { warnings } = await (how === 'restore' ? world.backUp(old) : world.mirror(old, fresh));
    expect(warnings).toEqual([expect.stringMatching(/1 delayed message.*ClusterAction/)]);
    const { notCopied } = await (how === 'restore' ? world.restore(fresh) : world.promote(fresh));
    expect(notCopied).toContainEqual(expect.stringContaining('1 delayed message'));
  });

  it("the summary names the queue's topics that were not selected", async () => {
    const { world, old, fresh } = await start();
    await (how === 'restore' ? world.backUp(old) : world.mirror(old, fresh, { topics: ['jobs'] }));
    const { notCopied } = await (how === 'restore' ? world.restore(fresh, { topics: ['jobs'] }) : world.promote(fresh));
    expect(notCopied).toContainEqual(expect.stringMatching(/queue jobs.*dlq\.jobs/));
  });
});

it('after a weekend with the broker stopped, overdue jobs run at once, and later ones wait', async () => {
  const { world, old, add } = await start();
  await add(old, 'overdue', 24 * HOUR_MS);
  await add(old, 'later', 96 * HOUR_MS);
  // The broker saves the time after a minute.
  await world.run(61_000);
  world.kill(old);
  world.machines[old.id - 1]!.clockSkewMs = 64 * HOUR_MS;
  await world.revive(old);
  await add(old, 'new', 1000);
  await world.run(3000);
  expect(await world.metric('samsa_clock_jump_seconds')).toBeGreaterThan(63 * 3600);
  expect(await world.work(old)).toEqual(['new', 'overdue']);
});

it('the ID of a delayed message does not reveal the next one', async () => {
  const { old, add } = await start();
  const numbers = [];
  for (const job of 'abc') numbers.push(Number((await add(old, job, HOUR_MS)).split(':')[2]));
  expect(Math.abs(numbers[1]! - numbers[0]!)).toBeGreaterThan(1e9);
  expect(Math.abs(numbers[2]! - numbers[1]!)).toBeGreaterThan(1e9);
});

it('a dead-letter topic that is restored next to newer resolution state hides no new dead letters', async () => {
  const { world, old, add } = await start();
  const fail = async (job: string) => {
    await add(old, job);
    await world.work(old, () => 'reject');
  };
  await fail('a');
  await world.backUp(old);
  await fail('b');
  await world.finish(old.jobs.discardDeadLetters('all'));
  await world.deleteTopic(old, 'dlq.jobs');
  await world.restore(old, { topics: ['dlq.jobs'] });
  await fail('c');
  expect(await world.deadLetters(old)).toEqual(['c']);
});

it('resolution state from before it recorded timestamps applies to a copy, but not to a recreated topic', async () => {
  const { world, old, fresh, add } = await start();
  await add(old, 'a');
  await world.work(old, () => 'reject');
  const { topicId } = await world.finish(old.cluster.topic('dlq.jobs'));
  const state = { key: JSON.stringify({ queue: 'jobs', topicId, partition: 0 }), value: '[[0,1]]' };
  await world.finish(new Producer(old.cluster).send('dlq.jobs.resolved', [state]));
  await world.move('restore', old, fresh);
  expect(await world.deadLetters(fresh)).toEqual([]);
  await world.deleteTopic(fresh, 'dlq.jobs');
  const configs = { 'errors.deadletterqueue.group.enable': 'true' };
  await world.finish(ensureTopic(fresh.cluster, { name: 'dlq.jobs', configs }));
  await add(fresh, 'b');
  await world.work(fresh, () => 'reject');
  expect(await world.deadLetters(fresh)).toEqual(['b']);
});

it('a restore to a point in time has the delayed messages that were pending at that time', async () => {
  const { world, old, fresh, add } = await start();
  await add(old, 'delivered before', 1000);
  await add(old, 'delivered after', 4000);
  const id = await add(old, 'cancelled after', 5000);
  await world.run(2000);
  const atMs = world.time.now();
  await world.run(100);
  await world.finish(old.jobs.cancel(id));
  await add(old, 'added after', 1000);
  await world.run(5000);
  await world.backUp(old);
  expect(await world.restore(fresh, { atMs })).toMatchObject({ delayedMessages: 2 });
  expect(await world.work(fresh)).toEqual(['cancelled after', 'delivered after', 'delivered before']);
});

it('a topic that is restored under another name gets its own delayed messages, once', async () => {
  const { world, old, add } = await start();
  await add(old, 'a', 10_000);
  await world.backUp(old);
  for (const name of 'abcdefgh') await world.restore(old, { topics: ['jobs'], renames: new Map([['jobs', name]]) });
  expect(await world.metric('samsa_scheduler_messages')).toBe(9);
});

it('a backup of some topics does not contain the delayed messages of the others', async () => {
  const { world, old, add } = await start();
  await add(old, 'selected', HOUR_MS);
  await world.finish(new Producer(old.cluster).send('payroll', [{ value: 'secret', delayMs: HOUR_MS }]));
  const contents = async (topics: string[]) => {
    const backup = await world.finish(new Archive(world.bucket).readBackup((await world.backUp(old, { topics })).id!));
    return (
      await world.finish(Promise.all([...segmentsOf(backup).keys()].map((key) => world.bucket.read(key))))
    ).join();
  };
  expect((await contents(['jobs'])).match(/selected|secret/g)).toEqual(['selected']);
  expect(await contents([])).toContain('secret');
});

it('a forced promotion reports that it has not copied delayed messages', async () => {
  const { world, old, fresh, add } = await start();
  await add(old, 'a', HOUR_MS);
  await world.mirror(old, fresh);
  await world.run(3000);
  world.kill(old);
  expect((await world.promote(fresh, { force: true })).notCopied).toContainEqual(expect.stringContaining('delayed'));
});

it('a promotion without an idle time runs each job once, although the source keeps delivering them', async () => {
  const { world, old, fresh } = await start();
  const names = Array.from({ length: 200 }, (_, at) => `job${at}`);
  await world.finish(old.jobs.send(names.map((name, at) => ({ value: `"${name}"`, delayMs: 50 * at }))));
  await world.mirror(old, fresh);
  await world.run(1000);
  const { copied } = await world.promote(fresh, { idleMs: 0 });
  expect(copied!.delayedMessages).toBeGreaterThan(0);
  await world.run(10_000);
  expect(await world.work(fresh)).toEqual(names.sort());
});
