import type { Logger } from '../platform/logging/logger.ts';

interface Part {
  readonly name: string;
  readonly stop: () => unknown;
}

/**
 * The components that a node has started so far. They are stopped in reverse order when the node shuts down, or when
 * its startup fails or is aborted.
 */
export class RunningParts {
  readonly #parts: Part[] = [];
  readonly #logger: Logger;
  #stopping: Promise<void> | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Runs `start`. If it rejects, stops the parts started so far and rethrows the failure. */
  static async start<T>(logger: Logger, start: (parts: RunningParts) => Promise<T>): Promise<T> {
    const parts = new RunningParts(logger);
    try {
      return await start(parts);
    } catch (failure) {
      // Ignore shutdown errors; the startup failure is more informative.
      await parts.stop().catch(() => {});
      throw failure;
    }
  }

  add(name: string, stop: () => unknown): void {
    this.#parts.push({ name, stop });
  }

  /**
   * Stops all components, even if some of them fail to stop. Any failures are collected and reported together as an
   * `AggregateError`. Idempotent.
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
        this.#logger.error({ err }, `failed to stop the ${name}`);
        failures.push(err);
      }
    }
    if (failures.length > 0) throw new AggregateError(failures, 'the broker did not stop cleanly');
  }
}
