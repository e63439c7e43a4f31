/**
 * Keeps __share_group_state small. The topic is not compacted: its records are deleted up to the oldest snapshot that is
 * still needed.
 */
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { Offset } from '../runtime/timeline.ts';
import type { ShareDecision } from './decisions.ts';
import type { ShareRecord } from './share-records.ts';
import type { ShareShard } from './share-shard.ts';

/** Rewrites old snapshots, because an idle share partition would otherwise block the deletion of all later records. */
export function snapshotColdStates({ states }: ShareShard, nowMs: number, intervalMs: number): ShareDecision<void> {
  const all = [...states.values()];
  // As in Kafka, nothing is written while all share partitions are idle.
  const isIdle = all.every(({ state }) => state.writeTimestamp !== state.createTimestamp);
  const cold = isIdle ? [] : all.filter(({ state }) => nowMs - state.writeTimestamp >= intervalMs);
  const records = cold.map(({ key, state }): ShareRecord => {
    return {
      kind: 'snapshot',
      key,
      value: { ...state, snapshotEpoch: state.snapshotEpoch + 1, writeTimestamp: nowMs },
    };
  });
  return { records, response: undefined, isDivisible: true };
}

/** Removes the state of topics that no longer exist. */
export function deleteOrphans({ states }: ShareShard, { topicsById }: MetadataImage): ShareDecision<void> {
  const records: ShareRecord[] = [];
  for (const { key } of states.values()) {
    if (!topicsById.has(key.topicId)) records.push({ kind: 'snapshot', key, value: null });
  }
  return { records, response: undefined, isDivisible: true };
}

/** The offset of the first record that the latest state needs. */
export function firstNeededOffset({ states }: ShareShard, logEndOffset: Offset): Offset {
  let first = logEndOffset;
  for (const { snapshotOffset } of states.values()) first = Math.min(first, snapshotOffset);
  return first;
}
