/**
 * A log's work queue. Pending appends are dispatched together, in order. Every other change to the log (truncation,
 * retention, closing) runs exclusively.
 */
import { Ring } from '../../common/collections/ring.ts';

/** Returns a promise, or `undefined` if the task completed synchronously. Must not fail. */
export type Task = () => Promise<void> | undefined;

export class WorkQueue<A extends object> {
  readonly #items = new Ring<A | Task>();
  readonly #appendAll: (appends: A[]) => Promise<void> | undefined;
  readonly #schedule: (run: () => void) => void;
  #isBusy = false;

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
  alone<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => this.push(() => run().then(resolve, reject)));
  }

  /** Runs a synchronous step after all earlier work; immediately if the queue is idle. */
  step(step: () => void): void {
    if (this.#isBusy) this.push(() => void step());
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
