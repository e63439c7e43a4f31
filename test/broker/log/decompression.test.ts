import { randomBytes } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { BatchView, records } from '../../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch } from '../../../protocol/records/builder.ts';
import type { Executor, Job, RunOptions } from '../../../src/common/platform/workers/executor.ts';
import { excerptsBy } from '../../../src/common/records/excerpt.ts';
import { append, NOW, openLog, searcher } from './fixture.ts';

/** An executor that runs each job immediately, and records where the caller asked for it to run. */
class WatchedExecutor implements Executor {
  readonly runs: string[] = [];

  async run<Input, Output>(job: Job<Input, Output>, input: Input, { isLarge = false }: RunOptions = {}) {
    this.runs.push(isLarge ? `${job.name}, alone` : job.name);
    for (const steps = job.run(input); ;) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  async close(): Promise<void> {}
}

const KIB = 1024;

/** Builds a compressed batch whose record timestamps are 1 ms apart. */
function compressed(recordBytes: number, options: BatchOptions = {}, count = 10): Buffer {
  const value = Buffer.alloc(recordBytes, 'x');
  return buildBatch(
    Array.from({ length: count }, (_, at) => ({ timestamp: NOW + at, key: null, value })),
    { compression: 'gzip', ...options },
  );
}

/** The tests of the limit lower it, which makes them faster. */
const LIMITED = { maxDecompressedBatchBytes: 32 * KIB * KIB };

describe('a compressed batch', () => {
  it.each(['gzip', 'lz4', 'snappy', 'zstd'] as const)('can hold a record of 40 MB with %s', async (compression) => {
    const executor = new WatchedExecutor();
    const { log } = await openLog({ maxMessageBytes: 100e6 }, { executor });
    const sent = compressed(40e6, { compression }, 1);
    await append(log, sent);
    expect(await log.offsetForTimestamp(NOW, searcher)).toMatchObject({ offset: 0 });
    const read = await excerptsBy(executor)(searcher)(sent, { fromOffset: 0, maxRecords: 1, maxBytes: 1 });
    expect(read.length).toBeGreaterThan(40e6);
  });

  it.each([
    ['that is small', KIB, []],
    ['that is large when decompressed', 200 * KIB, ['preparation']],
    ['with a high compression ratio', 2000 * KIB, ['preparation', 'preparation, alone']],
  ])('%s is validated without blocking the event loop', async (_, recordBytes, runs) => {
    const executor = new WatchedExecutor();
    const { log } = await openLog({}, { executor });
    expect(await append(log, compressed(recordBytes))).toMatchObject({ baseOffset: 0, lastOffset: 9 });
    expect(executor.runs).toEqual(runs);
  });

  it("of the Java producer's default batch.size is validated without a worker", async () => {
    const executor = new WatchedExecutor();
    const { log } = await openLog({}, { executor });
    const value = Buffer.concat([randomBytes(16 * KIB)], 80 * KIB);
    await append(log, buildBatch([{ timestamp: NOW, key: null, value }], { compression: 'zstd' }));
    expect(executor.runs).toEqual([]);
  });

  it('that is full, with an ordinary compression ratio, is decompressed once in a shared thread', async () => {
    const executor = new WatchedExecutor();
    const { log } = await openLog({}, { executor });
    const value = Buffer.concat([randomBytes(800 * KIB)], 4000 * KIB);
    await append(log, buildBatch([{ timestamp: NOW, key: null, value }], { compression: 'lz4' }));
    expect(executor.runs).toEqual(['preparation']);
  });

  it('with a high compression ratio is searched by timestamp in a worker', async () => {
    const executor = new WatchedExecutor();
    const { log } = await openLog({ checkCompressedRecords: false }, { executor });
    await append(log, compressed(2000 * KIB));
    expect(await log.offsetForTimestamp(NOW + 4, searcher)).toMatchObject({ offset: 4, timestamp: NOW + 4 });
    expect(executor.runs).toEqual(['time-lookup', 'time-lookup, alone']);
  });

  it('is rejected if it expands too far to be converted within the memory limit', async () => {
    const { log } = await openLog({ ...LIMITED, compressionType: 'lz4' }, { executor: new WatchedExecutor() });
    await expect(append(log, compressed(KIB * KIB, {}, 33))).rejects.toMatchObject({ error: 'MESSAGE_TOO_LARGE' });
  });

  it.each(['gzip', 'lz4', 'snappy'] as const)('is not converted to %s far beyond max.message.bytes', async (type) => {
    const { log } = await openLog({ compressionType: type }, { executor: new WatchedExecutor() });
    const value = Buffer.alloc(5e6, randomBytes(200_000));
    const sent = buildBatch([{ timestamp: NOW, key: null, value }], { compression: 'zstd' });
    await expect(append(log, sent)).rejects.toThrow(`compressed with ${type}, the records exceed`);
  });

  it('is rejected if its decompressed size exceeds the largest decompression limit', async () => {
    const { log } = await openLog(LIMITED, { executor: new WatchedExecutor() });
    const tooLarge = compressed(KIB);
    const part = gzipSync(Buffer.alloc(KIB * KIB));
    const sent = Buffer.concat([tooLarge.subarray(0, 61), ...Array.from({ length: 33 }, () => part)]);
    sent.writeInt32BE(sent.length - 12, 8);
    // The timestamp does not matter; setting it recomputes the batch's checksum.
    new BatchView(sent).setMaxTimestamp('CreateTime', NOW);
    await expect(append(log, sent)).rejects.toMatchObject({ error: 'MESSAGE_TOO_LARGE' });
  });
});

describe('samsa.max.decompressed.batch.bytes', () => {
  const refusal = {
    error: 'MESSAGE_TOO_LARGE',
    message: expect.stringContaining('samsa.max.decompressed.batch.bytes'),
  };

  it('is named in the refusal, and admits the batch once it is raised', async () => {
    const { log } = await openLog(LIMITED, { executor: new WatchedExecutor() });
    const sent = compressed(KIB * KIB, {}, 33);
    await expect(append(log, sent)).rejects.toMatchObject(refusal);
    log.updateConfig({ ...log.config, maxDecompressedBatchBytes: 34 * KIB * KIB });
    await append(log, sent);
    expect(await log.offsetForTimestamp(NOW + 32, searcher)).toMatchObject({ offset: 32 });
  });

  it('applies to an uncompressed batch only if the topic would compress it', async () => {
    const { log } = await openLog({ ...LIMITED, maxMessageBytes: 2 ** 26 }, { executor: new WatchedExecutor() });
    const sent = compressed(KIB * KIB, { compression: 'none' }, 33);
    await append(log, sent);
    expect(await log.offsetForTimestamp(NOW + 32, searcher)).toMatchObject({ offset: 32 });
    log.updateConfig({ ...log.config, compressionType: 'lz4' });
    await expect(append(log, sent)).rejects.toMatchObject(refusal);
  });
});

describe('an excerpt of a compressed batch', () => {
  const read = async (sent: Buffer, fromOffset: number, maxRecords: number, maxBytes = KIB * KIB) => {
    const excerpt = excerptsBy(new WatchedExecutor())(searcher);
    const made = new BatchView(await excerpt(sent, { fromOffset, maxRecords, maxBytes }));
    return { offsets: [...records(made)].map(({ offset }) => offset), nextOffset: made.nextOffset };
  };

  it('contains exactly the requested range of offsets', async () => {
    const sent = compressed(KIB, { baseOffset: 100 });
    expect(await read(sent, 0, 100)).toEqual({
      offsets: [100, 101, 102, 103, 104, 105, 106, 107, 108, 109],
      nextOffset: 110,
    });
    expect(await read(sent, 103, 2)).toEqual({ offsets: [103, 104], nextOffset: 105 });
    expect(await read(sent, 109, 1)).toEqual({ offsets: [109], nextOffset: 110 });
  });

  it('skips offsets that compaction has removed', async () => {
    const kept = [1, 5].map((offsetDelta) => ({ timestamp: NOW, key: null, value: null, offsetDelta }));
    const sent = buildBatch(kept, { compression: 'lz4', lastOffsetDelta: 9 });
    expect(await read(sent, 0, 1)).toEqual({ offsets: [1], nextOffset: 5 });
    expect(await read(sent, 2, 9)).toEqual({ offsets: [5], nextOffset: 10 });
    expect(await read(sent, 6, 9)).toEqual({ offsets: [], nextOffset: 10 });
  });

  it('advances even if the offsets of a copied batch do not increase', async () => {
    const sent = buildBatch(Array(3).fill({ timestamp: NOW, key: null, value: null, offsetDelta: 0 }), {
      compression: 'lz4',
    });
    expect((await read(sent, 0, 1)).nextOffset).toBe(1);
  });

  it('contains no more bytes than requested, but at least one record', async () => {
    expect(await read(compressed(300 * KIB), 2, 100)).toEqual({ offsets: [2, 3, 4], nextOffset: 5 });
    expect(await read(compressed(300 * KIB), 2, 100, 1)).toEqual({ offsets: [2], nextOffset: 3 });
  });
});
