import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Delivery } from './lock.ts';

/** How long a fetched message that no receiver has claimed is kept before it is released. */
const UNCLAIMED_MS = 1000;
/**
 * How long a prefetched message waits for a receiver before it is released. The time is short, because another worker
 * could be processing the message instead.
 */
const PREFETCHED_MS = 100;

export interface ReceiveOptions {
  /** The maximum number of messages. */
  readonly max: number;
  /** How long to wait for the first message. Default: indefinitely. With 0, each leader is still polled once. */
  readonly waitMs?: number;
  /** Aborting this signal makes the call resolve immediately with no messages. */
  readonly signal?: AbortSignal | undefined;
}

export interface Receiver {
  readonly max: number;
  /** The deadline, in monotonic time. */
  readonly dueMs: number;
  /** The IDs of the brokers whose fetches for this receiver returned no messages. */
  readonly asked: Set<number>;
  /** The ID of the broker that is currently serving a fetch for this receiver, if any. */
  askingAt: number | undefined;
  /** Whether the receiver is finishing and must not trigger more fetches. */
  isEnding: boolean;
  resolve(deliveries: readonly Delivery[]): void;
  reject(reason: unknown): void;
}

/** Tracks pending `ShareConsumer.receive` calls. */
export class Receivers {
  readonly #clock: Clock;
  /** The pending receivers, oldest first. */
  readonly #waiting = new Set<Receiver>();
  readonly #unclaimed = new Set<Delivery>();
  #releaseTimer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get all(): Receiver[] {
    return [...this.#waiting];
  }

  /** The receivers without an in-flight fetch. */
  get free(): Receiver[] {
    return this.all.filter(({ askingAt }) => askingAt === undefined);
  }

  get hasUnclaimed(): boolean {
    return this.#unclaimed.size > 0;
  }

  add({ max, waitMs = Number.POSITIVE_INFINITY, signal }: ReceiveOptions): Promise<readonly Delivery[]> {
    if (signal?.aborted === true) return Promise.resolve([]);

    const ready: Delivery[] = [];
    for (const delivery of this.#unclaimed) {
      if (ready.length === max) break;
      this.#unclaimed.delete(delivery);
      if (delivery.lock.refusal === undefined) ready.push(delivery);
    }
    if (!this.hasUnclaimed) this.#releaseTimer?.cancel();
    if (ready.length > 0) return Promise.resolve(ready);

    return new Promise((resolve, reject) => {
      const abort = (): void => receiver.resolve([]);
      const ending =
        <T>(settle: (value: T) => void) =>
        (value: T): void => {
          this.#waiting.delete(receiver);
          signal?.removeEventListener('abort', abort);
          settle(value);
        };

      const receiver: Receiver = {
        max,
        dueMs: this.#clock.monotonic() + waitMs,
        asked: new Set(),
        askingAt: undefined,
        isEnding: false,
        resolve: ending(resolve),
        reject: ending(reject),
      };
      this.#waiting.add(receiver);
      signal?.addEventListener('abort', abort, { once: true });
    });
  }

  /** Hands messages to the receivers they were fetched for, or to other receivers if those are gone. */
  deliver(deliveries: readonly Delivery[], fetchedFor: readonly Receiver[], prefetches: boolean): void {
    let at = 0;
    for (const receiver of [...fetchedFor, ...this.free]) {
      if (at >= deliveries.length) return;
      if (!this.#waiting.has(receiver)) continue;
      receiver.resolve(deliveries.slice(at, at + receiver.max));
      at += receiver.max;
    }
    if (at >= deliveries.length) return;
    if (!this.hasUnclaimed) {
      this.#releaseTimer = this.#clock.after(prefetches ? PREFETCHED_MS : UNCLAIMED_MS, () => this.releaseUnclaimed());
    }
    for (const delivery of deliveries.slice(at)) this.#unclaimed.add(delivery);
  }

  releaseUnclaimed(): void {
    this.#releaseTimer?.cancel();
    for (const { lock } of this.#unclaimed) lock.releaseUnused();
    this.#unclaimed.clear();
  }
}
