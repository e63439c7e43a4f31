/** Moves share partitions back to the end of a log that has lost records, so that no group skips their successors. */
import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { KnownEnd, RewoundOffset } from '../group/offsets/rewind-offsets.ts';
import type { ShareDecision } from './decisions.ts';
import type { ShareRecord } from './share-records.ts';
import type { ShareShard } from './share-shard.ts';

/** The delivery states acknowledged and archived. */
const COMPLETE_STATES = [2, 4];

/** @param ends keyed by partition name */
export function rewindStates(
  { states }: ShareShard,
  { topicsById }: MetadataImage,
  ends: ReadonlyMap<string, KnownEnd>,
): ShareDecision<RewoundOffset[]> {
  const records: ShareRecord[] = [];
  const rewound: RewoundOffset[] = [];
  for (const { key, state, highestLeaderEpoch } of states.values()) {
    const { groupId, topicId, partition } = key;
    const topic = topicsById.get(topicId)?.name ?? '';
    const end = ends.get(partitionName({ topic, partition }));
    // A state that the new leader has used, or that an administrator has set since, is about the new records.
    if (end === undefined || highestLeaderEpoch >= end.leaderEpoch || state.createTimestamp > end.atMs) continue;
    const { endOffset, leaderEpoch } = end;
    const committedOffset = Math.max(state.startOffset, (state.stateBatches.at(-1)?.lastOffset ?? -1) + 1);
    if (committedOffset <= endOffset) continue;

    const stateBatches = state.stateBatches
      .filter(({ firstOffset }) => firstOffset < endOffset)
      .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }));
    const complete = stateBatches.filter(({ deliveryState }) => COMPLETE_STATES.includes(deliveryState));
    const value = {
      ...state,
      snapshotEpoch: state.snapshotEpoch + 1,
      // This fences the delayed writes of earlier leaders.
      leaderEpoch,
      startOffset: Math.min(state.startOffset, endOffset),
      deliveryCompleteCount: complete.reduce(
        (sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1,
        0,
      ),
      stateBatches,
    };
    records.push({ kind: 'snapshot', key, value });
    rewound.push({ groupId, topic, partition, committedOffset, endOffset });
  }
  return { records, response: rewound, isDivisible: true };
}
