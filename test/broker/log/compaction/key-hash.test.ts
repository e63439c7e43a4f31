import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { KeyHash } from '../../../../src/broker/log/compaction/key-hash.ts';
import { keyOf } from './keys.ts';

/**
 * The first test vectors of the HalfSipHash-2-4 reference implementation. The input bytes are 0, 1, 2 and so on, and
 * the key bytes are 0 to 7.
 */
const VECTORS = [
  '218d1f59b9b83cc8',
  'be552412f8387315',
  '064f39ef7c50eb57',
  'ce0f1a45f7060679',
  'd5e78a175be52ea1',
  'cb9d7c3f2f3db580',
  'ce3e91358aa2bc25',
  'ff202728b07bc684',
  'edfee820bce4858c',
  '5b51cccc13888307',
];
const KEY = [0x03020100, 0x07060504] as const;

const hex = (words: Uint32Array) => Buffer.from(words.buffer, 0, 16).toString('hex');
const counting = (bytes: number) => keyOf(Buffer.from(Array.from({ length: bytes }, (_, at) => at & 0xff)));

describe('KeyHash', () => {
  it('matches the HalfSipHash test vectors with either half of its secret as the hash key', () => {
    const same = new KeyHash(Int32Array.of(...KEY, ...KEY));
    VECTORS.forEach((vector, bytes) => {
      expect(hex(same.of(counting(bytes)))).toBe(vector + vector);
    });
    const one = new KeyHash(Int32Array.of(...KEY, 1, 2));
    const other = new KeyHash(Int32Array.of(1, 2, ...KEY));
    const key = counting(9);
    expect(hex(one.of(key)).slice(0, 16)).toBe(VECTORS[9]);
    expect(hex(other.of(key)).slice(16)).toBe(VECTORS[9]);
    expect(hex(one.of(key)).slice(16)).toBe(hex(other.of(key)).slice(0, 16));
  });

  it('uses a prefix of the SHA-256 digest as the hash of a long key', () => {
    const key = counting(129);
    expect(hex(new KeyHash().of(key))).toBe(
      createHash('sha256').update(key.bytes.subarray(key.start, key.end)).digest('hex').slice(0, 32),
    );
  });

  it('uses a different secret for each instance', () => {
    expect(hex(new KeyHash().of(counting(5)))).not.toBe(hex(new KeyHash().of(counting(5))));
  });
});
