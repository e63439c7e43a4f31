import { textKey } from './safe-keys.ts';

/**
 * A client may hold this multiple of what stays free. A lone client gets 80 % of a pool, the next one 80 % of the rest, and so
 * on. Clients that keep releasing and taking converge on equal shares.
 */
const SHARE_OF_FREE = 4;

/** The key under which a client's use of a pool is counted: its principal, or its address if it is anonymous. */
export function poolClient(principal: string | undefined, address: string): string {
  return principal === undefined || principal === 'User:ANONYMOUS' ? address : textKey(principal);
}

/**
 * Accounts for a capacity, in items or bytes, that clients share. No client can take all of it, and a lone client can still use
 * most of it (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", 1998).
 *
 * A client that holds nothing may take whatever is free, so that no request is too large for its share.
 */
export class FairPool {
  /** May be changed. What clients hold already stays. */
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

  /** The largest amount that `client` may take now. */
  available(client: string): number {
    return Math.max(0, Math.floor(this.capacity - this.#used - this.heldBy(client) / SHARE_OF_FREE));
  }

  /** Takes `amount` if it is within the client's share. */
  tryTake(client: string, amount = 1): boolean {
    if (amount > this.available(client)) return false;
    this.take(client, amount);
    return true;
  }

  /** Takes `amount` even beyond the share and the capacity, for what cannot be refused. */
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
 * A `FairPool` of bytes that are counted after they have arrived, and so cannot be refused. What a client holds beyond its share
 * does not reduce the share of others, so the caller must limit that in another way.
 */
export class FairMemory {
  readonly #pool: FairPool;
  /** Bytes beyond the share, by client. Usually empty. */
  readonly #excess = new Map<string, number>();
  #heldBytes = 0;

  constructor(limitBytes: number) {
    this.#pool = new FairPool(limitBytes);
  }

  /** Including those beyond a share. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The bytes with which `client` reaches its share. */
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

  /** Unlike `FairPool.available`, even the first take leaves room for others. */
  #headroom(client: string): number {
    return Math.floor((this.#pool.available(client) * SHARE_OF_FREE) / (SHARE_OF_FREE + 1));
  }

  #addExcess(client: string, bytes: number): void {
    const excessBytes = (this.#excess.get(client) ?? 0) + bytes;
    if (excessBytes > 0) this.#excess.set(client, excessBytes);
    else this.#excess.delete(client);
  }
}
