import { setMaxListeners } from 'node:events';
import { availableParallelism } from 'node:os';
import { Mutex } from '../../async/mutex.ts';
import { Semaphore } from '../../async/semaphore.ts';
import { unlessAborted } from '../../async/unless-aborted.ts';
import { returnLargeBuffers } from '../allocator.ts';
import { clearTimeout, setTimeout } from '../real-time.ts';
import { closed, type Executor, type Job, type RunOptions } from './executor.ts';
import type { ErrorCodec } from './worker-messages.ts';
import { type ThreadKind, WorkerThread } from './worker-thread.ts';

export interface WorkerExecutorOptions {
  /** Path to the worker's entry point, a module that calls `serveJobs`. */
  readonly file: string;
  readonly errors: ErrorCodec;
  /**
   * The number of threads for short jobs. Default: one per core, up to four. No core is reserved for the event loop,
   * because these threads are idle whenever they are waiting for the event loop to give them jobs. One spare thread
   * serves clients that have no running job, so that one client cannot hold up all others. Each long job gets an
   * additional, low-priority thread.
   */
  readonly threads?: number;
  /** How long an idle thread is kept. Default: 10 seconds, or 5 minutes after a long job. */
  readonly idleMs?: number;
  /** The heap limit per job. Buffers do not count. */
  readonly maxHeapMb?: number;
}

const MAX_THREADS = 4;
/**
 * The cleaner looks for work every 15 seconds by default, so its thread must outlast several such pauses. A new thread
 * spends up to a second of CPU on loading and optimizing its code (ADR 0007).
 */
const IDLE_MS: Record<ThreadKind, number> = { short: 10_000, large: 10_000, long: 300_000 };
/**
 * The default heap limit per job. It must be large because, although a large batch is stored outside the heap, the
 * records decoded from it are heap objects.
 */
const MAX_HEAP_MB = 1024;

/**
 * Runs jobs in worker threads. A thread starts when a job finds no free thread, and exits after an idle timeout. An
 * idle thread does not keep the process alive.
 */
export class WorkerExecutor implements Executor {
  readonly #options: WorkerExecutorOptions;
  readonly #all = new Set<WorkerThread>();
  /** Idle threads and their idle timers, most recently used last. */
  readonly #idle = new Map<WorkerThread, NodeJS.Timeout>();
  readonly #shortJobs: Semaphore;
  readonly #largeJobs = new Mutex();
  /** Ensures that each client has at most one job at a time in the shared queue of large jobs. */
  readonly #largeJobsByClient = new Semaphore({ perKey: 1 });
  #hasRunLargeJob = false;
  #isClosed = false;

  constructor(options: WorkerExecutorOptions) {
    this.#options = options;
    const threads = options.threads ?? Math.min(availableParallelism(), MAX_THREADS);
    this.#shortJobs = new Semaphore({ total: threads + 1, perKey: threads });
  }

  get threadCount(): number {
    return this.#all.size;
  }

  async run<Input, Output>(job: Job<Input, Output>, input: Input, options: RunOptions = {}): Promise<Output> {
    const { client = '', signal, isLong = false, isLarge = false } = options;
    const run = async (kind: ThreadKind): Promise<Output> => {
      signal?.throwIfAborted();
      if (this.#isClosed) throw closed(job.name);
      const thread = this.#take(kind);
      return thread.run(job, input, options.reply).finally(() => this.#free(thread));
    };
    let result: Promise<Output>;
    if (isLarge) result = this.#largeJobsByClient.run(client, () => this.asLargeJob(() => run('large')), { signal });
    else result = isLong ? run('long') : this.#shortJobs.run(client, () => run('short'), { signal });
    if (signal === undefined) return result;
    // Any number of jobs may share a signal.
    setMaxListeners(0, signal);
    return unlessAborted(result, signal);
  }

  asLargeJob<T>(work: () => Promise<T>): Promise<T> {
    if (!this.#hasRunLargeJob) returnLargeBuffers();
    this.#hasRunLargeJob = true;
    return this.#largeJobs.run(work);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#idle.values()) clearTimeout(timer);
    this.#idle.clear();
    await Promise.all([...this.#all].map((thread) => thread.end(closed('a job'))));
  }

  /** The most recently used idle thread, or a new one. */
  #take(kind: ThreadKind): WorkerThread {
    const free = [...this.#idle].findLast(([thread]) => thread.kind === kind);
    if (free !== undefined) {
      const [thread, timer] = free;
      clearTimeout(timer);
      this.#idle.delete(thread);
      return thread;
    }
    return this.#start(kind);
  }

  #start(kind: ThreadKind): WorkerThread {
    const { file, errors, maxHeapMb = MAX_HEAP_MB } = this.#options;
    const thread = new WorkerThread({ file, errors, maxHeapMb, kind, onGone: (gone) => this.#forget(gone) });
    this.#all.add(thread);
    return thread;
  }

  #free(thread: WorkerThread): void {
    if (this.#isClosed || !this.#all.has(thread)) return;
    const timer = setTimeout(() => {
      this.#idle.delete(thread);
      void thread.end(closed('a job'));
    }, this.#options.idleMs ?? IDLE_MS[thread.kind]);
    timer.unref();
    this.#idle.set(thread, timer);
  }

  #forget(thread: WorkerThread): void {
    this.#all.delete(thread);
    clearTimeout(this.#idle.get(thread));
    this.#idle.delete(thread);
  }
}
