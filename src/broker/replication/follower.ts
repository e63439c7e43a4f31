/**
 * The follower's role in a partition during one leader epoch: it copies the leader's log. The fetching code sends
 * `nextFetch` to the leader and passes the answer to `take`. Corresponds to Kafka's `ReplicaFetcherThread` for one
 * partition.
 */
import { startAtFirstBatch } from '../log/directories/log-copy.ts';
import type { Log } from '../log/log.ts';
import type { LocalStart } from '../log/remote-part.ts';

/** The leader's answer for the partition. */
export interface FetchedFromLeader {
  /** The offset in the request. */
  readonly fetchOffset: number;
  /** Batches, of which the last one may be cut. They belong to the log from now on. */
  readonly records: Buffer;
  readonly highWatermark: number;
  readonly logStartOffset: number;
  /** The point where the leader's log differs from this one. */
  readonly divergingEpoch?: { readonly epoch: number; readonly endOffset: number } | undefined;
}

interface Replica {
  readonly log: Log;
  /** Whether the controller may let it lead without loss: it is in the ISR or the ELR. */
  readonly mayBeElected: boolean;
}

export class Follower {
  readonly leaderEpoch: number;
  readonly #replica: Replica;
  readonly #onCommitted: (before: number) => void;
  #isOver = false;
  /** How many committed records the leader has and this log does not. */
  lag = 0;

  /** @param onCommitted called with the earlier high watermark when it or the log start has moved */
  constructor(replica: Replica, leaderEpoch: number, onCommitted: (before: number) => void) {
    this.#replica = replica;
    this.leaderEpoch = leaderEpoch;
    this.#onCommitted = onCommitted;
  }

  /** Whether the leader epoch has ended. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * To be called before the first fetch, and before another fetcher continues. Waits for batches that were fetched
   * before and are still being written, or they would be fetched twice.
   *
   * Without any leader epoch in the log, the leader cannot tell where the logs differ. So everything that may not be
   * committed is fetched again.
   *
   * Records that were lost by damage are copied from the leader, with everything behind them. While this replica may be
   * elected, its log must not become shorter, so then they are copied after a later start.
   */
  async begin(): Promise<void> {
    const { log, mayBeElected } = this.#replica;
    await log.settled();
    if (log.damagedFrom !== undefined && !mayBeElected) await log.truncateTo(log.damagedFrom);
    if (log.latestEpoch() === undefined && log.logEndOffset > log.highWatermark)
      await log.truncateTo(log.highWatermark);
  }

  /** The parameters of the next fetch. */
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
      logStartOffset: log.logStartOffset,
    };
  }

  /**
   * Appends the fetched batches unchanged, or truncates where the logs differ. Leaves out the records of an outdated fetch,
   * because the log was truncated in the meantime or has them already.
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
      // The logs have nothing in common after the end of that epoch in either of them. If the epoch is unknown here,
      // use the end of the previous one. The next fetch may then show that more must be truncated (KIP-279).
      const { epoch, endOffset } = divergingEpoch;
      await log.truncateTo(Math.min(endOffset, log.endOffsetForEpoch(epoch)?.endOffset ?? endOffset));
      return;
    }
    if (records.length > 0 && !isOutdated) {
      await startAtFirstBatch(log, records);
      await log.appendAsFollower(records, this.leaderEpoch);
    }
    if (this.#isOver) return;
    // Also if the fetch is outdated: the leader sends a high watermark only once in a fetch session.
    this.lag = Math.max(0, highWatermark - log.logEndOffset);
    const { highWatermark: before, logStartOffset: startedAt } = log;
    log.updateHighWatermark(highWatermark);
    log.incrementLogStartOffset(Math.min(logStartOffset, log.highWatermark));
    if (log.highWatermark !== before || log.logStartOffset !== startedAt) this.#onCommitted(before);
  }

  /**
   * The leader refused the fetch with OFFSET_OUT_OF_RANGE. Removes records that the leader does not have, or all if the
   * leader's log starts after the end of this one.
   */
  async outOfRange(leader: { readonly logStartOffset: number; readonly logEndOffset: number }): Promise<void> {
    const { log } = this.#replica;
    if (this.#isOver) return;
    if (leader.logEndOffset < log.logEndOffset) await log.truncateTo(leader.logEndOffset);
    else if (leader.logStartOffset > log.logEndOffset) await log.truncateFullyAndStartAt(leader.logStartOffset);
  }

  /** The leader refused the fetch with OFFSET_MOVED_TO_TIERED_STORAGE. This log continues behind the tiered records. */
  async skipTiered(start: LocalStart): Promise<void> {
    const { log } = this.#replica;
    if (!this.#isOver && start.offset > log.logEndOffset) await log.tiered.startAt(start);
  }

  /** Ends the leader epoch. Records that were fetched in it are no longer accepted. */
  end(): void {
    this.#isOver = true;
  }
}
