import { PassThrough } from 'node:stream';
import nodeZlib from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import type { KafkaError } from '../../../protocol/errors.ts';
import { nodeZstd } from '../../../protocol/records/compression/zstd.ts';
import { reusingDecoder } from '../../../protocol/records/compression/zstd-stream.ts';
import { wasmZstd, type Zstd } from '../../../protocol/records/compression/zstd-wasm.ts';
import { text, zstdStream } from './foreign-frames.ts';

const MAX_BYTES = 1024 ** 2;

/** Node's zstd as it would work in a runtime whose streams lack the undocumented properties. */
function withoutInternals(): Zstd {
  const limited = { ...nodeZlib, createZstdDecompress: () => new PassThrough() };
  const load = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(limited);
  const zstd = nodeZstd()!;
  load.mockRestore();
  return zstd;
}

function withCountedFallback() {
  const wasm = wasmZstd();
  return { fallback: vi.spyOn(wasm, 'decompress'), zstd: nodeZstd(wasm)! };
}

/** Returns the content, or the name of the error. */
function outcomeOf(zstd: Zstd, frame: Buffer, maxBytes = MAX_BYTES): string {
  try {
    return zstd.decompress(frame, maxBytes, true).toString('latin1');
  } catch (failure) {
    return (failure as KafkaError).error;
  }
}

describe.runIf('createZstdDecompress' in nodeZlib)('the reused zstd stream', () => {
  it('decompresses one frame after another, also after a malformed or an oversized one', () => {
    const { zstd, fallback } = withCountedFallback();

    expect(outcomeOf(zstd, Buffer.from(zstdStream).fill(0xff, 20, 60))).toBe('INVALID_RECORD');
    expect(fallback).toHaveBeenCalledOnce();

    expect(outcomeOf(zstd, zstdStream, 100)).toBe('MESSAGE_TOO_LARGE');
    for (let round = 0; round < 3; round++) expect(outcomeOf(zstd, zstdStream)).toBe(text.toString('latin1'));
    expect(fallback).toHaveBeenCalledOnce();
  });

  it('is used for frames that declare their size, as those of librdkafka do', () => {
    const { zstd, fallback } = withCountedFallback();
    for (const content of [text.subarray(0, 100), text.subarray(0, 1000), text]) {
      expect(outcomeOf(zstd, zstd.compress(content, 3))).toBe(content.toString('latin1'));
    }
    expect(fallback).not.toHaveBeenCalled();
  });

  it.each([
    { windowLog: 17, fallbacks: 1 },
    { windowLog: 18, fallbacks: 0 },
  ])('is used only if both blocks fit a window of 2^$windowLog bytes', ({ windowLog, fallbacks }) => {
    const { zstd, fallback } = withCountedFallback();
    const frame = Buffer.from(zstdStream).fill((windowLog - 10) << 3, 5, 6);

    expect(outcomeOf(zstd, frame)).toBe(text.toString('latin1'));
    expect(fallback).toHaveBeenCalledTimes(fallbacks);
  });

  it.each([-1, 0, 1])('reads a frame that differs by %d bytes from the largest one that reuses it', (difference) => {
    const zstd = nodeZstd()!;
    const content = Buffer.alloc(2 * 1024 ** 2 + difference, text);
    expect(zstd.decompress(zstd.compress(content, 3), content.length).equals(content)).toBe(true);
  });

  it('is not needed', () => {
    expect(outcomeOf(withoutInternals(), zstdStream)).toBe(text.toString('latin1'));
  });

  it('does not overwrite a result that is not temporary', () => {
    const zstd = nodeZstd()!;
    const results = ['one', 'two'].map((word) => zstd.decompress(zstd.compress(Buffer.from(word), 3), MAX_BYTES));
    expect(results.map(String)).toEqual(['one', 'two']);
  });

  it('treats a damaged frame as a new stream does, and keeps nothing of it for the next frame', async () => {
    const zstd = nodeZstd()!;
    const wasm = wasmZstd();
    const content = text.subarray(0, 300);
    const small = zstd.compress(content, 3);
    const changes = fc.array(fc.record({ at: fc.oneof(fc.nat(16), fc.nat()), byte: fc.nat(255) }), { maxLength: 3 });

    await fc.assert(
      fc.property(fc.constantFrom(small, zstdStream), changes, fc.nat(1000), (frame, changed, maxBytes) => {
        const damaged = Buffer.from(frame);
        for (const { at, byte } of changed) damaged[at % damaged.length] = byte;

        expect(outcomeOf(zstd, damaged)).toBe(outcomeOf(nodeZstd(wasm)!, damaged));
        outcomeOf(zstd, damaged, maxBytes);
        expect(outcomeOf(zstd, small)).toBe(content.toString('latin1'));
      }),
      { numRuns: 1000 },
    );
  });
});

it('a stream that throws for a malformed frame, as in Deno, is replaced', () => {
  const writeSync = (): void => {
    throw new Error('Zstd decompress error');
  };
  const internals = { _handle: { writeSync }, _writeState: Uint32Array.of(1, 0) };
  const createStream = vi.fn(() => Object.assign(new PassThrough(), internals));
  const decodeFrame = reusingDecoder(createStream);

  for (let round = 0; round < 2; round++) expect(decodeFrame(zstdStream, Buffer.alloc(10))).toBeUndefined();
  expect(createStream).toHaveBeenCalledTimes(2);
});
