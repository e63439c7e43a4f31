import type { TopicImage } from '../../metadata/image/image.ts';
import type { LostOffsets } from '../lost-offsets.ts';
import type { Offset } from '../runtime/timeline.ts';
import type { GroupState, SavedGroup } from './group-state.ts';
import { isSameTopic } from './offsets/fetch-offsets.ts';

/** What a group reads, and how far it has got. */
export interface GroupPositions {
  readonly groupId: string;
  readonly isShare: boolean;
  /** Whether consumers have ever joined it, rather than only committing offsets. */
  readonly wasJoined: boolean;
  readonly members: number;
  /** Whether an offset may be beyond the records that have survived a loss (see `LostOffsets`). */
  readonly mayBeLost: boolean;
  /**
   * The committed offsets by partition, for each existing topic that the group has offsets in or subscribes to. A share
   * group has none, because the share coordinators keep its offsets.
   */
  readonly topics: ReadonlyMap<TopicImage, ReadonlyMap<number, number>>;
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
  const topics = new Map<TopicImage, Map<number, number>>();
  for (const name of subscribed) {
    const topic = topicsByName.get(name);
    if (topic !== undefined) topics.set(topic, new Map());
  }

  let mayBeLost = false;
  for (const [name, committed] of state.offsets.ofGroup(groupId, at)) {
    const topic = topicsByName.get(name);
    if (topic === undefined) continue;
    const offsets = new Map<number, number>();
    for (const [partition, { offset, topicId, seenEpoch }] of committed) {
      if (offset < 0 || !isSameTopic(topicId, topic.id)) continue;
      offsets.set(partition, offset);
      mayBeLost ||= lostOffsets.needsCheck({ groupId, topic: name, partition, offset, seenEpoch });
    }
    if (offsets.size > 0) topics.set(topic, offsets);
  }
  return { groupId, isShare: saved.type === 'share', wasJoined, members, mayBeLost, topics };
}

function membershipOf(state: GroupState, groupId: string, saved: SavedGroup, at: Offset) {
  if (saved.type === 'classic') {
    const { size, protocolType, subscribedTopics } = state.classic.peek(groupId, saved.metadata);
    return { members: size, wasJoined: Boolean(protocolType), subscribed: subscribedTopics ?? [] };
  }

  const members = [...saved.members.keys(at)].length;
  if (saved.type === 'share') {
    const topicIds = [...saved.statePartitions.get(at).initialized.keys()];
    const subscribed = topicIds.flatMap((id) => state.image().topicsById.get(id)?.name ?? []);
    return { members, wasJoined: true, subscribed };
  }
  return {
    members,
    wasJoined: true,
    subscribed: saved.type === 'consumer' ? saved.overview().topics : saved.sourceTopics(),
  };
}
