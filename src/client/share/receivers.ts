/** The calls of `ShareConsumer.receive` that wait for messages. */
import type { Clock } from '../../common/platform/clock.ts';
import type { Delivery } from './lock.ts';

/**
 * A message whose receiver has gone waits this long for another one. Then it is released, which counts as a delivery.
 */
const UNCLAIMED_MS = 1000;

export interface ReceiveOptions {
  /** The most messages. */
  readonly max: number;
  /** How long to wait for a first message. Default: until one comes. With 0, each leader is still asked once. */
  readonly waitMs?: number;
  /** Ends the call at once, without messages. */
  readonly signal?: AbortSignal | undefined;
}

export interface Receiver {
  readonly max: number;
  /** In monotonic time. */
  readonly dueMs: number;
  /** The brokers that had nothing for it. */
  readonly asked: Set<number>;
  /** The broker that is being asked for it. */
  askingAt: number | undefined;
  /** Whether no further broker is to be asked. */
  isEnding: boolean;
  resolve(deliveries: readonly Delivery[]): void;
  reject(reason: unknown): void;
}

export class Receivers {
  readonly #clock: Clock;
  /** The oldest first. */
  readonly #waiting = new Set<Receiver>();
  readonly #unclaimed = new Set<Delivery>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get all(): Receiver[] {
    return [...this.#waiting];
  }

  /** Those for which no broker is being asked. */
  get free(): Receiver[] {
    return this.all.filter(({ askingAt }) => askingAt === undefined);
  }

  add({ max, waitMs = Number.POSITIVE_INFINITY, signal }: ReceiveOptions): Promise<readonly Delivery[]> {
    if (signal?.aborted === true) return Promise.resolve([]);
    const ready = [...this.#unclaimed].slice(0, max);
    for (const delivery of ready) this.#unclaimed.delete(delivery);
    if (ready.length > 0) return Promise.resolve(ready);
    return new Promise((resolve, reject) => {
      const abort = (): void => receiver.resolve([]);
      const ending =
        <T>(tell: (value: T) => void) =>
        (value: T): void => {
          this.#waiting.delete(receiver);
          signal?.removeEventListener('abort', abort);
          tell(value);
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

  /** Gives messages to the receivers for which they were fetched. If those have gone, others get them. */
  deliver(deliveries: readonly Delivery[], fetchedFor: readonly Receiver[]): void {
    let at = 0;
    for (const receiver of [...fetchedFor, ...this.free]) {
      if (at >= deliveries.length) return;
      if (!this.#waiting.has(receiver)) continue;
      receiver.resolve(deliveries.slice(at, at + receiver.max));
      at += receiver.max;
    }
    for (const delivery of deliveries.slice(at)) this.#keep(delivery);
  }

  #keep(delivery: Delivery): void {
    this.#unclaimed.add(delivery);
    const timer = this.#clock.after(UNCLAIMED_MS, () => {
      // If the release fails, the lock expires.
      if (this.#unclaimed.delete(delivery)) delivery.lock.settle('release').catch(() => {});
    });
    delivery.lock.onEnd(() => {
      this.#unclaimed.delete(delivery);
      timer.cancel();
    });
  }
}
