import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Mutex } from '../../../src/common/async/mutex.ts';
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
    await nextIteration();
  };
  return { started, job, end };
}

test('a mutex runs tasks one at a time in order, even after a failure', async () => {
  const { started, job, end } = jobs();
  const mutex = new Mutex();
  const a = mutex.run(job('a'));
  const b = mutex.run(job('b'));
  void mutex.settled().then(() => started.push('settled'));
  expect(started).toEqual([]);
  await nextIteration();
  expect(started).toEqual(['a']);
  await end('a', new Error('broken'));
  expect(started).toEqual(['a', 'b']);
  await end('b');
  expect(started).toEqual(['a', 'b', 'settled']);
  await expect(a).rejects.toThrow('broken');
  expect(await b).toBe('b');
});

test('a keyed mutex serializes the tasks for each key and removes idle keys', async () => {
  const { started, job, end } = jobs();
  const mutex = new Semaphore({ perKey: 1 });
  for (const name of ['a1', 'a2', 'b1']) mutex.run(name[0]!, job(name)).catch(() => {});
  expect(started).toEqual(['a1', 'b1']);
  void mutex.settled().then(() => started.push('settled'));
  await end('a1', new Error('broken'));
  await end('b1');
  expect(started).toEqual(['a1', 'b1', 'a2']);
  expect([mutex.isBusy('a'), mutex.isBusy('b')]).toEqual([true, false]);
  await end('a2');
  expect([mutex.isBusy('a'), started.at(-1)]).toEqual([false, 'settled']);
});

test('a semaphore starts tasks in order until it reaches its current limit, and skips tasks that were aborted', async () => {
  const { started, job, end } = jobs();
  let size = 2;
  const semaphore = new Semaphore({ total: () => size });
  const aborted = AbortSignal.abort(new Error('stopped'));
  const outcomes = Promise.allSettled(
    [...'abcde'].map((name) => semaphore.run('', job(name), { signal: name === 'c' ? aborted : undefined })),
  );
  await nextIteration();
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

test('a key that has reached its limit does not hold up other keys, and an aborted task leaves the queue', async () => {
  const { started, job, end } = jobs();
  const semaphore = new Semaphore({ total: 3, perKey: 2 });
  const heavy = new AbortController();
  for (const name of ['a1', 'a2', 'a3']) void semaphore.run('a', job(name));
  const outcome = semaphore.run('b', job('b1'), { signal: heavy.signal, weight: 2 }).catch(({ message }) => message);
  void semaphore.run('c', job('c1'));
  await nextIteration();
  expect(started).toEqual(['a1', 'a2']);
  heavy.abort(new Error('stopped'));
  await nextIteration();
  expect([await outcome, semaphore.isBusy('b'), started]).toEqual(['stopped', false, ['a1', 'a2', 'c1']]);
  await end('a1');
  expect(started.at(-1)).toBe('a3');
});
