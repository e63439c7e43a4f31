import { getOrInsert } from '../collections/get-or-insert.ts';
import { WaitQueue } from './wait-queue.ts';

export interface SemaphoreLimits {
  /** The limit for all keys together. A function is called whenever a task may start. Default: none. */
  readonly total?: number | (() => number);
  /** The limit for each key. With 1, the semaphore is a keyed mutex. Default: none. */
  readonly perKey?: number;
}

interface TaskOptions {
  /** Aborting it removes a waiting task, whose promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** How many permits the task needs. A task that needs more than a limit runs alone. Default: 1. */
  readonly weight?: number;
}

/** Limits how many tasks run concurrently, in total and per key. The tasks of one key start in FIFO order. */
export class Semaphore {
  readonly #total: Permits;
  readonly #perKey: () => number;
  /** Only keys that have running or waiting tasks. */
  readonly #byKey = new Map<string, Permits>();

  constructor({ total = Number.POSITIVE_INFINITY, perKey = Number.POSITIVE_INFINITY }: SemaphoreLimits) {
    this.#total = new Permits(typeof total === 'number' ? () => total : total);
    this.#perKey = () => perKey;
  }

  isBusy(key: string): boolean {
    return this.#byKey.has(key);
  }

  /** Calls `work` once it has its permits, and synchronously if they are free. */
  async run<T>(key: string, work: () => Promise<T>, { signal, weight = 1 }: TaskOptions = {}): Promise<T> {
    const own = getOrInsert(this.#byKey, key, () => new Permits(this.#perKey));
    const held: Permits[] = [];
    try {
      for (const permits of [own, this.#total]) {
        const waiting = permits.acquire(weight, signal);
        if (waiting !== undefined) await waiting;
        held.push(permits);
      }
      signal?.throwIfAborted();
      return await work();
    } finally {
      for (const permits of held) permits.release(weight);
      if (this.#byKey.get(key)?.isIdle) this.#byKey.delete(key);
    }
  }

  /** For a keyed mutex: resolves when all tasks that are running or waiting now have settled. */
  async settled(): Promise<void> {
    await Promise.all([...this.#byKey.keys()].map((key) => this.run(key, async () => {})));
  }
}

/** Counts the permits in use against one limit, and queues the tasks that do not fit. */
class Permits {
  readonly #limit: () => number;
  readonly #queue = new WaitQueue();
  #used = 0;

  constructor(limit: () => number) {
    this.#limit = limit;
  }

  get isIdle(): boolean {
    return this.#used === 0 && this.#queue.isEmpty;
  }

  acquire(weight: number, signal: AbortSignal | undefined): Promise<void> | undefined {
    // The limit may have been raised since the last task ended.
    this.#queue.wake();
    return this.#queue.enter(() => {
      const limit = this.#limit();
      const fits = limit > 0 && (this.#used === 0 || this.#used + weight <= limit);
      if (fits) this.#used += weight;
      return fits;
    }, signal);
  }

  release(weight: number): void {
    this.#used -= weight;
    this.#queue.wake();
  }
}
