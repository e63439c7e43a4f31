/**
 * A lock-free single-producer, single-consumer message queue in a SharedArrayBuffer. A message may be up to almost half
 * the ring size. It is contiguous, and is written and read in place. The writer can wait for space and the reader for
 * messages.
 *
 * Each side owns a position, in bytes modulo 2^32, that only it updates. The writer stores its position after writing a
 * message, the reader after reading it. `Atomics` guarantees this ordering; no other synchronization is needed.
 */
import { SharedSignal, SIGNAL_WORDS } from './shared-signal.ts';

/** The number of 32-bit words in a cache line. The reader and the writer never write to the same cache line. */
const LINE = 16;
const WRITTEN = 0;
const WRITTEN_COUNT = 1;
const READ = LINE;
const READ_COUNT = LINE + 1;
const CLOSED = 2 * LINE;
const READABLE = 3 * LINE;
const WRITABLE = READABLE + SIGNAL_WORDS;
const CONTROL_BYTES = 4 * 4 * LINE;

/** Each message is preceded by its length. Messages are aligned to 8 bytes. */
const PREFIX_BYTES = 8;
/** Written instead of a length to indicate that the next message starts at the beginning of the ring. */
const SKIP = -1;

const WRITER_CLOSED = 1;
const READER_CLOSED = 2;

const MIN_CAPACITY = 64;
const MAX_CAPACITY = 2 ** 30;

/** Allocates the shared memory for a ring. The capacity is `bytes` rounded up to a power of two. */
export function newRing(bytes: number): SharedArrayBuffer {
  const capacity = 2 ** Math.ceil(Math.log2(Math.max(bytes, MIN_CAPACITY)));
  if (!(capacity <= MAX_CAPACITY)) {
    throw new RangeError(`ring size ${bytes} exceeds the maximum of ${MAX_CAPACITY} bytes`);
  }
  return new SharedArrayBuffer(CONTROL_BYTES + capacity);
}

/** The base class of both ends of a ring, which holds the views of the shared memory and the wakeup signals. */
class RingEnd {
  readonly maxMessageBytes: number;
  protected readonly words: Int32Array;
  protected readonly bytes: Buffer;
  protected readonly lengths: Int32Array;
  protected readonly capacity: number;
  protected readonly readable: SharedSignal;
  protected readonly writable: SharedSignal;

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory, 0, CONTROL_BYTES / 4);
    this.bytes = Buffer.from(memory, CONTROL_BYTES);
    this.lengths = new Int32Array(memory, CONTROL_BYTES);
    this.capacity = this.bytes.length;
    this.maxMessageBytes = this.capacity / 2 - PREFIX_BYTES;
    this.readable = new SharedSignal(this.words, READABLE);
    this.writable = new SharedSignal(this.words, WRITABLE);
  }

  /**
   * The number of messages that have been published but not yet released. The other thread may change this value at any
   * time.
   */
  get length(): number {
    return this.#between(READ_COUNT, WRITTEN_COUNT);
  }

  /**
   * The total size of the messages that the reader has not released yet, including length prefixes and skipped space.
   * The other thread may change this value at any time.
   */
  get sizeInBytes(): number {
    return this.#between(READ, WRITTEN);
  }

  /**
   * Returns the difference between the writer's counter and the reader's. The reader's counter is loaded first: the
   * writer's is never behind it, so the result cannot be negative.
   */
  #between(read: number, written: number): number {
    const before = Atomics.load(this.words, read);
    return (Atomics.load(this.words, written) - before) >>> 0;
  }

  protected closeAs(side: number): void {
    Atomics.or(this.words, CLOSED, side);
    this.readable.raise();
    this.writable.raise();
  }

  protected isClosedAs(side: number): boolean {
    return (Atomics.load(this.words, CLOSED) & side) !== 0;
  }
}

/** The producer's end of a ring. Its messages become visible to the reader only once they are published. */
export class RingWriter extends RingEnd {
  /**
   * The position at which the next message will be written. Messages between the published position and this one are
   * committed but not yet visible to the reader.
   */
  #at = Atomics.load(this.words, WRITTEN);
  #count = Atomics.load(this.words, WRITTEN_COUNT);
  /** The reader's position as of the last time the writer loaded it. */
  #seenRead = Atomics.load(this.words, READ);
  #reserved: number | undefined;

  /** Whether either side has closed the ring. */
  get isClosed(): boolean {
    return this.isClosedAs(READER_CLOSED | WRITER_CLOSED);
  }

  /**
   * Reserves memory for the next message. Fill it, then call `commit`. Returns `undefined` if the ring is full or
   * closed. A second call without `commit` returns the same memory.
   */
  reserve(bytes: number): Buffer | undefined {
    if (bytes > this.maxMessageBytes) {
      throw new RangeError(`message size ${bytes} exceeds the ring's limit of ${this.maxMessageBytes} bytes`);
    }
    if (this.isClosed || !this.#hasRoom(bytes)) return undefined;
    const start = this.#startFor(bytes);
    this.#reserved = bytes;
    return this.bytes.subarray(start + PREFIX_BYTES, start + PREFIX_BYTES + bytes);
  }

  /**
   * Commits the reserved message, truncated to the given length. The reader does not see the message until `publish` is
   * called.
   */
  commit(bytes = this.#reserved ?? -1): void {
    if (this.#reserved === undefined || bytes < 0 || bytes > this.#reserved) {
      throw new RangeError(`cannot commit ${bytes} bytes: ${this.#reserved} were reserved`);
    }
    const start = this.#startFor(this.#reserved);
    const before = this.#at & (this.capacity - 1);
    if (start !== before) {
      this.lengths[before / 4] = SKIP;
      this.#at = (this.#at + this.capacity - before) | 0;
    }
    this.lengths[start / 4] = bytes;
    this.#at = (this.#at + sizeOf(bytes)) | 0;
    this.#count = (this.#count + 1) | 0;
    this.#reserved = undefined;
  }

  /** Makes all committed messages visible to the reader. */
  publish(): void {
    Atomics.store(this.words, WRITTEN_COUNT, this.#count);
    Atomics.store(this.words, WRITTEN, this.#at);
    this.readable.raise();
  }

  /**
   * Copies as many of the messages as fit into the ring, in order, and publishes them. Returns the number of messages
   * copied.
   */
  offer(...messages: readonly Uint8Array[]): number {
    let count = 0;
    for (const message of messages) {
      const room = this.reserve(message.length);
      if (room === undefined) break;
      room.set(message);
      this.commit();
      count++;
    }
    if (count > 0) this.publish();
    return count;
  }

  /** Waits until `reserve(bytes)` can succeed. Returns false when the ring is closed. */
  async roomFor(bytes: number): Promise<boolean> {
    await this.writable.wait(() => this.isClosed || this.#hasRoom(bytes));
    return !this.isClosed;
  }

  /** Like `roomFor`, but blocks the thread. */
  roomForSync(bytes: number): boolean {
    this.writable.waitSync(() => this.isClosed || this.#hasRoom(bytes));
    return !this.isClosed;
  }

  /** Closes the writer's side. The reader still receives the published messages. */
  close(): void {
    this.closeAs(WRITER_CLOSED);
  }

  #hasRoom(bytes: number): boolean {
    const wanted = this.#skipped(bytes) + sizeOf(bytes);
    if (this.capacity - ((this.#at - this.#seenRead) >>> 0) >= wanted) return true;
    this.#seenRead = Atomics.load(this.words, READ);
    return this.capacity - ((this.#at - this.#seenRead) >>> 0) >= wanted;
  }

  /** Returns the number of bytes to skip at the end of the ring, so that the message does not wrap around. */
  #skipped(bytes: number): number {
    const rest = this.capacity - (this.#at & (this.capacity - 1));
    return rest < sizeOf(bytes) ? rest : 0;
  }

  #startFor(bytes: number): number {
    return (this.#at + this.#skipped(bytes)) & (this.capacity - 1);
  }
}

/** The consumer's end of a ring. A message that it has read stays valid until it is released. */
export class RingReader extends RingEnd {
  /**
   * The position after the last message that was read. `release` lets the writer reuse the memory before this position.
   */
  #at = Atomics.load(this.words, READ);
  #count = Atomics.load(this.words, READ_COUNT);
  #seenWritten = this.#at;

  get isEnded(): boolean {
    if (this.isClosedAs(READER_CLOSED)) return true;
    return this.isClosedAs(WRITER_CLOSED) && !this.#hasNext();
  }

  /**
   * Returns the next message, or `undefined` if none is available yet. The buffer stays valid until `release` is
   * called.
   */
  next(): Buffer | undefined {
    if (this.isClosedAs(READER_CLOSED) || !this.#hasNext()) return undefined;
    let start = this.#at & (this.capacity - 1);
    let length = this.lengths[start / 4]!;
    if (length === SKIP) {
      this.#at = (this.#at + this.capacity - start) | 0;
      start = 0;
      length = this.lengths[0]!;
    }
    this.#at = (this.#at + sizeOf(length)) | 0;
    this.#count = (this.#count + 1) | 0;
    return this.bytes.subarray(start + PREFIX_BYTES, start + PREFIX_BYTES + length);
  }

  /** Returns all available messages. They stay valid until `release`. */
  drain(): Buffer[] {
    const messages: Buffer[] = [];
    for (let message = this.next(); message !== undefined; message = this.next()) messages.push(message);
    return messages;
  }

  /** Lets the writer reuse the memory of all messages that were read. */
  release(): void {
    Atomics.store(this.words, READ_COUNT, this.#count);
    Atomics.store(this.words, READ, this.#at);
    this.writable.raise();
  }

  /** Waits for a message. Returns false at the end of the stream. */
  async some(): Promise<boolean> {
    await this.readable.wait(() => this.#hasNext() || this.isEnded);
    return !this.isEnded;
  }

  /** Like `some`, but blocks the thread. */
  someSync(): boolean {
    this.readable.waitSync(() => this.#hasNext() || this.isEnded);
    return !this.isEnded;
  }

  /** Closes the reader's side and wakes a writer that is waiting for space. */
  close(): void {
    this.closeAs(READER_CLOSED);
  }

  #hasNext(): boolean {
    if (this.#at !== this.#seenWritten) return true;
    this.#seenWritten = Atomics.load(this.words, WRITTEN);
    return this.#at !== this.#seenWritten;
  }
}

/** Returns the space that a message of the given length occupies in the ring, including its prefix and padding. */
function sizeOf(bytes: number): number {
  return (PREFIX_BYTES + bytes + 7) & ~7;
}
