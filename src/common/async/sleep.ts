/** Delays and timeouts that use the injected clock (ADR 0082). */
import type { Clock, Timer, TimerKind } from '../platform/clock-port.ts';

/** Resolves after `ms` milliseconds. If `signal` is aborted first, rejects immediately with the abort reason. */
export function sleep(clock: Pick<Clock, 'after'>, ms: number, signal?: AbortSignal, kind?: TimerKind): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const wake = (): void => {
      signal?.removeEventListener('abort', abort);
      resolve();
    };
    const timer = clock.after(ms, wake, kind);
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Yields to other pending work on the event loop. */
export function nextIteration(clock: Pick<Clock, 'nextIteration'>): Promise<void> {
  return new Promise((resolve) => clock.nextIteration(resolve));
}

/**
 * Waits up to `ms` for `work` to finish. If the time runs out, the returned promise resolves anyway and the work is not
 * cancelled.
 */
export async function waitAtMost(clock: Clock, ms: number, work: Promise<unknown> | undefined): Promise<void> {
  let timer: Timer | undefined;
  const timeout = new Promise<void>((resolve) => {
    timer = clock.after(ms, resolve);
  });
  try {
    await Promise.race([work, timeout]);
  } finally {
    timer?.cancel();
  }
}
