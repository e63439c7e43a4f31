/**
 * The timers of one coordinator partition. Each timer is identified by a string key. When it fires, its operation is
 * added to the partition's work queue.
 */

import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Decision } from './decision.ts';
import type { Charge, StateLedger } from './state-budget.ts';

export type TimerOperation<R> = () => Decision<R, void>;

/** Runs an operation in the partition's queue. Rejects if its records were not committed. */
export type TimerExecutor<R> = (name: string, operation: TimerOperation<R>, client?: string) => Promise<void>;

const NOTHING = { records: [], response: undefined } as const;
/** The heap bytes used by a timer and its callbacks. */
export const TIMER_BYTES = 1000;

export class ShardTimers<R> {
  readonly #clock: Clock;
  readonly #execute: TimerExecutor<R>;
  readonly #ledger: StateLedger;
  /**
   * The active timers by key. They count towards the memory budget, because a timer can outlive its group member, or be
   * started for a member that never joins.
   */
  readonly #timers = new Map<string, { readonly timer: Timer; readonly charge: Charge }>();
  #isClosed = false;

  constructor(clock: Clock, ledger: StateLedger, execute: TimerExecutor<R>) {
    this.#ledger = ledger;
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
    if (this.#isClosed) return;
    const earlier = this.#timers.get(key);
    earlier?.timer.cancel();
    // The operation's closure holds its own copy of the IDs in the key, so charge the memory budget for two copies of
    // the key.
    const charge = earlier?.charge ?? this.#ledger.charge(TIMER_BYTES + 4 * key.length);
    const timer = this.#clock.after(delayMs, () => {
      const run = (): Decision<R, void> => {
        // The timer may have been cancelled or replaced while the operation was queued.
        if (this.#timers.get(key)?.timer !== timer) return NOTHING;
        this.cancel(key);
        return operation();
      };
      this.#execute(key, run, charge.client).catch(() => {
        if (retryMs !== undefined && !this.#timers.has(key)) this.schedule(key, retryMs, operation, retryMs);
      });
    });
    this.#timers.set(key, { timer, charge });
  }

  cancel(key: string): void {
    const entry = this.#timers.get(key);
    entry?.timer.cancel();
    entry?.charge.release();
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
