/**
 * A decoder's result depends only on its input. Decoders and their memory are shared by all topics and principals, so
 * nothing of one batch may affect the next. The `codecs-shipped` suite runs this file on the Node version that we ship.
 */
import { createCipheriv, createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import { decompress as decompressWithFzstd } from 'fzstd';
import { expect, test } from 'vitest';
import { decompressGzip } from '../../../protocol/records/compression/gzip.ts';
import { decompressLz4 } from '../../../protocol/records/compression/lz4.ts';
import { type Lz4BlockDecoder, wasmLz4 } from '../../../protocol/records/compression/lz4-wasm.ts';
import {
  compressLz4Block,
  compressSnappyBlock,
  decompressSnappyBlock,
  portableLz4,
} from '../../../protocol/records/compression/portable-blocks.ts';
import { decompressSnappy } from '../../../protocol/records/compression/snappy.ts';
import { nodeZstd } from '../../../protocol/records/compression/zstd.ts';
import { zstdBound } from '../../../protocol/records/compression/zstd-frame.ts';
import { wasmZstd, type Zstd } from '../../../protocol/records/compression/zstd-wasm.ts';
import { type CompressionType, compress } from '../../../protocol/records/compression.ts';

type Decode = (input: Buffer, maxBytes: number) => Uint8Array | undefined;

interface Implementation {
  readonly name: string;
  /** Returns a decoder with a state of its own, if the implementation has any. */
  readonly create: () => Decode;
  /** Generates valid inputs, or inputs that differ from those only in a header. */
  readonly inputs: (contents: readonly Buffer[]) => fc.Arbitrary<Buffer>;
}

const KIB = 1024;
const MAX_BYTES = 2048 * KIB;

/** Text over a small alphabet, in which pieces repeat at short and long distances. The seed selects the alphabet. */
function contentOf(seed: number, size: number): Buffer {
  const noise = createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16)).update(Buffer.alloc(size));
  const content = Buffer.from(noise.map((byte) => seed * 16 + (byte % 16)));
  for (let at = 200; at + 100 < size; at += 200) {
    const from = noise.readUInt32LE(at) % (at - 100);
    content.copy(content, at, from, from + 100);
  }
  return content;
}

const contentsOf = (seed: number): Buffer[] => [300, 5 * KIB, 60 * KIB, 700 * KIB].map((size) => contentOf(seed, size));

const compressedWith = (type: CompressionType) => (contents: readonly Buffer[]) =>
  fc.constantFrom(...contents.map((content) => compress(type, content)));

/** A block has at most 64 KiB. */
const blocksOf = (compressBlock: (content: Buffer) => Buffer) => (contents: readonly Buffer[]) =>
  fc.constantFrom(...contents.map((content) => compressBlock(content.subarray(0, 64 * KIB))));

/** Generates each header of RFC 8878: with or without a content size, and with a window of 1 KiB to 8 MiB. */
function zstdInputs(contents: readonly Buffer[]): fc.Arbitrary<Buffer> {
  const frames = contents.map((content) => ({ frame: compress('zstd', content), size: content.length }));
  const withHeader = fc
    .tuple(fc.constantFrom(...frames), fc.constantFrom(10, 14, 17, 18, 19, 21, 23), fc.boolean())
    .map(([{ frame, size }, windowLog, hasSize]) => {
      const header = Buffer.of(...frame.subarray(0, 4), hasSize ? 0x80 : 0, (windowLog - 10) << 3, 0, 0, 0, 0);
      header.writeUInt32LE(size, 6);
      // The encoder writes a single segment, whose size field has 1, 2 or 4 bytes.
      const blocks = frame.subarray(5 + 2 ** (frame[4]! >> 6));
      return Buffer.concat([header.subarray(0, hasSize ? 10 : 6), blocks]);
    });
  const original = fc.constantFrom(...frames.map(({ frame }) => frame));
  return fc.oneof({ arbitrary: withHeader, weight: 4 }, original);
}

const zstd = (name: string, create: () => Zstd): Implementation => ({
  name: `zstd in ${name}`,
  create() {
    const decoder = create();
    return (input, maxBytes) => decoder.decompress(input, maxBytes, true);
  },
  inputs: zstdInputs,
});

const lz4Blocks = (name: string, create: () => Lz4BlockDecoder): Implementation => ({
  name: `LZ4 blocks in ${name}`,
  create() {
    const decodeBlock = create();
    return (input) => decodeBlock(input, 64 * KIB);
  },
  inputs: blocksOf(compressLz4Block),
});

const snappyLibrary: { compressSync(data: Buffer): Buffer } = createRequire(import.meta.url)('snappy');

const implementations: Implementation[] = [
  { name: 'gzip', create: () => decompressGzip, inputs: compressedWith('gzip') },
  {
    name: 'snappy streams',
    create: () => (input, maxBytes) => decompressSnappy(input, maxBytes, true),
    inputs: compressedWith('snappy'),
  },
  {
    name: 'snappy blocks in the native library',
    create: () => (input, maxBytes) => decompressSnappy(input, maxBytes, true),
    inputs: blocksOf((content) => snappyLibrary.compressSync(content)),
  },
  {
    name: 'snappy blocks in JavaScript',
    create: () => (input) => decompressSnappyBlock(input, 5 * KIB),
    inputs: (contents) => blocksOf(compressSnappyBlock)(contents.filter(({ length }) => length === 5 * KIB)),
  },
  {
    name: 'LZ4 frames',
    create: () => (input, maxBytes) => decompressLz4(input, maxBytes, false, true),
    inputs: compressedWith('lz4'),
  },
  lz4Blocks('WebAssembly', wasmLz4),
  lz4Blocks('JavaScript', portableLz4),
  zstd('WebAssembly', wasmZstd),
  ...(nodeZstd() === undefined ? [] : [zstd('Node', () => nodeZstd()!)]),
  {
    name: 'zstd in JavaScript',
    create: () => (input) => (zstdBound(input) > MAX_BYTES ? undefined : decompressWithFzstd(input)),
    // This decoder is slow, and allocates the size that a header declares.
    inputs: (contents) => compressedWith('zstd')(contents.slice(0, 2)),
  },
];

/** Returns a hash of the content, or the error. */
function outcomeOf(decode: Decode, input: Buffer, maxBytes = MAX_BYTES): string {
  try {
    const content = decode(input, maxBytes);
    return content === undefined ? 'malformed' : `content ${createHash('sha1').update(content).digest('hex')}`;
  } catch (failure) {
    return String(failure);
  }
}

const mutations = fc.array(fc.record({ at: fc.oneof(fc.nat(40), fc.nat()), byte: fc.nat(255) }), { maxLength: 2 });
const limits = fc.constantFrom(MAX_BYTES, MAX_BYTES, 256 * KIB, 4 * KIB);

test.each(implementations)('$name: an input decodes the same whatever came before it', async ({ create, inputs }) => {
  const first = create();
  const second = create();
  const earlierInputs = fc.tuple(inputs(contentsOf(1)), inputs(contentsOf(2)));
  let accepted = 0;
  let rejected = 0;

  await fc.assert(
    fc.property(earlierInputs, inputs(contentsOf(3)), mutations, limits, (earlier, original, changes, maxBytes) => {
      const input = Buffer.from(original);
      for (const { at, byte } of changes) input[at % input.length] = byte;

      outcomeOf(first, earlier[0]);
      const outcome = outcomeOf(first, input, maxBytes);
      outcomeOf(second, earlier[1]);
      expect(outcomeOf(second, input, maxBytes)).toBe(outcome);

      if (outcome.startsWith('content')) accepted++;
      else rejected++;
    }),
    { numRuns: 400, endOnFailure: true },
  );
  expect(Math.min(accepted, rejected)).toBeGreaterThan(20);
});
