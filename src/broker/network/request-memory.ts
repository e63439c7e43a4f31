import { BytePool } from '../../common/async/byte-pool.ts';
import type { Clock } from '../../common/platform/clock.ts';

/** A connection that is not being read because request memory is exhausted. */
export interface MemoryWaiter {
  /** Identifies the client that the memory is charged to (see `poolClient`). */
  readonly client: string;
  /**
   * The number of bytes still needed to complete the connection's partially received request, or 0 if there is no such
   * request.
   */
  readonly missingBytes: number;
  /**
   * Tells the connection to resume reading. A positive `overdraftBytes` is memory granted beyond the limit, which the
   * connection may use only to finish receiving its partial request.
   */
  memoryGranted(overdraftBytes: number): void;
}

/**
 * The maximum number of bytes read from a socket at once. Reads are this big only for large frames, which are read into
 * their own buffers.
 */
export const READ_BYTES = 512 * 1024;

/** Requests up to this size may use an extra memory reserve. Kafka producers send at most 1 MiB by default. */
const ORDINARY_REQUEST_BYTES = 2 * 1024 * 1024;
const ORDINARY_OVERDRAFT_BYTES = 16 * 1024 * 1024;

export interface RequestMemoryOptions {
  readonly limitBytes: number;
  /**
   * The maximum number of bytes that may be read beyond the memory limit. It equals the maximum request size, so that
   * any single request can be received in full.
   */
  readonly overdraftLimitBytes: number;
  readonly clock: Clock;
}

/**
 * Tracks the bytes of fully and partially received requests that have not completed, across all connections
 * (`queued.max.request.bytes`). When a client has exhausted its share (`BytePool`), its connections wait for memory.
 *
 * Partial requests could fill the memory and cause a deadlock. Some may therefore be read beyond the limit (an
 * overdraft), as long as their missing bytes total no more than the maximum request size. Requests of ordinary size get
 * an extra `ORDINARY_OVERDRAFT_BYTES`, so that a few large, slow requests do not block them. The effective maximum is
 * the limit, plus both overdrafts, plus one read per connection.
 */
export class RequestMemory {
  readonly #clock: Clock;
  readonly #pool: BytePool;
  readonly #overdraftLimitBytes: number;
  #overdraftBytes = 0;
  #isGrantScheduled = false;
  readonly #waiting = new Set<MemoryWaiter>();

  constructor({ limitBytes, overdraftLimitBytes, clock }: RequestMemoryOptions) {
    this.#clock = clock;
    this.#pool = new BytePool(limitBytes);
    this.#overdraftLimitBytes = overdraftLimitBytes;
  }

  get heldBytes(): number {
    return this.#pool.heldBytes;
  }

  isFull(client: string): boolean {
    return this.#pool.available(client) === 0;
  }

  take(client: string, bytes: number): void {
    this.#pool.take(client, bytes);
  }

  /**
   * Releases a request's memory, together with any overdraft (memory beyond the limit) that was granted to the request.
   */
  release(client: string, bytes: number, overdraftBytes: number): void {
    this.#pool.release(client, bytes);
    this.#overdraftBytes -= overdraftBytes;
    if (this.#waiting.size === 0 || this.#isGrantScheduled) return;

    // Granting checks every waiting connection, so all further releases in this event loop iteration share one check.
    this.#grant();
    if (this.#waiting.size > 0) this.#grantLater();
  }

  /** Queues `waiter` until `memoryGranted` or `forget` is called. */
  wait(waiter: MemoryWaiter): void {
    this.#waiting.add(waiter);
    this.#grant();
  }

  forget(waiter: MemoryWaiter): void {
    this.#waiting.delete(waiter);
  }

  #grant(): void {
    let expectedBytes = 0;
    let isDeferred = false;
    for (const waiter of this.#waiting) {
      const availableBytes = this.#pool.available(waiter.client);
      if (expectedBytes < availableBytes) {
        expectedBytes += READ_BYTES;
        this.#waiting.delete(waiter);
        waiter.memoryGranted(0);
      } else if (this.#allowsOverdraft(waiter.missingBytes)) {
        // Grant enough for one extra read, because the read that completes this request may also contain the start of
        // the next one.
        const overdraftBytes = waiter.missingBytes + READ_BYTES;
        this.#overdraftBytes += overdraftBytes;
        this.#waiting.delete(waiter);
        waiter.memoryGranted(overdraftBytes);
      } else {
        isDeferred ||= availableBytes > 0;
      }
    }
    if (isDeferred) this.#grantLater();
  }

  /** Rechecks the waiters later, because a resumed connection may not use the memory it was granted. */
  #grantLater(): void {
    if (this.#isGrantScheduled) return;
    this.#isGrantScheduled = true;
    this.#clock.nextIteration(() => {
      this.#isGrantScheduled = false;
      this.#grant();
    });
  }

  #allowsOverdraft(missingBytes: number): boolean {
    if (missingBytes === 0) return false;
    const reserveBytes = missingBytes <= ORDINARY_REQUEST_BYTES ? ORDINARY_OVERDRAFT_BYTES : 0;
    return (
      this.#overdraftBytes === 0 || this.#overdraftBytes + missingBytes <= this.#overdraftLimitBytes + reserveBytes
    );
  }
}
