import { Ring } from '../../../common/collections/ring.ts';
import type { Task } from '../work-queue.ts';

interface Append {
  /** See `Preparation.done`. */
  readonly preparation: { readonly done: Promise<void> | undefined } | undefined;
  readonly listener: { readonly isUrgent?: boolean };
}

export interface WaitingAppendsOptions<A> {
  /** Appends the given items, each of which it must pass to `hold` again. */
  readonly appendAll: (appends: A[]) => Promise<void> | undefined;
  /** Whether an append will be rejected whatever its preparation yields. Call `wake` when this changes. */
  readonly isObsolete: (append: A) => boolean;
  /** Adds a task to the log's work queue. */
  readonly enqueue: (task: Task) => void;
}

/** Appends resume in small groups, because if one has to wait again, the rest of its group must be queued again too. */
const RESUMED_AT_ONCE = 256;

/**
 * Client appends whose preparation had not finished when they reached the front of the log's work queue. They wait
 * outside that queue, so only later client appends wait for them. They are checked against the log's state when they
 * resume (ADR 0008).
 */
export class WaitingAppends<A extends Append> {
  readonly #options: WaitingAppendsOptions<A>;
  /** In arrival order. All of them are older than the appends in the work queue. */
  readonly #ordered = new Ring<A>();
  /** These wait only for their own preparation. */
  #urgent: A[] = [];
  /** Set while appends resume. Collects those that must wait again, which return to the front of `#ordered`. */
  #returning: A[] | undefined;
  #isQueued = false;

  constructor(options: WaitingAppendsOptions<A>) {
    this.#options = options;
  }

  /** Call this when an append reaches the front of the work queue. Returns true if it has to wait, and keeps it until then. */
  hold(append: A): boolean {
    const queue = this.#returning ?? this.#ordered;
    if (this.#isReady(append) && (queue.length === 0 || append.listener.isUrgent === true)) return false;
    (append.listener.isUrgent === true ? this.#urgent : queue).push(append);
    void append.preparation?.done?.then(this.wake);
    return true;
  }

  /** Queues a task that resumes the appends that no longer have to wait by then. */
  readonly wake = (): void => {
    if (this.#isQueued || this.#ordered.length + this.#urgent.length + (this.#returning?.length ?? 0) === 0) return;
    this.#isQueued = true;
    this.#options.enqueue(() => this.#resume());
  };

  *[Symbol.iterator](): Generator<A> {
    yield* this.#urgent;
    for (let at = 0; at < this.#ordered.length; at++) yield this.#ordered.at(at)!;
    yield* this.#returning ?? [];
  }

  /** Removes and returns all appends. Call this only from a task of the work queue. */
  takeAll(): A[] {
    const all = [...this];
    this.#urgent = [];
    this.#ordered.clear();
    return all;
  }

  async #resume(): Promise<void> {
    this.#isQueued = false;
    const ready = this.#urgent.filter((each) => this.#isReady(each));
    this.#urgent = this.#urgent.filter((each) => !this.#isReady(each));
    while (ready.length < RESUMED_AT_ONCE && this.#isNextReady) ready.push(this.#ordered.shift()!);
    this.#returning = [];
    await this.#options.appendAll(ready);
    for (const append of this.#returning.reverse()) this.#ordered.unshift(append);
    this.#returning = undefined;
    if (this.#isNextReady) this.wake();
  }

  get #isNextReady(): boolean {
    return this.#ordered.length > 0 && this.#isReady(this.#ordered.at(0)!);
  }

  #isReady(append: A): boolean {
    return append.preparation?.done === undefined || this.#options.isObsolete(append);
  }
}
