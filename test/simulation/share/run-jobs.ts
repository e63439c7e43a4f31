/**
 * Simulates the queue that users get, through `queue()` and the HTTP routes with default options: weeks without a
 * worker, restarts and kills, missing ACLs, topics that somebody else creates or deletes, large jobs, a broker-wide
 * retention, and an operator who retries, discards, backs up and restores, also while workers run. `JobLedger` has the
 * rule.
 */
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { createAcls } from '../../../src/admin/acls.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import type { Queue } from '../../../src/client/queue/queue.ts';
import { Reject } from '../../../src/client/queue/reject.ts';
import type { Worker } from '../../../src/client/queue/worker.ts';
import { deleteTopics, ensureTopic } from '../../../src/client/resources/topics.ts';
import { chunksOf, dlqHeader, findLog } from '../../../src/client/share/dead-letter-log.ts';
import type { JobCounts } from '../../../src/client/share/job-counts.ts';
import { sleep } from '../../../src/common/async/sleep.ts';
import type { Store } from '../../../src/common/storage/store.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { type Fate, type Job, JobLedger, type Letter } from './job-ledger.ts';
import { DAY_MS, QUEUE, QueueWorld } from './queue-world.ts';

const STEPS = 10;
const DEAD_LETTERS = `dlq.${QUEUE}`;
const RETRIES = `samsa.retry.${QUEUE}`;
/** With the overhead of its batch, this just fits the default `max.message.bytes`. */
const LARGEST_JOB_BYTES = 1_048_500;
/** Compressed, this fits the queue's topic. Uncompressed, it would fit none of the queue's topics. */
const EXPANDING_JOB_BYTES = 17_000_000;
/** The first is a line of the `server.properties` that Apache Kafka ships. */
const RETENTIONS = [{ 'log.retention.hours': '168' }, {}, {}, {}, { 'log.retention.bytes': '1' }, {}, {}];
const MAX_DELAY_DAYS = 20;
/** About how long the jobs take that run during a backup. */
const BUSY_MS = 3000;
const FATES: readonly Fate[] = [
  'succeeds',
  'succeeds',
  'succeeds later',
  'is rejected',
  'is rejected',
  'keeps failing',
];
const { TOPIC, GROUP } = ResourceType;
type Permission = readonly [resourceType: number, name: string, operation: keyof typeof AclOperation];
const TO_READ: readonly Permission[] = [
  [GROUP, QUEUE, 'READ'],
  [TOPIC, QUEUE, 'READ'],
];
const FURTHER_PERMISSIONS: readonly Permission[] = [
  [GROUP, QUEUE, 'DESCRIBE_CONFIGS'],
  [GROUP, QUEUE, 'ALTER_CONFIGS'],
  [TOPIC, DEAD_LETTERS, 'CREATE'],
  [TOPIC, DEAD_LETTERS, 'DESCRIBE_CONFIGS'],
  [TOPIC, DEAD_LETTERS, 'ALTER_CONFIGS'],
  [TOPIC, RETRIES, 'ALL'],
];

interface Shape {
  readonly brokers: number;
  readonly isSecure: boolean;
  readonly usesHttp: boolean;
  readonly worksDuringBackups: boolean;
}

class JobRun {
  readonly ledger = new JobLedger();
  readonly #world: QueueWorld;
  readonly #shape: Shape;
  #admin: Cluster;
  /** The queue of the producer and the operator. */
  #queue: Queue;
  #letters: readonly Letter[] = [];
  #hasHadWorker = false;
  #hasDelayed = false;
  /** Offsets of the retry topic repeat once it has been deleted. */
  #hasNewRetryTopic = false;

  constructor(world: QueueWorld, shape: Shape) {
    this.#world = world;
    this.#shape = shape;
    this.#admin = world.clientOf();
    this.#queue = world.queueOf();
  }

  async prepare(): Promise<void> {
    const world = this.#world;
    await this.#create(QUEUE, world.count(1, 3));
    if (world.chance(0.3)) await this.#create(DEAD_LETTERS, world.count(1, 2));
    if (world.chance(0.2)) await this.#create(RETRIES, 1);
    const share = world.pick([0, 0.7, 0.9])!;
    await this.grant([...TO_READ, ...FURTHER_PERMISSIONS.filter(() => world.chance(share))]);
  }

  async #create(name: string, numPartitions: number): Promise<void> {
    this.#world.tell(`somebody creates ${name}`);
    await this.#world.finish(ensureTopic(this.#admin, { name, numPartitions }));
    await this.#world.run(100);
  }

  async grant(permissions: readonly Permission[]): Promise<void> {
    if (!this.#shape.isSecure) return;
    this.#world.tell(`alice may ${permissions.join(' ')}`);
    const creations = permissions.map(([resourceType, resourceName, operation]) => ({
      resourceType,
      resourceName,
      resourcePatternType: PatternType.LITERAL,
      principal: 'User:alice',
      host: '*',
      operation: AclOperation[operation],
      permissionType: AclPermission.ALLOW,
    }));
    await this.#world.finish(this.#admin.retrying(() => createAcls(this.#admin, creations)));
    await this.#world.run(100);
  }

  async add(kind: 'plain' | 'delayed' | 'large'): Promise<void> {
    const world = this.#world;
    const isDelayed = kind === 'delayed';
    const values =
      kind === 'large'
        ? [this.ledger.add(world.pick(['is rejected', 'keeps failing'] as const)!, { bytes: LARGEST_JOB_BYTES })]
        : Array.from({ length: world.count(1, kind === 'plain' ? 12 : 2) }, () =>
            this.ledger.add(world.pick(FATES)!, { isDelayed }),
          );
    const delayMs = isDelayed ? world.count(1, MAX_DELAY_DAYS) * DAY_MS - DAY_MS / 2 : undefined;
    this.#hasDelayed ||= isDelayed;
    await world.finish(this.#queue.send(values.map((value) => ({ value, delayMs }))));
    await world.run(100);
  }

  async addExpanding(): Promise<void> {
    const value = this.ledger.add('is rejected', { bytes: EXPANDING_JOB_BYTES });
    await this.#world.finish(new Producer(this.#admin, { compression: 'gzip' }).send(QUEUE, [{ value }]));
    await this.drain();
  }

  async restore(): Promise<void> {
    const world = this.#world;
    if (!world.canRebuild) return;
    const bucket = this.#shape.worksDuringBackups ? await this.#backUpDuringWork() : undefined;
    await world.finish(this.#queue.close());
    this.#admin.close();
    await world.rebuild(bucket ?? (await world.backUp()));
    this.#admin = world.clientOf();
    this.#queue = world.queueOf();
    await world.run(1500);
  }

  /** Takes a backup while jobs become due, fail, are retried and are completed. */
  async #backUpDuringWork(): Promise<Store> {
    const world = this.#world;
    const messages = Array.from({ length: world.count(10, 30) }, () => {
      const isDelayed = world.chance(0.5);
      const value = this.ledger.add(world.pick(FATES)!, { isDelayed });
      return { value, delayMs: isDelayed ? world.count(1, BUSY_MS) : undefined };
    });
    await world.finish(this.#queue.send(messages));
    const open = this.ledger.all.filter((job) => job.state === 'open');

    const queue = world.queueOf('alice');
    await this.#startWorker(queue, () => sleep(world.time, world.between([0, BUSY_MS / 10])));
    await world.run(world.between([0, BUSY_MS / 2]));
    const bucket = await world.backUp(BUSY_MS / 5);
    await world.finish(queue.close());
    await world.run(BUSY_MS);

    // The backup may predate any outcome. A job that has failed may succeed now, so that a second series would show.
    for (const job of open) {
      job.state = 'open';
      if (world.chance(0.7)) job.fate = 'succeeds';
    }
    return bucket;
  }

  #outcomeOf(job: Job, deliveryCount: number): 'accept' | 'reject' | 'release' {
    if (job.fate === 'is rejected') return 'reject';
    if (job.fate === 'keeps failing' || (job.fate === 'succeeds later' && deliveryCount === 1)) {
      job.wasRetried = true;
      return 'release';
    }
    job.hasSucceeded = true;
    return 'accept';
  }

  /** Resolves with undefined if the worker refuses to start, and says what the user can do about that. */
  async #startWorker(queue: Queue, onDelivery: () => unknown = () => {}): Promise<Worker | undefined> {
    const world = this.#world;
    const { ledger } = this;
    const handle: Parameters<Queue['process']>[0] = async (message) => {
      let job: Job;
      try {
        job = ledger.delivered(message.text());
      } catch (violation) {
        return world.fail(violation);
      }
      await onDelivery();
      const outcome = this.#outcomeOf(job, message.deliveryCount);
      world.tell(`${job.name}, delivery ${message.deliveryCount}: ${outcome}`);
      if (outcome !== 'accept') throw outcome === 'reject' ? new Reject('never') : new Error('not now');
    };

    const worker = queue
      .process(handle, { concurrency: world.count(1, 4) })
      .on('completed', (message) => {
        ledger.jobOf(message.text(), 'a delivery').state = 'completed';
      })
      .on('lost', (message) => {
        const job = ledger.jobOf(message.text(), 'a delivery');
        world.tell(`the lock on ${job.name} is lost`);
        job.mayBeMoving = true;
      })
      .on('failed', () => {})
      .on('warning', ({ message }) => world.tell(`warning: ${message}`));

    const refusal = await world.finish(worker.ready()).catch((failure: Error) => failure);
    if (refusal === undefined) {
      this.#hasHadWorker = true;
      return worker.on('error', (failure) => world.fail(failure));
    }
    world.tell(`the worker refuses to start: ${refusal.message}`);
    const isHelpful = /lacks the permissions? [A-Z].*deadLetterTopic: ''/.test(refusal.message);
    if (!this.#shape.isSecure || !isHelpful) throw refusal;
    return undefined;
  }

  /** Runs workers for a while. A fault strikes within milliseconds of a delivery, when outcomes are being stored. */
  async work(fault?: 'restart' | 'kill' | 'worker dies'): Promise<void> {
    const world = this.#world;
    const queue = world.queueOf('alice');
    const dead = this.#letters.map(({ id, value }) => this.ledger.jobOf(value, `dead letter ${id}`));
    const unfinished = this.ledger.all.filter((job) => job.state === 'open' && !dead.includes(job));
    const strike = (): void => {
      const node = world.pick(world.nodes);
      for (const job of unfinished) job.mayBeMoving = true;
      if (fault === 'worker dies') void queue.close({ force: true });
      else if (node !== undefined && fault === 'kill') world.crash(node.machine, false);
      else if (node !== undefined) world.restart(node);
    };
    let untilFault = world.count(1, 6);
    const onDelivery = (): void => {
      if (--untilFault === 0 && fault !== undefined) world.time.after(world.between([0, 8]), strike);
    };

    await this.#startWorker(queue, onDelivery);
    // Sometimes the worker has left before the broker is back.
    await world.run(world.pick([200, 1500, 4000])!);
    untilFault = -1;
    await world.run(10);
    await world.finish(queue.close());
    await world.untilWhole();
    await world.run(300);
  }

  async workOverHttp(): Promise<void> {
    const world = this.#world;
    type Received = { messages: { value: string; receipt: string; deliveryCount: number }[] };
    const { messages } = await world.http<Received>('POST', `/queues/${QUEUE}/receive?max=20&wait=500&format=text`);
    this.#hasHadWorker = true;
    for (const { value, receipt, deliveryCount } of messages) {
      const job = this.ledger.delivered(value);
      const outcome = this.#outcomeOf(job, deliveryCount);
      const body = { receipts: [receipt], outcome };
      const { results } = await world.http<{ results: { error?: string }[] }>(
        'POST',
        `/queues/${QUEUE}/acknowledge`,
        body,
      );
      if (results[0]!.error !== undefined) {
        throw new Violation(`acknowledging ${job.name} failed: ${results[0]!.error}`);
      }
      if (outcome === 'accept') job.state = 'completed';
    }
    await world.closeHttpWorkers();
    await world.run(300);
  }

  async resolve(action: 'retry' | 'discard'): Promise<void> {
    const world = this.#world;
    const isAll = world.chance(0.5);
    const chosen = this.#letters.filter(() => isAll || world.chance(0.5));
    if (chosen.length === 0) return;

    const ids = chosen.map(({ id }) => id);
    world.tell(`the operator will ${action} ${isAll ? 'all' : ids}`);
    const path = `/queues/${QUEUE}/dead-letters/${action}`;
    const count = this.#shape.usesHttp
      ? (await world.http<{ count: number }>('POST', path, isAll ? { all: true } : { ids })).count
      : await world.finish(this.#queue[`${action}DeadLetters`](isAll ? 'all' : ids));
    // After a fault, the broker may write further letters at any time.
    if (count < chosen.length || (count > chosen.length && this.ledger.isCertain)) {
      throw new Violation(`${chosen.length} dead letters were resolved as ${count}`);
    }

    for (const { id, value } of chosen) {
      const job = this.ledger.jobOf(value, `dead letter ${id}`);
      if (action === 'discard') job.state = 'discarded';
      else Object.assign(job, { fate: world.pick(FATES)!, wasRetried: true, hasSucceeded: false });
    }
    await world.run(100);
  }

  async replace(name: string): Promise<void> {
    const world = this.#world;
    world.tell(`somebody deletes ${name}`);
    const link = await world.finish(this.#admin.any());
    await world.finish(deleteTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), [name]));
    await world.run(1500);

    const dead = this.#letters.map(({ id, value }) => this.ledger.jobOf(value, `dead letter ${id}`));
    const taken = name === RETRIES ? this.ledger.all.filter((job) => job.wasRetried && !dead.includes(job)) : dead;
    for (const job of taken) job.mayBeDeleted = true;
    this.#hasNewRetryTopic ||= name === RETRIES;
    if (world.chance(0.5)) await this.#create(name, 1);
  }

  /** Compares the queue with the ledger. No worker is running. */
  async compare(): Promise<void> {
    const world = this.#world;
    const isOverHttp = this.#shape.usesHttp && this.#hasHadWorker;
    // The figures are not a snapshot, so wait until no job is moving.
    let counts = await this.#counts(isOverHttp);
    for (let attempt = 0; attempt < 10; attempt++) {
      const before = counts;
      this.#letters = await this.#list(isOverHttp);
      counts = await this.#counts(isOverHttp);
      if (JSON.stringify(before) === JSON.stringify(counts)) break;
    }
    world.tell(`counts: ${JSON.stringify(counts)}`);
    this.ledger.check(this.#letters, counts);
  }

  async #counts(isOverHttp: boolean): Promise<JobCounts> {
    if (!isOverHttp) return this.#world.finish(this.#queue.counts());
    type State = JobCounts & { inFlight: number; deadLetters: number | null };
    const { waiting, inFlight, delayed, deadLetters, deleted, approximate } = await this.#world.http<State>(
      'GET',
      `/queues/${QUEUE}`,
    );
    const caveats = { ...(deleted !== undefined && { deleted }), ...(approximate && { approximate }) };
    return { waiting, active: inFlight, delayed, dead: deadLetters ?? 0, ...caveats };
  }

  async #list(isOverHttp: boolean): Promise<Letter[]> {
    if (!isOverHttp) {
      const letters = await this.#world.finish(this.#queue.deadLetters({ limit: 1000 }));
      return letters.map((letter) => ({ id: letter.id, value: letter.value?.toString() ?? '' }));
    }
    const letters: Letter[] = [];
    for (let after: string | null = ''; after !== null;) {
      type Page = { next: string | null; deadLetters: { id: string; value: string | null }[] };
      const path = `/queues/${QUEUE}/dead-letters?format=text&limit=10${after && `&after=${after}`}`;
      const page: Page = await this.#world.http<Page>('GET', path);
      letters.push(...page.deadLetters.map(({ id, value }) => ({ id, value: value ?? '' })));
      after = page.next;
    }
    return letters;
  }

  /** Runs a worker that has every permission until nothing is left to deliver. */
  async drain(): Promise<void> {
    const world = this.#world;
    await this.grant(FURTHER_PERMISSIONS);
    if (this.#hasDelayed) await world.passDays(MAX_DELAY_DAYS);
    this.#hasDelayed = false;

    const queue = world.queueOf('alice');
    if ((await this.#startWorker(queue)) === undefined) throw new Violation('a worker with every permission refuses');
    for (let round = 0, emptyRounds = 0; emptyRounds < 2; round++) {
      await world.run(emptyRounds > 0 ? 300 : 1000);
      const { waiting, active, delayed } = await world.finish(this.#queue.counts());
      emptyRounds = waiting + active + delayed === 0 ? emptyRounds + 1 : 0;
      if (round === 80) {
        throw new Violation(`the queue keeps ${waiting} waiting, ${active} active and ${delayed} delayed jobs`);
      }
      // This shortens the backoff of the retries.
      if (delayed > 0) world.skip(10_000);
    }
    await world.finish(queue.close());

    this.#letters = await this.#list(false);
    this.ledger.checkDrained(this.#letters);
    await world.finish(this.#admin.retrying(() => this.#checkTopic()));
  }

  /** Other consumers of the dead-letter topic see each failed record once, too. */
  async #checkTopic(): Promise<void> {
    const log = await findLog(this.#admin, QUEUE);
    if (log === undefined) return;
    const seen = new Set<string>();
    for await (const { letters } of chunksOf(
      this.#admin,
      log,
      log.bounds.map(([start, end]) => (start < end ? [[start, end]] : [])),
    )) {
      for (const letter of letters) {
        const origin = ['topic', 'partition', 'offset'].map((name) => dlqHeader(letter, name));
        if (origin[0] === RETRIES && this.#hasNewRetryTopic) continue;
        if (seen.has(origin.join())) throw new Violation(`${origin.join(' ')} has a second letter`);
        seen.add(origin.join());
      }
    }
  }

  /** Once everything is finished and the retention has passed, the queue's topics are empty on every replica. */
  async checkSpaceIsFreed(): Promise<void> {
    const world = this.#world;
    if (this.#letters.length > 0) await world.finish(this.#queue.discardDeadLetters('all'));
    await world.passDays(8);
    const kept = () =>
      world.nodes
        .flatMap(({ broker }) => [...broker.replicas.all()])
        .find(
          ({ topicPartition: { topic }, log }) => [QUEUE, DEAD_LETTERS, RETRIES].includes(topic) && log.sizeInBytes > 0,
        );
    await world
      .until('', () => kept() === undefined, 40_000)
      .catch((failure: unknown) => {
        throw kept() === undefined ? failure : new Violation(`${kept()!.name} keeps finished jobs`);
      });
  }
}

/** The first steps of a run, for the cases that few random histories reach. */
function openingOf(seed: number): string[] {
  // With ACLs, a retry has only the dead letter to go by.
  if (seed % 12 === 9) return ['large', 'drain'];
  // This takes seconds of CPU time, and HTTP cannot read such a job.
  if (seed % 40 === 23) return ['expanding', 'weeks', 'retry'];
  if (seed % 12 === 4) return ['add', 'restore', 'weeks'];
  return seed % 3 === 0 ? ['restore', 'drain'] : ['add'];
}

/** Throws a `Violation` if the rule is broken. */
export async function runJobs(seed: number): Promise<{ jobs: number; digest: number }> {
  const world = new QueueWorld(seed, [1, 1000]);
  const isSecure = seed % 4 === 1;
  const shape = {
    brokers: seed % 5 === 0 ? 3 : 1,
    isSecure,
    usesHttp: seed % 8 === 2,
    worksDuringBackups: seed % 3 === 0,
  };
  await world.open({ ...shape, settings: RETENTIONS[seed % RETENTIONS.length]! });
  const run = new JobRun(world, shape);

  const addAndWork = async (fault: Parameters<JobRun['work']>[0]): Promise<void> => {
    await run.add('plain');
    await run.work(fault);
  };
  const operations: Record<string, readonly [weight: number, run: () => Promise<void>]> = {
    add: [3, () => run.add('plain')],
    delay: [1, () => run.add('delayed')],
    large: [1, () => run.add('large')],
    expanding: [0, () => run.addExpanding()],
    restore: [2, () => run.restore()],
    work: [3, () => (shape.usesHttp ? run.workOverHttp() : run.work())],
    restart: [2, () => addAndWork('restart')],
    kill: [2, () => addAndWork('kill')],
    'worker dies': [1, () => addAndWork('worker dies')],
    weeks: [3, () => world.passDays(world.count(1, 30))],
    retry: [3, () => run.resolve('retry')],
    discard: [2, () => run.resolve('discard')],
    replace: [1, () => run.replace(world.pick([DEAD_LETTERS, RETRIES])!)],
    grant: [isSecure ? 2 : 0, () => run.grant([world.pick(FURTHER_PERMISSIONS)!])],
    drain: [1, () => run.drain()],
  };
  const names = Object.entries(operations).flatMap(([name, [weight]]) => Array<string>(weight).fill(name));

  const opening = openingOf(seed);
  const history: string[] = [];
  try {
    await run.prepare();
    while (history.length < STEPS) {
      history.push(opening[history.length] ?? world.pick(names)!);
      world.tell(`step ${history.at(-1)}`);
      await operations[history.at(-1)!]![1]();
      await run.compare();
    }
    await run.drain();
    await run.checkSpaceIsFreed();
  } catch (failure) {
    if (failure instanceof Error) failure.message += ` (after ${history.join(', ')})`;
    throw failure;
  } finally {
    world.closeHttp();
  }
  return { jobs: run.ledger.all.length, digest: world.digest };
}
