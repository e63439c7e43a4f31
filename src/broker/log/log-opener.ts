import { basename } from 'node:path';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { BytePool } from '../../common/async/byte-pool.ts';
import { TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { isFileSystemError } from '../../common/platform/files/file-system.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { Random } from '../../common/platform/random.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import { DiskWrites } from './appends/disk-writes.ts';
import type { OffsetEntry } from './directories/checkpoint-file.ts';
import { formatPartitionMetadata, PARTITION_METADATA } from './directories/file-names.ts';
import { topicIdIn } from './directories/found-logs.ts';
import type { LogDirectory } from './directories/log-directory.ts';
import { contentOf } from './directories/log-files.ts';
import type { DurableLogs } from './directories/log-inventory.ts';
import type { LogManagerOptions } from './directories/log-manager-options.ts';
import { isJournalRun } from './directories/salvage-files.ts';
import { Journal } from './journal/journal.ts';
import { Log } from './log.ts';
import { IndexCache } from './segments/index-cache.ts';
import { OpenFiles } from './segments/open-files.ts';
import { TailBudget } from './tail-cache.ts';

/** A log and the log directory that contains it. */
export interface HeldLog {
  readonly log: Log;
  readonly home: LogDirectory;
}

export interface LogLocation {
  readonly topicPartition: TopicPartition;
  readonly topicId: string;
  readonly home: LogDirectory;
  /**
   * The path of the partition directory that holds the log's files. Defaults to `<topic>-<partition>` in the log
   * directory.
   */
  readonly directory?: string;
  /** For a new log: whether it may take the place of a lost one. */
  readonly isReplacement?: boolean;
}

/** Receives the offset range `[from, to)` in which a reader has found a corrupt batch. */
export type CorruptionListener = (topicPartition: TopicPartition, from: number, to: number) => void;

export interface LogOpenerOptions extends LogManagerOptions {
  readonly random: Random;
  readonly executor: Executor;
  /** Returns all logs in the given log directory. Their offsets are written to that directory's checkpoint files. */
  readonly logsIn: (home: LogDirectory) => readonly Log[];
  readonly onCorruption: CorruptionListener;
  /** Called when a log's disk fails. */
  readonly onStorageFailure: (home: LogDirectory, error: KafkaError) => void;
}

/** See `PreparationOptions.memory`. */
const PREPARED_BYTES = 64 * 1024 ** 2;
const DEFAULT_OPEN_FILES = 4096;
const SHORTAGE =
  'file operations are waiting, because this process is out of file descriptors; raise ulimit -n, or LimitNOFILE in its systemd unit';

/**
 * Opens a broker's logs with their shared resources: memory, open files, the index cache, and per-disk write
 * scheduling.
 */
export class LogOpener {
  readonly #options: LogOpenerOptions;
  readonly #tailBudget: TailBudget;
  readonly #timeBudget: TimeBudget;
  readonly #preparedMemory = new BytePool(PREPARED_BYTES);
  readonly #indexCache = new IndexCache();
  readonly #openFiles: OpenFiles;
  readonly #writes = new Map<LogDirectory, DiskWrites>();
  readonly #journals = new Map<LogDirectory, Journal>();

  constructor(options: LogOpenerOptions) {
    this.#options = options;
    this.#timeBudget = options.timeBudget ?? new TimeBudget(options.clock);
    this.#tailBudget = new TailBudget(undefined, undefined, options.buffers);
    // Use at most half of the file descriptors, leaving the rest for sockets and briefly opened files.
    const maxOpenFiles = Math.floor(options.fs.maxDescriptors / 2);
    this.#openFiles = new OpenFiles(Math.min(options.maxOpenFiles ?? DEFAULT_OPEN_FILES, maxOpenFiles));
    const warnings = new RepeatedWarnings(options.clock);
    options.fs.onShortage(() => {
      warnings.warn('descriptors', (leftOut) => options.logger.warn({ leftOut }, SHORTAGE));
      return this.#openFiles.closeIdle();
    });
  }

  get openFiles(): number {
    return this.#openFiles.count;
  }

  /**
   * Rejects with KAFKA_STORAGE_ERROR if the log's path in `home` is occupied by another program's directory, or by the
   * log of another topic.
   */
  async checkVacant(topicPartition: TopicPartition, topicId: string, home: LogDirectory): Promise<void> {
    const path = pathOf(topicPartition, home);
    let obstacle: string | undefined;
    try {
      if (await this.#options.fs.exists(path)) obstacle = this.#obstacleAt(topicPartition, topicId, home);
    } catch (error) {
      // If the disk has failed, the next write will detect it.
      if (!isFileSystemError(error)) throw error;
    }
    if (obstacle !== undefined) throw new KafkaError('KAFKA_STORAGE_ERROR', `${path} ${obstacle}`);
  }

  /** Describes why the existing directory cannot hold the log, and what to do about it. */
  #obstacleAt(topicPartition: TopicPartition, topicId: string, home: LogDirectory): string | undefined {
    const { fs } = this.#options;
    const name = partitionName(topicPartition);
    const alike = fs.startup.list(home.path).filter((entry) => entry.name.toLowerCase() === name.toLowerCase());
    if (alike.length > 0 && alike.every((entry) => entry.name !== name)) {
      return `is the same directory as ${alike[0]!.name} on this case-insensitive disk, so the partition cannot be stored there: delete the topic ${topicPartition.topic}, and use a name that differs in more than case`;
    }
    const path = pathOf(topicPartition, home);
    const refusal = 'so the partition cannot be stored there: move it out of the log directory and restart the broker';
    if (contentOf(fs, path) === 'foreign') return `exists and is not a log, ${refusal}`;
    const found = topicIdIn(fs, path).topicId ?? topicId;
    return found === topicId ? undefined : `holds the log of topic ID ${found}, not of ${topicId}, ${refusal}`;
  }

  /**
   * Creates the directory for a new log. File system errors are propagated to the caller.
   * @param isRefetched whether another replica has the records of a missing log that this one replaces
   */
  async make(location: LogLocation, isRefetched = false): Promise<void> {
    const { topicPartition, topicId, home, directory = pathOf(topicPartition, home) } = location;
    const { fs } = this.#options;
    await home.forget([topicPartition]);
    if (location.isReplacement) await home.inventory.saveReplacement(partitionName(topicPartition));
    // The journal entries of the missing log must not be replayed into this one.
    const runs = home.salvage.of({ topicId, partition: topicPartition.partition }).filter(isJournalRun);
    await home.salvage.mark(runs, isRefetched ? 'spare' : 'lost');
    await fs.makeDirectory(directory);
    await fs.writeFile(`${directory}/${PARTITION_METADATA}`, formatPartitionMetadata(topicId));
  }

  /** @param isNew whether the directory was just created */
  async open(
    { topicPartition, topicId, home, directory = pathOf(topicPartition, home) }: LogLocation,
    isNew: boolean,
  ): Promise<Log> {
    const { configFor, diskSpaces, fs, clock, logger, random, executor } = this.#options;
    const config = configFor(topicPartition.topic);
    const replayedOffset = isNew ? undefined : home.replayedTo.get(basename(directory));

    const log = await Log.open({
      directory,
      topicPartition,
      topicId,
      config,
      fs,
      clock,
      expiryClock: this.#options.expiryClock,
      retentionGuard: this.#options.retentionGuard,
      logger,
      random,
      executor,
      timeBudget: this.#timeBudget,
      preparedMemory: this.#preparedMemory,
      isNew,
      minCheckpointBytes: this.#options.minCheckpointBytes,
      recoveryPoint: home.recoveryPoint(topicPartition),
      logStartOffset: home.logStart(topicPartition),
      wasCleanlyClosed: home.wasCleanlyClosed,
      keptWrites: home.keptWrites,
      wasDurable: isNew || home.inventory.isDurable(partitionName(topicPartition)),
      isReplacement: home.inventory.isReplacement(partitionName(topicPartition)),
      wasUsedByKafka: home.wasUsedByKafka,
      hasManifest: true,
      replayedOffset,
      highWatermark: isNew ? 0 : (home.highWatermark(topicPartition) ?? 0),
      onTruncation: async ({ cleanerOffset, recoveryPoint, highWatermark, logStartOffset }) => {
        if ((home.cleanerOffset(topicPartition) ?? 0) > cleanerOffset) {
          await home.setCleanerOffset(topicPartition, cleanerOffset);
        }
        await home.lowerHighWatermark(topicPartition, highWatermark);
        await home.lowerRecoveryPoint(topicPartition, recoveryPoint, () => recoveryPoints(this.#options.logsIn(home)));
        await home.lowerLogStart(topicPartition, logStartOffset);
      },
      onMissingHead: () => this.#options.onMissingHead?.(topicPartition),
      onHeadDeleted: () => this.#options.onHeadDeleted?.(topicPartition),
      missingBytesOnDisk: () => this.#options.logsIn(home).reduce((sum, log) => sum + (log.missingHead?.bytes ?? 0), 0),
      tailBudget: this.#tailBudget,
      indexCache: this.#indexCache,
      openFiles: this.#openFiles,
      producerLimit: this.#options.producerLimit,
      writes: getOrInsert(this.#writes, home, () => new DiskWrites(clock)),
      journal: this.journalOf(home),
      salvage: home.salvage,
      diskSpace: diskSpaces?.get(home.path),
      onCorruption: (from, to) => this.#options.onCorruption(topicPartition, from, to),
      onStorageFailure: (error) => this.#options.onStorageFailure(home, error),
      onOtherFailure: () => {
        home.hasFailedLog = true;
        this.#options.onLogFailure?.();
      },
    });

    // If recovery truncated flushed records, the records that replace them must not count as flushed.
    if (home.recoveryPoint(topicPartition) > log.logEndOffset) {
      await home.setRecoveryPoint(topicPartition, log.recoveryPointCheckpoint).catch(async (error: unknown) => {
        await log.abandon();
        throw error;
      });
    }

    // Restore the high watermark now. Otherwise the next checkpoint would store 0, and a follower would serve no
    // records.
    log.updateHighWatermark(home.highWatermark(topicPartition) ?? 0);

    // The log directory may have gone offline while the log was being opened.
    if (home.isOffline) log.takeOffline();
    return log;
  }

  /** Which of the logs in a log directory are durable now. */
  durableLogs(home: LogDirectory): DurableLogs {
    const logs = this.#options.logsIn(home);
    const durable = logs.filter((log) => log.isDurable);
    // No topic has an empty name, so this is the config of a new topic.
    const isDefault = this.#options.configFor('').flushMessages === 1;
    if (isDefault && durable.length === logs.length) return 'all';
    return durable.map((log) => partitionName(log.topicPartition)).sort();
  }

  /**
   * Returns the journal of a log directory. Its file is not created until the first append to a durable log.
   */
  journalOf(home: LogDirectory): Journal {
    const { fs, clock, random, diskSpaces, largeAppendBytes, onStorageFailure } = this.#options;
    const onFailure = (cause: unknown): void => {
      const message = `cannot write to the journal of ${home.path}, or free space in it: ${cause instanceof Error ? cause.message : cause}`;
      onStorageFailure(home, new KafkaError('KAFKA_STORAGE_ERROR', message, { cause }));
    };
    const options = {
      directory: home.path,
      fs,
      clock,
      random,
      diskSpace: diskSpaces?.get(home.path),
      largeAppendBytes,
      onFailure,
    };
    return getOrInsert(this.#journals, home, () => new Journal(options));
  }
}

export function pathOf(tp: TopicPartition, home: LogDirectory): string {
  return `${home.path}/${partitionName(tp)}`;
}

export function recoveryPoints(logs: readonly Log[]): OffsetEntry[] {
  return logs.map((log) => ({ ...log.topicPartition, offset: log.recoveryPointCheckpoint }));
}

export function logStarts(logs: readonly Log[]): OffsetEntry[] {
  return logs.flatMap(({ topicPartition, logStartCheckpoint: offset }) =>
    offset === undefined ? [] : [{ ...topicPartition, offset }],
  );
}
