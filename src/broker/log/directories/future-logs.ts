import { KafkaError } from '../../../../protocol/errors.ts';
import { batches } from '../../../../protocol/records/batch.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Log } from '../log.ts';
import { type HeldLog, type LogLocation, type LogOpener, pathOf } from '../log-opener.ts';
import { RenameRefusedError } from '../segments/segment-files.ts';
import { DiskFullError } from './disk-space.ts';
import { futureDirectoryName, MAX_NAME } from './file-names.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogRemover, LogRemoverOptions } from './log-remover.ts';

export interface FutureLogsOptions extends Pick<LogRemoverOptions, 'directories' | 'fs' | 'logger' | 'uniqueId'> {
  readonly opener: LogOpener;
  readonly remover: LogRemover;
  readonly current: (tp: TopicPartition) => HeldLog | undefined;
  readonly serve: (held: HeldLog) => void;
}

export interface SwapSteps {
  /** Copies the remaining records while appends are blocked. */
  readonly catchUp: () => Promise<void>;
  /** Records the replica's new log directory in the metadata. */
  readonly assign: (directoryId: string) => Promise<void>;
  /**
   * Called once the future log has replaced the current log. Pending appends are redirected to it in the same event
   * loop iteration, ahead of any later appends.
   */
  readonly onSwapped: (log: Log) => void;
}

/** A placeholder for the unique ID in a directory name, used only to check the length of that name. */
const NO_ID = '0'.repeat(32);

/**
 * Moves logs between log directories (KIP-113, KIP-858). A future log in a `-future` directory replaces the current log
 * once it has caught up.
 * The order of the steps makes this crash-safe. The metadata points to the new directory only after the future log is
 * complete and flushed. Appends are then blocked until the future log takes over. The future log gets its final name
 * before the old log is renamed for deletion. If a crash leaves two logs with the same name, the broker uses the one in
 * the directory that the metadata assigns.
 */
export class FutureLogs {
  readonly #options: FutureLogsOptions;
  readonly #held = new Map<string, HeldLog>();
  /** The removals of replaced logs, which occupy their partition's path until they end. */
  readonly #leaving = new Map<string, Promise<void>>();

  constructor(options: FutureLogsOptions) {
    this.#options = options;
  }

  get(tp: TopicPartition): HeldLog | undefined {
    return this.#held.get(partitionName(tp));
  }

  all(): Iterable<HeldLog> {
    return this.#held.values();
  }

  /**
   * Checks that the log directory `path` can host a future log.
   * @throws INVALID_TOPIC_EXCEPTION, LOG_DIR_NOT_FOUND, KAFKA_STORAGE_ERROR, INVALID_REPLICA_ASSIGNMENT
   */
  check(tp: TopicPartition, path: string): void {
    this.#homeAt(tp, path);
    if (!this.#options.directories.isCordoned(path)) return;
    throw new KafkaError(
      'INVALID_REPLICA_ASSIGNMENT',
      `${path} is in cordoned.log.dirs, so it accepts no new replicas; choose another log directory`,
    );
  }

  #homeAt(tp: TopicPartition, path: string): LogDirectory {
    const name = futureDirectoryName(tp, NO_ID);
    if (name.length > MAX_NAME) {
      throw new KafkaError('INVALID_TOPIC_EXCEPTION', `the directory name ${name} would exceed ${MAX_NAME} characters`);
    }
    const home = this.#options.directories.all.find((each) => each.path === path);
    if (home === undefined) throw new KafkaError('LOG_DIR_NOT_FOUND', `${path} is not a log directory of this broker`);
    checkOnline(home);
    return home;
  }

  /**
   * Creates an empty future log in the log directory `path`, or returns the existing one. If the log is already in that
   * directory, cancels any move in progress and returns `undefined`.
   * @returns rejects with the errors of `check`, or with REPLICA_NOT_AVAILABLE
   */
  async begin(topicPartition: TopicPartition, path: string): Promise<Log | undefined> {
    const { current: find, opener, uniqueId, directories } = this.#options;
    const name = partitionName(topicPartition);
    const home = this.#homeAt(topicPartition, path);
    const current = find(topicPartition);
    if (current === undefined) throw new KafkaError('REPLICA_NOT_AVAILABLE', `this broker has no replica of ${name}`);
    const known = this.#held.get(name);
    if (known?.home === home) return known.log;
    await this.end(topicPartition);
    if (current.home === home) return undefined;
    await this.#options.remover.vacate(topicPartition, home);
    await opener.checkVacant(topicPartition, current.log.topicId, home);
    const directory = `${home.path}/${futureDirectoryName(topicPartition, uniqueId())}`;
    const location = { topicPartition, topicId: current.log.topicId, home, directory };
    await directories.orOffline(home, () => opener.make(location));
    checkOnline(home);
    const held = { log: await opener.open(location, true), home };
    if (current.log.mayHaveGaps) held.log.allowGaps();
    home.logCount++;
    if (find(topicPartition) !== current) {
      await this.#discard(held);
      throw new KafkaError('REPLICA_NOT_AVAILABLE', `the log of ${name} was deleted`);
    }
    this.#held.set(name, held);
    return held.log;
  }

  /** Cancels the partition's move between log directories, if one is in progress. */
  async end(tp: TopicPartition): Promise<void> {
    const held = this.get(tp);
    if (held === undefined) return this.#leaving.get(partitionName(tp));
    this.#held.delete(partitionName(tp));
    await this.#discard(held);
  }

  /**
   * Handles a future log left by a shutdown or crash: resumes the move, promotes the log, or removes it. `isAssigned`
   * is whether the metadata assigns the replica to the future log's directory.
   */
  async adopt(location: LogLocation & { readonly directory: string }, isAssigned: boolean): Promise<void> {
    try {
      await this.#adopt(location, isAssigned);
    } catch (error) {
      if (!(error instanceof RenameRefusedError)) throw error;
      // The future log may have the only copy of some records. Move them to a directory that can be renamed.
      const { topicPartition, home } = location;
      await this.get(topicPartition)!.log.close();
      this.#held.delete(partitionName(topicPartition));
      home.logCount--;
      const directory = `${home.path}/${futureDirectoryName(topicPartition, this.#options.uniqueId())}`;
      await this.#options.remover.move(location.directory, directory, location);
      await this.#adopt({ ...location, directory }, isAssigned);
    }
  }

  async #adopt(location: LogLocation & { readonly directory: string }, isAssigned: boolean): Promise<void> {
    const { current: find, opener, logger } = this.#options;
    const { topicPartition, topicId, home, directory } = location;
    const current = find(topicPartition);
    const name = partitionName(topicPartition);
    if (current === undefined && !isAssigned) {
      logger.warn(
        { log: name, directory },
        'only the future replica was found; keeping it, since the current log may be in an offline log directory',
      );
      return;
    }

    const held = { log: await opener.open(location, false), home };
    home.logCount++;
    const isOfAnother = current !== undefined && (current.home === home || current.log.topicId !== topicId);
    if (isOfAnother || this.#held.has(name)) {
      await this.#discard(held);
      return;
    }

    this.#held.set(name, held);
    if (current?.log.mayHaveGaps === true) held.log.allowGaps();

    if (current === undefined) {
      await this.#putInPlace(undefined, held);
    } else if (isAssigned && contains(held.log, current.log)) {
      const replace = async (): Promise<Log> => {
        await complete(current.log, held.log);
        await this.#putInPlace(current, held);
        return held.log;
      };
      // Skip the handover if the current log is offline, since it has no appends to forward.
      await (current.home.isOffline ? replace() : current.log.handOver(replace));
      await this.#discard(current);
    } else {
      // If the current log lost records in a crash or a truncation, the future log must drop them too.
      const end = intactEnd(held.log, commonEnd(held.log, current.log));
      // Restart the copy if the current log has been compacted beyond `end`. While the future log's directory was
      // offline, compaction may have removed tombstones for keys that the future log still contains, and the broker
      // cannot tell whether it did.
      const mayLackTombstones = (current.home.cleanerOffset(topicPartition) ?? 0) > end;
      // A gap before the first batch of the next epoch hides where the future log's last epoch really ended.
      const mayDiverge = await hasGapAt(current.log, Math.min(end, current.log.logEndOffset) - 1);

      // The future log may have the only copy of records that the current log has lost to disk damage.
      const isLoss = current.log.damagedFrom !== undefined;
      const discard = isLoss ? { reason: 'the log that it copies is damaged', isLoss } : undefined;
      try {
        await held.log.truncateTo(mayLackTombstones || mayDiverge ? 0 : end, discard);
      } catch (err) {
        if (!(err instanceof DiskFullError)) throw err;
        this.#held.delete(name);
        home.logCount--;
        await held.log.abandon();
        logger.warn({ err, directory }, 'cannot resume a move between log directories; free disk space and restart');
        return;
      }

      logger.info({ log: name, from: current.home.path, to: home.path }, 'resuming a move between log directories');
    }
  }

  /**
   * Replaces the current log with its nearly caught-up future log. Appends wait during the swap and are then
   * redirected. If a step fails, the old log is kept, the metadata is reverted and the promise rejects.
   */
  async swap(tp: TopicPartition, { catchUp, assign, onSwapped }: SwapSteps): Promise<void> {
    const name = partitionName(tp);
    const current = this.#options.current(tp);
    const held = this.#held.get(name);
    if (current === undefined || held === undefined) {
      throw new KafkaError('REPLICA_NOT_AVAILABLE', `${name} is not being moved`);
    }

    const replace = async (): Promise<Log> => {
      await catchUp();
      const { log, home } = held;
      await complete(current.log, log);

      try {
        if (home.id !== undefined) await assign(home.id);
        await this.#putInPlace(current, held);
      } catch (error) {
        await this.#assignBack(current, assign);
        // A repeated request then starts with a new directory.
        if (error instanceof RenameRefusedError) await this.end(tp);
        throw error;
      }
      return log;
    };

    await current.log.handOver(replace, (log) => {
      // Copy the current log's state to the future log again. Config changes and DeleteRecords requests bypass the
      // log's queue, so they may have changed that state during the swap.
      copyState(current.log, log);
      log.inheritVerifications(current.log);
      onSwapped(log);
    });

    const leaving = this.#discard(current).finally(() => this.#leaving.delete(name));
    this.#leaving.set(name, leaving);
    await leaving;
  }

  async #assignBack({ log, home }: HeldLog, assign: SwapSteps['assign']): Promise<void> {
    try {
      if (home.id !== undefined) await assign(home.id);
    } catch (err) {
      this.#options.logger.error(
        { err, log: partitionName(log.topicPartition), directory: home.path },
        'failed to report the log directory of a replica to the controller; will retry at the next startup',
      );
    }
  }

  /**
   * Renames the future log and makes it the current log. Rejects if its disk fails or the log was deleted in the
   * meantime.
   */
  async #putInPlace(current: HeldLog | undefined, held: HeldLog): Promise<void> {
    const { fs, serve, directories, logger } = this.#options;
    const { log, home } = held;
    const { topicPartition } = log;
    const name = partitionName(topicPartition);
    await directories.orOffline(home, async () => {
      await log.rename(pathOf(topicPartition, home));
      await fs.syncDirectory(home.path);
    });
    checkOnline(home);
    if (this.#held.get(name) !== held) throw new KafkaError('REPLICA_NOT_AVAILABLE', `${name} was deleted`);
    this.#held.delete(name);
    serve(held);
    logger.info({ log: name, from: current?.home.path, to: home.path }, 'moved a log to another log directory');
  }

  /** Removes a future log or a replaced log. Does not reject on disk errors. */
  async #discard(held: HeldLog): Promise<void> {
    const { remover, directories } = this.#options;
    const { log, home } = held;
    home.logCount--;
    await remover.remove(held);
    // Checkpoint entries are keyed by partition, so they may belong to the current log.
    if (home.isOffline || this.#options.current(log.topicPartition)?.home === home) return;
    await directories.orOffline(home, async () => {
      // If a power failure brought a replaced log back, it could undo a later truncation.
      await this.#options.fs.syncDirectory(home.path);
      await home.forget([log.topicPartition]);
    });
  }
}

/** Makes a copy that has all records durable, along with everything else that must survive its source. */
async function complete(from: Log, to: Log): Promise<void> {
  copyState(from, to);
  to.inheritEpochs(from);
  await to.inheritHoles(from);
  await to.flush();
  await to.saveManifest();
}

function copyState(from: Log, to: Log): void {
  if (from.mayHaveGaps) to.allowGaps();
  to.updateConfig(from.config);
  to.updateHighWatermark(from.highWatermark);
  to.incrementLogStartOffset(from.logStartOffset);
  to.tiered.remote = from.tiered.remote;
}

/**
 * Whether `copy` contains all the records of the source log. The copy may even be longer, if the source lost its last
 * records in a power failure.
 */
function contains(copy: Log, log: Log): boolean {
  return intactEnd(copy, commonEnd(log, copy)) >= log.logEndOffset;
}

/** Whether the local log skips `offset`. An unreadable batch counts as a gap. */
async function hasGapAt(log: Log, offset: number): Promise<boolean> {
  if (offset < log.localStartOffset) return false;
  const read = await log.read(offset, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' }).catch(() => undefined);
  const [first] = batches(Buffer.concat(read?.records ?? []));
  return first === undefined || first.baseOffset > offset;
}

/** The offset, at most `limit`, below which the log has no hole and no missing end. */
function intactEnd({ damagedFrom, logEndOffset }: Log, limit: number): number {
  return Math.min(damagedFrom ?? logEndOffset, limit);
}

/**
 * Returns the offset up to which a copy matches the source log, or 0 if the copy's last leader epoch is unknown to the
 * source log.
 */
function commonEnd(copy: Log, log: Log): number {
  const epoch = copy.latestEpoch();
  if (epoch === undefined) return log.logEndOffset;
  const end = log.endOffsetForEpoch(epoch);
  return end?.leaderEpoch === epoch ? end.endOffset : 0;
}

/** @throws KAFKA_STORAGE_ERROR */
function checkOnline({ path, isOffline }: LogDirectory): void {
  if (isOffline) throw new KafkaError('KAFKA_STORAGE_ERROR', `the log directory ${path} is offline`);
}
