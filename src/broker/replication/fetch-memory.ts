import { FairMemory } from '../../common/collections/fair-pool.ts';

/** The client name under which the memory used by all follower fetches is tracked. */
export const FOLLOWERS = 'followers';
/** The client name for the broker's internal reads. */
export const THIS_BROKER = 'this broker';
/**
 * The fraction of the memory limit that is always available to followers, even when consumers have used up the whole
 * limit.
 */
const FOLLOWERS_RESERVE = 1 / 8;
/** Up to this size, a batch beyond its client's share is charged to its connection. */
export const SMALL_BATCH_BYTES = 32 * 1024;
/** No further large batch is admitted beyond a share while all clients together have this many bytes of them. */
const OVERDRAFT_BYTES = 128 * 1024 ** 2;
/** How long an unsent response may keep fetches waiting. It matches the default `request.timeout.ms` of Kafka clients. */
const OVERDUE_MS = 30_000;
const CHECK_MS = 1000;

export interface FetchConnection {
  close(reason: string): void;
}

/**
 * Aborts a read whose batch was not admitted. The read can be repeated once the client has received its other responses.
 * All reads share this error, because a stack trace would cost more than the refusal.
 */
export const NO_ROOM = new Error("the next batch does not fit in the client's share of fetch memory");

/**
 * Tracks the bytes of fetch responses that were read but not yet sent, across all connections. Beyond its share, a
 * client can hold one small batch per connection and one large batch in all, so that it still makes progress (ADR 0078).
 */
export class FetchMemory {
  readonly #limitBytes: number;
  readonly #shares: FairMemory;
  #followerBytes = 0;
  /** The batches beyond a share, by the fetch or remote read that holds them. */
  readonly #overdrafts = new Map<object, { readonly debtor: string | FetchConnection; readonly largeBytes: number }>();
  /** The clients and connections that have such a batch. */
  readonly #debtors = new Set<string | FetchConnection>();
  #overdraftBytes = 0;
  /** The large responses that are waiting for their clients, by holder, oldest first. */
  readonly #unsent = new Map<object, { client: string; connection: FetchConnection; sinceMs: number }>();
  /** The clients whose fetches have waited since the last check for overdue responses. */
  readonly #waiting = new Set<string>();
  #checkedMs = Number.NEGATIVE_INFINITY;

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
   * Admits a batch for which `holder` has reserved no memory. It must then charge the batch with `take`, and later call
   * `dismiss`. Followers are exempt, because they have few connections and one that stalls must not hold up the others.
   * @returns whether the batch was admitted
   */
  admitBatch(client: string, holder: object, bytes: number, connection?: FetchConnection): boolean {
    if (client === FOLLOWERS || bytes <= this.available(client)) return true;
    const isLarge = bytes > SMALL_BATCH_BYTES;
    const debtor = isLarge ? client : connection;
    if (debtor === undefined) return true;
    if (this.#debtors.has(debtor) || this.#overdrafts.has(holder) || (isLarge && this.#isOverdrawn)) return false;
    const largeBytes = isLarge ? bytes : 0;
    this.#overdrafts.set(holder, { debtor, largeBytes });
    this.#debtors.add(debtor);
    this.#overdraftBytes += largeBytes;
    return true;
  }

  get #isOverdrawn(): boolean {
    return this.#overdraftBytes >= OVERDRAFT_BYTES;
  }

  /** Notes that `holder` keeps its memory until the client reads from `connection`. */
  awaitsClient(client: string, holder: object, connection: FetchConnection, nowMs: number): void {
    if (client !== FOLLOWERS) this.#unsent.set(holder, { client, connection, sinceMs: nowMs });
  }

  /** Notes that a fetch of `client` waits for room, and closes the connections whose overdue responses cause waits. */
  waitsForRoom(client: string, nowMs: number): void {
    this.#waiting.add(client);
    if (nowMs < this.#checkedMs + CHECK_MS) return;
    this.#checkedMs = nowMs;
    for (const [holder, unsent] of this.#unsent) {
      if (nowMs - unsent.sinceMs < OVERDUE_MS) break;
      if (this.#waiting.has(unsent.client) || (this.#isOverdrawn && this.#overdrafts.has(holder)))
        unsent.connection.close(`fetched records are unread after ${OVERDUE_MS} ms, while other fetches wait`);
    }
    this.#waiting.clear();
  }

  /** Forgets `holder`, and ends its admission if it has one. */
  dismiss(holder: object): void {
    this.#unsent.delete(holder);
    const overdraft = this.#overdrafts.get(holder);
    if (overdraft === undefined) return;
    this.#overdrafts.delete(holder);
    this.#debtors.delete(overdraft.debtor);
    this.#overdraftBytes -= overdraft.largeBytes;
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
