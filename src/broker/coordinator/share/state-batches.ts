/** Merges a share partition's state batches. The results match Kafka's `PersisterStateBatchCombiner`. */
import assert from 'node:assert';
import type { StateBatch } from './persister.ts';

/**
 * Returns sorted, non-overlapping batches from `startOffset` onwards. Where batches overlap, the one with the higher
 * delivery count takes precedence; if the counts are equal, the higher delivery state does. This makes writes
 * commutative and idempotent.
 */
export function combineBatches(batches: readonly StateBatch[], startOffset: number): StateBatch[] {
  const combined: StateBatch[] = [];
  for (const batch of batches.toSorted((a, b) => a.firstOffset - b.firstOffset)) {
    const firstOffset = Math.max(batch.firstOffset, startOffset);
    const { lastOffset } = batch;
    if (firstOffset > lastOffset) continue;
    // Batches are processed in order of first offset, so the ones that overlap this batch are contiguous.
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

/** Appends a non-empty offset range with the delivery state of `like`, merging it into the last batch if possible. */
function append(combined: StateBatch[], like: StateBatch, firstOffset: number, lastOffset: number): void {
  if (firstOffset > lastOffset) return;
  const last = combined.at(-1);
  assert(last === undefined || last.lastOffset < firstOffset, 'combined batches are sorted and do not overlap');
  if (last?.lastOffset === firstOffset - 1 && compareDeliveries(last, like) === 0) {
    combined[combined.length - 1] = { ...last, lastOffset };
  } else if (like.firstOffset === firstOffset && like.lastOffset === lastOffset) combined.push(like);
  else combined.push({ ...like, firstOffset, lastOffset });
}

function compareDeliveries(a: StateBatch, b: StateBatch): number {
  const moving = Number(a.isMoving === true) - Number(b.isMoving === true);
  return a.deliveryCount - b.deliveryCount || a.deliveryState - b.deliveryState || moving;
}

interface Progress {
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
}

/**
 * Returns whichever of two share partition positions is further ahead, so that a delayed write cannot move the position
 * backwards.
 */
export function furthest(a: Progress, b: Progress): Progress {
  const isAhead = (a.startOffset - b.startOffset || a.deliveryCompleteCount - b.deliveryCompleteCount) > 0;
  const { startOffset, deliveryCompleteCount } = isAhead ? a : b;
  return { startOffset, deliveryCompleteCount };
}
