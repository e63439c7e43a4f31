import { packageFile } from '../files/package-file.ts';
import type { Logger } from '../logging/logger.ts';
import { InlineSandbox, type Sandbox, type Task, type TaskOptions } from './sandbox.ts';
import { WorkerSandbox } from './worker-sandbox.ts';

/** The sandbox worker's entry point, which is built from `src/sandbox-worker.ts`. */
const SANDBOX_FILE = 'dist/samsa-sandbox.js';

/**
 * The default sandbox. It runs tasks in worker threads, or on the event loop if an application has bundled Samsa
 * without the worker file. The choice is made when the first task runs.
 */
export class DefaultSandbox implements Sandbox {
  readonly #logger: Logger;
  #chosen: Sandbox | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  run<Input, Output>(task: Task<Input, Output>, input: Input, options: TaskOptions): Promise<Output> {
    this.#chosen ??= this.#choose();
    return this.#chosen.run(task, input, options);
  }

  async close(): Promise<void> {
    this.#chosen ??= new InlineSandbox();
    await this.#chosen.close();
  }

  #choose(): Sandbox {
    const file = packageFile(SANDBOX_FILE);
    if (file !== undefined) return new WorkerSandbox({ file });
    this.#logger.warn(
      { file: SANDBOX_FILE },
      "samsa-sandbox.js is missing, so clients' patterns and schemas run on the event loop without time or memory limits; install the whole package, or build it",
    );
    return new InlineSandbox();
  }
}
