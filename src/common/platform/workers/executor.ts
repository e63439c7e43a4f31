/**
 * Runs long computations: in worker threads in production (`worker-executor.ts`), and in slices on the event loop in
 * tests, simulation and memory mode. The same job code works in both cases, because it depends only on its input and
 * yields wherever it can pause or needs its caller.
 */

import { type Slices, TimeBudget } from '../../async/time-budget.ts';
import type { Clock } from '../clock.ts';

/** A job yields this to have its thread collect garbage now. On the event loop, it has no effect. */
export const COLLECT_GARBAGE = 'collect-garbage';

/** What a job yields. After a `message`, the job continues with its caller's reply (`RunOptions.reply`). */
export type Pause = undefined | typeof COLLECT_GARBAGE | { readonly message: unknown };

export interface Job<Input, Output> {
  /** The name by which a worker thread looks up the job. */
  readonly name: string;
  /**
   * Performs the job. The generator should yield `undefined` about once per millisecond so that other work can run.
   * Input and output are copied between threads as structured clones. The job must not modify its input.
   */
  readonly run: (input: Input) => Generator<Pause, Output>;
  /**
   * Copies a large input into memory of its own, which can then be transferred to the thread instead of being cloned.
   * It is not called until the job starts, so queued jobs do not hold copies.
   */
  readonly copy?: (input: Input) => { readonly input: Input; readonly transfer: readonly ArrayBuffer[] };
  /** The parts of the output whose memory a worker thread transfers instead of copying. Default: the output itself. */
  buffersOf?(output: Output): readonly unknown[];
}

/** Runs a job to completion without yielding. */
export function runToEnd<T>(steps: Generator<Pause, T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Who asked for a job, and the signal that is aborted once nobody needs the result. See `RunOptions`. */
export interface Requester {
  readonly client: string;
  readonly signal: AbortSignal;
}

export interface RunOptions {
  /**
   * The client on whose behalf the job runs. One client's jobs leave a thread for other clients. Jobs without a client
   * count as one client's.
   */
  readonly client?: string | undefined;
  /** Cancels a queued job, or discards the result of a running job. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether the job is expected to take seconds. A long job gets a thread of its own, so that it does not hold up short
   * jobs.
   */
  readonly isLong?: boolean;
  /**
   * Whether the job may need a hundred megabytes. Large jobs run one at a time, in a thread of their own.
   */
  readonly isLarge?: boolean;
  /**
   * Replies to a message that the job has yielded, and must not reject. Both are copied between threads as structured
   * clones, except that the memory of a `bytes` property is transferred if it spans a whole ArrayBuffer.
   */
  readonly reply?: (message: unknown) => Promise<unknown>;
}

export interface Executor {
  /**
   * Runs a job. Rejects with the job's own error if it throws, with an `ExecutorError` if the executor is closed or the
   * worker dies, or with the abort reason if the signal is aborted.
   */
  run<Input, Output>(job: Job<Input, Output>, input: Input, options?: RunOptions): Promise<Output>;
  /** Runs `work` in the place of a large job, so that a long job queues with them for a large step. */
  asLargeJob?(work: () => Promise<void>): Promise<void>;
  /** Terminates all jobs and rejects new ones. */
  close(): Promise<void>;
}

/** An executor that charges all jobs to one client. */
export interface ClientExecutor {
  runForClient<Input, Output>(job: Job<Input, Output>, input: Input, isLarge?: boolean): Promise<Output>;
}

export type ExecutorErrorCode = 'EXECUTOR_CLOSED' | 'WORKER_DIED';

/** Thrown if a job cannot finish because the executor has been closed or its worker thread has died. */
export class ExecutorError extends Error {
  override readonly name = 'ExecutorError';
  readonly code: ExecutorErrorCode;

  constructor(code: ExecutorErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Runs jobs on the calling thread, and yields to the event loop at the end of each time slice. */
export class InlineExecutor implements Executor {
  readonly #slices: Slices;
  #isClosed = false;

  constructor(options: { readonly clock: Clock } | { readonly timeBudget: TimeBudget }) {
    const timeBudget = 'timeBudget' in options ? options.timeBudget : new TimeBudget(options.clock);
    this.#slices = timeBudget.slices();
  }

  async run<Input, Output>(job: Job<Input, Output>, input: Input, options: RunOptions = {}): Promise<Output> {
    const { signal, reply } = options;
    const steps = job.run(job.copy?.(input).input ?? input);
    let replied: unknown;
    for (;;) {
      signal?.throwIfAborted();
      if (this.#isClosed) throw closed(job.name);
      const step = steps.next(replied);
      if (step.done === true) return step.value;
      replied = typeof step.value === 'object' ? await reply?.(step.value.message) : undefined;
      if (this.#slices.isOver) await this.#slices.pause();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
  }
}

export function closed(job: string): ExecutorError {
  return new ExecutorError('EXECUTOR_CLOSED', `${job} did not complete: the executor was closed`);
}
