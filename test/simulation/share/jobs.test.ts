/** Runs the simulation of queues. Use `npm run test:simulation -- jobs --seeds 1000` to check that many seeds. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { createAcls } from '../../../src/admin/acls.ts';
import { reportedFindings } from '../../../src/admin/health/reported-findings.ts';
import { RetryScheduler } from '../../../src/broker/peers/queues/retry-scheduler.ts';
import { Reject } from '../../../src/client/queue/reject.ts';
import { Retry } from '../../../src/client/queue/retry.ts';
import { deleteTopics } from '../../../src/client/resources/topics.ts';
import { prepareQueue } from '../../../src/client/share/queue-settings.ts';
import { ShareConsumer } from '../../../src/client/share/share-consumer.ts';
import { shareOffsets } from '../../../src/client/share/share-offsets.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedJobBugs } from './planted-bugs.ts';
import { DAY_MS, QUEUE, QueueWorld } from './queue-world.ts';
import { runJobs } from './run-jobs.ts';

/** These cover ACLs, HTTP, a plain broker, a restore and a cluster. */
const SEEDS = [1, 2, 3, 4, 10];
const PLANTED_SEEDS = 60;
const DEAD_LETTERS = `dlq.${QUEUE}`;
const EMPTY = { waiting: 0, active: 0, delayed: 0, dead: 0 };

it('every job is completed, waiting or a dead letter', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
  for (const { jobs } of await overSeeds(SEEDS, runJobs)) expect(jobs).toBeGreaterThan(0);
});

it("retention spares the jobs while a queue's first worker subscribes", forSeeds(1), async () => {
  await runJobs(920);
});

it('a broker finds the letter of a very large job after a crash', { ...forSeeds(1), tags: 'long' }, async () => {
  await runJobs(463);
});

describe.skipIf(process.env.SEED !== undefined)('the simulation of queues detects the planted bug:', () => {
  const [first, ...others] = Object.entries(plantedJobBugs);
  it(first![0], forSeeds(PLANTED_SEEDS), async () => {
    await catchBug(first![1], PLANTED_SEEDS);
  });

  it.each(others)('%s', { ...forSeeds(PLANTED_SEEDS), tags: 'long' }, async (_, bug) => {
    await catchBug(bug, PLANTED_SEEDS);
  });
});

/** Adds and finishes jobs twice per week, and rejects and discards one in 500. Returns the disk use after each round. */
async function diskUse(jobsPerRound: number, rounds: number): Promise<number[]> {
  const world = new QueueWorld(1);
  await world.open({ settings: { 'log.segment.delete.delay.ms': '0' } });
  const jobs = world.queueOf();
  const consumer = new ShareConsumer(world.clientOf(), { groupId: QUEUE, topics: [QUEUE], createsTopics: true });
  await world.finish(consumer.started());

  const sizes: number[] = [];
  while (sizes.length < rounds) {
    await world.finish(jobs.send(Array.from({ length: jobsPerRound }, () => ({ value: 'x'.repeat(100) }))));
    for (let left = jobsPerRound; left > 0;) {
      const received = await world.finish(consumer.receive({ max: 2000, waitMs: 1000 }));
      const settled = received.map(({ lock }) => lock.settle(lock.offset % 500 === 0 ? 'reject' : 'accept'));
      await world.finish(Promise.all(settled));
      left -= received.length;
    }
    await world.run(100);
    await world.finish(jobs.discardDeadLetters('all'));
    await world.passDays(3.5);
    sizes.push([...world.nodes[0]!.broker.replicas.all()].reduce((sum, { log }) => sum + log.sizeInBytes, 0));
  }
  return sizes;
}

function expectLevel(sizes: readonly number[]): void {
  const half = sizes.length / 2;
  expect(Math.max(...sizes.slice(half)), sizes.join()).toBeLessThan(1.1 * Math.max(...sizes.slice(0, half)));
}

it('the disk use of a queue levels off', async () => {
  expectLevel(await diskUse(1000, 12));
});

it('the disk use of a queue that completes a million jobs levels off', { tags: 'long' }, async () => {
  expectLevel(await diskUse(50_000, 20));
});

it('health warns when an abandoned queue keeps much of a disk', async () => {
  const world = new QueueWorld(1);
  world.diskBytes = 20 * 1024 ** 2;
  await world.open({});
  const jobs = world.queueOf();
  const client = world.clientOf();
  const warnings = async () => (await world.finish(reportedFindings(client, [1], 5000))).map(({ text }) => text);

  await world.finish(jobs.send(Array.from({ length: 30 }, () => ({ value: 'x'.repeat(100_000) }))));
  await world.passDays(1);
  expect(await warnings()).toEqual([]);
  await world.passDays(8);
  expect(await warnings()).toEqual([
    expect.stringMatching(/^queue jobs has unfinished jobs .* 14% of a disk of node 1$/),
  ]);

  jobs.process(() => {}, { concurrency: 10 });
  await world.run(3000);
  expect(await warnings()).toEqual([]);
});

it('health says how to free the topics that a queue no longer uses', async () => {
  const world = new QueueWorld(1);
  world.diskBytes = 20 * 1024 ** 2;
  await world.open({});
  const jobs = world.queueOf();
  const client = world.clientOf();
  const values = Array.from({ length: 30 }, () => ({ value: 'x'.repeat(100_000) }));

  const worker = jobs.process(() => Promise.reject(new Reject()), { concurrency: 10 }).on('failed', () => {});
  await world.finish(jobs.send(values));
  await world.run(3000);
  await world.finish(worker.close());
  await world.finish(jobs.send(values));
  await world.finish(prepareQueue(client, QUEUE, { deadLetterTopic: '' }, () => {}));
  await world.passDays(9);

  const findings = await world.finish(reportedFindings(client, [1], 5000));
  expect(findings.flatMap(({ commands = [] }) => commands.map(({ command }) => command)).sort()).toEqual([
    'samsa group delete jobs',
    'samsa group delete-offsets jobs --topic jobs',
    'samsa topic delete dlq.jobs',
  ]);
});

it('the default retention keeps unfinished jobs in remote storage, and deletes finished ones', async () => {
  const world = new QueueWorld(1);
  await world.open({
    settings: { 'samsa.remote.storage': 's3://simulated', 'remote.log.manager.task.interval.ms': '500' },
  });
  const jobs = world.queueOf();
  await world.finish(jobs.send([{ value: 'a' }, { value: 'b' }]));
  const { log } = world.nodes[0]!.broker.replicas.find(QUEUE, 0)!;

  await world.passDays(9);
  await world.until('the jobs are only in remote storage', () => log.localStartOffset === 2, 60_000);
  await world.run(3000);
  expect(log.logStartOffset).toBe(0);

  const done: string[] = [];
  jobs.process((job) => void done.push(job.text()));
  await world.until('the finished jobs are deleted', () => log.logStartOffset === 2, 60_000);
  expect(done).toEqual(['a', 'b']);
});

it('graceful restarts give no failing job a second dead letter', async () => {
  const world = new QueueWorld(1, [1, 100]);
  await world.open({});
  const jobs = world.queueOf();
  await world.finish(jobs.send(Array.from({ length: 100 }, (_, at) => ({ value: String(at) }))));

  let runs = 0;
  const fail = (): never => {
    if (++runs % 70 === 0) world.time.after(world.between([0, 5]), () => world.restart(world.nodes[0]!));
    throw new Error('not now');
  };
  const worker = jobs.process(fail, { concurrency: 10 });
  for (const event of ['failed', 'lost', 'warning'] as const) worker.on(event, () => {});
  await world.run(40_000);

  expect(await world.finish(jobs.counts())).toEqual({ waiting: 0, active: 0, delayed: 0, dead: 100 });
  expect(world.nodes[0]!.broker.replicas.find(`dlq.${QUEUE}`, 0)!.log.logEndOffset).toBe(100);
});

/** Kills the leader of a rejected job once its letter is written, and before its share state says so. No worker is left. */
async function interruptedLetter({ brokers = 1, isSecure = false } = {}) {
  const world = new QueueWorld(1, [1, 100]);
  await world.open({ brokers, isSecure });
  const jobs = world.queueOf();
  const worker = jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
  await world.finish(worker.on('warning', () => {}).ready());
  await world.run(500);

  const leaderOf = (topic: string) => world.nodes.find(({ broker }) => broker.replicas.find(topic, 0)?.isLeader)!;
  const { log } = leaderOf(DEAD_LETTERS).broker.replicas.find(DEAD_LETTERS, 0)!;
  void jobs.send({ value: 'job' });
  await world.until('the letter is written', () => log.logEndOffset === 1, 10_000);
  world.crash(leaderOf(QUEUE).machine, false);
  await world.finish(worker.close({ force: true }));
  await world.untilWhole();
  await world.run(300);

  const client = world.clientOf();
  expect(await world.finish(shareOffsets(client, QUEUE))).toContainEqual(expect.objectContaining({ lag: 1 }));
  const deleteLetters = async () => {
    const link = await world.finish(client.any());
    await world.finish(deleteTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), [DEAD_LETTERS]));
    await world.run(1500);
  };
  return { world, jobs, client, deleteLetters };
}

describe('after a kill has interrupted the write of a letter', () => {
  it.each([1, 3])('the first count has the job once, on %i brokers', async (brokers) => {
    const { world, jobs } = await interruptedLetter({ brokers });
    expect(await world.finish(jobs.counts())).toEqual({ ...EMPTY, dead: 1 });
  });

  it('the first description over HTTP has the job once', async () => {
    const { world } = await interruptedLetter();
    const state = await world.http('GET', `/queues/${QUEUE}`).finally(() => world.closeHttp());
    expect(state).toMatchObject({ waiting: 0, deadLetters: 1 });
  });

  it.each([
    { action: 'discard', brokers: 1, runs: 0 },
    { action: 'discard', brokers: 3, runs: 0 },
    { action: 'retry', brokers: 1, runs: 1 },
  ] as const)('a $action outlasts the dead-letter topic, on $brokers brokers', async ({ action, brokers, runs }) => {
    const { world, jobs, deleteLetters } = await interruptedLetter({ brokers });
    expect(await world.finish(jobs[`${action}DeadLetters`]('all'))).toBe(1);
    await deleteLetters();

    const done: string[] = [];
    jobs.process((job) => void done.push(job.text()));
    await world.run(5000);
    expect(await world.finish(jobs.counts())).toEqual(EMPTY);
    expect(done).toHaveLength(runs);
  });

  it('the job waits if its letter is deleted unresolved, and the count is approximate', async () => {
    const { world, jobs, deleteLetters } = await interruptedLetter();
    await deleteLetters();
    expect(await world.finish(jobs.counts())).toEqual({ ...EMPTY, waiting: 1, approximate: true });

    jobs.process(() => {});
    await world.run(5000);
    expect(await world.finish(jobs.counts())).toEqual({ ...EMPTY, dead: 1 });
  });

  it('a user who may not describe the queue can discard the letter, and retention keeps it as evidence', async () => {
    const { world, jobs, client } = await interruptedLetter({ isSecure: true });
    const { GROUP, TOPIC, TRANSACTIONAL_ID } = ResourceType;
    const forAlice = (resourceType: number, resourceName: string, operation: number) => ({
      resourceType,
      resourceName,
      resourcePatternType: PatternType.PREFIXED,
      principal: 'User:alice',
      host: '*',
      operation,
      permissionType: AclPermission.ALLOW,
    });
    const acls = [
      forAlice(GROUP, QUEUE, AclOperation.DESCRIBE_CONFIGS),
      forAlice(TOPIC, DEAD_LETTERS, AclOperation.ALL),
      forAlice(TRANSACTIONAL_ID, DEAD_LETTERS, AclOperation.WRITE),
    ];
    await world.finish(createAcls(client, acls));
    await world.run(100);

    expect(await world.finish(world.queueOf('alice').discardDeadLetters('all'))).toBe(1);
    await world.passDays(9);
    jobs.process(() => {});
    await world.run(3000);
    expect(await world.finish(jobs.counts())).toEqual(EMPTY);
  });
});

/** Kills the leader of a failed job once its retry is stored, and before its share state says so. No worker is left. */
async function interruptedRetry(brokers: number) {
  const world = new QueueWorld(1, [1, 100]);
  await world.open({ brokers });
  const jobs = world.queueOf();
  const worker = jobs.process(() => Promise.reject(new Retry('later', { delayMs: DAY_MS })));
  await world.finish(
    worker
      .on('warning', () => {})
      .on('lost', () => {})
      .ready(),
  );

  const { schedule } = RetryScheduler.prototype;
  const stored = Promise.withResolvers<void>();
  const spy = vi.spyOn(RetryScheduler.prototype, 'schedule');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: RetryScheduler, ...args) {
    await schedule.apply(this, args);
    stored.resolve();
    return new Promise(() => {});
  });
  await world.finish(Promise.all([jobs.send({ value: 'job' }), stored.promise]));
  world.crash(world.nodes.find(({ broker }) => broker.replicas.find(QUEUE, 0)?.isLeader)!.machine, false);
  await world.finish(jobs.close({ force: true }));
  await world.untilWhole();
  return world;
}

it.each([
  { next: 'the retry is still scheduled', brokers: 3, days: 0, isRestored: false },
  { next: 'the retry has been delivered weeks ago', brokers: 1, days: 20, isRestored: false },
  { next: 'the cluster is restored', brokers: 1, days: 0, isRestored: true },
])('a job runs once after a kill has interrupted its retry, if $next', async ({ brokers, days, isRestored }) => {
  const world = await interruptedRetry(brokers);
  await world.passDays(days);
  if (isRestored) await world.rebuild(await world.backUp());

  const deliveries: number[] = [];
  world.queueOf().process(({ deliveryCount }) => void deliveries.push(deliveryCount));
  await world.run(3000);
  await world.passDays(1);
  await world.run(3000);
  expect(deliveries).toEqual([2]);
});
