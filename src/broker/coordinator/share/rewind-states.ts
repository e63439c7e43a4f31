import type { Rewind } from '../lost-offsets.ts';
import type { ShareDecision, Situation } from './decisions.ts';
import type { ShareSnapshot } from './share-records.ts';

/** The delivery states acknowledged and archived. */
const COMPLETE_STATES = [2, 4];

/** The offset after the last record that the state describes. */
export function endOf({ startOffset, stateBatches }: ShareSnapshot): number {
  return Math.max(startOffset, (stateBatches.at(-1)?.lastOffset ?? -1) + 1);
}

/** Stores the outcome of a check (see `LostOffsets`), unless the state has seen the loss meanwhile. */
export function rewindState({ key, stored }: Situation, { endOffset, lossEpoch }: Rewind): ShareDecision<void> {
  if (stored === undefined || stored.seenEpoch >= lossEpoch) return { records: [], response: undefined };
  const { state } = stored;
  const value = {
    ...(endOf(state) > endOffset ? truncated(state, endOffset) : state),
    snapshotEpoch: state.snapshotEpoch + 1,
    // This fences the delayed writes of the leaders before the loss.
    leaderEpoch: lossEpoch,
  };
  return { records: [{ kind: 'snapshot', key, value }], response: undefined };
}

function truncated(state: ShareSnapshot, endOffset: number): ShareSnapshot {
  const stateBatches = state.stateBatches
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }));
  const deliveryCompleteCount = stateBatches
    .filter(({ deliveryState }) => COMPLETE_STATES.includes(deliveryState))
    .reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0);
  return { ...state, startOffset: Math.min(state.startOffset, endOffset), deliveryCompleteCount, stateBatches };
}
