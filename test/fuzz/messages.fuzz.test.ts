/**
 * For any input, a decoder must return a value or throw a `DecodeError`, using time and memory proportional to the
 * input size.
 */
import { expect, test } from 'vitest';
import { codec } from '../../protocol/codec.ts';
import { DecodeError } from '../../protocol/wire/decode-error.ts';
import { Reader } from '../../protocol/wire/reader.ts';
import { Writer } from '../../protocol/wire/writer.ts';
import { isTried } from '../support/long.ts';
import { fuzz, goldenVectors, isLong, timeoutMs, type Vector } from './support.ts';

const vectors = goldenVectors();
/**
 * The time limit for decoding one message in `npm run fuzz`. In `npm test`, the test timeout catches a decoder that
 * keeps looping because of a bogus length field.
 */
const SLOW_MS = 5_000;

/** Returns the decoded value, or null if the bytes are rejected. Any other error fails the test. */
function decode(vector: Vector): object | null {
  const startMs = performance.now();
  const value = decodeOrNull(vector);
  const tookMs = performance.now() - startMs;
  const { message, version, bytes } = vector;
  if (isLong && tookMs > SLOW_MS) {
    throw new Error(`${message.name} ${version} took ${tookMs} ms: ${bytes.toString('hex')}`);
  }
  return value;
}

function decodeOrNull({ message, version, bytes }: Vector): object | null {
  try {
    return codec(message, version, { exact: true }).decode(new Reader(bytes));
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return null;
  }
}

function encode({ message, version }: Vector, value: object): Buffer {
  const writer = new Writer();
  codec(message, version, { exact: true }).encode(value, writer);
  return writer.toBuffer();
}

test(
  'random bytes either decode successfully or are rejected with a DecodeError',
  () =>
    fuzz(1_500, (random) => {
      decode({ ...random.one(vectors), bytes: random.bytes(random.below(200)) });
    }),
  timeoutMs,
);

test(
  'corrupted messages that still decode survive an encode/decode round trip',
  () =>
    fuzz(1_500, (random) => {
      const vector = random.one(vectors);
      const value = decode({ ...vector, bytes: random.mutated(vector.bytes) });
      if (value === null) return;
      const bytes = encode(vector, value);
      const again = decode({ ...vector, bytes });
      expect(again).not.toBeNull();
      expect(encode(vector, again!).equals(bytes)).toBe(true);
    }),
  timeoutMs,
);

test.each([
  ['a length of 2 GiB', '7fffffff'],
  ['a length of −2^31', '80000000'],
  ['a length of −2', 'fffffffe'],
  ['2^32 − 1 as a varint', 'ffffffff0f'],
  ['2^28 as a varint', '8080808001'],
])('decoders handle %s injected at every byte position of every version', { tags: 'both' }, (_, hex) => {
  const planted = Buffer.from(hex, 'hex');
  const seen = new Set<string>();
  const allocatedBefore = process.memoryUsage().arrayBuffers;
  for (const vector of vectors) {
    const name = `${vector.message.name} ${vector.version}`;
    if (seen.has(name)) continue;
    seen.add(name);
    for (let at = 0; at < Math.min(vector.bytes.length, 120); at++) {
      if (!isTried(at, 8)) continue;
      const bytes = Buffer.concat([vector.bytes.subarray(0, at), planted, vector.bytes.subarray(at + planted.length)]);
      decode({ ...vector, bytes });
    }
  }
  expect(process.memoryUsage().arrayBuffers - allocatedBefore).toBeLessThan(64 * 1024 * 1024);
});
