import type { Timer } from '../../../common/platform/clock.ts';
import type { Follower } from '../follower.ts';
import type { Partition } from '../partition.ts';

type NextFetch = Follower['nextFetch'];

/** A partition that a fetcher copies from its leader, during one leader epoch. */
export class FollowedPartition {
  readonly partition: Partition;
  readonly follower: Follower;
  /** Identifies the partition in answers. */
  readonly key: string;
  /** Errors since the last success. */
  failures = 0;
  /** Set while the partition waits after an error. */
  retry: Timer | undefined;
  /** What the leader was told last, and since which request. */
  #told: NextFetch | undefined;
  #toldSince = 0;
  /** The offset that the leader knew before. */
  #earlierOffset: number | undefined;

  constructor(partition: Partition, follower: Follower) {
    this.partition = partition;
    this.follower = follower;
    this.key = keyOf(partition.topicId, partition.topicPartition.partition);
  }

  /** Whether the leader's session has outdated parameters of the next fetch, or none. */
  get isNews(): boolean {
    if (this.#told === undefined) return true;
    const { fetchOffset, lastFetchedEpoch, logStartOffset } = this.follower.nextFetch;
    return (
      fetchOffset !== this.#told.fetchOffset ||
      lastFetchedEpoch !== this.#told.lastFetchedEpoch ||
      logStartOffset !== this.#told.logStartOffset
    );
  }

  /** The parameters for request number `request`. */
  tell(request: number): NextFetch {
    const next = this.follower.nextFetch;
    this.#earlierOffset = this.#told?.fetchOffset;
    this.#told = next;
    this.#toldSince = request;
    return next;
  }

  /** The leader's session no longer has the partition. */
  forget(): void {
    this.#told = undefined;
  }

  /**
   * The offset from which the leader read for that request; undefined if it was not asked for this partition. Two
   * requests at most are under way.
   */
  offsetIn(request: number): number | undefined {
    return request < this.#toldSince ? this.#earlierOffset : this.#told?.fetchOffset;
  }
}

export function keyOf(topicId: string, partition: number): string {
  return `${partition}/${topicId}`;
}
