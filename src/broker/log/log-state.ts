import assert from 'node:assert';
import { setMaxListeners } from 'node:events';
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { RESTORE_MIRROR } from '../../../protocol/samsa/mirror.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { TimeBudget } from '../../common/async/time-budget.ts';
import type { OrderedMap, ReadonlyOrderedMap } from '../../common/collections/ordered-map.ts';
import type { IntegerSet } from '../../common/collections/safe-keys.ts';
import { isFileSystemError } from '../../common/platform/files/file-system.ts';
import type { WriteBatch } from '../../common/platform/files/write-batch.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { encodeProducerSnapshot, producerSnapshotBytes } from './appends/producer-snapshot.ts';
import type { ProducerState } from './appends/producer-state.ts';
import { segmentFileName } from './directories/file-names.ts';
import { Flusher } from './flusher.ts';
import type { LeaderEpochs } from './leader-epochs.ts';
import type { LogConfig } from './log-config.ts';
import type { LoadedLog } from './log-loader.ts';
import type { LogOptions } from './log-options.ts';
import { ManifestKeeper } from './manifest-keeper.ts';
import { MissingHead, missingIn } from './missing-head.ts';
import { PartitionMetadataFile } from './partition-metadata-file.ts';
import type { Holes } from './recovery/holes.ts';
import { Segment } from './segments/segment.ts';
import type { LogStorage } from './segments/segment-files.ts';
import { TailBudget, TailCache } from './tail-cache.ts';

type Life = 'open' | 'closed' | 'deleted' | 'failed';

/** A producer snapshot of this size is written before the next roll starts. */
const LARGE_SNAPSHOT_BYTES = 64 * 1024;
/** A smaller file takes no less disk space. */
const BLOCK_BYTES = 4096;
/** Half of the lowest `segment.bytes`. A restore is not paced, and each segment takes about 6 KB of memory. */
const MIN_RESTORED_SEGMENT_BYTES = 512 * 1024;

/**
 * The state shared by a log's appender, reader and `LogShortener`: offsets, segments, producers and epochs. Its
 * `Flusher` makes that state durable. Only `Log` and those components use it, and they modify it only through its methods.
 */
export class LogState {
  readonly name: string;
  readonly storage: LogStorage;
  readonly metadataFile: PartitionMetadataFile;
  readonly producers: ProducerState;
  readonly epochs: LeaderEpochs;
  readonly snapshots: IntegerSet;
  readonly tail: TailCache;
  readonly holes: Holes;
  readonly head: MissingHead;
  readonly manifest: ManifestKeeper;
  readonly flusher: Flusher;
  readonly #segments: OrderedMap<number, Segment>;
  #config: LogConfig;
  #active: Segment;
  #logStartOffset: number;
  #logEndOffset: number;
  #nextOffset: number;
  #highWatermark: number;
  #truncations = 0;
  #life: Life = 'open';
  #hasFailedAlone = false;
  readonly #options: LogOptions;
  readonly #background = new Set<Promise<void>>();
  readonly #removals = new Set<{ cancel(): void }>();
  /** Segments removed from the log whose files are not deleted yet. */
  readonly #doomed = new Set<Segment>();
  #isRemovingSegments = false;
  /** The last write of a large producer snapshot. The next roll waits for it, so that their buffers cannot pile up. */
  #largeSnapshotWrite: Promise<unknown> | undefined;
  #closeController: AbortController | undefined;
  readonly timeBudget: TimeBudget;

  constructor(options: LogOptions, loaded: LoadedLog) {
    const { storage } = loaded;
    const { topic, partition } = options.topicPartition;
    this.name = partitionName({ topic, partition });
    this.#options = options;
    this.timeBudget = options.timeBudget ?? new TimeBudget(options.clock);

    const isTopicIdSynced = options.wasCleanlyClosed === true && options.isNew !== true;
    this.metadataFile = new PartitionMetadataFile(storage, options.topicId, isTopicIdSynced, options.isNew === true);
    this.storage = storage;
    this.#config = options.config;

    this.#segments = loaded.segments;
    this.#active = loaded.segments.last()![1];
    this.producers = loaded.producers;
    this.epochs = loaded.epochs;
    this.snapshots = loaded.snapshots;

    this.#logStartOffset = loaded.logStartOffset;
    this.#logEndOffset = loaded.logEndOffset;
    this.#nextOffset = loaded.logEndOffset;
    this.#highWatermark = this.localStartOffset;

    this.holes = loaded.holes;
    this.head = new MissingHead(this, options);
    this.manifest = new ManifestKeeper(this, loaded);
    this.flusher = new Flusher(this, options, loaded);
    this.tail = new TailCache(options.tailBudget ?? new TailBudget());

    if (loaded.missingBytes !== undefined) this.head.note(loaded.missingBytes);
    storage.checkDeleted = async (baseOffset) => {
      const keptOffset = (await this.head.findDeleted()) ?? this.#segments.first()![0];
      if (baseOffset < keptOffset) throw missingIn(this.name, keptOffset);
    };

    this.assertInvariants();
  }

  /** Call this after loading or shortening the log. A violation is a bug, and takes only this log offline. */
  assertInvariants(): void {
    const offsets = [
      this.#logStartOffset,
      this.localStartOffset,
      this.#highWatermark,
      this.#logEndOffset,
      this.#nextOffset,
    ];
    const isOrdered = offsets.every((offset, at) => offset >= (offsets[at - 1] ?? 0));
    assert(isOrdered, `the start, local start, high watermark, end and next offsets are out of order: ${offsets}`);
    assert(this.flusher.recoveryPoint <= this.#nextOffset, 'the recovery point is beyond the last record');
    assert(this.#active === this.#segments.last()?.[1], 'the active segment is not the last one');
  }

  get config(): LogConfig {
    return this.#config;
  }

  get segments(): ReadonlyOrderedMap<number, Segment> {
    return this.#segments;
  }

  get active(): Segment {
    return this.#active;
  }

  /**
   * A counter that is incremented at the start and at the end of each truncation, so that concurrent operations can
   * detect one.
   */
  get truncations(): number {
    return this.#truncations;
  }

  get hasFailed(): boolean {
    return this.#life === 'failed';
  }

  /** Whether the log has failed although its disk works. */
  get hasFailedAlone(): boolean {
    return this.#life === 'failed' && this.#hasFailedAlone;
  }

  get life(): Life {
    return this.#life;
  }

  updateConfig(config: LogConfig): void {
    this.#config = config;
    this.manifest.mayHaveGaps ||= config.cleanupPolicy.has('compact');
  }

  /** Saves the manifest, and makes sure that the log's directory itself survives a power failure. */
  async saveStart(resumeAppends?: () => void): Promise<boolean> {
    // An append must wait for this, because it would assume that the topic ID is already durable.
    if (this.flusher.recoveryPoint === 0) await this.flusher.flushNames();
    resumeAppends?.();
    return this.manifest.save();
  }

  // Offsets

  /** The earliest offset, local or remote. */
  get logStartOffset(): number {
    return this.#logStartOffset;
  }

  /**
   * The offset after the last record that has been written. On a leader, its flush may still be in progress (see
   * `Flusher.durableOffset`).
   */
  get logEndOffset(): number {
    return this.#logEndOffset;
  }

  /**
   * The offset that the next record will get. Unlike the log end offset, it accounts for writes in progress, as
   * `epochs` and `producers` do.
   */
  get nextOffset(): number {
    return this.#nextOffset;
  }

  get highWatermark(): number {
    return this.#highWatermark;
  }

  /** The first offset stored on this broker's disk. Earlier ones are in remote storage, or missing. */
  get localStartOffset(): number {
    return Math.max(this.#logStartOffset, this.#segments.first()![0]);
  }

  /** The upper bound for `lastStable` readers: the first offset of an ongoing transaction, or the high watermark. */
  get lastStableOffset(): number {
    const unstable = this.producers.firstUnstableOffset();
    if (unstable === undefined || unstable >= this.#highWatermark) return this.#highWatermark;
    return Math.max(unstable, this.#logStartOffset);
  }

  /** Reserves the offsets up to `nextOffset` for staged records. */
  stageUntil(nextOffset: number): void {
    this.#nextOffset = nextOffset;
  }

  /** Advances the log end offset past the staged records once they are written. Returns how far it advanced. */
  publishStaged(): number {
    const messages = this.#nextOffset - this.#logEndOffset;
    this.#logEndOffset = this.#nextOffset;
    return messages;
  }

  updateHighWatermark(offset: number): void {
    this.#highWatermark = Math.min(Math.max(offset, this.localStartOffset), this.flusher.durableOffset);
    this.producers.onHighWatermark(this.#highWatermark);
  }

  /** Sets the log start offset. Retention raises this offset, and a truncation may lower it. */
  moveStartTo(offset: number): void {
    this.#logStartOffset = offset;
  }

  // Truncation

  /** Call this before and after a truncation, so that concurrent operations can detect it. */
  markTruncation(): void {
    this.#truncations++;
  }

  /** The exclusive upper bound of the segment's offsets, including those of in-flight appends. */
  endOffsetOf(segment: Segment): number {
    return this.segments.higher(segment.baseOffset)?.[0] ?? this.nextOffset;
  }

  /** Removes the segments that start above `offset`, and activates the last remaining one. */
  async removeSegmentsAbove(offset: number): Promise<void> {
    const removed = [...this.#segments.values(offset + 1)].reverse();
    // If they came back after the last segment has been cut, a compacted log would accept the gap before them.
    if (removed.length > 0) await this.removeSegments(removed);
    this.#active = this.#segments.last()![1];
    await this.activate();
  }

  /** Replaces all segments with an empty one at `offset`. Takes effect immediately; the files are renamed later. */
  async removeAllRecords(offset: number): Promise<void> {
    // A log that refetches its missing head has no readers, and needs the disk space.
    const removed = this.removeSegments([...this.#segments.values()], this.head.range === undefined ? undefined : 0);
    // A log must always have at least one segment. The new segment's file is created after the old files have been
    // renamed.
    this.#active = new Segment({ storage: this.storage, baseOffset: offset, createdMs: this.#options.clock.now() });
    this.#segments.set(offset, this.#active);
    this.tail.clear();
    this.epochs.clear();
    await removed;
  }

  /** Sets the log end offset after a truncation to `offset`. */
  moveEndTo(offset: number): void {
    this.#logEndOffset = offset;
    this.#nextOffset = offset;
    this.#highWatermark = Math.min(Math.max(this.#highWatermark, this.localStartOffset), offset);
    this.epochs.truncateFromEnd(offset);
  }

  // Segments

  async activate(): Promise<void> {
    await this.metadataFile.sync();
    if (this.#active.sizeInBytes === 0) this.flusher.noteNewFile();
    await this.#active.activate(this.#preallocateBytes);
  }

  /** The initial size of a new segment file: `segment.bytes` if `preallocate` is enabled, and 0 otherwise. */
  get #preallocateBytes(): number {
    return this.#config.preallocate ? this.#config.segmentBytes : 0;
  }

  /**
   * The size below which an append rolls the active segment only if it has run out of offsets. The source of a copy
   * chooses its configs, timestamps and producers, so a segment must outweigh what it costs (ADR 0093).
   */
  get minSegmentBytes(): number {
    const { mirror } = this.#config;
    if (mirror === null) return 0;
    return Math.max(this.#snapshotCostBytes, mirror.mirror === RESTORE_MIRROR ? MIN_RESTORED_SEGMENT_BYTES : 0);
  }

  /** The size that a producer snapshot would have, or 0 if it would cost no more than a segment's other files. */
  get #snapshotCostBytes(): number {
    const bytes = producerSnapshotBytes(this.producers.size);
    return bytes < BLOCK_BYTES ? 0 : bytes;
  }

  /** Seals the active segment and rolls a new one at `baseOffset`. There must be no staged batches. */
  async roll(baseOffset: number): Promise<void> {
    if (this.#largeSnapshotWrite !== undefined) await this.#largeSnapshotWrite;
    const old = this.#active;
    assert(old.stagedBytes === old.sizeInBytes, 'a segment is rolled during a write');

    const { segmentJitterMs, segmentMs } = this.#config;
    const random = this.#options.random ?? systemRandom;
    const created = new Segment({
      storage: this.storage,
      baseOffset,
      createdMs: this.#options.clock.now(),
      rollJitterMs: segmentJitterMs > 0 ? Math.floor(random.float() * Math.min(segmentJitterMs, segmentMs)) : 0,
    });

    await this.flusher.leaveJournal();
    await old.beforeRoll();
    await this.manifest.beforeRoll();
    if (!old.isActive) await old.activate();

    // Trim the old segment's preallocated space before the next segment exists, because recovery treats
    // trailing zeros in a sealed segment as corruption. If its records are already flushed, flush the new file size
    // too, because no later flush would do so. That includes records whose flush is still in progress.
    if (old.isPreallocated) {
      await this.flusher.withLock('roll', () => old.trim(this.flusher.recoveryPoint >= this.#logEndOffset));
    }

    // A non-empty file may be left over from a truncation that a crash interrupted.
    await created.use(async (file) => {
      if ((await file.size()) > 0) await file.truncate(0);
    });
    await created.activate(this.#preallocateBytes);

    old.seal();
    this.flusher.noteSealed(old);
    this.#segments.set(baseOffset, created);
    this.#active = created;
    this.manifest.afterRoll();
    this.producers.advanceTo(baseOffset);

    const writing = this.#writeIndexesAndSnapshot(old);
    const seal = async (): Promise<void> => {
      await writing;
      await this.flusher.flushSealed(old, baseOffset);
      await this.manifest.save();
    };
    this.inBackground('roll', seal);

    this.#options.logger.debug({ log: this.name, baseOffset, sealedBytes: old.sizeInBytes }, 'rolled a new segment');
  }

  /**
   * Gaps in a copy's offsets force segments that have no records. Replaying such a segment is cheaper than a larger
   * snapshot, so it gets none, unless remote storage needs one.
   */
  #writeIndexesAndSnapshot(sealed: Segment): Promise<unknown> {
    const { mirror, tiering } = this.#config;
    const costBytes = this.#snapshotCostBytes;
    if (mirror !== null && tiering === null && sealed.sizeInBytes < costBytes) return sealed.writeIndexes(true);
    const snapshot = this.takeSnapshot();
    const writing = Promise.all([sealed.writeIndexes(true), snapshot(true)]);
    this.#largeSnapshotWrite = costBytes >= LARGE_SNAPSHOT_BYTES ? writing : undefined;
    return writing;
  }

  /**
   * Removes segments from the log immediately, but deletes their files only after `file.delete.delay.ms`, because
   * readers may still be using them. The files are renamed in the given order, so start at an end of the log: if a
   * crash left a gap between segments, recovery would truncate the log there. The manifest must not list them.
   * Resolves once the removal is durable.
   */
  async removeSegments(segments: readonly Segment[], delayMs?: number): Promise<void> {
    assert(![segments[0]!, segments.at(-1)!].some((end) => this.manifest.lists(end)), 'a listed segment is removed');
    for (const segment of segments) this.#segments.delete(segment.baseOffset);
    this.#isRemovingSegments = true;
    await this.#deleteLater(segments, delayMs);
    await this.storage.fs.syncDirectory(this.storage.directory);
    this.#isRemovingSegments = false;
  }

  /** Takes the segments below `keptOffset` out of the log, because their files are gone. */
  forgetOldest(keptOffset: number): void {
    for (const { baseOffset } of [...this.#segments.values(undefined, keptOffset)]) this.#segments.delete(baseOffset);
    this.tail.dropBefore(keptOffset);
    this.updateHighWatermark(this.#highWatermark);
  }

  /** Whether a crash could bring back segments that the log no longer has. */
  get isRemovingSegments(): boolean {
    return this.#isRemovingSegments;
  }

  async #deleteLater(segments: readonly Segment[], delayMs = this.#config.fileDeleteDelayMs): Promise<void> {
    for (const segment of segments) await segment.changeSuffix('.deleted');
    for (const segment of segments) {
      const timer = this.#options.clock.after(delayMs, () => {
        this.#removals.delete(timer);
        this.#doomed.delete(segment);
        this.inBackground('remove segments of', () => segment.remove());
      });
      this.#removals.add(timer);
      this.#doomed.add(segment);
    }
  }

  /**
   * Replaces the `old` segments with the `cleaned` ones, which must be complete and flushed, and must start at the same
   * base offset. Readers switch to them immediately. After a crash at any step, the log has either the old segments or
   * the new ones (see `completeSwap`).
   */
  async replaceSegments(cleaned: readonly Segment[], old: readonly Segment[]): Promise<void> {
    // An earlier snapshot may have an open transaction whose marker this swap removes.
    const [first] = this.#segments.first()!;
    const [end] = this.#segments.higher(old.at(-1)!.baseOffset)!;
    await this.removeSnapshots((at) => at > first && at < end);
    // Recovery rolls the swap back for as long as the first segment has its old suffix, so that one is renamed last.
    for (const segment of cleaned.toReversed()) {
      await segment.changeSuffix('.swap');
      await this.storage.fs.syncDirectory(this.storage.directory);
    }
    // From here on, recovery completes the swap, so the manifest can list the new segments in place of the old ones.
    for (const { baseOffset } of old) this.#segments.delete(baseOffset);
    for (const segment of cleaned) this.#segments.set(segment.baseOffset, segment);
    this.tail.dropBefore(end);
    for (const segment of old) this.#doomed.add(segment);
    await this.manifest.save();
    await this.#deleteLater(old);
    for (const segment of cleaned) await segment.changeSuffix('');
    await this.storage.fs.syncDirectory(this.storage.directory);
  }

  /**
   * Captures the current producer state, and returns a function that writes it to a snapshot file. That function does
   * nothing if the snapshot already exists.
   */
  takeSnapshot(): (sync: boolean) => Promise<void> {
    if (!this.#lacksSnapshot) return async () => {};
    const offset = this.producers.endOffset;
    const bytes = encodeProducerSnapshot(this.producers.entries());
    this.snapshots.add(offset);
    return (sync) =>
      this.storage.fs.writeFile(`${this.storage.directory}/${segmentFileName(offset, '.snapshot')}`, bytes, { sync });
  }

  get #lacksSnapshot(): boolean {
    const { endOffset, size } = this.producers;
    return (endOffset > this.#logStartOffset || size > 0) && !this.snapshots.has(endOffset);
  }

  async removeSnapshots(shouldRemove: (offset: number) => boolean): Promise<void> {
    for (const offset of [...this.snapshots].filter(shouldRemove)) {
      this.snapshots.delete(offset);
      await this.storage.fs.remove(`${this.storage.directory}/${segmentFileName(offset, '.snapshot')}`);
    }
  }

  // Clean shutdown

  /** Writes the active segment's indexes and trims its file. Nothing can be appended afterwards. */
  async sealActive(sync: boolean): Promise<void> {
    const { active } = this;
    if (!active.isActive) return;
    active.seal();
    await active.writeIndexes(sync);
    await active.trim(sync);
  }

  /** Whether anything must be written to disk before the log can be closed cleanly. */
  get needsCleanStop(): boolean {
    return this.#active.isActive || this.#lacksSnapshot || !this.flusher.isFlushed || this.manifest.isDirty;
  }

  /**
   * Writes everything that startup relies on after a clean shutdown: the records, the active segment's indexes, and a
   * producer snapshot at the log end offset. This is needed even if nothing was appended since recovery, and must be
   * durable before the clean shutdown marker is written.
   * @param batch defers flushing; without it, the files are durable when this resolves
   */
  async writeForCleanStart(batch?: WriteBatch): Promise<void> {
    this.#life = 'closed';
    await this.settle();
    if (this.life === 'failed') throw this.refusal();
    if (this.needsCleanStop) {
      const sync = batch === undefined;
      await Promise.all([this.sealActive(sync), this.takeSnapshot()(sync)]);
      await this.flusher.flushForCleanStart(batch);
      await this.manifest.saveLast(batch);
    }
    this.flusher.noteComplete();
  }

  // Lifecycle

  /** Called when another log on the same disk has failed. This log then rejects all operations. */
  takeOffline(): void {
    this.#hasFailedAlone = false;
    if (this.#life === 'open') this.leave('failed');
  }

  /** Marks the log as deleted. New operations are rejected, but readers may continue. */
  markDeleted(): void {
    if (this.#life === 'open') this.#life = 'deleted';
  }

  /** Closes the log immediately, without waiting for pending work. */
  leave(life: 'closed' | 'failed'): void {
    this.#life = life;
    this.#closeController?.abort();
  }

  /** Whether the log can be read. A deleted log remains readable until it is closed. */
  get isReadable(): boolean {
    return this.#life === 'open' || this.#life === 'deleted';
  }

  /**
   * A signal that is aborted when the log is closed or fails (see `leave`). It cancels the work that is waiting for
   * a worker thread.
   */
  get closeSignal(): AbortSignal {
    if (this.#closeController === undefined) {
      this.#closeController = new AbortController();
      // Disable the listener limit, because every waiting job may add an abort listener.
      setMaxListeners(0, this.#closeController.signal);
    }
    return this.#closeController.signal;
  }

  async release(): Promise<void> {
    this.flusher.release();
    this.producers.limit.remove(this.producers);
    for (const timer of this.#removals) timer.cancel();
    this.#removals.clear();
    this.tail.clear();
    await Promise.all([...this.#segments.values(), ...this.#doomed].map((segment) => segment.close()));
  }

  async settle(): Promise<void> {
    while (this.#background.size > 0) await Promise.all(this.#background);
    await this.flusher.settle();
  }

  /** Resolves when the current background work, mainly writing index files, has finished. */
  async backgroundDone(): Promise<void> {
    await Promise.all([...this.#background]);
  }

  inBackground(what: string, run: () => Promise<void>): void {
    const task = run()
      .catch((error) => void this.fail(error, what))
      .finally(() => void this.#background.delete(task));
    this.#background.add(task);
  }

  /**
   * Handles a failed change. The log's contents are now uncertain, so it goes offline. Only an I/O error also takes its
   * log directory offline.
   */
  fail(error: unknown, what: string): KafkaError {
    if (error instanceof KafkaError) return error;
    const cause = error instanceof Error ? error.message : String(error);
    const failure = new KafkaError(
      'KAFKA_STORAGE_ERROR',
      `cannot ${what} ${this.name} in ${this.storage.directory}: ${cause}`,
      {
        cause: error,
      },
    );
    if (this.#life !== 'failed' || (this.#hasFailedAlone && isFileSystemError(error))) {
      this.leave('failed');
      this.#hasFailedAlone = !isFileSystemError(error);
      this.#options.logger.error(
        { log: this.name, err: error },
        `${failure.message}; the log rejects all reads and writes`,
      );
      if (this.#hasFailedAlone) this.#options.onOtherFailure?.();
      else this.#options.onStorageFailure?.(failure);
    }
    return failure;
  }

  /** Logs an exception thrown by an append listener. The log itself has not failed. */
  onListenerError(error: unknown): void {
    this.#options.logger.error(
      { log: this.name, err: error },
      'a listener threw after an append; the log is unaffected',
    );
  }

  refusal(): KafkaError {
    const [error, what] = REFUSALS[this.#life];
    return new KafkaError(error, `${this.name} ${what}`);
  }
}

const REFUSALS: Record<Life, readonly [ErrorName, string]> = {
  open: ['UNKNOWN_SERVER_ERROR', 'is open'],
  closed: ['NOT_LEADER_OR_FOLLOWER', 'is closed'],
  deleted: ['UNKNOWN_TOPIC_OR_PARTITION', 'was deleted'],
  failed: ['KAFKA_STORAGE_ERROR', 'is offline after a disk failure; see the broker log'],
};
