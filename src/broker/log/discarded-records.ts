/**
 * When a follower truncates its log, saves the removed records to files in the partition directory, and keeps track of
 * those files (ADR 0085).
 */
import { DiskFullError, isOutOfSpace } from './directories/disk-space.ts';
import { offsetOfKept } from './directories/file-names.ts';
import { expiryNow, type LogOptions } from './log-options.ts';
import type { LogState } from './log-state.ts';
import { copyFile, keepBytes, unusedKeptPath } from './recovery/damage.ts';
import type { Segment } from './segments/segment.ts';

/** Describes why a follower is truncating its log. */
export interface Discard {
  /** The reason for the truncation, phrased so that it can follow "truncating the log because" in a log message. */
  readonly reason: string;
  /**
   * Whether the records may have been committed even though the leader does not have them. Such records are never
   * truncated without first being saved.
   */
  readonly isLoss: boolean;
  /** Whether the records must be saved even so, because the leader's disk may have the only other copy. */
  readonly mustSave?: boolean;
}

/** The tail of a segment: its batches from `position` to the end of the file. */
interface Tail {
  readonly segment: Segment;
  readonly position: number;
  readonly offset: number;
}

/** `.truncated` files are deleted at this age, or after `retention.ms` if that is shorter. */
const MAX_TRUNCATED_AGE_MS = 7 * 24 * 60 * 60 * 1000;

export class DiscardedRecords {
  readonly #log: LogState;
  readonly #options: LogOptions;
  /** The names of the saved files. Names are stored instead of paths because the directory may be renamed. */
  readonly #names: Set<string>;

  constructor(log: LogState, options: LogOptions, names: Iterable<string>) {
    this.#log = log;
    this.#options = options;
    this.#names = new Set(names);
  }

  /** The paths of the files with records that may have been committed. Only the operator deletes them. */
  get lostFiles(): string[] {
    return [...this.#names].filter(isLostFile).map((name) => this.#pathOf(name));
  }

  /**
   * Saves a durable copy of the records at and above `offset`, and logs a message about the upcoming truncation. Runs
   * in the log's queue.
   * @returns a promise that rejects with a `DiskFullError` if records that may have been committed cannot be saved; in
   * that case, the log must not be truncated
   */
  async save(offset: number, { reason, isLoss, mustSave = isLoss }: Discard): Promise<void> {
    const { name, logEndOffset, highWatermark, storage } = this.#log;
    if (offset >= logEndOffset) return;
    const tails = await this.#tailsFrom(offset);
    const bytes = tails.reduce((sum, { segment, position }) => sum + segment.sizeInBytes - position, 0);
    const files = await this.#copy(tails, bytes, isLoss, mustSave);
    const what = `offsets ${offset} to ${logEndOffset - 1} of ${name}`;
    if (files === undefined && mustSave) {
      throw new DiskFullError(
        storage.directory,
        `${what} may have been acknowledged and must be saved before they are truncated, but ${bytes} bytes do not fit ` +
          `in ${storage.directory}; free disk space to let this replica rejoin the ISR`,
      );
    }
    const { logger } = this.#options;
    const fields = { log: name, fromOffset: offset, logEndOffset, highWatermark, bytes, files };
    const message = `truncating ${what} because ${reason}`;
    if (files === undefined) logger.warn(fields, `${message}; there is no disk space for a copy`);
    else if (!isLoss || files.length === 0) logger.info(fields, message);
    else {
      logger.warn(
        fields,
        `${message}; these records may have been acknowledged, and are saved: read them with ` +
          `samsa dump-log --print-data-log ${files.join(' ')}`,
      );
    }
  }

  /**
   * Stops tracking the files that the operator has deleted, and deletes expired `.truncated` files.
   * @param isInSync whether the replica is in the ISR; until then, the leader may turn out to lack the records
   */
  async expire(isInSync: boolean): Promise<void> {
    const { storage, config } = this.#log;
    const hasRetention = config.cleanupPolicy.has('delete') && config.retentionMs >= 0;
    const maxAgeMs = hasRetention ? Math.min(config.retentionMs, MAX_TRUNCATED_AGE_MS) : MAX_TRUNCATED_AGE_MS;
    for (const name of [...this.#names]) {
      const path = this.#pathOf(name);
      if (await storage.fs.exists(path)) {
        if (isLostFile(name) || !isInSync) continue;
        const { modifiedMs } = await storage.fs.stat(path);
        if (expiryNow(this.#options) - modifiedMs <= maxAgeMs) continue;
        await storage.fs.remove(path);
        this.#options.logger.info({ log: this.#log.name, path }, 'deleted an expired copy of truncated records');
      }
      this.#names.delete(name);
    }
  }

  /**
   * Durably copies the `.truncated` files of a log that this one replaces, unless it has them already. The copies keep
   * their age. `.lost` files need no copy, because they outlive their log. Runs in the log's queue.
   */
  async inherit(other: DiscardedRecords): Promise<void> {
    const { fs, directory } = this.#log.storage;
    const { diskSpace } = this.#options;
    for (const name of [...other.#names]) {
      const offset = offsetOfKept(name, '.truncated');
      if (offset === undefined || !(await fs.exists(other.#pathOf(name)))) continue;
      const { size, modifiedMs } = await fs.stat(other.#pathOf(name));
      const own = (await fs.exists(this.#pathOf(name))) ? await fs.stat(this.#pathOf(name)) : undefined;
      // The time is set after the flush, so an interrupted copy does not match.
      if (own?.size === size && own.modifiedMs === modifiedMs) continue;
      if (diskSpace?.hasSpaceFor(size) === false) throw new DiskFullError(directory);
      diskSpace?.spend(size);
      const path = await unusedKeptPath(fs, directory, offset, '.truncated');
      await copyFile(fs, other.#pathOf(name), path).catch(async (error: unknown) => {
        await fs.remove(path);
        throw error;
      });
      this.#names.add(path.slice(directory.length + 1));
      await fs.setModifiedMs(path, modifiedMs);
    }
    if (other.isEmpty) return;
    await fs.syncDirectory(directory).catch((error: unknown) => {
      throw this.#log.fail(error, 'flush');
    });
  }

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  async #tailsFrom(offset: number): Promise<Tail[]> {
    const { segments } = this.#log;
    const tails: Tail[] = [];
    for (const segment of [...segments.values(segments.floor(offset)?.[0] ?? 0)]) {
      const position = offset > segment.baseOffset ? await segment.positionOf(offset) : 0;
      const tail = { segment, position, offset: Math.max(offset, segment.baseOffset) };
      if (position < segment.sizeInBytes) tails.push(tail);
    }
    return tails;
  }

  /**
   * Copies the records to one file per segment and returns the file paths, or undefined if there is not enough disk
   * space.
   */
  async #copy(
    tails: readonly Tail[],
    bytes: number,
    isLoss: boolean,
    mustSave: boolean,
  ): Promise<string[] | undefined> {
    if (tails.length === 0) return [];
    const { storage } = this.#log;
    const { diskSpace } = this.#options;
    // Unless the records may have been committed, the copy is only a precaution. In that case, require free space of
    // twice the copy's size, so that enough remains for replication.
    if (diskSpace?.hasSpaceFor(mustSave ? bytes : 2 * bytes) === false) return undefined;
    diskSpace?.spend(bytes);
    const suffix = isLoss ? '.lost' : '.truncated';
    const paths: string[] = [];
    try {
      for (const { segment, position, offset } of tails) {
        paths.push(await keepBytes(segment, storage, { position, end: segment.sizeInBytes, offset, suffix }));
      }
      await storage.fs.syncDirectory(storage.directory);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      for (const path of paths) await storage.fs.remove(path);
      return undefined;
    }
    for (const path of paths) this.#names.add(path.slice(storage.directory.length + 1));
    return paths;
  }

  #pathOf(name: string): string {
    return `${this.#log.storage.directory}/${name}`;
  }
}

function isLostFile(name: string): boolean {
  return offsetOfKept(name, '.lost') !== undefined;
}
