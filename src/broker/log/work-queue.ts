/**
 * A log's work queue. Pending appends are dispatched together, in order. Every other change to the log (truncation,
 * retention, closing) runs exclusively. An append may need preparation on a worker thread; later work waits for it.
 */
import { Ring } from '../../common/collections/ring.ts';

interface Task {
  readonly kind: 'task';
  /** Runs the task. Returns a promise, or `undefined` if the task completed synchronously. */
  readonly run: () => Promise<void> | undefined;
}

interface Append<A> {
  readonly kind: 'append';
  readonly append: A;
  /** The pending preparation of the append, or `undefined` if it needs none. */
  preparation: Promise<void> | undefined;
}

export class WorkQueue<A> {
  readonly #items = new Ring<Append<A> | Task>();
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

  /**
   * Queues an append.
   * @param preparation work that must complete before the append is dispatched; it must not reject
   */
  append(append: A, preparation?: Promise<void>): void {
    const item: Append<A> = { kind: 'append', append, preparation };
    if (preparation !== undefined) {
      void preparation.then(() => {
        item.preparation = undefined;
      });
    }
    this.#items.push(item);
    this.#start();
  }

  /** Runs `run` exclusively after all earlier work. */
  alone<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#items.push({ kind: 'task', run: () => run().then(resolve, reject) });
      this.#start();
    });
  }

  /** Runs a synchronous step after all earlier work; immediately if the queue is idle. */
  step(step: () => void): void {
    if (!this.#isBusy) {
      step();
      return;
    }
    this.#items.push({
      kind: 'task',
      run: () => {
        step();
        return undefined;
      },
    });
  }

  #start(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#schedule(this.#drain);
  }

  readonly #drain = (): void => {
    while (this.#items.length > 0) {
      const pending = this.#next();
      if (pending !== undefined) {
        // This never rejects: appends and tasks report failures to their callers.
        void pending.then(this.#drain);
        return;
      }
    }
    this.#isBusy = false;
  };

  #next(): Promise<void> | undefined {
    const appends: A[] = [];
    for (let item = this.#items.at(0); item !== undefined; item = this.#items.at(0)) {
      if (item.kind === 'task') {
        if (appends.length > 0) break;
        this.#items.shift();
        return item.run();
      }
      if (item.preparation !== undefined) {
        if (appends.length > 0) break;
        return item.preparation;
      }
      appends.push(item.append);
      this.#items.shift();
    }
    return this.#appendAll(appends);
  }
}
