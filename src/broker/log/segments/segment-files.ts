import { KafkaError } from '../../../../protocol/errors.ts';
import { Mutex } from '../../../common/async/mutex.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import { type FileSystem, isRefusal } from '../../../common/platform/files/file-system.ts';
import { type SegmentSuffix, segmentFileName, type TransientSuffix } from '../directories/file-names.ts';
import type { IndexCache } from './index-cache.ts';
import type { OpenFiles } from './open-files.ts';

/**
 * The path of a log's directory, together with the services used to access its files. The directory is renamed when the
 * log is deleted.
 */
export interface LogStorage {
  readonly fs: FileSystem;
  readonly indexes: IndexCache;
  readonly files: OpenFiles;
  directory: string;
  /** Set while the directory is being renamed. Wait for this promise before reading `directory`. */
  moving?: Promise<void>;
  /** Rejects with a `KafkaError` if a segment's file cannot be opened because the oldest ones were deleted by hand. */
  checkDeleted?: (baseOffset: number) => Promise<void>;
  /** For each base offset, the segment that currently owns the `.deleted` files named after that offset. */
  deleted?: Map<IntegerKey, SegmentFiles>;
}

/** Thrown if a working disk refuses to rename a log's directory. The log is unchanged, and has not failed. */
export class RenameRefusedError extends KafkaError {
  constructor(directory: string, cause: unknown) {
    super('KAFKA_STORAGE_ERROR', `the directory ${directory} cannot be renamed (${codeOf(cause)})`, { cause });
  }
}

/** Renames the directory of an open log. Attempts to open its files wait until the rename completes. */
export async function renameDirectory(storage: LogStorage, directory: string, timeoutMs?: number): Promise<void> {
  const renamed = storage.fs.rename(storage.directory, directory, timeoutMs).then(() => {
    storage.directory = directory;
  });
  // Ignore the error here, because the `await` below passes it on to the caller.
  storage.moving = renamed.catch(() => {});
  await renamed.catch((error: unknown) => {
    throw isRefusal(error) ? new RenameRefusedError(storage.directory, error) : error;
  });
}

const SUFFIXES = ['.log', '.index', '.timeindex', '.txnindex'] as const;

/**
 * Manages the files of a segment, whose paths can change while they are in use. The file names get a suffix during
 * compaction and after the segment is removed from the log, and the log's directory can be renamed.
 */
export class SegmentFiles {
  readonly storage: LogStorage;
  readonly baseOffset: number;
  /**
   * The temporary suffix of the segment's files, used while compaction is creating the segment and after the segment
   * has been removed from the log.
   */
  #suffix: TransientSuffix | '';
  #renamed: Promise<void> = Promise.resolve();
  readonly #mutex = new Mutex();

  constructor(storage: LogStorage, baseOffset: number, suffix: TransientSuffix | '') {
    this.storage = storage;
    this.baseOffset = baseOffset;
    this.#suffix = suffix;
  }

  path(suffix: SegmentSuffix): string {
    return `${this.storage.directory}/${segmentFileName(this.baseOffset, suffix)}${this.#suffix}`;
  }

  /**
   * Runs changes to the files one at a time, so that no file is left under an old name. Paths obtained from `path` in
   * the same event loop iteration as this call are still valid when `change` runs.
   */
  inOrder(change: () => Promise<void>): Promise<void> {
    return this.#mutex.run(change);
  }

  /**
   * Renames the files, starting with the `.log` file, because recovery from an interrupted segment swap relies on this
   * order. Files that are already open stay usable.
   */
  changeSuffix(suffix: TransientSuffix | ''): Promise<void> {
    const { fs } = this.storage;
    const before = SUFFIXES.map((file) => this.path(file));
    this.#suffix = suffix;
    if (suffix === '.deleted') {
      this.storage.deleted = (this.storage.deleted ?? new Map()).set(integerKey(this.baseOffset), this);
    }
    const after = SUFFIXES.map((file) => this.path(file));
    this.#renamed = this.inOrder(async () => {
      for (const [at, path] of before.entries()) if (await fs.exists(path)) await fs.rename(path, after[at]!);
    });
    return this.#renamed;
  }

  remove(): Promise<void> {
    if (this.#isGone) return Promise.resolve();
    if (this.#suffix === '.deleted') this.storage.deleted?.delete(integerKey(this.baseOffset));
    const paths = SUFFIXES.map((file) => this.path(file));
    return this.inOrder(async () => {
      await Promise.all(paths.map((path) => this.storage.fs.remove(path)));
    });
  }

  /** Whether the segment has been removed from its log, so that its files may disappear at any time. */
  get isRemoved(): boolean {
    return this.#suffix === '.deleted';
  }

  /** Whether the files were removed, or overwritten by the files of this segment's compacted replacement. */
  get #isGone(): boolean {
    return this.#suffix === '.deleted' && this.storage.deleted?.get(integerKey(this.baseOffset)) !== this;
  }

  /** Accesses a file by path, retrying if it was renamed in the meantime. */
  async at<T>(go: () => Promise<T>): Promise<T> {
    for (;;) {
      const renamed = this.#renamed;
      await renamed;
      await this.storage.moving;
      if (this.#isGone) throw Object.assign(new Error(`${this.path('.log')} was deleted`), { code: 'ENOENT' });
      const { directory } = this.storage;
      try {
        return await go();
      } catch (error) {
        if (codeOf(error) !== 'ENOENT') throw error;
        await this.storage.moving;
        if (renamed === this.#renamed && directory === this.storage.directory) throw error;
      }
    }
  }

  /**
   * Runs the file operation `go`, and ignores its failure if the segment's files were removed before or during the
   * call.
   */
  async unlessGone(go: () => Promise<void>): Promise<void> {
    try {
      if (!this.#isGone) await go();
    } catch (error) {
      if (codeOf(error) !== 'ENOENT' || !this.#isGone) throw error;
    }
  }

  /** Like `at`, but returns `undefined` if the file does not exist. */
  async ifExists<T>(go: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.at(go);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined;
      throw error;
    }
  }

  /** When the `.log` was last modified; `undefined` if it does not exist. */
  async modifiedMs(): Promise<number | undefined> {
    return (await this.ifExists(() => this.storage.fs.stat(this.path('.log'))))?.modifiedMs;
  }

  async setModifiedMs(modifiedMs: number): Promise<void> {
    for (const file of ['.log', '.index', '.timeindex'] as const) {
      await this.storage.fs.setModifiedMs(this.path(file), modifiedMs);
    }
  }
}
