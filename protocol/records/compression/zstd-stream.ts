/**
 * Decompresses zstd frames with one long-lived stream of `node:zlib`. Node's synchronous API creates a stream, a window
 * and an output buffer for each call, which costs as much as decompressing an ordinary batch. Reusing a stream
 * synchronously needs two undocumented properties, so callers need another decoder to fall back to (ADR 0032).
 */
import type { Transform } from 'node:stream';

export interface ZstdStream extends Transform {
  readonly _handle?: {
    writeSync?(
      flush: number,
      input: Buffer,
      inputStart: number,
      inputLength: number,
      output: Buffer,
      outputStart: number,
      outputLength: number,
    ): void;
  } | null;
  /** The unused bytes of the output and of the input, after `writeSync`. */
  readonly _writeState?: Uint32Array;
}

/**
 * Decompresses one complete frame, as found by `zstdFrames`, until it ends or `output` is full. The frame's bound must
 * fit its window.
 * @returns the number of bytes written, or undefined if the frame is malformed or empty, or the stream is not reusable
 */
export type ZstdFrameDecoder = (frame: Buffer, output: Buffer) => number | undefined;

const NO_FLUSH = 0;

export function reusingDecoder(createStream: () => ZstdStream): ZstdFrameDecoder {
  let stream: ZstdStream | undefined;

  return (frame, output) => {
    // An error destroys the stream at once, so the event that follows can be ignored.
    stream ??= createStream().on('error', () => {});
    const { _handle: handle, _writeState: state } = stream;
    if (handle?.writeSync === undefined || state === undefined) return undefined;

    try {
      handle.writeSync(NO_FLUSH, frame, 0, frame.length, output, 0, output.length);
    } catch {
      // Deno throws for a malformed frame, where Node destroys the stream.
      stream.destroy();
    }

    const written = stream.destroyed ? 0 : output.length - state[0]!;
    const isFull = written === output.length;
    const isComplete = written > 0 && !isFull && state[1] === 0;
    if (isComplete) return written;

    // The stream may be in the middle of this frame, which must not affect the next one.
    stream.destroy();
    stream = undefined;
    return isFull ? written : undefined;
  };
}
