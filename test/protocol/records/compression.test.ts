import { createRequire } from 'node:module';
import * as zlib from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { wasmLz4 } from '../../../protocol/records/compression/lz4-wasm.ts';
import { portableLz4 } from '../../../protocol/records/compression/portable-blocks.ts';
import { xxhash32 } from '../../../protocol/records/compression/xxhash32.ts';
import { nodeZstd } from '../../../protocol/records/compression/zstd.ts';
import { zstdFrames } from '../../../protocol/records/compression/zstd-frame.ts';
import { wasmZstd } from '../../../protocol/records/compression/zstd-wasm.ts';
import {
  type CompressionType,
  compress,
  compressionCode,
  compressionType,
  decompress,
} from '../../../protocol/records/compression.ts';
import { lz4BlockChecksums, lz4Linked, text, zstdSeveral, zstdStream } from './foreign-frames.ts';

const require = createRequire(import.meta.url);
const snappy: { compressSync(data: Buffer): Buffer } = require('snappy');
const lz4: {
  compressSync(data: Buffer, dictionary?: Buffer): Buffer;
  compressFrameSync(data: Buffer): Buffer;
} = require('lz4-napi');

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'] as const;
const ALL: readonly CompressionType[] = ['none', ...CODECS];

const invalid = expect.objectContaining({ error: 'INVALID_RECORD' });
const tooLarge = expect.objectContaining({ error: 'MESSAGE_TOO_LARGE' });

/**
 * Generates a mix of repetitive and random data, in sizes that range from zero bytes to several compression blocks for
 * any codec.
 */
const data = fc
  .tuple(fc.uint8Array({ maxLength: 300 }), fc.integer({ min: 1, max: 1500 }), fc.uint8Array({ maxLength: 300 }))
  .map(([part, times, tail]) => Buffer.concat([...Array<Uint8Array>(times).fill(part), tail]));

/** Compares buffers without `toEqual`, which takes about a second at these sizes. */
function expectSame(actual: Buffer, expected: Buffer): void {
  expect(actual).toHaveLength(expected.length);
  expect(actual.equals(expected)).toBe(true);
}

describe('compression types', () => {
  it('use Kafka’s codec IDs', () => {
    expect(ALL.map(compressionCode)).toEqual([0, 1, 2, 3, 4]);
    expect([0, 1, 2, 3, 4].map(compressionType)).toEqual(ALL);
  });

  it.each([5, 6, 7])('cannot be looked up with the unknown codec ID %d', (code) => {
    expect(() => compressionType(code)).toThrowError(
      expect.objectContaining({ error: 'UNSUPPORTED_COMPRESSION_TYPE' }),
    );
  });
});

describe.each(ALL)('compression type %s', (type) => {
  it('round-trips arbitrary data', async () => {
    await fc.assert(
      fc.property(data, (bytes) => {
        expect(decompress(type, compress(type, bytes)).equals(bytes)).toBe(true);
      }),
      { numRuns: 60 },
    );
  });

  it('does not allocate a whole block for a small batch', () => {
    const small = Buffer.from(Array.from({ length: 200 }, (_, index) => `{"order":${index}}`).join());
    const compressed = compress(type, small);
    const results = Array.from({ length: 100 }, () => decompress(type, compressed));

    const allocations = [...new Set(results.map(({ buffer }) => buffer))];
    const allocatedBytes = allocations.reduce((sum, { byteLength }) => sum + byteLength, 0);
    expect(allocatedBytes).toBeLessThan(2 * results.length * small.length);
  });
});

describe.each(CODECS)('%s decompression', (type) => {
  const plain = text.subarray(0, 2000);
  const compressed = compress(type, plain);

  it('rejects truncated input unless it ends at a block boundary', () => {
    for (let length = 0; length < compressed.length; length++) {
      let read: Buffer;
      try {
        read = decompress(type, compressed.subarray(0, length));
      } catch (failure) {
        expect(failure, `${length} bytes`).toEqual(invalid);
        continue;
      }
      // Snappy's framing format has no end marker, so a header on its own is a valid empty stream.
      expect(type === 'snappy' && length === 16, `${length} bytes`).toBe(true);
      expect(read).toHaveLength(0);
    }
  });

  it('fails cleanly on random bytes, with or without a valid header', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat({ max: 40 }), (bytes, kept) => {
        const hostile = Buffer.concat([compressed.subarray(0, kept), bytes]);
        try {
          expect(decompress(type, hostile, { maxBytes: 1 << 20 }).length).toBeLessThanOrEqual(1 << 20);
        } catch (failure) {
          expect([invalid, tooLarge]).toContainEqual(failure);
        }
      }),
      { numRuns: 500 },
    );
  });

  it('either rejects input that contains a corrupted byte, or decompresses it without exceeding the size limit', () => {
    for (let at = 0; at < compressed.length; at++) {
      const hostile = Buffer.from(compressed);
      hostile[at] = hostile[at]! ^ 0xff;
      try {
        expect(decompress(type, hostile, { maxBytes: 1 << 20 }).length).toBeLessThanOrEqual(1 << 20);
      } catch (failure) {
        expect([invalid, tooLarge], `byte ${at}`).toContainEqual(failure);
      }
    }
  });

  it('stops decompressing at the size limit', { tags: 'long' }, () => {
    const bomb = compress(type, Buffer.alloc(32 << 20));
    expect(() => decompress(type, bomb, { maxBytes: 1 << 20 })).toThrowError(tooLarge);
    expect(() => decompress(type, bomb, { maxBytes: (32 << 20) - 1 })).toThrowError(tooLarge);
    expect(decompress(type, bomb, { maxBytes: 32 << 20 })).toHaveLength(32 << 20);
    expect(decompress(type, compressed)).toEqual(plain);
  });
});

describe('gzip', () => {
  it('honours the compression level, and decompresses several concatenated gzip members', () => {
    const [fast, small] = [1, 9].map((level) => compress('gzip', text, { level }));
    expect(small!.length).toBeLessThan(fast!.length);
    expectSame(decompress('gzip', Buffer.concat([fast!, small!])), Buffer.concat([text, text]));
  });
});

describe('snappy', () => {
  it('reads raw, unframed data', () => {
    expectSame(decompress('snappy', snappy.compressSync(text)), text);
  });

  it('reads concatenated framed streams', () => {
    const stream = compress('snappy', text);
    expectSame(decompress('snappy', Buffer.concat([stream, stream])), Buffer.concat([text, text]));
  });

  it.each([
    ['a block of 2 GiB', '82534e41505059000000000100000001 7fffffff 00'],
    ['a negative block size', '82534e41505059000000000100000001 ffffffff 00'],
    ['a block that claims 4 GiB', '82534e41505059000000000100000001 00000006 ffffffff0f00'],
    ['raw bytes that claim 200 MiB', '80 80 80 64 00'],
    ['an unterminated size varint', 'ffffffffffffffff'],
    ['empty input', ''],
  ])('rejects %s', (_, hex) => {
    const bytes = Buffer.from(hex.replaceAll(' ', ''), 'hex');
    expect(() => decompress('snappy', bytes, { maxBytes: 2 ** 40 })).toThrowError(invalid);
  });
});

describe('lz4 at a non-default level', () => {
  const native: { decompressFrameSync(frame: Buffer): Buffer } = require('lz4-napi');
  const levels = fc.constantFrom(1, 2, 4, 8, 12, 17);

  it('produces output that both our decoder and the native library can decompress', async () => {
    await fc.assert(
      fc.property(data, levels, (bytes, level) => {
        const frame = compress('lz4', bytes, { level });
        expectSame(decompress('lz4', frame), bytes);
        expectSame(native.decompressFrameSync(frame), bytes);
      }),
      { numRuns: 100 },
    );
  });

  it('writes the same header as Kafka, including the incorrect checksum that Kafka uses for magic 0 messages', () => {
    const header = (magic: number) =>
      compress('lz4', Buffer.from('a'), { level: 3, magic }).subarray(0, 7).toString('hex');
    expect([header(2), header(0)]).toEqual(['04224d18604082', '04224d1860401a']);
  });
});

describe('lz4', () => {
  it('rejects frames with linked blocks, which Java consumers cannot read', () => {
    expect(() => decompress('lz4', lz4Linked)).toThrowError(/linked blocks.*independent blocks/);
  });

  it('verifies block checksums', () => {
    expectSame(decompress('lz4', lz4BlockChecksums), text);
    const wrong = Buffer.from(lz4BlockChecksums);
    wrong[30] = wrong[30]! ^ 1;
    expect(() => decompress('lz4', wrong)).toThrowError(/checksum/);
  });

  it("includes the frame's magic number in the header checksum when the message format is v0, as Kafka did", () => {
    // Both headers come from Kafka's golden vectors: flags 0x60, block descriptor 0x40.
    expect(compress('lz4', Buffer.from('a'), { magic: 0 }).subarray(0, 7).toString('hex')).toBe('04224d1860401a');
    expect(compress('lz4', Buffer.from('a'), { magic: 2 }).subarray(0, 7).toString('hex')).toBe('04224d18604082');
    const broken = compress('lz4', text, { magic: 0 });
    expectSame(decompress('lz4', broken, { magic: 0 }), text);
    expect(() => decompress('lz4', broken, { magic: 1 })).toThrowError(/header checksum/);
  });

  it('xxhash32 matches the reference values', () => {
    expect(xxhash32(Buffer.from(''))).toBe(0x02cc5d05);
    expect(xxhash32(Buffer.from('a'))).toBe(0x550d7456);
    expect(xxhash32(Buffer.from('abc'))).toBe(0x32d153ff);
    expect(xxhash32(Buffer.from('Nobody inspects the spammish repetition'))).toBe(0xe2293b2f);
  });
});

describe.each([
  ['WebAssembly', wasmLz4()],
  ['JavaScript', portableLz4()],
])('the LZ4 block decoder in %s', (_, decodeBlock) => {
  const BLOCK_SIZES = [2 ** 16, 2 ** 18, 2 ** 20, 2 ** 22];
  const blockOf = (bytes: Buffer): Buffer => lz4.compressSync(bytes).subarray(4);
  const roundTrip = (bytes: Buffer, blockBytes = 2 ** 22): Buffer =>
    Buffer.from(decodeBlock(blockOf(bytes), blockBytes)!);

  it('reads blocks written by the native library', async () => {
    await fc.assert(
      fc.property(data, (bytes) => expectSame(roundTrip(bytes), bytes)),
      { numRuns: 60 },
    );
  });

  it('decompresses back-references that overlap the bytes they produce, for every small offset', () => {
    for (let period = 1; period < 12; period++) {
      for (const length of [...Array.from({ length: 30 }, (_, at) => 5 + at), 47, 300]) {
        const bytes = Buffer.concat([
          Buffer.alloc(length, 'abcdefghijkl'.slice(0, period)),
          Buffer.from('mnopqrstuvwxyz'),
        ]);
        expectSame(roundTrip(bytes), bytes);
      }
    }
  });

  it.each(BLOCK_SIZES)('fills a block of %d bytes, and rejects one byte more', (blockBytes) => {
    const bytes = Buffer.alloc(blockBytes + 1, text);
    expect(decodeBlock(blockOf(bytes), blockBytes)).toBeUndefined();
    expectSame(roundTrip(bytes.subarray(1), blockBytes), bytes.subarray(1));
  });

  it('remains usable after any malformed block', async () => {
    const valid = text.subarray(0, 1000);
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 60 }), fc.constantFrom(...BLOCK_SIZES), (bytes, size) => {
        decodeBlock(Buffer.from(bytes), size);
        expectSame(roundTrip(valid, size), valid);
      }),
      { numRuns: 500 },
    );
  });

  it('does not reveal the previous block through a match that is outside its own output', () => {
    for (const distance of [0, 2, 100]) {
      for (const extraLength of [0, 1, 30, 254]) {
        roundTrip(Buffer.alloc(1000, 'S'));
        // One literal, the match, and the last literals.
        const block = Buffer.concat([Buffer.of(0x1f, 0x61, distance, 0, extraLength, 0xc0), Buffer.alloc(12, 'z')]);
        expect(Buffer.from(decodeBlock(block, 2 ** 16) ?? []).toString()).not.toContain('S');
      }
    }
  });
});

describe('zstd', () => {
  const node = nodeZstd();
  const implementations = node === undefined ? [wasmZstd()] : [wasmZstd(), node];

  it('uses Node’s built-in implementation when available', () => {
    expect(node !== undefined).toBe('zstdCompressSync' in zlib);
  });

  it.each(implementations)(
    'reads concatenated frames and frames without a content size (implementation %#)',
    (zstd) => {
      expectSame(zstd.decompress(zstdStream, text.length), text);
      expectSame(zstd.decompress(zstdSeveral, 1 << 20), text);
      expect(() => zstd.decompress(zstdStream, text.length - 1)).toThrowError(tooLarge);
    },
  );

  it.each(implementations)(
    'decompresses the output of every implementation at every compression level (implementation %#)',
    (zstd) => {
      for (const writer of implementations) {
        for (const level of [-5, 1, 3, 19]) expectSame(zstd.decompress(writer.compress(text, level), 1 << 20), text);
      }
    },
  );

  it.each(implementations)('remains usable after decompression failures (implementation %#)', (zstd) => {
    const broken = Buffer.from(zstdStream);
    broken[40] = broken[40]! ^ 0xff;
    for (let i = 0; i < 100; i++) expect(() => zstd.decompress(broken, 1 << 20)).toThrowError(invalid);
    expectSame(zstd.decompress(zstdStream, 1 << 20), text);
  });

  it('computes the maximum decompressed size of a frame from its blocks instead of trusting the declared content size', () => {
    const [frame] = zstdFrames(zstdStream);
    expect(frame).toMatchObject({ start: 0, end: zstdStream.length });
    expect(frame!.bound).toBeGreaterThanOrEqual(text.length);
    expect(frame!.bound).toBeLessThanOrEqual(text.length + 2 * 128 * 1024);
    // A single-segment frame that claims 2^62 bytes of content and has one raw block of one byte.
    const liar = Buffer.from('28b52ffde0000000000000004009000061', 'hex');
    expect(zstdFrames(liar)).toMatchObject([{ start: 0, end: liar.length, bound: 1 }]);
    for (const zstd of implementations) expect(() => zstd.decompress(liar, 1 << 20)).toThrowError(invalid);
  });

  it('does not trust a declared content size of 0', () => {
    // A single-segment frame that claims to be empty, and has one block that repeats a byte 1,000 times.
    const liar = Buffer.from('28b52ffd2000431f0061', 'hex');
    expect(zstdFrames(liar)).toMatchObject([{ bound: 1000 }]);
    for (const zstd of implementations) expect(() => zstd.decompress(liar, 1 << 20)).toThrowError(invalid);
  });

  it.each([-131073, 23, 1.5])('rejects the invalid compression level %d', (level) => {
    expect(() => compress('zstd', text, { level })).toThrowError(expect.objectContaining({ error: 'INVALID_CONFIG' }));
  });
});

describe('padding that expands to almost nothing', () => {
  const one = Buffer.from('a');

  it.each(['zstd', 'snappy'] as const)('%s data may have 1,000 tiny frames or blocks, but not more', (codec) => {
    const repeated = (count: number) => Buffer.concat(Array(count).fill(compress(codec, one)));
    expect(decompress(codec, repeated(1000)).toString()).toBe('a'.repeat(1000));
    expect(() => decompress(codec, repeated(1010))).toThrow(/too many/);
  });

  it("snappy data may have any number of blocks of snappy-java's smallest size", () => {
    const blocks = Buffer.concat(Array(3000).fill(compress('snappy', Buffer.alloc(1024))));
    expect(decompress('snappy', blocks)).toHaveLength(3000 * 1024);
  });
});

it('a gzip trailer that understates the size does not make zlib allocate millions of chunks', () => {
  const members = Buffer.concat([zlib.gzipSync(Buffer.alloc(8 * 1024 ** 2)), zlib.gzipSync('a')]);
  const concat = vi.spyOn(Buffer, 'concat');
  onTestFinished(() => concat.mockRestore());
  expect(decompress('gzip', members).length).toBe(8 * 1024 ** 2 + 1);
  // Deflate expands its input 1,032 times at most.
  expect(Math.max(...concat.mock.calls.map(([chunks]) => chunks.length))).toBeLessThanOrEqual(1033);
});
