import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BufferPool, MIN_POOLED_BYTES } from '../../../src/common/collections/buffer-pool.ts';

const KIB = 1024;

describe('BufferPool', () => {
  it('reuses a buffer once its last owner has released it, no matter which view of the buffer was used to release it', () => {
    const pool = new BufferPool();
    const first = pool.take(64 * KIB);
    const memory = first.buffer;
    const part = first.subarray(100, 200);
    pool.retain(part);
    pool.release(first);
    expect(pool.take(64 * KIB).buffer).not.toBe(memory);
    pool.release(part);
    expect(pool.freeBytes).toBe(64 * KIB);
    const again = pool.take(60 * KIB);
    expect([again.buffer === memory, again.length, pool.freeBytes]).toEqual([true, 60 * KIB, 0]);
  });

  it('throws if a buffer is released twice', () => {
    const pool = new BufferPool();
    const buffer = pool.take(64 * KIB);
    pool.release(buffer);
    expect(() => pool.release(buffer)).toThrow(RangeError);
  });

  it('uses at most 25% more memory than requested', async () => {
    const pool = new BufferPool();
    const sizes = fc.integer({ min: MIN_POOLED_BYTES, max: 2 * KIB * KIB });
    await fc.assert(
      fc.property(sizes, (bytes) => {
        const buffer = pool.take(bytes);
        expect(buffer.length).toBe(bytes);
        const memoryBytes = buffer.buffer.byteLength;
        expect(memoryBytes).toBeGreaterThanOrEqual(bytes);
        expect(memoryBytes).toBeLessThanOrEqual(bytes * 1.25);
        pool.release(buffer);
      }),
    );
  });

  it('keeps no more free memory than its limit', () => {
    const pool = new BufferPool({ maxFreeBytes: 100 * KIB });
    const first = pool.take(64 * KIB);
    const second = pool.take(64 * KIB);
    pool.release(first);
    pool.release(second);
    expect(pool.freeBytes).toBe(64 * KIB);
    expect(pool.take(64 * KIB).buffer).toBe(first.buffer);
  });

  it('frees a buffer that is too large to keep as soon as its last owner has released it', () => {
    const pool = new BufferPool();
    const buffer = pool.take(24 * KIB * KIB);
    pool.retain(buffer);
    pool.release(buffer);
    expect(buffer.length).toBe(24 * KIB * KIB);
    pool.release(buffer);
    expect([buffer.length, pool.freeBytes]).toEqual([0, 0]);
  });

  it('frees only unused memory when trim() is called', () => {
    const pool = new BufferPool({ overwriteFreed: 0xdd });
    const used = pool.take(64 * KIB);
    const free = pool.take(64 * KIB);
    pool.release(free);
    pool.trim();
    expect(pool.freeBytes).toBe(0);
    expect(pool.take(64 * KIB).buffer).not.toBe(free.buffer);
    pool.release(used);
    expect(pool.take(64 * KIB).buffer).toBe(used.buffer);
  });

  it('ignores the release of a buffer that did not come from the pool, whatever its size', () => {
    const pool = new BufferPool();
    for (const foreign of [Buffer.from('small'), Buffer.alloc(64 * KIB), pool.take(100)]) {
      expect(pool.owns(foreign)).toBe(false);
      pool.retain(foreign);
      pool.release(foreign);
      pool.release(foreign);
    }
    expect(pool.owns(pool.take(64 * KIB).subarray(1, 2))).toBe(true);
    expect(pool.freeBytes).toBe(0);
  });

  it('never hands out memory that is still in use', async () => {
    const step = fc.record({ take: fc.boolean(), bytes: fc.integer({ min: 1, max: 200 * KIB }), which: fc.nat() });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const pool = new BufferPool({ maxFreeBytes: 300 * KIB, overwriteFreed: 0xdd });
        const held: { buffer: Buffer; mark: number }[] = [];
        steps.forEach(({ take, bytes, which }, mark) => {
          if (take) {
            const buffer = pool.take(bytes);
            buffer.fill(mark % 200);
            held.push({ buffer, mark: mark % 200 });
          } else if (held.length > 0) {
            for (const { buffer } of held.splice(which % held.length, 1)) pool.release(buffer);
          }
          for (const { buffer, mark } of held) expect([buffer[0], buffer.at(-1)]).toEqual([mark, mark]);
        });
      }),
    );
  });
});
