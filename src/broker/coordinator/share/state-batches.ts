/** Merges the batches of a share partition. The results are those of Kafka's `PersisterStateBatchCombiner`. */
import type { StateBatch } from './persister.ts';

/**
 * The batches in ascending order, without overlaps, and from `startOffset` on. Where they overlap, the higher delivery
 * count wins, then the higher state. So the order of writes does not matter, and a repeated write changes nothing.
 */
export function combineBatches(batches: readonly StateBatch[], startOffset: number): StateBatch[] {
  const combined: StateBatch[] = [];
  for (const batch of batches.toSorted((a, b) => a.firstOffset - b.firstOffset)) {
    const firstOffset = Math.max(batch.firstOffset, startOffset);
    const { lastOffset } = batch;
    if (firstOffset > lastOffset) continue;
    // No earlier batch begins behind this one, so those that reach into it have no gaps between them.
    const overlapped = combined.splice(combined.findLastIndex((old) => old.lastOffset < firstOffset) + 1);
    for (const old of overlapped) {
      append(combined, old, old.firstOffset, firstOffset - 1);
      const winner = compareDeliveries(batch, old) > 0 ? batch : old;
      append(combined, winner, Math.max(old.firstOffset, firstOffset), Math.min(old.lastOffset, lastOffset));
      append(combined, old, Math.max(old.firstOffset, lastOffset + 1), old.lastOffset);
    }
    append(combined, batch, (overlapped.at(-1)?.lastOffset ?? firstOffset - 1) + 1, lastOffset);
  }
  return combined;
}

/** Adds the offsets with the state of `like`, if there are any. Joins them with the last batch if it has the same state. */
function append(combined: StateBatch[], like: StateBatch, firstOffset: number, lastOffset: number): void {
  if (firstOffset > lastOffset) return;
  const { deliveryState, deliveryCount } = like;
  const last = combined.at(-1);
  if (last?.lastOffset === firstOffset - 1 && compareDeliveries(last, like) === 0) {
    combined[combined.length - 1] = { firstOffset: last.firstOffset, lastOffset, deliveryState, deliveryCount };
  } else if (like.firstOffset === firstOffset && like.lastOffset === lastOffset) combined.push(like);
  else combined.push({ firstOffset, lastOffset, deliveryState, deliveryCount });
}

function compareDeliveries(a: StateBatch, b: StateBatch): number {
  return a.deliveryCount - b.deliveryCount || a.deliveryState - b.deliveryState;
}

interface Progress {
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
}

/** The further one of two positions of a share partition. Writes may arrive late, and must not move it back. */
export function furthest(a: Progress, b: Progress): Progress {
  const isAhead = (a.startOffset - b.startOffset || a.deliveryCompleteCount - b.deliveryCompleteCount) > 0;
  const { startOffset, deliveryCompleteCount } = isAhead ? a : b;
  return { startOffset, deliveryCompleteCount };
}
