/**
 * Kafka's `RangeAssignor`: divides each topic's partitions into one range per subscriber. Topics with the same
 * subscribers and partition count are co-partitioned.
 */
import type { Assignment, Assignor, MemberSpec } from './assignor.ts';

interface Topic {
  readonly partitionCount: number;
  /** The lowest-numbered partition that has not been assigned yet. */
  next: number;
  /** The number of subscribers that have not yet been assigned a range of partitions. */
  subscribersLeft: number;
}

export const rangeAssignor: Assignor = {
  name: 'range',
  *run({ members, partitionCounts }) {
    const topics = new Map<string, Topic>();
    for (const { topicIds } of members.values()) {
      yield;
      for (const id of topicIds) {
        const topic = topics.get(id);
        if (topic !== undefined) topic.subscribersLeft++;
        else topics.set(id, { partitionCount: partitionCounts.get(id) ?? 0, next: 0, subscribersLeft: 1 });
      }
    }
    const assignments = new Map<string, Assignment>();
    for (const [memberId, { topicIds }] of [...members].sort(staticFirst)) {
      yield;
      const assignment = new Map<string, number[]>();
      for (const id of topicIds) {
        const range = nextRange(topics.get(id)!);
        if (range.length > 0) assignment.set(id, range);
      }
      assignments.set(memberId, assignment);
    }
    return assignments;
  },
};

/**
 * Returns the range of partitions for the topic's next subscriber. If the partitions do not divide evenly, the first
 * subscribers each get one extra partition.
 */
function nextRange(topic: Topic): number[] {
  const range: number[] = [];
  const end = topic.next + Math.ceil((topic.partitionCount - topic.next) / topic.subscribersLeft);
  while (topic.next < end) range.push(topic.next++);
  topic.subscribersLeft--;
  return range;
}

/** Static members have stable IDs, so they sort first and keep their ranges when other members join or leave. */
function staticFirst([memberA, a]: readonly [string, MemberSpec], [memberB, b]: readonly [string, MemberSpec]): number {
  if (a.instanceId !== null && b.instanceId !== null) return a.instanceId < b.instanceId ? -1 : 1;
  if (a.instanceId !== null) return -1;
  if (b.instanceId !== null) return 1;
  return memberA < memberB ? -1 : 1;
}
