/**
 * A promise that runs its callback synchronously in `resolve` or `reject`, not in a microtask (ADR 0023). It supports
 * only one callback at a time: a second `then` throws while it is pending. `await` works as with any promise.
 */
export class SyncPromise<T> implements PromiseLike<T> {
  #state: 'pending' | 'resolved' | 'rejected' = 'pending';
  #value: T | undefined;
  #error: unknown;
  #onSettled: (() => void) | undefined;
  /** A native rejected promise that triggers Node's unhandled rejection warning if `then` is not called in time. */
  #unhandled: Promise<never> | undefined;

  /** Only the first call to `resolve` or `reject` has an effect. Never throws. */
  resolve(value: T): void {
    if (this.#state !== 'pending') return;
    this.#state = 'resolved';
    this.#value = value;
    this.#onSettled?.();
  }

  reject(error: unknown): void {
    if (this.#state !== 'pending') return;
    this.#state = 'rejected';
    this.#error = error;
    if (this.#onSettled !== undefined) this.#onSettled();
    else this.#unhandled = Promise.reject(error);
  }

  // biome-ignore lint/suspicious/noThenProperty: this is a promise.
  then<A = T, B = never>(
    onResolved?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): SyncPromise<A | B> {
    if (this.#state === 'pending' && this.#onSettled !== undefined) {
      throw new Error('this SyncPromise already has a subscriber; use a native promise for several');
    }

    const next = new SyncPromise<A | B>();
    // V8 would allocate a function that is assigned straight to a field in its old generation (ADR 0006).
    const onSettled = (): void => {
      try {
        const isRejected = this.#state === 'rejected';
        if (isRejected && !onRejected) throw this.#error;
        const result = isRejected ? onRejected!(this.#error) : onResolved ? onResolved(this.#value as T) : this.#value;
        if (isPromise(result)) result.then(next.resolve.bind(next), next.reject.bind(next));
        else next.resolve(result as A | B);
      } catch (error) {
        next.reject(error);
      }
    };
    this.#onSettled = onSettled;
    this.#unhandled?.catch(() => {});
    if (this.#state !== 'pending') this.#onSettled();
    return next;
  }
}

export function isPromise<T>(value: T | PromiseLike<T>): value is PromiseLike<T> {
  return typeof value === 'object' && value !== null && 'then' in value;
}
