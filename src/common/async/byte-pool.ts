import { FairPool, SHARE_OF_FREE } from '../collections/fair-pool.ts';
import { getOrInsert } from '../collections/get-or-insert.ts';
import { Heap } from '../collections/heap.ts';
import { WaitQueue } from './wait-queue.ts';

/** Memory that a client holds in a `BytePool`. */
export interface Lease {
  /** Replaces an estimate with the actual size. It never waits, and has no effect after `release`. */
  resize(bytes: number): void;
  /** Calling this more than once is harmless. */
  release(): void;
}

/** A waiting client, which is below its share once more than `neededBytes` of the pool are free. */
interface Candidate {
  readonly client: string;
  readonly neededBytes: number;
}

/**
 * Memory that clients share (ADR 0078). Sizes are often known only after the memory has been allocated, so the pool
 * never refuses anything. Instead, a client that has used up its share waits for its next lease, and so exceeds its
 * share by one lease at most. That excess does not reduce other clients' shares.
 *
 * There is one rule for progress: a client that holds nothing always gets a lease.
 */
export class BytePool {
  readonly #pool: FairPool;
  /** The number of bytes by which each client exceeds its share. This map is usually empty. */
  readonly #excess = new Map<string, number>();
  /** Only clients that are waiting for a lease. */
  readonly #waiting = new Map<string, WaitQueue>();
  /**
   * The waiting clients, ordered so that a release need not check all of them. A client gets a new entry whenever its
   * usage changes, and outdated entries are skipped.
   */
  readonly #candidates = new Heap<Candidate>((one, other) => one.neededBytes < other.neededBytes);
  #heldBytes = 0;

  constructor(limitBytes: number) {
    this.#pool = new FairPool(limitBytes);
  }

  /** The total number of bytes held, including those by which clients exceed their shares. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  heldBy(client: string): number {
    return this.#pool.heldBy(client) + (this.#excess.get(client) ?? 0);
  }

  /** Returns how many more bytes `client` can hold before it has used up its share. */
  available(client: string): number {
    const excessBytes = this.#excess.get(client);
    if (excessBytes !== undefined) {
      const movedBytes = Math.min(excessBytes, this.#headroom(client));
      this.#pool.take(client, movedBytes);
      this.#addExcess(client, -movedBytes);
      if (movedBytes > 0) this.#rank(client);
    }
    return this.#headroom(client);
  }

  /** Whether `acquire` would succeed without waiting. */
  hasRoom(client: string): boolean {
    return !this.#waiting.has(client) && this.#isBelowShare(client);
  }

  /** Leases `bytes` once the client is below its share. Rejects with the signal's reason if that is aborted first. */
  async acquire(client: string, bytes: number, signal?: AbortSignal): Promise<Lease> {
    const queue = getOrInsert(this.#waiting, client, () => new WaitQueue());
    let lease: Lease | undefined;
    const tryAcquire = (): boolean => {
      if (this.#isBelowShare(client)) lease = this.lease(client, bytes);
      return lease !== undefined;
    };
    try {
      const waiting = queue.enter(tryAcquire, signal);
      if (waiting !== undefined) {
        this.#rank(client);
        await waiting;
      }
      return lease!;
    } finally {
      if (this.#waiting.get(client)?.isEmpty) this.#waiting.delete(client);
    }
  }

  /** Leases `bytes` immediately. Check `hasRoom` first. */
  lease(client: string, bytes: number): Lease {
    let heldBytes: number | undefined = bytes;
    this.take(client, bytes);
    const resize = (size: number): void => {
      if (heldBytes === undefined) return;
      const change = size - heldBytes;
      heldBytes = size;
      if (change > 0) this.take(client, change);
      else this.release(client, -change);
    };
    const release = (): void => {
      resize(0);
      heldBytes = undefined;
    };
    return { resize, release };
  }

  /** Like `lease`, for callers that keep their own count and later call `release`. */
  take(client: string, bytes: number): void {
    if (bytes === 0) return;
    this.#heldBytes += bytes;
    const sharedBytes = Math.min(bytes, this.available(client));
    this.#pool.take(client, sharedBytes);
    if (sharedBytes < bytes) this.#addExcess(client, bytes - sharedBytes);
    this.#rank(client);
  }

  release(client: string, bytes: number): void {
    if (bytes === 0) return;
    this.#heldBytes -= bytes;
    const excessBytes = Math.min(bytes, this.#excess.get(client) ?? 0);
    if (excessBytes > 0) this.#addExcess(client, -excessBytes);
    this.#pool.release(client, bytes - excessBytes);
    this.#rank(client);
    this.#wake();
  }

  /** Resumes waiting clients, starting with the one that needs the least free memory, until one has to keep waiting. */
  #wake(): void {
    for (let next = this.#candidates.first; next !== undefined; next = this.#candidates.first) {
      const { client, neededBytes } = next;
      const queue = this.#waiting.get(client);
      if (queue === undefined || queue.isEmpty || neededBytes !== this.#neededBytes(client)) {
        this.#candidates.removeFirst();
        continue;
      }
      if (!this.#isBelowShare(client)) return;
      queue.wake();
    }
  }

  /** Updates a waiting client's place in `#candidates`. */
  #rank(client: string): void {
    if (this.#waiting.size === 0 || this.#waiting.get(client)?.isEmpty !== false) return;
    const add = (each: string): void => this.#candidates.add({ client: each, neededBytes: this.#neededBytes(each) });
    add(client);

    // Start afresh once most entries are outdated.
    if (this.#candidates.size <= 2 * this.#waiting.size) return;
    this.#candidates.filter(() => false);
    for (const each of this.#waiting.keys()) add(each);
  }

  /** The free memory at which the client's `#headroom` equals its excess. */
  #neededBytes(client: string): number {
    const excessBytes = this.#excess.get(client) ?? 0;
    return (this.#pool.heldBy(client) + excessBytes * (SHARE_OF_FREE + 1)) / SHARE_OF_FREE;
  }

  #isBelowShare(client: string): boolean {
    return this.heldBy(client) === 0 || this.available(client) > 0;
  }

  /**
   * Returns how many more bytes the client may hold. Unlike `FairPool.available`, this leaves capacity for other
   * clients even on a client's first allocation.
   */
  #headroom(client: string): number {
    return Math.floor((this.#pool.available(client) * SHARE_OF_FREE) / (SHARE_OF_FREE + 1));
  }

  #addExcess(client: string, bytes: number): void {
    const excessBytes = (this.#excess.get(client) ?? 0) + bytes;
    if (excessBytes > 0) this.#excess.set(client, excessBytes);
    else this.#excess.delete(client);
  }
}
