import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { nextIteration } from '../real-time.ts';

/** How much the memory outside the heap may grow between two collections of the young generation, and two full ones. */
const MINOR_BYTES = 3 * 1024 ** 2;
const FULL_BYTES = 8 * 1024 ** 2;

type Collect = (options?: { readonly type: 'minor' }) => void;

/**
 * Limits the dead buffers of a worker thread. V8 would let tens of megabytes of them add up in each thread, and an addon's
 * buffers are freed only when the thread's event loop runs (ADR 0032).
 */
export class GarbageLimit {
  readonly #dropCaches: () => void;
  #collect: Collect | undefined;
  /** The least memory that was in use since the last collection of any kind, and since the last full one. */
  #sinceAnyBytes = 0;
  #sinceFullBytes = 0;

  /** @param dropCaches called before each full collection */
  constructor(dropCaches: () => void) {
    this.#dropCaches = dropCaches;
  }

  /** Collects garbage if enough may have added up. Returns undefined if there is nothing to wait for. */
  check(): Promise<void> | undefined {
    // Bun has another collector, and walks its whole heap for the statistics.
    if (process.versions.bun !== undefined) return undefined;
    const bytes = externalBytes();
    this.#sinceAnyBytes = Math.min(this.#sinceAnyBytes, bytes);
    this.#sinceFullBytes = Math.min(this.#sinceFullBytes, bytes);
    if (bytes > this.#sinceFullBytes + FULL_BYTES) return this.collectAll();
    return bytes > this.#sinceAnyBytes + MINOR_BYTES ? this.#run({ type: 'minor' }) : undefined;
  }

  async collectAll(): Promise<void> {
    this.#dropCaches();
    // The target of a `WeakRef` stays alive until the end of the task in which it was used.
    await nextIteration();
    await this.#run();
    // Buffers are freed in the background, and the next collection waits for that.
    await this.#run({ type: 'minor' });
    this.#sinceFullBytes = this.#sinceAnyBytes;
  }

  async #run(...options: Parameters<Collect>): Promise<void> {
    this.#collect ??= exposeCollector();
    this.#collect?.(...options);
    await nextIteration();
    this.#sinceAnyBytes = externalBytes();
  }
}

function externalBytes(): number {
  return getHeapStatistics().external_memory;
}

/** Returns undefined in a runtime without this flag, or if another thread has just reset it. */
function exposeCollector(): Collect | undefined {
  if (globalThis.gc !== undefined) return globalThis.gc as Collect;
  try {
    setFlagsFromString('--expose-gc');
    const collect: Collect | undefined = runInNewContext('globalThis.gc');
    // The flag applies to the whole process, where it would invalidate the code cache.
    setFlagsFromString('--no-expose-gc');
    return collect;
  } catch {
    return undefined;
  }
}
