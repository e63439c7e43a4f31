import { KafkaError } from '../../../protocol/errors.ts';
import type { BatchView } from '../../../protocol/records/batch.ts';
import type { MirrorOperation } from '../../../protocol/samsa/mirror.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { WriteBatch } from '../../common/platform/files/write-batch.ts';
import type { Requester } from '../../common/platform/workers/executor.ts';
import type { Comparison } from './admission/same-records.ts';
import {
  Appender,
  type AppendInfo,
  type AppendListener,
  type AppendOrigin,
  type LeaderAppend,
  type PendingAppend,
} from './appends/appender.ts';
import { DiskWrites } from './appends/disk-writes.ts';
import { mayNeedPreparation, Preparation } from './appends/preparation.ts';
import type { ProducerState } from './appends/producer-state.ts';
import { BackgroundFlush } from './background-flush.ts';
import { CompactableLog } from './compaction/compactable-log.ts';
import type { EpochEntry } from './directories/checkpoint-file.ts';
import type { DiskSpace } from './directories/disk-space.ts';
import type { SalvageFile, SalvageFiles } from './directories/salvage-files.ts';
import { type Discard, saveDiscarded } from './discarded-records.ts';
import type { FetchData, ReadLimits } from './fetch-data.ts';
import type { LogConfig } from './log-config.ts';
import { type LoadedLog, loadLog } from './log-loader.ts';
import { DEFAULT_PRODUCER_ID_EXPIRATION_MS, expiryNow, type LogOptions } from './log-options.ts';
import { LogReader, type OffsetAtTimestamp } from './log-reader.ts';
import { LogShortener } from './log-shortener.ts';
import { LogState } from './log-state.ts';
import type { MissingRange } from './missing-head.ts';
import type { Holes } from './recovery/holes.ts';
import { isIntact } from './recovery/segment-scan.ts';
import type { Segment } from './segments/segment.ts';
import { type SealedSegment, TieredLog } from './tiered-log.ts';
import { type Exclusive, WorkQueue } from './work-queue.ts';

export type { AppendRules } from './admission/admission.ts';
export type { TransactionRules } from './admission/producer-checks.ts';
export type { AppendInfo, AppendListener, AppendOrigin } from './appends/appender.ts';
export type { FetchData, Isolation, ReadLimits } from './fetch-data.ts';
export type { LogOptions } from './log-options.ts';
export type { OffsetAtTimestamp } from './log-reader.ts';

/** Startup flushes a log if it has rewritten this much. Flushing thousands of small logs would delay it. */
const LARGE_REWRITE_BYTES = 1024 ** 2;

/**
 * A partition log, corresponding to Kafka's `UnifiedLog`. Supports leader and follower appends, reads at an isolation
 * level, truncation and retention. It never advances its own high watermark and knows nothing about requests.
 */
export class Log {
  readonly topicPartition: TopicPartition;
  readonly compactable: CompactableLog;
  readonly tiered: TieredLog;
  readonly backgroundFlush: BackgroundFlush;
  /** Whether startup found corruption. The replica then cannot be considered in sync, even after a clean shutdown. */
  readonly hasLostRecords: boolean;
  /** Whether startup truncated intact batches, and saved them to salvage files. */
  readonly hasCutIntactBatches: boolean;
  /** Whether startup has flushed what it rewrote, so that a new recovery point saves the next one that work. */
  readonly wasFlushedAtStartup: boolean;
  readonly #options: LogOptions;
  readonly #lacksRecords: boolean;
  readonly #state: LogState;
  readonly #salvage: SalvageFiles;
  readonly #appender: Appender;
  readonly timeBudget: TimeBudget;
  readonly #reader: LogReader;
  readonly #shortener: LogShortener;
  readonly #queue: WorkQueue<PendingAppend>;
  /** The log that replaced this one when the partition moved to another log directory. */
  #successor: Log | undefined;
  #repairs = 0;
  #checkedEndOffset = 0;

  /** Loads the log in an existing directory. Creates no files before the first append. */
  static async open(options: LogOptions): Promise<Log> {
    const log = new Log(options, await loadLog(options));
    // The most recent records may still be only in the page cache, even though they survived the exit of the previous
    // broker process. If `flush.messages` requires it, flush them before serving them. If the flush fails, the returned
    // log is offline.
    const isDue = log.logEndOffset - log.recoveryPoint >= options.config.flushMessages;
    const isReplayed = log.logEndOffset === options.replayedOffset && !log.hasLostRecords;
    if ((isDue && !isReplayed) || log.wasFlushedAtStartup) await log.flush().catch(() => {});
    // List the segments that recovery has changed, or that no manifest protects yet.
    const hasNewTransactions = await log.#shortener.noteLocalStart().catch(() => false);
    if (log.hasLostRecords || log.lacksManifest || hasNewTransactions) await log.saveManifest().catch(() => {});
    return log;
  }

  private constructor(options: LogOptions, loaded: LoadedLog) {
    this.topicPartition = options.topicPartition;
    this.#options = options;
    this.hasLostRecords = loaded.hasLostRecords;
    this.#lacksRecords = loaded.lacksRecords;
    this.hasCutIntactBatches = loaded.hasCutIntactBatches;
    this.wasFlushedAtStartup = loaded.rewrittenBytes >= Math.min(LARGE_REWRITE_BYTES, options.config.segmentBytes);

    this.#state = new LogState(options, loaded);
    this.timeBudget = this.#state.timeBudget;
    this.#reader = new LogReader(
      this.#state,
      () => this.tiered.requireRemote(),
      options.executor,
      this.timeBudget,
      options.clock,
      (offset) => this.reportCorruption(offset),
    );
    this.#shortener = new LogShortener(this.#state, options);
    this.#salvage = loaded.salvage;

    const writes = options.writes ?? new DiskWrites(options.clock);
    this.#queue = new WorkQueue<PendingAppend>((appends) => this.#appender.appendAll(appends), writes.schedule);
    this.#appender = new Appender(
      this.#state,
      options.clock,
      writes,
      options.diskSpace,
      (...late) => this.#prepare(...late, true),
      this.#queue,
    );

    this.backgroundFlush = new BackgroundFlush(this.#state, options, (run) => this.#alone('checkpoint', run));
    this.compactable = new CompactableLog(this.#state, (run) => this.#alone('compact', run));
    this.tiered = new TieredLog(this.#state, this.#shortener, options, (what, run) => this.#alone(what, run));
  }

  get directory(): string {
    return this.#state.storage.directory;
  }

  /** The topic ID in Kafka's string form; the zero UUID if the log has none yet. */
  get topicId(): string {
    return this.#state.metadataFile.topicId;
  }

  get config(): LogConfig {
    return this.#state.config;
  }

  get logStartOffset(): number {
    return this.#state.logStartOffset;
  }

  /** The first offset on this broker's disk. Records from `logStartOffset` up to here are in remote storage, or missing. */
  get localStartOffset(): number {
    return this.#state.localStartOffset;
  }

  get logEndOffset(): number {
    return this.#state.logEndOffset;
  }

  /** The offset after the last record that may be acknowledged. The high watermark cannot pass it. */
  get durableOffset(): number {
    return this.#state.flusher.durableOffset;
  }

  /** See `Flusher.isDurable`. */
  get isDurable(): boolean {
    return this.#state.flusher.isDurable;
  }

  /** Whether the log has flushed each record before acknowledging it, also before the last restart, and shows no loss. */
  get hasAllAcknowledged(): boolean {
    if (this.logEndOffset === 0 && this.#options.isReplacement) return false;
    return this.wasDurable && this.isDurable && !this.#lacksRecords && this.damagedFrom === undefined;
  }

  /** See `LogOptions.wasDurable`. */
  get wasDurable(): boolean {
    return this.#options.wasDurable === true;
  }

  get wasCleanlyClosed(): boolean {
    return this.#options.wasCleanlyClosed === true;
  }

  get highWatermark(): number {
    return this.#state.highWatermark;
  }

  /** The upper bound for `lastStable` readers: the first offset of an ongoing transaction, or the high watermark. */
  get lastStableOffset(): number {
    return this.#state.lastStableOffset;
  }

  /**
   * All records below this offset have been flushed to their segment files. Later records may also be durable, if they
   * are in the journal.
   */
  get recoveryPoint(): number {
    return this.#state.flusher.recoveryPoint;
  }

  /**
   * The recovery point to checkpoint. It can be below `recoveryPoint`, so that startup does not trust indexes that are
   * not durable yet.
   */
  get recoveryPointCheckpoint(): number {
    return this.#state.flusher.recoveryPointCheckpoint;
  }

  /**
   * The high watermark to checkpoint. Startup reports a loss if the log ends below it, so it excludes the records that
   * are being truncated, and the offsets without records that a truncation has left at the end.
   */
  get highWatermarkCheckpoint(): number {
    return this.#shortener.highWatermarkCheckpoint;
  }

  /**
   * The log start offset to checkpoint. Undefined if the log is not tiered and starts at the base offset of its first
   * segment, unless a crash could bring back an earlier one.
   */
  get logStartCheckpoint(): number | undefined {
    return this.#shortener.logStartCheckpoint;
  }

  /**
   * A counter that is incremented at the start and at the end of each truncation, so that concurrent operations can
   * detect one.
   */
  get truncations(): number {
    return this.#state.truncations;
  }

  /** The partition's salvage files in this log's log directory. */
  get salvageFiles(): readonly SalvageFile[] {
    return this.#salvage.of({ topicId: this.topicId, partition: this.topicPartition.partition });
  }

  get holes(): Pick<Holes, 'isEmpty' | 'from' | 'ahead' | 'forgetAccepted'> {
    return this.#state.holes;
  }

  /** The first offset that is in a hole; undefined if no records were lost to disk damage. */
  get holeFrom(): number | undefined {
    const { holes, logStartOffset: start, logEndOffset } = this.#state;
    const first = holes.isEmpty ? undefined : holes.from(start)[0];
    return first && Math.min(Math.max(first.from, start), logEndOffset);
  }

  /** The first offset that is missing or in a hole. */
  get damagedFrom(): number | undefined {
    return this.missingHead?.from ?? this.holeFrom;
  }

  /** The oldest offsets, if their files are gone but another replica may have them. */
  get missingHead(): MissingRange | undefined {
    return this.#state.head.range;
  }

  /**
   * Whether the disk would keep as much free space as refetching all missing segments on it takes, besides `moreBytes`.
   * Otherwise the operator has deleted them for a reason.
   */
  hasSpaceToRefetch(moreBytes: number): boolean {
    return this.diskSpace?.hasSpaceFor(2 * (this.#options.missingBytesOnDisk?.() ?? 0) + moreBytes) !== false;
  }

  /** Whether compaction may have left gaps in the log's offsets. */
  get mayHaveGaps(): boolean {
    return this.#state.manifest.mayHaveGaps;
  }

  /** Call this before the log takes records from one that may have gaps. */
  allowGaps(): void {
    this.#state.manifest.mayHaveGaps = true;
  }

  get sizeInBytes(): number {
    let size = 0;
    for (const segment of this.#state.segments.values()) size += segment.sizeInBytes;
    return size;
  }

  /** The time of the last append, judging by the modification time of a file. Undefined if the log is empty. */
  async lastModifiedMs(): Promise<number | undefined> {
    return [...this.#state.segments.values()].findLast(({ sizeInBytes }) => sizeInBytes > 0)?.lastModifiedMs();
  }

  get segmentCount(): number {
    return this.#state.segments.size;
  }

  get diskSpace(): DiskSpace | undefined {
    return this.#options.diskSpace;
  }

  /** Whether the disk has failed, so that the log rejects all operations. */
  get isOffline(): boolean {
    return this.#state.life === 'failed';
  }

  get isClosed(): boolean {
    return this.#state.life !== 'open';
  }

  /** The wall-clock time of the last flush, used to enforce `flush.ms`. */
  get lastFlushMs(): number {
    return this.#state.flusher.lastFlushMs;
  }

  /** Sets the high watermark, clamped to the log's durable offsets. On a follower it may decrease. */
  updateHighWatermark(offset: number): void {
    this.#state.updateHighWatermark(offset);
  }

  // Appending

  /**
   * Registers a listener that is called after each write to the log, before the appends in that write are acknowledged.
   * If the write was not durable yet, it is called again, with zeros, once it is.
   */
  watchAppends(listener: (bytes: number, messages: number) => void): void {
    this.#appender.watch(listener);
  }

  /**
   * Validates batches, assigns their offsets and leader epoch, and appends them. The log takes ownership of `records`.
   * Clients may append only one batch per call, while coordinators and the Raft leader may append several. Appends are
   * written in call order, and pending appends share a write. While a client append waits for its preparation,
   * everything but later client appends overtakes it (see `WaitingAppends`).
   * @param listener receives a `KafkaError` if the append is rejected: NOT_LEADER_OR_FOLLOWER if a later epoch started
   * before the write, or an `InvalidRecordError` listing the invalid records
   */
  startAppend(records: Buffer, options: LeaderAppend, listener: AppendListener): void {
    this.#append(records, options, listener);
  }

  /** The promise-based version of `startAppend`. */
  appendAsLeader(records: Buffer, options: LeaderAppend): Promise<AppendInfo> {
    return new Promise((appended, refused) => this.#append(records, options, { appended, refused }));
  }

  /**
   * Appends batches unchanged, with the leader's offsets and epochs. Ignores a trailing partial batch, and stops at the
   * first batch whose epoch is later than `leaderEpoch`. With a `leaderEpoch`, it also stops where the epochs descend.
   * @param leaderEpoch the epoch in which the batches were fetched; omit it to accept all epochs, as when copying a log
   * @param leaderHighWatermark see `FollowerAppend`
   * @returns rejects with NOT_LEADER_OR_FOLLOWER if a later epoch started before the write
   */
  appendAsFollower(
    records: Buffer,
    leaderEpoch = Number.POSITIVE_INFINITY,
    leaderHighWatermark = Number.POSITIVE_INFINITY,
  ): Promise<AppendInfo> {
    const source = { leaderEpoch, leaderHighWatermark, origin: 'replication' } as const;
    return new Promise((appended, refused) => this.#append(records, source, { appended, refused }));
  }

  /**
   * Used by the leader of a mirror partition. Either appends batches from the source cluster at their original offsets,
   * or aborts the open transactions so that the mirror can be promoted to a regular topic. The log takes ownership of
   * `records`.
   * @param listener receives the result, including any error thrown by `mirrorBatches`
   */
  startMirrorOperation(
    operation: MirrorOperation,
    records: Buffer,
    leaderEpoch: number,
    listener: AppendListener,
  ): void {
    this.#append(records, { leaderEpoch, origin: 'mirror', operation }, listener);
  }

  /** Resolves when all work queued so far has completed, except for client appends that wait for a preparation. */
  settled(): Promise<void> {
    return new Promise((resolve) => this.#queue.step(resolve));
  }

  #append(records: Buffer, source: PendingAppend['source'], listener: AppendListener): void {
    if (this.#successor !== undefined) {
      this.#successor.#append(records, source, listener);
      return;
    }
    // A mirror partition rejects client batches, so preparing them would be wasted.
    const isWritable = this.#state.life === 'open' && this.#state.config.mirror === null;
    const preparation =
      source.origin === 'replication' || source.origin === 'mirror' || !isWritable
        ? undefined
        : this.#prepare(records, source.origin, listener);
    this.#enqueue({ records, source, preparation, listener, isOvertaken: false });
  }

  #enqueue(append: PendingAppend): void {
    if (this.#successor !== undefined) this.#successor.#enqueue(append);
    else if (this.#state.life !== 'open') this.#appender.refuse(append, this.#state.refusal());
    else this.#queue.push(append);
  }

  #prepare(records: Buffer, origin: AppendOrigin, listener: AppendListener, isLate = false): Preparation | undefined {
    const { config, name } = this.#state;
    const { executor, clock, preparedMemory: memory } = this.#options;
    if (executor === undefined || !(isLate || mayNeedPreparation(records, config))) return undefined;
    const input = { records, origin, config, nowMs: clock.now(), name };
    const { client = '' } = listener;
    return Preparation.begin(input, { executor, timeBudget: this.timeBudget, memory, client }, isLate);
  }

  // Reading

  /**
   * Reads complete batches from memory or a single segment, from the batch that contains `startOffset` up to the
   * isolation level's bound. With `minOneMessage`, the first batch may exceed `maxBytes`.
   * @returns rejects with OFFSET_OUT_OF_RANGE outside [log start offset, log end offset]
   */
  read(startOffset: number, options: ReadLimits): Promise<FetchData> {
    return this.#reader.read(startOffset, options);
  }

  /** A synchronous version of `read`. Returns `undefined` if the read would need file I/O or would be rejected. */
  readNow(startOffset: number, options: ReadLimits): FetchData | undefined {
    return this.#reader.readNow(startOffset, options);
  }

  /** Compares the records of `sent` with those of the local batch whose sequence numbers it repeats. */
  compareWithStored(sent: BatchView, baseOffset: number, requester: Requester): Promise<Comparison> {
    return this.#reader.compareWithStored(sent, baseOffset, requester);
  }

  /** Finds the first record whose timestamp is at or after `timestamp`. Returns `null` if there is none. */
  offsetForTimestamp(timestamp: number | bigint, requester: Requester): Promise<OffsetAtTimestamp | null> {
    return this.#reader.offsetForTimestamp(timestamp, requester);
  }

  /** The first record with the highest timestamp; `null` if there are no records. */
  offsetOfMaxTimestamp(requester: Requester): Promise<OffsetAtTimestamp | null> {
    return this.#reader.offsetOfMaxTimestamp(requester);
  }

  // Leader epochs

  get leaderEpochs(): readonly EpochEntry[] {
    return this.#state.epochs.entries;
  }

  latestEpoch(): number | undefined {
    return this.#state.epochs.latest?.epoch;
  }

  /**
   * The end offset of an epoch, for OffsetForLeaderEpoch; `null` for an unknown epoch. Includes in-flight writes, since
   * the next epoch starts after them.
   */
  endOffsetForEpoch(epoch: number): { leaderEpoch: number; endOffset: number } | null {
    return this.#state.epochs.endOffsetFor(epoch, this.#state.nextOffset) ?? null;
  }

  epochForOffset(offset: number): number | undefined {
    return this.#state.epochs.epochFor(offset);
  }

  /**
   * Starts a leader epoch. Queued appends from earlier epochs are rejected. A write, truncation or move in progress
   * completes first; an idle log calls `begun` synchronously.
   *
   * On the leader, the epoch starts at the log end offset, and is written to the epoch checkpoint on the next flush or
   * on close. A follower learns the start offset from the leader's batches.
   * @param begun receives the log end offset; not called if the log is closed, offline or replaced
   */
  beginEpoch(epoch: number, role: 'leader' | 'follower', begun: (endOffset: number) => void = () => {}): void {
    const state = this.#state;
    this.#appender.fenceEpochsBelow(epoch);
    this.#queue.step(() => {
      if (this.#successor !== undefined || state.life !== 'open') return;
      if (role === 'leader') state.epochs.assign(epoch, state.nextOffset);
      begun(state.nextOffset);
    });
    this.#appender.waiting.wake();
  }

  // Producers

  /** The producer state at the log end offset, including in-flight writes. */
  get producers(): Pick<
    ProducerState,
    | 'size'
    | 'endOffset'
    | 'has'
    | 'limit'
    | 'hasMarkers'
    | 'entries'
    | 'ongoing'
    | 'ongoingCount'
    | 'beginVerification'
    | 'check'
    | 'oldestTransactionTimestamp'
    | 'transactionFirstOffset'
  > {
    return this.#state.producers;
  }

  removeExpiredProducers(expirationMs = DEFAULT_PRODUCER_ID_EXPIRATION_MS): void {
    this.#state.producers.removeExpired(expiryNow(this.#options), expirationMs);
  }

  // Truncation and retention

  /**
   * Removes all records at or above `offset`, including the whole batch that contains it.
   * @param discard if given, the records are first saved to a file (see `saveDiscarded`)
   * @param minEnd if the remaining batches end below `offset`, the log ends with them, but not below this offset
   */
  truncateTo(offset: number, discard?: Discard, minEnd = offset): Promise<void> {
    return this.#alone('truncate', async () => {
      await this.#shortener.verifyCut(offset);
      const end = await this.#shortener.endAfterCut(offset, minEnd);
      if (discard !== undefined) await saveDiscarded(this.#state, this.#options, this.#salvage, end, discard);
      await this.#shortener.truncateTo(end);
    });
  }

  /** Removes all records. The next append starts at `offset` or later. */
  truncateFullyAndStartAt(offset: number): Promise<void> {
    return this.#alone('truncate', () => this.#shortener.startAnew(offset));
  }

  /**
   * Advances the log start offset. Records below it are no longer served, but a crash can bring them back until
   * `saveManifest` has resolved.
   * @throws OFFSET_OUT_OF_RANGE if `offset` is above the high watermark
   */
  incrementLogStartOffset(offset: number): void {
    this.#shortener.incrementLogStartOffset(offset);
  }

  /** See `ManifestKeeper.isLacking`. */
  get lacksManifest(): boolean {
    return this.#state.manifest.isLacking;
  }

  /** Makes the log start offset durable. Rejects with KAFKA_STORAGE_ERROR, but stays online, if the disk is full. */
  async saveManifest(): Promise<void> {
    const save: Exclusive<Log | boolean> = async (resumeAppends) =>
      this.#successor ?? this.#state.saveStart(resumeAppends);
    const outcome = this.#successor ?? (await this.#alone('write the manifest of', save));
    if (outcome instanceof Log) return outcome.saveManifest();
    if (outcome) return;
    throw new KafkaError(
      'KAFKA_STORAGE_ERROR',
      `cannot store the start offset of ${this.#state.name}: the disk is full`,
    );
  }

  /**
   * Removes segments that exceed the retention limits or are below the log start offset. Returns the number removed.
   */
  async deleteOldSegments(): Promise<number> {
    await this.dropDeletedSegments();
    return this.tiered.deleteOldSegments(true);
  }

  /** Checks whether the oldest segments were deleted by hand, and if so, continues without them (see `MissingHead`). */
  async dropDeletedSegments(): Promise<void> {
    await this.#checkActiveFile();
    if ((await this.#state.head.findDeleted()) === undefined) return;
    const drop = (): Promise<boolean> => this.#shortener.dropDeleted(() => this.tiered.copiedUntil());
    if (await this.#alone('drop the deleted segments of', drop)) this.#options.onMissingHead?.();
  }

  /** Takes the log offline if it has been appending to a deleted file, whose records would vanish at the next restart. */
  async #checkActiveFile(): Promise<void> {
    if (this.logEndOffset === this.#checkedEndOffset) return;
    this.#checkedEndOffset = this.logEndOffset;
    const state = this.#state;
    const isGone = async () =>
      state.active.sizeInBytes > 0 && !(await state.storage.fs.exists(state.active.path('.log')));
    if (!(await isGone())) return;
    await this.#alone('append to', async () => {
      if (await isGone()) throw new Error('its newest segment was deleted; restart the broker');
    });
  }

  // Repair

  /** The number of corrupt byte ranges that have been repaired since the log was opened. */
  get repairs(): number {
    return this.#repairs;
  }

  /** Requests background verification and repair of the segments that contain the offsets `[from, to)`. */
  reportCorruption(from: number, to = from + 1): void {
    this.#options.onCorruption?.(from, to);
  }

  /**
   * Reads the active segment, and reports it if it is corrupt.
   * @param scanned called with the size of each chunk; it may wait, or throw to end the scan
   */
  async verifyActive(scanned: (bytes: number) => Promise<void>): Promise<void> {
    const { active, truncations, logEndOffset } = this.#state;
    const isCurrent = (): boolean =>
      !this.isClosed && this.#state.active === active && this.truncations === truncations;
    const isValid = await isIntact(
      active,
      (offset) => this.epochForOffset(offset),
      async (bytes) => {
        await scanned(bytes);
        // The file may have been closed or removed during the pause.
        if (!isCurrent()) throw this.#state.refusal();
      },
    );
    if (!isValid && isCurrent()) this.reportCorruption(active.baseOffset, logEndOffset);
  }

  /** Whether the log is open and still contains the given sealed segment. */
  hasSealed({ segment, nextOffset }: SealedSegment): boolean {
    const { segments, life } = this.#state;
    const { baseOffset } = segment;
    return life === 'open' && segments.get(baseOffset) === segment && segments.higher(baseOffset)?.[0] === nextOffset;
  }

  /**
   * Repairs a corrupt range of a sealed segment by overwriting it with the correct bytes and flushing them. `isCurrent`
   * is checked first, in the log's queue; if it returns false, nothing is written and the result is false.
   */
  overwrite(segment: Segment, position: number, bytes: Buffer, isCurrent: () => boolean): Promise<boolean> {
    return this.#alone('repair', async () => {
      if (!isCurrent()) return false;
      await segment.overwrite(bytes, position);
      this.#repairs++;
      return true;
    });
  }

  // Maintenance

  /** Stores the topic ID for a log that does not have one yet. */
  assignTopicId(topicId: string): Promise<void> {
    return this.#state.metadataFile.assign(topicId);
  }

  updateConfig(config: LogConfig): void {
    this.#shortener.updateConfig(config);
  }

  flush(): Promise<void> {
    return this.#state.flusher.flushTo(this.#state.logEndOffset);
  }

  /**
   * The log end offset, excluding batches whose leader epoch is above the partition's current one. Such an epoch is
   * corrupt, which the checksum cannot show.
   */
  plausibleEndOffset(currentLeaderEpoch: number): number {
    return this.leaderEpochs.find(({ epoch }) => epoch > currentLeaderEpoch)?.startOffset ?? this.logEndOffset;
  }

  /** Whether `close` would have to write anything to disk. */
  get needsCleanStop(): boolean {
    return this.#state.needsCleanStop;
  }

  /**
   * Closes the log cleanly: persists all in-memory state, flushes, and closes the files. Idempotent. If the log has
   * failed, its files are closed without writing anything. Client appends that wait for a preparation are rejected.
   * @param batch if given, flushing is deferred so that many logs can be flushed together
   */
  async close(batch?: WriteBatch, leavesJournal = false): Promise<void> {
    const { life } = this.#state;
    if (life !== 'open' && life !== 'failed') return;
    const close = async (): Promise<void> => {
      if (leavesJournal) await this.#state.flusher.leaveJournal();
      this.#appender.waiting.wake();
      return this.#state.writeForCleanStart(batch);
    };
    try {
      if (life === 'open') await this.#alone('close', close);
    } finally {
      await this.#state.release();
    }
  }

  /** Closes the files without writing anything, as in a crash. Used for logs that are about to be removed. */
  async abandon(): Promise<void> {
    this.#state.leave('closed');
    await this.#state.settle();
    await this.#state.release();
  }

  /**
   * Prepares the log for deletion: rejects new work and renames the directory. Readers may continue until `abandon`.
   * This also works for a log that has failed, unless its disk has.
   */
  moveAway(directory: string, timeoutMs?: number): Promise<void> {
    const state = this.#state;
    const move = async (): Promise<void> => {
      state.markDeleted();
      this.#appender.waiting.wake();
      await state.flusher.leaveJournal();
      await state.settle();
      await state.flusher.moveTo(directory, timeoutMs);
    };
    return this.#alone('delete', move, () => state.life === 'open' || state.hasFailedAlone);
  }

  /** Renames the log's directory. The log stays in use. */
  rename(directory: string): Promise<void> {
    return this.#alone('rename', async () => {
      await this.#state.flusher.leaveJournal();
      await this.#state.backgroundDone();
      await this.#state.flusher.moveTo(directory);
    });
  }

  /**
   * Pauses appends while `replace` runs, then redirects them to the log that it returns. If `replace` rejects, nothing
   * changes.
   * @param publish makes the successor known. The pending appends move to it in the same step, ahead of any new ones.
   */
  async handOver(replace: () => Promise<Log>, publish?: (successor: Log) => void): Promise<void> {
    let failure: { readonly error: unknown } | undefined;
    await this.#alone('hand over', async () => {
      try {
        const successor = await replace();
        publish?.(successor);
        this.#successor = successor;
        for (const append of [...this.#appender.waiting.takeAll(), ...this.#queue.takeAppends()]) this.#enqueue(append);
      } catch (error) {
        // Catch the error so that it does not take this log offline. It may have come from a different disk.
        failure = { error };
      }
    });
    if (failure !== undefined) throw failure.error;
  }

  /** Forgets the holes, so that readers skip the lost offsets. */
  acceptLoss(): Promise<void> {
    const { holes } = this.#state;
    return this.#alone('repair', () => holes.remove(holes.from(0)));
  }

  /** Takes over the holes and the missing head of the log that this one was copied from. */
  inheritHoles(log: Log): Promise<void> {
    return this.#alone('record the holes of', async () => {
      const { missingHead } = log;
      if (missingHead !== undefined) {
        this.#state.moveStartTo(Math.min(this.logStartOffset, missingHead.from));
        this.#state.head.note(missingHead.bytes);
      }
      await this.#state.holes.inherit(log.#state.holes);
    });
  }

  /**
   * Takes over the leader epochs of a log that this one has caught up with. Compaction may have removed all batches of
   * an epoch, and a follower that still has them would then seem to diverge.
   */
  inheritEpochs(log: Log): void {
    const { epochs, logStartOffset } = this.#state;
    const inherited = log.leaderEpochs.filter(({ startOffset }) => startOffset < log.logEndOffset);
    const later = epochs.entries.filter(({ startOffset }) => startOffset >= log.logEndOffset);
    for (const { epoch, startOffset } of [...inherited, ...later]) epochs.assign(epoch, startOffset);
    epochs.truncateFromStart(logStartOffset);
  }

  /** Takes over the transactions that were verified for the log that this one replaces, but have no record yet. */
  inheritVerifications(log: Log): void {
    this.#state.producers.inheritVerifications(log.#state.producers);
  }

  /**
   * Closes a log that `moveAway` renamed but that is not removed yet. Writes its indexes, because Apache Kafka also
   * loads logs that are pending deletion, and treats a missing index as corruption.
   */
  async closeMovedAway(): Promise<void> {
    try {
      await this.#state.settle();
      if (!this.isOffline) await this.#state.sealActive(false);
    } finally {
      await this.abandon();
    }
  }

  /** Called when another log on the same disk has failed. This log then rejects all operations. */
  takeOffline(): void {
    this.#state.takeOffline();
  }

  async #alone<T>(what: string, run: Exclusive<T>, mayRun = () => !this.isClosed): Promise<T> {
    if (!mayRun()) throw this.#state.refusal();
    return this.#queue.alone(async (resumeAppends) => {
      if (!mayRun()) throw this.#state.refusal();
      try {
        return await run(resumeAppends);
      } catch (error) {
        throw this.#state.fail(error, what);
      }
    });
  }
}
