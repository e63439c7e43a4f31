import type { Clock, Timer } from '../platform/clock.ts';
import type { Logger } from '../platform/logging/logger.ts';

/** Runs background tasks, either once or periodically. A failure is logged and does not prevent later runs. */
export class BackgroundTasks {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timers = new Set<Timer>();
  readonly #running = new Set<Promise<void>>();
  /** The `catchUp` of each periodic task. */
  readonly #periodic = new Map<string, () => Promise<void>>();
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
    let timer: Timer;
    let startedMs = 0;
    let running: Promise<void> | undefined;

    const arm = (delayMs: number): void => {
      timer = this.#clock.after(delayMs, fire, 'upkeep');
      this.#timers.add(timer);
    };
    const fire = (): void => {
      this.#timers.delete(timer);
      startedMs = this.#clock.monotonic();
      running = this.run(what, async () => {
        try {
          await run();
        } finally {
          if (this.#term === term) arm(intervalMs);
        }
      });
    };
    this.#periodic.set(what, async () => {
      await running;
      const isLate = running !== undefined && this.#clock.monotonic() - startedMs >= intervalMs;
      if (isLate && this.#timers.has(timer)) {
        timer.cancel();
        fire();
      }
      await running;
    });
    arm(Math.min(firstDelayMs, intervalMs));
  }

  /**
   * Waits for the current run of one periodic task, or of all. If a test has advanced the clock by a whole interval
   * since that run began, the task runs once more.
   */
  async catchUp(what?: string): Promise<void> {
    const selected = [...this.#periodic].filter(([name]) => name === (what ?? name));
    await Promise.all(selected.map(([, catchUp]) => catchUp()));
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
