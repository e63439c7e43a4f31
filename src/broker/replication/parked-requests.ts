import { StableMap } from '../../common/collections/stable-map.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';

/** A request whose response is delayed until a condition is met or its timeout expires. */
export interface ParkedRequest {
  /** Kafka's name for the delayed operation, used in metrics. */
  readonly operation: 'Fetch' | 'Produce' | 'DeleteRecords' | 'ShareFetch';
  /** The keys to watch, such as partition or group names. Must be non-empty and free of duplicates. */
  readonly keys: readonly string[];
  readonly timeoutMs: number;
  /**
   * Whether the request can complete. Called once without a key when the request is parked, and after that whenever an
   * event occurs on a watched key. Must be fast.
   */
  isSatisfied(key?: string): boolean;
  /** Called exactly once: when the request is satisfied, on timeout, or on broker shutdown. Must not throw. */
  complete(isStopping: boolean): void;
}

interface Entry {
  /** Cleared when the wait ends, because the discarded hash tables of a `Set` keep their entries alive (ADR 0006). */
  request: ParkedRequest | undefined;
  timer: Timer | undefined;
}

/** Kafka's purgatory: requests that wait for an event on a key or for their timeout. Each completes exactly once. */
export class ParkedRequests {
  readonly #clock: Clock;
  /**
   * The waiting requests, by key. Most keys have only one, which is stored directly instead of in a `Set`, to reduce
   * the cost of fetches that cover thousands of partitions.
   */
  readonly #byKey = new StableMap<string, Entry | Set<Entry>>();
  readonly sizes = { Fetch: 0, Produce: 0, DeleteRecords: 0, ShareFetch: 0 };
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Parks `request`, or completes it immediately if it is already satisfied. Returns a function that removes it without
   * completing it.
   */
  park(request: ParkedRequest): () => void {
    const entry: Entry = { request, timer: undefined };
    this.sizes[request.operation]++;
    for (const key of request.keys) {
      const watchers = this.#byKey.get(key);
      if (watchers instanceof Set) watchers.add(entry);
      else this.#byKey.set(key, watchers === undefined ? entry : new Set([watchers, entry]));
    }
    // Check again after the keys are watched, so that no event is missed.
    if (this.#isClosed || request.timeoutMs <= 0 || request.isSatisfied()) this.#finish(entry);
    else entry.timer = this.#clock.after(request.timeoutMs, () => this.#finish(entry));
    return () => this.#cancel(entry);
  }

  /** Completes the requests watching `key` that are now satisfied. */
  checkAndComplete(key: string): void {
    const watchers = this.#byKey.get(key);
    if (watchers === undefined) return;
    for (const entry of entriesOf(watchers)) if (entry.request?.isSatisfied(key)) this.#finish(entry);
  }

  /** Completes the parked requests of one operation, as if they had timed out. */
  expire(operation: ParkedRequest['operation']): void {
    const entries = [...this.#byKey.values()].flatMap(entriesOf);
    for (const entry of entries) if (entry.request?.operation === operation) this.#finish(entry);
  }

  /** Completes all parked requests. Requests parked later complete immediately. */
  close(): void {
    this.#isClosed = true;
    for (const watchers of this.#byKey.values()) for (const entry of entriesOf(watchers)) this.#finish(entry);
  }

  /** Completes the request before removing it, so that the cleanup does not delay the response. */
  #finish(entry: Entry): void {
    const { request } = entry;
    if (request === undefined) return;
    entry.request = undefined;
    request.complete(this.#isClosed);
    this.#forget(entry, request);
  }

  #cancel(entry: Entry): void {
    const { request } = entry;
    if (request === undefined) return;
    entry.request = undefined;
    this.#forget(entry, request);
  }

  #forget(entry: Entry, { operation, keys }: ParkedRequest): void {
    entry.timer?.cancel();
    entry.timer = undefined;
    this.sizes[operation]--;
    for (const key of keys) {
      const watchers = this.#byKey.get(key);
      // When the last entry is removed, drop the whole set rather than emptying it, because V8 allocates a new hash
      // table when a set becomes empty.
      if (watchers instanceof Set && watchers.size > 1) watchers.delete(entry);
      else this.#byKey.delete(key);
    }
  }
}

/** Returns a copy, because completed requests are removed during iteration. */
function entriesOf(watchers: Entry | Set<Entry>): readonly Entry[] {
  return watchers instanceof Set ? [...watchers] : [watchers];
}
