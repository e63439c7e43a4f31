import { KafkaError } from '../../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';
import type { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { inParallel } from '../../../common/async/in-parallel.ts';
import { type FileSystem, isFileSystemError } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { replayJournal } from '../journal/replay.ts';
import type { Log } from '../log.ts';
import { type HeldLog, type LogLocation, type LogOpener, pathOf } from '../log-opener.ts';
import { recordSession } from './disk-session.ts';
import { isOutOfSpace } from './disk-space.ts';
import {
  DELETED_TOPIC_ID,
  formatPartitionMetadata,
  METADATA_PARTITION,
  PARTITION_METADATA,
  parseDirectoryName,
} from './file-names.ts';
import { topicIdIn } from './found-logs.ts';
import type { FutureLogs } from './future-logs.ts';
import type { LogDirectories } from './log-directories.ts';
import type { FutureDirectory, LogDirectory, StrayDirectory } from './log-directory.ts';
import { contentOf, hasRecords, removeLogFiles } from './log-files.ts';
import type { LogManagerOptions } from './log-manager-options.ts';
import type { LogRemover } from './log-remover.ts';
import { takeOverFromKafka } from './take-over.ts';

/** A log that failed to load. Its files are left untouched. */
export interface UnreadableLog extends LogLocation {
  readonly error: KafkaError;
}

export interface LogDiscoveryOptions
  extends Pick<LogManagerOptions, 'topicName' | 'topicId' | 'wasDeleted' | 'assignedDirectory' | 'assignedLogs'> {
  readonly directories: LogDirectories;
  /** The map to which the loaded logs are added, keyed by partition name. */
  readonly logs: Map<string, HeldLog>;
  /** The logs that failed to load, keyed by partition name. */
  readonly unreadable: Map<string, UnreadableLog>;
  readonly futures: FutureLogs;
  readonly opener: LogOpener;
  readonly remover: LogRemover;
  readonly tasks: BackgroundTasks;
  readonly fs: FileSystem;
  readonly logger: Logger;
  /** How many logs are recovered concurrently after a crash. */
  readonly parallelism: number;
}

/**
 * Scans the log directories at startup and reconciles them with the cluster metadata. It loads logs, takes stray logs
 * out of service, removes deleted logs, and resumes or completes moves between directories.
 */
export class LogDiscovery {
  readonly #options: LogDiscoveryOptions;

  constructor(options: LogDiscoveryOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { directories, fs, logs, futures } = this.#options;
    await directories.forEachOnline((home) => this.#loadHome(home));
    await directories.forEachOnline(async (home) => {
      for (const each of home.strays) await this.#loadStray(home, each);
    });
    for (const { home } of logs.values()) home.logCount++;
    // Load future logs last, because the logs that they will replace may be in any directory.
    await directories.forEachOnline(async (home) => {
      for (const each of home.futures) await this.#loadFuture(home, each);
    });
    await directories.forEachOnline(async (home) => {
      await this.#completeInventory(home);
      this.#pruneInventory(home);
      const loaded = [...logs.values(), ...futures.all()].filter((held) => held.home === home);
      await home.checkpointLogEnds(loaded.map(({ log }) => ({ ...log.topicPartition, offset: log.logEndOffset })));
      await this.#storeDurability(home);
      await recordSession(fs, home.path);
    });
  }

  /** Stores changed flush settings before the first append. A full disk must stay online, so that retention can run. */
  async #storeDurability(home: LogDirectory): Promise<void> {
    if (!home.inventory.setDurable(this.#options.opener.durableLogs(home))) return;
    await home.inventory.save().catch((error: unknown) => {
      if (!isOutOfSpace(error)) throw error;
    });
  }

  /**
   * Lists all logs that are assigned to an old copy of a directory, whose own inventory lacks the later ones. The copy
   * shows a graceful shutdown, although the broker has since run on the other directories.
   */
  async #completeInventory(home: LogDirectory): Promise<void> {
    const { directories, assignedLogs } = this.#options;
    const offset = home.highWatermark(METADATA_PARTITION);
    if (!home.wasCleanlyClosed || home.id === undefined || offset === undefined) return;
    if (!directories.all.some((other) => (other.highWatermark(METADATA_PARTITION) ?? -1) > offset)) return;
    for (const log of assignedLogs?.(home.id) ?? []) home.inventory.add(partitionName(log), log.topicId);
    await home.inventory.save();
  }

  /** Stops listing the logs that are absent for a good reason: they were deleted, reassigned or moved. Notes the others. */
  #pruneInventory(home: LogDirectory): void {
    const { logs, assignedDirectory } = this.#options;
    for (const [name, topicId] of home.inventory.entries) {
      const held = logs.get(name);
      if (held?.home === home) continue;
      const parsed = parseDirectoryName(name);
      const isAssigned = parsed?.kind === 'log' && assignedDirectory?.(topicId, parsed.topicPartition) !== undefined;
      if (held !== undefined || !isAssigned) home.inventory.delete(name);
      else home.absentLogs.add(name);
    }
  }

  async #loadHome(home: LogDirectory): Promise<void> {
    const { tasks, fs, logger, parallelism, topicId, topicName, wasDeleted } = this.#options;
    const { path, salvage, replayedTo } = home;
    await fs.makeDirectory(path);
    salvage.load();
    await replayJournal({ directory: path, fs, logger, salvage, replayedTo, topicName, wasDeleted });
    const { logs, leftovers } = await home.open();
    if (home.wasUsedByKafka) await takeOverFromKafka(fs, path);
    home.loadInventory((topic) => topicId?.(topic));
    for (const directory of leftovers) {
      tasks.start('removing a deleted log', () => removeLogFiles(fs, directory, home.salvage, logger));
    }
    await inParallel(logs, home.wasCleanlyClosed ? 1 : parallelism, (tp) => this.#loadOne(tp, home));
  }

  async #loadOne(topicPartition: TopicPartition, home: LogDirectory, wasStray = false): Promise<void> {
    const { logs, opener, directories, fs, logger } = this.#options;
    const name = partitionName(topicPartition);
    const directory = pathOf(topicPartition, home);

    const topicId = await this.#topicIdIn(directory, topicPartition);
    if (topicId === DELETED_TOPIC_ID) return this.#options.remover.removeInPlace(directory, { topicPartition, home });
    const known = this.#options.topicId?.(topicPartition.topic);
    if (topicId === ZERO_UUID && !(await fs.exists(directory))) {
      const reason = 'it is a symbolic link whose target is missing';
      if (known !== undefined) this.#leaveUnread({ topicPartition, topicId: known, home }, reason);
      return;
    }

    // An operator's copy, such as `orders-0-20250131`, looks like a partition of another topic.
    const isCopy = (this.#options.topicName?.(topicId) ?? topicPartition.topic) !== topicPartition.topic;
    if (isCopy || (topicId === ZERO_UUID && this.#isForeign(directory, topicPartition))) {
      logger.warn({ directory }, 'ignored a directory that is not a log');
      return;
    }

    const log = await opener.open({ topicPartition, topicId, home }, false).catch((error: unknown) => {
      if (isFileSystemError(error)) throw error;
      this.#leaveUnread({ topicPartition, topicId, home }, error);
    });
    if (log === undefined) return;

    // Without this, every startup in a crash loop would rewrite the same records.
    if (log.wasFlushedAtStartup) {
      await home.setRecoveryPoint(topicPartition, log.recoveryPointCheckpoint).catch(async (error: unknown) => {
        if (isOutOfSpace(error)) return;
        await log.abandon();
        throw error;
      });
    }

    const held = { log, home };
    if (this.#isStray(topicId)) {
      if (await this.#isLost(topicId)) await this.#setAside(held, 'the topic ID is not in the cluster metadata', true);
      else await this.#removeDeleted(held);
      return;
    }

    const other = logs.get(name);
    const kept = other === undefined ? held : await this.#settleDuplicate(other, held, wasStray);
    logs.set(name, kept);
    if (other === undefined) return;

    // If a power failure brought the duplicate back, it could replace a log that has been truncated in the meantime.
    const left = (kept === held ? other : held).home;
    if (!left.isOffline) await directories.orOffline(left, () => fs.syncDirectory(left.path));
  }

  /**
   * Whether the directory belongs to another program, even though it is named like a partition. An empty directory
   * counts as a new log only if its topic exists.
   */
  #isForeign(directory: string, { topic }: TopicPartition): boolean {
    const { fs, topicId } = this.#options;
    const content = contentOf(fs, directory);
    return content === 'foreign' || (content === 'empty' && topicId !== undefined && topicId(topic) === undefined);
  }

  /**
   * Records that a log could not be loaded and leaves its files untouched. One corrupt log must not prevent the others
   * from being served.
   */
  #leaveUnread(location: LogLocation, cause: unknown): void {
    const { topicPartition, home } = location;
    const { unreadable, logger } = this.#options;
    const directory = pathOf(topicPartition, home);
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `the log in ${directory} cannot be read: ${reason}`;
    const error = new KafkaError('KAFKA_STORAGE_ERROR', message, { cause });
    unreadable.set(partitionName(topicPartition), { ...location, error });
    logger.error({ err: cause, directory }, message);
  }

  /**
   * Restores a stray log if the metadata now assigns it to this directory. This happens if an earlier startup set it
   * aside based on stale metadata. A copy in another directory does not prevent that, because it may be an old one.
   */
  async #loadStray(home: LogDirectory, { partition, directory }: StrayDirectory): Promise<void> {
    const { logs, remover, tasks, fs, logger, topicName, assignedDirectory } = this.#options;
    const topicId = await this.#topicIdIn(directory);
    if (topicId === DELETED_TOPIC_ID) {
      tasks.start('removing a deleted log', () => removeLogFiles(fs, directory, home.salvage, logger));
      return;
    }
    const topicPartition = { topic: topicName?.(topicId) ?? '', partition };
    const log = partitionName(topicPartition);
    const path = pathOf(topicPartition, home);
    const isAssigned = home.id !== undefined && assignedDirectory?.(topicId, topicPartition) === home.id;
    const isSameTopic = (logs.get(log)?.log.topicId ?? topicId) === topicId;
    if (isAssigned && isSameTopic && !(await fs.exists(path))) {
      await home.resetOffsets(topicPartition, topicId);
      await remover.move(directory, path, { topicPartition, home });
      await fs.syncDirectory(home.path);
      logger.info({ log, directory }, 'restored a log that was set aside');
      await this.#loadOne(topicPartition, home, true);
      return;
    }
    if (hasRecords(fs, directory)) {
      home.straysWithRecords.set(directory, { directory, isTopicLost: await this.#isLost(topicId) });
    }
    logger.warn(
      { directory },
      'a log was set aside and is not used; see "Logs set aside" in docs/guides/operating/troubleshooting.md before you delete it',
    );
  }

  /**
   * A power failure can leave a log without a topic ID. Such a log is not a stray, and `getOrCreate` assigns its ID
   * later.
   */
  #isStray(topicId: string): boolean {
    const { topicName } = this.#options;
    return topicId !== ZERO_UUID && topicName !== undefined && topicName(topicId) === undefined;
  }

  /** Whether the metadata has neither the topic nor its deletion. */
  async #isLost(topicId: string): Promise<boolean> {
    return this.#isStray(topicId) && (await this.#options.wasDeleted?.(topicId)) !== true;
  }

  async #removeDeleted(held: HeldLog): Promise<void> {
    const { remover, logger } = this.#options;
    const log = partitionName(held.log.topicPartition);
    logger.info({ log }, 'removing the log of a topic that was deleted while this broker was down');
    await remover.remove(held);
  }

  async #setAside(held: HeldLog, why: string, isTopicLost = false): Promise<void> {
    const { remover, logger } = this.#options;
    const log = partitionName(held.log.topicPartition);
    const directory = await remover.setAside(held, isTopicLost);
    logger.warn({ log, directory }, `${why}; setting the log aside with all its records`);
  }

  /**
   * Chooses between two logs for the same partition, without discarding any records. The log in the directory assigned
   * by the metadata is used, unless the other log contains all of its records and more. Duplicates can result from a
   * crash near the end of a move between directories, from a log directory that was temporarily missing, or from an old
   * copy of a directory. If neither is assigned, as after a reassignment, the later leader epoch decides.
   * @param wasStray whether `found` was just restored. It may have been set aside long ago, so it also yields to a later
   * leader epoch, and is then set aside again.
   */
  async #settleDuplicate(loaded: HeldLog, found: HeldLog, wasStray: boolean): Promise<HeldLog> {
    const { assignedDirectory } = this.#options;
    const { topicPartition, topicId } = found.log;
    const assigned = assignedDirectory?.(topicId, topicPartition);

    // A failed creation or an interrupted removal leaves a directory without records, and often without a topic ID.
    const [leftover] = [found, loaded]
      .filter(({ log }) => log.sizeInBytes === 0 && log.logEndOffset === 0)
      .sort((a, b) => Number(b.log.topicId === ZERO_UUID) - Number(a.log.topicId === ZERO_UUID));
    const isAssigned = ({ home }: HeldLog): boolean => assigned !== undefined && assigned === home.id;
    if (leftover !== undefined && (leftover.log.topicId === ZERO_UUID || ![found, loaded].some(isAssigned))) {
      return this.#keepOnly(leftover === found ? loaded : found, leftover);
    }

    if (loaded.log.topicId !== topicId) {
      await found.log.abandon();
      throw new KafkaError(
        'KAFKA_STORAGE_ERROR',
        `${loaded.log.directory} and ${found.log.directory} are both the log of ${partitionName(topicPartition)}; move one ` +
          'of them out of the log directories, and keep it until you know that the other one has all records',
      );
    }

    const isOutdated = wasStray && found.log.latestEpoch() !== undefined && isLater(loaded.log, found.log);
    const isPreferred = isAssigned(found) ? !isOutdated : isLater(found.log, loaded.log) && !isAssigned(loaded);
    const [named, other] = isPreferred ? [found, loaded] : [loaded, found];

    // Use the other log if the assigned one is empty, stale or damaged, so that the other log's records are not lost.
    const mayLack = other.log.logEndOffset > named.log.logEndOffset || named.log.damagedFrom !== undefined;
    const isBehind = mayLack && !holdsAllOf(named.log, other.log) && holdsAllOf(other.log, named.log);
    const [right, spare] = isBehind ? [other, named] : [named, other];
    if (isBehind && !(await this.#beforeLeaving(spare, () => inheritStart(right, spare.log)))) return right;

    const isRedundant = holdsAllOf(right.log, spare.log) && spare.log.holes.isEmpty;
    if (isRedundant && !(wasStray && spare === found)) return this.#keepOnly(right, spare);
    await this.#setAside(
      spare,
      `${right.log.directory} is being served, and a duplicate log of the partition differs from it`,
    );
    return right;
  }

  /** Removes a duplicate log, once the log that replaces it is durable. */
  async #keepOnly(kept: HeldLog, spare: HeldLog): Promise<HeldLog> {
    if (!(await this.#beforeLeaving(spare, () => kept.log.flush()))) return kept;
    await this.#options.remover.remove(spare);
    await spare.home.forget([spare.log.topicPartition]);
    return kept;
  }

  /** Runs a step that must succeed before a duplicate log goes. If it fails, closes that log and returns false. */
  async #beforeLeaving(spare: HeldLog, step: () => Promise<void>): Promise<boolean> {
    try {
      await step();
      return true;
    } catch (err) {
      const fields = { err, directory: spare.log.directory };
      this.#options.logger.warn(
        fields,
        'keeping a duplicate log, because the other copy could not be completed and flushed',
      );
      await spare.log.abandon();
      return false;
    }
  }

  async #loadFuture(home: LogDirectory, { topicPartition, directory }: FutureDirectory): Promise<void> {
    const { assignedDirectory, futures, tasks, fs, logger } = this.#options;
    const topicId = await this.#topicIdIn(directory, topicPartition);
    if (topicId === ZERO_UUID || this.#isStray(topicId)) {
      tasks.start('removing the future replica of a deleted log', () =>
        removeLogFiles(fs, directory, home.salvage, logger),
      );
      return;
    }
    const assigned = assignedDirectory?.(topicId, topicPartition);
    try {
      await futures.adopt({ topicPartition, topicId, home, directory }, assigned !== undefined && assigned === home.id);
    } catch (error) {
      if (!home.isOffline) throw error;
      // The log directory has failed. Cancel the move and let startup continue without that directory.
      await futures.end(topicPartition);
    }
  }

  /** Reads the topic ID, and rewrites `partition.metadata` if it is unreadable. */
  async #topicIdIn(directory: string, topicPartition?: TopicPartition): Promise<string> {
    const { fs, topicId: idOf, logger } = this.#options;
    const { topicId, damage } = topicIdIn(fs, directory);
    if (damage === undefined) return topicId ?? ZERO_UUID;
    const right = topicId ?? (topicPartition && idOf?.(topicPartition.topic));
    if (right === undefined) return ZERO_UUID;
    const path = `${directory}/${PARTITION_METADATA}`;
    await fs.replaceFile(path, formatPartitionMetadata(right));
    logger.warn({ path, topicId: right }, 'rewrote a corrupt partition.metadata');
    return right;
  }
}

/** Stores the start offset of a replaced log in its replacement, which may have missed a DeleteRecords request. */
async function inheritStart({ log, home }: HeldLog, replaced: Log): Promise<void> {
  const start = Math.min(replaced.logStartOffset, log.logEndOffset);
  if (start === 0) return;
  log.updateHighWatermark(Math.max(log.highWatermark, start));
  log.incrementLogStartOffset(start);
  await log.saveManifest();
  await home.setLogStart(log.topicPartition, log.logStartOffset);
}

/** Whether `log` was written later than `other`. A log that retention has emptied has offsets but no leader epoch. */
function isLater(log: Log, other: Log): boolean {
  const epoch = log.latestEpoch();
  const otherEpoch = other.latestEpoch();
  if (epoch !== undefined && otherEpoch !== undefined) return epoch > otherEpoch;
  return (log.logEndOffset - other.logEndOffset || log.logStartOffset - other.logStartOffset) > 0;
}

/**
 * Whether `log` contains every record of `other`. This is determined by comparing the end offset of `other`'s last
 * leader epoch in the two logs.
 */
function holdsAllOf(log: Log, other: Log): boolean {
  if (other.logEndOffset === other.logStartOffset) return true;
  if (log.damagedFrom !== undefined) return false;
  const epoch = other.latestEpoch();
  const end = epoch === undefined ? null : log.endOffsetForEpoch(epoch);
  return end !== null && end.leaderEpoch === epoch && end.endOffset >= other.logEndOffset;
}
