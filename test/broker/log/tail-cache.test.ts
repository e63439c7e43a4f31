import { describe, expect, it } from 'vitest';
import { BatchView } from '../../../protocol/records/batch.ts';
import { TailBudget, TailCache } from '../../../src/broker/log/tail-cache.ts';
import { append, batch, openLog } from './fixture.ts';

/** Builds the bytes of one append, with a two-record batch at each of the given base offsets. */
function at(...baseOffsets: number[]): Buffer {
  return Buffer.concat(baseOffsets.map((baseOffset) => batch(['a', 'b'], { baseOffset })));
}

const SIZE = at(0).length;
/** Returns how many bytes an append of this many batches counts towards the cache's size limit. */
const COUNTED = (batches: number): number => 256 + batches * SIZE;

describe('TailCache', () => {
  it('keeps the newest appends within the per-log limit', () => {
    const cache = new TailCache(new TailBudget(1e6, 3 * COUNTED(1)));
    for (let offset = 0; offset < 10; offset += 2) {
      cache.append(offset, offset + 2, at(offset));
      cache.read(offset + 2, 100, 1e6, true);
    }
    expect(cache.sizeInBytes).toBe(3 * COUNTED(1));
    expect(cache.read(3, 100, 1e6, true)).toBeUndefined();
    expect(cache.read(4, 100, 1e6, true)).toMatchObject({ sizeInBytes: 3 * SIZE, nextOffset: 10 });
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
    const budget = new TailBudget(3 * COUNTED(1), 3 * COUNTED(1));
    const [first, second] = [new TailCache(budget), new TailCache(budget)];
    first.append(0, 2, at(0));
    second.append(0, 2, at(0));
    first.append(2, 4, at(2));
    second.append(2, 4, at(2));
    expect([first.sizeInBytes, second.sizeInBytes, budget.usedBytes]).toEqual([0, 2 * COUNTED(1), 2 * COUNTED(1)]);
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

  it('returns many small appends in one buffer, from any offset', () => {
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

  it('concatenates appends into a buffer that is reused once the reader releases it', () => {
    const budget = new TailBudget();
    const cache = new TailCache(budget);
    const appends = Array.from({ length: 17 }, (_, baseOffset) => batch(['v'.repeat(1000)], { baseOffset }));
    for (const [offset, records] of appends.entries()) cache.append(offset, offset + 1, records);
    const [joined] = cache.read(0, 17, 1e6, true)!.records;
    expect(joined).toEqual(Buffer.concat(appends));
    budget.buffers.release(joined!);
    expect(cache.read(0, 17, 1e6, true)!.records[0]!.buffer).toBe(joined!.buffer);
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

  it('retains little memory for small appends, regardless of other allocations between them', () => {
    const cache = new TailCache(new TailBudget());
    const others: Buffer[] = [];
    for (let offset = 0; offset < 200; offset += 2) {
      const request = Buffer.alloc(1000);
      at(offset).copy(request);
      cache.append(offset, offset + 2, request.subarray(0, SIZE));
      others.push(Buffer.allocUnsafe(3000), Buffer.allocUnsafe(3000));
      cache.read(offset + 2, 200, 1e6, true);
    }
    const kept = new Set<ArrayBufferLike>();
    for (let offset = 0; offset < 200; offset += 2)
      kept.add(cache.read(offset, offset + 2, 1e6, true)!.records[0]!.buffer);
    const keptBytes = [...kept].reduce((sum, { byteLength }) => sum + byteLength, 0);
    expect(others).toHaveLength(200);
    expect(keptBytes).toBeLessThan(2 * cache.sizeInBytes);
  });
});
