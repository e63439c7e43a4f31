import { Ring } from '../../common/collections/ring.ts';

/** Returns a promise, or `undefined` if the task completed synchronously. Must not fail. */
export type Task = () => Promise<void> | undefined;

/**
 * A change that runs exclusively. Once it has only sealed segments and the manifest left to change, it may call
 * `resumeAppends`, so that producers do not wait for its flushes. Rolls and all other changes still wait for it.
 */
export type Exclusive<T> = (resumeAppends: () => void) => Promise<T>;

/**
 * A log's work queue. Pending appends are dispatched together, in order. Every other change to the log (truncation,
 * retention, closing) runs exclusively, unless it lets appends resume early (see `Exclusive`).
 */
export class WorkQueue<A extends object> {
  readonly #items = new Ring<A | Task>();
  readonly #appendAll: (appends: A[]) => Promise<void> | undefined;
  readonly #schedule: (run: () => void) => void;
  #isBusy = false;
  /** The exclusive change in progress. It never rejects. */
  #change: Promise<void> | undefined;

  /**
   * @param appendAll appends all given items; returns `undefined` if it completed synchronously; must not fail
   * @param schedule schedules processing of the queue: immediately, or later so that more appends can be batched
   */
  constructor(appendAll: (appends: A[]) => Promise<void> | undefined, schedule: (run: () => void) => void) {
    this.#appendAll = appendAll;
    this.#schedule = schedule;
  }

  push(item: A | Task): void {
    this.#items.push(item);
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#schedule(this.#drain);
  }

  /** Runs `run` exclusively after all earlier work. */
  alone<T>(run: Exclusive<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const start = (resumeAppends: () => void): void => {
        const end = (): void => {
          this.#change = undefined;
          resumeAppends();
        };
        const result = run(resumeAppends);
        this.#change = result.then(end, end);
        result.then(resolve, reject);
      };
      this.push(() => this.afterChange(() => new Promise<void>(start)));
    });
  }

  /** Runs `run` once no exclusive change is in progress. Call this only from an append or a task of this queue. */
  afterChange<T extends Promise<void> | undefined>(run: () => T): T | Promise<void> {
    return this.#change?.then(run) ?? run();
  }

  /** Runs a synchronous step after all earlier work; immediately if the queue is idle. */
  step(step: () => void): void {
    if (this.#isBusy || this.#change !== undefined) this.push(() => this.afterChange(() => void step()));
    else step();
  }

  /** Removes and returns all queued appends. Tasks stay in the queue. */
  takeAppends(): A[] {
    const appends: A[] = [];
    for (let left = this.#items.length; left > 0; left--) {
      const item = this.#items.shift()!;
      if (typeof item === 'function') this.#items.push(item);
      else appends.push(item);
    }
    return appends;
  }

  readonly #drain = (): void => {
    while (this.#items.length > 0) {
      const pending = this.#runNext();
      if (pending !== undefined) {
        // This never rejects: appends and tasks report failures to their callers.
        void pending.then(this.#drain);
        return;
      }
    }
    this.#isBusy = false;
  };

  #runNext(): Promise<void> | undefined {
    const first = this.#items.shift()!;
    if (typeof first === 'function') return first();
    const appends = [first];
    for (let item = this.#items.at(0); typeof item === 'object'; item = this.#items.at(0)) {
      appends.push(item);
      this.#items.shift();
    }
    return this.#appendAll(appends);
  }
}
