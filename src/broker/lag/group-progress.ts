/**
 * The model of a group's progress (ADR 0391): which partitions it reads, and where it stands in them. Lag, outlooks,
 * metrics, findings and waits all use its result. Throughout this folder, NaN stands for an unknown number.
 */
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { totalLag } from '../../client/groups/total-lag.ts';
import type { GroupPositions, TopicPositions } from '../coordinator/group/group-positions.ts';

/** A group that never joins has moved on if it commits elsewhere for this long while records wait in a topic. */
const MOVED_ON_MS = 10 * 60_000;
/** A group without members is in use for this long after a commit. */
const IN_USE_MS = 10 * 60_000;

export interface PartitionProgress extends TopicPartition {
  /** The committed offset, or the start offset of a share group. */
  offset: number;
  /** Where the group continues: `offset`, unless a member was seen to start or resume somewhere else. */
  position: number;
  /** How many offsets are done: `position`, plus the later records that a share group has completed. */
  done: number;
  end: number;
  lag: number;
  ageMs: number;
  /** False if the group has no offset here, and assigns its own partitions. */
  readonly isRead: boolean;
  /** Whether a member has started here, has committed nothing, and has stopped fetching although records are waiting. */
  isStuckAtStart: boolean;
}

export interface TopicProgress {
  readonly topic: string;
  readonly topicId: string;
  readonly committedMs: number;
  /** Whether the group has offsets in the topic, but no longer reads it. */
  isLeftOver: boolean;
  /** Indexed by partition. */
  readonly partitions: readonly PartitionProgress[];
}

export interface GroupProgress extends Omit<GroupPositions, 'topics'> {
  /** Whether it has members, or still commits. */
  readonly isInUse: boolean;
  readonly topics: readonly TopicProgress[];
}

/** The topics that a group had left when it last had members: the time of its last commit there, by topic ID. */
export type LeftTopics = ReadonlyMap<string, number>;

/** The first step: what the group reads, and what it has committed. The leaders have yet to provide the rest. */
export function progressFrom(group: GroupPositions, left: LeftTopics | undefined, nowMs: number): GroupProgress {
  const isLeftOver = ({ image, committedMs }: TopicPositions): boolean =>
    group.subscription === null ? left?.get(image.id) === committedMs : !group.subscription.has(image.name);

  const topics = group.topics.map((each): TopicProgress => {
    const { image, offsets, committedMs } = each;
    const partitions = Array.from({ length: image.partitions.size }, (_, partition): PartitionProgress => {
      const offset = offsets.get(partition) ?? Number.NaN;
      return {
        topic: image.name,
        partition,
        offset,
        position: offset,
        done: offset,
        end: Number.NaN,
        lag: Number.NaN,
        ageMs: Number.NaN,
        isRead: group.wasJoined || offsets.has(partition),
        isStuckAtStart: false,
      };
    });
    return { topic: image.name, topicId: image.id, committedMs, isLeftOver: isLeftOver(each), partitions };
  });
  const isInUse = group.members > 0 || nowMs - lastCommitMs(topics) < IN_USE_MS;
  return { ...group, isInUse, topics };
}

/** Sets a partition's position, once its end offset is known. The end may be the older of the two. */
export function placeAt(partition: PartitionProgress, position: number): void {
  partition.position = position;
  partition.done = position;
  partition.lag = Math.max(0, partition.end - position);
  partition.ageMs = partition.lag === 0 ? 0 : Number.NaN;
}

/** The last step, once the ages are known: a group that never joins reads the topics to which it still commits. */
export function markMovedOn(group: GroupProgress, nowMs: number): void {
  if (group.wasJoined || group.topics.length < 2) return;
  const latestMs = lastCommitMs(group.topics);
  for (const topic of group.topics) {
    const { ageMs } = totalsOf(topic);
    const waitingSinceMs = Math.max(topic.committedMs, nowMs - ageMs);
    if (ageMs > 0 && latestMs - waitingSinceMs > MOVED_ON_MS) topic.isLeftOver = true;
  }
}

export function leftTopicsOf({ topics }: GroupProgress): LeftTopics {
  return new Map(
    topics.filter(({ isLeftOver }) => isLeftOver).map(({ topicId, committedMs }) => [topicId, committedMs]),
  );
}

export function readTopics({ topics }: GroupProgress): TopicProgress[] {
  return topics.filter(({ isLeftOver }) => !isLeftOver);
}

/** A mirror commits to its topics on behalf of groups that run elsewhere, so those have no time of commit. */
function lastCommitMs(topics: readonly TopicProgress[]): number {
  return topics.reduce((latest, { committedMs }) => Math.max(latest, committedMs || 0), 0);
}

/** A group's total lag in a topic, and the age of the oldest record that it is known not to have read there. */
export function totalsOf({ partitions }: TopicProgress): { readonly lag: number; readonly ageMs: number } {
  const read = partitions.filter(({ isRead }) => isRead);
  const lag = totalLag(read) ?? Number.NaN;
  let ageMs = lag <= 0 ? 0 : Number.NaN;
  for (const each of read) {
    if (each.lag > 0 && (each.ageMs > ageMs || Number.isNaN(ageMs))) ageMs = each.ageMs;
  }
  return { lag, ageMs };
}
