import type { TimeBudget } from '../../../common/async/time-budget.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { InlineExecutor, type Job } from '../../../common/platform/workers/executor.ts';
import type { Decision } from './decision.ts';
import type { TimerExecutor } from './shard-timers.ts';

/**
 * Runs long computations for a coordinator partition in small steps on the event loop. At most one computation runs per
 * key. Each one works on a snapshot of the state, and its result is applied through the partition's operation queue.
 */
export class ShardBackground<R> {
  readonly #executor: InlineExecutor;
  readonly #logger: Logger;
  readonly #execute: TimerExecutor<R>;
  readonly #running = new Set<string>();
  #isClosed = false;

  constructor(timeBudget: TimeBudget, logger: Logger, execute: TimerExecutor<R>) {
    this.#executor = new InlineExecutor({ timeBudget });
    this.#logger = logger;
    this.#execute = execute;
  }

  isRunning(key: string): boolean {
    return this.#running.has(key);
  }

  /**
   * Runs `job`, then calls `decide` with its result. If either one fails, the next request that needs the result
   * restarts the job.
   */
  run<Input, Output>(
    key: string,
    job: Job<Input, Output>,
    input: Input,
    decide: (output: Output) => Decision<R, void>,
  ): void {
    this.start(key, () => this.#executor.run(job, input), decide);
  }

  /** Like `run`, but takes an async function instead of a `Job`. */
  start<Output>(key: string, compute: () => Promise<Output>, decide: (output: Output) => Decision<R, void>): void {
    if (this.#running.has(key)) throw new Error(`${key} is already running`);
    this.#running.add(key);
    const decided = compute().then((output) => {
      const operation = (): Decision<R, void> => {
        this.#running.delete(key);
        return decide(output);
      };
      return this.#execute(key, operation);
    });
    decided.catch((err: unknown) => {
      this.#running.delete(key);
      if (!this.#isClosed) this.#logger.error({ err, key }, 'coordinator background task failed');
    });
  }

  /** Stops the background computations. Call this when the partition is unloaded. */
  close(): void {
    this.#isClosed = true;
    void this.#executor.close();
  }
}
