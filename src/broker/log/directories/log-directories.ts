import { KafkaError } from '../../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { diskAdvice } from '../../../common/platform/files/disk-advice.ts';
import { type FileSystem, isFileSystemError } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { LogDirectory } from './log-directory.ts';
import type { LogManagerOptions } from './log-manager-options.ts';

export interface LogDirectoriesOptions
  extends Pick<LogManagerOptions, 'dirs' | 'directoryIds' | 'offlineDirs' | 'isCordoned'> {
  readonly fs: FileSystem;
  readonly logger: Logger;
  /** Called once for each directory whose disk fails. */
  readonly onFailure: (home: LogDirectory, error: KafkaError) => void;
}

/** The broker's log directories: chooses one for each new log, and tracks which are offline after a disk failure. */
export class LogDirectories {
  readonly all: readonly LogDirectory[];
  readonly #options: LogDirectoriesOptions;

  constructor(options: LogDirectoriesOptions) {
    const { dirs, directoryIds, offlineDirs, fs, logger } = options;
    this.#options = options;
    this.all = dirs.map((path) => new LogDirectory(path, directoryIds?.get(path), fs, logger));
    for (const home of this.all) home.isOffline = offlineDirs?.has(home.path) === true;
  }

  /** Whether the directory is cordoned, which means that new logs should not be placed in it. */
  isCordoned(path: string): boolean {
    return this.#options.isCordoned?.(path) === true;
  }

  /**
   * Chooses the directory for a new log: the requested one, or else the uncordoned directory with the fewest logs.
   * Returns undefined if all directories are offline.
   */
  forNewLog(tp: TopicPartition, directoryId: string | undefined): LogDirectory | undefined {
    const online = this.all.filter(({ isOffline }) => !isOffline);
    if (directoryId !== undefined) {
      const requested = online.find(({ id }) => id === directoryId);
      if (requested !== undefined) return requested;
      if (online.length < this.all.length) {
        throw new KafkaError(
          'KAFKA_STORAGE_ERROR',
          `${partitionName(tp)} may be in an offline log directory (directory.id ${directoryId}); repair it and restart the broker`,
        );
      }
    }
    const open = online.filter(({ path }) => !this.isCordoned(path));
    return (open.length > 0 ? open : online).sort((a, b) => a.logCount - b.logCount)[0];
  }

  async forEachOnline(run: (home: LogDirectory) => Promise<void>): Promise<void> {
    for (const home of this.all) if (!home.isOffline) await this.orOffline(home, () => run(home));
  }

  /** Takes the directory offline if `run` fails with a disk error. */
  async orOffline(home: LogDirectory, run: () => Promise<unknown>): Promise<void> {
    try {
      await run();
    } catch (error) {
      if (!isFileSystemError(error)) throw error;
      const message = `the log directory ${home.path} cannot be read or written: ${error.message}`;
      this.takeOffline(home, new KafkaError('KAFKA_STORAGE_ERROR', message, { cause: error }));
    }
  }

  takeOffline(home: LogDirectory, error: KafkaError): void {
    if (home.isOffline) return;
    home.isOffline = true;
    const advice = diskAdvice(error, home.path) ?? 'repair the disk';
    this.#options.logger.error(
      { directory: home.path, err: error },
      `a log directory failed and is offline; ${advice}; then restart the broker`,
    );
    this.#options.onFailure(home, error);
  }
}
