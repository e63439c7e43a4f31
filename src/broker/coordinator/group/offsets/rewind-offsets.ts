/** Moves committed offsets back to the end of a log that has lost records, so that no group skips their successors. */
import { partitionName, type TopicPartition } from '../../../../../protocol/topic-partition.ts';
import { type GroupRecord, newOffsetCommitValue } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';

/** Where a partition's log ended at some time. Offsets that were committed before then cannot be higher. */
export interface KnownEnd {
  readonly endOffset: number;
  readonly atMs: number;
}

export interface RewoundOffset extends TopicPartition {
  readonly groupId: string;
  readonly committedOffset: number;
  readonly endOffset: number;
}

/** @param ends keyed by partition name */
export function rewindOffsets(state: GroupState, ends: ReadonlyMap<string, KnownEnd>): GroupWrite<RewoundOffset[]> {
  const records: GroupRecord[] = [];
  const rewound: RewoundOffset[] = [];
  for (const groupId of state.offsets.groupIds()) {
    for (const [topic, partitions] of state.offsets.ofGroup(groupId)) {
      for (const [partition, { offset, metadata, topicId, commitTimestampMs }] of partitions) {
        const end = ends.get(partitionName({ topic, partition }));
        if (end === undefined || offset <= end.endOffset || commitTimestampMs > end.atMs) continue;
        const { endOffset } = end;
        const commitTimestamp = commitTimestampMs;
        const value = newOffsetCommitValue({ offset: endOffset, leaderEpoch: -1, metadata, topicId, commitTimestamp });
        records.push({ kind: 'offsetCommit', key: { group: groupId, topic, partition }, value });
        rewound.push({ groupId, topic, partition, committedOffset: offset, endOffset });
      }
    }
  }
  return { records, response: rewound, isDivisible: true };
}
