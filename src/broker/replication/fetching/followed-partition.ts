import type { Timer } from '../../../common/platform/clock.ts';
import type { Follower } from '../follower.ts';
import type { Partition } from '../partition.ts';

type NextFetch = Follower['nextFetch'];

/** A partition that a fetcher replicates during one leader epoch. */
export class FollowedPartition {
  readonly partition: Partition;
  readonly follower: Follower;
  /** The key that is used to match this partition to its entry in a fetch response. */
  readonly key: string;
  /**
   * Whether `Follower.begin` has succeeded. The partition must not be fetched before then, or new records could be
   * appended after ones that need to be truncated.
   */
  hasBegun = false;
  /** The number of consecutive errors for this partition. */
  failures = 0;
  /** Set while the partition is backing off after an error. */
  retry: Timer | undefined;
  /** The fetch parameters last sent to the leader, and the request that carried them. */
  #lastSent: NextFetch | undefined;
  #lastSentRequest = 0;
  /** The fetch offset of the previous request. */
  #earlierOffset: number | undefined;

  constructor(partition: Partition, follower: Follower) {
    this.partition = partition;
    this.follower = follower;
    this.key = keyOf(partition.topicId, partition.topicPartition.partition);
  }

  /** Whether the fetch parameters in the leader's session are outdated or missing. */
  get hasChanged(): boolean {
    if (this.#lastSent === undefined) return true;
    const { fetchOffset, lastFetchedEpoch, logStartOffset } = this.follower.nextFetch;
    return (
      fetchOffset !== this.#lastSent.fetchOffset ||
      lastFetchedEpoch !== this.#lastSent.lastFetchedEpoch ||
      logStartOffset !== this.#lastSent.logStartOffset
    );
  }

  /**
   * Returns the parameters for the next fetch, and remembers that they were sent in the request whose sequence number
   * is `request`.
   */
  markSent(request: number): NextFetch {
    const next = this.follower.nextFetch;
    this.#earlierOffset = this.#lastSent?.fetchOffset;
    this.#lastSent = next;
    this.#lastSentRequest = request;
    return next;
  }

  /** Called when the partition is removed from the leader's session. */
  forget(): void {
    this.#lastSent = undefined;
  }

  /**
   * Returns the fetch offset that was in effect for the request with the given number, or undefined if that request did
   * not cover this partition. Remembering two offsets is enough, because at most two requests are in flight.
   */
  offsetIn(request: number): number | undefined {
    return request < this.#lastSentRequest ? this.#earlierOffset : this.#lastSent?.fetchOffset;
  }
}

export function keyOf(topicId: string, partition: number): string {
  return `${partition}/${topicId}`;
}
