import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { KeyedMutex, Mutex } from '../../../src/common/async/mutex.ts';
import { Semaphore } from '../../../src/common/async/semaphore.ts';

/** Creates jobs that record when they start, and that finish only when the test completes them. */
function jobs() {
  const started: string[] = [];
  const ends = new Map<string, (failure?: Error) => void>();
  const job = (name: string) => () =>
    new Promise<string>((resolve, reject) => {
      started.push(name);
      ends.set(name, (failure) => (failure === undefined ? resolve(name) : reject(failure)));
    });
  const end = async (name: string, failure?: Error): Promise<void> => {
    ends.get(name)!(failure);
    await nextTurn();
  };
  return { started, job, end };
}

test('a mutex runs tasks one at a time in order, even after a failure', async () => {
  const { started, job, end } = jobs();
  const mutex = new Mutex();
  const [a, b] = [mutex.run(job('a')), mutex.run(job('b'))];
  void mutex.settled().then(() => started.push('settled'));
  expect(started).toEqual([]);
  await nextTurn();
  expect(started).toEqual(['a']);
  await end('a', new Error('broken'));
  expect(started).toEqual(['a', 'b']);
  await end('b');
  expect(started).toEqual(['a', 'b', 'settled']);
  await expect(a).rejects.toThrow('broken');
  expect(await b).toBe('b');
});

test('releasing a mutex twice does not release the lock of the next holder', async () => {
  const { started, job } = jobs();
  const mutex = new Mutex();
  const release = await mutex.acquire();
  void mutex.run(job('a'));
  void mutex.run(job('b'));
  await nextTurn();
  expect(started).toEqual([]);
  release();
  release();
  await nextTurn();
  expect(started).toEqual(['a']);
});

test('a keyed mutex serializes the tasks for each key and removes idle keys', async () => {
  const { started, job, end } = jobs();
  const mutex = new KeyedMutex();
  for (const name of ['a1', 'a2', 'b1']) void mutex.run(name[0]!, job(name));
  expect(started).toEqual(['a1', 'b1']);
  void mutex.settled().then(() => started.push('settled'));
  await end('a1', new Error('broken'));
  await end('b1');
  expect(started).toEqual(['a1', 'b1', 'a2']);
  expect([mutex.isLocked('a'), mutex.isLocked('b')]).toEqual([true, false]);
  await end('a2');
  expect([mutex.isLocked('a'), started.at(-1)]).toEqual([false, 'settled']);
});

test('a semaphore starts tasks in order until it reaches its current limit, and skips tasks that were aborted', async () => {
  const { started, job, end } = jobs();
  let size = 2;
  const semaphore = new Semaphore(() => size);
  const aborted = AbortSignal.abort(new Error('stopped'));
  const outcomes = Promise.allSettled(
    [...'abcde'].map((name) => semaphore.run(name === 'c' ? aborted : undefined, job(name))),
  );
  await nextTurn();
  expect(started.join('')).toBe('ab');
  size = 1;
  await end('a', new Error('broken'));
  expect(started.join('')).toBe('ab');
  await end('b');
  expect(started.join('')).toBe('abd');
  await end('d');
  await end('e');
  const results = (await outcomes).map((each) => (each.status === 'fulfilled' ? each.value : each.reason.message));
  expect(results).toEqual(['broken', 'b', 'stopped', 'd', 'e']);
});
