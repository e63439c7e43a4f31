import { setMaxListeners } from 'node:events';
import { KafkaError } from '../../../../protocol/errors.ts';
import { isCorruption } from '../../../../protocol/records/verified-batches.ts';
import { nextIteration, sleep } from '../../../common/async/sleep.ts';
import { Throttle } from '../../../common/async/throttle.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { isFileSystemError } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { type Executor, ExecutorError } from '../../../common/platform/workers/executor.ts';
import type { LogDirectory } from '../directories/log-directory.ts';
import type { Log } from '../log.ts';
import { type CleanerOptions, cleanLog, type DirtyPart } from './cleaner.ts';
import { CompactionAborted } from './compactable-log.ts';
import { type DirtyRange, dirtyRange, isDue } from './dirty-range.ts';

/** The log cleaner's configs, which may change at runtime. */
export interface CleanerConfig {
  /** `log.cleaner.threads`: how many logs are compacted concurrently. */
  readonly threads: number;
  /** `log.cleaner.backoff.ms`: how long to wait when no log is dirty enough. */
  readonly backoffMs: number;
  /** `log.cleaner.dedupe.buffer.size`, shared by all compactions. */
  readonly dedupeBufferBytes: number;
  /** `log.cleaner.io.buffer.load.factor` */
  readonly loadFactor: number;
  /** `log.cleaner.io.buffer.size`, shared by all compactions. */
  readonly ioBufferBytes: number;
  /** `log.cleaner.io.max.bytes.per.second`: the limit on the combined reads and writes of all compactions. */
  readonly maxIoBytesPerSecond: number;
}

/** The default cleaner configuration, which has the same values as in Apache Kafka. */
export const defaultCleanerConfig: CleanerConfig = {
  threads: 1,
  backoffMs: 15_000,
  dedupeBufferBytes: 128 * 1024 ** 2,
  loadFactor: 0.9,
  ioBufferBytes: 512 * 1024,
  maxIoBytesPerSecond: Number.MAX_VALUE,
};

export interface Cleanable {
  readonly log: Log;
  readonly checkpoint: Pick<LogDirectory, 'cleanerOffset' | 'setCleanerOffset'>;
}

export interface LogCleanerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: () => CleanerConfig;
  readonly executor: Executor;
  readonly logs: () => Iterable<Cleanable>;
  readonly isUnderReplicated?: ((tp: Log['topicPartition']) => boolean) | undefined;
}

/** The maximum number of retries for a compaction whose worker thread died. */
const RETRIES = 2;
/** How long a replica that has rejoined the ISR may need to get its copy from the page cache to its disk. */
const WRITEBACK_MS = 600_000;

/** Aborts a compaction because the broker is stopping or the disk is nearly full. */
class Stopped extends CompactionAborted {}

type Work = 'compaction' | 'retention';

/**
 * Returns the properties of a log that determine whether a failed compaction or retention run is worth retrying. They
 * are the log's config (for example, `max.decompressed.message.bytes`), and the counters and offsets that change when a
 * corrupt batch is repaired, deleted or truncated.
 */
function conditionsOf({ config, repairs, localStartOffset, truncations }: Log): readonly unknown[] {
  return [config, repairs, localStartOffset, truncations];
}

/**
 * Compacts the broker's logs, dirtiest first. Also applies retention to compacted logs, so that compaction and
 * retention never run on the same log concurrently. Corresponds to Kafka's `LogCleaner` and `LogCleanerManager`, but
 * uses event loop tasks instead of threads.
 */
export class LogCleaner {
  readonly #options: LogCleanerOptions;
  readonly #throttle: Throttle;
  readonly #tasks = new Map<number, Promise<void>>();
  /** Logs that compaction or retention is currently working on. */
  readonly #busy = new Set<Log>();
  /**
   * The logs for which compaction or retention has failed, each with the result of `conditionsOf` at the time. The
   * failed work is not retried until that result changes. Apache Kafka instead skips both kinds of work until the
   * broker restarts.
   */
  readonly #failed: Record<Work, WeakMap<Log, readonly unknown[]>> = {
    compaction: new WeakMap(),
    retention: new WeakMap(),
  };
  /** For each log, the number of consecutive compactions that failed because a worker thread died. */
  readonly #failures = new WeakMap<Log, number>();
  /** For each log that was under-replicated, when its ISR was first seen complete again, or infinity until then. */
  readonly #recoveredMs = new WeakMap<Log, number>();
  readonly #stop = new AbortController();

  constructor(options: LogCleanerOptions) {
    this.#options = options;
    this.#throttle = new Throttle(options.clock);
    setMaxListeners(0, this.#stop.signal);
  }

  start(): void {
    for (let task = 0; task < this.#threads; task++) {
      if (!this.#tasks.has(task)) this.#tasks.set(task, this.#run(task));
    }
  }

  /** Aborts all compactions and resolves when they have stopped. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#tasks.values());
  }

  /** Compacts the dirtiest log if it is dirty enough, and applies retention to compacted logs. */
  async cleanOnce(): Promise<boolean> {
    const filthiest = await this.#filthiest();
    if (filthiest !== undefined) {
      const { cleanable, range } = filthiest;
      await this.#whileBusy(cleanable.log, 'compaction', async () => void (await this.#clean(cleanable, range)));
    }
    await this.#deleteOldSegments();
    return filthiest !== undefined;
  }

  /**
   * For tests: compacts all sealed segments, even if they are not due. They must be below the last stable offset, and
   * all replicas must have them.
   */
  async cleanNow(cleanable: Cleanable, dropsTombstones: boolean): Promise<void> {
    const { log } = cleanable;
    const firstUncleanableOffset = log.compactable.activeOffset;
    const check = log.compactable.watch();
    while (this.#busy.has(log)) await nextIteration(this.#options.clock);

    // The first pass gives tombstones a delete horizon, and the second runs as if every horizon had passed.
    const expired = { nowMs: Number.MAX_SAFE_INTEGER, isUnderReplicated: () => false };
    this.#busy.add(log);
    try {
      for (const overrides of dropsTombstones ? [{}, expired] : [{}]) {
        // A pass ends early if the offset map fills up.
        for (let firstDirtyOffset = log.compactable.logStartOffset; firstDirtyOffset < firstUncleanableOffset;) {
          firstDirtyOffset = await this.#clean(
            cleanable,
            { firstDirtyOffset, firstUncleanableOffset, check },
            overrides,
          );
        }
      }
    } finally {
      this.#busy.delete(log);
    }
  }

  async #run(task: number): Promise<void> {
    await this.#sleep(this.#options.config().backoffMs);
    while (!this.#stop.signal.aborted && task < this.#threads) {
      this.start();
      const hasCleaned = await this.cleanOnce();
      await this.#sleep(hasCleaned ? 0 : this.#options.config().backoffMs);
    }
    this.#tasks.delete(task);
  }

  /** Finds the dirtiest log that is due for compaction, and marks it as busy. */
  async #filthiest(): Promise<{ cleanable: Cleanable; range: DirtyRange } | undefined> {
    let filthiest: { cleanable: Cleanable; range: DirtyRange } | undefined;
    for (const cleanable of [...this.#eligible('compaction')]) {
      const { log, checkpoint } = cleanable;
      if (this.#stop.signal.aborted || log.isClosed || this.#busy.has(log)) continue;
      // Notice changes of the ISR between compactions.
      this.#trackRecovery(log, this.#options.clock.monotonic());
      await this.#guarded(log, 'compaction', async () => {
        const { topicPartition, config } = log;
        const range = await dirtyRange(log.compactable, checkpoint.cleanerOffset(topicPartition), this.#now());
        if (range.resetReason !== null) await this.#reset(cleanable, range);
        if (range.totalBytes === 0 || !isDue(range, config.minCleanableDirtyRatio)) return;
        if (filthiest === undefined || range.ratio > filthiest.range.ratio) filthiest = { cleanable, range };
      });
    }
    // Another task may have claimed the log in the meantime.
    if (filthiest === undefined || this.#busy.has(filthiest.cleanable.log)) return undefined;
    this.#busy.add(filthiest.cleanable.log);
    return filthiest;
  }

  /** Whether a copy may be out of sync, or was so recently that a power failure could undo its catching up. */
  #isUnderReplicated(log: Log): boolean {
    const nowMs = this.#options.clock.monotonic();
    return nowMs < this.#trackRecovery(log, nowMs) + Math.min(log.config.deleteRetentionMs, WRITEBACK_MS);
  }

  /** Updates the log's entry in `#recoveredMs` from its current ISR, and returns it. */
  #trackRecovery(log: Log, nowMs: number): number {
    const recoveredMs = this.#options.isUnderReplicated?.(log.topicPartition)
      ? Number.POSITIVE_INFINITY
      : Math.min(this.#recoveredMs.get(log) ?? Number.NEGATIVE_INFINITY, nowMs);
    this.#recoveredMs.set(log, recoveredMs);
    return recoveredMs;
  }

  async #reset({ log, checkpoint }: Cleanable, { firstDirtyOffset, resetReason, check }: DirtyRange): Promise<void> {
    check();
    // Do not warn if the log also has the `delete` policy. Retention regularly advances the log start offset past the
    // cleaner checkpoint, so resetting the checkpoint is normal.
    if (!log.config.cleanupPolicy.has('delete')) {
      this.#options.logger.warn(
        { log: log.compactable.name, firstDirtyOffset },
        `recompacting the log from the start: ${resetReason}`,
      );
    }
    await checkpoint.setCleanerOffset(log.topicPartition, firstDirtyOffset);
  }

  /** Returns the offset up to which the log is now compacted. */
  async #clean({ log, checkpoint }: Cleanable, range: DirtyPart, overrides?: Partial<CleanerOptions>): Promise<number> {
    const { clock, executor, logger } = this.#options;
    const config = this.#options.config();
    const startMs = clock.monotonic();

    await log.compactable.allowGaps();
    range.check();

    const { endOffset, readBytes, writtenBytes } = await cleanLog(log.compactable, range, {
      clock,
      executor,
      mapBytes: Math.floor(config.dedupeBufferBytes / this.#threads),
      mapLoadFactor: config.loadFactor,
      ioBytes: Math.floor(config.ioBufferBytes / this.#threads),
      throttle: async (bytes) => {
        log.diskSpace?.spend(bytes);
        // Read the rate limit on every call, because it may be reconfigured during a compaction that takes hours.
        const waitMs = this.#throttle.spend(bytes, this.#options.config().maxIoBytesPerSecond);
        if (waitMs > 0) await this.#sleep(waitMs);
      },
      isUnderReplicated: () => this.#isUnderReplicated(log),
      checkStopped: () => {
        if (log.diskSpace?.isFull) throw new Stopped('the disk is nearly full');
        if (this.#stop.signal.aborted) throw new Stopped('the broker is stopping');
      },
      ...overrides,
    });

    this.#failures.delete(log);
    range.check();
    await checkpoint.setCleanerOffset(log.topicPartition, endOffset);

    const ms = Math.round(clock.monotonic() - startMs);
    const from = range.firstDirtyOffset;
    logger.info({ log: log.compactable.name, from, to: endOffset, readBytes, writtenBytes, ms }, 'compacted a log');
    return endOffset;
  }

  async #deleteOldSegments(): Promise<void> {
    for (const { log } of [...this.#eligible('retention')]) {
      if (this.#stop.signal.aborted || log.isClosed || this.#busy.has(log)) continue;
      this.#busy.add(log);
      await this.#whileBusy(log, 'retention', async () => void (await log.deleteOldSegments()));
    }
  }

  *#eligible(work: Work): Generator<Cleanable> {
    for (const cleanable of this.#options.logs()) {
      const { log } = cleanable;
      if (!log.config.cleanupPolicy.has('compact')) continue;
      // Compaction would remove the empty batch that marks a hole.
      if (work === 'compaction' && log.damagedFrom !== undefined) continue;
      const failedWith = this.#failed[work].get(log);
      if (failedWith === undefined || conditionsOf(log).some((each, at) => each !== failedWith[at])) yield cleanable;
    }
  }

  async #whileBusy(log: Log, work: Work, run: () => Promise<void>): Promise<void> {
    try {
      await this.#guarded(log, work, run);
    } finally {
      this.#busy.delete(log);
    }
  }

  async #guarded(log: Log, work: Work, run: () => Promise<void>): Promise<void> {
    const conditions = conditionsOf(log);
    try {
      await run();
    } catch (error) {
      if (error instanceof CompactionAborted || log.isClosed) return;
      if (error instanceof ExecutorError && this.#shouldRetry(log, error)) return;
      if (error instanceof KafkaError && error.error === 'KAFKA_STORAGE_ERROR') return;
      if (isFileSystemError(error)) {
        log.compactable.fail(error);
        return;
      }
      this.#failed[work].set(log, conditions);
      if (isCorruption(error)) log.reportCorruption(log.localStartOffset, log.compactable.activeOffset);
      const isTooLarge = error instanceof KafkaError && error.error === 'MESSAGE_TOO_LARGE';
      const advice = isTooLarge ? error.message : 'check its segments with samsa dump-log';
      this.#options.logger.error(
        { log: log.compactable.name, err: error },
        `${work} failed; skipping it until the log is repaired or its config changes; ${advice}`,
      );
    }
  }

  /** Whether to retry after a worker thread failure. Returns false after too many consecutive failures. */
  #shouldRetry(log: Log, error: ExecutorError): boolean {
    if (error.code === 'EXECUTOR_CLOSED') return true;
    const failures = (this.#failures.get(log) ?? 0) + 1;
    this.#failures.set(log, failures);
    if (failures > RETRIES) return false;
    this.#options.logger.warn(
      { log: log.compactable.name, err: error },
      'a compaction failed and left the log unchanged; it will be retried',
    );
    return true;
  }

  get #threads(): number {
    return Math.max(this.#options.config().threads, 1);
  }

  #now(): number {
    return this.#options.clock.now();
  }

  /** Sleeps for `ms`, or until the cleaner is stopped. */
  #sleep(ms: number): Promise<void> {
    return sleep(this.#options.clock, ms, this.#stop.signal, 'upkeep').catch(() => {});
  }
}
