/** Runs inside a sandbox thread and executes its tasks one after another. */
import { getHeapStatistics } from 'node:v8';
import { parentPort } from 'node:worker_threads';
import type { ErrorClass, Task } from './sandbox.ts';
import { TaskCache } from './task-cache.ts';
import type { JobMessage, OutcomeMessage } from './worker-messages.ts';

/**
 * The type of the message that loads a task's module. Loading is a separate step, so that it does not count towards the
 * task's timeout.
 */
export const LOAD = 'load';

export interface LoadInput {
  readonly name: string;
  /** Shared memory in which the thread stores its memory usage, in megabytes, after each task. */
  readonly usedMb: Int32Array;
}

type AnyTask = Task<unknown, unknown>;

/** A serialized error. Structured cloning would lose the error's class and properties. */
export interface TaskFailure {
  /** The index of the error's class in `errorClasses`. */
  readonly classIndex: number;
  readonly message: string;
  readonly stack: string | undefined;
  readonly properties: object;
}

export function errorClasses(task: Pick<AnyTask, 'errors'> | undefined): readonly ErrorClass[] {
  return [...(task?.errors ?? []), SyntaxError, RangeError, TypeError, Error];
}

/**
 * Runs the tasks that are sent to this thread. Call it once, in the thread's entry point. Each module is loaded on
 * first use.
 */
export function serveTasks(modules: Readonly<Record<string, () => Promise<object>>>): void {
  if (parentPort === null) throw new Error('serveTasks() must run in a worker thread');
  const port = parentPort;
  const tasks = new Map<string, AnyTask>();
  const cache = new TaskCache();
  let usedMb: Int32Array | undefined;

  async function load({ name, usedMb: shared }: LoadInput): Promise<void> {
    usedMb = shared;
    const exported = await modules[name.slice(0, name.indexOf('/'))]?.();
    const task = Object.values(exported ?? {}).find((each) => each?.name === name);
    if (task === undefined) {
      throw new Error(`unknown task ${name}: export it from one of the modules listed in the sandbox's entry point`);
    }
    tasks.set(name, task);
  }

  function respond(outcome: OutcomeMessage, transfer: ArrayBuffer[] = []): void {
    const { used_heap_size: heap, external_memory: external } = getHeapStatistics();
    if (usedMb !== undefined) Atomics.store(usedMb, 0, (heap + external) / 2 ** 20);
    port.postMessage(outcome, transfer);
  }

  async function serve({ job, input }: JobMessage): Promise<void> {
    const task = tasks.get(job);
    try {
      const output = task === undefined ? await load(input as LoadInput) : task.run(input, cache);
      respond({ output }, task?.transfer?.(output));
    } catch (thrown) {
      respond({ error: failureOf(thrown, task) });
    }
  }

  port.on('message', (message: JobMessage) => void serve(message));
}

function failureOf(thrown: unknown, task: AnyTask | undefined): TaskFailure {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const classIndex = errorClasses(task).findIndex((each) => error instanceof each);
  // Copy properties only for the task's declared error classes; other errors may not be cloneable.
  const properties = classIndex < (task?.errors?.length ?? 0) ? { ...error } : {};
  return { classIndex, message: error.message, stack: error.stack, properties };
}
