/**
 * Runs random queue operations, with a backup and restore, a mirror and promotion, a restart or a topic re-creation at
 * any point, and compares the queue with a simple model.
 */
import { PartitionScan } from '../../../src/admin/backup/partition-scan.ts';
import { SharePartitions } from '../../../src/broker/share/share-partitions.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { type Reaction, type Site, Sites } from './sites.ts';

const STEPS = 25;
/** Simulated nodes have one-digit IDs. */
const MAX_CLUSTERS = 9;
/** No job may become due this soon after a comparison starts, so that the model need not know how long one takes. */
const QUIET_MS = 6000;
/** How long a delivery may take, including the load of the scheduler after a restart. */
const DELIVERY_MS = 2500;

interface Job {
  readonly name: string;
  state: 'delayed' | 'waiting' | 'dead' | 'gone';
  dueMs: number;
  /** Whether the job is in the retry topic, or on its way there. */
  isRetry: boolean;
  failures: number;
  id?: string | undefined;
}

class QueueModel {
  readonly #world: Sites;
  readonly #jobs: Job[] = [];
  #site: Site;

  constructor(world: Sites, site: Site) {
    this.#world = world;
    this.#site = site;
  }

  #in(state: Job['state']): Job[] {
    return this.#jobs.filter((job) => job.state === state);
  }

  async add(delayMs: number | undefined): Promise<void> {
    const state = delayMs === undefined ? 'waiting' : 'delayed';
    const name = `job${this.#jobs.length}`;
    const { id } = await this.#world.finish(this.#site.jobs.add(name, { key: name, delayMs }));
    if (id !== undefined && this.#jobs.some((job) => job.id === id)) throw new Violation(`ID ${id} was issued twice`);
    this.#jobs.push({ name, state, dueMs: this.#world.time.now() + (delayMs ?? 0), isRetry: false, failures: 0, id });
  }

  async cancel(): Promise<void> {
    await this.#settle();
    const known = this.#jobs.filter(({ id }) => id !== undefined);
    const pending = known.filter(({ state, isRetry }) => state === 'delayed' && !isRetry);
    const job = this.#world.pick(this.#world.chance(0.6) ? pending : known);
    if (job === undefined) return;
    check(`cancelling ${job.name}`, await this.#world.finish(this.#site.jobs.cancel(job.id!)), pending.includes(job));
    if (pending.includes(job)) job.state = 'gone';
  }

  async work(): Promise<void> {
    const world = this.#world;
    await this.#settle();
    const waiting = this.#in('waiting');
    const react = (name: string): Reaction => {
      const job = waiting.find((each) => each.name === name);
      // A held job is released when the worker closes, and stays ahead of the finished ones. Such a release of a retry
      // would schedule another copy.
      if (job === undefined || job.failures === 3) return this.#finish(job);
      const reaction = world.pick<Reaction>(['accept', 'reject', job.isRetry ? 'accept' : 'hold', 20_000])!;
      if (reaction === 'accept') return this.#finish(job);
      job.failures++;
      if (reaction === 'reject') job.state = 'dead';
      if (typeof reaction !== 'number') return reaction;
      Object.assign(job, { state: 'delayed', isRetry: true, dueMs: world.time.now() + reaction });
      return reaction;
    };
    check('the jobs that ran', await world.work(this.#site, react), namesOf(waiting));
  }

  #finish(job: Job | undefined): Reaction {
    if (job !== undefined) job.state = 'gone';
    return 'accept';
  }

  async resolve(action: 'retryDeadLetters' | 'discardDeadLetters'): Promise<void> {
    const { jobs } = this.#site;
    const letters = await this.#world.finish(jobs.deadLetters({ limit: 1000 }));
    const isAll = this.#world.chance(0.3);
    const chosen = letters.filter(() => isAll || this.#world.chance(0.5));
    if (chosen.length === 0) return;
    check(action, await this.#world.finish(jobs[action](isAll ? 'all' : chosen.map(({ id }) => id))), chosen.length);
    for (const job of this.#in('dead').filter(({ name }) => chosen.some((letter) => letter.json() === name))) {
      Object.assign(job, { state: action === 'retryDeadLetters' ? 'waiting' : 'gone', isRetry: true });
    }
  }

  /** Moves the queue to a new cluster while the old one is delivering delayed jobs. */
  async move(how: 'restore' | 'mirror'): Promise<void> {
    const world = this.#world;
    if (this.#site.id === MAX_CLUSTERS) return this.restart();
    const next = await world.open();
    const spanMs = how === 'restore' ? 400 : 4000;
    for (let left = world.pick([0, 12])!; left > 0; left--) await this.add(world.count(0, spanMs));
    await world.move(how, this.#site, next, { idleMs: world.pick([0, 2000]) });
    await world.emptyBucket();
    this.#site = next;
  }

  async restart(): Promise<void> {
    this.#world.kill(this.#site);
    await this.#world.revive(this.#site);
    await this.#world.run(DELIVERY_MS);
  }

  async recreate(name: 'jobs' | 'dlq.jobs'): Promise<void> {
    await this.#world.deleteTopic(this.#site, name);
    const configs = name === 'jobs' ? {} : { 'errors.deadletterqueue.group.enable': 'true' };
    await this.#world.finish(ensureTopic(this.#site.cluster, { name, numPartitions: 2, configs }));
    // The queue's producer learns of the new topic when its cached metadata expires.
    await this.#world.run(1500);
    for (const job of this.#jobs) {
      if (name === 'jobs' ? job.state !== 'dead' && !job.isRetry : job.state === 'dead') job.state = 'gone';
    }
    // A queue knows only the topics that a worker has read.
    if (name === 'jobs') await this.work();
  }

  /** Lets time pass until no job is about to become due. */
  async #settle(horizonMs = QUIET_MS): Promise<void> {
    const { time } = this.#world;
    for (;;) {
      const due = this.#in('delayed').filter(({ dueMs }) => dueMs < time.now() + horizonMs);
      if (due.length === 0) return;
      await this.#world.run(Math.max(0, ...due.map(({ dueMs }) => dueMs - time.now())) + DELIVERY_MS);
      for (const job of due) job.state = 'waiting';
    }
  }

  async compare(): Promise<void> {
    await this.#settle();
    check('the dead letters', await this.#world.deadLetters(this.#site), namesOf(this.#in('dead')));
    const { delayed, dead } = await this.#world.finish(this.#site.jobs.counts());
    check('the delayed and dead counts', [delayed, dead], [this.#in('delayed').length, this.#in('dead').length]);
  }

  async drain(): Promise<void> {
    await this.#settle(Number.POSITIVE_INFINITY);
    check('the jobs that ran', await this.#world.work(this.#site), namesOf(this.#in('waiting')));
  }
}

function namesOf(jobs: readonly Job[]): string[] {
  return jobs.map(({ name }) => name).sort();
}

function check(what: string, found: unknown, expected: unknown): void {
  const one = JSON.stringify(found);
  const other = JSON.stringify(expected);
  if (one !== other) throw new Violation(`${what}: the queue has ${one}, and the model has ${other}`);
}

export async function runQueueCopies(seed: number): Promise<void> {
  const world = new Sites(seed);
  const site = await world.open();
  await world.createQueue(site);
  const model = new QueueModel(world, site);
  const addSome = async (delayMs: () => number | undefined): Promise<void> => {
    for (let left = world.count(1, 5); left > 0; left--) await model.add(delayMs());
  };
  const operations: Record<string, readonly [weight: number, run: () => Promise<void>]> = {
    add: [4, () => addSome(() => undefined)],
    delay: [3, () => addSome(() => world.count(1000, 30_000))],
    cancel: [3, () => model.cancel()],
    work: [4, () => model.work()],
    retry: [2, () => model.resolve('retryDeadLetters')],
    discard: [1, () => model.resolve('discardDeadLetters')],
    restore: [2, () => model.move('restore')],
    mirror: [2, () => model.move('mirror')],
    restart: [1, () => model.restart()],
    recreate: [1, () => model.recreate(world.pick(['jobs', 'dlq.jobs'] as const)!)],
  };
  const names = Object.entries(operations).flatMap(([name, [weight]]) => Array<string>(weight).fill(name));
  const history: string[] = [];
  try {
    while (history.length < STEPS) {
      history.push(world.pick(names)!);
      await operations[history.at(-1)!]![1]();
      await model.compare();
    }
    await model.drain();
  } catch (failure) {
    if (failure instanceof Error) failure.message += ` (after ${history.join(', ')})`;
    throw failure;
  }
}

export const plantedCopyBugs: PlantedBugs = {
  'a restore schedules messages that were delivered during the backup': {
    plant: () => replace(PartitionScan.prototype, 'hasBatch', () => () => false),
    run: runQueueCopies,
    violation: /the jobs that ran: .*("job\d+"),\1/,
  },
  'a copy forgets the finished jobs behind an unfinished one': {
    plant: () => replace(SharePartitions.prototype, 'importStates', () => async () => {}),
    run: runQueueCopies,
    violation: /the jobs that ran/,
  },
};
