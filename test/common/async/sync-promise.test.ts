import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { isPromise, SyncPromise } from '../../../src/common/async/sync-promise.ts';

/** Records the arguments of a promise's callbacks, in order. */
function callsOf(promise: PromiseLike<string>): string[] {
  const calls: string[] = [];
  promise.then(
    (value) => void calls.push(`value ${value}`),
    (error) => void calls.push(`error ${error}`),
  );
  return calls;
}

describe('a synchronous promise', () => {
  test('invokes callbacks synchronously from resolve() or reject()', () => {
    const resolved = new SyncPromise<string>();
    const rejected = new SyncPromise<string>();
    const calls = [callsOf(resolved), callsOf(rejected)];
    expect(calls).toEqual([[], []]);
    resolved.resolve('a');
    rejected.reject('x');
    expect(calls).toEqual([['value a'], ['error x']]);
  });

  test('invokes callbacks immediately if it is already settled', () => {
    const resolved = new SyncPromise<string>();
    resolved.resolve('a');
    expect(callsOf(resolved)).toEqual(['value a']);
    const rejected = new SyncPromise<string>();
    rejected.reject('x');
    expect(callsOf(rejected)).toEqual(['error x']);
  });

  test('rejects a second subscriber, and still notifies the first', () => {
    const promise = new SyncPromise<string>();
    const calls = callsOf(promise);
    expect(() => callsOf(promise)).toThrow('already has a subscriber');
    promise.resolve('a');
    expect(calls).toEqual(['value a']);
  });

  test('settles only once', () => {
    const promise = new SyncPromise<string>();
    const calls = callsOf(promise);
    promise.resolve('a');
    promise.resolve('b');
    promise.reject('x');
    expect(calls).toEqual(['value a']);
  });

  test('propagates callback results and exceptions synchronously', () => {
    const promise = new SyncPromise<string>();
    const calls = callsOf(promise.then((value) => value + value).then((value) => value.toUpperCase()));
    promise.resolve('a');
    expect(calls).toEqual(['value AA']);

    const failing = new SyncPromise<string>();
    const failure = callsOf(
      failing
        .then(() => {
          throw 'thrown';
        })
        .then(() => 'never'),
    );
    expect(() => failing.resolve('a')).not.toThrow();
    expect(failure).toEqual(['error thrown']);
  });

  test('waits for a promise that its callback returns', async () => {
    const promise = new SyncPromise<string>();
    const doubled = promise.then(async (value) => value + value);
    promise.resolve('a');
    expect(await doubled).toBe('aa');
  });

  test('can be awaited', async () => {
    const promise = new SyncPromise<string>();
    setImmediate(() => promise.resolve('a'));
    expect(await promise).toBe('a');
    const failing = new SyncPromise<string>();
    failing.reject(new Error('x'));
    await expect(async () => await failing).rejects.toThrow('x');
  });

  test('reports an unhandled rejection', async () => {
    const listeners = process.listeners('unhandledRejection');
    process.removeAllListeners('unhandledRejection');
    try {
      const unhandled = once(process, 'unhandledRejection');
      new SyncPromise<string>().reject('forgotten');
      expect((await unhandled)[0]).toBe('forgotten');
    } finally {
      for (const listener of listeners) process.on('unhandledRejection', listener);
    }
  });
});

test('isPromise() accepts only native and synchronous promises', () => {
  expect([new SyncPromise(), Promise.resolve(1)].map(isPromise)).toEqual([true, true]);
  expect([null, undefined, 1, 'a', [], {}].map(isPromise)).toEqual([false, false, false, false, false, false]);
});
