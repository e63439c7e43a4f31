/**
 * Applies backpressure to clients with many batches that wait for their append. Such a batch takes about 4 KB however
 * small it is, which the limits on request bytes do not cover (ADR 0151).
 */
import type { Scheduler } from '../../../common/async/scheduler.ts';
import { StableMap } from '../../../common/collections/stable-map.ts';

/** Per client, so that no client ever waits for another. The last request to start can exceed it. */
const MAX_WAITING_BATCHES = 4096;

export class ProduceBacklog {
  readonly #scheduler: Scheduler;
  readonly #waitingBatches = new StableMap<string, number>();
  /** The requests that have yet to start, in arrival order. A client has an entry from when it reaches its limit. */
  readonly #deferred = new Map<string, Set<() => void>>();
  readonly #draining = new Set<string>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Whether any client is held back. Checking this first saves identifying the client. */
  get isCongested(): boolean {
    return this.#deferred.size > 0;
  }

  /** Whether the client's next request has to wait. */
  holdsBack(client: string): boolean {
    return this.#deferred.has(client);
  }

  /**
   * Queues a request of a client that is held back. Later calls either `start`, which must not throw, or `drop` as soon
   * as the signal is aborted.
   */
  defer(client: string, signal: AbortSignal, start: () => void, drop: (reason: unknown) => void): void {
    signal.throwIfAborted();
    const deferred = this.#deferred.get(client)!;
    deferred.add(start);
    signal.addEventListener('abort', () => {
      if (deferred.delete(start)) drop(signal.reason);
    });
  }

  add(client: string): void {
    this.#waitingBatches.set(client, (this.#waitingBatches.get(client) ?? 0) + 1);
    if (this.#isFull(client) && !this.#deferred.has(client)) this.#deferred.set(client, new Set());
  }

  remove(client: string): void {
    const count = this.#waitingBatches.get(client)! - 1;
    if (count > 0) this.#waitingBatches.set(client, count);
    else this.#waitingBatches.delete(client);
    if (count === MAX_WAITING_BATCHES - 1 && !this.#draining.has(client)) void this.#drain(client);
  }

  #isFull(client: string): boolean {
    return (this.#waitingBatches.get(client) ?? 0) >= MAX_WAITING_BATCHES;
  }

  async #drain(client: string): Promise<void> {
    this.#draining.add(client);
    const deferred = this.#deferred.get(client)!;
    const slices = this.#scheduler.slices();
    // The caller is in the middle of an append.
    await slices.pause();
    for (const start of deferred) {
      if (this.#isFull(client)) break;
      deferred.delete(start);
      start();
      if (slices.isOver) await slices.pause();
    }
    if (!this.#isFull(client)) this.#deferred.delete(client);
    this.#draining.delete(client);
  }
}
