/**
 * Locks the `.lock` file in every directory that the broker writes to, so that no other Apache Kafka or Samsa broker
 * can use the directory at the same time.
 */
import type { FileLock } from '../../../common/platform/files/file-lock.ts';
import { LockHeldError } from '../../../common/platform/files/file-lock.ts';
import { type FileSystem, isFileSystemError } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';

export const LOCK_FILE = '.lock';

/** Thrown if another broker holds the lock on a directory. */
export class DirectoryInUseError extends Error {
  override readonly name = 'DirectoryInUseError';
  readonly code = 'DIRECTORY_IN_USE';
}

export interface LockedDirectories {
  /** The directories that cannot be used because of a disk error, each mapped to its error. */
  readonly failed: ReadonlyMap<string, Error>;
  /** Whether any of the directories is on a disk that ignores the case of file names. */
  readonly ignoresCase: boolean;
  release(): Promise<void>;
}

/**
 * Creates missing directories and locks them all, except those with disk errors. A `.lock` file left by a stopped
 * broker has no effect.
 * @param directories absolute paths
 * @returns rejects with a `DirectoryInUseError` that names the directory and the other process; all locks are then
 * released
 */
export async function lockDirectories(
  directories: Iterable<string>,
  fs: FileSystem,
  logger: Logger,
): Promise<LockedDirectories> {
  const locks: FileLock[] = [];
  const failed = new Map<string, Error>();
  let ignoresCase = false;
  const release = async (): Promise<void> => {
    for (const lock of locks.splice(0)) await lock.release();
  };

  for (const directory of new Set(directories)) {
    try {
      locks.push(await lockDirectory(directory, fs));

      // The file system is case-insensitive if it finds the lock file under an uppercase name that it does not list.
      const twin = LOCK_FILE.toUpperCase();
      const isListed = fs.startup.list(directory).some(({ name }) => name === twin);
      if (!isListed && (await fs.exists(`${directory}/${twin}`))) ignoresCase = true;
    } catch (error) {
      if (!isFileSystemError(error)) {
        await release();
        throw error;
      }
      failed.set(directory, error);
    }
  }

  const weakness = locks.find((lock) => lock.weakness !== undefined)?.weakness;
  if (weakness !== undefined) {
    logger.warn(
      { weakness },
      'the log directories are not locked against other processes; do not start a second broker on them',
    );
  }

  return { failed, ignoresCase, release };
}

async function lockDirectory(directory: string, fs: FileSystem): Promise<FileLock> {
  const path = `${directory}/${LOCK_FILE}`;
  try {
    await fs.makeDirectory(directory);
    return await fs.lock(path);
  } catch (error) {
    if (!(error instanceof LockHeldError)) throw error;
    const { holderPid } = error;
    const holder = holderPid === undefined ? 'another broker' : `another broker (process ${holderPid})`;
    throw new DirectoryInUseError(
      `${directory} is in use by ${holder}, which has locked ${path}; stop it, or change log.dirs. Deleting that file does not release the lock`,
    );
  }
}
