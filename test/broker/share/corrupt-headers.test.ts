import { expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { allBatches, BATCH_HEADER_BYTES, BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { COUNT } from '../../../protocol/records/layout.ts';
import { Log } from '../../../src/broker/log/log.ts';
import { type FoundBatch, foundBatches } from '../../../src/broker/share/acquisition.ts';
import { SharePartition } from '../../../src/broker/share/share-partition.ts';
import { bitFlips } from '../../support/bit-flips.ts';
import { buildLegacy } from '../../support/legacy-messages.ts';
import { partitionsOf } from '../../support/share-member.ts';
import { batch, marker, NOW, produced } from '../log/fixture.ts';
import { Scene } from './scene.ts';

function at(offset: number, bytes: Buffer): Buffer {
  new BatchView(bytes).setBaseOffset(offset);
  return bytes;
}

const legacy = { timestamp: NOW, key: null, value: Buffer.from('old') };
/** Offsets 3 and 4 are aborted, 8 and 9 are an empty batch, and compaction has removed 10 and 11. */
const LOG = Buffer.concat([
  at(0, batch(['a', 'b'])),
  at(2, batch(['c'])),
  at(3, produced(7, 0, ['aborted'], { isTransactional: true })),
  at(4, produced(7, 1, ['aborted'], { isTransactional: true })),
  at(5, marker('abort', 7)),
  at(6, produced(7, 2, ['committed'], { isTransactional: true })),
  at(7, marker('commit', 7)),
  buildBatch([], { baseOffset: 8, lastOffsetDelta: 1 }),
  at(12, batch(['d'])),
  buildLegacy([legacy, legacy], { magic: 1, baseOffset: 13, compression: 'gzip' }),
  buildLegacy([legacy], { magic: 0, baseOffset: 15 }),
]);

function find(bytes: Buffer, onCorruption = () => {}): FoundBatch[] {
  return foundBatches({ records: [bytes], abortedTransactions: [{ producerId: 7, firstOffset: 3 }] }, onCorruption);
}

it('accepts gaps, empty batches and legacy messages', () => {
  const onCorruption = vi.fn();
  const deliverable = find(LOG, onCorruption).filter(({ isDeliverable }) => isDeliverable);
  expect(deliverable.map(({ firstOffset }) => firstOffset)).toEqual([0, 2, 5, 6, 7, 12, 13, 15]);
  expect(onCorruption).not.toHaveBeenCalled();
});

it('no flipped header bit archives a committed record or delivers an intact aborted one', () => {
  const failures: string[] = [];
  for (const { start } of allBatches(LOG).filter(({ baseOffset }) => baseOffset < 12)) {
    for (const { where, flipped } of bitFlips(LOG, start, start + BATCH_HEADER_BYTES)) {
      let found: FoundBatch[] = [];
      try {
        found = find(flipped);
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
      }
      const sent = found.filter(({ isDeliverable }) => isDeliverable);
      const isArchived = (offset: number) =>
        offset <= (found.at(-1)?.lastOffset ?? -1) &&
        !sent.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset);
      if ([0, 1, 2, 6, 12, 13, 14, 15].some(isArchived)) failures.push(`${where} archives`);
      if (sent.some(({ view }) => view.bytes().includes('aborted') && view.isValid()))
        failures.push(`${where} exposes`);
    }
  }
  expect(failures).toEqual([]);
});

it('stops at a batch that only looks empty, reports it, and delivers it after a repair', () =>
  Scene.of({}, async (scene) => {
    await scene.produce(2, 1, 2);
    const { acquire } = SharePartition.prototype;
    const reported = vi.spyOn(Log.prototype, 'reportCorruption').mockImplementation(() => {});
    const corruption = vi.spyOn(SharePartition.prototype, 'acquire');
    onTestFinished(() => void vi.restoreAllMocks());
    corruption.mockImplementation(function (this: SharePartition, demand, next, read) {
      const bytes = Buffer.concat(read.data.records);
      for (const { baseOffset, start } of allBatches(bytes)) if (baseOffset === 2) bytes.writeInt32BE(0, start + COUNT);
      return acquire.call(this, demand, next, { ...read, data: { ...read.data, records: [bytes] } });
    });
    const member = await scene.member();
    expect(await member.take()).toBe('0-1#1');
    expect(partitionsOf(await member.fetch())).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }]);
    expect(reported).toHaveBeenCalledWith(2);
    corruption.mockRestore();
    expect(await member.take()).toBe('2-4#1');
  }));
