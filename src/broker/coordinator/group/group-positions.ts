import type { TopicImage } from '../../metadata/image/image.ts';
import type { LostOffsets } from '../lost-offsets.ts';
import type { Offset } from '../runtime/timeline.ts';
import type { GroupState, SavedGroup } from './group-state.ts';
import { isSameTopic } from './offsets/fetch-offsets.ts';
import { isMirrorTopic } from './offsets/renew-offsets.ts';

/** What a coordinator has stored about a group's progress. `lag/group-progress.ts` draws the conclusions. */
export interface GroupPositions {
  readonly groupId: string;
  readonly isShare: boolean;
  /** Whether consumers have ever joined it, rather than only committing offsets. */
  readonly wasJoined: boolean;
  readonly members: number;
  /** The topics that its members subscribe to. Null if it has no members, or if their subscriptions are unknown. */
  readonly subscription: ReadonlySet<string> | null;
  /** Whether an offset may be beyond the records that have survived a loss (see `LostOffsets`). */
  readonly mayBeLost: boolean;
  /** Each existing topic that the group has offsets in or subscribes to. */
  readonly topics: readonly TopicPositions[];
}

export interface TopicPositions {
  readonly image: TopicImage;
  /** The committed offsets by partition. A share group has none, because the share coordinators keep its offsets. */
  readonly offsets: ReadonlyMap<number, number>;
  /** The time of the latest commit. NaN if there is none, or if a mirror keeps the offsets. */
  readonly committedMs: number;
}

/** Returns undefined if the group does not exist. */
export function groupPositions(
  state: GroupState,
  groupId: string,
  at: Offset,
  lostOffsets: Pick<LostOffsets, 'needsCheck'>,
): GroupPositions | undefined {
  const saved = state.groups.get(groupId, at);
  if (saved === undefined) return undefined;

  const { topicsByName } = state.image();
  const { members, wasJoined, subscribed } = membershipOf(state, groupId, saved, at);
  const topics = new Map<string, TopicPositions>();
  for (const name of subscribed) {
    const image = topicsByName.get(name);
    if (image !== undefined) topics.set(name, { image, offsets: new Map(), committedMs: Number.NaN });
  }

  let mayBeLost = false;
  for (const [name, committed] of state.offsets.ofGroup(groupId, at)) {
    const image = topicsByName.get(name);
    if (image === undefined) continue;
    const offsets = new Map<number, number>();
    let latestMs = 0;
    for (const [partition, { offset, topicId, seenEpoch, commitTimestampMs }] of committed) {
      if (offset < 0 || !isSameTopic(topicId, image.id)) continue;
      offsets.set(partition, offset);
      latestMs = Math.max(latestMs, commitTimestampMs);
      mayBeLost ||= lostOffsets.needsCheck({ groupId, topic: name, partition, offset, seenEpoch });
    }
    const committedMs = isMirrorTopic(state, name) ? Number.NaN : latestMs;
    if (offsets.size > 0) topics.set(name, { image, offsets, committedMs });
  }

  // A classic group learns its first subscriptions only at the end of the rebalance.
  const subscription = members > 0 && subscribed.size > 0 ? subscribed : null;
  const isShare = saved.type === 'share';
  return { groupId, isShare, wasJoined, members, subscription, mayBeLost, topics: [...topics.values()] };
}

interface Membership {
  readonly members: number;
  readonly wasJoined: boolean;
  readonly subscribed: ReadonlySet<string>;
}

function membershipOf(state: GroupState, groupId: string, saved: SavedGroup, at: Offset): Membership {
  if (saved.type === 'classic') {
    const { size, protocolType, subscribedTopics } = state.classic.peek(groupId, saved.metadata);
    return { members: size, wasJoined: Boolean(protocolType), subscribed: subscribedTopics ?? new Set() };
  }

  const members = [...saved.members.keys(at)].length;
  if (saved.type === 'share') {
    const topicIds = [...saved.statePartitions.get(at).initialized.keys()];
    const names = topicIds.flatMap((id) => state.image().topicsById.get(id)?.name ?? []);
    return { members, wasJoined: true, subscribed: new Set(names) };
  }
  const subscribed = saved.type === 'consumer' ? saved.overview().topics : new Set(saved.sourceTopics());
  return { members, wasJoined: true, subscribed };
}
