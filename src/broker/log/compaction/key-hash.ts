import { hash } from 'node:crypto';
import { systemRandom } from '../../../common/platform/random.ts';

const OUTPUT_64 = 0xee;
const COMPRESSION_ROUNDS = 2;
const FINAL_ROUNDS = 4;
const MAX_BYTES = 128;

/** A record's key, which is `bytes[start, end)`. */
export interface Key {
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

/**
 * Hashes keys to 128 bits by applying HalfSipHash-2-4 (Aumasson and Bernstein) twice, each time with a random secret.
 * Collisions cannot be crafted without the secrets. Among 10^9 keys, the collision probability is 10^-21. For short
 * keys this is several times faster than SHA-256 from `node:crypto`, which is used for long keys (ADR 0004).
 */
export class KeyHash {
  readonly #words = new Uint32Array(4);
  readonly #secret: Int32Array;

  /** @param secret the hash's random secret, as four 32-bit words */
  constructor(secret = Int32Array.from({ length: 4 }, () => systemRandom.bytes(4).readInt32LE())) {
    this.#secret = secret;
  }

  /** Hashes a key. The returned array is reused by every call. */
  of(key: Key): Uint32Array {
    const words = this.#words;
    if (key.end - key.start > MAX_BYTES) {
      const digest = hash('sha256', key.bytes.subarray(key.start, key.end), 'buffer');
      for (let at = 0; at < words.length; at++) words[at] = digest.readUInt32LE(4 * at);
      return words;
    }
    const secret = this.#secret;
    halfSipHash(key, secret[0]!, secret[1]!, words, 0);
    halfSipHash(key, secret[2]!, secret[3]!, words, 2);
    return words;
  }
}

/**
 * Hashes a key, and writes the two 32-bit result words to the array `into`, starting at index `at`. The hash state is
 * kept in local variables, which is twice as fast as using fields.
 */
function halfSipHash({ bytes: data, start, end }: Key, k0: number, k1: number, into: Uint32Array, at: number): void {
  const length = end - start;
  const wholeWords = length >> 2;

  let v0 = k0;
  let v1 = k1 ^ OUTPUT_64;
  let v2 = 0x6c796765 ^ k0;
  let v3 = 0x74656462 ^ k1;

  // Run one step for each 32-bit input word, plus two finalization steps. The last input word contains the data length.
  for (let step = 0; step <= wholeWords + 2; step++) {
    let word = 0;
    let rounds = COMPRESSION_ROUNDS;
    if (step < wholeWords) {
      const from = start + step * 4;
      word = data[from]! | (data[from + 1]! << 8) | (data[from + 2]! << 16) | (data[from + 3]! << 24);
    } else if (step === wholeWords) {
      word = length << 24;
      for (let from = wholeWords * 4; from < length; from++) word |= data[start + from]! << (8 * (from & 3));
    } else {
      rounds = FINAL_ROUNDS;
      if (step === wholeWords + 1) v2 ^= OUTPUT_64;
      else v1 ^= 0xdd;
    }

    v3 ^= word;
    for (let round = 0; round < rounds; round++) {
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
    }
    v0 ^= word;

    if (step > wholeWords) into[at + step - wholeWords - 1] = v1 ^ v3;
  }
}
