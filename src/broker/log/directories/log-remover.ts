import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { inParallel } from '../../../common/async/in-parallel.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { Log } from '../log.ts';
import { type HeldLog, type LogLocation, pathOf } from '../log-opener.ts';
import { removedDirectoryName } from './file-names.ts';
import type { LogDirectory } from './log-directory.ts';
import { removeLogFiles } from './log-files.ts';

export interface LogRemoverOptions {
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tasks: BackgroundTasks;
  /** Generates a unique ID of 32 hex digits for the name of a renamed log directory. */
  readonly uniqueId: () => string;
}

/**
 * Deletes logs. A log's directory is renamed immediately, so that a crash leaves nothing that looks like a log. Readers
 * can still use its files until they are removed after `file.delete.delay.ms`.
 */
export class LogRemover {
  readonly #options: LogRemoverOptions;
  readonly #renamed = new Map<Log, Timer>();

  constructor(options: LogRemoverOptions) {
    this.#options = options;
  }

  /**
   * Renames a log's directory and removes it later. The caller must remove the log from the checkpoints. If the disk
   * fails, the log is just closed, and is treated as a stray once the disk is repaired.
   */
  async remove({ log, home }: HeldLog): Promise<void> {
    const { clock, fs, logger, tasks } = this.#options;
    if (home.isOffline) return log.abandon();
    const directory = this.#nameFor(log.topicPartition, home, '-delete');
    try {
      await log.moveAway(directory);
    } catch {
      // The error has already been logged, so just close the log.
      await log.abandon();
      return;
    }
    for (const path of log.discarded.lostFiles) home.orphanedFiles.add(path);
    const timer = clock.after(log.config.fileDeleteDelayMs, () => {
      this.#renamed.delete(log);
      tasks.start('removing a deleted log', async () => {
        await log.abandon();
        await removeLogFiles(fs, directory, home.orphanedFiles, logger);
      });
    });
    this.#renamed.set(log, timer);
  }

  /**
   * Sets aside a log that does not belong to this broker, and returns its new path. It is never removed automatically.
   */
  async setAside({ log, home }: HeldLog): Promise<string> {
    const directory = this.#nameFor(log.topicPartition, home, '-stray');
    // If the log is restored later, a clean shutdown in between must also hold for it.
    if (!log.isClosed) await log.flush();
    await log.moveAway(directory);
    await log.abandon();
    return directory;
  }

  /** Like `setAside`, for a log that could not be loaded. */
  async setUnreadAside({ topicPartition, home }: LogLocation): Promise<void> {
    const directory = this.#nameFor(topicPartition, home, '-stray');
    await this.#options.fs.rename(pathOf(topicPartition, home), directory);
    this.#options.logger.warn({ directory }, 'set aside an unreadable log');
  }

  /** Cancels pending removals; the next startup completes them. */
  async close(parallelism: number): Promise<void> {
    for (const timer of this.#renamed.values()) timer.cancel();
    await inParallel([...this.#renamed.keys()], parallelism, async (log) => {
      try {
        await log.closeMovedAway();
      } catch (err) {
        this.#options.logger.warn(
          { err, log: log.directory },
          'a deleted log could not be closed; its files will be removed later',
        );
      }
    });
  }

  #nameFor(tp: TopicPartition, home: LogDirectory, suffix: '-delete' | '-stray'): string {
    return `${home.path}/${removedDirectoryName(tp, this.#options.uniqueId(), suffix)}`;
  }
}
