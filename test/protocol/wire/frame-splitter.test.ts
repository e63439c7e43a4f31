import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import { type FrameMemory, FrameSplitter } from '../../../protocol/wire/frame-splitter.ts';

const MAX = 1024 * 1024;

function framed(body: Uint8Array): Buffer {
  const size = Buffer.alloc(4);
  size.writeInt32BE(body.length);
  return Buffer.concat([size, body]);
}

function sizeOnly(size: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(size);
  return bytes;
}

function allFrames(splitter: FrameSplitter): Buffer[] {
  const frames: Buffer[] = [];
  for (let frame = splitter.next(); frame !== null; frame = splitter.next()) frames.push(frame);
  return frames;
}

/**
 * Simulates one socket read of the bytes in `waiting`. It either writes directly into the splitter's buffer, or pushes
 * a chunk of up to `landingBytes`. Returns the number of bytes read.
 */
function readOnce(splitter: FrameSplitter, waiting: Buffer, landingBytes: number, maxBytes: number): number {
  const writableBuffer = splitter.writableBuffer(maxBytes);
  if (writableBuffer !== null) expect(writableBuffer.length).toBeLessThanOrEqual(maxBytes);
  const bytes = waiting.subarray(0, writableBuffer?.length ?? landingBytes);
  if (writableBuffer === null) splitter.push(bytes);
  else {
    bytes.copy(writableBuffer);
    splitter.wrote(bytes.length);
  }
  return bytes.length;
}

describe('frame splitter', () => {
  test('returns the same frames however the input is split into chunks', async () => {
    const bodies = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 12 });
    const cuts = fc.array(fc.nat(4000));
    await fc.assert(
      fc.property(bodies, cuts, (frames, at) => {
        const stream = Buffer.concat(frames.map(framed));
        const edges = [0, ...at.filter((cut) => cut < stream.length).sort((a, b) => a - b), stream.length];
        const splitter = new FrameSplitter(MAX);
        const found = edges.slice(1).flatMap((edge, index) => {
          splitter.push(Buffer.from(stream.subarray(edges[index], edge)));
          return allFrames(splitter);
        });
        expect(found.map((frame) => [...frame])).toEqual(frames.map((frame) => [...frame]));
        expect(splitter.bufferedBytes).toBe(0);
      }),
    );
  });

  test('reassembles frames pushed one byte at a time', () => {
    const splitter = new FrameSplitter(MAX);
    const stream = Buffer.concat([framed(Buffer.from('first')), framed(Buffer.alloc(0)), framed(Buffer.from('third'))]);
    const found: string[] = [];
    for (const byte of stream) {
      splitter.push(Buffer.of(byte));
      for (const frame of allFrames(splitter)) found.push(frame.toString());
    }
    expect(found).toEqual(['first', '', 'third']);
  });

  test('returns frames in order even if new chunks are pushed before earlier frames have been consumed', () => {
    const splitter = new FrameSplitter(MAX);
    const stream = Buffer.concat(['a', 'bb', 'ccc'].map((body) => framed(Buffer.from(body))));
    splitter.push(stream.subarray(0, 6));
    splitter.push(stream.subarray(6, 7));
    splitter.push(stream.subarray(7));
    expect(splitter.bufferedBytes).toBe(stream.length);
    expect(allFrames(splitter).map(String)).toEqual(['a', 'bb', 'ccc']);
  });

  test('copies each frame, so the pushed buffer can be reused', () => {
    const splitter = new FrameSplitter(MAX);
    const small = framed(Buffer.from('small'));
    const large = framed(Buffer.alloc(300_000, 7));
    const bytes = Buffer.concat([small, large]);
    splitter.push(bytes.subarray(0, 100_000));
    bytes.fill(0, 0, 100_000);
    splitter.push(bytes.subarray(100_000));
    bytes.fill(0);
    expect(splitter.next()?.toString()).toBe('small');
    const frame = splitter.next()!;
    expect(frame.equals(large.subarray(4))).toBe(true);
    expect(frame.buffer.byteLength).toBe(300_000);
  });

  test('returns the same frames when large frames are written directly into its buffer', { tags: 'long' }, async () => {
    const bodies = fc.array(
      fc.integer({ min: 0, max: 80_000 }).map((size) => Buffer.alloc(size, size)),
      { maxLength: 8 },
    );
    const reads = fc.array(fc.integer({ min: 1, max: 300_000 }), { minLength: 1, maxLength: 20 });
    await fc.assert(
      fc.property(bodies, reads, (frames, sizes) => {
        const stream = Buffer.concat(frames.map(framed));
        const splitter = new FrameSplitter(MAX);
        const found: Buffer[] = [];
        let at = 0;
        for (let i = 0; at < stream.length; i++) {
          at += readOnce(splitter, stream.subarray(at, at + sizes[i % sizes.length]!), 10_000, 200_000);
          found.push(...allFrames(splitter));
          const counted = splitter.bufferedBytes + found.reduce((sum, frame) => sum + 4 + frame.length, 0);
          // Call `expect` only on a mismatch, because it is slower than the read itself and there are many reads.
          if (counted !== at) expect(counted).toBe(at);
        }
        expect(found.map((frame) => frame.equals(Buffer.alloc(frame.length, frame.length)))).toEqual(
          frames.map(() => true),
        );
        expect(found.map(({ length }) => length)).toEqual(frames.map(({ length }) => length));
      }),
    );
  });

  test('allocates at most four times the bytes received so far for a partial frame, and releases buffers that have become too small', {
    tags: 'long',
  }, () => {
    const memory = new NotedMemory();
    const splitter = new FrameSplitter(MAX, memory);
    const stream = framed(Buffer.alloc(500_000, 7));
    for (let at = 0; at < stream.length; at += 10_000) {
      splitter.push(stream.subarray(at, at + 10_000));
      expect(memory.taken.at(-1)!.length).toBeLessThanOrEqual(4 * (at + 10_000));
    }
    expect(splitter.next()?.equals(stream.subarray(4))).toBe(true);
    expect(memory.taken.at(-1)).toHaveLength(500_000);
    expect(memory.released).toEqual(memory.taken.slice(0, -1));
  });

  test.each([70_000, 300_000, 500_000, 1_000_000])('copies at most a quarter of a %d-byte frame at once', (size) => {
    const memory = new NotedMemory();
    const splitter = new FrameSplitter(size, memory);
    const stream = framed(Buffer.alloc(size, 7));
    for (let at = 0; at < stream.length; at += 1000) splitter.push(stream.subarray(at, at + 1000));
    expect(splitter.next()?.equals(stream.subarray(4))).toBe(true);
    expect(Math.max(...memory.released.map(({ length }) => length))).toBeLessThanOrEqual(size / 4);
  });

  test('copies a frame only once if its sender is trusted', () => {
    const memory = new NotedMemory();
    const splitter = new FrameSplitter(MAX, memory, true);
    const stream = framed(Buffer.alloc(500_000, 7));
    // The first chunk contains only the size prefix.
    for (const [start, end] of [
      [0, 4],
      [4, 10_000],
      [10_000, stream.length],
    ]) {
      splitter.push(stream.subarray(start, end));
    }
    expect(splitter.next()?.equals(stream.subarray(4))).toBe(true);
    expect(memory.taken.map(({ length }) => length)).toEqual([4096, 500_000]);
  });

  test('reports how many bytes are buffered and how many are still needed to complete the frame', () => {
    const splitter = new FrameSplitter(MAX);
    const bytes = framed(Buffer.alloc(100));
    splitter.push(bytes.subarray(0, 3));
    expect(splitter.next()).toBeNull();
    expect([splitter.bufferedBytes, splitter.missingBytes]).toEqual([3, 0]);
    splitter.push(bytes.subarray(3, 44));
    expect(splitter.next()).toBeNull();
    expect([splitter.bufferedBytes, splitter.missingBytes]).toEqual([44, 60]);
    splitter.push(bytes.subarray(44));
    expect(splitter.next()?.length).toBe(100);
    expect([splitter.bufferedBytes, splitter.missingBytes]).toEqual([0, 0]);
  });

  test('accepts a frame of the maximum size and rejects a frame that is one byte larger', () => {
    const splitter = new FrameSplitter(10);
    splitter.push(framed(Buffer.alloc(10)));
    expect(splitter.next()?.length).toBe(10);
    splitter.push(sizeOnly(11));
    expect(() => splitter.next()).toThrow(new DecodeError('frame of 11 bytes exceeds the limit of 10'));
  });

  test.each([-1, -(2 ** 31), 2 ** 31 - 1])(
    'rejects a frame size of %d, whether pushed in one chunk or byte by byte',
    (size) => {
      const splitter = new FrameSplitter(100 * MAX);
      splitter.push(sizeOnly(size));
      expect(() => splitter.next()).toThrow(DecodeError);
      const slow = new FrameSplitter(100 * MAX);
      for (const byte of sizeOnly(size)) slow.push(Buffer.of(byte));
      expect(() => slow.next()).toThrow(DecodeError);
    },
  );

  test('allocates memory in proportion to the number of bytes received, not to the declared frame length', () => {
    const before = process.memoryUsage().arrayBuffers;
    const splitters = Array.from({ length: 20 }, () => {
      const splitter = new FrameSplitter(100 * MAX);
      splitter.push(sizeOnly(100 * MAX));
      splitter.push(Buffer.alloc(1000));
      expect(splitter.next()).toBeNull();
      return splitter;
    });
    const grown = process.memoryUsage().arrayBuffers - before;
    expect(grown).toBeLessThan(splitters.length * 70_000 + MAX);
  });
});

/** A `FrameMemory` that records which buffers are allocated and released. */
class NotedMemory implements FrameMemory {
  readonly taken: Buffer[] = [];
  readonly released: Buffer[] = [];

  take(bytes: number): Buffer {
    const buffer = Buffer.alloc(bytes);
    this.taken.push(buffer);
    return buffer;
  }

  release(buffer: Buffer): void {
    this.released.push(buffer);
  }
}
