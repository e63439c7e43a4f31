import type { FileRegion, MessagePart } from '../../../protocol/wire/message-part.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import { Ring } from '../../common/collections/ring.ts';
import { PIECE_BYTES } from '../../common/platform/files/file-system.ts';
import type { Socket } from '../../common/platform/network/network.ts';
import { descriptorOf } from '../../common/platform/network/node-internals.ts';

/**
 * The maximum number of bytes sent from files on one connection in one event loop iteration. It is what consumers fetch
 * per partition by default, so that one system call sends it. A higher limit would delay small responses.
 */
const SLICE_BYTES = 1024 * 1024;
/**
 * The maximum number of bytes sent from an in-memory buffer in one event loop iteration. The kernel has to copy these bytes,
 * which takes 1.4 ms for 4 MB.
 */
const COPIED_BYTES = 256 * 1024;
/**
 * When the socket's send buffer is full, a chunk of this size is written through the normal stream API. Its write
 * callback signals that sending can resume.
 */
const NEXT_BYTES = 64 * 1024;

export interface WriterListener {
  /** Called when all data has been passed to the socket, but never synchronously from `write`. */
  drained(): void;
  /**
   * Called when reading from a file fails. Part of the response has already been sent, so the connection must be
   * closed.
   */
  broke(error: unknown): void;
}

interface Waiting {
  readonly part: MessagePart;
  readonly whenSent: (() => void) | undefined;
}

/**
 * Writes responses to a socket. File regions use zero-copy transfer where possible. Otherwise they are read one chunk
 * at a time as the client consumes them, so the first bytes go out early and a 50 MB response needs memory for only one
 * chunk. Large in-memory parts are also spread over several event loop iterations.
 */
export class ResponseWriter {
  /** Whether the socket supports zero-copy file transfer. If not, callers should read records into memory first. */
  readonly acceptsFileRegions: boolean;
  readonly #socket: Socket;
  readonly #buffers: BufferPool;
  readonly #timeBudget: TimeBudget;
  readonly #listener: WriterListener;
  /** The queued parts, starting with the first one that has not been fully sent. */
  readonly #waiting = new Ring<Waiting>();
  #waitingBytes = 0;
  /** The number of bytes of the first queued part that have already been sent. */
  #sentBytes = 0;
  /** Whether `#send` is running or scheduled. Concurrent runs would send a chunk twice. */
  #isSending = false;
  #isClosed = false;
  #whenEnded: (() => void) | undefined;

  constructor(socket: Socket, buffers: BufferPool, timeBudget: TimeBudget, listener: WriterListener) {
    this.acceptsFileRegions = descriptorOf(socket) >= 0;
    this.#socket = socket;
    this.#buffers = buffers;
    this.#timeBudget = timeBudget;
    this.#listener = listener;
  }

  /**
   * The number of bytes that the client has not consumed yet. While a chunk is being written, it is counted twice: once
   * in this writer's queue and once in the socket's buffer.
   */
  get unsentBytes(): number {
    return this.#waitingBytes + this.#socket.writableLength;
  }

  /** @param whenSent called once all parts have been sent or discarded */
  write(parts: readonly MessagePart[], whenSent?: () => void): void {
    const last = parts.length - 1;
    if (this.#waiting.length === 0 && parts.every(isSmallBuffer)) {
      if (last > 0) this.#socket.cork();
      for (let i = 0; i < last; i++) this.#socket.write(parts[i]!);
      this.#socket.write(parts[last]!, whenSent);
      if (last > 0) this.#socket.uncork();
      return;
    }
    for (const [index, part] of parts.entries()) {
      this.#waiting.push({ part, whenSent: index === last ? whenSent : undefined });
      this.#waitingBytes += part.length;
    }
    if (!this.#isSending) this.#sendLater();
  }

  /** Ends the socket once all data has been sent, then calls `whenEnded`. */
  end(whenEnded: () => void): void {
    if (this.#waiting.length === 0) this.#socket.end(whenEnded);
    else this.#whenEnded = whenEnded;
  }

  /** Discards unsent data after the socket has closed. */
  close(): void {
    this.#isClosed = true;
    this.#waitingBytes = 0;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) next.whenSent?.();
  }

  #sendLater(): void {
    this.#isSending = true;
    this.#timeBudget.wait('files', this.#send);
  }

  /**
   * Sends data until the socket is full, a disk read is needed, or the byte limit for this event loop iteration is reached.
   */
  readonly #send = (): void => {
    // Stop if the socket has been destroyed. Node would never send the data, and a close event is about to follow.
    if (this.#isClosed || this.#socket.destroyed) return;

    let leftBytes = SLICE_BYTES;
    for (let region = this.#nextRegion(); region !== undefined; region = this.#nextRegion()) {
      if (this.#socket.writableLength > 0) {
        // Write an empty buffer. Its callback fires once the socket has drained, and sending then resumes.
        this.#socket.write(NOTHING, () => this.#sendLater());
        return;
      }
      if (leftBytes === 0) {
        this.#sendLater();
        return;
      }

      if (Buffer.isBuffer(region)) {
        this.#writePiece(region.subarray(this.#sentBytes, this.#sentBytes + COPIED_BYTES));
        return;
      }

      const wanted = Math.min(region.length - this.#sentBytes, leftBytes);
      const descriptor = descriptorOf(this.#socket);
      const sent = descriptor < 0 ? 0 : region.sendTo(descriptor, this.#sentBytes, wanted);
      leftBytes -= sent;
      this.#advance(sent);
      if (sent < wanted) {
        void this.#sendPiece(region, Math.min(region.length - this.#sentBytes, sent > 0 ? NEXT_BYTES : PIECE_BYTES));
        return;
      }
    }

    this.#isSending = false;
    if (this.#whenEnded === undefined) this.#listener.drained();
    else this.#socket.end(this.#whenEnded);
  };

  /**
   * Writes the small in-memory parts at the front of the queue. Stops at the first file region or large buffer, and
   * returns it.
   */
  #nextRegion(): MessagePart | undefined {
    for (let first = this.#waiting.at(0); first !== undefined; first = this.#waiting.at(0)) {
      const { part, whenSent } = first;
      if (!isSmallBuffer(part)) return part;
      this.#waiting.shift();
      this.#waitingBytes -= part.length;
      this.#socket.write(part, whenSent);
    }
    return undefined;
  }

  /** Marks bytes of the first region as sent. Listeners must not write to this socket synchronously. */
  #advance(bytes: number): void {
    const { part, whenSent } = this.#waiting.at(0)!;
    this.#waitingBytes -= bytes;
    this.#sentBytes += bytes;
    if (this.#sentBytes < part.length) return;
    this.#sentBytes = 0;
    this.#waiting.shift();
    whenSent?.();
  }

  async #sendPiece(region: FileRegion, bytes: number): Promise<void> {
    const piece = this.#buffers.take(bytes);
    try {
      const filling = region.fill(piece, this.#sentBytes);
      if (filling !== undefined) await filling;
    } catch (error) {
      this.#buffers.release(piece);
      if (!this.#isClosed) this.#listener.broke(error);
      return;
    }
    if (this.#isClosed) {
      this.#buffers.release(piece);
      return;
    }
    this.#writePiece(piece, () => this.#buffers.release(piece));
  }

  #writePiece(piece: Buffer, whenTaken?: () => void): void {
    this.#socket.write(piece, () => {
      whenTaken?.();
      if (this.#isClosed) return;
      this.#advance(piece.length);
      this.#sendLater();
    });
  }
}

function isSmallBuffer(part: MessagePart): part is Buffer {
  return Buffer.isBuffer(part) && part.length <= COPIED_BYTES;
}

const NOTHING = Buffer.alloc(0);
