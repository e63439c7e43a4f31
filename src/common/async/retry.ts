/** Retry helpers that use the injected clock (ADR 0082). */
import type { Clock } from '../platform/clock.ts';
import { sleep } from './sleep.ts';

/** Exponential backoff: `firstMs` before the first retry, then twice as long each time, up to `maxMs`. */
export function exponentialBackoff(firstMs: number, maxMs: number, retries: number): number {
  return Math.min(firstMs * 2 ** retries, maxMs);
}

/**
 * Calls `work` until it succeeds.
 * @param delayMs returns the delay before the next attempt, or throws to stop retrying
 * @param signal cancels the current delay and any further attempts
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
