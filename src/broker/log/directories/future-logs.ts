/**
 * Moves logs between log dirs (KIP-113, KIP-858). A copy in a `-future` directory replaces the log when it has all
 * records.
 *
 * The order of the steps makes a crash harmless. The metadata names the new dir only when the copy is complete and
 * flushed, and from then on nothing is appended until the copy has taken over. The copy gets its final name before the
 * old log is renamed for deletion. If there are two logs with the same name, the one in the metadata's dir is valid.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { Log } from '../log.ts';
import { type HeldLog, type LogLocation, type LogOpener, pathOf } from '../log-opener.ts';
import { futureDirectoryName, MAX_NAME } from './file-names.ts';
import type { LogDirectories } from './log-directories.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogRemover } from './log-remover.ts';

export interface FutureLogsOptions {
  readonly directories: LogDirectories;
  readonly fs: FileSystem;
  readonly logger: Logger;
  /** 32 hex digits. */
  readonly uniqueId: () => string;
  readonly opener: LogOpener;
  readonly remover: LogRemover;
  /** The active log. */
  readonly current: (tp: TopicPartition) => HeldLog | undefined;
  /** Makes the copy the active log. */
  readonly serve: (held: HeldLog) => void;
}

export interface SwapSteps {
  /** Copies the remaining records. Nothing is appended meanwhile. */
  readonly catchUp: () => Promise<void>;
  /** Stores the replica's new dir in the metadata. */
  readonly assign: (directoryId: string) => Promise<void>;
  /** The copy has replaced the log. Waiting appends go to it in the same turn, before all later ones. */
  readonly onSwapped: (log: Log) => void;
}

/** Only its length matters. */
const NO_ID = '0'.repeat(32);

export class FutureLogs {
  readonly #options: FutureLogsOptions;
  readonly #held = new Map<string, HeldLog>();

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
   * Checks whether the dir `path` can hold a copy.
   * @throws INVALID_TOPIC_EXCEPTION, LOG_DIR_NOT_FOUND, KAFKA_STORAGE_ERROR, INVALID_REPLICA_ASSIGNMENT
   */
  check(tp: TopicPartition, path: string): void {
    this.#homeAt(tp, path);
    if (!this.#options.directories.isCordoned(path)) return;
    throw new KafkaError('INVALID_REPLICA_ASSIGNMENT', `Log directory ${path} is cordoned`);
  }

  #homeAt(tp: TopicPartition, path: string): LogDirectory {
    const name = futureDirectoryName(tp, NO_ID);
    if (name.length > MAX_NAME) {
      throw new KafkaError('INVALID_TOPIC_EXCEPTION', `a directory ${name} would have a name over ${MAX_NAME} long`);
    }
    const home = this.#options.directories.all.find((each) => each.path === path);
    if (home === undefined) throw new KafkaError('LOG_DIR_NOT_FOUND', `${path} is not a log dir of this broker`);
    checkOnline(home);
    return home;
  }

  /**
   * Creates an empty copy in the dir `path`, or returns the existing one. `undefined` if the log is in that dir
   * already; a running move is then cancelled.
   * @returns rejects as `check`, and with REPLICA_NOT_AVAILABLE
   */
  async begin(topicPartition: TopicPartition, path: string): Promise<Log | undefined> {
    const { current: find, opener, uniqueId, directories } = this.#options;
    const name = partitionName(topicPartition);
    const home = this.#homeAt(topicPartition, path);
    const current = find(topicPartition);
    if (current === undefined) throw new KafkaError('REPLICA_NOT_AVAILABLE', `this broker has no log of ${name}`);
    const known = this.#held.get(name);
    if (known?.home === home) return known.log;
    await this.end(topicPartition);
    if (current.home === home) return undefined;
    await opener.checkVacant(topicPartition, home);
    const directory = `${home.path}/${futureDirectoryName(topicPartition, uniqueId())}`;
    const location = { topicPartition, topicId: current.log.topicId, home, directory };
    await directories.orOffline(home, () => opener.make(location));
    checkOnline(home);
    const held = { log: await opener.open(location, true), home };
    home.logCount++;
    if (find(topicPartition) !== current) {
      await this.#discard(held);
      throw new KafkaError('REPLICA_NOT_AVAILABLE', `the log of ${name} was deleted`);
    }
    this.#held.set(name, held);
    return held.log;
  }

  /** Cancels a move, if there is one. */
  async end(tp: TopicPartition): Promise<void> {
    const held = this.get(tp);
    if (held === undefined) return;
    this.#held.delete(partitionName(tp));
    await this.#discard(held);
  }

  /**
   * Handles a copy that was left by a stop or crash: continues it, makes it the active log, or removes it. `isAssigned`
   * tells whether the metadata assigns the replica to its dir.
   */
  async adopt(location: LogLocation & { readonly directory: string }, isAssigned: boolean): Promise<void> {
    const { current: find, opener, logger } = this.#options;
    const { topicPartition, topicId, home, directory } = location;
    const current = find(topicPartition);
    const name = partitionName(topicPartition);
    if (current === undefined && !isAssigned) {
      logger.warn(
        { log: name, directory },
        'a log that was being moved has only its copy left, which is kept: the log itself may be in an offline log dir',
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
    if (current === undefined) {
      await this.#putInPlace(undefined, held);
    } else if (isAssigned && contains(held.log, current.log)) {
      const replace = async (): Promise<Log> => {
        copyState(current.log, held.log);
        await this.#putInPlace(current, held);
        return held.log;
      };
      // A log whose dir has failed refuses to hand over, and has no appends to pass on.
      await (current.home.isOffline ? replace() : current.log.handOver(replace));
      await this.#discard(current);
    } else {
      // If the active log lost records in a crash or a truncation, the copy must lose them, too.
      const end = Math.min(held.log.logEndOffset, commonEnd(held.log, current.log));
      // If the copy's dir was offline, compaction may have removed tombstones of keys that the copy has. No file tells
      // whether it was, so the copy begins again.
      const mayLackTombstones = (current.home.cleanerOffset(topicPartition) ?? 0) > end;
      await held.log.truncateTo(mayLackTombstones ? 0 : end);
      logger.info({ log: name, from: current.home.path, to: home.path }, 'a move between log dirs continues');
    }
  }

  /**
   * Replaces the log with its copy, which is nearly complete. Appends wait and go to the copy. If a step fails,
   * rejects, keeps the old log, and corrects the metadata.
   */
  async swap(tp: TopicPartition, { catchUp, assign, onSwapped }: SwapSteps): Promise<void> {
    const name = partitionName(tp);
    const current = this.#options.current(tp);
    const held = this.#held.get(name);
    if (current === undefined || held === undefined) {
      throw new KafkaError('REPLICA_NOT_AVAILABLE', `${name} is not moved`);
    }
    await current.log.handOver(async () => {
      await catchUp();
      const { log, home } = held;
      copyState(current.log, log);
      await log.inheritDamage(current.log);
      await log.flush();
      try {
        if (home.id !== undefined) await assign(home.id);
        await this.#putInPlace(current, held);
      } catch (error) {
        await this.#assignBack(current, assign);
        throw error;
      }
      // Configs and DeleteRecords do not wait in the log's queue.
      copyState(current.log, log);
      onSwapped(log);
      return log;
    });
    await this.#discard(current);
  }

  async #assignBack({ log, home }: HeldLog, assign: SwapSteps['assign']): Promise<void> {
    try {
      if (home.id !== undefined) await assign(home.id);
    } catch (err) {
      this.#options.logger.error(
        { err, log: partitionName(log.topicPartition), directory: home.path },
        'reporting the log dir of a replica to the controller failed; the next start reports it again',
      );
    }
  }

  /** Gives the copy the log's name and makes it active. Rejects if its disk fails or the log was deleted meanwhile. */
  async #putInPlace(current: HeldLog | undefined, held: HeldLog): Promise<void> {
    const { fs, serve, directories, logger } = this.#options;
    const { log, home } = held;
    const { topicPartition } = log;
    const name = partitionName(topicPartition);
    await directories.orOffline(home, async () => {
      // The copy may have records that a compaction has removed from the log since, so all of it is compacted again.
      const wasCompacted = current?.home.cleanerOffset(topicPartition) !== undefined;
      if (wasCompacted) await home.setCleanerOffset(topicPartition, log.logStartOffset);
      if (log.logStartOffset > 0) await home.setLogStart(topicPartition, log.logStartOffset);
      await log.rename(pathOf(topicPartition, home));
      await fs.syncDirectory(home.path);
    });
    checkOnline(home);
    if (this.#held.get(name) !== held) throw new KafkaError('REPLICA_NOT_AVAILABLE', `${name} was deleted`);
    this.#held.delete(name);
    serve(held);
    logger.info({ log: name, from: current?.home.path, to: home.path }, 'a log was moved to another log dir');
  }

  /** Removes a copy, or a log that was replaced. Disk failures do not reject. */
  async #discard(held: HeldLog): Promise<void> {
    const { remover, directories } = this.#options;
    const { log, home } = held;
    home.logCount--;
    await remover.remove(held);
    await directories.orOffline(home, () => home.forget([log.topicPartition]));
  }
}

function copyState(from: Log, to: Log): void {
  to.updateConfig(from.config);
  to.updateHighWatermark(from.highWatermark);
  to.incrementLogStartOffset(from.logStartOffset);
  to.tiered.remote = from.tiered.remote;
}

/** Whether a copy has all records of its log. It has more if the log has lost its end in a power failure. */
function contains(copy: Log, log: Log): boolean {
  return Math.min(commonEnd(log, copy), copy.logEndOffset) >= log.logEndOffset;
}

/** The offset up to which a copy has the records of its log. 0 if the log does not know the copy's last epoch. */
function commonEnd(copy: Log, log: Log): number {
  const epoch = copy.latestEpoch();
  if (epoch === undefined) return log.logEndOffset;
  const end = log.endOffsetForEpoch(epoch);
  return end?.leaderEpoch === epoch ? end.endOffset : 0;
}

/** @throws KAFKA_STORAGE_ERROR */
function checkOnline({ path, isOffline }: LogDirectory): void {
  if (isOffline) throw new KafkaError('KAFKA_STORAGE_ERROR', `the log dir ${path} is offline`);
}
