import type { Clock } from '../../common/platform/clock.ts';
import { packageFile } from '../../common/platform/files/package-file.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { type Executor, InlineExecutor, type Job, type RunOptions } from '../../common/platform/workers/executor.ts';
import { WorkerExecutor } from '../../common/platform/workers/worker-executor.ts';
import { jobErrors } from '../log/jobs.ts';

/** The worker thread script, which is built from `src/worker.ts`. */
const WORKER_FILE = 'dist/samsa-worker.js';

/**
 * Runs jobs on worker threads, or on the event loop if the worker script is missing. Which of the two to use is decided
 * when the first job is submitted.
 */
export class DefaultExecutor implements Executor {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #chosen: Executor | undefined;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  run<Input, Output>(job: Job<Input, Output>, input: Input, options?: RunOptions): Promise<Output> {
    this.#chosen ??= this.#choose();
    return this.#chosen.run(job, input, options);
  }

  asLargeJob(work: () => Promise<void>): Promise<void> {
    return this.#chosen?.asLargeJob?.(work) ?? work();
  }

  async close(): Promise<void> {
    this.#chosen ??= new InlineExecutor({ clock: this.#clock });
    await this.#chosen.close();
  }

  #choose(): Executor {
    const file = packageFile(WORKER_FILE);
    if (file !== undefined) return new WorkerExecutor({ file, errors: jobErrors });
    this.#logger.warn(
      { file: WORKER_FILE },
      'samsa-worker.js is missing, so compaction and work on compressed batches run on the event loop and slow down requests; install the whole package, or build it',
    );
    return new InlineExecutor({ clock: this.#clock });
  }
}
