import assert from 'node:assert';
import { KafkaError } from '../../../../protocol/errors.ts';
import { allBatches, type BatchView } from '../../../../protocol/records/batch.ts';
import { NO_PARTITION_LEADER_EPOCH } from '../../../../protocol/records/record.ts';
import type { MirrorOperation } from '../../../../protocol/samsa/mirror.ts';
import type { Lease } from '../../../common/async/byte-pool.ts';
import { nextIteration } from '../../../common/async/sleep.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { AppendRules } from '../admission/admission.ts';
import { findOriginal } from '../admission/duplicate-batches.ts';
import { checkNotOvertaken, markIfEnded, markOvertaken, type Overtakable } from '../admission/overtaken-batches.ts';
import { recallBatches } from '../admission/recall-batches.ts';
import type { DiskSpace } from '../directories/disk-space.ts';
import type { LogState } from '../log-state.ts';
import { MAX_RELATIVE_OFFSET, type Segment } from '../segments/segment.ts';
import type { WorkQueue } from '../work-queue.ts';
import { validateForFollower, validateForLeader } from './batch-validator.ts';
import type { DiskWrites } from './disk-writes.ts';
import { adoptBatch, checkNotMirror, mirrorBatches } from './mirror-batches.ts';
import type { Preparation } from './preparation.ts';
import { checkInPlace, type PreparedBatches, type PrepareRules, prepare } from './prepare.ts';
import { WaitingAppends } from './waiting-appends.ts';

export type AppendOrigin = 'client' | 'coordinator' | 'raft';

export interface AppendInfo {
  readonly baseOffset: number;
  readonly lastOffset: number;
  /** The timestamp that the broker assigned, or −1 if the topic uses CreateTime. */
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
  /** True if the batch was a duplicate of an earlier one, in which case nothing was written. */
  readonly isDuplicate: boolean;
}

/**
 * Receives the result of an append. Called once, possibly before the append call returns. An exception thrown by a
 * listener is only logged: the records stay written, and other appends are not affected.
 */
export interface AppendListener {
  /** The client that is charged for the memory and the worker threads that preparing the batches needs. */
  readonly client?: string;
  /**
   * Whether a client append may overtake others that wait for a preparation. This is for the broker's own writes, which
   * hold connections and permits that all users share. They must not depend on each other's order (ADR 0008).
   */
  readonly isUrgent?: boolean;
  /**
   * Receives the scheduled records that were removed from a client's batch. It is called before the remaining records
   * are appended, and the listener must store the scheduled ones. It may throw to reject the batch, unless the batch is
   * a duplicate. Unless the batch is rejected, it must release the lease once it no longer needs the records.
   */
  scheduled?(records: Buffer, isDuplicate: boolean, lease: Lease | undefined): void;
  appended(info: AppendInfo): void;
  refused(error: unknown): void;
}

export interface LeaderAppend extends AppendRules {
  readonly leaderEpoch: number;
  readonly origin: AppendOrigin;
}

/** A follower append: offsets and epochs were already assigned by the leader of `leaderEpoch`. */
export interface FollowerAppend {
  readonly leaderEpoch: number;
  /** The producers of the batches from this offset on may still be waiting for their responses. */
  readonly leaderHighWatermark: number;
  readonly origin: 'replication';
}

/** An append by the leader of a mirror partition. The offsets were already assigned by the source cluster. */
interface MirrorAppend {
  readonly leaderEpoch: number;
  readonly origin: 'mirror';
  readonly operation: MirrorOperation;
}

export interface PendingAppend extends Overtakable {
  readonly source: LeaderAppend | FollowerAppend | MirrorAppend;
  /** Work that must finish before the append is staged; `undefined` if the batches need none. */
  preparation: Preparation | undefined;
  readonly listener: AppendListener;
}

/** Starts preparing batches that have turned out to need it. Returns `undefined` if the log has no executor. */
type PrepareLate = (records: Buffer, origin: AppendOrigin, sender: AppendListener) => Preparation | undefined;

type Queue = Pick<WorkQueue<PendingAppend>, 'push' | 'afterChange'>;

type LeaderRules = PrepareRules & { readonly origin: AppendOrigin };

interface ValidatedAppend extends PreparedBatches {
  /** The batches as they arrived. */
  readonly sent: readonly BatchView[];
  /** The batches in `records`. */
  readonly found: readonly BatchView[];
  /** Whether the topic uses LogAppendTime. */
  readonly isStamped: boolean;
}

/** An append that has been validated and assigned offsets, and is waiting to be written. */
interface StagedAppend {
  readonly pending: PendingAppend;
  readonly info: AppendInfo;
  /** The bytes to write, or `null` if the batch is a duplicate and nothing needs to be written. */
  readonly bytes: Buffer | null;
}

/** An append that cannot be staged until a new segment has been started at `rollOffset`. */
interface Roll {
  readonly rollOffset: number;
}

/** What an append needs before it can be staged: a new segment, its preparation, or a search for its original. */
type Prerequisite = Roll | 'wait' | 'recall';

const MAX_WRITE_BYTES = 1024 ** 2;
/** Each write of a durable log costs a flush, so it takes more of the waiting batches. */
const MAX_DURABLE_WRITE_BYTES = 8 * 1024 ** 2;
/**
 * Appends that span more offsets than this are not cached. A read from the cache can cross segment boundaries, but a
 * follower must be able to store everything from one fetch in a single segment, where relative offsets are limited to
 * 31 bits.
 */
const MAX_CACHED_OFFSETS = 2 ** 18;

/**
 * Appends to a log: validates all pending batches, assigns their offsets, updates the log state, and writes them in a
 * single call. Synchronous unless it has to wait for the disk or a segment roll.
 *
 *   pending ── #stage ──▶ staged ── #write ──▶ written ── flush ──▶ durable ── #acknowledge ──▶ listener.appended
 *    │ ▲         │                    │                     │
 *    ▼ │         └────────────────────┴─────────────────────┴── invalid, fenced, or a disk error ──▶ listener.refused
 *   waiting
 *
 * - pending: in the log's work queue. It stays there while a segment is rolled, or its original is searched for.
 * - waiting: a client's append whose preparation, such as decompression, is not done. It has left the queue for now.
 * - staged: validated and given offsets, but invisible to readers. A duplicate is staged without bytes.
 * - written: in the segment. A leader publishes it now, so that its followers flush at the same time (ADR 0090).
 * - durable: flushed, if the config requires it. A follower publishes it only now. Waiting for followers is the job of
 *   `Leader`.
 */
export class Appender {
  readonly waiting: WaitingAppends<PendingAppend>;
  readonly #log: LogState;
  readonly #clock: Clock;
  readonly #writes: DiskWrites;
  readonly #diskSpace: DiskSpace | undefined;
  readonly #prepareLate: PrepareLate;
  readonly #queue: Queue;
  /** The current leader epoch, as set by `Log.beginEpoch`. Appends from earlier epochs are rejected. */
  #leaderEpoch = -1;
  #onAppended: (bytes: number, messages: number) => void = () => {};

  constructor(
    log: LogState,
    clock: Clock,
    writes: DiskWrites,
    diskSpace: DiskSpace | undefined,
    prepareLate: PrepareLate,
    queue: Queue,
  ) {
    this.waiting = new WaitingAppends({
      appendAll: (appends) => this.appendAll(appends),
      isObsolete: (append) => log.life !== 'open' || this.#isFenced(append),
      enqueue: (task) => queue.push(task),
    });
    this.#queue = queue;
    this.#prepareLate = prepareLate;
    this.#log = log;
    this.#clock = clock;
    this.#writes = writes;
    this.#diskSpace = diskSpace;
  }

  /**
   * Sets the listener that is notified after each write with the number of bytes and messages appended. See
   * `Log.watchAppends`.
   */
  watch(listener: (bytes: number, messages: number) => void): void {
    this.#onAppended = listener;
  }

  fenceEpochsBelow(leaderEpoch: number): void {
    this.#leaderEpoch = Math.max(this.#leaderEpoch, leaderEpoch);
  }

  /** Whether the leader epoch has changed since the append was queued. */
  #isFenced({ source }: PendingAppend): boolean {
    return source.leaderEpoch < this.#leaderEpoch;
  }

  /**
   * Stages appends in order, and writes them together. Returns undefined if it completed synchronously.
   *
   * Take the appends A to E, where B is being decompressed, and D does not fit into the segment. A is staged. B moves to
   * `waiting`, and so would later client appends that must not overtake it. C is staged. D needs a roll, and staged
   * batches belong to the old segment, so A and C are written first. After the roll, this method is called again with D
   * and E. B comes back in a call of its own.
   */
  appendAll(appends: PendingAppend[]): Promise<void> | undefined {
    let from = 0;
    let staged: StagedAppend[] = [];
    let stagedBytes = 0;
    const nowMs = this.#clock.now();

    while (from < appends.length) {
      const pending = appends[from]!;
      if (pending.source.origin === 'client' && this.waiting.hold(pending)) {
        markIfEnded(pending, pending.source, this.#log.producers);
        // A log can fail or be abandoned outside its queue. The listener is added only once.
        this.#log.closeSignal.addEventListener('abort', this.waiting.wake);
        from++;
        continue;
      }

      if (this.#log.life !== 'open') {
        this.refuse(pending, this.#log.refusal());
        from++;
        continue;
      }
      if (!this.#log.active.isActive) {
        return this.#after(this.#log.activate(), appends.slice(from));
      }

      const result = this.#stage(pending, nowMs);
      if (typeof result === 'string' || (result !== undefined && 'rollOffset' in result)) {
        return this.#resume(appends.slice(from), result, this.#write(staged, stagedBytes));
      }

      from++;
      if (result === undefined) continue;
      staged.push(result);
      stagedBytes += result.bytes?.length ?? 0;
      if (stagedBytes >= (this.#log.config.flushMessages === 1 ? MAX_DURABLE_WRITE_BYTES : MAX_WRITE_BYTES)) {
        const writing = this.#write(staged, stagedBytes);
        staged = [];
        stagedBytes = 0;
        if (writing !== undefined) return writing.then(() => this.appendAll(appends.slice(from)));
      }
    }

    return this.#write(staged, stagedBytes);
  }

  /** Continues with `rest` once the earlier appends are written, and its first append has its prerequisite. */
  #resume(rest: PendingAppend[], needs: Prerequisite, writing: Promise<void> | undefined): Promise<void> | undefined {
    if (needs === 'wait') {
      // A client's batch has only now turned out to need preparation, which may have used up this event loop iteration.
      // A coordinator relies on the order of its appends and tasks, so the whole queue waits for its preparation.
      const { source, preparation } = rest[0]!;
      const pause = source.origin === 'client' ? nextIteration(this.#clock) : preparation?.done;
      return Promise.all([writing, pause]).then(() => this.appendAll(rest));
    }

    const log = this.#log;
    const step = () => (needs === 'recall' ? recallBatches(log.producers, log.segments) : log.roll(needs.rollOffset));
    const resume = () =>
      this.#queue.afterChange(() => (log.life === 'open' ? this.#after(step(), rest) : this.appendAll(rest)));
    return writing?.then(resume) ?? resume();
  }

  /** Validates an append, assigns its offsets and updates the log state. Returns `undefined` if it was rejected. */
  #stage(pending: PendingAppend, nowMs: number): StagedAppend | Prerequisite | undefined {
    try {
      const { source } = pending;
      this.#checkEpoch(pending);
      this.#diskSpace?.take(pending.records.length, source.origin === 'coordinator');
      if (source.origin === 'mirror') return this.#stageMirror(pending, source, nowMs);
      return source.origin === 'replication'
        ? this.#stageFollower(pending, source, nowMs)
        : this.#stageLeader(pending, source, nowMs);
    } catch (error) {
      this.refuse(pending, error);
      return undefined;
    }
  }

  /** Rejects an append if the leader epoch changed while it was queued. */
  #checkEpoch(pending: PendingAppend): void {
    if (!this.#isFenced(pending)) return;
    const { leaderEpoch } = pending.source;
    const current = this.#leaderEpoch;
    throw new KafkaError(
      'NOT_LEADER_OR_FOLLOWER',
      `leader epoch ${leaderEpoch} of ${this.#log.name} ended before this append was written; the current epoch is ${current}`,
    );
  }

  /** Follows the steps of Kafka's `UnifiedLog.append`: validate, deduplicate, roll, assign offsets. */
  #stageLeader(pending: PendingAppend, leader: LeaderAppend, nowMs: number): StagedAppend | Prerequisite {
    const validated = this.#validate(pending, leader, nowMs);
    if (validated === 'wait') return 'wait';
    const { records, scheduled, found, isStamped } = validated;

    // A duplicate batch is not written again; the producer receives the offsets of the original append.
    const original = this.#findDuplicate(validated.sent, leader);
    if (original === 'recall') return 'recall';
    const isDuplicate = original !== undefined;
    if (scheduled !== undefined) pending.listener.scheduled?.(scheduled, isDuplicate, pending.preparation?.lease);
    if (isDuplicate) return { pending, info: original, bytes: null };

    const roll = this.#neededRoll(found, records.length, this.#log.nextOffset, isStamped, nowMs);
    if (roll !== undefined) return roll;

    const info = this.#assignOffsets(validated, leader, nowMs);
    if (leader.origin === 'coordinator' && found[0]?.isControl === true) markOvertaken(this.waiting, pending.records);
    return { pending, info, bytes: records };
  }

  /** Throws unless the log can accept the batches. Returns `wait` if their preparation must finish first. */
  #validate(pending: PendingAppend, { origin, admission }: LeaderAppend, nowMs: number): ValidatedAppend | 'wait' {
    const { name } = this.#log;
    checkNotMirror(this.#log);
    checkNotOvertaken(pending, name);
    if (pending.preparation?.done !== undefined) return 'wait';

    const config = pending.preparation?.config ?? this.#log.config;
    const sent = validateForLeader(pending.records, origin, config, name);
    admission?.checkOrder();

    const prepared = this.#prepare(pending, sent, { origin, config, nowMs, name });
    if (prepared === 'wait') return 'wait';
    const { records, scheduled } = prepared;
    if (scheduled !== undefined && pending.listener.scheduled === undefined) {
      throw new KafkaError('INVALID_RECORD', `only a Produce request can schedule records for ${name}`);
    }

    const found = records === pending.records ? sent : allBatches(records);
    return { records, scheduled, sent, found, isStamped: config.messageTimestampType === 'LogAppendTime' };
  }

  /** Validates the records, unless a preparation has done so. Returns `wait` if it has had to start one. */
  #prepare(pending: PendingAppend, sent: BatchView[], rules: LeaderRules): PreparedBatches | 'wait' {
    const { records, listener } = pending;
    if (pending.preparation !== undefined) return pending.preparation.outcome(sent, rules);
    if (sent.every((batch) => checkInPlace(batch, rules))) return { records };

    // Only validation reveals the scheduled records of an uncompressed batch.
    pending.preparation = this.#prepareLate(records, rules.origin, listener);
    if (pending.preparation?.done !== undefined) return 'wait';
    return pending.preparation?.outcome(sent, rules) ?? prepare(records, sent, rules);
  }

  /** Applies `findOriginal`. For a duplicate, returns the original append's result. */
  #findDuplicate(sent: readonly BatchView[], leader: LeaderAppend): AppendInfo | 'recall' | undefined {
    const original = findOriginal(this.#log.producers, sent, leader, this.#log.nextOffset);
    if (original === undefined || original === 'recall') return original;
    const { lastOffset, offsetDelta, timestamp } = original;
    return {
      baseOffset: lastOffset - offsetDelta,
      lastOffset,
      logAppendTimeMs: timestamp,
      logStartOffset: this.#log.logStartOffset,
      isDuplicate: true,
    };
  }

  /** Writes the offsets, the leader epoch and any append time into the batches, and stages them. */
  #assignOffsets({ found, isStamped }: ValidatedAppend, leader: LeaderAppend, nowMs: number): AppendInfo {
    const { leaderEpoch } = leader;
    assert(leaderEpoch >= this.#leaderEpoch, 'offsets are assigned in a leader epoch that has ended');
    const baseOffset = this.#log.nextOffset;
    this.#log.epochs.assign(leaderEpoch, baseOffset);

    let nextOffset = baseOffset;
    for (const batch of found) {
      batch.setBaseOffset(nextOffset);
      batch.setPartitionLeaderEpoch(leaderEpoch);
      if (isStamped) batch.setMaxTimestamp('LogAppendTime', nowMs);
      ({ nextOffset } = batch);
      this.#stageBatch(batch, nowMs, false, leader.transactionVersion);
    }
    this.#log.stageUntil(nextOffset);

    return {
      baseOffset,
      lastOffset: nextOffset - 1,
      logAppendTimeMs: isStamped ? nowMs : -1,
      logStartOffset: this.#log.logStartOffset,
      isDuplicate: false,
    };
  }

  #stageFollower(pending: PendingAppend, source: FollowerAppend, nowMs: number): StagedAppend | Roll {
    const { leaderEpoch, leaderHighWatermark } = source;
    const valid = untilEpoch(validateForFollower(pending.records, this.#log.name), leaderEpoch);
    const found = Number.isFinite(leaderEpoch) ? untilDescent(valid) : valid;
    const first = found[0];
    const last = found.at(-1);
    if (first === undefined || last === undefined) {
      const lastOffset = this.#log.nextOffset - 1;
      const info = { baseOffset: lastOffset, lastOffset, logAppendTimeMs: -1, isDuplicate: false };
      return { pending, info: { ...info, logStartOffset: this.#log.logStartOffset }, bytes: null };
    }

    // If this log is empty, its start offset may fall in the middle of one of the leader's batches. In that case,
    // accept the whole batch.
    const isEmpty = this.#log.nextOffset === this.#log.logStartOffset && this.#log.active.stagedBytes === 0;
    if (first.baseOffset < this.#log.nextOffset && !(isEmpty && first.lastOffset >= this.#log.nextOffset)) {
      throw new KafkaError(
        'OFFSET_OUT_OF_RANGE',
        `cannot append offset ${first.baseOffset} to follower ${this.#log.name}: its next offset is ${this.#log.nextOffset}`,
      );
    }

    const end = last.start + last.sizeInBytes;
    const roll = this.#neededRoll(found, end, undefined, false, nowMs);
    if (roll !== undefined) return roll;

    const { epochs } = this.#log;
    for (const batch of found) {
      this.#stageBatch(batch, nowMs, batch.lastOffset < leaderHighWatermark);
      const { partitionLeaderEpoch, baseOffset } = batch;
      if (partitionLeaderEpoch > (epochs.latest?.epoch ?? -1)) epochs.assign(partitionLeaderEpoch, baseOffset);
    }
    this.#log.stageUntil(last.nextOffset);

    return {
      pending,
      info: {
        baseOffset: first.baseOffset,
        lastOffset: last.lastOffset,
        logAppendTimeMs: -1,
        logStartOffset: this.#log.logStartOffset,
        isDuplicate: false,
      },
      bytes: pending.records.subarray(0, end),
    };
  }

  #stageMirror(pending: PendingAppend, { leaderEpoch, operation }: MirrorAppend, nowMs: number): StagedAppend | Roll {
    const { nextOffset: baseOffset, logStartOffset } = this.#log;
    const found = mirrorBatches(this.#log, operation, pending.records, nowMs);
    const last = found.at(-1);
    const lastOffset = last?.lastOffset ?? baseOffset - 1;
    const info = { baseOffset, lastOffset, logAppendTimeMs: -1, logStartOffset, isDuplicate: false };
    if (last === undefined) return { pending, info, bytes: null };
    const roll = this.#neededRoll(found, last.buffer.length, undefined, false, nowMs);
    if (roll !== undefined) return roll;
    this.#log.epochs.assign(leaderEpoch, baseOffset);
    for (const batch of found) {
      if (operation === 'append') adoptBatch(batch, leaderEpoch);
      else batch.setPartitionLeaderEpoch(leaderEpoch);
      this.#stageBatch(batch, nowMs, true);
    }
    this.#log.stageUntil(last.nextOffset);
    return { pending, info, bytes: last.buffer };
  }

  #stageBatch(batch: BatchView, nowMs: number, isReplayed: boolean, transactionVersion?: number): void {
    const { sizeInBytes, lastOffset, maxTimestamp } = batch;
    this.#log.active.stage(sizeInBytes, lastOffset, maxTimestamp, this.#log.config.indexIntervalBytes);
    const aborted = this.#log.producers.apply(batch, transactionVersion, nowMs, isReplayed);
    if (aborted !== undefined) this.#log.active.stageAborted(aborted);
  }

  /** Returns `undefined` if these batches belong in the active segment. */
  #neededRoll(
    found: readonly BatchView[],
    bytes: number,
    assignedBase: number | undefined,
    isStamped: boolean,
    nowMs: number,
  ): Roll | undefined {
    let lastOffset: number;
    if (assignedBase === undefined) {
      ({ lastOffset } = found.at(-1)!);
    } else {
      lastOffset = assignedBase - 1;
      for (const batch of found) lastOffset += batch.lastOffsetDelta + 1;
    }
    let maxTimestamp = isStamped ? nowMs : -1;
    if (!isStamped) {
      for (const batch of found) maxTimestamp = Math.max(maxTimestamp, batch.maxTimestamp);
    }
    const { active, config, minSegmentBytes } = this.#log;
    if (!active.shouldRoll(bytes, lastOffset, maxTimestamp, nowMs, config, minSegmentBytes)) return undefined;

    // If compaction has left a gap in the offsets, a follower places the gap at the start of the new segment. If the
    // gap were at the end of the old segment, recovery and the background integrity check would mistake it for lost
    // data, because this replica may never have run compaction itself (ADR 0087).
    const { nextOffset } = this.#log;
    const isTooFar = lastOffset - nextOffset > MAX_RELATIVE_OFFSET;
    const rollOffset = assignedBase ?? (isTooFar ? Math.max(found[0]!.baseOffset, nextOffset) : nextOffset);
    return rollOffset > active.baseOffset ? { rollOffset } : undefined;
  }

  #write(staged: StagedAppend[], stagedBytes: number): Promise<void> | undefined {
    if (staged.length === 0) return undefined;
    const segment = this.#log.active;
    if (stagedBytes === 0) {
      this.#acknowledge(staged);
      return undefined;
    }

    const buffers: Buffer[] = [];
    for (const { bytes } of staged) if (bytes !== null) buffers.push(bytes);

    const position = segment.sizeInBytes;
    let writing: Promise<void> | undefined;
    try {
      const isWritten =
        this.#writes.mayBlock(stagedBytes) && this.#writes.timed(() => segment.writeSync(buffers, position));
      if (!isWritten) writing = this.#writes.inParallel(() => segment.write(buffers, position));
    } catch (error) {
      this.#rejectStaged(staged, error);
      return undefined;
    }

    const flushing = this.#log.flusher.persistStaged(buffers, writing);
    // A follower's log end offset is its next fetch offset, which tells the leader that the records are durable.
    if (flushing !== undefined && staged.every(({ pending }) => pending.source.origin !== 'replication')) {
      return this.#publishDuringFlush(staged, stagedBytes, writing, flushing);
    }

    const pending = flushing ?? writing;
    if (pending === undefined) {
      this.#complete(staged, stagedBytes, segment);
      return undefined;
    }
    return pending.then(
      () => this.#complete(staged, stagedBytes, segment),
      (error) => this.#rejectStaged(staged, error),
    );
  }

  #complete(staged: readonly StagedAppend[], bytes: number, segment: Segment): void {
    this.#publish(staged, bytes, segment);
    this.#acknowledge(staged);
  }

  /**
   * Lets followers fetch the batches as soon as they are written, and acknowledges them after the flush. If the flush
   * fails, the next leader may have the batches although they are refused.
   */
  #publishDuringFlush(
    staged: readonly StagedAppend[],
    bytes: number,
    writing: Promise<void> | undefined,
    flushing: Promise<void>,
  ): Promise<void> {
    const { active: segment } = this.#log;
    const publish = (): void => this.#publish(staged, bytes, segment);
    // A failed write is reported by `flushing`, once the journal no longer uses the buffers.
    const publishing = writing === undefined ? publish() : writing.then(publish, () => {});
    return Promise.all([publishing, flushing]).then(
      () => {
        this.#notify(0, 0);
        this.#acknowledge(staged);
      },
      (error) => this.#rejectStaged(staged, error),
    );
  }

  /** Includes the staged batches in the log end offset, which lets followers fetch them. */
  #publish(staged: readonly StagedAppend[], bytes: number, segment: Segment): void {
    assert(segment === this.#log.active, 'the active segment was replaced during a write');
    segment.publish();
    for (const { bytes: appended, info, pending } of staged) {
      if (appended === null) continue;
      if (info.lastOffset - info.baseOffset > MAX_CACHED_OFFSETS) {
        this.#log.tail.clear();
      } else {
        this.#log.tail.append(info.baseOffset, info.lastOffset + 1, appended, pending.source.origin === 'coordinator');
      }
    }
    this.#notify(bytes, this.#log.publishStaged());
  }

  /** Called for a whole write, so that the high watermark advances before the first acknowledgement. */
  #notify(bytes: number, messages: number): void {
    try {
      this.#onAppended(bytes, messages);
    } catch (error) {
      this.#log.onListenerError(error);
    }
  }

  #acknowledge(staged: readonly StagedAppend[]): void {
    // A duplicate has no write of its own, so it relies on the original's having completed.
    assert(this.#log.flusher.durableOffset === this.#log.nextOffset, 'an append is acknowledged before it is durable');
    for (const { pending, info } of staged) {
      pending.preparation?.appended();
      try {
        pending.listener.appended(info);
      } catch (error) {
        this.#log.onListenerError(error);
      }
    }
  }

  #rejectStaged(staged: readonly StagedAppend[], error: unknown): void {
    const failure = this.#log.fail(error, 'append to');
    for (const { pending } of staged) this.refuse(pending, failure);
  }

  refuse({ listener, preparation }: PendingAppend, failure: unknown): void {
    preparation?.abort(failure);
    try {
      listener.refused(failure);
    } catch (error) {
      this.#log.onListenerError(error);
    }
  }

  /**
   * Resumes the appends once `step` has completed. If `step` fails, the appends fail too. If the cause is a disk error,
   * the log is also marked as failed.
   */
  async #after(step: Promise<void>, appends: PendingAppend[]): Promise<void> {
    try {
      await step;
    } catch (error) {
      const failure = this.#log.fail(error, 'access a segment of');
      for (const append of appends) this.refuse(append, failure);
      return;
    }
    await this.appendAll(appends);
  }
}

/**
 * Drops the first batch with an epoch later than `leaderEpoch`, and all batches after it. Leadership may have changed
 * during the fetch, and this replica has not yet reconciled its log with the new leader's (KAFKA-18723).
 */
function untilEpoch(found: readonly BatchView[], leaderEpoch: number): readonly BatchView[] {
  const later = found.findIndex(({ partitionLeaderEpoch }) => partitionLeaderEpoch > leaderEpoch);
  return later < 0 ? found : found.slice(0, later);
}

/**
 * If a batch has a lower leader epoch than its predecessor, one of the two is corrupt. A leader checks only the first
 * epoch of a large fetch, so this drops batches until each of the two has been the first (ADR 0087).
 */
function untilDescent(found: readonly BatchView[]): readonly BatchView[] {
  const lower = found.findIndex(
    ({ partitionLeaderEpoch: epoch }, at) =>
      at > 0 && epoch !== NO_PARTITION_LEADER_EPOCH && epoch < found[at - 1]!.partitionLeaderEpoch,
  );
  return lower < 0 ? found : found.slice(0, Math.max(lower - 1, 1));
}
