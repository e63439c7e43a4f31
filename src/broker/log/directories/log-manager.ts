import { KafkaError } from '../../../../protocol/errors.ts';
import type { PartitionId } from '../../../../protocol/topic-partition.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';
import { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { sleep } from '../../../common/async/sleep.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { DiskSpace, FileSystem } from '../../../common/platform/files/file-system.ts';
import { logList } from '../../../common/platform/logging/log-list.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { systemRandom } from '../../../common/platform/random.ts';
import { InlineExecutor } from '../../../common/platform/workers/executor.ts';
import { defaultCleanerConfig, LogCleaner } from '../compaction/log-cleaner.ts';
import type { Log } from '../log.ts';
import { type CorruptionListener, type HeldLog, LogOpener, logStarts, pathOf, recoveryPoints } from '../log-opener.ts';
import { expiryNow } from '../log-options.ts';
import type { Segment } from '../segments/segment.ts';
import { NO_BROKER_EPOCH } from './clean-shutdown.ts';
import { closeLogs } from './close-logs.ts';
import { METADATA_PARTITION } from './file-names.ts';
import { FutureLogs } from './future-logs.ts';
import { LogDirectories } from './log-directories.ts';
import type { LogDirectory, StrayLog } from './log-directory.ts';
import { LogDiscovery, type UnreadableLog } from './log-discovery.ts';
import { removeLogFiles } from './log-files.ts';
import { defaultIntervals, type LogManagerOptions } from './log-manager-options.ts';
import { LogRemover } from './log-remover.ts';
import { NameQueue } from './name-queue.ts';
import { ownerKey, type SalvageFile } from './salvage-files.ts';

export type { LogManagerOptions } from './log-manager-options.ts';

export interface DescribedDirectory {
  readonly path: string;
  /** The directory's disk space, or null if the directory is offline. */
  readonly space: DiskSpace | null;
  readonly isCordoned: boolean;
  readonly logs: readonly Log[];
  /** Future logs that are being copied from other directories. */
  readonly futures: readonly Log[];
}

export interface LostFile extends SalvageFile {
  /** Undefined if the file has no owner, or the metadata does not have its topic. */
  readonly topicPartition: TopicPartition | undefined;
  readonly remove: () => Promise<void>;
}

const DEFAULT_PARALLELISM = 4;
/**
 * The maximum number of concurrent log deletions. Without a limit, other I/O could be stuck behind thousands of
 * deletions in Node's four-thread pool.
 */
const MAX_CONCURRENT_DELETIONS = 8;
const FIRST_CHECK_DELAY_MS = 30_000;
/** How often the broker checks whether the oldest segments were deleted by hand. Their space is not free until then. */
const HEAD_CHECK_INTERVAL_MS = 5000;
const REMOVAL_RETRY_INTERVAL_MS = 10_000;
const TRIM_INTERVAL_MS = 10_000;
/**
 * How often the broker checks the files in which truncated records were saved. The health report can list a salvage
 * file for up to this long after the operator has deleted it.
 */
const DISCARDED_CHECK_INTERVAL_MS = 10_000;
/** Spare salvage files are deleted at this age, or after `retention.ms` if that is shorter. */
const MAX_SPARE_AGE_MS = 7 * 24 * 60 * 60 * 1000;
/** The most logs that one background flush covers. Their pauses add up to half of its interval. */
const MAX_BACKGROUND_FLUSHES = 1000;
const WRITE_BACK_INTERVAL_MS = 1000;
const WRITE_BACK_PAUSE_MS = 50;

/**
 * Why a log is created. After an `outage` of the broker or the partition, an earlier log may have been lost, and other
 * replicas have its records. With an `accepted loss`, the operator has given them up.
 */
type LogOrigin = 'assignment' | 'outage' | 'accepted loss';

/**
 * Manages a broker's logs across all log directories: loads, creates and deletes them, writes the checkpoints, and runs
 * periodic tasks. Kafka's `LogManager`.
 */
export class LogManager {
  /** The future logs of partitions that are being moved to another log directory. */
  readonly futures: FutureLogs;
  readonly #options: LogManagerOptions;
  readonly #fs: FileSystem;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #directories: LogDirectories;
  readonly #logs = new Map<string, HeldLog>();
  readonly #unreadable = new Map<string, UnreadableLog>();
  readonly #changes = new NameQueue();
  readonly #opener: LogOpener;
  readonly #remover: LogRemover;
  #runningDeletions = 0;
  readonly #tasks: BackgroundTasks;
  readonly #cleaner: LogCleaner | undefined;
  readonly #closing = new AbortController();
  #onCorruption: CorruptionListener = () => {};
  #metadataOffset: number | undefined;

  /** Loads all logs. Recovery is skipped after a clean shutdown. */
  static async open(options: LogManagerOptions): Promise<LogManager> {
    const manager = new LogManager(options);
    await manager.#load().catch(async (error: unknown) => {
      for (const home of manager.#directories.all) await home.close();
      throw error;
    });
    manager.#startTimers();
    manager.#cleaner?.start();
    return manager;
  }

  private constructor(options: LogManagerOptions) {
    const { fs, clock, logger, random = systemRandom, executor = new InlineExecutor({ clock }) } = options;
    this.#options = options;
    this.#fs = fs;
    this.#clock = clock;
    this.#logger = logger;

    this.#directories = new LogDirectories({
      ...options,
      onFailure: (home, error) => {
        for (const log of this.#logsIn(home)) log.takeOffline();
        this.#opener.journalOf(home).fail(error);
        void home.endSession();
        options.onDirectoryFailure?.(home.path, error);
      },
    });

    this.#tasks = new BackgroundTasks(clock, logger);
    const uniqueId = (): string => random.bytes(16).toString('hex');
    this.#remover = new LogRemover({ directories: this.#directories, fs, clock, logger, tasks: this.#tasks, uniqueId });

    this.#opener = new LogOpener({
      ...options,
      random,
      executor,
      logsIn: (home) => this.#logsIn(home),
      onCorruption: (...report) => this.#onCorruption(...report),
      onStorageFailure: (home, error) => this.#directories.takeOffline(home, error),
    });

    this.futures = new FutureLogs({
      directories: this.#directories,
      fs,
      logger,
      uniqueId,
      opener: this.#opener,
      remover: this.#remover,
      current: (tp) => this.#logs.get(partitionName(tp)),
      serve: (held) => void this.#logs.set(partitionName(held.log.topicPartition), held),
    });

    const { cleaner = () => defaultCleanerConfig } = options;
    if (cleaner !== null) {
      this.#cleaner = new LogCleaner({
        clock,
        executor,
        logger,
        config: cleaner,
        logs: () => this.#cleanable(),
        isUnderReplicated: options.isUnderReplicated,
      });
    }
  }

  get(tp: TopicPartition): Log | undefined {
    return this.#logs.get(partitionName(tp))?.log;
  }

  /** Sets the listener that is called when any log reports corruption through `Log.reportCorruption`. */
  watchCorruption(listener: CorruptionListener): void {
    this.#onCorruption = listener;
  }

  /** Why the partition's local log could not be loaded, if that is the case. */
  whyUnreadable(tp: TopicPartition): string | undefined {
    return this.#unreadable.get(partitionName(tp))?.error.message;
  }

  /** Whether records that this broker acknowledged before the restart may have been destroyed or truncated. */
  get haveLostRecords(): boolean {
    return this.#unreadable.size > 0 || [...this.all()].some((log) => log.hasLostRecords);
  }

  /**
   * If the previous broker process was killed but none of its writes were lost, this is its broker epoch; otherwise it
   * is −1.
   */
  get epochBeforeKill(): number {
    const epochs = this.#directories.all.flatMap((home) => (home.isOffline ? [] : [home.epochBeforeKill]));
    return new Set(epochs).size === 1 ? epochs[0]! : NO_BROKER_EPOCH;
  }

  /**
   * Records that the logs contain everything written in this broker epoch, so that the next startup can trust them if
   * the process is killed. Does nothing if the epoch is −1.
   */
  async recordBrokerEpoch(brokerEpoch: number): Promise<void> {
    if (brokerEpoch !== NO_BROKER_EPOCH) await this.#directories.forEachOnline((home) => home.recordEpoch(brokerEpoch));
  }

  *all(): Generator<Log> {
    for (const { log } of this.#logs.values()) yield log;
  }

  /** The number of open files that count toward `maxOpenFiles`. */
  get openFiles(): number {
    return this.#opener.openFiles;
  }

  directories(): readonly Readonly<Pick<LogDirectory, 'path' | 'id' | 'isOffline' | 'wasCleanlyClosed'>>[] {
    return this.#directories.all;
  }

  /** Whether any log directory lists the log in its inventory, whether or not the log is still there. */
  isListed(tp: TopicPartition, topicId: string): boolean {
    return this.#directories.all.some(({ inventory }) => inventory.has(partitionName(tp), topicId));
  }

  /** The salvage files that may have the only copy of acknowledged records, and the corrupt journals. */
  lostFiles(): LostFile[] {
    return this.#directories.all.flatMap(({ salvage }) =>
      salvage.all.flatMap((file) => {
        if (file.kind === 'spare') return [];
        const topic = file.owner && this.#options.topicName?.(file.owner.topicId);
        const topicPartition = topic === undefined ? undefined : { topic, partition: file.owner!.partition };
        return { ...file, topicPartition, remove: () => salvage.remove(file) };
      }),
    );
  }

  /** The logs that were set aside with records. */
  strayLogs(): StrayLog[] {
    return this.#directories.all.flatMap((home) => [...home.straysWithRecords.values()]);
  }

  /** Deletes one of the `strayLogs`. */
  async removeStray(directory: string): Promise<void> {
    const home = this.#directories.all.find(({ straysWithRecords }) => straysWithRecords.has(directory));
    if (home === undefined) return;
    // If its rename was refused, a new log may have taken its place.
    const isInUse = [...this.all()].some((log) => log.directory === directory);
    if (!isInUse) await removeLogFiles(this.#fs, directory, home.salvage, this.#logger);
    home.straysWithRecords.delete(directory);
  }

  directoryId(tp: TopicPartition): string | undefined {
    return this.#logs.get(partitionName(tp))?.home.id;
  }

  /**
   * Returns the data for a DescribeLogDirs response: each directory with its logs and their sizes. A directory whose
   * disk cannot be queried is reported as offline.
   */
  describeDirectories(): Promise<DescribedDirectory[]> {
    return Promise.all(
      this.#directories.all.map(async (home) => {
        const { path } = home;
        const inside = (all: Iterable<HeldLog>): Log[] =>
          [...all].filter((held) => held.home === home).map(({ log }) => log);
        const isCordoned = this.#directories.isCordoned(path);
        const offline = { path, isCordoned, space: null, logs: [], futures: [] };
        if (home.isOffline) return offline;
        try {
          const space = await this.#fs.space(path);
          return { path, isCordoned, space, logs: inside(this.#logs.values()), futures: inside(this.futures.all()) };
        } catch (err) {
          this.#logger.warn({ err, directory: path }, 'failed to describe a log directory');
          return offline;
        }
      }),
    );
  }

  /**
   * @param directoryId the preferred log directory; default: any
   * @returns rejects with INCONSISTENT_TOPIC_ID if the existing log has another topic ID, or with KAFKA_STORAGE_ERROR
   */
  getOrCreate(
    tp: TopicPartition,
    topicId: string,
    directoryId?: string,
    origin: LogOrigin = 'assignment',
  ): Promise<Log> {
    const name = partitionName(tp);
    return this.#changes.run(name, async () => {
      const unreadable = this.#unreadable.get(name);
      if (unreadable !== undefined) {
        if (origin !== 'accepted loss' && [topicId, ZERO_UUID].includes(unreadable.topicId)) throw unreadable.error;
        // The log was given up, or belongs to a deleted topic with the same name.
        await this.#directories.orOffline(unreadable.home, () => this.#remover.setUnreadAside(unreadable));
        this.#unreadable.delete(name);
      }
      const held = this.#logs.get(name);
      if (held === undefined) return this.#create(tp, topicId, origin, directoryId);
      const { log } = held;
      if (log.topicId === ZERO_UUID) await log.assignTopicId(topicId);
      if (log.topicId !== topicId) {
        throw new KafkaError(
          'INCONSISTENT_TOPIC_ID',
          `topic ID mismatch in ${log.directory}: found ${log.topicId}, expected ${topicId}`,
        );
      }
      return log;
    });
  }

  /** Closes a log and loads it again. Recovery validates the given segments, because their indexes are removed. */
  reload(tp: TopicPartition, segments: readonly Segment[]): Promise<Log> {
    const name = partitionName(tp);
    return this.#changes.run(name, async () => {
      const { log, home } = this.#logs.get(name)!;
      // The journal's positions are wrong once recovery has rewritten a segment.
      await log.close(undefined, true);
      try {
        await home.setRecoveryPoint(tp, log.recoveryPointCheckpoint);
        for (const segment of segments) await this.#fs.remove(segment.path('.index'));
        const loaded = await this.#opener.open({ topicPartition: tp, topicId: log.topicId, home }, false);
        loaded.updateHighWatermark(log.highWatermark);
        this.#logs.set(name, { log: loaded, home });
        return loaded;
      } catch (cause) {
        const error = new KafkaError('KAFKA_STORAGE_ERROR', `cannot load ${log.directory} again`, { cause });
        this.#directories.takeOffline(home, error);
        throw error;
      }
    });
  }

  /** Creates a log. If that fails in the chosen log directory, takes the directory offline and tries the next one. */
  async #create(tp: TopicPartition, topicId: string, origin: LogOrigin, directoryId?: string): Promise<Log> {
    const home = this.#closing.signal.aborted ? undefined : this.#directories.forNewLog(tp, directoryId);
    if (home === undefined) {
      throw new KafkaError(
        'KAFKA_STORAGE_ERROR',
        `no log directory is available for ${partitionName(tp)}: all are offline or closed`,
      );
    }
    home.logCount++;
    const location = { topicPartition: tp, topicId, home, isReplacement: origin !== 'assignment' };
    try {
      await this.#remover.vacate(tp, home);
      await this.#opener.checkVacant(tp, topicId, home);
    } catch (refusal) {
      home.logCount--;
      throw refusal;
    }
    try {
      await this.#opener.make(location, origin !== 'accepted loss');
    } catch (cause) {
      home.logCount--;
      const message = `cannot create ${pathOf(tp, home)}`;
      this.#directories.takeOffline(home, new KafkaError('KAFKA_STORAGE_ERROR', message, { cause }));
      return this.#create(tp, topicId, origin);
    }
    const log = await this.#opener.open(location, true);
    this.#logs.set(partitionName(tp), { log, home });
    return log;
  }

  /**
   * Deletes logs: renames their directories and removes them after `file.delete.delay.ms`. Callers need not await this:
   * `close` and the creation of a log with the same name wait for it. Ignores partitions without a log, and does not
   * reject on disk errors.
   */
  delete(partitions: readonly TopicPartition[]): Promise<void> {
    this.#runningDeletions++;
    const deleted = this.#delete(partitions).finally(() => this.#runningDeletions--);
    this.#tasks.start('deleting logs', () => deleted);
    return deleted;
  }

  /** Resolves when the retention checks that are due have ended. */
  catchUp(): Promise<void> {
    return this.#tasks.catchUp('retention');
  }

  /** Frees the space of the deleted logs now, instead of after `file.delete.delay.ms`. */
  async purgeDeleted(): Promise<void> {
    await this.#changes.settled();
    await this.#remover.removeRenamed();
  }

  /** Whether a deleted log may still be on disk under its own name. */
  get isDeleting(): boolean {
    return this.#runningDeletions > 0 || this.#remover.hasUnfinished;
  }

  async #delete(partitions: readonly TopicPartition[]): Promise<void> {
    const ranges = partitions.flatMap((tp) => {
      const log = this.get(tp);
      if (log === undefined || log.logStartOffset >= log.logEndOffset) return [];
      return `${partitionName(tp)}: offsets ${log.logStartOffset} to ${log.logEndOffset - 1}`;
    });
    logList(ranges, (logs) => this.#logger.info({ logs }, 'deleting the records of removed replicas'));
    await this.#changes.runAll(partitions.map(partitionName), MAX_CONCURRENT_DELETIONS, async (name) => {
      const held = this.#take(name);
      if (held === undefined) return;
      await this.futures.end(held.log.topicPartition);
      await this.#remover.remove(held);
    });
    // Write each checkpoint once for all deleted logs, skipping any that were re-created in the meantime.
    await this.#directories.forEachOnline((home) => home.forget(partitions.filter((tp) => this.get(tp) === undefined)));
  }

  /** Renames the log to `-stray`, which keeps its data but takes it out of service. */
  setAside(tp: TopicPartition): Promise<void> {
    const name = partitionName(tp);
    return this.#changes.run(name, async () => {
      const held = this.#take(name);
      if (held === undefined) return;
      await this.futures.end(tp);
      if (held.home.isOffline) await held.log.abandon();
      else await this.#remover.setAside(held);
    });
  }

  #take(name: string): HeldLog | undefined {
    const held = this.#logs.get(name);
    if (held === undefined) return undefined;
    this.#logs.delete(name);
    held.home.logCount--;
    return held;
  }

  async checkpointOffsets(): Promise<void> {
    await this.#directories.forEachOnline((home) => home.writeRecoveryPoints(() => recoveryPoints(this.#logsIn(home))));
    await this.checkpointLogStarts();
  }

  checkpointLogStarts(): Promise<void> {
    return this.#directories.forEachOnline((home) => home.writeLogStarts(() => logStarts(this.#logsIn(home))));
  }

  /**
   * Sets the metadata offset that the next high watermark checkpoint stores.
   */
  followedMetadata(offset: number): void {
    this.#metadataOffset = offset;
  }

  /**
   * Saves the inventories and the high watermarks. The current metadata offset is stored with them, so that a
   * later startup can detect that the metadata log is older than the partition logs.
   */
  async checkpointHighWatermarks(): Promise<void> {
    // Startup refuses a metadata log that is damaged up to the stored offset, so that offset must be flushed. It is read
    // only once, because a directory with a lower offset than the others is taken for an old copy.
    const flushed = this.#options.flushedMetadataOffset?.() ?? Number.POSITIVE_INFINITY;
    const applied = this.#metadataOffset;
    const metadataOffset = applied === undefined || flushed === 0 ? undefined : Math.min(applied, flushed - 1);
    await this.#directories.forEachOnline(async (home) => {
      for (const [name, held] of this.#logs) if (held.home === home) home.inventory.add(name, held.log.topicId);
      home.inventory.setDurable(this.#opener.durableLogs(home));
      await home.inventory.save();
      await home.writeHighWatermarks(() => {
        const offset = metadataOffset ?? home.highWatermark(METADATA_PARTITION);
        const metadata = offset === undefined ? [] : [{ ...METADATA_PARTITION, offset }];
        return [
          ...metadata,
          ...this.#logsIn(home).map((log) => ({ ...log.topicPartition, offset: log.highWatermarkCheckpoint })),
        ];
      });
    });
  }

  /** Applies retention to logs that are not compacted. Returns the number of deleted segments. */
  async cleanup(): Promise<number> {
    let count = 0;
    await this.#forEachOpen(async (log) => {
      if (!log.config.cleanupPolicy.has('compact')) count += await log.deleteOldSegments();
      // A full disk is no reason to stop, and any other failure has taken the log offline.
      if (log.lacksManifest) await log.saveManifest().catch(() => {});
    });
    return count;
  }

  /**
   * Compacts the log with the highest dirty ratio, if any log is due for compaction, and returns whether a log was
   * compacted. Also applies retention to compacted logs.
   */
  async compact(): Promise<boolean> {
    return this.#cleaner === undefined ? false : this.#cleaner.cleanOnce();
  }

  /** See `LogCleaner.cleanNow`. */
  async compactNow(tp: TopicPartition, dropsTombstones: boolean): Promise<void> {
    const name = partitionName(tp);
    const cleanable = [...this.#cleanable()].find(({ log }) => log === this.get(tp));
    if (this.#cleaner === undefined) throw new Error(`cannot compact ${name}; remove log.cleaner.enable=false`);
    if (cleanable === undefined) throw new Error(`cannot compact ${name} while it is offline or being moved`);
    await this.#cleaner.cleanNow(cleanable, dropsTombstones);
  }

  /**
   * Writes and flushes everything, and marks the directories as cleanly shut down.
   * @param brokerEpoch stored in the marker for the next startup
   */
  async close({ brokerEpoch = -1 }: { readonly brokerEpoch?: number } = {}): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    this.#tasks.stop();
    await this.#cleaner?.stop();
    await this.#changes.settled();
    await this.#tasks.settled();
    await this.#remover.close(DEFAULT_PARALLELISM);
    await closeLogs(this.#everyLog(), this.#logger);
    for (const home of this.#directories.all) await home.close();
    for (const home of this.#directories.all) await this.#opener.journalOf(home).close();
    await this.#directories.forEachOnline(async (home) => {
      // A failed log is closed without a flush, so its latest records may be durable only in the journal.
      if (!home.hasFailedLog) await this.#opener.journalOf(home).remove();
    });
    await this.checkpointOffsets();
    await this.checkpointHighWatermarks();
    await this.#directories.forEachOnline(async (home) => {
      if (!home.hasFailedLog) await home.markCleanlyClosed(brokerEpoch);
    });
    for (const home of this.#directories.all) if (home.isOffline) await home.endSession();
  }

  async #load(): Promise<void> {
    const startMs = this.#clock.monotonic();
    await new LogDiscovery({
      ...this.#options,
      directories: this.#directories,
      logs: this.#logs,
      unreadable: this.#unreadable,
      futures: this.futures,
      opener: this.#opener,
      remover: this.#remover,
      tasks: this.#tasks,
      parallelism: this.#options.recoveryParallelism ?? DEFAULT_PARALLELISM,
    }).run();
    this.#options.producerLimit?.enforce();
    const ms = Math.round(this.#clock.monotonic() - startMs);
    const wasClean = this.#directories.all.every(({ wasCleanlyClosed, isOffline }) => wasCleanlyClosed || isOffline);
    if (this.#logs.size > 0) this.#logger.info({ logs: this.#logs.size, ms, wasClean }, 'loaded the logs');
  }

  #startTimers(): void {
    const intervals = { ...defaultIntervals, ...this.#options };
    const tasks = this.#tasks;
    tasks.every(
      intervals.retentionCheckIntervalMs,
      'retention',
      async () => void (await this.cleanup()),
      FIRST_CHECK_DELAY_MS,
    );
    tasks.every(intervals.offsetCheckpointIntervalMs, 'offset checkpoint', () => this.checkpointOffsets());
    tasks.every(intervals.offsetCheckpointIntervalMs, 'the background flush', () =>
      this.#flushInBackground(intervals.offsetCheckpointIntervalMs / 2 / MAX_BACKGROUND_FLUSHES),
    );
    tasks.every(WRITE_BACK_INTERVAL_MS, 'write-back', () => this.#writeBack());
    tasks.every(intervals.highWatermarkCheckpointIntervalMs, 'high watermark checkpoint', () =>
      this.checkpointHighWatermarks(),
    );
    tasks.every(intervals.producerExpirationCheckIntervalMs, 'producer expiration', async () => {
      for (const log of this.all()) log.removeExpiredProducers(this.#options.producerIdExpirationMs?.());
    });
    tasks.every(intervals.flushCheckIntervalMs, 'flush', () => this.#flushDue());
    tasks.every(DISCARDED_CHECK_INTERVAL_MS, 'the check of truncated records', () => this.checkSavedFiles());
    tasks.every(HEAD_CHECK_INTERVAL_MS, 'the check for deleted segments', () =>
      this.#forEachOpen((log) => log.dropDeletedSegments()),
    );
    tasks.every(REMOVAL_RETRY_INTERVAL_MS, 'removing a deleted log', () => this.#remover.retry());
    tasks.every(TRIM_INTERVAL_MS, 'freeing memory', async () => {
      this.#options.buffers?.trim();
      this.#options.producerLimit?.enforce();
    });
  }

  /** Deletes expired salvage files, and notices the salvage files, holes and stray logs that the operator has deleted. */
  async checkSavedFiles(): Promise<void> {
    for (const { salvage, isOffline } of this.#directories.all) {
      if (isOffline || salvage.all.length === 0) continue;
      const logs = new Map(
        Array.from(this.all(), (log) => [ownerKey({ ...log.topicPartition, topicId: log.topicId }), log]),
      );
      const paths = await salvage.expire(
        async (owner, modifiedMs) =>
          expiryNow(this.#options) - modifiedMs > (await this.#maxSpareAgeMs(owner, logs.get(ownerKey(owner)))),
      );
      for (const path of paths) this.#logger.info({ path }, 'deleted an expired copy of truncated records');
    }
    for (const log of this.all()) if (!log.holes.isEmpty && !log.isClosed) await log.holes.forgetAccepted();
    await this.#directories.forEachOnline((home) => home.forgetDeletedStrays());
  }

  /** A replica keeps its spare files until it is whole and in the ISR, because the leader may turn out to lack them. */
  async #maxSpareAgeMs({ topicId, partition }: PartitionId, log: Log | undefined): Promise<number> {
    const { isInSync, topicName, assignedDirectory, wasDeleted } = this.#options;
    if (log === undefined) {
      const topic = topicName?.(topicId);
      if (topic === undefined) return (await wasDeleted?.(topicId)) ? Number.NEGATIVE_INFINITY : MAX_SPARE_AGE_MS;
      const isAssigned = assignedDirectory?.(topicId, { topic, partition }) !== undefined;
      return isAssigned ? Number.POSITIVE_INFINITY : MAX_SPARE_AGE_MS;
    }
    if (log.isClosed || !log.holes.isEmpty || isInSync?.(log) === false) return Number.POSITIVE_INFINITY;
    const { cleanupPolicy, retentionMs } = log.config;
    return cleanupPolicy.has('delete') && retentionMs >= 0 ? Math.min(retentionMs, MAX_SPARE_AGE_MS) : MAX_SPARE_AGE_MS;
  }

  async #flushDue(): Promise<void> {
    const nowMs = this.#clock.now();
    await this.#forEachOpen(async (log) => {
      if (log.recoveryPoint >= log.logEndOffset) return;
      if (Math.abs(nowMs - log.lastFlushMs) >= log.config.flushMs) await log.flush();
    });
  }

  /**
   * Flushes one log at a time, with pauses that leave the disk to producers and consumers (ADR 0221). Large segments
   * go first, and then the logs that have waited longest.
   */
  async #flushInBackground(pauseMs: number): Promise<void> {
    const rank = (log: Log): number => (log.backgroundFlush.needsCheckpoint ? 0 : log.lastFlushMs);
    const due = [...this.all()].filter((log) => log.backgroundFlush.isDue).sort((a, b) => rank(a) - rank(b));
    await this.#forEachPaced(due.slice(0, MAX_BACKGROUND_FLUSHES), pauseMs, async ({ backgroundFlush }) => {
      if (backgroundFlush.isDue) await backgroundFlush.run();
    });
    if (due.length > 0 && !this.#closing.signal.aborted) await this.checkpointOffsets();
  }

  #writeBack(): Promise<void> {
    const busy = [...this.all()].filter((log) => log.backgroundFlush.needsWriteBack);
    return this.#forEachPaced(busy, WRITE_BACK_PAUSE_MS, async ({ backgroundFlush }) => {
      if (backgroundFlush.needsWriteBack) await backgroundFlush.writeBack();
    });
  }

  /** Pauses after each log, and stops at shutdown. */
  async #forEachPaced(logs: readonly Log[], pauseMs: number, run: (log: Log) => Promise<void>): Promise<void> {
    const { signal } = this.#closing;
    for (const log of logs) {
      try {
        await run(log);
        await sleep(this.#clock, pauseMs, signal, 'upkeep');
      } catch (error) {
        if (signal.aborted) return;
        if (!log.isClosed) throw error;
      }
    }
  }

  /** Runs `run` on each open log. A disk failure in one log does not affect the others. */
  async #forEachOpen(run: (log: Log) => Promise<void>): Promise<void> {
    for (const log of [...this.all()]) {
      if (log.isClosed) continue;
      try {
        await run(log);
      } catch (error) {
        // Ignore the error if the log is closed. Either it went offline, and the cause has already been logged, or it
        // was closed or deleted in the meantime.
        if (!log.isClosed) throw error;
      }
    }
  }

  #everyLog(): HeldLog[] {
    return [...this.#logs.values(), ...this.futures.all()];
  }

  #logsIn(home: LogDirectory): Log[] {
    return this.#everyLog().flatMap((held) => (held.home === home ? [held.log] : []));
  }

  /**
   * Yields the logs that may be compacted. Logs that are being moved to another directory are excluded, because their
   * copies would keep the removed records. Compaction is also paused after a suspicious jump of the system clock,
   * because it uses the current time to set and check when tombstones expire.
   */
  *#cleanable(): Generator<{ log: Log; checkpoint: LogDirectory }> {
    if (this.#options.expiryClock?.jump !== undefined) return;
    for (const { log, home } of this.#logs.values()) {
      if (this.futures.get(log.topicPartition) === undefined) yield { log, checkpoint: home };
    }
  }
}
