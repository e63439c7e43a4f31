import type { Clock, Timer, TimerKind } from '../../../common/platform/clock.ts';
import type { Decision } from './decision.ts';
import { NOTHING } from './decision.ts';

export type TimerOperation<R> = () => Decision<R, void>;

/** Runs an operation in the partition's queue. Rejects if its records were not committed. */
export type TimerExecutor<R> = (name: string, operation: TimerOperation<R>) => Promise<void>;

/** How often a timer that is due checks whether it is still held. */
const HOLD_MS = 100;

/**
 * The timers of one coordinator partition. Each timer is identified by a string key. When it fires, its operation is
 * added to the partition's work queue.
 */
export class ShardTimers<R> {
  readonly #clock: Clock;
  readonly #execute: TimerExecutor<R>;
  readonly #timers = new Map<string, Timer>();
  #isClosed = false;

  constructor(clock: Clock, execute: TimerExecutor<R>) {
    this.#clock = clock;
    this.#execute = execute;
  }

  get size(): number {
    return this.#timers.size;
  }

  has(key: string): boolean {
    return this.#timers.has(key);
  }

  /**
   * Runs `operation` after `delayMs`, replacing any timer with the same key. If `retryMs` is set, a failed operation is
   * retried after that delay.
   */
  schedule(key: string, delayMs: number, operation: TimerOperation<R>, retryMs?: number): void {
    this.#schedule(key, delayMs, 'deadline', operation, retryMs);
  }

  /** Like `schedule`, but once the delay has passed, also waits until `isHeld` returns false. */
  scheduleUnless(
    isHeld: (() => boolean) | undefined,
    key: string,
    delayMs: number,
    operation: TimerOperation<R>,
    retryMs?: number,
  ): void {
    const unlessHeld = (): Decision<R, void> => {
      if (!isHeld?.()) return operation();
      this.#schedule(key, HOLD_MS, 'upkeep', unlessHeld, retryMs);
      return NOTHING;
    };
    this.schedule(key, delayMs, unlessHeld, retryMs);
  }

  #schedule(key: string, delayMs: number, kind: TimerKind, operation: TimerOperation<R>, retryMs?: number): void {
    if (this.#isClosed) return;
    this.#timers.get(key)?.cancel();
    const timer = this.#clock.after(
      delayMs,
      () => {
        const run = (): Decision<R, void> => {
          // The timer may have been cancelled or replaced while the operation was queued.
          if (this.#timers.get(key) !== timer) return NOTHING;
          this.cancel(key);
          return operation();
        };
        this.#execute(key, run).catch(() => {
          if (retryMs !== undefined && !this.#timers.has(key)) this.schedule(key, retryMs, operation, retryMs);
        });
      },
      kind,
    );
    this.#timers.set(key, timer);
  }

  cancel(key: string): void {
    this.#timers.get(key)?.cancel();
    this.#timers.delete(key);
  }

  /**
   * Cancels all timers and ignores new ones, because retried operations would otherwise run against discarded state.
   */
  close(): void {
    this.#isClosed = true;
    for (const key of this.#timers.keys()) this.cancel(key);
  }
}
