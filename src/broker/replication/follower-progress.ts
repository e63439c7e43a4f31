/** A follower's fetch, as seen by the leader. */
export interface FollowerFetch {
  readonly fetchOffset: number;
  readonly logStartOffset: number;
  /** The follower's broker epoch; −1 if it did not send one. */
  readonly brokerEpoch: number;
  /** Whether the follower identified itself as Samsa. */
  readonly isSamsa?: boolean | undefined;
  readonly leaderEndOffset: number;
}

const UNKNOWN_OFFSET = -1;

/** The timestamp for an event that has never happened. All times in this file come from the monotonic clock. */
const NEVER = Number.NEGATIVE_INFINITY;

/** The leader's view of one follower's replication progress. Corresponds to Kafka's `Replica`. */
export class FollowerProgress {
  readonly brokerId: number;
  logStartOffset = UNKNOWN_OFFSET;
  logEndOffset = UNKNOWN_OFFSET;
  /** The broker epoch from the follower's latest fetch, or undefined if it has not fetched yet. */
  brokerEpoch: number | undefined;
  /** Whether the follower is known to be Samsa; false until its first fetch. */
  isSamsa = false;
  #lastFetchMs = NEVER;
  /** The leader's log end offset at the last fetch. */
  #lastLeaderEndOffset = 0;
  #lastCaughtUpMs = NEVER;

  constructor(brokerId: number) {
    this.brokerId = brokerId;
  }

  /** The first offset that the follower has: infinite if its log is empty, and −1 until it has fetched. */
  get firstOffset(): number {
    const isEmpty = this.logEndOffset !== UNKNOWN_OFFSET && this.logEndOffset <= this.logStartOffset;
    return isEmpty ? Number.POSITIVE_INFINITY : this.logStartOffset;
  }

  get lastCaughtUpMs(): number {
    return this.#lastCaughtUpMs;
  }

  /**
   * Records a fetch from the follower. The follower counts as caught up once it reaches the log end offset that the
   * leader had at the time of the previous fetch. Under continuous writes, it might never reach the leader's current
   * log end offset.
   */
  fetched(
    { fetchOffset, logStartOffset, brokerEpoch, isSamsa = false, leaderEndOffset }: FollowerFetch,
    nowMs: number,
  ): void {
    if (fetchOffset >= leaderEndOffset) this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, nowMs);
    else if (fetchOffset >= this.#lastLeaderEndOffset) {
      this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, this.#lastFetchMs);
    }
    this.logStartOffset = logStartOffset;
    this.logEndOffset = fetchOffset;
    this.brokerEpoch = brokerEpoch;
    this.isSamsa = isSamsa;
    this.#lastLeaderEndOffset = Math.max(this.#lastLeaderEndOffset, leaderEndOffset);
    this.#lastFetchMs = nowMs;
  }

  /**
   * A faster alternative to `fetched`, for a follower that is caught up and whose partition has not changed since its
   * last fetch.
   */
  stillCaughtUp(nowMs: number): void {
    this.#lastFetchMs = nowMs;
    this.#lastCaughtUpMs = nowMs;
  }

  /**
   * Resets the follower's progress for a new leader epoch. Only ISR members count as caught up, so that other replicas
   * do not hold back the high watermark.
   */
  beginEpoch(isInSync: boolean, nowMs: number, epochStartOffset: number): void {
    this.#lastLeaderEndOffset = epochStartOffset;
    this.#lastFetchMs = isInSync ? nowMs : NEVER;
    this.#lastCaughtUpMs = this.#lastFetchMs;
  }

  isCaughtUp(leaderEndOffset: number, nowMs: number, maxLagMs: number): boolean {
    return this.logEndOffset === leaderEndOffset || nowMs - this.#lastCaughtUpMs <= maxLagMs;
  }
}
