/** The JavaScript fallbacks of the native libraries, each compared with the library that it replaces. */
import { createRequire, Module } from 'node:module';
import * as fc from 'fast-check';
import snappyjs from 'snappyjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { xxh3 } from '../../../src/broker/coordinator/group/xxh3.ts';

const require = createRequire(import.meta.url);
const NATIVE = ['snappy', 'lz4-napi', '@node-rs/xxhash', '@node-rs/crc32'];
const snappy = require('snappy');
const lz4 = require('lz4-napi');
const xxhash = require('@node-rs/xxhash');
const crc = require('@node-rs/crc32');

/** Runs of repeated random pieces, so that there are literals and matches of all lengths. */
const contents = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 300, size: 'max' }), fc.constantFrom(1, 1, 2, 7, 400)))
  .map((runs) => Buffer.concat(runs.flatMap(([piece, times]) => Array<Uint8Array>(times).fill(piece))));
const RUNS = { numRuns: 40 };

it('xxh3 equals the native hash at every length', () => {
  const data = Buffer.from(Array.from({ length: 2200 }, (_, at) => (at * at * 31 + 7) % 251));
  const lengths = Array.from({ length: data.length - 3 }, (_, at) => at + 4);
  const differs = (length: number) => xxh3(data.subarray(0, length)) !== xxhash.xxh3.xxh64(data.subarray(0, length));
  expect(lengths.filter(differs)).toEqual([]);
});

describe('if no native library loads', () => {
  const refused = new Set<string>();
  beforeAll(() => {
    const original = Module.prototype.require;
    vi.spyOn(Module.prototype, 'require').mockImplementation(function (this: Module, name: string) {
      if (!NATIVE.includes(name)) return original.call(this, name);
      refused.add(name);
      throw new Error('The specified module could not be found.');
    });
  });
  afterAll(() => void vi.restoreAllMocks());

  /** Imports a separate instance of a module, because the shared one may have loaded its library already. */
  const fresh = (path: string) => import(/* @vite-ignore */ `../../../${path}?portable`);

  it('snappy blocks are exchanged with the native library', async () => {
    const { compressSnappy, decompressSnappy } = await fresh('protocol/records/compression/snappy.ts');
    const check = (data: Buffer): void => {
      for (const compress of [snappy.compressSync, snappyjs.compress]) {
        expect(decompressSnappy(compress(data), data.length).equals(data)).toBe(true);
      }
      // One block follows the 16 bytes of the stream header and the 4 bytes of its length.
      const piece = data.subarray(0, 32 * 1024);
      if (piece.length > 0) expect(snappy.uncompressSync(compressSnappy(piece).subarray(20)).equals(piece)).toBe(true);
    };
    await fc.assert(fc.property(contents, check), RUNS);
    expect(compressSnappy(Buffer.alloc(10_000)).length).toBeLessThan(1000);
    expect(refused).toContain('snappy');
  });

  it('a damaged snappy block is rejected if the native library rejects it', async () => {
    const { decompressSnappy } = await fresh('protocol/records/compression/snappy.ts');
    const block: Buffer = snappy.compressSync(Buffer.from('abcdabcdabcd, and abcd again and again'.repeat(3)));
    const outcome = (decompress: () => Buffer): string => {
      try {
        return decompress().toString('hex');
      } catch {
        return 'rejected';
      }
    };
    for (let at = 1; at < block.length; at++) {
      const changed = [0, 1, 2, 3, 0xf0, 0xfc, 0xff].map((byte) => Buffer.from(block).fill(byte, at, at + 1));
      for (const damaged of [...changed, block.subarray(0, at)]) {
        expect(outcome(() => decompressSnappy(damaged, 1000))).toBe(outcome(() => snappy.uncompressSync(damaged)));
      }
    }
  });

  it('the native library reads LZ4 frames', async () => {
    const { compressLz4 } = await fresh('protocol/records/compression/lz4.ts');
    const check = (data: Buffer): boolean => lz4.decompressFrameSync(compressLz4(data)).equals(data);
    await fc.assert(fc.property(contents, check), RUNS);
    expect(compressLz4(Buffer.alloc(10_000)).length).toBeLessThan(1000);
    expect(refused).toContain('lz4-napi');
  });

  it('batches have the same checksum', async () => {
    const { crc32c } = await fresh('protocol/records/crc32c.ts');
    const data = Buffer.alloc(100_000, 'checksum');
    expect(crc32c(data)).toBe(crc.crc32c(data));
    expect(refused).toContain('@node-rs/crc32');
  });

  it('consumer groups have the same metadata hash', async () => {
    const { groupHash } = await fresh('src/broker/coordinator/group/metadata-hash.ts');
    const expected = BigInt.asIntN(64, xxhash.xxh3.xxh64(Buffer.from('0700000000000000', 'hex')));
    expect(groupHash(new Map([['orders', 7n]]))).toBe(expected);
    expect(refused).toContain('@node-rs/xxhash');
  });
});
