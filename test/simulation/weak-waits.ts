/**
 * Lets killed brokers be garbage-collected. V8 keeps the promise of a pending `Atomics.waitAsync` forever, and with it
 * the whole broker whose log cleaner was waiting. Here, a waiter lives only as long as the buffer that could wake it.
 */

type Wake = (result: 'ok' | 'timed-out') => void;

export function holdWaitersWeakly(): void {
  const waitAsync = Atomics.waitAsync;
  const waiters = new WeakMap<ArrayBufferLike, Set<Wake>>();
  Atomics.waitAsync = ((...args: Parameters<typeof waitAsync>) => {
    const wait = waitAsync(...args);
    if (!wait.async) return wait;
    const own = waiters.get(args[0].buffer) ?? new Set();
    waiters.set(args[0].buffer, own);
    const value = new Promise((resolve) => {
      const wake: Wake = (result) => {
        own.delete(wake);
        resolve(result);
      };
      own.add(wake);
      forward(wait.value, new WeakRef(wake));
    });
    return { async: true, value };
  }) as typeof waitAsync;
}

/** A separate function, so that the callback's scope holds nothing but the weak reference. */
function forward(native: Promise<'ok' | 'timed-out'>, wake: WeakRef<Wake>): void {
  void native.then((result) => wake.deref()?.(result));
}
