/**
 * Runs code whose cost depends on client input, such as compiling a client's regular expression or schema (ADR 0076).
 * In production, each task runs in a worker thread, which is terminated if the task takes too much time or memory
 * (`worker-sandbox.ts`).
 */
import { closed } from './executor.ts';
import { TaskCache } from './task-cache.ts';

export type ErrorClass = abstract new (...args: never[]) => Error;

/** A synchronous function that may be terminated at any point. It must be exported from its module. */
export interface Task<Input, Output> {
  /**
   * The task name, in the form `MODULE/NAME`, where `MODULE` is the key under which its module is listed in
   * `src/sandbox-worker.ts`.
   */
  readonly name: `${string}/${string}`;
  /** Performs the task. Input and output are passed as structured clones, so a `Buffer` arrives as a `Uint8Array`. */
  readonly run: (input: Input, cache: TaskCache) => Output;
  /**
   * The error classes that the task may throw. Such errors keep their class and enumerable properties when they reach
   * the caller. List a subclass before its base class.
   */
  readonly errors?: readonly ErrorClass[];
  /** Lists the buffers of an output that can be moved to the caller instead of cloned. The task must not keep them. */
  readonly transfer?: ((output: Output) => ArrayBuffer[]) | undefined;
}

export interface TaskOptions {
  /**
   * The client on whose behalf the task runs. Tasks with the same owner run one at a time, in order, and different
   * owners are served round-robin.
   */
  readonly owner: string;
  /** Overrides the sandbox's timeout. Time spent queued, starting a thread or loading modules does not count. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the task if it has not started yet. The signal is checked only when the task is dequeued. */
  readonly signal?: AbortSignal | undefined;
}

export interface Sandbox {
  /**
   * Runs a task and resolves with its output. Rejects with the task's own error, a `SandboxError` or the signal's abort
   * reason, or with an `ExecutorError` if the sandbox has been closed.
   */
  run<Input, Output>(task: Task<Input, Output>, input: Input, options: TaskOptions): Promise<Output>;
  /** Terminates all tasks and rejects new ones. */
  close(): Promise<void>;
}

/** `QUEUE_FULL` is retriable. The other codes mean that the input is too expensive to process. */
export type SandboxErrorCode = 'TIMEOUT' | 'OUT_OF_MEMORY' | 'QUEUE_FULL';

/**
 * Thrown when the sandbox refuses or terminates a task. The message is meant to be embedded in an error for the client,
 * for example "it takes more than 5000 ms".
 */
export class SandboxError extends Error {
  override readonly name = 'SandboxError';
  readonly code: SandboxErrorCode;

  constructor(code: SandboxErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Runs tasks on the event loop without limits. For simulations, where real time must not affect the result. */
export class InlineSandbox implements Sandbox {
  readonly #cache = new TaskCache();
  #isClosed = false;

  async run<Input, Output>(task: Task<Input, Output>, input: Input, { signal }: TaskOptions): Promise<Output> {
    signal?.throwIfAborted();
    if (this.#isClosed) throw closed(task.name);
    return structuredClone(task.run(structuredClone(input), this.#cache));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
  }
}
