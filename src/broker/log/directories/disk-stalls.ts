/** Detects disks that stop responding without an error (ADR 0300). */
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';

export interface DiskStallsOptions {
  /** The log directories and the metadata log directory. */
  readonly directories: readonly string[];
  /** `broker.session.timeout.ms` */
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * A stall is measured in checks rather than in time. A paused process misses its checks, so that a pause of any length
 * counts as one.
 */
const CHECKS_PER_TIMEOUT = 36;
/** While an operation has been pending for this long, a write on the event loop might wait for the disk as well. */
const SLOW_MS = 25;
/**
 * The page cache accepts writes while the disk is stalled, so a few unflushed writes do not show progress. A steady
 * flow does: it is all that completes while a saturated disk works on one large flush.
 */
const PROGRESS_BYTES = 1024 * 1024;

interface Operation {
  readonly startMs: number;
  /** The number of checks before the operation started. */
  readonly startCheck: number;
}

/** The pending writes and flushes of one directory. */
export class DiskActivity {
  readonly directory: string;
  readonly #clock: Clock;
  readonly #onPending: () => void;
  /** Ordered from oldest to newest. */
  readonly #pending = new Set<Operation>();
  #checks = 0;
  #progressCheck = 0;
  #unflushedBytes = 0;
  /** The oldest pending operation, if the directory is stalled. */
  #stuck: Operation | undefined;

  constructor(directory: string, clock: Clock, onPending: () => void) {
    this.directory = directory;
    this.#clock = clock;
    this.#onPending = onPending;
  }

  /** When the oldest operation of a stalled directory began, on the monotonic clock. Undefined if it is not stalled. */
  get stalledSinceMs(): number | undefined {
    return this.#stuck?.startMs;
  }

  get isStillWaiting(): boolean {
    return this.#stuck !== undefined && this.#pending.has(this.#stuck);
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  get isSlow(): boolean {
    return !this.isIdle && this.#clock.monotonic() - this.#oldest!.startMs >= SLOW_MS;
  }

  get #oldest(): Operation | undefined {
    return this.#pending.values().next().value;
  }

  /** Tracks an operation that completes only when the disk has responded. Returns `flushing`. */
  flush<T>(flushing: Promise<T>): Promise<T> {
    return this.#track(flushing, () => this.#progressed());
  }

  /** Tracks an operation that the page cache may complete without the disk. Returns `writing`. */
  write<T>(writing: Promise<T>, bytes = 0): Promise<T> {
    return this.#track(writing, () => this.wrote(bytes));
  }

  /** Counts the bytes of a completed write. */
  wrote(bytes: number): void {
    this.#unflushedBytes += bytes;
    if (this.#unflushedBytes >= PROGRESS_BYTES) this.#progressed();
  }

  /** A stall lasts until its oldest operation completes, so that a node does not leave and rejoin repeatedly. */
  check(): void {
    this.#checks++;
    const oldest = this.#oldest;
    if (oldest === this.#stuck) return;
    const quietChecks = this.#checks - Math.max(oldest?.startCheck ?? this.#checks, this.#progressCheck);
    this.#stuck = quietChecks > CHECKS_PER_TIMEOUT ? oldest : undefined;
  }

  #track<T>(work: Promise<T>, onCompleted: () => void): Promise<T> {
    const operation = { startMs: this.#clock.monotonic(), startCheck: this.#checks };
    this.#pending.add(operation);
    this.#onPending();

    const complete = (): void => {
      this.#pending.delete(operation);
      onCompleted();
    };
    work.then(complete, complete);
    return work;
  }

  #progressed(): void {
    this.#progressCheck = this.#checks;
    this.#unflushedBytes = 0;
  }
}

/**
 * Finds a node's stalled directories. A directory is stalled if a write or flush has been pending for the whole timeout,
 * and the disk has made no progress in that time. `WatchedFileSystem` reports the operations.
 */
export class DiskStalls {
  readonly #options: DiskStallsOptions;
  /** Sorted by descending path length, because one directory may contain another. */
  readonly #activities: readonly DiskActivity[];
  readonly #listeners = new Set<() => void>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: DiskStallsOptions) {
    this.#options = options;
    this.#activities = [...new Set(options.directories)]
      .sort((a, b) => b.length - a.length)
      .map((directory) => new DiskActivity(directory, options.clock, () => this.#checkLater()));
  }

  /** The stalled directories. */
  get directories(): string[] {
    return this.#activities.flatMap(({ directory, stalledSinceMs }) => (stalledSinceMs === undefined ? [] : directory));
  }

  get isStalled(): boolean {
    return this.directories.length > 0;
  }

  /** Like `isStalled`, but turns false as soon as the disk responds, rather than at the next check. */
  get isStillWaiting(): boolean {
    return this.#activities.some(({ isStillWaiting }) => isStillWaiting);
  }

  /** Calls `listener` whenever a directory becomes stalled. Returns an unsubscribe function. */
  onStall(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** The activity of the directory that is or contains `path`, if any. */
  activityAt(path: string): DiskActivity | undefined {
    return this.#activities.find(
      ({ directory }) => path.startsWith(directory) && ['', '/', '\\'].includes(path.charAt(directory.length)),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #checkLater(): void {
    if (this.#isClosed) return;
    const { clock, timeoutMs } = this.#options;
    this.#timer ??= clock.after(timeoutMs / CHECKS_PER_TIMEOUT, () => this.#checkAll(), 'upkeep');
  }

  #checkAll(): void {
    this.#timer = undefined;
    for (const activity of this.#activities) this.#check(activity);
    if (this.#activities.some(({ isIdle }) => !isIdle)) this.#checkLater();
  }

  #check(activity: DiskActivity): void {
    const { clock, logger, timeoutMs } = this.#options;
    const { directory, stalledSinceMs: before } = activity;
    activity.check();
    const isStalled = activity.stalledSinceMs !== undefined;

    if (isStalled && before === undefined) {
      logger.error(
        { directory },
        `log directory ${directory} is stalled: its disk has completed no write or flush for ${timeoutMs} ms. Check ` +
          'the disk or volume. This node resumes by itself when the disk responds',
      );
      for (const listener of this.#listeners) listener();
    } else if (!isStalled && before !== undefined) {
      const stalledMs = Math.round(clock.monotonic() - before);
      logger.warn({ directory, stalledMs }, `log directory ${directory} responds again after ${stalledMs} ms`);
    }
  }
}
