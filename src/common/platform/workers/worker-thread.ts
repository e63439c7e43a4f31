import { Worker } from 'node:worker_threads';
import { ExecutorError, type Job, type RunOptions } from './executor.ts';
import {
  type ErrorCodec,
  type JobMessage,
  memoryOfBytes,
  type OutcomeMessage,
  type ReplyMessage,
} from './worker-messages.ts';

/** With V8's default, the short-lived garbage of a single job grows each thread by 32 MB. */
const YOUNG_GENERATION_MB = 6;

/** The jobs that a thread runs. One for long jobs has a low priority on Linux, so that it leaves the CPU to the event loop. */
export type ThreadKind = 'short' | 'long' | 'large';

export interface WorkerThreadOptions {
  readonly kind?: ThreadKind;
  readonly file: string;
  readonly errors: Pick<ErrorCodec, 'decode'>;
  /**
   * The thread's heap limit. If a job exceeds it, only the thread is terminated, not the process. Buffers and typed
   * arrays do not count towards the limit.
   */
  readonly maxHeapMb: number;
  /** Called when the thread has exited for any reason, after its job has been rejected. */
  readonly onGone: (thread: WorkerThread) => void;
}

/** A worker thread that runs one job at a time. It keeps the process alive only during a job. */
export class WorkerThread {
  readonly kind: ThreadKind;
  readonly #worker: Worker;
  readonly #errors: Pick<ErrorCodec, 'decode'>;
  #job:
    | { readonly name: string; readonly resolve: (output: never) => void; readonly reject: (error: Error) => void }
    | undefined;
  #reply: RunOptions['reply'];
  #isGone = false;

  constructor({ file, errors, maxHeapMb, kind = 'short', onGone }: WorkerThreadOptions) {
    this.kind = kind;
    this.#errors = errors;
    // Do not let the worker inherit the process's command-line flags, which may enable a loader or a debugger.
    // Only the CPU profiler should cover every thread.
    this.#worker = new Worker(file, {
      name: 'samsa-worker',
      execArgv: process.execArgv.filter((flag) => /^--cpu-prof($|-(dir|interval)=)/.test(flag)),
      workerData: { isBackground: kind === 'long' },
      resourceLimits: { maxOldGenerationSizeMb: maxHeapMb, maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    this.#worker.unref();
    let failure: unknown;
    this.#worker.on('message', (message: OutcomeMessage | { readonly message: unknown }) => {
      // Under `node --watch`, Node also sends a message for each module that the thread loads.
      if ('output' in message || 'error' in message) this.#settle(message);
      else if ('message' in message) void this.#replyTo(message.message);
    });
    this.#worker.on('messageerror', (error) => this.#fail(error));
    this.#worker.on('error', (error) => {
      failure = error;
    });
    this.#worker.on('exit', (code) => {
      this.#isGone = true;
      this.#fail(failure ?? new Error(`it exited with code ${code}`));
      onGone(this);
    });
  }

  /** Runs a job. Rejects with the job's error, or with WORKER_DIED if the thread exits first. */
  run<Input, Output>(
    job: Partial<Job<Input, Output>> & { name: string },
    input: Input,
    reply?: RunOptions['reply'],
  ): Promise<Output> {
    if (this.#job !== undefined) throw new Error(`the worker is busy with ${this.#job.name}`);
    this.#reply = reply;
    return new Promise((resolve, reject) => {
      this.#job = { name: job.name, resolve, reject };
      if (this.#isGone) {
        this.#fail(new Error('it had already exited'));
        return;
      }
      this.#worker.ref();
      try {
        const own = job.copy?.(input) ?? { input, transfer: [] };
        this.#worker.postMessage({ job: job.name, ...own } satisfies JobMessage, [...own.transfer]);
      } catch (error) {
        this.#take()?.reject(new Error(`the input of ${job.name} cannot be sent to a worker`, { cause: error }));
      }
    });
  }

  /** The CPU time that this thread has used. Undefined if it has exited, or in a runtime that cannot measure it. */
  async cpuTimeMs(): Promise<number | undefined> {
    try {
      const { user, system } = await this.#worker.cpuUsage();
      return (user + system) / 1000;
    } catch {
      return undefined;
    }
  }

  /** Terminates the thread immediately. Its job fails with `reason`. */
  async end(reason: Error): Promise<void> {
    this.#take()?.reject(reason);
    await this.#worker.terminate();
  }

  async #replyTo(message: unknown): Promise<void> {
    const reply = await this.#reply?.(message);
    this.#worker.postMessage({ reply } satisfies ReplyMessage, memoryOfBytes(reply));
  }

  #settle(outcome: OutcomeMessage): void {
    const job = this.#take();
    if ('error' in outcome) job?.reject(this.#errors.decode(outcome.error));
    else job?.resolve(outcome.output as never);
  }

  #fail(cause: unknown): void {
    const job = this.#take();
    job?.reject(
      new ExecutorError('WORKER_DIED', `the worker thread died while running job ${job.name}: ${String(cause)}`, {
        cause,
      }),
    );
  }

  #take() {
    const job = this.#job;
    this.#job = undefined;
    this.#reply = undefined;
    this.#worker.unref();
    return job;
  }
}
