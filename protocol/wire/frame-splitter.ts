import { copyBytes, copyOf } from './copy.ts';
import { DecodeError } from './decode-error.ts';
import { readInt32 } from './integers.ts';

/** Every request and response starts with an int32 size prefix. */
export const SIZE_BYTES = 4;
/**
 * The buffer for an incomplete frame is at most this many times larger than the data received so far. A client
 * therefore cannot use up memory just by declaring a large frame, and a 1 MB frame that arrives in 64 KB chunks is
 * still copied only twice.
 */
const GROWTH_FACTOR = 4;
/**
 * Reading from the socket directly into a frame's buffer is worthwhile only if at least this many bytes of the frame
 * are still missing.
 */
const MIN_DIRECT_READ_BYTES = 4096;

/** Allocator for frames that arrive in several chunks. */
export interface FrameMemory {
  /** Allocates a buffer of `bytes` bytes, owned by the caller. */
  take(bytes: number): Buffer;
  /** Releases a buffer obtained from `take`. */
  release(buffer: Buffer): void;
}

const unpooled: FrameMemory = { take: (bytes) => Buffer.allocUnsafe(bytes), release: () => {} };

/**
 * Splits a byte stream into frames. The stream may arrive in chunks of any size, and each frame gets its own buffer.
 * Either pass the bytes to `push`, or write them into `writableBuffer`, which avoids copying large frames. Then call
 * `next` until it returns null.
 */
export class FrameSplitter {
  /** The frame size limit, excluding the size prefix. A change takes effect from the next frame. */
  maxFrameBytes: number;
  readonly #memory: FrameMemory;
  readonly #growthFactor: number;
  /** The complete frames. `#given` counts how many of them `next` has already returned. */
  #frames: Buffer[] = [];
  #given = 0;
  /** The error to throw once all complete frames have been returned. */
  #failure: DecodeError | null = null;
  /** The partially read size prefix; `#sizeBytes` counts the bytes read so far. */
  #sizeSoFar = 0;
  #sizeBytes = 0;
  /** The buffer that holds the incomplete frame, which may have unused space at the end. Null between frames. */
  #frame: Buffer | null = null;
  #frameBytes = 0;
  /** How many bytes of the incomplete frame have arrived. */
  #filled = 0;
  #buffered = 0;

  /**
   * @param isTrusted whether the peer is trusted. If so, each frame's full size is allocated up front, which avoids
   * copying the buffer as it grows
   */
  constructor(maxFrameBytes: number, memory: FrameMemory = unpooled, isTrusted = false) {
    this.maxFrameBytes = maxFrameBytes;
    this.#memory = memory;
    this.#growthFactor = isTrusted ? Number.MAX_SAFE_INTEGER : GROWTH_FACTOR;
  }

  /** The number of bytes that have been received but not yet returned by `next`, including size prefixes. */
  get bufferedBytes(): number {
    return this.#buffered;
  }

  /**
   * The number of bytes still needed to complete the current frame. It is 0 between frames, and while the frame's size
   * prefix is incomplete.
   */
  get missingBytes(): number {
    return this.#frame === null ? 0 : this.#frameBytes - this.#filled;
  }

  /** Adds `bytes[0, end)` to the stream. The bytes are copied, so the caller may reuse the buffer. */
  push(bytes: Buffer, end = bytes.length): void {
    this.#buffered += end;
    let at = 0;
    while (at < end && this.#failure === null) {
      if (this.#frame === null) {
        at = this.#begin(bytes, at, end);
      } else {
        const taken = Math.min(end - at, this.missingBytes);
        this.#reserve(this.#filled + taken);
        copyBytes(bytes, this.#frame, this.#filled, at, at + taken);
        at += taken;
        this.#arrived(taken);
      }
    }
  }

  /**
   * Returns a buffer into which up to `maxBytes` can be written directly, as an alternative to `push`. Call `wrote`
   * afterwards. Returns null if no frame is in progress or the frame is nearly complete.
   */
  writableBuffer(maxBytes: number): Buffer | null {
    if (this.missingBytes < MIN_DIRECT_READ_BYTES) return null;
    this.#reserve(this.#filled + 1);
    return this.#frame!.subarray(this.#filled, this.#filled + maxBytes);
  }

  /** Reports that `bytes` bytes were written into `writableBuffer`. */
  wrote(bytes: number): void {
    this.#buffered += bytes;
    this.#arrived(bytes);
  }

  /**
   * The next complete frame without its size prefix, or null if more bytes are needed. Throws `DecodeError` for an
   * invalid size.
   */
  next(): Buffer | null {
    if (this.#given === this.#frames.length) {
      if (this.#failure !== null) throw this.#failure;
      return null;
    }
    const frame = this.#frames[this.#given++]!;
    if (this.#given === this.#frames.length) {
      // Drop the returned frames, so that an idle connection does not keep them in memory.
      this.#frames = [];
      this.#given = 0;
    }
    this.#buffered -= SIZE_BYTES + frame.length;
    return frame;
  }

  /** Drops everything that has been received. Returns the buffer of the incomplete frame, if there is one. */
  discard(): Buffer | null {
    const incomplete = this.#frame;
    this.#frame = null;
    this.#frames = [];
    this.#given = this.#filled = this.#buffered = this.#sizeBytes = this.#sizeSoFar = 0;
    return incomplete;
  }

  /**
   * Reads a size prefix from `bytes[start, end)`, and also the frame that follows if all of it has arrived. Returns the
   * position after the last byte consumed.
   */
  #begin(bytes: Buffer, start: number, end: number): number {
    let at = start;
    let size: number;
    if (this.#sizeBytes === 0 && end - at >= SIZE_BYTES) {
      size = readInt32(bytes, at);
      at += SIZE_BYTES;
    } else {
      while (this.#sizeBytes < SIZE_BYTES) {
        if (at === end) return at;
        this.#sizeSoFar = (this.#sizeSoFar << 8) | bytes[at++]!;
        this.#sizeBytes++;
      }
      size = this.#sizeSoFar;
      this.#sizeSoFar = 0;
      this.#sizeBytes = 0;
    }

    if (size < 0 || size > this.maxFrameBytes) {
      const fault = size < 0 ? `frame of negative size ${size}` : `frame of ${size} bytes`;
      this.#failure = new DecodeError(size < 0 ? fault : `${fault} exceeds the limit of ${this.maxFrameBytes}`);
      return at;
    }

    const arrived = end - at;
    if (size <= arrived && size < MIN_DIRECT_READ_BYTES) {
      this.#frames.push(copyOf(bytes, at, at + size));
      return at + size;
    }

    this.#frame = this.#memory.take(Math.min(size, Math.max(this.#growthFactor * arrived, MIN_DIRECT_READ_BYTES)));
    this.#frameBytes = size;
    return at;
  }

  #arrived(bytes: number): void {
    this.#filled += bytes;
    if (this.#filled < this.#frameBytes) return;
    this.#frames.push(this.#frame!);
    this.#frame = null;
    this.#filled = 0;
  }

  /** Ensures that the incomplete frame's buffer can hold `bytes` bytes, growing it with headroom if necessary. */
  #reserve(bytes: number): void {
    const old = this.#frame!;
    if (bytes <= old.length) return;
    const allowed = this.#growthFactor * bytes;
    // The last copy blocks the event loop the longest, so make it as soon as the whole frame may be allocated.
    const beforeLastCopy = Math.ceil(this.#frameBytes / this.#growthFactor);
    this.#frame = this.#memory.take(allowed >= this.#frameBytes ? this.#frameBytes : Math.min(allowed, beforeLastCopy));
    copyBytes(old, this.#frame, 0, 0, this.#filled);
    this.#memory.release(old);
  }
}
