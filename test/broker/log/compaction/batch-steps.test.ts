import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BatchView, recordBytes, records } from '../../../../protocol/records/batch.ts';
import { buildBatch, sealed } from '../../../../protocol/records/builder.ts';
import { type BatchLimits, filterBatch, indexBatch } from '../../../../src/broker/log/compaction/batch-steps.ts';
import { ObsoleteOffsets } from '../../../../src/broker/log/compaction/obsolete-offsets.ts';
import { OffsetMap } from '../../../../src/broker/log/compaction/offset-map.ts';
import { TransactionTracker } from '../../../../src/broker/log/compaction/transaction-tracker.ts';
import { runToEnd } from '../../../../src/common/platform/workers/executor.ts';
import { buildLegacy } from '../../../support/legacy-messages.ts';
import { NOW } from '../fixture.ts';
import { keyOf } from './keys.ts';

const MAX_BATCH_BYTES = 32 * 1024 ** 2;

const limits: BatchLimits = {
  maxRecordBytes: 2 ** 31 - 1,
  maxBatchBytes: MAX_BATCH_BYTES,
  asLargeJob: (steps) => steps,
};

function filter(batch: BatchView, map: OffsetMap, obsolete: ObsoleteOffsets): Buffer | undefined {
  const steps = filterBatch(batch, {
    map,
    obsolete,
    transactions: new TransactionTracker(),
    lastRecords: new Map(),
    highWatermark: 2_000_000,
    nowMs: NOW,
    deleteRetentionMs: 1000,
    isUnderReplicated: false,
    keepsLegacyTombstones: false,
    limits,
  });
  return runToEnd(steps);
}

/** Filters a batch of a log in which the key `old` has a later record. */
function filtered(bytes: Buffer): BatchView {
  const map = new OffsetMap(1024 ** 2);
  runToEnd(map.grow());
  map.put(keyOf(Buffer.from('old')), 1_000_000);
  return new BatchView(filter(new BatchView(bytes), map, new ObsoleteOffsets(0, 0))!);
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

/** Runs the first pass. */
function indexed(log: readonly BatchView[], { startOffset = 0, maxKeys = 100, bitmapBytes = 100 } = {}) {
  const map = new OffsetMap(24 * 200);
  const obsolete = new ObsoleteOffsets(startOffset, bitmapBytes);
  const options = { map, obsolete, transactions: new TransactionTracker(), startOffset, maxKeys, limits };
  log.some((batch) => runToEnd(indexBatch(batch, options)));
  return { map, obsolete };
}

it('knowing the obsolete offsets does not change the result', async () => {
  const rows = fc.array(
    fc.record({
      key: fc.option(
        fc.constantFrom('a', 'b', 'c', 'd').map((key) => Buffer.from(key)),
        { freq: 10 },
      ),
      value: fc.option(fc.constant(Buffer.of(1))),
      gap: fc.constantFrom(0, 0, 0, 0, 0, 1),
    }),
    { maxLength: 3 },
  );
  const bounds = fc.record({
    startOffset: fc.nat(5),
    maxKeys: fc.constantFrom(3, 100),
    bitmapBytes: fc.constantFrom(1, 100),
  });
  let skipped = 0;

  await fc.assert(
    fc.property(fc.array(rows, { minLength: 5 }), bounds, (batches, options) => {
      let baseOffset = 0;
      const log = batches.map((each) => {
        let offsetDelta = -1;
        const sent = each.map(({ key, value, gap }) => {
          offsetDelta += 1 + gap;
          return { timestamp: 5, key, value, offsetDelta };
        });
        const batch = new BatchView(buildBatch(sent, { baseOffset }));
        baseOffset = batch.nextOffset;
        return batch;
      });

      const { map, obsolete } = indexed(log, options);
      for (const batch of log) {
        expect(filter(batch, map, obsolete)).toEqual(filter(batch, map, new ObsoleteOffsets(0, 0)));
        if (obsolete.hasAll(batch)) skipped++;
      }
    }),
    { numRuns: 300 },
  );
  expect(skipped).toBeGreaterThan(20);
});

// Kafka stores some batches whose offset deltas do not count up.
it.each([
  { what: 'a record of the same batch', batches: [{ old: 0, only: 0 }, { old: 0 }, { old: 0 }] },
  { what: 'a record of an earlier batch', batches: [{ old: 1 }, { only: 0 }, { old: 0 }] },
  { what: 'a record of a later batch', batches: [{ only: 0 }, { old: -1 }, { old: 0 }] },
])('a record stays if $what has its offset, and is obsolete', ({ batches }) => {
  const log = batches.map((deltas, baseOffset) => {
    const sent = Object.entries(deltas).map(([key, offsetDelta]) => ({ ...record(key, Buffer.of(1)), offsetDelta }));
    return new BatchView(buildBatch(sent, { baseOffset, lastOffsetDelta: 0 }));
  });

  const { map, obsolete } = indexed(log);
  const kept = log.flatMap((batch) => filter(batch, map, obsolete) ?? []);

  const keys = kept.flatMap((bytes) => Array.from(records(new BatchView(bytes)), ({ key }) => `${key}`));
  expect(keys).toEqual(['only', 'old']);
});
