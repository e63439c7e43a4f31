/** Runs the simulation of queues. Use `npm run test:simulation -- jobs --seeds 1000` to check that many seeds. */
import { describe, expect, it } from 'vitest';
import { reportedFindings } from '../../../src/admin/health/reported-findings.ts';
import { ShareConsumer } from '../../../src/client/share/share-consumer.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { plantedJobBugs } from './planted-bugs.ts';
import { QUEUE, QueueWorld } from './queue-world.ts';
import { runJobs } from './run-jobs.ts';

/** These cover ACLs, HTTP, a plain broker and a cluster. */
const SEEDS = [1, 2, 3, 10];
const PLANTED_SEEDS = 60;

it('every job is completed, waiting or a dead letter', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
  for (const { jobs } of await overSeeds(SEEDS, runJobs)) expect(jobs).toBeGreaterThan(0);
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
  const sizes = await diskUse(50_000, 20);
  if (process.env.SEED !== undefined) console.log(sizes.join());
  expectLevel(sizes);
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
