import type { Clock, Timer } from '../../common/platform/clock.ts';

/** A request that waits for an event. */
export interface ParkedRequest {
  /** Kafka's name for this kind of waiting request, in metrics. */
  readonly operation: 'Fetch' | 'Produce' | 'DeleteRecords' | 'ShareFetch';
  /** The keys to watch, each once and at least one: names of partitions, groups … */
  readonly keys: readonly string[];
  readonly timeoutMs: number;
  /** Whether the wait is over. Called with a key when something happens to it, and once without a key. Must be fast. */
  isSatisfied(key?: string): boolean;
  /** Called exactly once: when the wait is over, at the time-out, or when the broker stops. Must not throw. */
  complete(isStopping: boolean): void;
}

interface Entry {
  readonly request: ParkedRequest;
  timer: Timer | undefined;
  done: boolean;
}

/** Requests that wait for an event of a key or for their time-out: Kafka's purgatory. Each completes exactly once. */
export class ParkedRequests {
  readonly #clock: Clock;
  /** Most keys have a single request. It needs no set, which matters to fetches of thousands of partitions. */
  readonly #byKey = new Map<string, Entry | Set<Entry>>();
  readonly sizes = { Fetch: 0, Produce: 0, DeleteRecords: 0, ShareFetch: 0 };
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Parks `request`, or completes it at once if its wait is over. Returns a function that removes it without completing
   * it.
   */
  park(request: ParkedRequest): () => void {
    const entry: Entry = { request, timer: undefined, done: false };
    this.sizes[request.operation]++;
    for (const key of request.keys) {
      const watchers = this.#byKey.get(key);
      if (watchers instanceof Set) watchers.add(entry);
      else this.#byKey.set(key, watchers === undefined ? entry : new Set([watchers, entry]));
    }
    // Check again after the keys are watched, so that no event is missed.
    if (this.#isClosed || request.timeoutMs <= 0 || request.isSatisfied()) this.#finish(entry);
    else entry.timer = this.#clock.after(request.timeoutMs, () => this.#finish(entry));
    return () => this.#giveUp(entry);
  }

  /** Something happened to `key`. */
  checkAndComplete(key: string): void {
    const watchers = this.#byKey.get(key);
    if (watchers === undefined) return;
    for (const entry of entriesOf(watchers)) if (!entry.done && entry.request.isSatisfied(key)) this.#finish(entry);
  }

  /** Completes all requests, now and from now on. */
  close(): void {
    this.#isClosed = true;
    for (const watchers of [...this.#byKey.values()]) for (const entry of entriesOf(watchers)) this.#finish(entry);
  }

  /** Completes the request first and removes it afterwards, so that its answer does not wait. */
  #finish(entry: Entry): void {
    if (entry.done) return;
    entry.done = true;
    entry.request.complete(this.#isClosed);
    this.#forget(entry);
  }

  #giveUp(entry: Entry): void {
    if (entry.done) return;
    entry.done = true;
    this.#forget(entry);
  }

  #forget(entry: Entry): void {
    entry.timer?.cancel();
    this.sizes[entry.request.operation]--;
    for (const key of entry.request.keys) {
      const watchers = this.#byKey.get(key);
      // V8 allocates a new table when a set becomes empty, so delete the set instead.
      if (watchers instanceof Set && watchers.size > 1) watchers.delete(entry);
      else this.#byKey.delete(key);
    }
  }
}

/** A copy, because requests that complete are removed meanwhile. */
function entriesOf(watchers: Entry | Set<Entry>): readonly Entry[] {
  return watchers instanceof Set ? [...watchers] : [watchers];
}
