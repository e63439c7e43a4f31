import { copyOf } from './copy.ts';
import { DecodeError } from './decode-error.ts';
import { readInt32 } from './integers.ts';

/** Every request and response starts with its size as int32. */
export const SIZE_BYTES = 4;
/**
 * The buffer of an incomplete frame is at most this many times as large as the bytes that have arrived. So an announced
 * length alone costs no memory, and a frame of 1 MB that arrives in pieces of 64 KB is copied only twice.
 */
const GROWTH_FACTOR = 4;
/** If fewer bytes are missing, a separate read for this frame is not worth it. */
const MIN_ROOM_BYTES = 4096;

/** Memory for frames that arrive in several pieces. */
export interface FrameMemory {
  /** Returns `bytes` bytes that belong to the caller. */
  take(bytes: number): Buffer;
  /** Returns memory of `take`. */
  release(buffer: Buffer): void;
}

const unpooled: FrameMemory = { take: (bytes) => Buffer.allocUnsafe(bytes), release: () => {} };

/**
 * Splits a stream of bytes into frames. The pieces may have any size, and each frame gets its own memory. Either pass
 * the bytes to `push`, or write them into `room`, which saves copying large frames. Then call `next` until it returns
 * null.
 */
export class FrameSplitter {
  /** Larger frames are refused, starting with the next one. The size prefix is not counted. */
  maxFrameBytes: number;
  readonly #memory: FrameMemory;
  readonly #growthFactor: number;
  /** Complete frames. The first `#given` of them have been returned. */
  #frames: Buffer[] = [];
  #given = 0;
  /** The error that ends the stream after the last complete frame. */
  #failure: DecodeError | null = null;
  /** The value of an incomplete size prefix, and below the number of its bytes. */
  #sizeSoFar = 0;
  #sizeBytes = 0;
  /** The incomplete frame, in a buffer with free space. Null between frames. */
  #frame: Buffer | null = null;
  #frameBytes = 0;
  /** How many bytes of the incomplete frame have arrived. */
  #filled = 0;
  #buffered = 0;

  /** @param isTrusted whether the sender's frames get all their memory at once, so that nothing is copied again */
  constructor(maxFrameBytes: number, memory: FrameMemory = unpooled, isTrusted = false) {
    this.maxFrameBytes = maxFrameBytes;
    this.#memory = memory;
    this.#growthFactor = isTrusted ? Number.MAX_SAFE_INTEGER : GROWTH_FACTOR;
  }

  /** Bytes that have arrived but not been returned, including size prefixes. */
  get bufferedBytes(): number {
    return this.#buffered;
  }

  /** The missing bytes of the incomplete frame. 0 between frames and while the size is unknown. */
  get missingBytes(): number {
    return this.#frame === null ? 0 : this.#frameBytes - this.#filled;
  }

  /** Adds `bytes[0, end)`. They are copied, so the caller may reuse the buffer. */
  push(bytes: Buffer, end = bytes.length): void {
    this.#buffered += end;
    let at = 0;
    while (at < end && this.#failure === null) {
      if (this.#frame === null) {
        at = this.#begin(bytes, at, end);
      } else {
        const taken = Math.min(end - at, this.missingBytes);
        this.#reserve(this.#filled + taken);
        bytes.copy(this.#frame, this.#filled, at, at + taken);
        at += taken;
        this.#arrived(taken);
      }
    }
  }

  /**
   * A buffer into which up to `maxBytes` can be written instead of calling `push`, or null if too few bytes are
   * missing. Call `wrote` afterwards.
   */
  room(maxBytes: number): Buffer | null {
    if (this.missingBytes < MIN_ROOM_BYTES) return null;
    this.#reserve(this.#filled + 1);
    return this.#frame!.subarray(this.#filled, this.#filled + maxBytes);
  }

  /** Reports that `bytes` bytes were written into `room`. */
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
      // Otherwise an idle connection would keep returned frames in memory.
      this.#frames = [];
      this.#given = 0;
    }
    this.#buffered -= SIZE_BYTES + frame.length;
    return frame;
  }

  /** Reads the size prefix in `bytes[start, end)`, and the frame if it is complete. Returns the position after them. */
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
      this.#failure = new DecodeError(size < 0 ? fault : `${fault}, ${this.maxFrameBytes} are allowed`);
      return at;
    }
    const arrived = end - at;
    if (size <= arrived && size < MIN_ROOM_BYTES) {
      this.#frames.push(copyOf(bytes, at, at + size));
      return at + size;
    }
    this.#frame = this.#memory.take(Math.min(size, Math.max(this.#growthFactor * arrived, MIN_ROOM_BYTES)));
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

  /** Ensures that the buffer of the incomplete frame can hold `bytes` bytes and some more. */
  #reserve(bytes: number): void {
    const old = this.#frame!;
    if (bytes <= old.length) return;
    this.#frame = this.#memory.take(Math.min(this.#frameBytes, this.#growthFactor * bytes));
    old.copy(this.#frame, 0, 0, this.#filled);
    this.#memory.release(old);
  }
}
