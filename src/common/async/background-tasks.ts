import type { Clock, Timer } from '../platform/clock.ts';
import type { Logger } from '../platform/logging/logger.ts';

/** Runs background tasks, either once or periodically. A failure is logged and does not prevent later runs. */
export class BackgroundTasks {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timers = new Set<Timer>();
  readonly #running = new Set<Promise<void>>();
  /** Incremented by each call to `stop`, so that a task that was running at the time does not reschedule itself. */
  #term = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  start(what: string, run: () => Promise<void>): void {
    void this.run(what, run);
  }

  /** Like `start`, but resolves when the task has ended. */
  run(what: string, run: () => Promise<void>): Promise<void> {
    const task = run()
      .catch((error) => this.#logger.error({ err: error }, `${what} failed`))
      .finally(() => void this.#running.delete(task));
    this.#running.add(task);
    return task;
  }

  /** Runs a task periodically, waiting `intervalMs` after each run. */
  every(intervalMs: number, what: string, run: () => Promise<unknown>, firstDelayMs = intervalMs): void {
    const term = this.#term;
    const arm = (delayMs: number): void => {
      const fire = (): void => {
        this.#timers.delete(timer);
        this.start(what, async () => {
          try {
            await run();
          } finally {
            if (this.#term === term) arm(intervalMs);
          }
        });
      };
      const timer = this.#clock.after(delayMs, fire, 'upkeep');
      this.#timers.add(timer);
    };
    arm(Math.min(firstDelayMs, intervalMs));
  }

  /** Cancels the periodic tasks. New ones can be started afterwards. */
  stop(): void {
    this.#term++;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  /** Resolves when all currently running tasks have finished. */
  async settled(): Promise<void> {
    await Promise.all(this.#running);
  }
}
