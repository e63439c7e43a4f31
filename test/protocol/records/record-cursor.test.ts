import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  BATCH_HEADER_BYTES,
  BatchView,
  type NewRecord,
  recordBytes,
  records,
} from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';

const bytes = fc.oneof(
  fc.constant(null),
  fc.uint8Array({ maxLength: 300 }).map((array) => Buffer.from(array)),
);
const newRecord = fc
  .record({
    exactTimestamp: fc.oneof(
      fc.bigInt({ min: -5n, max: 2n ** 42n }),
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
    ),
    key: bytes,
    value: bytes,
    headers: fc.array(fc.record({ key: fc.string({ maxLength: 5 }), value: bytes }), { maxLength: 3 }),
  })
  .map((record): NewRecord => ({ ...record, timestamp: 0 }));
const newRecords = fc.array(newRecord, { minLength: 1, maxLength: 10 });

type Row = readonly [offset: number, timestamp: number | bigint, key: Buffer | null, isTombstone: boolean];

/**
 * Reads the batch with `RecordCursor`. Returns one row of fields per record, or the error name if the batch is
 * rejected.
 */
function byCursor(batch: BatchView, body?: Buffer): Row[] | string {
  const rows: Row[] = [];
  try {
    for (const cursor = new RecordCursor(batch, body); cursor.next();) {
      const { bytes, start, end } = cursor.key;
      const key = cursor.hasKey ? bytes.subarray(start, end) : null;
      rows.push([batch.baseOffset + cursor.offsetDelta, cursor.timestamp, key, cursor.isTombstone]);
    }
    return rows;
  } catch (failure) {
    return errorOf(failure);
  }
}

/** Reads the batch with `records`, to provide the expected result for `RecordCursor`. */
function byRecords(batch: BatchView): Row[] | string {
  try {
    return [...records(batch)].map((each) => [
      each.offset,
      each.exactTimestamp ?? each.timestamp,
      each.key,
      each.value === null,
    ]);
  } catch (failure) {
    return errorOf(failure);
  }
}

function errorOf(failure: unknown): string {
  return typeof failure === 'object' && failure !== null && 'error' in failure ? String(failure.error) : `${failure}`;
}

describe('a record cursor', () => {
  it('returns the fields of all records', async () => {
    await fc.assert(
      fc.property(newRecords, fc.nat({ max: 2 ** 50 }), (sent, baseOffset) => {
        const batch = new BatchView(buildBatch(sent, { baseOffset }));
        expect(byCursor(batch)).toEqual(byRecords(batch));
        expect(byCursor(batch)).toHaveLength(sent.length);
        expect(byCursor(batch, Buffer.from(recordBytes(batch)))).toEqual(byCursor(batch));
      }),
    );
  });

  it('rejects exactly the same batches as the records() function', async () => {
    const change = fc.record({
      at: fc.nat(),
      to: fc.oneof(fc.nat({ max: 255 }), fc.constantFrom(0, 1, 0x7f, 0x80, 0xff)),
    });
    let refused = 0;
    await fc.assert(
      fc.property(newRecords, fc.array(change, { minLength: 1, maxLength: 3 }), (sent, changes) => {
        const batch = new BatchView(buildBatch(sent));
        for (const { at, to } of changes) {
          batch.buffer[BATCH_HEADER_BYTES + (at % (batch.sizeInBytes - BATCH_HEADER_BYTES))] = to;
        }
        const rows = byCursor(batch);
        if (rows === 'INVALID_RECORD') refused++;
        expect(rows).toEqual(byRecords(batch));
      }),
      { numRuns: 2000 },
    );
    expect(refused).toBeGreaterThan(100);
  });

  it('stops at the end of the batch, even if more data follows in the buffer', () => {
    const one = buildBatch([{ timestamp: 1, key: null, value: Buffer.from('a') }]);
    one.writeInt32BE(2, 57);
    const followed = Buffer.concat([one, buildBatch([{ timestamp: 1, key: null, value: Buffer.from('b') }])]);
    expect(byCursor(new BatchView(followed))).toBe('INVALID_RECORD');
    one.writeInt32BE(-1, 57);
    expect(byCursor(new BatchView(one))).toBe('INVALID_RECORD');
  });
});
