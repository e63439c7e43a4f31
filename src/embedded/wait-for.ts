import { nextIteration } from '../common/async/sleep.ts';
import type { Clock } from '../common/platform/clock.ts';
import { codedError } from '../common/text/coded-errors.ts';

const INTERVAL_MS = 50;

/**
 * The same options as vitest's `vi.waitFor`.
 * @example await broker.waitForRecords('orders', 3, { timeout: 10_000 });
 */
export interface WaitOptions {
  /** In milliseconds. Default: `waitTimeoutMs`, which is initially 4,000. */
  readonly timeout?: number;
  /** Milliseconds between checks. Each change of the broker's state also causes one. Default: 50. */
  readonly interval?: number;
}

interface Watched {
  readonly wallClock: Clock;
  /** The callbacks that are invoked whenever a broker's state changes. */
  readonly watchers: Set<() => void>;
  /** Throws if the brokers have been closed. */
  expectOpen(): void;
  /** Adds to the error of a wait that has timed out. */
  explain?(failure: unknown): Promise<void>;
}

/** See `EmbeddedTarget.waitFor`. */
export async function waitFor<T>(
  { wallClock, watchers, expectOpen, explain }: Watched,
  callback: () => T | Promise<T>,
  { timeout, interval = INTERVAL_MS }: WaitOptions & { readonly timeout: number },
): Promise<T> {
  let changed = Promise.withResolvers<void>();
  const watcher = (): void => changed.resolve();
  watchers.add(watcher);

  const late = Promise.withResolvers<void>();
  const timers = [wallClock.after(timeout, late.resolve)];
  let failure: unknown = codedError('NOT_CHECKED', `the callback did not finish within ${timeout} ms: ${callback}`);
  const isOver = late.promise.then(() => {
    throw failure;
  });

  try {
    for (;;) {
      // Create the promise first, so that a change during the callback triggers another call.
      changed = Promise.withResolvers<void>();
      const outcome = await Promise.race([outcomeOf(callback), isOver]);
      if ('value' in outcome && outcome.value !== false) return outcome.value;

      expectOpen();
      failure =
        'failure' in outcome
          ? outcome.failure
          : codedError('CONDITION_NOT_MET', `the callback still returned false after ${timeout} ms: ${callback}`);

      timers[1] = wallClock.after(interval, changed.resolve);
      await Promise.race([changed.promise, isOver]);
      timers[1].cancel();

      // Run the callback at most once per event loop iteration.
      await Promise.race([nextIteration(wallClock), isOver]);
    }
  } catch (thrown) {
    if (thrown === failure) await explain?.(thrown);
    throw thrown;
  } finally {
    for (const timer of timers) timer.cancel();
    watchers.delete(watcher);
  }
}

async function outcomeOf<T>(callback: () => T | Promise<T>): Promise<{ value: T } | { failure: unknown }> {
  try {
    return { value: await callback() };
  } catch (failure) {
    return { failure };
  }
}
