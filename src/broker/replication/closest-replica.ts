/** Redirects consumers to a replica in their own rack (KIP-392). Corresponds to Kafka's `RackAwareReplicaSelector`. */
import type { BrokerRegistration } from '../metadata/image/image.ts';
import type { FollowerProgress } from './follower-progress.ts';
import type { Partition } from './partition.ts';

export interface ConsumerLocation {
  /** The consumer's `client.rack` setting. */
  readonly rack: string;
  /**
   * The name of the listener that the consumer connected to. The consumer cannot be redirected to a broker that does
   * not have this listener.
   */
  readonly listenerName: string;
}

/**
 * The preferred read replica for a consumer of a partition that this broker leads. Undefined if the leader is in the
 * consumer's rack, or if no in-sync replica in that rack has the offset.
 */
export function closestReplica(
  { leader, leaderId }: Pick<Partition, 'leader' | 'leaderId'>,
  fetchOffset: number,
  { rack, listenerName }: ConsumerLocation,
  brokers: ReadonlyMap<number, BrokerRegistration>,
): number | undefined {
  if (brokers.get(leaderId)?.rack === rack) return undefined;
  let closest: FollowerProgress | undefined;
  for (const follower of leader.inSyncFollowers()) {
    const broker = brokers.get(follower.brokerId);
    if (broker?.rack !== rack || broker.fenced || !broker.endpoints.some(({ name }) => name === listenerName)) continue;
    if (follower.logEndOffset < fetchOffset || follower.logStartOffset > fetchOffset) continue;
    if (closest === undefined || isAhead(follower, closest)) closest = follower;
  }
  return closest?.brokerId;
}

/** Ranks replicas as Kafka's `ReplicaView.comparator` does. */
function isAhead(one: FollowerProgress, other: FollowerProgress): boolean {
  if (one.logEndOffset !== other.logEndOffset) return one.logEndOffset > other.logEndOffset;
  if (one.lastCaughtUpMs !== other.lastCaughtUpMs) return one.lastCaughtUpMs > other.lastCaughtUpMs;
  return one.brokerId > other.brokerId;
}
