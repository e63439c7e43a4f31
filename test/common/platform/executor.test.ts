import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { type Executor, InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { WorkerExecutor, type WorkerExecutorOptions } from '../../../src/common/platform/workers/worker-executor.ts';
import { bundle } from '../../support/bundle.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { ask, die, double, eat, errors, fail, flip, hold, litter, priority, remember } from './executor-jobs.ts';

let directory: string;
let file: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'executor-'));
  file = join(directory, 'worker.cjs');
  await bundle('test/common/platform/executor-jobs.ts', { outfile: file });
});
afterAll(() => rm(directory, { recursive: true }));

function workers(options: Partial<WorkerExecutorOptions> = {}): WorkerExecutor {
  const executor = new WorkerExecutor({ file, errors, ...options });
  onTestFinished(() => executor.close());
  return executor;
}

function latch() {
  const words = new Int32Array(new SharedArrayBuffer(8));
  return {
    words,
    open: () => {
      Atomics.store(words, 0, 1);
      Atomics.notify(words, 0);
    },
    /** Resolves when `count` jobs are waiting on the latch. */
    holding: async (count: number) => {
      for (let seen = Atomics.load(words, 1); seen < count; seen = Atomics.load(words, 1)) {
        await Atomics.waitAsync(words, 1, seen).value;
      }
    },
  };
}

describe.each<[string, () => Executor]>([
  ['worker threads', () => workers()],
  ['the event loop', () => new InlineExecutor({ clock: new SystemClock() })],
])('an executor on %s', (_, open) => {
  it('resolves each job with its own result', async () => {
    const executor = open();
    const responses = await Promise.all(Array.from({ length: 50 }, (_each, n) => executor.run(double, n)));
    expect(responses).toEqual(Array.from({ length: 50 }, (_each, n) => 2 * n));
    const flipped = await executor.run(flip, Uint8Array.of(0, 1, 255));
    expect([...flipped]).toEqual([255, 254, 0]);
  });

  it('rejects with the error that a job throws, and keeps running', async () => {
    const executor = open();
    await expect(executor.run(fail, 'too much')).rejects.toThrow(new RangeError('too much'));
    expect(await executor.run(double, 4)).toBe(8);
  });

  it("lets a job wait for its caller's reply without blocking the event loop", async () => {
    const executor = open();
    const asked = Promise.withResolvers<unknown>();
    const replied = Promise.withResolvers<string>();
    const reply = (message: unknown) => {
      asked.resolve(message);
      return replied.promise;
    };
    const result = executor.run(ask, 'ready', { reply });
    expect(await asked.promise).toBe('ready');
    replied.resolve('go on');
    expect(await result).toBe('go on');
  });

  it('does not start an aborted job, and rejects jobs after close()', async () => {
    const executor = open();
    await expect(executor.run(double, 1, { signal: AbortSignal.abort(new Error('in vain')) })).rejects.toThrow(
      'in vain',
    );
    await executor.close();
    await expect(executor.run(double, 1)).rejects.toMatchObject({ code: 'EXECUTOR_CLOSED' });
  });
});

describe('a worker thread executor', () => {
  it("copies a job's input only when the job starts, and transfers the copy to the worker", async () => {
    const executor = workers({ threads: 1 });
    const copies: Uint8Array[] = [];
    const copy = (bytes: Uint8Array) => {
      const input = new Uint8Array(bytes);
      copies.push(input);
      return { input, transfer: [input.buffer] };
    };
    const { words, open, holding } = latch();
    const held = executor.run(hold, words);
    const waiting = executor.run({ ...flip, copy }, Uint8Array.of(0, 1));
    await holding(1);
    expect(copies).toEqual([]);
    open();
    await held;
    expect([...(await waiting)]).toEqual([255, 254]);
    expect(copies.map(({ length }) => length)).toEqual([0]);
  });

  it('starts a thread for the first job, reuses it for later jobs, and terminates the thread once it is idle', async () => {
    const executor = workers({ idleMs: 50 });
    expect(executor.threadCount).toBe(0);
    for (let n = 0; n < 20; n++) await executor.run(double, n);
    expect(executor.threadCount).toBe(1);
    await expect.poll(() => executor.threadCount).toBe(0);
    expect(await executor.run(double, 21)).toBe(42);
  });

  it('limits the number of concurrent short jobs, and runs long jobs on additional threads', async () => {
    const executor = workers({ threads: 2 });
    const short = latch();
    const long = latch();
    const held = [1, 2, 3].map(() => executor.run(hold, short.words));
    const heldLong = [1, 2].map(() => executor.run(hold, long.words, { isLong: true }));
    await Promise.all([short.holding(2), long.holding(2)]);
    expect(executor.threadCount).toBe(4);
    expect(short.words[1]).toBe(2);
    short.open();
    long.open();
    await Promise.all([...held, ...heldLong]);
    expect(short.words[1]).toBe(3);
  });

  it('keeps one spare thread for clients that have no running job', async () => {
    const executor = workers({ threads: 2 });
    const { words, open, holding } = latch();
    const held = [1, 2, 3].map(() => executor.run(hold, words, { client: 'mallory' }));
    await holding(2);
    expect(await Promise.all([1, 2].map((n) => executor.run(double, n, { client: 'alice' })))).toEqual([2, 4]);
    expect(words[1]).toBe(2);
    held.push(...['bob', 'carol'].map((client) => executor.run(hold, words, { client })));
    await holding(3);
    expect(executor.threadCount).toBe(3);
    open();
    await Promise.all(held);
  });

  it.runIf(process.platform === 'linux')('lowers the priority of long jobs, and of nothing else', async () => {
    const executor = workers();
    const normal = getPriority();
    expect(await executor.run(priority, null, { isLong: true })).toBe(Math.min(normal + 10, 19));
    expect([await executor.run(priority, null), getPriority()]).toEqual([normal, normal]);
  });

  it('runs queued jobs in order', async () => {
    const executor = workers({ threads: 1 });
    const { words, open, holding } = latch();
    const order: number[] = [];
    const held = executor.run(hold, words);
    await holding(1);
    const waiting = [1, 2, 3].map((n) => executor.run(double, n).then((response) => order.push(response)));
    open();
    await Promise.all([held, ...waiting]);
    expect(order).toEqual([2, 4, 6]);
  });

  it('does not keep the input of a large job that is aborted while it waits', async () => {
    const executor = workers({ threads: 1 });
    const first = latch();
    const held = executor.run(hold, first.words, { isLarge: true });
    const abandon = async () => {
      const { words } = latch();
      const controller = new AbortController();
      const result = executor.run(hold, words, { isLarge: true, signal: controller.signal });
      controller.abort('gone');
      await result.catch(() => {});
      return new WeakRef(words);
    };
    const input = await abandon();
    await first.holding(1);
    await new Promise(setImmediate);
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    expect(input.deref()).toBeUndefined();
    first.open();
    await held;
  });

  it('runs large jobs one at a time, in parallel with short jobs, in a thread of their own', async () => {
    const executor = workers({ threads: 1 });
    const first = latch();
    const second = latch();
    const held = [first, second].map(({ words }) => executor.run(hold, words, { isLarge: true }));
    const failed = executor.run(fail, 'too much', { isLarge: true });
    await first.holding(1);
    expect(await executor.run(double, 2)).toBe(4);
    expect(second.words[1]).toBe(0);
    first.open();
    await second.holding(1);
    second.open();
    expect(await Promise.all(held)).toEqual(['went on', 'went on']);
    await expect(failed).rejects.toThrow('too much');
    expect(executor.threadCount).toBe(2);
  });

  it.each([false, true])('frees the buffers that a job has left behind (large: %s)', async (isLarge) => {
    const executor = workers({ threads: 1 });
    const before = await executor.run(litter, 30e6, { isLarge });
    expect((await executor.run(litter, 0, { isLarge })) - before).toBeLessThan(1e6);
  });

  it('cancels a queued job that is aborted, and discards the result of a running job that is aborted', async () => {
    const executor = workers({ threads: 1 });
    const { words, open, holding } = latch();
    const controller = new AbortController();
    const { signal } = controller;
    const running = executor.run(hold, words, { signal });
    await holding(1);
    const waiting = executor.run(double, 1, { signal });
    const other = executor.run(double, 2);
    controller.abort(new Error('in vain'));
    await expect(running).rejects.toThrow('in vain');
    await expect(waiting).rejects.toThrow('in vain');
    open();
    expect(await other).toBe(4);
  });

  it.each([
    ['exits', die],
    ['runs out of memory', eat],
  ])('fails only the job whose worker %s', async (_, job) => {
    const executor = workers({ threads: 1, maxHeapMb: 32 });
    const outcomes = await Promise.allSettled([
      executor.run(double, 1),
      executor.run(job, null),
      executor.run(double, 2),
      executor.run(double, 3),
    ]);
    expect(outcomes.map((outcome) => (outcome.status === 'fulfilled' ? outcome.value : outcome.reason.code))).toEqual([
      2,
      'WORKER_DIED',
      4,
      6,
    ]);
  });

  it('fails all jobs immediately on close(), including a job that is blocking its thread', async () => {
    const executor = workers({ threads: 1 });
    const { words, holding } = latch();
    const outcomes = Promise.allSettled([executor.run(hold, words), executor.run(double, 1)]);
    await holding(1);
    await executor.close();
    expect((await outcomes).map((outcome) => (outcome.status === 'rejected' ? outcome.reason.code : outcome))).toEqual([
      'EXECUTOR_CLOSED',
      'EXECUTOR_CLOSED',
    ]);
    expect(executor.threadCount).toBe(0);
  });

  it('keeps the process alive for a running job, but not for an idle thread', async () => {
    const script = join(directory, 'main.cjs');
    await bundle('test/common/platform/executor-main.ts', {
      outfile: script,
      logOverride: { 'empty-import-meta': 'silent' },
    });
    const { stdout, status } = spawnSync(process.execPath, [script, file], {
      encoding: 'utf8',
      timeout: POLL_TIMEOUT_MS,
    });
    expect([stdout, status]).toEqual(['42\n', 0]);
  });
});

it.each([false, true])(
  'the executor schedules queued jobs round-robin across clients (large jobs: %s)',
  async (isLarge) => {
    const executor = workers({ threads: 1 });
    // Leave only the spare thread, so that the jobs finish in the order in which they start.
    const { words, open, holding } = latch();
    const held = executor.run(hold, words, { client: 'bob' });
    await holding(1);
    const finished: string[] = [];
    const clients = ['mallory', 'mallory', 'mallory', 'mallory', 'alice'];
    await Promise.all(
      clients.map((client) => executor.run(double, 1, { client, isLarge }).then(() => finished.push(client))),
    );
    open();
    await held;
    expect(finished.indexOf('alice')).toBeLessThanOrEqual(2);
  },
);

it('a worker frees the copy of a large input when its job ends', async () => {
  const executor = workers({ threads: 1 });
  const bytes = new Uint8Array(1024 ** 2);
  await executor.run(remember, bytes);
  expect(await executor.run(remember, bytes)).toBe(0);
  expect(bytes.length).toBe(1024 ** 2);
});
