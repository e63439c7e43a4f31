import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OffsetMap } from '../../../../src/broker/log/compaction/offset-map.ts';
import { keyOf } from './keys.ts';

function put(map: OffsetMap, key: Buffer, offset: number): number {
  if (map.needsGrowth) for (const _ of map.grow());
  return map.put(keyOf(key), offset);
}

describe('OffsetMap', () => {
  it('behaves like a Map, even when it is almost full', { tags: 'long' }, async () => {
    const operations = fc.array(fc.record({ key: fc.nat(2000), offset: fc.nat(2 ** 40) }), {
      minLength: 500,
      maxLength: 4000,
    });
    await fc.assert(
      fc.property(operations, fc.integer({ min: 2001, max: 5000 }), (puts, slots) => {
        const map = new OffsetMap(slots * 24);
        const model = new Map<string, number>();
        for (const { key, offset } of puts) {
          expect(put(map, Buffer.from(`${key}`), offset)).toBe(model.get(`${key}`) ?? -1);
          model.set(`${key}`, offset);
          expect(map.latestOffset).toBe(offset);
        }
        expect([map.size, map.slots]).toEqual([model.size, slots]);
        for (let key = 0; key <= 2100; key++) {
          expect(map.get(keyOf(Buffer.from(`${key}`)))).toBe(model.get(`${key}`) ?? -1);
        }
      }),
      { numRuns: 20 },
    );
  });

  it('takes at most a quarter more than its maximum size while it grows', () => {
    const maxBytes = 12 * 1024 ** 2;
    const before = process.memoryUsage().arrayBuffers;
    const map = new OffsetMap(maxBytes);
    const key = Buffer.alloc(4);
    let peak = 0;
    while (map.size < 0.6 * map.slots) {
      if (map.needsGrowth) for (const _ of map.grow()) peak = Math.max(peak, process.memoryUsage().arrayBuffers);
      key.writeInt32BE(map.size);
      map.put({ bytes: key, start: 0, end: 4 }, map.size);
    }
    expect(peak - before).toBeLessThan(1.25 * maxBytes);
  });

  it('can hold exactly one key for every 24 bytes of memory that it is given', () => {
    const map = new OffsetMap(24 * 10 + 23);
    for (let key = 0; key < 10; key++) put(map, Buffer.from([key]), key);
    expect(() => put(map, Buffer.from([10]), 10)).toThrow(RangeError);
    expect(map.get(keyOf(Buffer.from([9])))).toBe(9);
    expect(map.get(keyOf(Buffer.from([10])))).toBe(-1);
  });
});
