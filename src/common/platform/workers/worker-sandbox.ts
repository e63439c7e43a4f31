import { Semaphore } from '../../async/semaphore.ts';
import { orUndefined } from '../failure.ts';
import { clearTimeout, setTimeout } from '../real-time.ts';
import { closed } from './executor.ts';
import { type Sandbox, SandboxError, type Task, type TaskOptions } from './sandbox.ts';
import { errorClasses, LOAD, type LoadInput, type TaskFailure } from './sandbox-host.ts';
import { WorkerThread } from './worker-thread.ts';

export interface WorkerSandboxOptions {
  /** Path to the threads' entry point, a module that calls `serveTasks`. */
  readonly file: string;
  readonly threads?: number;
  readonly timeoutMs?: number;
  /**
   * The memory limit. It applies both to what a single task may allocate and to what a thread may retain between tasks.
   */
  readonly maxMemoryMb?: number;
  readonly maxQueuedPerOwner?: number;
  /** Once this many tasks are queued, new tasks are accepted only from owners that have no pending tasks. */
  readonly maxQueued?: number;
  readonly idleMs?: number;
}

const DEFAULTS = {
  threads: 4,
  timeoutMs: 5000,
  maxMemoryMb: 256,
  maxQueuedPerOwner: 4096,
  maxQueued: 16_384,
  idleMs: 30_000,
};
const TICK_MS = 50;
/**
 * The thread's heap limit. It is far above `maxMemoryMb`, because V8 aborts the whole process if a large allocation
 * hits this limit.
 */
const MAX_HEAP_MB = 4096;

interface Thread {
  readonly worker: WorkerThread;
  readonly loaded: Set<string>;
  readonly usedMb: LoadInput['usedMb'];
  task?: Pick<Task<never, unknown>, 'name' | 'errors'>;
  idleTimer?: NodeJS.Timeout;
}

/**
 * Runs tasks in worker threads, and terminates a thread whose task exceeds the timeout or the memory limit. Threads
 * start on demand and exit when idle. An owner occupies at most one thread, so its slow tasks do not delay other
 * owners.
 */
export class WorkerSandbox implements Sandbox {
  readonly #options: Required<WorkerSandboxOptions>;
  readonly #running: Semaphore;
  /** The number of unfinished tasks, by owner. */
  readonly #queuedBy = new Map<string, number>();
  readonly #threads = new Set<Thread>();
  /** Idle threads, most recently used last. The last one is reused first, since its cache is the warmest. */
  #idle: Thread[] = [];
  #queued = 0;
  #isClosed = false;

  constructor(options: WorkerSandboxOptions) {
    this.#options = { ...DEFAULTS, ...options };
    this.#running = new Semaphore({ total: this.#options.threads, perKey: 1 });
  }

  get threadCount(): number {
    return this.#threads.size;
  }

  async run<Input, Output>(task: Task<Input, Output>, input: Input, options: TaskOptions): Promise<Output> {
    const { owner } = options;
    const { maxQueued, maxQueuedPerOwner } = this.#options;
    const own = this.#queuedBy.get(owner) ?? 0;
    if (own > 0 && (own >= maxQueuedPerOwner || this.#queued >= maxQueued)) {
      throw new SandboxError('QUEUE_FULL', 'too many patterns and schemas are waiting to be processed; retry later');
    }
    this.#count(owner, 1);
    return this.#running.run(owner, () => this.#execute(task, input, options)).finally(() => this.#count(owner, -1));
  }

  #count(owner: string, change: number): void {
    const own = (this.#queuedBy.get(owner) ?? 0) + change;
    if (own > 0) this.#queuedBy.set(owner, own);
    else this.#queuedBy.delete(owner);
    this.#queued += change;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#threads].map((thread) => this.#end(thread, closed('a task'))));
  }

  async #execute<Input, Output>(task: Task<Input, Output>, input: Input, options: TaskOptions): Promise<Output> {
    if (this.#isClosed) throw closed(task.name);
    options.signal?.throwIfAborted();
    const { timeoutMs = this.#options.timeoutMs } = options;
    const thread = this.#idle.pop() ?? this.#start();
    clearTimeout(thread.idleTimer);
    thread.task = task;
    let stopWatching: (() => void) | undefined;
    try {
      if (!thread.loaded.has(task.name)) {
        await thread.worker.run<LoadInput, void>({ name: LOAD }, { name: task.name, usedMb: thread.usedMb });
      }
      thread.loaded.add(task.name);
      const limits = { timeoutMs, maxMemoryMb: this.#options.maxMemoryMb };
      stopWatching = watch(thread.worker, limits, (error) => void this.#end(thread, error));
      return await thread.worker.run<Input, Output>({ name: task.name }, input);
    } finally {
      stopWatching?.();
      // End the thread if it retains too much memory. The cache's size limit is not enough, because entry sizes are
      // only estimates and a short schema can compile to many megabytes.
      if (Atomics.load(thread.usedMb, 0) > this.#options.maxMemoryMb) void this.#end(thread, closed('a task'));
      if (this.#threads.has(thread)) {
        this.#idle.push(thread);
        thread.idleTimer = setTimeout(() => void this.#end(thread, closed('a task')), this.#options.idleMs).unref();
      }
    }
  }

  #start(): Thread {
    const worker = new WorkerThread({
      file: this.#options.file,
      maxHeapMb: MAX_HEAP_MB,
      errors: { decode: (failure: TaskFailure) => errorOf(failure, thread.task) },
      onGone: () => this.#forget(thread),
    });
    const thread: Thread = { worker, loaded: new Set(), usedMb: new Int32Array(new SharedArrayBuffer(4)) };
    this.#threads.add(thread);
    return thread;
  }

  #end(thread: Thread, reason: Error): Promise<void> {
    this.#forget(thread);
    return thread.worker.end(reason);
  }

  #forget(thread: Thread): void {
    clearTimeout(thread.idleTimer);
    this.#threads.delete(thread);
    this.#idle = this.#idle.filter((each) => each !== thread);
  }
}

/**
 * Watches a running task and calls `terminate` if it exceeds its time or memory limit. Returns a function that stops
 * watching.
 *
 * Time is the CPU time of the task's own thread. Memory is the growth of the process's memory outside the main thread.
 */
function watch(
  worker: WorkerThread,
  { timeoutMs, maxMemoryMb }: { readonly timeoutMs: number; readonly maxMemoryMb: number },
  terminate: (error: SandboxError) => void,
): () => void {
  let isWatching = true;
  let startMs: number | undefined;
  let start = memoryUsage();

  async function checkTime(): Promise<void> {
    const nowMs = (await worker.cpuTimeMs()) ?? performance.now();
    // Reading the time interrupts the thread, so short tasks are spared that, and the first interval counts in full.
    startMs ??= nowMs;
    if (isWatching && TICK_MS + (nowMs - startMs) >= timeoutMs) {
      terminate(new SandboxError('TIMEOUT', `it takes more than ${timeoutMs} ms`));
    }
  }

  const timer = setTimeout(() => {
    // A thread in native code reports its time late, which must not delay the check of its memory.
    void checkTime();
    const now = memoryUsage();
    start ??= now;
    const grownBytes = now && start ? now.rss - start.rss - Math.max(now.mainThread - start.mainThread, 0) : 0;
    if (grownBytes > maxMemoryMb * 1024 * 1024) {
      terminate(new SandboxError('OUT_OF_MEMORY', `it needs more than ${maxMemoryMb} MB of memory`));
    } else timer.refresh();
  }, TICK_MS);

  return () => {
    isWatching = false;
    clearTimeout(timer);
  };
}

/**
 * Returns the memory usage in bytes. Returns undefined if the process has run out of file descriptors, because on Linux
 * the RSS has to be read from a file.
 */
function memoryUsage(): { readonly rss: number; readonly mainThread: number } | undefined {
  const usage = orUndefined(() => process.memoryUsage());
  return usage && { rss: usage.rss, mainThread: usage.heapTotal + usage.external };
}

function errorOf({ classIndex, message, stack, properties }: TaskFailure, task: Thread['task']): Error {
  const error = Object.assign(new Error(message), properties, { stack });
  return Object.setPrototypeOf(error, (errorClasses(task)[classIndex] ?? Error).prototype);
}
