import { FairMemory } from '../../common/collections/fair-pool.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';

/** The client name under which the memory used by all follower fetches is tracked. */
export const FOLLOWERS = 'followers';
/** The client name for the broker's internal reads. */
export const THIS_BROKER = 'this broker';
/**
 * The fraction of the memory limit that is always available to followers, even when consumers have used up the whole
 * limit.
 */
const FOLLOWERS_RESERVE = 1 / 8;
/** A fetch can always return a first batch of this size. The tail cache holds none that is larger. */
const ASSURED_BATCH_BYTES = 2 * 1024 ** 2;
/** Less for forwarded fetches, because their broker leaves responses unread until it has room for them (ADR 0152). */
const ASSURED_FORWARDED_BYTES = 32 * 1024;

/** Thrown by `FetchMemory.admitBatch`. The read can be repeated once the client has received its other responses. */
export class NoRoomForBatch extends Error {}

/**
 * Tracks the bytes of fetch responses that were read but not yet sent, across all connections. Once a client has
 * exhausted its share, each of its fetches returns only one batch, so that it still makes progress. Total usage can
 * therefore exceed the limit by what followers hold, `ASSURED_BATCH_BYTES` per connection, and one larger batch per
 * client.
 */
export class FetchMemory {
  readonly #limitBytes: number;
  readonly #shares: FairMemory;
  #followerBytes = 0;
  /** The fetches and remote reads that hold a batch above the assured size, by client. */
  readonly #batchHolders = new Map<string, Set<object>>();

  /** @param limitBytes `samsa.fetch.max.in.flight.bytes` */
  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
    this.#shares = new FairMemory(limitBytes);
  }

  get heldBytes(): number {
    return this.#shares.heldBytes;
  }

  /** Returns the number of bytes that `client` may read now without exceeding its share of the memory. */
  available(client: string): number {
    if (client !== FOLLOWERS) return this.#shares.available(client);
    const reserveBytes = Math.floor(this.#limitBytes * FOLLOWERS_RESERVE) - this.#followerBytes;
    return Math.max(0, this.#limitBytes - this.heldBytes, reserveBytes);
  }

  /**
   * Allows `holder` to exceed its read limit for one batch, which it must then charge with `take`. A large batch has to
   * fit in the client's share, unless it is the client's only one, so no client depends on another for progress.
   * Followers are exempt, because they have few connections and one that stalls must not hold up the others.
   * @throws NoRoomForBatch
   */
  admitBatch(client: string, holder: object, bytes: number, isForwarded = false): void {
    if (bytes <= (isForwarded ? ASSURED_FORWARDED_BYTES : ASSURED_BATCH_BYTES) || client === FOLLOWERS) return;
    const holders = getOrInsert(this.#batchHolders, client, () => new Set<object>());
    const hasOthers = holders.size > (holders.has(holder) ? 1 : 0);
    if (hasOthers && bytes > this.available(client)) {
      throw new NoRoomForBatch(`a batch of ${bytes} bytes does not fit in the client's share of fetch memory`);
    }
    holders.add(holder);
  }

  /** Ends the admission of `holder`, if it has one. */
  dismiss(client: string, holder: object): void {
    if (this.#batchHolders.size === 0) return;
    const holders = this.#batchHolders.get(client);
    if (holders?.delete(holder) === true && holders.size === 0) this.#batchHolders.delete(client);
  }

  take(client: string, bytes: number): void {
    this.#shares.take(client, bytes);
    if (client === FOLLOWERS) this.#followerBytes += bytes;
  }

  release(client: string, bytes: number): void {
    this.#shares.release(client, bytes);
    if (client === FOLLOWERS) this.#followerBytes -= bytes;
  }
}
