/**
 * An in-memory bucket for simulations. Its operations take simulated time, and fail at random according to the
 * configured faults and the seed.
 */

import type { Clock } from '../../src/common/platform/clock.ts';
import type { Random } from '../../src/common/platform/random.ts';
import { missingObject, piecesOf, type Store, StoreError } from '../../src/common/storage/store.ts';

export interface StoreFaults {
  /** The one-way latency, applied to both the request and the response. */
  latencyMs: number;
  bytesPerSecond: number;
  capacityBytes: number;
  /** If true, every operation fails after `TIMEOUT_MS`. */
  unreachable: boolean;
  /** The probability that the connection is lost before an operation takes effect. */
  lostBefore: number;
  /** The probability that an operation takes effect but is still reported as failed. */
  lostAfter: number;
}

const HEALTHY: StoreFaults = {
  latencyMs: 5,
  bytesPerSecond: Number.POSITIVE_INFINITY,
  capacityBytes: Number.POSITIVE_INFINITY,
  unreachable: false,
  lostBefore: 0,
  lostAfter: 0,
};
const TIMEOUT_MS = 10_000;
const NAME = 'simulated://bucket';

export class SimulatedStore {
  readonly objects = new Map<string, Buffer>();
  faults: StoreFaults = { ...HEALTHY };
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  heal(): void {
    this.faults = { ...HEALTHY };
  }

  /**
   * Returns a connection to the store for one machine. The connection's operations are timed by that machine's clock,
   * so they stop when the clock stops.
   */
  connect(clock: Clock): Store {
    const { objects } = this;
    const call = <T>(signal: AbortSignal | undefined, effect: () => T, sentBytes = 0) =>
      this.#call(clock, signal, effect, sentBytes);
    const store: Store = {
      name: NAME,
      put: async (key, source, options) => {
        const pieces: Buffer[] = [];
        for await (const piece of piecesOf(source, options)) pieces.push(piece);
        await call(options?.signal, () => this.#keep(key, Buffer.concat(pieces)), source.sizeBytes);
      },
      read: (key, range, signal) =>
        call(signal, () => {
          const bytes = objects.get(key);
          if (bytes === undefined) throw missingObject(store, key);
          const part = range ? bytes.subarray(range.position, range.position + range.length) : bytes;
          return range?.memory?.subarray(0, part.copy(range.memory)) ?? Buffer.from(part);
        }),
      delete: (key, signal) => call(signal, () => void objects.delete(key)),
      async *list(prefix, signal) {
        const found = await call(signal, () => [...objects].filter(([key]) => key.startsWith(prefix)));
        for (const [key, { length }] of found) yield { key, sizeBytes: length };
      },
      close() {},
    };
    return store;
  }

  #keep(key: string, bytes: Buffer): void {
    let totalBytes = bytes.length;
    for (const { length } of this.objects.values()) totalBytes += length;
    if (totalBytes > this.faults.capacityBytes) throw new StoreError('full', `${NAME} is full`);
    this.objects.set(key, bytes);
  }

  async #call<T>(clock: Clock, signal: AbortSignal | undefined, effect: () => T, sentBytes: number): Promise<T> {
    const travel = async (bytes: number, lost: 'lostBefore' | 'lostAfter'): Promise<void> => {
      const { latencyMs, bytesPerSecond, unreachable } = this.faults;
      await wait(clock, unreachable ? TIMEOUT_MS : latencyMs + (bytes / bytesPerSecond) * 1000, signal);
      if (unreachable) throw new StoreError('unreachable', `${NAME} is not responding`);
      if (this.#random.float() < this.faults[lost]) {
        throw new StoreError('unreachable', `the connection to ${NAME} was lost`);
      }
    };
    await travel(sentBytes, 'lostBefore');
    const result = effect();
    await travel(Buffer.isBuffer(result) ? result.length : 0, 'lostAfter');
    return result;
  }
}

function wait(clock: Clock, delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.after(delayMs, () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    signal?.addEventListener('abort', abort, { once: true });
  });
}
