/**
 * A log's work queue. Pending appends are dispatched together, in order. Every other change to the log (truncation,
 * retention, closing) runs exclusively. An append may need preparation on a worker thread. Later work waits for it,
 * except for urgent appends (ADR 0151).
 */
import { Ring } from '../../common/collections/ring.ts';

/** Returns a promise, or `undefined` if the task completed synchronously. */
type Task = () => Promise<void> | undefined;

interface Append {
  /** See `Preparation.done`. */
  readonly preparation: { readonly done: Promise<void> | undefined } | undefined;
  readonly listener: { readonly isUrgent?: boolean };
}

export interface WorkQueueOptions<A> {
  /** Appends all given items. Returns `undefined` if it completed synchronously. Must not fail. */
  readonly appendAll: (appends: A[]) => Promise<void> | undefined;
  /** Whether an append will be rejected whatever its preparation yields, so that nothing needs to wait for that. */
  readonly isObsolete: (append: A) => boolean;
  /** Called before urgent appends are dispatched out of order, with the appends that stay in the queue. */
  readonly onOvertaking: (urgent: readonly A[], waiting: readonly A[]) => void;
  /** Schedules processing of the queue: immediately, or later so that more appends can be batched. */
  readonly schedule: (run: () => void) => void;
}

export class WorkQueue<A extends Append> {
  readonly #items = new Ring<A | Task>();
  readonly #options: WorkQueueOptions<A>;
  /** Whether work is scheduled or running. It is false while the queue only waits for a preparation. */
  #isBusy = false;
  /** Whether an urgent append may have become ready since the queue was last searched for one. */
  #mayHaveUrgent = false;

  constructor(options: WorkQueueOptions<A>) {
    this.#options = options;
  }

  append(append: A): void {
    this.#items.push(append);
    this.#watch(append);
    this.#start();
  }

  /** Lets `appendAll` return appends to the front of the queue, if the first has turned out to need preparation. */
  putBack(appends: readonly A[]): void {
    for (const append of appends.toReversed()) this.#items.unshift(append);
    this.#mayHaveUrgent ||= appends.some(({ listener }) => listener.isUrgent === true);
    this.#watch(appends[0]!);
  }

  /** Runs `run` exclusively after all earlier work. */
  alone<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#items.push(() => run().then(resolve, reject));
      this.#start();
    });
  }

  /** Runs a synchronous step after all earlier work; immediately if the queue is idle. */
  step(step: () => void): void {
    if (!this.#isBusy && this.#items.length === 0) {
      step();
      return;
    }
    this.#items.push(() => void step());
    this.#start();
  }

  #watch({ preparation, listener }: A): void {
    const isUrgent = listener.isUrgent === true;
    this.#mayHaveUrgent ||= isUrgent;
    void preparation?.done?.then(() => {
      this.#mayHaveUrgent ||= isUrgent;
      if (!this.#isBusy) this.#drain();
    });
  }

  #start(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#options.schedule(this.#drain);
  }

  readonly #drain = (): void => {
    this.#isBusy = true;
    for (let work = this.#next(); work !== undefined; work = this.#next()) {
      const pending = typeof work === 'function' ? work() : this.#options.appendAll(work);
      if (pending !== undefined) {
        // This never rejects: appends and tasks report failures to their callers.
        void pending.then(this.#drain);
        return;
      }
    }
    this.#isBusy = false;
  };

  /** Removes the next work from the queue. Returns `undefined` if none can run now. */
  #next(): A[] | Task | undefined {
    const appends: A[] = [];
    let item = this.#items.at(0);
    if (typeof item === 'function') {
      this.#items.shift();
      return item;
    }
    for (; typeof item === 'object' && this.#isReady(item); item = this.#items.at(0)) {
      appends.push(item);
      this.#items.shift();
    }
    if (appends.length > 0) return appends;
    return item !== undefined && this.#mayHaveUrgent ? this.#takeUrgent() : undefined;
  }

  /**
   * Removes the urgent appends that are ready, while the first append waits for its preparation. They cannot overtake
   * the start of a new leader epoch, because that would have made the first append obsolete.
   */
  #takeUrgent(): A[] | undefined {
    this.#mayHaveUrgent = false;
    const urgent: A[] = [];
    const waiting: A[] = [];
    for (let left = this.#items.length; left > 0; left--) {
      const item = this.#items.shift()!;
      if (typeof item === 'object' && item.listener.isUrgent === true && this.#isReady(item)) {
        urgent.push(item);
        continue;
      }
      this.#items.push(item);
      if (typeof item === 'object') waiting.push(item);
    }
    if (urgent.length === 0) return undefined;
    this.#options.onOvertaking(urgent, waiting);
    return urgent;
  }

  #isReady(append: A): boolean {
    return append.preparation?.done === undefined || this.#options.isObsolete(append);
  }
}
