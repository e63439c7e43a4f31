import { textKey } from './safe-keys.ts';

/**
 * A client may hold up to this multiple of the remaining free capacity. The first client can therefore get 80% of a
 * pool, the second 80% of the rest, and so on. Clients that keep releasing and acquiring converge on equal shares.
 */
const SHARE_OF_FREE = 4;

/** The key for tracking a client's pool usage: its principal, or its address if it is anonymous. */
export function poolClient(principal: string | undefined, address: string): string {
  return principal === undefined || principal === 'User:ANONYMOUS' ? address : textKey(principal);
}

/**
 * A pool of items or bytes shared between clients. A single client can use most of the capacity, but cannot exhaust it
 * (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", 1998).
 *
 * As an exception, a client that holds nothing may acquire all free capacity, so that no request is too large for its
 * share.
 */
export class FairPool {
  /** May be changed; existing allocations are unaffected. */
  capacity: number;
  #used = 0;
  /** Only clients that hold something have an entry. */
  readonly #held = new Map<string, number>();

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  get used(): number {
    return this.#used;
  }

  heldBy(client: string): number {
    return this.#held.get(client) ?? 0;
  }

  /** The largest amount that `client` may acquire now. */
  available(client: string): number {
    return Math.max(0, Math.floor(this.capacity - this.#used - this.heldBy(client) / SHARE_OF_FREE));
  }

  /** Acquires `amount` if it is within the client's share. */
  tryTake(client: string, amount = 1): boolean {
    if (amount > this.available(client)) return false;
    this.take(client, amount);
    return true;
  }

  /** Acquires `amount` even beyond the share and the capacity, for allocations that cannot be rejected. */
  take(client: string, amount = 1): void {
    const held = this.heldBy(client) + amount;
    this.#used += amount;
    if (held > 0) this.#held.set(client, held);
    else this.#held.delete(client);
  }

  release(client: string, amount = 1): void {
    this.take(client, -amount);
  }
}

/**
 * A `FairPool` for bytes that are counted after they arrive and so cannot be rejected. Usage beyond a client's share
 * does not reduce other clients' shares, so the caller must limit it separately.
 */
export class FairMemory {
  readonly #pool: FairPool;
  /** The bytes by which each client exceeds its share. Usually empty. */
  readonly #excess = new Map<string, number>();
  #heldBytes = 0;

  constructor(limitBytes: number) {
    this.#pool = new FairPool(limitBytes);
  }

  /** Includes bytes beyond a client's share. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The bytes left before `client` reaches its share. */
  available(client: string): number {
    const excessBytes = this.#excess.get(client);
    if (excessBytes !== undefined) {
      const movedBytes = Math.min(excessBytes, this.#headroom(client));
      this.#pool.take(client, movedBytes);
      this.#addExcess(client, -movedBytes);
    }
    return this.#headroom(client);
  }

  take(client: string, bytes: number): void {
    if (bytes === 0) return;
    this.#heldBytes += bytes;
    const sharedBytes = Math.min(bytes, this.available(client));
    this.#pool.take(client, sharedBytes);
    if (sharedBytes < bytes) this.#addExcess(client, bytes - sharedBytes);
  }

  release(client: string, bytes: number): void {
    if (bytes === 0) return;
    this.#heldBytes -= bytes;
    const excessBytes = Math.min(bytes, this.#excess.get(client) ?? 0);
    if (excessBytes > 0) this.#addExcess(client, -excessBytes);
    this.#pool.release(client, bytes - excessBytes);
  }

  /** Unlike `FairPool.available`, even the first allocation leaves capacity for other clients. */
  #headroom(client: string): number {
    return Math.floor((this.#pool.available(client) * SHARE_OF_FREE) / (SHARE_OF_FREE + 1));
  }

  #addExcess(client: string, bytes: number): void {
    const excessBytes = (this.#excess.get(client) ?? 0) + bytes;
    if (excessBytes > 0) this.#excess.set(client, excessBytes);
    else this.#excess.delete(client);
  }
}
