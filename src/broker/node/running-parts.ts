import type { Logger } from '../../common/platform/logging/logger.ts';

interface Part {
  readonly name: string;
  readonly stop: () => unknown;
}

/** What a node has started so far. A stop, and a start that fails or is aborted, undo it in reverse order. */
export class RunningParts {
  readonly #parts: Part[] = [];
  readonly #logger: Logger;
  #stopping: Promise<void> | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Runs a start. If it rejects, stops the parts that it has started, and rejects with the same failure. */
  static async start<T>(logger: Logger, start: (parts: RunningParts) => Promise<T>): Promise<T> {
    const parts = new RunningParts(logger);
    try {
      return await start(parts);
    } catch (failure) {
      // The first failure says more than those that follow from it.
      await parts.stop().catch(() => {});
      throw failure;
    }
  }

  /** Adds a part. Its `stop` runs after those of all parts that are added later, and before those of earlier ones. */
  add(name: string, stop: () => unknown): void {
    this.#parts.push({ name, stop });
  }

  /**
   * Stops all parts. Continues after failures, and then rejects with an `AggregateError` of them. May be called
   * repeatedly.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    const failures: unknown[] = [];
    for (const { name, stop } of this.#parts.toReversed()) {
      try {
        await stop();
      } catch (err) {
        this.#logger.error({ err }, `stopping the ${name} failed`);
        failures.push(err);
      }
    }
    if (failures.length > 0) throw new AggregateError(failures, 'the broker did not stop cleanly');
  }
}
