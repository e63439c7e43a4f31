/**
 * Defines the jobs used by the executor tests. This module is also the entry point of the worker threads that run them.
 */
import { getPriority } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';
import type { Job } from '../../../src/common/platform/workers/executor.ts';
import { serveJobs } from '../../../src/common/platform/workers/worker-host.ts';
import type { ErrorCodec } from '../../../src/common/platform/workers/worker-messages.ts';

export const double: Job<number, number> = {
  name: 'double',
  *run(input) {
    yield;
    return input * 2;
  },
};

export const fail: Job<string, never> = {
  name: 'fail',
  // biome-ignore lint/correctness/useYield: it fails before it could.
  *run(message) {
    throw new RangeError(message);
  },
};

/** A job that kills its own thread, as a crash in a native library would. */
export const die: Job<null, void> = {
  name: 'die',
  // biome-ignore lint/correctness/useYield: it dies before it could.
  *run() {
    process.exit(3);
  },
};

/** A job that allocates memory until the heap is exhausted. */
export const eat: Job<null, void> = {
  name: 'eat',
  *run() {
    for (const eaten: object[] = []; ; yield) for (let n = 0; n < 10_000; n++) eaten.push({ n, text: `${n}` });
  },
};

/** A job that signals that it has started, and then blocks until the test opens the latch. */
export const hold: Job<Int32Array, string> = {
  name: 'hold',
  *run(latch) {
    Atomics.add(latch, 1, 1);
    Atomics.notify(latch, 1);
    Atomics.wait(latch, 0, 0);
    yield;
    return 'went on';
  },
};

/** A job that sends its input to its caller, and returns the reply. */
export const ask: Job<unknown, unknown> = {
  name: 'ask',
  *run(message) {
    return yield { message };
  },
};

export const flip: Job<Uint8Array, Uint8Array> = {
  name: 'flip',
  *run(bytes) {
    return bytes.map((byte) => byte ^ 0xff);
  },
};

let lastInput = new Uint8Array();

/** Returns the size that the input of the previous run has now. */
export const remember: Job<Uint8Array, number> = {
  name: 'remember',
  *run(bytes) {
    yield;
    const { length } = lastInput;
    lastInput = new Uint8Array(bytes.buffer as ArrayBuffer);
    return length;
  },
  copy(bytes) {
    const input = new Uint8Array(bytes);
    return { input, transfer: [input.buffer] };
  },
};

export const priority: Job<null, number> = {
  name: 'priority',
  *run() {
    yield;
    return getPriority();
  },
};

/** Returns the size of the thread's buffers, and then leaves one of the given size to the garbage collector. */
export const litter: Job<number, number> = {
  name: 'litter',
  *run(bytes) {
    yield;
    const before = getHeapStatistics().external_memory;
    Buffer.alloc(bytes);
    return before;
  },
};

interface Plain {
  readonly name: string;
  readonly message: string;
}

export const errors: ErrorCodec<Plain> = {
  encode: (error) =>
    error instanceof Error ? { name: error.name, message: error.message } : { name: 'none', message: String(error) },
  decode: ({ name, message }) => (name === 'RangeError' ? new RangeError(message) : new Error(message)),
};

if (!isMainThread) serveJobs([ask, double, fail, die, eat, hold, flip, remember, priority, litter], errors);
