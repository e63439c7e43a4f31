import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BatchView } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { AbortedQueue } from '../../../../src/broker/log/compaction/aborted-queue.ts';
import { TransactionTracker } from '../../../../src/broker/log/compaction/transaction-tracker.ts';

it('takes aborted transactions in the order of their first offsets, across slices', async () => {
  const slices = fc.array(fc.array(fc.nat(1000), { maxLength: 40, size: 'max' }));
  await fc.assert(
    fc.property(slices, fc.nat(1000), fc.nat(1000), (starts, from, to) => {
      const queue = new AbortedQueue();
      for (const slice of starts) queue.add(Float64Array.from(slice.flatMap((at) => [7, at, at + 1, at + 2])), from);
      const taken = [];
      for (let id = queue.takeUpTo(to); id !== undefined; id = queue.takeUpTo(to)) taken.push(queue.at(id));
      const wanted = starts.flat().filter((at) => at + 1 >= from && at <= to);
      expect(taken).toEqual(
        wanted
          .sort((a, b) => a - b)
          .map((at) => ({ producerId: 7, firstOffset: at, lastOffset: at + 1, lastStableOffset: at + 2 })),
      );
    }),
  );
});

it.each([
  ['ignores an aborted transaction whose marker was deleted before it was read', 9, false],
  ['applies an aborted transaction of which only the start was deleted', 11, true],
])('%s', (_, markerOffset, isAborted) => {
  const tracker = new TransactionTracker();
  tracker.expect(Float64Array.of(7, 0, markerOffset, markerOffset + 1), 0);
  const options = { baseOffset: 10, producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true };
  const batch = buildBatch([{ timestamp: 0, key: Buffer.from('k'), value: null }], options);
  expect(tracker.pass(new BatchView(batch))).toBe(isAborted);
});
