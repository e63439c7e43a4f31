/**
 * Limits the memory of responses that have been encoded but not sent, which can be far larger than their requests. Their
 * size is known only afterwards, so a client can exceed its share by one response. `FetchMemory` counts their records.
 */
import { Lines } from '../../common/async/lines.ts';
import { nextTurn } from '../../common/async/sleep.ts';
import { FairMemory } from '../../common/collections/fair-pool.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { Connection } from '../../common/net/connection.ts';
import type { Clock } from '../../common/platform/clock.ts';

/** Smaller responses never wait, and are limited only per connection (`NetLimits.writeHighWaterBytes`). */
export const MIN_CHARGED_BYTES = 32 * 1024;
const ALL_BYTES = 64 * 1024 * 1024;
/** What a client can always hold, whatever other clients hold. */
const ASSURED_BYTES = 4 * 1024 * 1024;
/**
 * How long an unsent response may keep its client's other responses waiting. It matches the default
 * `request.timeout.ms` of Kafka clients.
 */
const OVERDUE_MS = 30_000;
/** How often a waiting client is checked for overdue responses, and for memory that other clients have released. */
const CHECK_MS = 1000;

interface Account {
  readonly unsent: Set<{ readonly connection: Pick<Connection, 'close'>; readonly sinceMs: number }>;
  /** Set while a response waits for room. */
  wake?: (() => void) | undefined;
}

export class ResponseMemory {
  readonly #clock: Clock;
  readonly #shares = new FairMemory(ALL_BYTES);
  /** Only clients that have unsent responses. */
  readonly #accounts = new Map<string, Account>();
  readonly #encodings = new Lines();
  readonly #admissions = new Lines();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  hasRoom(client: string): boolean {
    return this.#shares.heldBy(client) < ASSURED_BYTES || this.#shares.available(client) > 0;
  }

  /** Whether a large response of this client would have to wait. */
  isBusy(client: string): boolean {
    return this.#encodings.isBusy(client) || !this.hasRoom(client);
  }

  /** Charges an encoded response. Returns the function that releases it. */
  take(client: string, bytes: number, connection: Pick<Connection, 'close'>): () => void {
    const account = getOrInsert(this.#accounts, client, (): Account => ({ unsent: new Set() }));
    const response = { connection, sinceMs: this.#clock.monotonic() };
    account.unsent.add(response);
    this.#shares.take(client, bytes);
    return () => {
      account.unsent.delete(response);
      this.#shares.release(client, bytes);
      if (account.unsent.size === 0) this.#accounts.delete(client);
      account.wake?.();
    };
  }

  /**
   * Runs a client's encodings one at a time, each once there is room. `encode` must not wait for anything else. Rejects as
   * soon as the signal is aborted, unless the encoding has begun.
   */
  encode<T>(client: string, signal: AbortSignal, encode: () => Promise<T>): Promise<T> {
    return this.#encodings.run(client, signal, async () => {
      while (!this.hasRoom(client)) {
        await this.#waitForRelease(this.#accounts.get(client)!, signal);
        signal.throwIfAborted();
      }
      return encode();
    });
  }

  /**
   * Resolves when a request of a busy client may build its response. Requests are admitted in separate event loop turns,
   * so that each waits for the response of the previous one to be encoded.
   */
  admit(client: string, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const admit = async (): Promise<void> => {
        await this.encode(client, signal, async () => {});
        resolve();
        await nextTurn(this.#clock);
      };
      this.#admissions.run(client, signal, admit).catch(reject);
    });
  }

  #waitForRelease(account: Account, signal: AbortSignal): Promise<void> {
    const nowMs = this.#clock.monotonic();
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', wake);
        account.wake = undefined;
        resolve();
      };
      const timer = this.#clock.after(CHECK_MS, wake);
      account.wake = wake;
      signal.addEventListener('abort', wake);
      for (const { connection, sinceMs } of account.unsent) {
        if (nowMs - sinceMs < OVERDUE_MS) break;
        connection.close(`a response is unread after ${OVERDUE_MS} ms, while the client's other responses wait`);
      }
    });
  }
}
