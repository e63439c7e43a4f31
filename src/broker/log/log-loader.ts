/**
 * Loads a log from its directory. After a clean shutdown nothing is scanned: the log end offset is read from the tail
 * of the last segment. After a crash, all batches from the segment containing the recovery point onward are validated,
 * except for those that a `SegmentCheckpoint` covers. The log is truncated after the last valid one, and indexes, leader
 * epochs and producer state are rebuilt. `recovery/evidence.ts` works out what was flushed, and the table in
 * `recovery/decision.ts` then decides on each fault. Kafka's `LogLoader`.
 */

import { KafkaError } from '../../../protocol/errors.ts';
import type { PartitionId } from '../../../protocol/topic-partition.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { ascending, OrderedMap } from '../../common/collections/ordered-map.ts';
import { IntegerSet } from '../../common/collections/safe-keys.ts';
import { keepingModifiedTime } from '../../common/platform/files/file-system.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { ProducerState } from './appends/producer-state.ts';
import { completeSwap } from './compaction/complete-swap.ts';
import { formatEpochs, parseEpochs } from './directories/checkpoint-file.ts';
import {
  LEADER_EPOCH_CHECKPOINT,
  offsetOfFile,
  offsetOfHole,
  SEGMENT_CHECKPOINT,
  type SegmentSuffix,
  segmentFileName,
} from './directories/file-names.ts';
import { SalvageFiles, salvageName } from './directories/salvage-files.ts';
import { LeaderEpochs } from './leader-epochs.ts';
import type { LogOptions } from './log-options.ts';
import {
  type DamageAt,
  type DamagedPart,
  emptyBatch,
  faultAt,
  findDamage,
  invalidateOffset,
  takeOut,
} from './recovery/damage.ts';
import { type LogFault, type Remedy, remedyFor } from './recovery/decision.ts';
import { type Evidence, evidenceOf } from './recovery/evidence.ts';
import { Holes, recordHole } from './recovery/holes.ts';
import { Manifest } from './recovery/manifest.ts';
import { rebuildProducers } from './recovery/rebuild-producers.ts';
import { replacedSegments } from './recovery/replaced-segments.ts';
import { contentOfPart, type SegmentPart, startsIntact } from './recovery/salvage.ts';
import { readCheckpoint, removeCheckpoint, type SegmentCheckpoint } from './recovery/segment-checkpoint.ts';
import { SegmentRecovery } from './recovery/segment-recovery.ts';
import { IndexCache } from './segments/index-cache.ts';
import { OpenFiles } from './segments/open-files.ts';
import { MAX_RELATIVE_OFFSET, Segment } from './segments/segment.ts';
import type { LogStorage } from './segments/segment-files.ts';
import { storedEnd } from './segments/stored-end.ts';
import { TransactionIndex } from './segments/transaction-index.ts';

export interface LoadedLog {
  readonly storage: LogStorage;
  readonly segments: OrderedMap<number, Segment>;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly recoveryPoint: number;
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerState;
  /** Offsets of the producer snapshots. */
  readonly snapshots: IntegerSet;
  /** Whether the leader epochs in memory differ from those in the checkpoint file. */
  readonly areEpochsDirty: boolean;
  readonly holes: Holes;
  readonly manifest: Manifest | undefined;
  readonly mayHaveGaps: boolean;
  /** Whether this startup found corruption or truncated the log, so that acknowledged records may be missing. */
  readonly hasLostRecords: boolean;
  /** Whether records are known to be missing. A torn write or preallocated space at the end does not count. */
  readonly lacksRecords: boolean;
  /** Whether this startup truncated intact batches, and saved them to salvage files. */
  readonly hasCutIntactBatches: boolean;
  /** The size of the oldest segments, if they are missing (see `MissingHead`). */
  readonly missingBytes: number | undefined;
  /**
   * The number of bytes above the recovery point that were written again, in case an earlier flush of them had failed.
   */
  readonly rewrittenBytes: number;
  readonly salvage: SalvageFiles;
}

export async function loadLog(options: LogOptions): Promise<LoadedLog> {
  return new LogLoader(options).load();
}

const ADVICE = 'see "Damaged files" in docs/guides/operating/troubleshooting.md';
const INDEX_SUFFIXES = ['.index', '.timeindex', '.txnindex'] as const;

function offsetsOf(names: readonly string[], suffix: SegmentSuffix): number[] {
  return names.flatMap((name) => offsetOfFile(name, suffix) ?? []);
}

/** Holds the state of a single `loadLog` call: the segments, leader epochs and producer state loaded so far. */
class LogLoader {
  readonly #options: LogOptions;
  #logStartOffset: number;
  readonly #recoveryPoint: number;
  /** Computed once the segments have been compared with the manifest. */
  #evidence!: Evidence;
  readonly #storage: LogStorage;
  readonly #logger: Logger;
  readonly #salvage: SalvageFiles;
  readonly #identity: PartitionId;
  readonly #segments = new OrderedMap<number, Segment>(ascending);
  readonly #snapshots = new IntegerSet();
  readonly #producers: ProducerState;
  #epochs = new LeaderEpochs();
  /** The epochs as they were read from the checkpoint file. */
  #storedEpochs = new LeaderEpochs();
  /** The base offsets of the segments whose index files can be trusted. */
  readonly #indexed = new IntegerSet();
  readonly #manifest: Manifest | undefined;
  #names: readonly string[] = [];
  /** The base offsets of the segments that are shorter than the manifest says, or missing between others. */
  readonly #shortened = new IntegerSet();
  /** Whether the manifest lists a segment after the last one that exists. */
  #lacksLastSegment = false;
  #missingBytes: number | undefined;
  #mayHaveGaps: boolean;
  #rewrittenBytes = 0;
  #wasRecovered = false;
  #lacksRecords = false;
  #hasCutEnd = false;
  #hasCutIntactBatches = false;
  /**
   * False if the leader epoch checkpoint is unusable, so that the epochs must be rebuilt from the batches. A power
   * failure can cause this even after a clean shutdown.
   */
  #areEpochsWhole = true;

  constructor(options: LogOptions) {
    const { logger, topicPartition, isNew } = options;
    this.#options = options;
    this.#logStartOffset = options.logStartOffset ?? 0;
    this.#recoveryPoint = options.recoveryPoint ?? 0;
    this.#storage = {
      fs: options.fs,
      indexes: options.indexCache ?? new IndexCache(),
      files: options.openFiles ?? new OpenFiles(Number.POSITIVE_INFINITY),
      directory: options.directory,
    };
    this.#logger = isNew ? logger : logger.child({ log: partitionName(topicPartition) });
    this.#producers = new ProducerState(topicPartition, options.producerLimit);
    this.#salvage = options.salvage ?? new SalvageFiles(options.fs, options.directory).load();
    this.#identity = { topicId: options.topicId, partition: topicPartition.partition };
    this.#manifest = options.hasManifest ? new Manifest(this.#storage) : undefined;
    this.#mayHaveGaps = options.config.cleanupPolicy.has('compact');
  }

  /** Loads the log. If loading fails, any files that were opened are closed again. */
  async load(): Promise<LoadedLog> {
    try {
      return await this.#load();
    } catch (failure) {
      this.#producers.limit.remove(this.#producers);
      await Promise.all(Array.from(this.#segments.values(), (segment) => segment.close()));
      throw failure;
    }
  }

  async #load(): Promise<LoadedLog> {
    const { isNew, wasCleanlyClosed } = this.#options;
    if (!isNew) {
      await this.#list();
      this.#readEpochs();
      await this.#checkOverlaps();
      await this.#checkManifest();
      const facts = this.#manifest?.facts;
      this.#evidence = evidenceOf(this.#options, facts, this.#segments);
      if (this.#manifest !== undefined && facts === undefined) this.#mayHaveGaps ||= this.#hasAcceptedGap();
    }

    const logStartOffset = this.#logStartOffset;
    const epochsVersion = this.#epochs.version;
    const lastEpochStart = this.#epochs.latest?.startOffset ?? -1;

    let logEndOffset: number;
    if (this.#segments.size === 0) {
      // A tiered log continues after its remote records.
      const localStart = this.#options.config.tiering === null ? 0 : (this.#manifest?.facts?.localStartOffset ?? 0);
      logEndOffset = await this.#startAt(Math.max(logStartOffset, localStart));
    } else {
      logEndOffset = await this.#loadSegments();
      if (logEndOffset < logStartOffset) {
        this.#logger.warn(
          { logEndOffset, logStartOffset },
          'the log ends before its start offset, so files may have been deleted; resetting it to an empty log at that offset',
        );
        await this.#removeSegmentsFrom(0);
        this.#epochs.clear();
        logEndOffset = await this.#startAt(logStartOffset);
      }
    }

    if (!isNew) await this.#checkEnd(logEndOffset);
    await this.#truncateEpochs(logEndOffset, lastEpochStart);
    const start = this.#start;
    // Clear the leader epochs of an empty log. The last one may be stale, and no batch is left to check it against.
    if (start === logEndOffset && start === this.#segments.first()![0]) this.#epochs.truncateFromEnd(0);

    // Determine this before truncating from the start. That truncation is repeated at every startup, so it does not
    // require rewriting the checkpoint file.
    const areEpochsDirty = this.#epochs.version !== epochsVersion;
    this.#epochs.truncateFromStart(start);

    const hasLostRecords = this.#lacksRecords || this.#hasCutEnd;
    const names = hasLostRecords ? this.#listNames() : this.#names;
    const isFlushed = wasCleanlyClosed === true && !this.#wasRecovered;
    return {
      storage: this.#storage,
      segments: this.#segments,
      logStartOffset: start,
      logEndOffset,
      recoveryPoint: isFlushed ? logEndOffset : Math.min(this.#recoveryPoint, logEndOffset),
      epochs: this.#epochs,
      producers: this.#producers,
      snapshots: this.#snapshots,
      areEpochsDirty,
      hasLostRecords,
      lacksRecords: this.#lacksRecords,
      hasCutIntactBatches: this.#hasCutIntactBatches,
      missingBytes: this.#missingBytes,
      rewrittenBytes: this.#rewrittenBytes,
      salvage: this.#salvage,
      holes: await this.#loadHoles(names, start),
      manifest: this.#manifest,
      mayHaveGaps: this.#mayHaveGaps || this.#options.config.cleanupPolicy.has('compact'),
    };
  }

  /**
   * A hole below the log start offset stays until its segment expires. If the operator deletes that segment instead, the
   * hole would seem to reach up to the first remaining one, so it is removed.
   */
  async #loadHoles(names: readonly string[], logStartOffset: number): Promise<Holes> {
    const holes = await Holes.load(this.#storage, names, this.#segments, (offset) => this.#undecidedAt(offset));
    if (this.#options.config.tiering !== null) return holes;
    const limit = Math.min(logStartOffset, this.#segments.first()![0]);
    await holes.remove(holes.from(0).filter(({ from }) => from < limit));
    return holes;
  }

  /** Validates as much of the segments as the last shutdown requires, and returns the log end offset. */
  async #loadSegments(): Promise<number> {
    const { wasCleanlyClosed, recoveryPoint } = this.#options;
    const [lastOffset, last] = this.#segments.last()!;
    const isWhole = wasCleanlyClosed && this.#hasAllIndexes() && this.#areEpochsWhole;
    const end = isWhole ? this.#endOf(last) : undefined;
    // Rebuilding the leader epochs requires the whole log.
    if (end === undefined) return this.#recover(this.#areEpochsWhole ? this.#evidence.verifyFrom : 0);
    // A clean shutdown checkpoints the log end offset as the recovery point. A mismatch may be a corrupt base offset.
    // It may also mean that the log was not open at that shutdown, so that its last index files may be stale.
    if (end !== (recoveryPoint ?? end)) return this.#recover(lastOffset);
    // A truncation into a gap leaves the log end offset, and so the shutdown's snapshot, above the last batch.
    await this.#removeSnapshotsWhere((offset) => offset > end);
    return (await this.#loadProducers(end)) ? end : this.#recover(0);
  }

  /** The log starts before its first segment if the earlier records are in remote storage, or missing. */
  get #start(): number {
    const isStored = this.#options.config.tiering !== null || this.#missingBytes !== undefined;
    return isStored ? this.#logStartOffset : Math.max(this.#logStartOffset, this.#segments.first()![0]);
  }

  #listNames(): string[] {
    const { fs, directory } = this.#storage;
    return fs.startup.list(directory).flatMap((entry) => (entry.isDirectory ? [] : [entry.name]));
  }

  async #list(): Promise<void> {
    let names = this.#listNames();
    await this.#options.salvage?.migrate(this.#storage.directory, names, this.#identity);
    this.#manifest?.load(names, this.#logger);
    if (await completeSwap(this.#storage, names, this.#manifest, this.#logger)) names = this.#listNames();
    this.#names = names;
    const withTransactions = new IntegerSet();
    for (const offset of offsetsOf(names, '.txnindex')) withTransactions.add(offset);
    for (const offset of offsetsOf(names, '.snapshot')) this.#snapshots.add(offset);
    for (const offset of offsetsOf(names, '.index')) this.#indexed.add(offset);
    for (const baseOffset of offsetsOf(names, '.log')) this.#addSegment(baseOffset, withTransactions.has(baseOffset));
    // Remove the index files that have no segment. Otherwise, a new segment with the same name would use them.
    for (const suffix of INDEX_SUFFIXES) {
      for (const offset of offsetsOf(names, suffix)) {
        if (!this.#segments.has(offset)) await this.#storage.fs.remove(this.#pathOf(offset, suffix));
      }
    }
  }

  #addSegment(baseOffset: number, hasTransactions: boolean): Segment {
    const { startup } = this.#storage.fs;
    const { size, modifiedMs } = startup.stat(this.#pathOf(baseOffset, '.log'));
    const segment = new Segment({
      storage: this.#storage,
      baseOffset,
      createdMs: this.#options.clock.now(),
      modifiedMs,
      sizeInBytes: size,
      hasIndexes: this.#indexed.has(baseOffset),
      hasTransactions,
    });
    this.#segments.set(baseOffset, segment);
    if (!hasTransactions) return segment;
    const path = segment.path('.txnindex');
    const index = new TransactionIndex(startup.readFile(path) ?? undefined);
    segment.noteStored(index);
    if (!index.isSane(baseOffset) && this.#indexed.delete(baseOffset)) {
      this.#logger.warn({ path }, 'a transaction index is unreadable; rebuilding the indexes from the log');
    }
    return segment;
  }

  #pathOf(offset: number, suffix: SegmentSuffix): string {
    return `${this.#storage.directory}/${segmentFileName(offset, suffix)}`;
  }

  /** Sets aside the segments that compaction has already merged into an earlier one. */
  async #checkOverlaps(): Promise<void> {
    const facts = this.#manifest?.facts;
    if (this.#manifest === undefined || !(this.#mayHaveGaps || facts?.mayHaveGaps)) return;
    const listed = new OrderedMap<number, number>(ascending);
    for (const [baseOffset, flushedBytes] of facts?.segments ?? []) listed.set(baseOffset, flushedBytes);
    for (const merged of [...this.#segments.values()].slice(0, -1)) {
      const { baseOffset, sizeInBytes } = merged;
      if (!this.#segments.has(baseOffset)) continue;
      const limit = Math.min(listed.higher(baseOffset)?.[0] ?? Number.POSITIVE_INFINITY, this.#segments.last()![0]);
      const [next] = this.#segments.higher(baseOffset)!;
      if (next >= limit || (this.#endOf(merged) ?? next) <= next) continue;
      const unlisted = [...this.#segments.values(next, limit)];
      const isListed = listed.get(baseOffset) === sizeInBytes && listed.has(limit);
      const replaced = await replacedSegments({ merged, unlisted, limit, isListed });
      if (replaced.length > 0) await this.#setAside(replaced, merged);
    }
  }

  async #setAside(replaced: readonly Segment[], merged: Segment): Promise<void> {
    const { fs, directory } = this.#storage;
    await merged.sync();
    // A snapshot from before the compaction may have an open transaction whose marker is gone.
    const [first] = this.#segments.first()!;
    const [end] = this.#segments.higher(replaced.at(-1)!.baseOffset)!;
    await this.#removeSnapshotsWhere((offset) => offset > first && offset < end);
    // Rename the segments in reverse order, so that the next startup still detects the overlap if this one crashes.
    for (const segment of replaced.toReversed()) {
      const name = salvageName(segment.baseOffset, this.#identity, 'spare');
      const kept = await this.#salvage.moveIn(segment.path('.log'), name);
      await fs.setModifiedMs(kept, this.#options.clock.now());
      await segment.remove();
      this.#segments.delete(segment.baseOffset);
      this.#logger.warn({ kept }, `set aside an old segment that compaction has merged into ${merged.path('.log')}`);
    }
    await fs.syncDirectory(directory);
    this.#names = this.#listNames();
  }

  /** Compares the manifest's list with the segments that exist. */
  async #checkManifest(): Promise<void> {
    if (this.#manifest?.facts === undefined) return;
    const { facts } = this.#manifest;
    const { config } = this.#options;

    // Trust the manifest rather than `cleanup.policy`. Compaction may have been enabled while a sealed segment was
    // still unflushed, and a lost write would then be mistaken for a compaction gap.
    this.#mayHaveGaps = facts.mayHaveGaps || (this.#mayHaveGaps && this.#manifest.isMissing);
    this.#missingBytes = facts.missingBytes;
    this.#logStartOffset = Math.max(this.#logStartOffset, facts.logStartOffset);

    // Complete an interrupted local retention. The manifest no longer has the open transactions of those segments.
    if (config.tiering !== null && this.#segments.has(facts.expiredBelow ?? -1)) {
      await this.#removeSegmentsBelow(facts.expiredBelow!);
    }

    for (const [baseOffset, flushedBytes, transactionChecksum] of facts.segments.toReversed()) {
      const segment = this.#segments.get(baseOffset);
      const next = this.#segments.higher(baseOffset)?.[1];
      if (next !== undefined && next.baseOffset <= this.#logStartOffset) continue;
      if (segment !== undefined) await this.#checkListed(segment, flushedBytes, transactionChecksum);
      else await this.#noteMissing(baseOffset, flushedBytes || config.segmentBytes);
    }
  }

  async #noteMissing(baseOffset: number, bytes: number): Promise<void> {
    const { clock, config } = this.#options;
    if (this.#segments.higher(baseOffset) === undefined) this.#lacksLastSegment = true;
    else if (this.#segments.floor(baseOffset) !== undefined) {
      // Insert an empty placeholder for the missing segment. Recovery then finds a gap after it, and records a hole.
      this.#segments.set(baseOffset, new Segment({ storage: this.#storage, baseOffset, createdMs: clock.now() }));
      this.#shortened.add(baseOffset);
      this.#indexed.delete(baseOffset);
    } else if (config.tiering === null) this.#missingBytes = (this.#missingBytes ?? 0) + bytes;
    else {
      // Do not fill this hole with an empty batch, because readers would get that batch instead of a copy in remote
      // storage.
      await this.#recordHole(
        Math.max(baseOffset, this.#logStartOffset),
        'a segment is missing, and may not be uploaded',
      );
    }
  }

  /**
   * Marks a segment for validation and index rebuilding if its size or its transaction index differs from the manifest.
   */
  async #checkListed(segment: Segment, flushedBytes: number, transactionChecksum: number | undefined): Promise<void> {
    const { baseOffset, sizeInBytes } = segment;
    const hasOtherAborts = transactionChecksum !== undefined && transactionChecksum !== segment.transactionChecksum;
    // After a crash, an unflushed segment's index may simply be newer than the manifest.
    if (hasOtherAborts && this.#indexed.delete(baseOffset) && (flushedBytes > 0 || this.#options.wasCleanlyClosed)) {
      const path = segment.path('.txnindex');
      this.#logger.warn({ path }, 'a transaction index is missing or has changed; rebuilding the indexes from the log');
    }
    if (flushedBytes === 0 || sizeInBytes === flushedBytes) return;
    this.#indexed.delete(baseOffset);
    if (sizeInBytes < flushedBytes) this.#shortened.add(baseOffset);
    // A segment that is larger than listed was restored after a loss. Later producer snapshots lack its batches, so
    // remove them.
    else await this.#removeSnapshotsWhere((offset) => offset > baseOffset);
  }

  /** Whether a sealed segment ends before the next one begins, where a power failure is not the likely cause. */
  #hasAcceptedGap(): boolean {
    const all = [...this.#segments.values()].filter(({ baseOffset }) => baseOffset <= this.#evidence.acceptsGapsBelow);
    return all.slice(1).some(({ baseOffset }, at) => (this.#endOf(all[at]!) ?? baseOffset) < baseOffset);
  }

  #endOf(segment: Segment): number | undefined {
    return storedEnd(this.#storage.fs, segment, this.#indexed.has(segment.baseOffset));
  }

  /** Removes expired segments, and those of their holes that are below the log start offset. */
  async #removeSegmentsBelow(offset: number): Promise<void> {
    const expired = [...this.#segments.values(undefined, offset)];
    if (expired.length === 0) return;
    const holes = await Holes.load(this.#storage, this.#listNames(), this.#segments, async (from) => from);
    await this.#manifest?.unlist((baseOffset) => baseOffset < offset);
    await holes.startAt(Math.min(this.#logStartOffset, offset));
    for (const segment of expired) {
      this.#logger.info({ path: segment.path('.log') }, 'removing an expired local segment that a crash has left');
      this.#segments.delete(segment.baseOffset);
      await segment.remove();
    }
    await this.#storage.fs.syncDirectory(this.#storage.directory);
    this.#names = this.#listNames();
  }

  async #recordHole(offset: number, what: string, fields: { kept?: string } = {}): Promise<void> {
    this.#lacksRecords = true;
    await recordHole(this.#storage, offset);
    this.#logger.error({ offset, ...fields }, `records are lost from offset ${offset} on: ${what}; ${ADVICE}`);
  }

  /** Records a hole at the end of the log if it is known to have been longer. */
  async #checkEnd(logEndOffset: number): Promise<void> {
    const { highWatermark = 0 } = this.#options;
    if (logEndOffset >= this.#evidence.knownEnd && !this.#lacksLastSegment) {
      if (logEndOffset >= highWatermark) return;
      this.#lacksRecords = true;
      const offsets = `offsets ${logEndOffset} to ${highWatermark - 1}`;
      this.#logger.warn({ logEndOffset, highWatermark }, `this replica has lost ${offsets}, which were not flushed`);
      return;
    }

    this.#decide('short tail', logEndOffset, `the end of ${this.#storage.directory}`);
    await this.#recordHole(logEndOffset, 'the last segment was deleted or truncated, or the journal was lost');
    await this.#manifest?.unlist((baseOffset) => !this.#segments.has(baseOffset));
  }

  /** Records the offsets from `offset` up to the segment `next` as a hole, and creates a segment that covers them. */
  async #fillHole(offset: number, next: Segment): Promise<Segment> {
    const { fs } = this.#storage;
    const from = Math.max(offset, this.#logStartOffset);
    const nextOffset = Math.min(next.baseOffset, offset + MAX_RELATIVE_OFFSET);
    if (from < nextOffset) await this.#recordHole(from, `no segment has the offsets up to ${nextOffset - 1}`);
    // If the file was emptied rather than removed, it is replaced.
    await this.#segments.get(offset)?.close();
    this.#indexed.delete(offset);
    const path = this.#pathOf(offset, '.log');
    const leaderEpoch = this.#epochBefore(nextOffset);
    await fs.replaceFile(path, Buffer.concat(emptyBatch({ offset, nextOffset, leaderEpoch })));
    // The new segment has no record timestamps, so retention uses its modification time.
    await fs.setModifiedMs(path, await next.lastModifiedMs());
    await this.#manifest?.unlist((baseOffset) => baseOffset === offset);
    return this.#addSegment(offset, await fs.exists(this.#pathOf(offset, '.txnindex')));
  }

  /**
   * The leader epoch for the empty batch of a hole that ends at `nextOffset`. A follower that copied an earlier epoch
   * would seem to diverge, and would truncate and refetch the batch forever.
   */
  #epochBefore(nextOffset: number): number {
    return this.#epochs.epochFor(nextOffset - 1) ?? -1;
  }

  /** The first offset of the transactions that are open at `offset`, or `offset` if there are none. */
  async #undecidedAt(offset: number): Promise<number> {
    const producers = new ProducerState(this.#options.topicPartition);
    // If corruption prevents loading the producer state, assume that a transaction has been open since the start of the
    // log.
    if (!(await this.#loadProducers(offset, producers))) return Math.min(this.#start, offset);
    const firsts = Array.from(producers.entries(), (entry) => entry.currentTransactionFirstOffset);
    return firsts.reduce((least, first) => (first < 0 ? least : Math.min(least, first)), offset);
  }

  #readEpochs(): void {
    const { fs, directory } = this.#storage;
    const path = `${directory}/${LEADER_EPOCH_CHECKPOINT}`;
    // Check the directory listing first, which is cheaper than failing to open the file.
    const bytes = this.#names.includes(LEADER_EPOCH_CHECKPOINT) ? fs.startup.readFile(path) : null;
    if (bytes === null) return;
    if (bytes.length === 0) {
      // Apache Kafka creates this file empty and fills it later, so a power failure can leave it empty.
      this.#areEpochsWhole = false;
      return;
    }
    try {
      this.#epochs = new LeaderEpochs(parseEpochs(bytes.toString(), path));
      this.#storedEpochs = new LeaderEpochs(this.#epochs.entries);
    } catch (error) {
      this.#areEpochsWhole = false;
      this.#logger.warn({ err: error }, 'the leader epoch checkpoint is corrupt; rebuilding it from the log');
    }
  }

  /**
   * Removes the leader epochs that have no records. If one starts above the log end offset, the checkpoint file is
   * rewritten immediately. Otherwise, after more appends and another crash, it would hide the new records' epochs.
   * @param lastEpochStart the start offset of the last epoch in that file, which recovery may already have removed
   */
  async #truncateEpochs(logEndOffset: number, lastEpochStart: number): Promise<void> {
    const { fs, directory } = this.#storage;
    this.#epochs.truncateFromEnd(logEndOffset);
    if (lastEpochStart > logEndOffset) {
      await fs.replaceFile(`${directory}/${LEADER_EPOCH_CHECKPOINT}`, formatEpochs(this.#epochs.entries));
    }
  }

  /** Whether every non-empty segment has its index files. A missing index means that the log was not closed cleanly. */
  #hasAllIndexes(): boolean {
    for (const segment of this.#segments.values()) {
      if (segment.sizeInBytes > 0 && !this.#indexed.has(segment.baseOffset)) return false;
    }
    return this.#shortened.size === 0;
  }

  async #startAt(offset: number): Promise<number> {
    if (this.#names.includes(SEGMENT_CHECKPOINT)) await removeCheckpoint(this.#storage);
    const segment = new Segment({ storage: this.#storage, baseOffset: offset, createdMs: this.#options.clock.now() });
    this.#segments.set(offset, segment);
    if (offset > 0) {
      // Create the segment file durably. The next checkpoint omits this offset, so only the file name preserves it.
      await segment.activate();
      await this.#storage.fs.syncDirectory(this.#storage.directory);
    }
    const hasRemoteRecords = offset > this.#logStartOffset;
    await this.#removeSnapshotsWhere((at) => !hasRemoteRecords || at !== offset);
    if (hasRemoteRecords) await this.#loadProducers(offset);
    else this.#producers.reset(offset);
    return offset;
  }

  // Recovery

  /**
   * Whether the log may have a hole whose records remote storage will serve again. Only the later snapshots show what
   * those records did to the producer state.
   */
  get #mayHaveCopiedHole(): boolean {
    return this.#options.config.tiering !== null && (this.#lacksRecords || this.#hasCutEnd || this.#hadHoles);
  }

  get #hadHoles(): boolean {
    return this.#names.some((name) => offsetOfHole(name) !== undefined);
  }

  /** Looks a fault up in the recovery table. Throws CORRUPT_MESSAGE if the log must not be loaded. */
  #decide(fault: LogFault, offset: number, where: string, lastOffset = offset): Exclude<Remedy, 'refuse'> {
    const remedy = remedyFor(fault, this.#evidence, offset, lastOffset);
    if (remedy !== 'refuse') return remedy;

    const { committedBelow } = this.#evidence;
    const cause = fault.endsWith('tail') ? 'the cause is not an interrupted write' : 'valid records follow';
    const why = offset < committedBelow ? `records up to ${committedBelow - 1} were committed` : cause;
    throw new KafkaError('CORRUPT_MESSAGE', `the log is damaged at offset ${offset} (${where}), and ${why}`);
  }

  async #recover(from: number): Promise<number> {
    this.#wasRecovered = true;
    const recoveryPoint = this.#recoveryPoint;

    const first = this.#segments.floor(from) ?? this.#segments.first()!;
    let firstBase = first[0];
    for (const segment of this.#segments.values()) {
      if (!this.#indexed.has(segment.baseOffset)) firstBase = Math.min(firstBase, segment.baseOffset);
    }

    const unflushed = [...this.#segments.values(firstBase)];
    const totalBytes = unflushed.reduce((sum, { sizeInBytes }) => sum + sizeInBytes, 0);
    if (totalBytes > 0) {
      this.#logger.debug({ recoveryPoint, segments: unflushed.length, bytes: totalBytes }, 'checking the log');
    }

    const checkpoint = await this.#checkpointFor(unflushed);
    if (checkpoint !== undefined) this.#producers.reset(checkpoint.end.offset, checkpoint.producers);
    // If an earlier batch is corrupt, recover the whole log instead, which needs no initial producer state.
    else if (!(await this.#loadProducers(firstBase)) && from > 0) return this.#recover(0);

    let nextOffset = firstBase;
    for (const [index, segment] of unflushed.entries()) {
      const isShortened = this.#shortened.has(unflushed[index - 1]?.baseOffset ?? -1);
      // Offsets below the log start offset are not needed, so a gap there is no fault.
      if (segment.baseOffset > Math.max(nextOffset, this.#logStartOffset) && (isShortened || !this.#mayHaveGaps)) {
        const where = `a file is missing before ${segment.path('.log')}`;
        const fault = isShortened ? 'missing segment' : 'gap';
        if (this.#decide(fault, nextOffset, where, segment.baseOffset - 1) === 'truncate') {
          // The end of the previous segment was lost in a power failure, although this segment had reached the disk.
          this.#logger.warn(
            { nextOffset, next: segment.baseOffset },
            'the end of a segment is missing; truncating the log there',
          );
          await this.#cutSegmentsFrom(nextOffset + 1);
          break;
        }
        await this.#recoverSegment(await this.#fillHole(nextOffset, segment), segment.baseOffset);
      } else if (nextOffset < segment.baseOffset && segment.baseOffset <= this.#logStartOffset) {
        // The gap may have contained transaction markers. Forget the open transactions, or they would never end.
        this.#producers.forgetOpenTransactions();
        // Remove the segments before the gap. Otherwise, if the log start offset were lost, it would look like a
        // compaction gap.
        await this.#removeSegmentsBelow(segment.baseOffset);
      }

      if (checkpoint === undefined && this.#mayHaveCopiedHole && this.#snapshots.has(segment.baseOffset)) {
        await this.#loadProducers(segment.baseOffset);
      }

      this.#producers.advanceTo(segment.baseOffset);
      const recovered = await this.#recoverSegment(segment, unflushed[index + 1]?.baseOffset, checkpoint);
      nextOffset = recovered.nextOffset;
      if (recovered.isCut) break;
    }

    // A salvage or hole file may come from a process that was killed before it flushed its truncation, so flush it now.
    if (this.#salvage.of(this.#identity).length > 0 || this.#hadHoles) {
      // `Segment.sync` would skip an empty segment, but the truncation may be what emptied it.
      await this.#segments.last()![1].use((file) => file.sync());
      await this.#storage.fs.syncDirectory(this.#storage.directory);
    }

    await this.#removeSnapshotsWhere((offset) => offset > nextOffset);
    await this.#manifest?.unlist((baseOffset) => this.#shortened.has(baseOffset));
    return nextOffset;
  }

  /**
   * Returns the checkpoint if an ordinary crash has left only the last segment to validate. Otherwise removes it,
   * because recovery may change the batches that it covers.
   */
  async #checkpointFor(segments: readonly Segment[]): Promise<SegmentCheckpoint | undefined> {
    if (!this.#names.includes(SEGMENT_CHECKPOINT)) return undefined;
    const isOrdinary = segments.length === 1 && !this.#options.wasCleanlyClosed && this.#areEpochsWhole;
    const found = isOrdinary ? await readCheckpoint(this.#storage, segments[0]!, this.#identity) : undefined;
    if (found !== undefined && found.end.leaderEpoch === this.#epochBefore(found.end.offset)) return found;
    await removeCheckpoint(this.#storage);
    return undefined;
  }

  async #recoverSegment(
    segment: Segment,
    limit: number | undefined,
    checkpoint?: SegmentCheckpoint,
  ): Promise<{ nextOffset: number; isCut: boolean }> {
    const { clock, config } = this.#options;
    const recovery = new SegmentRecovery(segment, {
      clock,
      indexIntervalBytes: config.indexIntervalBytes,
      logStartOffset: this.#logStartOffset,
      evidence: this.#evidence,
      storedEpochOf: (offset) => this.#storedEpochs.epochFor(offset),
      limit,
      nextSegment: limit === undefined ? undefined : this.#segments.get(limit),
      flushedOffset: this.#recoveryPoint,
      checkpoint,
      logger: this.#logger,
      producers: this.#producers,
      epochs: this.#epochs,
      repair: (at) => this.#repair(segment, at, limit),
    });
    if (segment.sizeInBytes === 0) return recovery.run();
    // Preserve the modification time, which retention, compaction and mirrors use as the time of the last append.
    const recovered = await keepingModifiedTime(this.#storage.fs, segment.path('.log'), () => recovery.run());
    this.#rewrittenBytes += recovery.rewrittenBytes;
    return recovered;
  }

  /** Handles an invalid batch. Returns true if the segment was repaired, and false if it must be truncated there. */
  async #repair(segment: Segment, at: DamageAt, limit: number | undefined): Promise<boolean> {
    const found = await findDamage(segment, at, limit);
    const fault = await faultAt(segment, at.position, found[0]);
    const end = segment.sizeInBytes;

    if (this.#decide(fault, at.offset, `byte ${at.position} of ${segment.path('.log')}`) === 'hole') {
      // If the last corrupt range is unflushed, it may be a lost write, so decide on each range separately.
      const isDoubtful = (found.at(-1)?.offset ?? 0) >= this.#evidence.flushedBelow;
      const parts = isDoubtful ? found.slice(0, 1) : found;
      for (const part of parts.length > 0 ? parts : [{ ...at, end }]) {
        const path = await this.#save(segment, part);
        await this.#recordHole(
          part.offset,
          `the log is corrupt, and ${shellCommand`samsa dump-log --print-data-log ${path}`} shows the bytes`,
          { kept: path },
        );
      }
      if (parts.length === 0) return false;

      const epochOf = (part: DamagedPart): number => Math.max(part.leaderEpoch, this.#epochBefore(part.nextOffset));
      await takeOut(
        segment,
        this.#storage,
        parts.map((part) => ({ ...part, leaderEpoch: epochOf(part) })),
      );
      return true;
    }

    for (const [index, part] of found.entries()) {
      await this.#keep(segment, part);
      const valid = { position: part.end, end: found[index + 1]?.position ?? end, offset: part.nextOffset };
      await this.#keep(segment, valid);
    }

    if (limit !== undefined) await invalidateOffset(segment, at.position);
    // Remove the later segments first. After another crash, a compacted log would accept the gap before them.
    await this.#cutSegmentsFrom(segment.baseOffset + 1);
    return false;
  }

  async #save(segment: Segment, part: SegmentPart): Promise<string> {
    const [path] = await this.#salvage.save(this.#identity, [contentOfPart(segment, part)]);
    return path!;
  }

  /** Saves part of a segment to a salvage file before truncation. Each run of valid batches gets its own file. */
  async #keep(segment: Segment, part: SegmentPart): Promise<void> {
    if (part.position === part.end) return;
    const kept = await this.#save(segment, part);
    this.#logger.warn(
      { kept, offset: part.offset, bytes: part.end - part.position },
      `part of the log was truncated, because it follows corrupt or unwritten data; read it with: ` +
        shellCommand`samsa dump-log --print-data-log ${kept}`,
    );
    this.#hasCutIntactBatches ||= await startsIntact(segment, part);
  }

  /**
   * Loads the producer state at `offset` from the latest valid snapshot and the batches after it. Returns false if one
   * of those batches is invalid, which leaves the state incomplete.
   */
  async #loadProducers(offset: number, producers = this.#producers): Promise<boolean> {
    try {
      await rebuildProducers({
        producers,
        storage: this.#storage,
        segments: this.#segments,
        snapshots: this.#snapshots,
        logStartOffset: this.#start,
        offset,
        localStart: this.#manifest?.facts,
        logger: this.#logger,
      });
      return true;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      this.#logger.warn({ err: error }, 'found an invalid batch while rebuilding the producer state');
      return false;
    }
  }

  /** Removes the segments past the log end offset, saving their records to salvage files. */
  async #cutSegmentsFrom(offset: number): Promise<void> {
    // Assume that records were lost even if this looks like an interrupted write, which cannot be distinguished from an
    // acknowledged batch whose last bytes were lost.
    this.#hasCutEnd = true;
    for (const segment of this.#segments.values(offset)) {
      await this.#keep(segment, { position: 0, end: segment.sizeInBytes, offset: segment.baseOffset });
    }
    await this.#removeSegmentsFrom(offset);
  }

  async #removeSegmentsFrom(offset: number): Promise<void> {
    await this.#manifest?.unlist((baseOffset) => baseOffset >= offset);
    const removed = [...this.#segments.values(offset)].reverse();
    for (const segment of removed) {
      this.#segments.delete(segment.baseOffset);
      await segment.remove();
    }
    if (removed.length > 0) await this.#storage.fs.syncDirectory(this.#storage.directory);
  }

  async #removeSnapshotsWhere(shouldRemove: (offset: number) => boolean): Promise<void> {
    const removed = [...this.#snapshots].filter(shouldRemove);
    for (const offset of removed) {
      this.#snapshots.delete(offset);
      await this.#storage.fs.remove(this.#pathOf(offset, '.snapshot'));
    }
    // Flush the removal. A snapshot that reappeared after a power failure could describe batches that have since been
    // replaced.
    if (removed.length > 0) await this.#storage.fs.syncDirectory(this.#storage.directory);
  }
}
