import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BATCH_HEADER_BYTES, BatchView, recordBytes } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import { uncompressedBatch } from '../../../src/common/records/excerpt.ts';
import { withRecordBytes } from '../../../src/common/records/temporary-records.ts';

function batchOf(compression: CompressionType, size: number, fill = 0): BatchView {
  return new BatchView(buildBatch([{ timestamp: 0, key: null, value: Buffer.alloc(size, fill) }], { compression }));
}

const bodyOf = (batch: BatchView): Buffer => batch.bytes().subarray(BATCH_HEADER_BYTES);

test('records that a reader keeps stay intact while later batches are decompressed', async () => {
  const shape = fc.record({
    compression: fc.constantFrom<CompressionType>('none', 'gzip', 'snappy', 'lz4', 'zstd'),
    size: fc.constantFrom(10, 3000, 30_000, 100_000, 300_000),
  });
  await fc.assert(
    fc.property(fc.array(shape), (shapes) => {
      const kept = shapes.map(({ compression, size }, fill) => {
        const batch = batchOf(compression, size, fill);
        return [recordBytes(batch), bodyOf(uncompressedBatch(batch))];
      });

      for (const [fill, { size }] of shapes.entries()) {
        const expected = bodyOf(batchOf('none', size, fill));
        expect(kept[fill]!.map((bytes) => bytes.equals(expected))).toEqual([true, true]);
      }
    }),
  );
});

test.each(['lz4', 'snappy', 'zstd'] as const)('ordinary %s batches reuse their memory', (compression) => {
  const memory = () => withRecordBytes(batchOf(compression, 80_000), undefined, (body) => body.buffer);
  expect(new Set([memory(), memory()]).size).toBe(1);
});

test.each(['gzip', 'lz4', 'snappy', 'zstd'] as const)('the memory of a huge %s batch is freed', (compression) => {
  expect(withRecordBytes(batchOf(compression, 9e6), undefined, (body) => body).length).toBe(0);
});

test('the memory of an uncompressed batch is not freed', () => {
  expect(withRecordBytes(batchOf('none', 9e6), undefined, (body) => body).length).toBeGreaterThan(9e6);
});

test.each(['none', 'gzip', 'lz4', 'snappy', 'zstd'] as const)(
  'decompressing while the records of a %s batch are borrowed throws, and works again afterwards',
  (compression) => {
    const outer = batchOf(compression, 100);
    const inner = batchOf('lz4', 100, 1);

    expect(() => withRecordBytes(outer, undefined, () => recordBytes(inner))).toThrow(/borrowed/);
    expect(() => withRecordBytes(outer, undefined, () => uncompressedBatch(inner))).toThrow(/borrowed/);
    expect(recordBytes(inner)).toEqual(bodyOf(batchOf('none', 100, 1)));
  },
);

test('a reader that would continue after it has returned does not compile', async () => {
  const batch = batchOf('none', 100);
  // @ts-expect-error: the memory may be reused at the first `await`.
  await withRecordBytes(batch, undefined, async (body) => body.length);
  // @ts-expect-error: a generator starts only after the memory has been returned.
  withRecordBytes(batch, undefined, function* (body) {
    yield body.length;
  });
});
