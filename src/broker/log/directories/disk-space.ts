/**
 * Keeps a part of a log dir's disk free for its repair. When the disk is nearly full, the logs refuse records. Reads and
 * changes of metadata continue, so topics can be deleted to make room. A reserve file protects this space from other
 * programs. It is released in halves when they fill the disk, also at a start, which needs some space itself.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { systemRandom } from '../../../common/platform/random.ts';

export interface DiskSpaceOptions {
  /** `samsa.log.dir.reserve.bytes`; 0 lets the logs fill the disk. */
  readonly reserveBytes: number;
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RESERVE_FILE = '.samsa-reserve';
const PROBE_FILE = '.samsa-probe';
const CHECK_INTERVAL_MS = 1_000;
/** So deletions take effect sooner than after `log.retention.check.interval.ms`. */
const REACT_INTERVAL_MS = 5_000;
const REACTION = 'the reaction to a nearly full disk';
/** On small disks the reserve is this part of the disk. */
const MAX_PART = 1 / 20;
/** Free space, in reserves, from which records are accepted again. One of them becomes the reserve file. */
const ENOUGH_RESERVES = 2.5;
const MIN_RESERVE_BYTES = 64 * 1024;
/** With this many reserves free, a start does not write the reserve file, so brokers that run for seconds never do. */
const PLENTY_OF_RESERVES = 64;
const PLENTY_MS = 10_000;
/** Between two attempts to complete the reserve, which may write it whole. */
const RETRY_MS = 5_000;
const PIECE_BYTES = 1024 * 1024;
const OUT_OF_SPACE: ReadonlySet<string | undefined> = new Set(['ENOSPC', 'EDQUOT']);

/** The log was not changed, and accepts records again when there is room. */
export class DiskFullError extends KafkaError {
  constructor(directory: string) {
    super('KAFKA_STORAGE_ERROR', `the disk of ${directory} is nearly full; delete topics or records, or enlarge it`);
  }
}

export class DiskSpace {
  readonly directory: string;
  /**
   * Called when the disk has become nearly full, regularly while it is, and when it has room again. After a failure it is
   * called again.
   */
  react: () => Promise<void> = async () => {};
  readonly #options: DiskSpaceOptions;
  readonly #tasks: BackgroundTasks;
  readonly #openedMs: number;
  #isFull = false;
  /** Even the records of coordinators would use up what metadata needs. */
  #isExhausted = false;
  /** The size of the reserve file. */
  #heldBytes = 0;
  #mustReact = false;
  /** What the logs may still append, as of the last check. */
  #leftBytes = Number.POSITIVE_INFINITY;
  #checkBelowBytes = Number.NEGATIVE_INFINITY;
  /** When the reserve may be completed. */
  #nextTryMs = Number.NEGATIVE_INFINITY;
  /** The size of the last refused append. */
  #refusedBytes = 0;
  #checking: Promise<void> | undefined;

  /** Releases some of the reserve if the disk is full. Call it before anything else is written to the directory. */
  static async open(directory: string, options: DiskSpaceOptions): Promise<DiskSpace> {
    const room = new DiskSpace(directory, options);
    if (options.reserveBytes === 0) return room;
    const { fs } = options;
    if (await fs.exists(room.#reservePath)) room.#heldBytes = (await fs.stat(room.#reservePath)).size;
    if (!(await room.#canWrite())) {
      await room.#release();
      room.#becomeFull('nothing can be written');
    }
    await room.check();
    return room;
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

  /** Begins to check the disk regularly. */
  start(): void {
    if (!Number.isFinite(this.#leftBytes) && !this.#isFull) return;
    this.#tasks.every(CHECK_INTERVAL_MS, 'the check of free space', () => this.check());
    this.#tasks.every(REACT_INTERVAL_MS, REACTION, () => this.#react());
  }

  async stop(): Promise<void> {
    this.#tasks.stop();
    await this.#tasks.settled();
    await this.#checking;
  }

  /** Counts an append before it is made. Throws a `DiskFullError` if there is no room for it. */
  take(bytes: number, isOfCoordinator: boolean): void {
    this.spend(bytes);
    const isRefused = isOfCoordinator ? this.#isExhausted : this.#isFull || this.#leftBytes < 0;
    if (!isRefused) return;
    if (!this.#isFull) this.#refusedBytes = bytes;
    throw new DiskFullError(this.directory);
  }

  /** Counts bytes that are written for other reasons. */
  spend(bytes: number): void {
    this.#leftBytes -= bytes;
    if (this.#leftBytes < this.#checkBelowBytes) void this.check();
  }

  /** Compares the free space with the reserve. Simultaneous calls share a check. */
  check(): Promise<void> {
    this.#checking ??= this.#check()
      .catch((err: unknown) => {
        this.#options.logger.warn({ err, directory: this.directory }, 'reading the free space of a log dir failed');
      })
      .finally(() => {
        this.#checking = undefined;
      });
    return this.#checking;
  }

  async #check(): Promise<void> {
    const { fs, clock } = this.#options;
    const { totalBytes, usableBytes } = await fs.space(this.directory);
    // Storage in memory has no limit, but may have refused writes at the start.
    if (totalBytes === Number.MAX_SAFE_INTEGER) {
      if (this.#isFull && (await this.#canWrite())) this.#hasRoom();
      return;
    }
    const reserveBytes = Math.min(this.#options.reserveBytes, Math.floor(totalBytes * MAX_PART));
    const wantedBytes = reserveBytes + this.#refusedBytes;
    this.#refusedBytes = 0;
    if (usableBytes < wantedBytes) this.#becomeFull(`${usableBytes} of ${totalBytes} bytes are free`);
    if (usableBytes < reserveBytes / 2) await this.#release();
    else if (usableBytes + this.#heldBytes > ENOUGH_RESERVES * reserveBytes) {
      const isNew = clock.monotonic() < this.#openedMs + PLENTY_MS;
      const mayWait = isNew && !this.#isFull && usableBytes > PLENTY_OF_RESERVES * reserveBytes;
      if (this.#heldBytes >= reserveBytes || (!mayWait && (await this.#makeReserve(reserveBytes)))) this.#hasRoom();
    }
    this.#isExhausted = this.#isFull && this.#heldBytes < reserveBytes / 2;
    this.#leftBytes = (await fs.space(this.directory)).usableBytes - reserveBytes;
    this.#checkBelowBytes = this.#leftBytes / 2;
  }

  /** Releases half of the reserve. If other programs use that up as well, the other half is left for another start. */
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

  /** Free space does not show a quota or a lack of inodes. */
  async #canWrite(): Promise<boolean> {
    const { fs } = this.#options;
    const path = `${this.directory}/${PROBE_FILE}`;
    try {
      await fs.writeFile(path, 'x');
      return true;
    } catch (error) {
      return !OUT_OF_SPACE.has(codeOf(error));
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
      `the disk of ${this.directory} is nearly full (${reason}): the broker serves reads, but refuses new records with ` +
        'KAFKA_STORAGE_ERROR; delete topics or records, shorten their retention, or enlarge the disk; writes then go on by ' +
        'themselves; for tiered topics, shorten the local retention instead, and check that their uploads work',
    );
    this.#changed();
  }

  #hasRoom(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#options.logger.info({ directory: this.directory }, 'the disk has room again, and new records are accepted');
    this.#changed();
  }

  /** Completes the reserve file. Returns false if there is not enough space, for instance because of a quota. */
  async #makeReserve(bytes: number): Promise<boolean> {
    const { fs, clock } = this.#options;
    if (clock.monotonic() < this.#nextTryMs) return false;
    this.#nextTryMs = clock.monotonic() + RETRY_MS;
    // A quota is not part of the free space, so only a write shows that there is room again.
    const writtenBytes = this.#isFull ? ENOUGH_RESERVES * bytes : bytes;
    // Zeros would take no space on a file system that compresses.
    const piece = systemRandom.bytes(PIECE_BYTES);
    const file = await fs.open(this.#reservePath, { create: true });
    try {
      for (let at = 0; at < writtenBytes; at += piece.length) {
        await file.write([piece.subarray(0, writtenBytes - at)], at);
      }
      this.#heldBytes = bytes;
    } catch (error) {
      if (!OUT_OF_SPACE.has(codeOf(error))) throw error;
      return false;
    } finally {
      await file.truncate(this.#heldBytes);
      await file.close();
    }
    return this.#canWrite();
  }
}
