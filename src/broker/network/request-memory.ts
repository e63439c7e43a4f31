import { FairMemory } from '../../common/collections/fair-pool.ts';
import type { Clock } from '../../common/platform/clock.ts';

/** A connection that is not read because the memory is used up. */
export interface MemoryWaiter {
  /** See `poolClient`. */
  readonly client: string;
  /** The missing bytes of its incomplete request; 0 if there is none. */
  readonly missingBytes: number;
  /** The connection may be read again. With an overdraft, only until its incomplete request is complete. */
  memoryGranted(overdraftBytes: number): void;
}

/** The maximum size of a read. Only large frames reach it, which are read into their own memory. */
export const READ_BYTES = 512 * 1024;

/** Requests up to this size have memory of their own beyond the limit. Kafka's producers send at most 1 MiB by default. */
const ORDINARY_REQUEST_BYTES = 2 * 1024 * 1024;
const ORDINARY_OVERDRAFT_BYTES = 16 * 1024 * 1024;

export interface RequestMemoryOptions {
  readonly limitBytes: number;
  /** The size of the largest request, so that each can be completed. */
  readonly overdraftLimitBytes: number;
  readonly clock: Clock;
}

/**
 * Counts the bytes of complete and incomplete requests that were not answered, over all connections
 * (`queued.max.request.bytes`). When a client has used up its share (`FairMemory`), its connections wait in line.
 *
 * Incomplete requests could fill the memory and block each other for ever. So some of them may be completed beyond the
 * limit, as long as their missing bytes together do not exceed the largest request. Ordinary requests have
 * `ORDINARY_OVERDRAFT_BYTES` more, so that they do not wait for a few large ones that arrive slowly. The real maximum is
 * therefore the limit, plus one largest request, plus these bytes, plus one read of each connection.
 */
export class RequestMemory {
  readonly #clock: Clock;
  readonly #pool: FairMemory;
  readonly #overdraftLimitBytes: number;
  #overdraftBytes = 0;
  #isGrantScheduled = false;
  readonly #waiting = new Set<MemoryWaiter>();

  constructor({ limitBytes, overdraftLimitBytes, clock }: RequestMemoryOptions) {
    this.#clock = clock;
    this.#pool = new FairMemory(limitBytes);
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

  /** Releases memory, and the overdraft that was granted for it. */
  release(client: string, bytes: number, overdraftBytes: number): void {
    this.#pool.release(client, bytes);
    this.#overdraftBytes -= overdraftBytes;
    if (this.#waiting.size > 0) this.#grant();
  }

  /** Adds `waiter` to the line, until `memoryGranted` or `forget`. */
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
        // The read that completes the request may also contain the beginning of the next one.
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

  /** Connections that were allowed to read may receive nothing. So the others must be checked again. */
  #grantLater(): void {
    if (this.#isGrantScheduled) return;
    this.#isGrantScheduled = true;
    this.#clock.nextTurn(() => {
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
