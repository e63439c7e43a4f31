import { KafkaError } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';
import type { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { inParallel } from '../../../common/async/in-parallel.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import { type FileSystem, isRefusal } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../../common/platform/logging/repeated-warnings.ts';
import type { Log } from '../log.ts';
import { type HeldLog, type LogLocation, pathOf } from '../log-opener.ts';
import { RenameRefusedError } from '../segments/segment-files.ts';
import { isOutOfSpace } from './disk-space.ts';
import { removedDirectoryName } from './file-names.ts';
import type { LogDirectories } from './log-directories.ts';
import type { LogDirectory } from './log-directory.ts';
import { removeLogFiles } from './log-files.ts';
import { NameQueue } from './name-queue.ts';
import { copyLogFiles, removeInPlace } from './without-rename.ts';

export interface LogRemoverOptions {
  readonly directories: LogDirectories;
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tasks: BackgroundTasks;
  /** Generates a unique ID of 32 hex digits for the name of a renamed log directory. */
  readonly uniqueId: () => string;
}

/** A partition's place in a log directory. */
type Place = Pick<LogLocation, 'topicPartition' | 'home'>;

/**
 * How long a refused rename of an open log is retried. Waiting may not help, because a shared folder also counts the
 * broker's own memory-mapped indexes as open files.
 */
const RENAME_TIMEOUT_MS = 500;

/**
 * Deletes logs. A log's directory is renamed immediately, so that a crash leaves nothing that looks like a log. Readers
 * can still use its files until they are removed after `file.delete.delay.ms`. If the file system refuses the rename,
 * the log is removed in place instead.
 */
export class LogRemover {
  readonly #options: LogRemoverOptions;
  readonly #renamed = new Map<Log, { readonly timer: Timer; readonly remove: () => Promise<void> }>();
  /** The directories whose removal in place has not finished, by path. */
  readonly #unfinished = new Map<string, Place & { readonly keptIn: string }>();
  readonly #removals = new NameQueue();
  readonly #warnings: RepeatedWarnings;

  constructor(options: LogRemoverOptions) {
    this.#options = options;
    this.#warnings = new RepeatedWarnings(options.clock);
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
      await log.moveAway(directory, RENAME_TIMEOUT_MS);
    } catch (error) {
      // Any other error has already been logged, so just close the log.
      await log.abandon();
      if (error instanceof RenameRefusedError) {
        await this.removeInPlace(log.directory, { topicPartition: log.topicPartition, home });
      }
      return;
    }
    const remove = (): Promise<void> => {
      timer.cancel();
      this.#renamed.delete(log);
      return tasks.run('removing a deleted log', async () => {
        await log.abandon();
        await removeLogFiles(fs, directory, home.salvage, logger);
      });
    };
    const timer = clock.after(log.config.fileDeleteDelayMs, () => void remove());
    this.#renamed.set(log, { timer, remove });
  }

  /** Removes the renamed logs without waiting for `file.delete.delay.ms`. */
  async removeRenamed(): Promise<void> {
    await Promise.all([...this.#renamed.values()].map(({ remove }) => remove()));
  }

  /** Removes a closed log without renaming its directory. If that is refused too, `retry` and `vacate` finish it. */
  async removeInPlace(directory: string, place: Place): Promise<void> {
    this.#unfinished.set(directory, { ...place, keptIn: this.#nameFor(place.topicPartition, place.home, '-delete') });
    await this.#finish(directory);
  }

  /** Whether a removal in place can still finish. Those in an offline log directory cannot. */
  get hasUnfinished(): boolean {
    return [...this.#unfinished.values()].some(({ home }) => !home.isOffline);
  }

  async retry(): Promise<void> {
    for (const directory of [...this.#unfinished.keys()]) await this.#finish(directory);
  }

  /** Finishes the removal of the partition's previous log, if there is one. Rejects with KAFKA_STORAGE_ERROR. */
  async vacate(topicPartition: TopicPartition, home: LogDirectory): Promise<void> {
    const directory = pathOf(topicPartition, home);
    if (this.#unfinished.has(directory)) await this.#finish(directory);
    if (!this.#unfinished.has(directory)) return;
    throw new KafkaError(
      'KAFKA_STORAGE_ERROR',
      `${directory} holds a deleted log that cannot be removed yet: close the program that has its files open, or delete that directory`,
    );
  }

  #finish(directory: string): Promise<void> {
    const { directories, fs, logger } = this.#options;
    return this.#removals.run(directory, async () => {
      const place = this.#unfinished.get(directory);
      if (place === undefined || place.home.isOffline) return;
      const { topicPartition, home, keptIn } = place;
      await directories.orOffline(home, async () => {
        try {
          // A crash can leave the directory empty, and the next topic with this name would then inherit the offsets.
          if (directory === pathOf(topicPartition, home)) await home.forgetOffsets([topicPartition]);
          await removeInPlace(fs, directory, keptIn, home.salvage);
          this.#unfinished.delete(directory);
          await removeLogFiles(fs, keptIn, home.salvage, logger);
        } catch (err) {
          if (!isRefusal(err) && !isOutOfSpace(err)) throw err;
          this.#warnings.warn(directory, () =>
            logger.warn({ err, directory }, 'the files of a deleted log cannot be removed yet; will retry'),
          );
        }
      });
    });
  }

  /**
   * Renames the directory of a closed log, or copies it if that is refused. The copy gets its name only once it is
   * complete, and startup removes an incomplete one.
   */
  async move(from: string, to: string, place: Place): Promise<void> {
    const { fs } = this.#options;
    try {
      return await fs.rename(from, to);
    } catch (error) {
      if (!isRefusal(error)) throw error;
    }
    const copy = this.#nameFor(place.topicPartition, place.home, '-delete');
    try {
      await copyLogFiles(fs, from, copy);
      await fs.rename(copy, to);
    } catch (error) {
      await fs.remove(copy).catch(() => {});
      throw error;
    }
    await fs.syncDirectory(place.home.path);
    await this.removeInPlace(from, place);
  }

  /**
   * Sets aside a log that does not belong to this broker, and returns its new path. It is never removed automatically.
   */
  async setAside(held: HeldLog, isTopicLost = false): Promise<string> {
    const hasRecords = held.log.sizeInBytes > 0;
    const directory = await this.#renameToStray(held);
    if (hasRecords) held.home.straysWithRecords.set(directory, { directory, isTopicLost });
    return directory;
  }

  async #renameToStray({ log, home }: HeldLog): Promise<string> {
    const directory = this.#nameFor(log.topicPartition, home, '-stray');
    // If the log is restored later, a clean shutdown in between must also hold for it.
    if (!log.isClosed) await log.flush();
    await log.moveAway(directory, RENAME_TIMEOUT_MS).catch((error: unknown) => {
      if (!(error instanceof RenameRefusedError)) throw error;
    });
    await log.abandon();
    if (log.directory === directory) return directory;
    try {
      await this.move(log.directory, directory, { topicPartition: log.topicPartition, home });
      return directory;
    } catch (err) {
      // Only its topic ID keeps the next topic with this name from taking over the log.
      if ((!isRefusal(err) && !isOutOfSpace(err)) || log.topicId === ZERO_UUID) throw err;
      this.#options.logger.warn(
        { err, directory: log.directory },
        'an unused log keeps its name until the next startup',
      );
      return log.directory;
    }
  }

  /** Like `setAside`, for a log that could not be loaded. */
  async setUnreadAside({ topicPartition, home }: LogLocation): Promise<void> {
    const directory = this.#nameFor(topicPartition, home, '-stray');
    await this.move(pathOf(topicPartition, home), directory, { topicPartition, home });
    home.straysWithRecords.set(directory, { directory, isTopicLost: false });
    this.#options.logger.warn({ directory }, 'set aside an unreadable log');
  }

  /** Cancels pending removals; the next startup completes them. */
  async close(parallelism: number): Promise<void> {
    for (const { timer } of this.#renamed.values()) timer.cancel();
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
