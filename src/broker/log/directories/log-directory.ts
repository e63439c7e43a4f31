import { METADATA_TOPIC, partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { type FileSystem, replacedBy } from '../../../common/platform/files/file-system.ts';
import { WriteBatch } from '../../../common/platform/files/write-batch.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { JOURNAL_FILE } from '../journal/format.ts';
import { formatOffsets, isKafkasCheckpoint, type OffsetEntry, parseOffsets } from './checkpoint-file.ts';
import { CLEAN_SHUTDOWN, formatCleanShutdown, NO_BROKER_EPOCH } from './clean-shutdown.ts';
import { endSession, epochOfSession, forgetEpoch, isSameSession, recordEpoch } from './disk-session.ts';
import { LOG_INVENTORY, parseDirectoryName } from './file-names.ts';
import { LogInventory } from './log-inventory.ts';
import { SalvageFiles } from './salvage-files.ts';

const RECOVERY_POINTS = 'recovery-point-offset-checkpoint';
export const HIGH_WATERMARKS = 'replication-offset-checkpoint';
const LOG_STARTS = 'log-start-offset-checkpoint';
const CLEANER_OFFSETS = 'cleaner-offset-checkpoint';
const CHECKPOINTS = [RECOVERY_POINTS, HIGH_WATERMARKS, LOG_STARTS, CLEANER_OFFSETS] as const;
type CheckpointName = (typeof CHECKPOINTS)[number];
/** The names of the files in a log directory that are updated by atomically replacing the whole file. */
const REPLACED: ReadonlySet<string | undefined> = new Set([
  ...CHECKPOINTS,
  CLEAN_SHUTDOWN,
  JOURNAL_FILE,
  LOG_INVENTORY,
  'meta.properties',
]);
/** A log directory that a broker has used contains at least one of these files. */
export const LOG_DIR_CHECKPOINTS: ReadonlySet<string> = new Set(CHECKPOINTS);

/** The future log of a partition that is being moved from another log directory. */
export interface FutureDirectory {
  readonly topicPartition: TopicPartition;
  readonly directory: string;
}

export interface StrayDirectory {
  readonly partition: number;
  readonly directory: string;
}

export interface StrayLog {
  readonly directory: string;
  /** Whether the metadata has neither its topic nor that topic's deletion, so that this may be the only copy. */
  readonly isTopicLost: boolean;
}

interface Edit {
  /** The changes to apply, keyed by partition directory name. A value of `undefined` removes the entry. */
  readonly entries: Map<string, OffsetEntry | undefined>;
  readonly written: Promise<void>;
}

/** One directory in `log.dirs`: its checkpoint files, its clean shutdown marker, and its list of logs. */
export class LogDirectory {
  readonly path: string;
  readonly id: string | undefined;
  readonly inventory: LogInventory;
  readonly salvage: SalvageFiles;
  readonly #fs: FileSystem;
  readonly #logger: Logger;
  readonly #lastWritten = new Map<string, string>();
  #isOpen = false;
  /** The contents of each checkpoint, including in-flight writes, keyed by partition directory name. */
  readonly #checkpoints = new Map<CheckpointName, ReadonlyMap<string, OffsetEntry>>();
  /**
   * The latest write of each checkpoint, which the next write waits for. If that write failed, the file may differ from
   * `#checkpoints`.
   */
  readonly #writes = new Map<CheckpointName, Promise<void>>();
  /** The changes to each checkpoint file that are waiting to be written. */
  readonly #edits = new Map<CheckpointName, Edit>();
  /**
   * The names of the logs that belong here, but that startup has not loaded. They keep their checkpointed offsets, which
   * show whether they are complete when they return.
   */
  readonly absentLogs = new Set<string>();
  /** The future logs (copies being made for a move between log directories) that `open` found in this directory. */
  readonly futures: FutureDirectory[] = [];
  /** The logs that an earlier startup renamed to `-stray` and took out of service. Populated by `open`. */
  readonly strays: StrayDirectory[] = [];
  /** The `-stray` logs that have records, by path. */
  readonly straysWithRecords = new Map<string, StrayLog>();
  /**
   * The batch in which a graceful shutdown flushes many logs. `open` begins it, because `syncfs` on a later descriptor
   * would miss a failed writeback that another process has already seen (ADR 0221).
   */
  shutdownBatch: WriteBatch | undefined;
  /** The offset after the last batch that startup has replayed from the journal, by partition directory name. */
  readonly replayedTo = new Map<string, number>();
  wasCleanlyClosed = false;
  /** Whether the last broker to use the directory was Apache Kafka. */
  wasUsedByKafka = false;
  /** Whether everything that the previous broker process wrote to this directory is known to be intact. */
  keptWrites = false;
  /** The broker epoch of the previous process, if all of its writes survived; otherwise −1. */
  epochBeforeKill = NO_BROKER_EPOCH;
  isOffline = false;
  /** Whether a log has failed for a reason other than its disk. The next startup must then recover the logs. */
  hasFailedLog = false;
  logCount = 0;

  /** @param id the `directory.id` from `meta.properties` */
  constructor(path: string, id: string | undefined, fs: FileSystem, logger: Logger) {
    this.path = path;
    this.id = id;
    this.inventory = new LogInventory(fs, path);
    this.salvage = new SalvageFiles(fs, path);
    this.#fs = fs;
    this.#logger = logger;
  }

  /**
   * Loads the inventory. If the directory has none, it is imported from the high watermark
   * checkpoint, which also lists every log.
   */
  loadInventory(topicIdOf: (topic: string) => string | undefined): void {
    if (this.inventory.load()) return;
    for (const [name, { topic }] of this.#checkpoints.get(HIGH_WATERMARKS)!) {
      const topicId = topic === METADATA_TOPIC ? undefined : topicIdOf(topic);
      if (topicId !== undefined) this.inventory.add(name, topicId);
    }
  }

  /**
   * Lowers the high watermarks that are beyond the end of their logs, so that the next startup does not find the same
   * loss again. After Apache Kafka, this write also makes the next startup trust Samsa's own files and offsets.
   */
  async checkpointLogEnds(logEnds: readonly OffsetEntry[]): Promise<void> {
    const lowered = logEnds.filter((end) => end.offset < (this.highWatermark(end) ?? 0));
    if (this.wasUsedByKafka || lowered.length > 0) await this.#edit(HIGH_WATERMARKS, byName(lowered));
    this.wasUsedByKafka = false;
  }

  /** Stores the broker epoch on disk, so that the next startup can report it as `epochBeforeKill`. */
  async recordEpoch(brokerEpoch: number): Promise<void> {
    await recordEpoch(this.#fs, this.path, brokerEpoch);
    if (this.isOffline) await this.endSession();
  }

  /**
   * Removes the session file. Call this after a disk failure: Linux discards writes that it failed to flush, so the
   * logs may no longer be complete. Never rejects.
   */
  async endSession(): Promise<void> {
    if (!this.#isOpen) return;
    await endSession(this.#fs, this.path).catch((err: unknown) =>
      this.#logger.warn(
        { err, directory: this.path },
        'cannot record the disk failure; remount the disk before you restart the broker',
      ),
    );
  }

  recoveryPoint(tp: TopicPartition): number {
    return this.#offset(RECOVERY_POINTS, tp) ?? 0;
  }

  highWatermark(tp: TopicPartition): number | undefined {
    return this.#offset(HIGH_WATERMARKS, tp);
  }

  logStart(tp: TopicPartition): number {
    return this.#offset(LOG_STARTS, tp) ?? 0;
  }

  /** The offset up to which the log is compacted; `undefined` if it was never compacted. */
  cleanerOffset(tp: TopicPartition): number | undefined {
    return this.#offset(CLEANER_OFFSETS, tp);
  }

  #offset(checkpoint: CheckpointName, tp: TopicPartition): number | undefined {
    return this.#checkpoints.get(checkpoint)?.get(partitionName(tp))?.offset;
  }

  /** Updates one entry. Use this during startup, when `lowerRecoveryPoint` would drop the logs not yet loaded. */
  setRecoveryPoint(tp: TopicPartition, offset: number): Promise<void> {
    return this.#setOffset(RECOVERY_POINTS, tp, offset);
  }

  setLogStart(tp: TopicPartition, offset: number): Promise<void> {
    return this.#setOffset(LOG_STARTS, tp, offset);
  }

  setCleanerOffset(tp: TopicPartition, offset: number): Promise<void> {
    return this.#setOffset(CLEANER_OFFSETS, tp, offset);
  }

  /**
   * Prepares the return of a log that was set aside, because a later topic with the same name may have written the
   * checkpoints. The start offset and the cleaner's offset are always reset, which is safe: the manifest has the former.
   * The log's own recovery point must stay, since it shows damage.
   */
  async resetOffsets(tp: TopicPartition, topicId: string): Promise<void> {
    const isOfAnother = (this.inventory.topicIdOf(partitionName(tp)) ?? topicId) !== topicId;
    for (const checkpoint of isOfAnother ? CHECKPOINTS : ([LOG_STARTS, CLEANER_OFFSETS] as const)) {
      if ((this.#offset(checkpoint, tp) ?? 0) > 0) await this.#setOffset(checkpoint, tp, 0);
    }
  }

  #setOffset(checkpoint: CheckpointName, { topic, partition }: TopicPartition, offset: number): Promise<void> {
    return this.#edit(checkpoint, [[partitionName({ topic, partition }), { topic, partition, offset }]]);
  }

  /**
   * Removes deleted logs from the inventory and the checkpoints. Otherwise, after a crash, new logs with the same names would inherit the
   * old log start offsets or recovery points.
   */
  async forget(partitions: readonly TopicPartition[]): Promise<void> {
    if (this.isOffline) return;
    const offsetsForgotten = this.forgetOffsets(partitions);
    const wasListed = partitions.map((tp) => this.inventory.delete(partitionName(tp))).includes(true);
    await Promise.all([offsetsForgotten, wasListed ? this.inventory.save() : undefined]);
  }

  /** Like `forget`, but leaves the inventory alone. */
  async forgetOffsets(partitions: readonly TopicPartition[]): Promise<void> {
    const names = partitions.map(partitionName);
    for (const name of names) this.absentLogs.delete(name);
    const edits = CHECKPOINTS.map((checkpoint) => {
      const written = this.#checkpoints.get(checkpoint);
      const queued = this.#edits.get(checkpoint)?.entries;
      const known = names.filter((name) => written?.has(name) === true || queued?.has(name) === true);
      // If a write is in progress or has failed, the file may still have entries that are no longer in memory.
      const isFileCurrent = !this.#writes.has(checkpoint) || this.#lastWritten.has(checkpoint);
      return known.length === 0 && isFileCurrent
        ? undefined
        : this.#edit(
            checkpoint,
            known.map((name) => [name, undefined]),
          );
    });
    await Promise.all(edits);
  }

  /**
   * Reads the checkpoints and the clean shutdown marker, then removes the marker. Returns the logs, and any directories
   * whose deletion was interrupted.
   */
  async open(): Promise<{ logs: TopicPartition[]; leftovers: string[] }> {
    const entries = this.#fs.startup.list(this.path);
    // Without a batch, each log is flushed individually. A batch would miss a log that is linked from another disk.
    if (!entries.some(({ linkTo }) => linkTo === 'directory')) {
      this.shutdownBatch = await WriteBatch.begin(this.#fs, this.path).catch(() => undefined);
    }

    this.#isOpen = true;
    this.keptWrites = isSameSession(this.#fs, this.path);
    this.epochBeforeKill = epochOfSession(this.#fs, this.path);
    // Remove the recorded epoch before recovery, which may truncate a log. Otherwise, if this startup were interrupted,
    // the next one would wrongly assume that the logs are still complete.
    if (this.epochBeforeKill !== NO_BROKER_EPOCH) await forgetEpoch(this.#fs, this.path);

    for (const checkpoint of CHECKPOINTS) this.#checkpoints.set(checkpoint, this.#readOffsets(checkpoint));

    const marker = this.#fs.startup.readFile(`${this.path}/${CLEAN_SHUTDOWN}`);
    if (marker !== null) {
      this.wasCleanlyClosed = true;
      await this.#fs.remove(`${this.path}/${CLEAN_SHUTDOWN}`);
      await this.#fs.syncDirectory(this.path);
    }

    const logs: TopicPartition[] = [];
    const leftovers: string[] = [];
    for (const { name, isDirectory, linkTo = 'file' } of entries) {
      if (!isDirectory && linkTo === 'file') {
        // Remove temporary files left by a crash.
        if (REPLACED.has(replacedBy(name))) await this.#fs.remove(`${this.path}/${name}`);
        continue;
      }

      // Skip `lost+found`, which exists in the root of every ext4 file system.
      if (name === 'lost+found') continue;
      const parsed = parseDirectoryName(name);
      if (parsed === undefined) {
        this.#logger.warn({ directory: `${this.path}/${name}` }, 'ignored a directory that is not a log');
      } else if (parsed.kind === 'log') {
        if (parsed.topicPartition.topic !== METADATA_TOPIC) logs.push(parsed.topicPartition);
      } else if (parsed.kind === 'delete') {
        leftovers.push(`${this.path}/${name}`);
      } else if (parsed.kind === 'stray') {
        this.strays.push({ partition: parsed.partition, directory: `${this.path}/${name}` });
      } else {
        this.futures.push({ topicPartition: parsed.topicPartition, directory: `${this.path}/${name}` });
      }
    }

    // After a crash, the entries for the partition directories may not have reached the disk yet. Flush them now,
    // because the metadata will assume that these logs exist.
    if (!this.wasCleanlyClosed && logs.length > 0) await this.#fs.syncDirectory(this.path);
    return { logs, leftovers };
  }

  /** Releases the descriptor that `open` has kept. Nothing is written through it, so errors are ignored. */
  async close(): Promise<void> {
    await this.shutdownBatch?.close().catch(() => {});
    this.shutdownBatch = undefined;
  }

  /** Forgets the `straysWithRecords` that the operator has deleted. */
  async forgetDeletedStrays(): Promise<void> {
    const strays = this.straysWithRecords;
    for (const path of strays.keys()) if (!(await this.#fs.exists(path))) strays.delete(path);
  }

  /**
   * Writes the high watermark checkpoint.
   * @param entries returns the high watermarks of all logs in the directory; called when the write starts
   */
  writeHighWatermarks(entries: () => readonly OffsetEntry[]): Promise<void> {
    return this.#write(HIGH_WATERMARKS, entries);
  }

  writeRecoveryPoints(entries: () => readonly OffsetEntry[]): Promise<void> {
    return this.#write(RECOVERY_POINTS, entries);
  }

  writeLogStarts(entries: () => readonly OffsetEntry[]): Promise<void> {
    return this.#write(LOG_STARTS, entries);
  }

  /**
   * Lowers a log's checkpointed recovery point. Call this before writing to a log that was truncated below that point;
   * otherwise, the new records would be assumed to be flushed. A single checkpoint write covers all logs truncated so
   * far.
   */
  async lowerRecoveryPoint(tp: TopicPartition, offset: number, entries: () => readonly OffsetEntry[]): Promise<void> {
    await this.#writes.get(RECOVERY_POINTS);
    if (this.recoveryPoint(tp) > offset) await this.writeRecoveryPoints(entries);
  }

  /** Lowers the checkpointed high watermark before a truncation. Otherwise, a crash would make that look like a loss. */
  async lowerHighWatermark(tp: TopicPartition, offset: number): Promise<void> {
    const isLowered = (this.highWatermark(tp) ?? 0) <= offset;
    await (isLowered ? this.#writes.get(HIGH_WATERMARKS) : this.#setOffset(HIGH_WATERMARKS, tp, offset));
  }

  /**
   * Lowers the checkpointed log start offset before a truncation. Otherwise the old value would hide new records after
   * a crash.
   */
  async lowerLogStart(tp: TopicPartition, offset: number): Promise<void> {
    // A write that found the disk full has left an older file, but the directory online.
    const [{ status }] = await Promise.allSettled([this.#writes.get(LOG_STARTS)]);
    const stored = this.logStart(tp);
    if (status === 'rejected' || stored > offset) await this.setLogStart(tp, Math.min(offset, stored));
  }

  /** Writes the clean shutdown marker, so that the next startup skips recovery. */
  async markCleanlyClosed(brokerEpoch: number): Promise<void> {
    await this.#fs.replaceFile(`${this.path}/${CLEAN_SHUTDOWN}`, formatCleanShutdown(brokerEpoch));
  }

  /**
   * Updates entries in a checkpoint file. Updates that arrive while the file is being written are batched into the next
   * write.
   */
  #edit(checkpoint: CheckpointName, changes: Iterable<[string, OffsetEntry | undefined]>): Promise<void> {
    let edit = this.#edits.get(checkpoint);
    if (edit === undefined) {
      const entries = new Map<string, OffsetEntry | undefined>();
      const written = this.#write(checkpoint, () => {
        this.#edits.delete(checkpoint);
        const all = new Map([...(this.#checkpoints.get(checkpoint) ?? []), ...entries]);
        return [...all.values()].filter((entry) => entry !== undefined);
      });
      edit = { entries, written };
      this.#edits.set(checkpoint, edit);
    }
    for (const [name, entry] of changes) edit.entries.set(name, entry);
    return edit.written;
  }

  /**
   * Writes a checkpoint file. Writes to the same file are serialized, and each uses the values current when it starts.
   */
  #write(checkpoint: CheckpointName, entries: () => readonly OffsetEntry[]): Promise<void> {
    const write = async (): Promise<void> => {
      const ofAbsent = [...this.absentLogs].flatMap((name) => this.#checkpoints.get(checkpoint)?.get(name) ?? []);
      const current = byName([...ofAbsent, ...entries()]);
      this.#checkpoints.set(checkpoint, current);
      const text = formatOffsets([...current.values()]);
      if (this.#lastWritten.get(checkpoint) === text) return;
      this.#lastWritten.delete(checkpoint);
      await this.#fs.replaceFile(`${this.path}/${checkpoint}`, text);
      this.#lastWritten.set(checkpoint, text);
    };
    const written = (this.#writes.get(checkpoint) ?? Promise.resolve()).then(write, write);
    this.#writes.set(checkpoint, written);
    return written;
  }

  /**
   * An unreadable checkpoint is treated as empty. This may slow recovery or expose deleted records, but it never loses
   * data.
   */
  #readOffsets(checkpoint: CheckpointName): ReadonlyMap<string, OffsetEntry> {
    const path = `${this.path}/${checkpoint}`;
    const bytes = this.#fs.startup.readFile(path);
    if (bytes === null) return new Map();
    try {
      const text = bytes.toString();
      const entries = parseOffsets(text, path);
      if (checkpoint === HIGH_WATERMARKS) this.wasUsedByKafka = isKafkasCheckpoint(text);
      return byName(entries);
    } catch (error) {
      this.#logger.warn({ err: error }, 'a checkpoint is unreadable; resetting its offsets to 0');
      return new Map();
    }
  }
}

function byName(entries: readonly OffsetEntry[]): ReadonlyMap<string, OffsetEntry> {
  return new Map(entries.map((entry) => [partitionName(entry), entry]));
}
