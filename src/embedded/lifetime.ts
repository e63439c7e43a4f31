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

  /** Runs `work` once all earlier resets have finished. Rejects if `close` has already been called. */
  async reset(work: () => Promise<void>): Promise<void> {
    this.expectOpen();
    return this.#resets.run(work);
  }

  /**
   * Runs `work` the first time this method is called; later calls return the same promise. `work` receives a promise
   * that resolves once no reset is running.
   */
  close(work: (resetDone: Promise<void>) => Promise<void>): Promise<void> {
    this.#closing ??= work(this.#resets.settled());
    return this.#closing;
  }
}
