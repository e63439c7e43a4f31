import { DiskFullError } from '../log/directories/disk-space.ts';
import { appendCopied } from '../log/directories/log-copy.ts';
import type { Log } from '../log/log.ts';
import type { LocalStart, TieredLeader } from '../log/remote-part.ts';
import type { UncleanElection } from '../metadata/unclean-elections.ts';

export interface DivergingEpoch {
  readonly epoch: number;
  readonly endOffset: number;
  /** See `Partition.isDurableUpTo`. Only Samsa's leaders report it. */
  readonly isLeaderDurable?: boolean;
  /** See `Partition.previousLeaderEpoch`. Only Samsa's leaders report it. */
  readonly previousLeaderEpoch?: number;
}

/** The leader's response for the partition. */
export interface FetchedFromLeader {
  /** The fetch offset that was requested. */
  readonly fetchOffset: number;
  /** Record batches, the last of which may be partial. The log takes ownership of the buffer. */
  readonly records: Buffer;
  readonly highWatermark: number;
  readonly logStartOffset: number;
  /** The point where this log diverges from the leader's. */
  readonly divergingEpoch?: DivergingEpoch | undefined;
}

interface Replica {
  readonly log: Log;
  /** Whether the replica is eligible for a clean election: it is in the ISR or the ELR. */
  readonly mayBeElected: boolean;
  /** Whether the leader is the only member of the ISR. */
  readonly isLeaderAlone?: boolean;
  readonly leaderId: number;
  /** The last unclean election, if this broker knows of one. */
  readonly uncleanElection?: UncleanElection | undefined;
}

/**
 * A partition's follower role during one leader epoch: it replicates the leader's log. The fetcher sends `nextFetch` to
 * the leader and passes the response to `take`. Corresponds to Kafka's `ReplicaFetcherThread` for one partition.
 */
export class Follower {
  readonly leaderEpoch: number;
  readonly #replica: Replica;
  readonly #onCommitted: (before: number) => void;
  #isOver = false;
  /** Whether the leader may have seen a fetch in this epoch. It may then add the replica to the ISR at any time. */
  #hasFetched: boolean;
  /** The number of committed records that this follower has not yet replicated from the leader. */
  lag = 0;

  /**
   * @param onCommitted called with the previous high watermark when the high watermark or log start offset changes
   * @param hasFetched whether this replaces a follower of the same leader epoch
   */
  constructor(replica: Replica, leaderEpoch: number, onCommitted: (before: number) => void, hasFetched = false) {
    this.#hasFetched = hasFetched;
    this.#replica = replica;
    this.leaderEpoch = leaderEpoch;
    this.#onCommitted = onCommitted;
  }

  /** Whether the leader epoch has ended. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Whether to refetch the whole log, if the leader has the oldest records that it lacks. Otherwise the replica stays in
   * sync without them (ADR 0161).
   */
  get mayRefetchHead(): boolean {
    const { log, mayBeElected, isLeaderAlone } = this.#replica;
    if (log.missingHead === undefined || this.#hasFetched || mayBeElected) return false;
    return (
      !this.#precedesUncleanElection(log.logStartOffset) && log.hasSpaceToRefetch(isLeaderAlone ? log.sizeInBytes : 0)
    );
  }

  /**
   * Prepares the log for fetching. Call this before the first fetch, and again before another fetcher takes over. It
   * waits for pending writes, so that their batches are not fetched twice.
   * If the log has no leader epochs, the leader cannot detect divergence, so the log is truncated to the high
   * watermark. A corrupt log is truncated at the first corrupt batch and fetched again. That repair is postponed while
   * the replica could be elected leader, because the log of such a replica must not shrink.
   * @param leader where the leader's log starts; needed only if `mayRefetchHead`
   */
  async begin(leader?: Pick<TieredLeader, 'logStartOffset' | 'firstOffset'>): Promise<void> {
    const { log, mayBeElected } = this.#replica;
    await log.settled();
    const isRefetched = leader !== undefined && leader.firstOffset === leader.logStartOffset && this.mayRefetchHead;
    if (isRefetched && leader.firstOffset < log.localStartOffset) {
      // No copy is needed if another in-sync replica has the records too.
      const discard = {
        reason: 'its oldest segments are missing and will be refetched',
        isLoss: false,
        mustSave: true,
      };
      await log.truncateTo(log.logStartOffset, this.#replica.isLeaderAlone ? discard : undefined);
    }
    const { holeFrom } = log;
    if (holeFrom !== undefined && !mayBeElected) {
      // Truncating can lose records only if there has been an unclean election, because a cleanly elected leader has
      // all committed records.
      const isLoss = this.#precedesUncleanElection(holeFrom);
      const mustSave = isLoss || this.#replica.isLeaderAlone === true;
      const reason = 'it is damaged at that offset and will be refetched';
      await log.truncateTo(holeFrom, { reason, isLoss, mustSave });
    }
    if (log.latestEpoch() === undefined && log.logEndOffset > log.highWatermark) {
      await this.#truncate(log.highWatermark, 'it has no leader epochs to compare with the leader');
    }
    this.#hasFetched = true;
  }

  get nextFetch(): {
    readonly fetchOffset: number;
    readonly lastFetchedEpoch: number;
    readonly currentLeaderEpoch: number;
    readonly logStartOffset: number;
  } {
    const { log } = this.#replica;
    return {
      fetchOffset: log.logEndOffset,
      lastFetchedEpoch: log.latestEpoch() ?? -1,
      currentLeaderEpoch: this.leaderEpoch,
      // The leader learns from this whether any replica has the records that it lacks itself.
      logStartOffset: log.missingHead?.to ?? log.logStartOffset,
    };
  }

  /**
   * Appends the fetched batches unchanged, or truncates at the point of divergence. Ignores the records if the log end
   * offset has changed since the fetch was sent.
   */
  async take({
    fetchOffset,
    records,
    highWatermark,
    logStartOffset,
    divergingEpoch,
  }: FetchedFromLeader): Promise<void> {
    const { log } = this.#replica;
    if (this.#isOver || fetchOffset > log.logEndOffset) return;
    const isOutdated = fetchOffset < log.logEndOffset;
    if (divergingEpoch !== undefined) {
      if (isOutdated) return;
      // Truncate to the lower of the two logs' end offsets for the diverging epoch. If the epoch is unknown locally,
      // the end of the previous epoch is used, and the next fetch may require further truncation (KIP-279).
      const { epoch, endOffset } = divergingEpoch;
      const offset = Math.min(endOffset, log.endOffsetForEpoch(epoch)?.endOffset ?? endOffset);
      await this.#truncate(offset, `it diverges from the leader of epoch ${this.leaderEpoch}`, divergingEpoch);
      return;
    }
    try {
      if (records.length > 0 && !isOutdated) await appendCopied(log, records, this.leaderEpoch, highWatermark);
    } catch (error) {
      // A full disk rejects the records, but retention needs these offsets to free space.
      if (error instanceof DiskFullError) await this.#followOffsets(highWatermark, logStartOffset);
      throw error;
    }
    await this.#followOffsets(highWatermark, logStartOffset);
  }

  async #followOffsets(highWatermark: number, logStartOffset: number): Promise<void> {
    const { log } = this.#replica;
    if (this.#isOver) return;
    // Apply the high watermark even if the response's records were out of date, because the leader sends each high
    // watermark value only once per fetch session.
    this.lag = Math.max(0, highWatermark - log.logEndOffset);
    const { highWatermark: before, logStartOffset: startedAt } = log;
    log.updateHighWatermark(highWatermark);
    log.incrementLogStartOffset(Math.min(logStartOffset, log.highWatermark));
    if (log.highWatermark !== before || log.logStartOffset !== startedAt) this.#onCommitted(before);
    // The next fetch reports the new start offset, which may complete a DeleteRecords request. A full disk must not stop
    // the follower here, and any other failure has taken the log offline.
    if (log.logStartOffset !== startedAt) await log.saveManifest().catch(() => {});
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE. Truncates records that the leader does not have, or the whole log if it ends before
   * the leader's log start offset. The leader also returns this error for a last fetched epoch above its own.
   */
  async outOfRange(leader: { readonly logStartOffset: number; readonly logEndOffset: number }): Promise<void> {
    const { log, mayBeElected } = this.#replica;
    if (this.#isOver) return;
    const plausibleEnd = log.plausibleEndOffset(this.leaderEpoch);
    if (plausibleEnd < log.logEndOffset && !mayBeElected) {
      const isLoss = leader.logEndOffset < log.highWatermark || this.#replica.uncleanElection !== undefined;
      await log.truncateTo(plausibleEnd, { reason: 'its leader epoch at that offset is corrupt', isLoss });
    } else if (leader.logEndOffset < log.logEndOffset) {
      await this.#truncate(leader.logEndOffset, `the leader of epoch ${this.leaderEpoch} has a shorter log`);
    } else if (leader.logStartOffset > log.logEndOffset) await log.truncateFullyAndStartAt(leader.logStartOffset);
  }

  /**
   * Truncates the log, and reports the records as lost if they may have been committed. Those below the high watermark
   * were. So may others that precede an unclean election, because a follower learns the high watermark one fetch late,
   * and restores it from a periodic checkpoint.
   *
   * Example: this log has offsets 0 to 9, all of epoch 4, and the high watermark 6. The leader is in epoch 8.
   *
   * - Truncating at 5 is a loss, because offset 5 was committed.
   * - Truncating at 7 is none if all elections were clean, because a clean leader has every committed record.
   * - If epoch 8 began uncleanly, offsets 7 to 9 may have been committed, so that is a loss, with two exceptions.
   *   The leader was also the last one, and is durable: it never finished flushing them, so it never committed them.
   *   Or the last clean epoch was 6, and the leader has records of it: the clean leader of epoch 6 lacked them too.
   *
   * A gap before `offset` is fetched again, because it may be the place of a batch whose base offset is corrupt. A
   * replica that may be elected keeps the committed part, or it could assign those offsets a second time.
   */
  #truncate(offset: number, reason: string, diverging?: DivergingEpoch): Promise<void> {
    const { log, mayBeElected } = this.#replica;
    const first = Math.max(offset, log.logStartOffset);
    const isUncommitted = diverging !== undefined && this.#showsUncommitted(diverging);
    const isLoss = first < log.highWatermark || (this.#precedesUncleanElection(first) && !isUncommitted);
    return log.truncateTo(offset, { reason, isLoss }, mayBeElected ? log.highWatermark : 0);
  }

  /** Whether the leader has every committed record that this log has, despite the unclean election. */
  #showsUncommitted({ isLeaderDurable, previousLeaderEpoch = -1 }: DivergingEpoch): boolean {
    const { log, leaderId, uncleanElection } = this.#replica;
    // What a re-elected durable leader lacks was copied during a flush that never completed.
    if (isLeaderDurable && uncleanElection?.reelected === leaderId) return true;
    // A log that reaches into the last clean epoch has all committed records of the epochs before it.
    return previousLeaderEpoch === uncleanElection?.cleanEpoch && (log.latestEpoch() ?? -1) < previousLeaderEpoch;
  }

  #precedesUncleanElection(offset: number): boolean {
    const { log, uncleanElection } = this.#replica;
    return offset < log.logEndOffset && (log.epochForOffset(offset) ?? -1) < (uncleanElection?.epoch ?? -1);
  }

  /**
   * Handles OFFSET_MOVED_TO_TIERED_STORAGE by emptying the local log and continuing from the first offset after the
   * records in remote storage.
   */
  async skipTiered(start: LocalStart): Promise<void> {
    const { log } = this.#replica;
    if (!this.#isOver && start.offset > log.logEndOffset) await log.tiered.startAt(start);
  }

  /**
   * Ends this follower role when its leader epoch is over. Fetch responses from that epoch are ignored from then on.
   */
  end(): void {
    this.#isOver = true;
  }
}
