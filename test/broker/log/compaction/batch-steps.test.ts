import { expect, it } from 'vitest';
import { BatchView, recordBytes, records } from '../../../../protocol/records/batch.ts';
import { buildBatch, sealed } from '../../../../protocol/records/builder.ts';
import { filterBatch } from '../../../../src/broker/log/compaction/batch-steps.ts';
import { OffsetMap } from '../../../../src/broker/log/compaction/offset-map.ts';
import { TransactionTracker } from '../../../../src/broker/log/compaction/transaction-tracker.ts';
import { runToEnd } from '../../../../src/common/platform/workers/executor.ts';
import { buildLegacy } from '../../../support/legacy-messages.ts';
import { NOW } from '../fixture.ts';

const MAX_BATCH_BYTES = 32 * 1024 ** 2;

/** Filters a batch of a log in which the key `old` has a later record. */
function filtered(bytes: Buffer): BatchView {
  const map = new OffsetMap(1024 ** 2);
  runToEnd(map.grow());
  map.put(Buffer.from('old'), 1_000_000);
  const steps = filterBatch(new BatchView(bytes), {
    map,
    transactions: new TransactionTracker(),
    lastRecords: new Map(),
    highWatermark: 2_000_000,
    nowMs: NOW,
    deleteRetentionMs: 1000,
    isUnderReplicated: false,
    keepsLegacyTombstones: false,
    limits: { maxRecordBytes: 2 ** 31 - 1, maxBatchBytes: MAX_BATCH_BYTES, asLargeJob: (steps) => steps },
  });
  return new BatchView(runToEnd(steps)!);
}

const record = (key: string, value: Buffer | null) => ({ timestamp: 5, key: Buffer.from(key), value });

it('a batch that a delete horizon would take over the size limit loses only its obsolete records', () => {
  const tombstones = Array.from({ length: 1000 }, (_, at) => record(`k${at}`, null));
  const large = record('large', Buffer.alloc(MAX_BATCH_BYTES - 13_000));
  const sent = buildBatch([record('old', Buffer.of(1)), large, ...tombstones], { compression: 'zstd' });
  const batch = filtered(sent);
  const kept = Array.from(records(batch), ({ offset, timestamp, key }) => `${offset} ${timestamp} ${key}`);
  expect(kept).toEqual([large, ...tombstones].map(({ key }, at) => `${at + 1} 5 ${key}`));
  expect(batch.deleteHorizonMs).toBeNull();
});

it('header keys that are not UTF-8 are kept as they are, and so do not grow', () => {
  const headers = [{ key: 'xxxx', value: null }];
  const sent = buildBatch([record('old', Buffer.of(1)), { ...record('new', Buffer.of(1)), headers }]);
  sealed(sent.fill(0xff, sent.length - 5, sent.length - 1));
  expect(recordBytes(filtered(sent)).subarray(-6)).toEqual(sent.subarray(-6));
});

it.each([0, 1] as const)('a compressed message with magic %d and gaps keeps the offsets of its records', (magic) => {
  const sent = [
    { ...record('old', Buffer.of(1)), offsetDelta: 1 },
    { ...record('a', Buffer.of(1)), offsetDelta: 3 },
    { ...record('deleted', null), offsetDelta: 4 },
    { ...record('old', Buffer.of(2)), offsetDelta: 9 },
    { ...record('old', Buffer.of(3)), offsetDelta: 10 },
  ];

  const batch = filtered(buildLegacy(sent, { magic, baseOffset: 999_990, compression: 'gzip' }));

  expect(Array.from(records(batch), ({ offset, key }) => `${offset} ${key}`)).toEqual(['999993 a', '1000000 old']);
  expect([batch.magic, batch.compression, batch.baseOffset, batch.lastOffset]).toEqual([2, 'gzip', 999_993, 1_000_000]);
});
