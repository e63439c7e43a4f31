/**
 * Checks the rule of queues: every job that was added is completed, waiting or a dead letter, exactly one of these,
 * until a user discards it.
 */
import type { JobCounts } from '../../../src/client/share/job-counts.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';

/** What the handler does with a job, until an operator retries it. */
export type Fate = 'succeeds' | 'succeeds later' | 'is rejected' | 'keeps failing';

export interface Job {
  readonly name: string;
  readonly bytes: number;
  fate: Fate;
  /** `completed` needs the broker's confirmation. An `open` job is waiting or a dead letter. */
  state: 'open' | 'completed' | 'discarded';
  /** Whether its handler has succeeded, so that it may be completed although no confirmation has arrived. */
  hasSucceeded: boolean;
  /** Whether it has been in the retry topic. */
  wasRetried: boolean;
  /** Whether it was added with a delay. */
  readonly isDelayed: boolean;
  /** Whether a user has deleted a topic that may have held it. */
  mayBeDeleted: boolean;
  /**
   * Whether a fault may have interrupted a move. A job that is retried or delayed may then be counted in both places
   * until a worker has drained the queue. A move to the dead-letter topic excuses no count.
   */
  mayBeMoving: boolean;
}

export interface Letter {
  readonly id: string;
  readonly value: string;
}

/** How many times the job may be counted as waiting, active or delayed. */
function mostCounted(job: Job, isDead: boolean): number {
  const unfinished = job.state === 'open' && !isDead ? 1 : 0;
  const mayBeInBoth = job.mayBeMoving && (job.wasRetried || job.isDelayed);
  return unfinished + (mayBeInBoth ? 1 : 0);
}

export class JobLedger {
  readonly #jobs = new Map<string, Job>();

  get all(): Job[] {
    return [...this.#jobs.values()];
  }

  /** False while the broker may write further letters without a worker. */
  get isCertain(): boolean {
    return !this.all.some((job) => job.mayBeMoving || job.mayBeDeleted);
  }

  /** Returns the value to add. */
  add(fate: Fate, { bytes = 0, isDelayed = false } = {}): string {
    const name = `job${this.#jobs.size}`;
    const value = name.padEnd(bytes);
    const flags = { hasSucceeded: false, wasRetried: false, mayBeDeleted: false, mayBeMoving: false };
    this.#jobs.set(name, { name, bytes: value.length, fate, isDelayed, state: 'open', ...flags });
    return value;
  }

  /** @param holder what has the value, for the message */
  jobOf(value: string, holder: string): Job {
    const job = this.#jobs.get(value.slice(0, 20).trimEnd());
    if (job?.bytes !== value.length) {
      throw new Violation(`${holder} has ${value.length} bytes, and is no job that was added`);
    }
    return job;
  }

  delivered(value: string): Job {
    const job = this.jobOf(value, 'a delivery');
    if (job.state !== 'open') throw new Violation(`${job.name} runs although it is ${job.state}`);
    return job;
  }

  /** Call while no worker is running. */
  check(letters: readonly Letter[], counts: JobCounts): void {
    const dead = this.#dead(letters);
    if (counts.dead !== dead.size) throw new Violation(`${dead.size} dead letters are counted as ${counts.dead}`);
    if (counts.deleted !== undefined) throw new Violation(`retention is said to have deleted ${counts.deleted} jobs`);

    const least = this.#unfinished(dead).length;
    const counted = counts.waiting + counts.active + counts.delayed;
    const most = this.all.reduce((sum, job) => sum + mostCounted(job, dead.has(job)), 0);
    if (counted < least) throw new Violation(`a job is lost: ${least} are unfinished, but the queue has ${counted}`);
    if (counted > most && counts.approximate !== true) {
      throw new Violation(`at most ${most} unfinished jobs are counted as ${counted}`);
    }
  }

  /** Call once the queue has nothing left to deliver. */
  checkDrained(letters: readonly Letter[]): void {
    const dead = this.#dead(letters);
    const [lost] = this.#unfinished(dead);
    if (lost !== undefined) throw new Violation(`a job is lost: ${lost.name} is neither completed nor a dead letter`);

    for (const job of this.all) {
      if (job.state === 'open' && !dead.has(job)) job.state = job.hasSucceeded ? 'completed' : 'discarded';
      Object.assign(job, { hasSucceeded: false, mayBeDeleted: false, mayBeMoving: false });
    }
  }

  #dead(letters: readonly Letter[]): Set<Job> {
    const dead = new Set<Job>();
    for (const { id, value } of letters) {
      const job = this.jobOf(value, `dead letter ${id}`);
      if (dead.has(job)) throw new Violation(`${job.name} is listed twice`);
      if (job.state !== 'open') throw new Violation(`${job.name} is ${job.state} and a dead letter`);
      dead.add(job);
    }
    return dead;
  }

  #unfinished(dead: ReadonlySet<Job>): Job[] {
    return this.all.filter((job) => job.state === 'open' && !dead.has(job) && !job.hasSucceeded && !job.mayBeDeleted);
  }
}
