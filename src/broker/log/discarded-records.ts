import { basename, dirname } from 'node:path';
import { shellCommand } from '../../common/text/wording.ts';
import { DiskFullError, isOutOfSpace } from './directories/disk-space.ts';
import { isSalvage, LOSS_MARKER } from './directories/file-names.ts';
import { expiryNow, type LogOptions } from './log-options.ts';
import type { LogState } from './log-state.ts';
import { copyFile, markLoss, salvage, unusedSalvagePath } from './recovery/salvage.ts';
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

/** Salvage files are deleted at this age, or after `retention.ms` if that is shorter. */
const MAX_AGE_MS = 7 * 24 * 60 * 60 * 1000;

/**
 * Saves the records that a follower truncates, and decides how long a log keeps its salvage files (ADR 0085). They
 * expire, unless the log has a loss that the operator has not accepted.
 */
export class DiscardedRecords {
  readonly #log: LogState;
  readonly #options: LogOptions;
  /** Runs a change exclusively in the log's queue. */
  readonly #alone: (run: () => Promise<void>) => Promise<void>;
  /** The names of the saved files. Names are stored instead of paths because the directory may be renamed. */
  readonly #names: Set<string>;
  /** Whether the directory has the `LOSS_MARKER`. */
  #isLoss: boolean;

  /** @param names the files in the log's directory */
  constructor(
    log: LogState,
    options: LogOptions,
    names: readonly string[],
    alone: (run: () => Promise<void>) => Promise<void>,
  ) {
    this.#alone = alone;
    this.#log = log;
    this.#options = options;
    this.#names = new Set(names.filter(isSalvage));
    this.#isLoss = names.includes(LOSS_MARKER);
  }

  /** The paths of the files with records that may have been committed. Only the operator deletes them. */
  get lostFiles(): string[] {
    return this.#isLoss ? Array.from(this.#names, (name) => this.#pathOf(name)) : [];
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
          shellCommand`samsa dump-log --print-data-log ${files}`,
      );
    }
  }

  /**
   * Stops tracking the files that the operator has deleted, and deletes the expired ones.
   * @param isInSync whether the replica is in the ISR; until then, the leader may turn out to lack the records
   */
  async expire(isInSync: boolean): Promise<void> {
    const { storage, config, holes } = this.#log;
    const hasRetention = config.cleanupPolicy.has('delete') && config.retentionMs >= 0;
    const maxAgeMs = hasRetention ? Math.min(config.retentionMs, MAX_AGE_MS) : MAX_AGE_MS;
    for (const name of [...this.#names]) {
      const path = this.#pathOf(name);
      if (await storage.fs.exists(path)) {
        if (this.#isLoss || !holes.isEmpty || !isInSync) continue;
        const { modifiedMs } = await storage.fs.stat(path);
        if (expiryNow(this.#options) - modifiedMs <= maxAgeMs) continue;
        await storage.fs.remove(path);
        this.#options.logger.info({ log: this.#log.name, path }, 'deleted an expired copy of truncated records');
      }
      this.#names.delete(name);
    }
    if (!this.#isLoss || this.#names.size > 0) return;
    await this.#alone(async () => {
      if (this.#names.size > 0) return;
      await storage.fs.remove(this.#pathOf(LOSS_MARKER));
      this.#isLoss = false;
    });
  }

  /**
   * Durably copies the salvage files of a log that this one replaces, unless it has them already. The copies keep
   * their age. Lost records need no copy, because they outlive their log. Runs in the log's queue.
   */
  async inherit(other: DiscardedRecords): Promise<void> {
    const { fs, directory } = this.#log.storage;
    const { diskSpace } = this.#options;
    if (other.isEmpty || other.#isLoss) return;
    for (const name of [...other.#names]) {
      if (!(await fs.exists(other.#pathOf(name)))) continue;
      const { size, modifiedMs } = await fs.stat(other.#pathOf(name));
      const own = (await fs.exists(this.#pathOf(name))) ? await fs.stat(this.#pathOf(name)) : undefined;
      // The time is set after the flush, so an interrupted copy does not match.
      if (own?.size === size && own.modifiedMs === modifiedMs) continue;
      if (diskSpace?.hasSpaceFor(size) === false) throw new DiskFullError(directory);
      diskSpace?.spend(size);
      const path = await unusedSalvagePath(fs, directory, Number.parseInt(name, 10));
      await copyFile(fs, other.#pathOf(name), path).catch(async (error: unknown) => {
        await fs.remove(path);
        throw error;
      });
      this.#names.add(path.slice(directory.length + 1));
      await fs.setModifiedMs(path, modifiedMs);
    }
    await fs.syncDirectory(directory).catch((error: unknown) => {
      throw this.#log.fail(error, 'flush');
    });
  }

  /** Moves a salvage file into the log's directory, where it expires once the replica is in sync. */
  async adopt(from: string): Promise<void> {
    const { fs, directory } = this.#log.storage;
    const path = await unusedSalvagePath(fs, directory, Number.parseInt(basename(from), 10));
    await fs.rename(from, path);
    this.#names.add(basename(path));
    for (const changed of [directory, dirname(from)]) await fs.syncDirectory(changed);
  }

  get isEmpty(): boolean {
    return this.#names.size === 0 && !this.#isLoss;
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
    const paths: string[] = [];
    try {
      for (const { segment, position, offset } of tails) {
        paths.push(await salvage(segment, storage, { position, end: segment.sizeInBytes, offset }));
      }
      if (isLoss) await markLoss(storage.fs, storage.directory);
      await storage.fs.syncDirectory(storage.directory);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      for (const path of paths) await storage.fs.remove(path);
      return undefined;
    }
    for (const path of paths) this.#names.add(path.slice(storage.directory.length + 1));
    this.#isLoss ||= isLoss;
    return paths;
  }

  #pathOf(name: string): string {
    return `${this.#log.storage.directory}/${name}`;
  }
}
