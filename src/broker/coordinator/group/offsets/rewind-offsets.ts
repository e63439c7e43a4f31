/** Moves committed offsets back to the end of a log that has lost records, so that no group skips their successors. */
import { KafkaError } from '../../../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../../../protocol/topic-partition.ts';
import { type GroupRecord, newOffsetCommitValue } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';

/** Where a partition's log ended at some time. Offsets that were committed before then cannot be higher. */
export interface KnownEnd {
  readonly endOffset: number;
  readonly atMs: number;
  /** The leader epoch that started there. */
  readonly leaderEpoch: number;
}

export interface RewoundOffset extends TopicPartition {
  readonly groupId: string;
  readonly committedOffset: number;
  readonly endOffset: number;
}

/** Whether the partition may have lost records, and the rewind of its groups is still to come. */
export type AwaitsRewind = (partition: TopicPartition) => boolean;

/** Makes a client retry, instead of starting from a position that is about to be rewound. */
export function rewindInProgress(partition: TopicPartition): KafkaError {
  return new KafkaError(
    'COORDINATOR_LOAD_IN_PROGRESS',
    `checking whether ${partitionName(partition)} has lost records`,
  );
}

/** @param ends keyed by partition name */
export function rewindOffsets(state: GroupState, ends: ReadonlyMap<string, KnownEnd>): GroupWrite<RewoundOffset[]> {
  const records: GroupRecord[] = [];
  const rewound: RewoundOffset[] = [];
  for (const groupId of state.offsets.groupIds()) {
    for (const [topic, partitions] of state.offsets.ofGroup(groupId)) {
      for (const [partition, { offset, leaderEpoch, metadata, topicId, commitTimestampMs }] of partitions) {
        const end = ends.get(partitionName({ topic, partition }));
        if (end === undefined || offset <= end.endOffset) continue;
        if (commitTimestampMs > end.atMs || leaderEpoch >= end.leaderEpoch) continue;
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
