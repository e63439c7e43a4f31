import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BatchView } from '../../../protocol/records/batch.ts';
import { TailBudget, TailCache } from '../../../src/broker/log/tail-cache.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import { append, batch, openLog } from './fixture.ts';

/** Builds the bytes of one append, with a two-record batch at each of the given base offsets. */
function at(...baseOffsets: number[]): Buffer {
  return Buffer.concat(baseOffsets.map((baseOffset) => batch(['a', 'b'], { baseOffset })));
}

const SIZE = at(0).length;
/** Returns how many bytes an append of this many batches counts towards the cache's size limit. */
const COUNTED = (batches: number): number => 256 + batches * SIZE;

/** An append that is large enough to be cached without a copy. */
const large = (baseOffset: number): Buffer => Buffer.concat([batch(['a', 'b'.repeat(20_000)], { baseOffset })]);
const LARGE = large(0).length;

describe('TailCache', () => {
  it('keeps the newest appends within the per-log limit', () => {
    const cache = new TailCache(new TailBudget(1e6, 3 * (256 + LARGE)));
    for (let offset = 0; offset < 10; offset += 2) {
      cache.append(offset, offset + 2, large(offset));
      cache.read(offset + 2, 100, 1e6, true);
    }
    expect(cache.sizeInBytes).toBe(3 * (256 + LARGE));
    expect(cache.read(3, 100, 1e6, true)).toBeUndefined();
    expect(cache.read(4, 100, 1e6, true)).toMatchObject({ sizeInBytes: 3 * LARGE, nextOffset: 10 });
  });

  it("stops caching a log's appends once the cached bytes that nobody has read exceed twice the per-log limit", () => {
    const budget = new TailBudget(1e6, 3 * SIZE);
    const cache = new TailCache(budget);
    for (let offset = 0; offset < 12; offset += 2) cache.append(offset, offset + 2, at(offset));
    expect(budget.usedBytes).toBe(COUNTED(1));
    cache.append(12, 14, at(12));
    expect([cache.sizeInBytes, budget.usedBytes]).toEqual([0, 0]);
    expect(cache.read(12, 100, 1e6, true)).toBeUndefined();
    cache.append(14, 16, at(14));
    expect(cache.read(14, 100, 1e6, true)).toMatchObject({ sizeInBytes: SIZE, nextOffset: 16 });
  });

  it('caches little for a log that has never been read, and resumes after the first read', () => {
    const cache = new TailCache(new TailBudget());
    const add = (offset: number) => cache.append(offset, offset + 1, batch(['x'.repeat(4096)], { baseOffset: offset }));
    for (let offset = 0; offset < 100; offset++) add(offset);
    expect(cache.read(99, 100, 1e6, true)).toBeUndefined();
    for (let offset = 100; offset < 200; offset++) add(offset);
    expect(cache.read(100, 200, 1e6, true)).toMatchObject({ nextOffset: 200 });
  });

  it('drops small appends from a coordinator if nobody reads them, but keeps them if a follower is reading', async () => {
    const tailBudget = new TailBudget();
    const { log } = await openLog({}, { tailBudget });
    for (let count = 0; count < 100; count++) await append(log, batch(['a', 'b']), 'coordinator');
    expect(tailBudget.usedBytes).toBe(0);
    const followed = new TailCache(tailBudget);
    for (let offset = 0; offset < 200; offset += 2) {
      followed.append(offset, offset + 2, at(offset), true);
      expect(followed.read(offset, 200, 1e6, true)?.nextOffset).toBe(offset + 2);
    }
  });

  it('keeps the newest append even if it exceeds the limit, unless it is more than twice the limit', () => {
    const budget = new TailBudget(1e6, 3 * SIZE);
    const cache = new TailCache(budget);
    cache.append(0, 2, at(0));
    cache.append(2, 10, at(2, 4, 6, 8));
    expect([cache.sizeInBytes, budget.usedBytes]).toEqual([COUNTED(4), COUNTED(4)]);
    expect(cache.read(1, 100, 1e6, true)).toBeUndefined();
    expect(cache.read(2, 100, 1e6, true)).toMatchObject({ sizeInBytes: 4 * SIZE, nextOffset: 10 });
    cache.append(10, 24, at(10, 12, 14, 16, 18, 20, 22));
    expect([cache.sizeInBytes, budget.usedBytes]).toEqual([0, 0]);
    expect(cache.read(10, 100, 1e6, true)).toBeUndefined();
  });

  it('evicts the least recently written log when the total cache size exceeds the limit', () => {
    const counted = 256 + LARGE;
    const budget = new TailBudget(3 * counted, 3 * counted);
    const first = new TailCache(budget);
    const second = new TailCache(budget);
    first.append(0, 2, large(0));
    second.append(0, 2, large(0));
    first.append(2, 4, large(2));
    second.append(2, 4, large(2));
    expect([first.sizeInBytes, second.sizeInBytes, budget.usedBytes]).toEqual([0, 2 * counted, 2 * counted]);
  });

  it('returns whole batches from any offset and respects the offset and size limits, even within a multi-batch append', () => {
    const cache = new TailCache(new TailBudget());
    cache.append(0, 6, at(0, 2, 4));
    cache.append(6, 8, at(6));
    const read = (from: number, bound: number, maxBytes: number, minOneMessage = false) => {
      const found = cache.read(from, bound, maxBytes, minOneMessage)!;
      expect(found.records.reduce((sum, { length }) => sum + length, 0)).toBe(found.sizeInBytes);
      const first = found.records[0] === undefined ? undefined : new BatchView(found.records[0]).baseOffset;
      return [first, found.nextOffset, found.sizeInBytes / SIZE];
    };
    expect(read(0, 8, 1e6)).toEqual([0, 8, 4]);
    expect(read(3, 8, 1e6)).toEqual([2, 8, 3]);
    expect(read(3, 5, 1e6)).toEqual([2, 4, 1]);
    expect(read(3, 8, SIZE * 2)).toEqual([2, 6, 2]);
    expect(read(3, 8, SIZE * 3)).toEqual([2, 8, 3]);
    expect(read(3, 8, 1)).toEqual([undefined, 3, 0]);
    expect(read(3, 8, 1, true)).toEqual([2, 4, 1]);
    expect(read(6, 7, 1e6)).toEqual([undefined, 6, 0]);
  });

  it('returns many small appends in few buffers, from any offset', () => {
    const cache = new TailCache(new TailBudget());
    for (let offset = 0; offset < 400; offset += 2) cache.append(offset, offset + 2, at(offset));
    for (let from = 0; from < 400; from++) {
      const base = from - (from % 2);
      const found = cache.read(from, 400, 1e6, false)!;
      expect(new BatchView(found.records[0]!).baseOffset).toBe(base);
      expect([Buffer.concat(found.records).length, found.nextOffset]).toEqual([((400 - base) / 2) * SIZE, 400]);
      expect(found.records.length).toBeLessThanOrEqual(16);
    }
  });

  it('reuses its memory, but only after the last reader has released it', () => {
    const budget = new TailBudget(1e7, 1024 ** 2, new BufferPool({ overwriteFreed: 0xee }));
    const cache = new TailCache(budget);
    const appended = (offset: number) => batch([`${offset % 10}`.repeat(4500)], { baseOffset: offset });
    const memory = new Set<ArrayBufferLike>();
    let held: Buffer | undefined;
    for (let offset = 0; offset < 2000; offset++) {
      cache.append(offset, offset + 1, appended(offset));
      const [records] = cache.read(offset, offset + 1, 1e6, true)!.records;
      expect(records!.equals(appended(offset))).toBe(true);
      memory.add(records!.buffer);
      if (offset === 500) held = records;
      else budget.buffers.release(records!);
    }
    expect(held!.equals(appended(500))).toBe(true);
    // 18 MB were appended.
    expect([...memory].reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(2 * 1024 ** 2);
  });

  it.each([50, 1500, 2500, 4000, 4500])(
    'lets a reader of a key and value of %d bytes hold at most four times as much pooled memory',
    (size) => {
      const cache = new TailCache(new TailBudget());
      for (let offset = 0; offset < 500; offset++) {
        cache.append(offset, offset + 1, batch(['x'.repeat(size)], { baseOffset: offset }));
        const [records] = cache.read(offset, offset + 1, 1e6, true)!.records;
        if (cache.buffers.owns(records!)) expect(records!.buffer.byteLength).toBeLessThanOrEqual(4 * records!.length);
      }
    },
  );

  it('returns what a list of the batches would, for any appends and reads', async () => {
    const step = fc.record({
      sizes: fc.array(fc.constantFrom(1, 300, 5000, 20_000, 70_000), { minLength: 1, maxLength: 3 }),
      gap: fc.nat(2),
      back: fc.nat(40),
      hidden: fc.nat(6),
      maxBytes: fc.constantFrom(1, 6000, 50_000, 1e7),
      minOneMessage: fc.boolean(),
    });
    const check = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const cache = new TailCache(new TailBudget(1e7, 512 * 1024, new BufferPool({ overwriteFreed: 0xee })));
      const all: { bytes: Buffer; nextOffset: number }[] = [];
      let end = 0;
      for (const { sizes, gap, back, hidden, maxBytes, minOneMessage } of steps) {
        const baseOffset = end + gap;
        const added = sizes.map((size, index) => ({
          bytes: batch(['k', 'v'.repeat(size)], { baseOffset: baseOffset + 2 * index }),
          nextOffset: baseOffset + 2 * index + 2,
        }));
        all.push(...added);
        end = added.at(-1)!.nextOffset;
        cache.append(baseOffset, end, Buffer.concat(added.map(({ bytes }) => bytes)));
        expect(cache.read(baseOffset, baseOffset, 0, false)).toBeDefined();

        const from = Math.max(end - 1 - back, 0);
        const bound = end - hidden;
        const found = cache.read(from, bound, maxBytes, minOneMessage);
        if (found === undefined) continue;
        let total = 0;
        const expected = all
          .filter(({ nextOffset }) => nextOffset > from && nextOffset <= bound)
          .filter(({ bytes }, index) => {
            total += bytes.length;
            return total <= maxBytes || (minOneMessage && index === 0);
          });
        expect(Buffer.concat(found.records).equals(Buffer.concat(expected.map(({ bytes }) => bytes)))).toBe(true);
        expect(found.nextOffset).toBe(expected.at(-1)?.nextOffset ?? from);
        for (const records of found.records) cache.buffers.release(records);
      }
    });
    await fc.assert(check, { numRuns: 30, seed: 1 });
  });

  it('does not keep a large request buffer alive when caching a small batch from it', () => {
    const request = Buffer.alloc(64 * 1024);
    const small = batch(['x'.repeat(5000)], { baseOffset: 0 });
    small.copy(request, 100);
    const cache = new TailCache(new TailBudget());
    cache.append(0, 1, request.subarray(100, 100 + small.length));
    const [records] = cache.read(0, 1, 1e6, true)!.records;
    expect(records!.equals(small)).toBe(true);
    expect(records!.buffer.byteLength).toBeLessThan(2 * small.length);
  });

  it('does not retain the pooled memory of a request from which it copied a small batch', () => {
    const budget = new TailBudget();
    const request = budget.buffers.take(256 * 1024);
    at(0).copy(request);
    new TailCache(budget).append(0, 2, request.subarray(0, SIZE));
    budget.buffers.release(request);
    expect(budget.buffers.freeBytes).toBe(256 * 1024);
  });

  it('counts all the memory that it holds, including the free space in its chunks', () => {
    const cache = new TailCache(new TailBudget());
    const kept = new Set<ArrayBufferLike>();
    for (let offset = 0; offset < 60; offset++) {
      cache.append(offset, offset + 1, batch(['x'.repeat(offset % 3 === 0 ? 7500 : 4500)], { baseOffset: offset }));
      kept.add(cache.read(offset, offset + 1, 1e6, true)!.records[0]!.buffer);
    }
    // The pool rounds sizes up by at most a quarter.
    expect([...kept].reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(1.25 * cache.sizeInBytes);
  });
});
