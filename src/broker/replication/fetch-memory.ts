import { FairMemory } from '../../common/collections/fair-pool.ts';

/** The client under which the fetches of followers are counted. */
export const FOLLOWERS = 'followers';
/** The client of reads that the broker makes for itself. */
export const THIS_BROKER = 'this broker';
/** The part of the limit that followers can use even if consumers have used it up. */
const FOLLOWERS_RESERVE = 1 / 8;

/**
 * Counts the bytes of fetch answers that were read but not sent, over all connections. When a client has used up its share, each
 * of its fetches gets one batch, so that it makes progress. The real maximum is the limit, plus the reserve of followers, plus one
 * batch for each connection.
 */
export class FetchMemory {
  readonly #limitBytes: number;
  readonly #shares: FairMemory;
  #followerBytes = 0;

  /** @param limitBytes `samsa.fetch.max.in.flight.bytes` */
  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
    this.#shares = new FairMemory(limitBytes);
  }

  get heldBytes(): number {
    return this.#shares.heldBytes;
  }

  /** How much `client` may read now. */
  available(client: string): number {
    if (client !== FOLLOWERS) return this.#shares.available(client);
    const reserveBytes = Math.floor(this.#limitBytes * FOLLOWERS_RESERVE) - this.#followerBytes;
    return Math.max(0, this.#limitBytes - this.heldBytes, reserveBytes);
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
