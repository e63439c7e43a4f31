import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { InlineSandbox } from '../../../src/common/platform/workers/sandbox.ts';
import { TaskCache } from '../../../src/common/platform/workers/task-cache.ts';
import { WorkerSandbox, type WorkerSandboxOptions } from '../../../src/common/platform/workers/worker-sandbox.ts';
import { bundle } from '../../support/bundle.ts';
import { allocate, CodedError, cached, echo, fail, retain, spin, stall, thread } from './sandbox-tasks.ts';

const NEVER_MS = 3_600_000;
const alice = { owner: 'alice' };
const mallory = { owner: 'mallory' };
let directory: string;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'samsa-sandbox-'));
  await bundle('test/common/platform/sandbox-tasks.ts', { outfile: join(directory, 'sandbox.cjs') });
});
afterAll(() => rmSync(directory, { recursive: true }));

function workers(options: Partial<WorkerSandboxOptions> = {}): WorkerSandbox {
  const sandbox = new WorkerSandbox({ file: join(directory, 'sandbox.cjs'), timeoutMs: NEVER_MS, ...options });
  onTestFinished(() => sandbox.close());
  return sandbox;
}

describe.each([
  ['worker threads', () => workers()],
  ['the event loop', () => new InlineSandbox()],
])('a sandbox on %s', (_, create) => {
  test('clones the values that it passes, preserves the classes of errors, and keeps its cache between tasks', async () => {
    const sandbox = create();
    expect(await sandbox.run(echo, new Map([[1n, Buffer.of(7)]]), alice)).toEqual(new Map([[1n, Uint8Array.of(7)]]));
    expect(await sandbox.run(cached, 'first', alice)).toBe('first');
    const error = await sandbox.run(fail, null, alice).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(CodedError);
    expect(error).toMatchObject({ code: 42, message: 'refused' });
    expect(await sandbox.run(cached, 'second', alice)).toBe('first');
  });

  test('does not run a task that has been aborted, or that is submitted after close()', async () => {
    const sandbox = create();
    const signal = AbortSignal.abort(new Error('gone'));
    await expect(sandbox.run(spin, null, { ...alice, signal })).rejects.toThrow('gone');
    await sandbox.close();
    await expect(sandbox.run(spin, null, alice)).rejects.toMatchObject({ code: 'EXECUTOR_CLOSED' });
  });
});

test.each([
  ['TIMEOUT', spin, 100],
  ['OUT_OF_MEMORY', allocate, NEVER_MS],
])('after a task fails with %s, the thread is replaced and the next task runs', async (code, task, timeoutMs) => {
  const sandbox = workers({ maxMemoryMb: 64 });
  const before = await sandbox.run(thread, null, alice);
  const failed = sandbox.run(task, null, { ...alice, timeoutMs });
  const after = sandbox.run(thread, null, alice);
  await expect(failed).rejects.toMatchObject({ name: 'SandboxError', code });
  expect(await after).not.toBe(before);
});

test('a thread is replaced when its tasks have retained too much memory in total', async () => {
  const sandbox = workers({ maxMemoryMb: 64 });
  const threads: number[] = [];
  for (const key of 'abcdefghijkl') threads.push(await sandbox.run(retain, key, alice));
  expect(threads[1]).toBe(threads[0]);
  expect(threads.at(-1)).not.toBe(threads[0]);
});

test('tasks still run, and their timeouts still apply, if a shortage of file descriptors prevents measuring memory use', async () => {
  const sandbox = workers();
  const measure = vi.spyOn(process, 'memoryUsage');
  onTestFinished(() => measure.mockRestore());
  const running = sandbox.run(spin, null, { ...alice, timeoutMs: 200 });
  measure.mockImplementation(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  await expect(running).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect(await sandbox.run(echo, 1, alice)).toBe(1);
});

test("neither waiting nor another thread's work counts towards the timeout", async () => {
  const sandbox = workers();
  await Promise.all([sandbox.run(stall, 0, alice), sandbox.run(echo, 0, mallory)]);
  const waiting = sandbox.run(stall, NEVER_MS, { ...alice, timeoutMs: 200 }).catch((thrown: unknown) => thrown);

  await expect(sandbox.run(spin, null, { ...mallory, timeoutMs: 600 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  await sandbox.close();
  expect(await waiting).toMatchObject({ code: 'EXECUTOR_CLOSED' });
});

test('a client with non-terminating tasks occupies only one thread and fills only its own queue', async () => {
  const sandbox = workers({ threads: 2, maxQueuedPerOwner: 3, maxQueued: 3 });
  const endless = Promise.allSettled([1, 2, 3].map(() => sandbox.run(stall, NEVER_MS, mallory)));
  await expect(sandbox.run(echo, 1, mallory)).rejects.toMatchObject({ code: 'QUEUE_FULL' });
  expect(await sandbox.run(echo, 1, alice)).toBe(1);
  await sandbox.close();
  expect(await endless).toMatchObject(Array(3).fill({ reason: { code: 'EXECUTOR_CLOSED' } }));
});

test('queued tasks from different owners run in round-robin order', async () => {
  const sandbox = workers({ threads: 1 });
  const order: unknown[] = [];
  const run = async (owner: string) => order.push(await sandbox.run(echo, owner, { owner }));
  await Promise.all([...'aaabbc'].map(run));
  expect(order.join('')).toBe('abcaba');
});

test('tasks get their own results in an application that runs with node --watch', async () => {
  // This variable makes Node report each module that a thread loads, as a message of that thread.
  vi.stubEnv('WATCH_REPORT_DEPENDENCIES', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const sandbox = workers();

  for (const value of [1, 2, 3]) expect(await sandbox.run(echo, value, alice)).toBe(value);
});

test('a thread starts with the first task and exits when idle', async () => {
  const sandbox = workers({ idleMs: 1 });
  expect(sandbox.threadCount).toBe(0);
  await sandbox.run(echo, 1, alice);
  expect(sandbox.threadCount).toBe(1);
  await expect.poll(() => sandbox.threadCount).toBe(0);
});

test('the cache evicts the least recently used entries when it exceeds its size limit', () => {
  const cache = new TaskCache(25_000);
  const created: string[] = [];
  for (const key of 'abacab') {
    cache.get(
      key.padStart(20_000),
      () => created.push(key),
      () => 10_000,
    );
  }
  expect(created.join('')).toBe('abcb');
});
