/** Retries on the injected clock (ADR 0082). */
import type { Clock } from '../platform/clock.ts';
import { sleep } from './sleep.ts';

/** Exponential backoff: `firstMs` before the first retry, then twice as long each time, up to `maxMs`. */
export function exponentialBackoff(firstMs: number, maxMs: number, retries: number): number {
  return Math.min(firstMs * 2 ** retries, maxMs);
}

/**
 * Calls `work` until it succeeds.
 * @param delayMs the delay before the next attempt, given the number of retries so far. To give up, it throws.
 * @param signal ends a delay and prevents further attempts
 */
export async function retry<T>(
  clock: Clock,
  work: () => Promise<T>,
  delayMs: (failure: unknown, retries: number) => number,
  signal?: AbortSignal,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    signal?.throwIfAborted();
    try {
      return await work();
    } catch (failure) {
      await sleep(clock, delayMs(failure, retries), signal);
    }
  }
}
