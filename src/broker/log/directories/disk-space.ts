import { KafkaError } from '../../../../protocol/errors.ts';
import { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { systemRandom } from '../../../common/platform/random.ts';

export interface DiskSpaceOptions {
  /**
   * `samsa.log.dir.reserve.bytes`: the amount of disk space to reserve. If it is 0, the logs may fill the whole disk.
   */
  readonly reserveBytes: number;
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RESERVE_FILE = '.samsa-reserve';
const PROBE_FILE = '.samsa-probe';
const CHECK_INTERVAL_MS = 1_000;
/**
 * How often the `react` callback runs while the disk is nearly full, so that expired segments are deleted without
 * waiting for `log.retention.check.interval.ms`.
 */
const REACT_INTERVAL_MS = 5_000;
const REACTION = 'low disk space handling';
/** On small disks, the reserve is capped at this fraction of the disk. */
const MAX_PART = 1 / 20;
/**
 * Appends resume once the free space and the reserve file together exceed this multiple of the configured reserve size.
 */
const ENOUGH_RESERVES = 2.5;
const MIN_RESERVE_BYTES = 64 * 1024;
/**
 * If the free space is more than this multiple of the reserve size, the broker waits `PLENTY_MS` after startup before
 * it writes more than `FIRST_RESERVE_BYTES` of the reserve file. This spares short-lived brokers most of the write.
 */
const PLENTY_OF_RESERVES = 64;
const PLENTY_MS = 10_000;
const FIRST_RESERVE_BYTES = 4 * 1024 * 1024;
/** The minimum interval between attempts to refill the reserve, each of which may rewrite the whole file. */
const RETRY_MS = 5_000;
const PIECE_BYTES = 1024 * 1024;
const OUT_OF_SPACE: ReadonlySet<string | undefined> = new Set(['ENOSPC', 'EDQUOT']);

/** Thrown when an append is rejected because the disk is nearly full. The log is left unchanged. */
export class DiskFullError extends KafkaError {
  constructor(
    directory: string,
    message = `the disk of ${directory} is nearly full; delete topics or records, enlarge it, or lower samsa.log.dir.reserve.bytes`,
  ) {
    super('KAFKA_STORAGE_ERROR', message);
  }
}

export function isOutOfSpace(error: unknown): boolean {
  return OUT_OF_SPACE.has(codeOf(error));
}

/**
 * Reserves disk space in a log directory so that the broker can recover from a full disk. When the disk is nearly full,
 * appends are rejected, but reads and metadata changes continue, so topics can still be deleted. A reserve file keeps
 * other programs from using this space. Whenever other programs fill the disk, the broker releases half of the
 * remaining reserve. It does the same if the disk is full at startup, because starting requires some free space.
 */
export class DiskSpace {
  readonly directory: string;
  /** The size of the disk, as of the last check. Infinite if it is unknown. */
  totalBytes = Number.POSITIVE_INFINITY;
  /**
   * Called when the disk becomes nearly full, periodically while it stays that way, and when space is available again.
   * Retried on failure.
   */
  react: () => Promise<void> = async () => {};
  readonly #options: DiskSpaceOptions;
  readonly #tasks: BackgroundTasks;
  readonly #openedMs: number;
  #isFull = false;
  /**
   * True if space is so low that even appends from coordinators are rejected, so that the remaining space is left for
   * the metadata log.
   */
  #isExhausted = false;
  /** The size of the reserve file. */
  #heldBytes = 0;
  #mustReact = false;
  /** The number of bytes that may still be appended to the logs, based on the last free space check. */
  #leftBytes = Number.POSITIVE_INFINITY;
  #checkBelowBytes = Number.NEGATIVE_INFINITY;
  /** The earliest time at which the broker may try again to refill the reserve file. */
  #nextTryMs = Number.NEGATIVE_INFINITY;
  /** The size of the last rejected append. */
  #refusedBytes = 0;
  #checking: Promise<void> | undefined;
  #freeing: Promise<boolean> | undefined;

  /**
   * Starts tracking a directory's disk space, and releases part of the reserve if the disk is full. Call this before
   * anything else is written to the directory.
   */
  static async open(directory: string, options: DiskSpaceOptions): Promise<DiskSpace> {
    const diskSpace = new DiskSpace(directory, options);
    const { fs } = options;
    const hasReserve = await fs.exists(diskSpace.#reservePath);
    if (options.reserveBytes === 0) {
      // Nothing would ever release the reserve of an earlier run.
      if (hasReserve) await fs.remove(diskSpace.#reservePath);
      return diskSpace;
    }

    if (hasReserve) diskSpace.#heldBytes = (await fs.stat(diskSpace.#reservePath)).size;
    if (!(await diskSpace.#canWrite())) {
      await diskSpace.#release();
      diskSpace.#becomeFull('nothing can be written');
    }
    await diskSpace.check();
    return diskSpace;
  }

  private constructor(directory: string, options: DiskSpaceOptions) {
    this.directory = directory;
    this.#options = options;
    this.#tasks = new BackgroundTasks(options.clock, options.logger);
    this.#openedMs = options.clock.monotonic();
  }

  get #reservePath(): string {
    return `${this.directory}/${RESERVE_FILE}`;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether `freeSpaceFor` has anything to release. */
  get hasReserve(): boolean {
    return this.#heldBytes > 0;
  }

  start(): void {
    if (!Number.isFinite(this.#leftBytes) && !this.#isFull) return;
    this.#tasks.every(CHECK_INTERVAL_MS, 'the free space check', () => this.check());
    this.#tasks.every(REACT_INTERVAL_MS, REACTION, () => this.#react());
  }

  async stop(): Promise<void> {
    this.#tasks.stop();
    await this.#tasks.settled();
    await this.#checking;
  }

  /**
   * Deducts an append from the remaining space before it is written. Throws a `DiskFullError` if there is not enough
   * space.
   */
  take(bytes: number, isOfCoordinator: boolean): void {
    this.spend(bytes);
    const isRefused = isOfCoordinator ? this.#isExhausted : this.#isFull || this.#leftBytes < 0;
    if (!isRefused) return;
    if (!this.#isFull) this.#refusedBytes = bytes;
    throw new DiskFullError(this.directory);
  }

  /** Whether `bytes` can be written without using the reserve, as of the last check. */
  hasSpaceFor(bytes: number): boolean {
    return !this.#isFull && bytes <= this.#leftBytes;
  }

  /** Deducts `bytes` from the remaining space. Call this directly for writes other than appends. */
  spend(bytes: number): void {
    this.#leftBytes -= bytes;
    if (this.#leftBytes < this.#checkBelowBytes) void this.check();
  }

  /**
   * Call this when a write to `path` has found the disk full, because another program has filled it since the last check.
   * Rejects further appends, and releases part of the reserve. Returns whether the write is worth repeating.
   */
  async freeSpaceFor(path: string): Promise<boolean> {
    if (path === this.#reservePath || path.endsWith(PROBE_FILE)) return false;
    this.#freeing ??= this.#free().finally(() => {
      this.#freeing = undefined;
    });
    return this.#freeing;
  }

  async #free(): Promise<boolean> {
    const heldBytes = this.#heldBytes;
    await this.#checking;
    if (this.#heldBytes < heldBytes) return true;
    if (this.#heldBytes === 0) return false;
    this.#becomeFull('a write has found no space');
    await this.#release();
    return true;
  }

  /** Checks the free disk space against the size of the reserve. Concurrent calls share a single check. */
  check(): Promise<void> {
    if (this.#freeing !== undefined) return this.#checking ?? Promise.resolve();
    this.#checking ??= this.#check()
      .catch((err: unknown) => {
        this.#options.logger.warn(
          { err, directory: this.directory },
          'failed to read the free space of a log directory',
        );
      })
      .finally(() => {
        this.#checking = undefined;
      });
    return this.#checking;
  }

  async #check(): Promise<void> {
    const { fs, clock } = this.#options;
    const { totalBytes, usableBytes } = await fs.space(this.directory);
    // In-memory storage and some mounts have no size, but may have been marked as full because a write failed at startup.
    if (totalBytes === Number.MAX_SAFE_INTEGER || totalBytes < 0) {
      if (this.#isFull && (await this.#canWrite())) this.#becomeWritable();
      return;
    }
    this.totalBytes = totalBytes;
    const reserveBytes = Math.min(this.#options.reserveBytes, Math.floor(totalBytes * MAX_PART));
    const wantedBytes = reserveBytes + this.#refusedBytes;
    this.#refusedBytes = 0;
    if (usableBytes < wantedBytes) this.#becomeFull(`${usableBytes} of ${totalBytes} bytes are free`);
    if (usableBytes < reserveBytes / 2) await this.#release();
    else if (usableBytes + this.#heldBytes > ENOUGH_RESERVES * reserveBytes) {
      const isNew = clock.monotonic() < this.#openedMs + PLENTY_MS;
      const mayWait = isNew && !this.#isFull && usableBytes > PLENTY_OF_RESERVES * reserveBytes;
      const dueBytes = mayWait ? Math.min(reserveBytes, FIRST_RESERVE_BYTES) : reserveBytes;
      if (this.#heldBytes >= dueBytes || (await this.#makeReserve(dueBytes))) this.#becomeWritable();
    }
    this.#isExhausted = this.#isFull && this.#heldBytes < reserveBytes / 2;
    this.#leftBytes = (await fs.space(this.directory)).usableBytes - reserveBytes;
    this.#checkBelowBytes = this.#leftBytes / 2;
  }

  /**
   * Releases half of the reserve. If other programs use up that space, the other half is still available for the next
   * startup.
   */
  async #release(): Promise<void> {
    if (this.#heldBytes === 0) return;
    const { fs } = this.#options;
    const restBytes = Math.floor(this.#heldBytes / 2);
    if (restBytes < MIN_RESERVE_BYTES) await fs.remove(this.#reservePath);
    else {
      const file = await fs.open(this.#reservePath);
      await file.truncate(restBytes).finally(() => file.close());
    }
    this.#heldBytes = restBytes < MIN_RESERVE_BYTES ? 0 : restBytes;
  }

  /**
   * Checks for space by writing a test file, because the reported free space does not reflect disk quotas or a lack of
   * inodes.
   */
  async #canWrite(): Promise<boolean> {
    const { fs } = this.#options;
    const path = `${this.directory}/${PROBE_FILE}`;
    try {
      await fs.writeFile(path, 'x');
      return true;
    } catch (error) {
      return !isOutOfSpace(error);
    } finally {
      await fs.remove(path).catch(() => {});
    }
  }

  async #react(): Promise<void> {
    if (!this.#isFull && !this.#mustReact) return;
    this.#mustReact = true;
    await this.react();
    this.#mustReact = false;
  }

  #changed(): void {
    this.#mustReact = true;
    this.#tasks.start(REACTION, () => this.#react());
  }

  #becomeFull(reason: string): void {
    if (this.#isFull) return;
    this.#isFull = true;
    this.#options.logger.error(
      { directory: this.directory },
      `the disk of ${this.directory} is nearly full (${reason}): the broker serves reads, but rejects new records with ` +
        'KAFKA_STORAGE_ERROR; delete topics or records, shorten their retention, or enlarge the disk; writes then resume ' +
        'automatically; for tiered topics, shorten the local retention instead, and check that their uploads work',
    );
    this.#changed();
  }

  #becomeWritable(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#options.logger.info({ directory: this.directory }, 'disk space is available again; accepting new records');
    this.#changed();
  }

  /** Refills the reserve file. Returns false if there is not enough space, for instance because of a quota. */
  async #makeReserve(bytes: number): Promise<boolean> {
    const { fs, clock } = this.#options;
    if (clock.monotonic() < this.#nextTryMs) return false;
    this.#nextTryMs = clock.monotonic() + RETRY_MS;
    // The reported free space does not reflect disk quotas, so only a successful write proves that space is available
    // again.
    const writtenBytes = this.#isFull ? ENOUGH_RESERVES * bytes : bytes;
    // Fill the file with random bytes, because zeros would take up no space on a file system that uses compression.
    const piece = systemRandom.bytes(PIECE_BYTES);
    const file = await fs.open(this.#reservePath, { create: true });
    try {
      for (let at = 0; at < writtenBytes; at += piece.length) {
        await file.write([piece.subarray(0, writtenBytes - at)], at);
      }
      this.#heldBytes = bytes;
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return false;
    } finally {
      await file.truncate(this.#heldBytes);
      await file.close();
    }
    return this.#canWrite();
  }
}
