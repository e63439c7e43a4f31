import { KafkaError } from '../../../protocol/errors.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { encodeProducerSnapshot, isValidProducerSnapshot } from './appends/producer-snapshot.ts';
import { ProducerState } from './appends/producer-state.ts';
import { segmentFileName } from './directories/file-names.ts';
import type { LeaderEpochs } from './leader-epochs.ts';
import { expiryNow, type LogOptions } from './log-options.ts';
import type { LogShortener } from './log-shortener.ts';
import type { LogState } from './log-state.ts';
import { missingIn } from './missing-head.ts';
import type { LocalStart, RemotePart } from './remote-part.ts';
import { type DueRecords, segmentsToDelete } from './segments/retention.ts';
import type { Segment } from './segments/segment.ts';
import { type AbortedCollector, collectAborted } from './segments/transaction-index.ts';
import type { Exclusive } from './work-queue.ts';

/** Runs an operation exclusively in the log's queue. */
type Alone = <T>(what: string, run: Exclusive<T>) => Promise<T>;

/** A segment that no longer accepts appends. */
export interface SealedSegment {
  readonly segment: Segment;
  /** The base offset of the next segment. */
  readonly nextOffset: number;
}

/**
 * Implements the tiered storage operations of a log, whose oldest records may exist only in remote storage (ADR 0058).
 */
export class TieredLog {
  /** The part of the log in remote storage. Undefined if the topic is not tiered or the broker has no remote storage. */
  remote: RemotePart | undefined;
  readonly #state: LogState;
  readonly #shortener: LogShortener;
  readonly #options: LogOptions;
  readonly #alone: Alone;
  /** Serializes operations that use or delete the first local segment. */
  readonly #mutex = new Mutex();

  constructor(state: LogState, shortener: LogShortener, options: LogOptions, alone: Alone) {
    this.#state = state;
    this.#shortener = shortener;
    this.#options = options;
    this.#alone = alone;
  }

  /**
   * Returns the part of the log that is in remote storage. Throws REPLICA_NOT_AVAILABLE if this broker cannot access
   * it.
   */
  requireRemote(): RemotePart {
    const missing = this.#state.head.range;
    if (missing !== undefined) throw missingIn(this.#state.name, missing.to);
    if (this.remote !== undefined) return this.remote;
    const why = 'this broker cannot read them: it is still starting, or samsa.remote.storage is not set';
    throw new KafkaError(
      'REPLICA_NOT_AVAILABLE',
      `old records of ${this.#state.name} are in remote storage, and ${why}`,
    );
  }

  get epochs(): Pick<LeaderEpochs, 'entries' | 'version'> {
    return this.#state.epochs;
  }

  /**
   * Segments below this offset may be copied to remote storage: they are sealed, their records are committed, and they
   * contain no open transactions.
   */
  get copyableEnd(): number {
    const { segments, lastStableOffset, localStartOffset } = this.#state;
    return segments.floor(lastStableOffset)?.[0] ?? localStartOffset;
  }

  /**
   * The offset up to which local records are also in remote storage. Empty segments left by compaction are never
   * copied.
   */
  copiedUntil(): number {
    const { logStartOffset, localStartOffset } = this.#state;
    const remote = this.remote;
    if (remote === undefined) return logStartOffset;
    let until = remote.copiedUntil(localStartOffset);
    for (const { segment, nextOffset } of this.sealedFrom(until)) {
      if (segment.sizeInBytes === 0 || nextOffset <= until) continue;
      const end = remote.copiedUntil(Math.max(until, segment.baseOffset));
      if (end < nextOffset) break;
      until = end;
    }
    return until;
  }

  /** The sealed segments, starting with the one that contains `offset`. */
  sealedFrom(offset: number): SealedSegment[] {
    const { segments } = this.#state;
    const all = [...segments.values(segments.floor(offset)?.[0])];
    return all.slice(0, -1).map((segment, at) => ({ segment, nextOffset: all[at + 1]!.baseOffset }));
  }

  /** The total size of the local segments that start at or above `offset`. */
  bytesFrom(offset: number): number {
    let bytes = 0;
    for (const { sizeInBytes } of this.#state.segments.values(offset)) bytes += sizeInBytes;
    return bytes;
  }

  /** Collects the aborted transactions that overlap `[from, to)` and whose markers are in local segments. */
  collectAborted(from: number, to: number, into: AbortedCollector): Promise<void> {
    return collectAborted(this.#state.segments.values(), from, to, into);
  }

  /**
   * Makes everything below a segment's base offset durable, and returns the producer snapshot at that offset. Without
   * the flush, a power failure could lose the leader epochs that the log needs to identify its remote segments.
   * @throws if the log was truncated or closed in the meantime
   */
  async settleAt(offset: number): Promise<Buffer> {
    const state = this.#state;
    const { storage, truncations } = state;
    const check = (): void => {
      if (state.life !== 'open') throw state.refusal();
      if (state.truncations !== truncations) throw new Error(`${state.name} was truncated`);
    };
    await state.backgroundDone();
    check();
    await state.flusher.flushTo(offset);
    check();
    const path = (): string => `${storage.directory}/${segmentFileName(offset, '.snapshot')}`;
    const written = state.snapshots.has(offset) ? await storage.fs.readFile(path()).catch(() => null) : null;
    if (written !== null && isValidProducerSnapshot(written)) return written;
    check();
    // Rebuild the missing snapshot, since crash recovery does not write snapshots at segment boundaries.
    const snapshot = await this.#rebuildSnapshot(offset);
    check();
    state.snapshots.add(offset);
    await storage.fs.writeFile(path(), snapshot, { sync: true });
    await storage.fs.syncDirectory(storage.directory);
    return snapshot;
  }

  async #rebuildSnapshot(offset: number): Promise<Buffer> {
    const producers = new ProducerState(this.#options.topicPartition);
    await this.#shortener.producersAt(offset, producers);
    return encodeProducerSnapshot(producers.entries());
  }

  /** Returns the state that a copy of this log needs in order to start at the same first local segment. */
  localStart(): Promise<LocalStart> {
    return this.#mutex.run(async () => {
      const offset = this.#state.segments.first()![0];
      const producerSnapshot = await this.settleAt(offset);
      const { logStartOffset, epochs } = this.#state;
      return { offset, logStartOffset, epochs: [...epochs.entries], producerSnapshot };
    });
  }

  /** Seals the active segment if it has records below `offset`, so that they can be copied to remote storage. */
  async sealBelow(offset: number): Promise<void> {
    const state = this.#state;
    const isActive = (): boolean => state.active.baseOffset < Math.min(offset, state.logEndOffset);
    if (!isActive()) return;
    await this.#alone('roll', async () => {
      if (isActive()) await state.roll(state.logEndOffset);
    });
  }

  /** Forgets the holes below the local log start offset whose records are all in remote storage. */
  async closeCopiedHoles(): Promise<void> {
    const state = this.#state;
    const copied = () =>
      state.holes.from(state.logStartOffset).filter(({ from, to }) => {
        const until = this.remote?.copiedUntil(Math.max(from, state.logStartOffset)) ?? -1;
        return from < to && to <= Math.min(until, state.localStartOffset);
      });
    if (copied().length > 0) await this.#alone('repair', () => state.holes.remove(copied()));
  }

  /** Removes all local records. The log resumes after the records in remote storage. */
  startAt(start: LocalStart): Promise<void> {
    return this.#alone('truncate', () => this.#shortener.startAfterTier(start));
  }

  /**
   * Removes segments that exceed the retention limits or are below the log start offset, and returns the number
   * removed. While remote copying is enabled, the local retention limits apply, and only to segments already in remote
   * storage.
   * @param mayRoll whether to roll an active segment that exceeds the local limits, so that it can be copied
   */
  deleteOldSegments(mayRoll: boolean): Promise<number> {
    if (this.#state.config.tiering?.isCopying === true) return this.#mutex.run(() => this.#deleteCopied(mayRoll));
    return this.#isGuarded ? this.#deleteAllowed() : this.#deleteBelow();
  }

  get #isGuarded(): boolean {
    return this.#options.retentionGuard?.covers(this.#options.topicPartition.topic) === true;
  }

  /** See `RetentionGuard.allowedEnd`. */
  async allowedEnd(due: DueRecords): Promise<number> {
    const { retentionGuard, topicPartition } = this.#options;
    return this.#isGuarded ? retentionGuard!.allowedEnd(topicPartition, due) : due.dueEnd;
  }

  /** The guard may have to ask other brokers, so it runs outside the log's queue. */
  async #deleteAllowed(): Promise<number> {
    const due = await this.#alone('delete old segments of', () => this.#shortener.dueRecords());
    return due === undefined ? 0 : this.#deleteBelow(await this.allowedEnd(due));
  }

  #deleteBelow(allowedEnd?: number): Promise<number> {
    return this.#alone('delete old segments of', (resume) => this.#shortener.deleteOldSegments(resume, allowedEnd));
  }

  /**
   * Deletes local segments that have been copied to remote storage. Only rolling the active segment and the deletion
   * itself run in the log's queue, so that producers do not have to wait while a whole segment is flushed.
   */
  async #deleteCopied(mayRoll: boolean): Promise<number> {
    const state = this.#state;
    const { config, truncations, logStartOffset, logEndOffset, highWatermark } = state;
    if (state.life !== 'open' || config.tiering === null) return 0;
    const isUnchanged = (): boolean => state.truncations === truncations && state.config === config;
    const { localRetentionMs: retentionMs, localRetentionBytes: retentionBytes } = config.tiering;
    const nowMs = expiryNow(this.#options);
    const limits = { retentionMs, retentionBytes, nowMs, logStartOffset, logEndOffset, highWatermark, isTiered: true };
    const due = await segmentsToDelete([...state.segments.values()], limits);
    if (mayRoll && due.at(-1) === state.active) {
      await this.#alone('roll', async () => {
        if (isUnchanged() && due.at(-1) === state.active) await state.roll(state.logEndOffset);
      });
    }
    const copiedUntil = this.remote?.isAway === true ? logStartOffset : this.copiedUntil();
    const endOf = ({ baseOffset }: Segment): number =>
      state.segments.higher(baseOffset)?.[0] ?? Number.POSITIVE_INFINITY;
    const deletable = due.filter((segment) => endOf(segment) <= copiedUntil);
    if (deletable.length === 0 || !isUnchanged()) return 0;
    // A crash can leave any of these segments as the first, which then needs its producer snapshot.
    for (const offset of deletable.map(endOf)) await this.settleAt(offset);
    return this.#alone('delete old segments of', async (resumeAppends) => {
      resumeAppends();
      return isUnchanged() ? this.#shortener.removeOldest(deletable, limits) : 0;
    });
  }
}
