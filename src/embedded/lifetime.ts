import { Mutex } from '../common/async/mutex.ts';

/** Serializes the resets of an embedded broker or cluster and tracks whether it is closed. */
export class Lifetime {
  readonly #what: 'broker' | 'cluster';
  readonly #resets = new Mutex();
  #closing: Promise<void> | undefined;

  constructor(what: 'broker' | 'cluster') {
    this.#what = what;
  }

  get isOpen(): boolean {
    return this.#closing === undefined;
  }

  /** Throws if `close` has been called. */
  expectOpen(): void {
    if (!this.isOpen) throw new Error(`the ${this.#what} is closed; start another one`);
  }

  /** Calls `work` when earlier resets are done. Rejects after `close`. */
  async reset(work: () => Promise<void>): Promise<void> {
    this.expectOpen();
    return this.#resets.run(work);
  }

  /** Calls `work` on the first call only, passing a promise that resolves once no reset is running. */
  close(work: (resetDone: Promise<void>) => Promise<void>): Promise<void> {
    this.#closing ??= work(this.#resets.settled());
    return this.#closing;
  }
}

/** Polyfills the `await using` symbol on runtimes that lack it, such as Node 20 in jest's VM contexts. */
export function provideAsyncDispose(): void {
  if (Symbol.asyncDispose !== undefined) return;
  Object.defineProperty(Symbol, 'asyncDispose', { value: Symbol('Symbol.asyncDispose') });
}
