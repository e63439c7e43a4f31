import { sleep } from '../../src/common/async/sleep.ts';
import { ApiError } from './request.ts';

/** The Java producer's default `delivery.timeout.ms`, which outlasts a leader election. */
const RETRY_TIMEOUT_MS = 120_000;
const FIRST_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 1000;

export const browserClock = {
  after(delayMs: number, callback: () => void) {
    const handle = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(handle) };
  },
};

export interface RetryOptions {
  readonly signal: AbortSignal;
  readonly onRetry?: ((failure: ApiError) => void) | undefined;
}

/**
 * Repeats `attempt` after transient failures, for up to two minutes. Rejects with the last failure, or with the abort
 * reason. The signal does not interrupt an attempt.
 */
export async function retrying<Result>(attempt: () => Promise<Result>, options: RetryOptions): Promise<Result> {
  const deadlineMs = performance.now() + RETRY_TIMEOUT_MS;
  for (let backoffMs = FIRST_BACKOFF_MS; ; backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)) {
    options.signal.throwIfAborted();
    try {
      return await attempt();
    } catch (failure) {
      if (!isTransient(failure) || performance.now() >= deadlineMs) throw failure;
      options.onRetry?.(failure);
    }
    await sleep(browserClock, backoffMs, options.signal);
  }
}

function isTransient(failure: unknown): failure is ApiError {
  if (!(failure instanceof ApiError) || failure.error === 'CORRUPT_MESSAGE') {
    return false;
  }
  return failure.status === 0 || failure.status === 429 || failure.status >= 500;
}
