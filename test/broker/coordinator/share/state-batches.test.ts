import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { StateBatch } from '../../../../src/broker/coordinator/share/persister.ts';
import { combineBatches } from '../../../../src/broker/coordinator/share/state-batches.ts';

const batch = fc
  .tuple(fc.nat(30), fc.integer({ min: -1, max: 12 }), fc.constantFrom(0, 2, 4), fc.integer({ min: 1, max: 3 }))
  .map(([firstOffset, more, deliveryState, deliveryCount]) => {
    return { firstOffset, lastOffset: firstOffset + more, deliveryState, deliveryCount };
  });

/** A reference implementation that resolves each offset individually. */
function offsetByOffset(batches: readonly StateBatch[], startOffset: number): StateBatch[] {
  const result: StateBatch[] = [];
  for (let offset = Math.max(startOffset, 0); offset < 50; offset++) {
    const [winner] = batches
      .filter(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset)
      .sort((a, b) => b.deliveryCount - a.deliveryCount || b.deliveryState - a.deliveryState);
    if (winner === undefined) continue;
    const last = result.at(-1);
    const continues =
      last?.lastOffset === offset - 1 &&
      last.deliveryCount === winner.deliveryCount &&
      last.deliveryState === winner.deliveryState;
    result.push({ ...winner, firstOffset: continues ? result.pop()!.firstOffset : offset, lastOffset: offset });
  }
  return result;
}

it('where state batches overlap, the one with the highest delivery count wins, then the one with the highest state; adjacent batches with equal values are merged', async () => {
  await fc.assert(
    fc.property(fc.array(batch, { maxLength: 10 }), fc.integer({ min: -1, max: 20 }), (batches, startOffset) => {
      expect(combineBatches(batches, startOffset)).toEqual(offsetByOffset(batches, startOffset));
    }),
    { seed: 1, numRuns: 500 },
  );
});
