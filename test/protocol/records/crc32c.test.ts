import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { crc32, crc32c } from '../../../protocol/records/crc32c.ts';

const check = Buffer.from('123456789');

describe('crc32c', () => {
  it('matches the standard CRC-32C check value and the RFC 3720 test vectors', () => {
    expect(crc32c(check)).toBe(0xe3069283);
    expect(crc32c(Buffer.alloc(32))).toBe(0x8a9136aa);
    expect(crc32c(Buffer.alloc(32, 0xff))).toBe(0x62a8ab43);
    expect(crc32c(Buffer.from(Array.from({ length: 32 }, (_, i) => i)))).toBe(0x46dd794e);
    expect(crc32c(Buffer.alloc(0))).toBe(0);
  });

  it('returns the same result from both libraries for any buffer range', async () => {
    crc32c(Buffer.alloc(128 * 1024)); // Checksumming a large buffer causes the native library to be loaded.
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 600, size: 'max' }), fc.nat({ max: 40 }), (bytes, from) => {
        const data = Buffer.concat([Buffer.alloc(from, 1), bytes, Buffer.from([2, 3])]);
        expect(crc32c(data, from, from + bytes.length)).toBe(bitwise(bytes));
      }),
    );
  });

  it('is correct for input sizes near the thresholds at which the native library starts to process three blocks in parallel', () => {
    crc32c(Buffer.alloc(128 * 1024));
    const data = Buffer.from(Array.from({ length: 100_000 }, (_, i) => Math.imul(i, 0x9e3779b1) >>> 24));
    for (const part of [767, 768, 769, 1024, 4096, 24_575, 24_576, 24_577, 65_536, 99_999]) {
      expect(crc32c(data, 1, 1 + part)).toBe(bitwise(data.subarray(1, 1 + part)));
    }
  });
});

describe('crc32', () => {
  it('matches the CRC-32 check value', () => {
    expect(crc32(Buffer.concat([Buffer.from('x'), check, Buffer.from('y')]), 1, 10)).toBe(0xcbf43926);
  });
});

/** A reference implementation that computes the checksum one bit at a time. */
function bitwise(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) !== 0 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return (crc ^ 0xffffffff) >>> 0;
}
