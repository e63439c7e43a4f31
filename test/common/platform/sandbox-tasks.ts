/** The tasks for `sandbox.test.ts`, and the entry point of its threads. */
import { isMainThread, threadId } from 'node:worker_threads';
import type { Task } from '../../../src/common/platform/workers/sandbox.ts';
import { serveTasks } from '../../../src/common/platform/workers/sandbox-host.ts';

export class CodedError extends Error {
  readonly code = 42;
}

export const echo: Task<unknown, unknown> = { name: 'test/echo', run: (input) => input };
export const thread: Task<null, number> = { name: 'test/thread', run: () => threadId };
export const cached: Task<string, string> = {
  name: 'test/cached',
  run: (value, cache) =>
    cache.get(
      'key',
      () => value,
      () => 1,
    ),
};
export const fail: Task<null, never> = {
  name: 'test/fail',
  errors: [CodedError],
  run() {
    throw new CodedError('refused');
  },
};
export const spin: Task<null, never> = {
  name: 'test/spin',
  run() {
    for (;;);
  },
};
export const allocate: Task<null, never> = {
  name: 'test/allocate',
  run() {
    // Each time the array grows, V8 makes a single large allocation.
    for (const list = []; ;) list.push(0.5);
  },
};
/** A task that keeps 8 MB in the cache but reports its size as one byte. Returns the thread ID. */
export const retain: Task<string, number> = {
  name: 'test/retain',
  run(key, cache) {
    cache.get(
      key,
      () => new Array(2 ** 20).fill(0.5),
      () => 1,
    );
    return threadId;
  },
};
/** Waits without using the CPU, like a thread on a stalled machine. */
export const stall: Task<number, string> = {
  name: 'test/stall',
  run: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
};

if (!isMainThread) serveTasks({ test: async () => ({ echo, thread, cached, fail, spin, allocate, retain, stall }) });
