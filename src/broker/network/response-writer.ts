/**
 * Writes answers to a socket. Parts in files are sent by the operating system without being read, if possible.
 * Otherwise they are read in pieces, each after the client has taken the previous one. So the first bytes leave early,
 * and an answer of 50 MB needs the memory of one piece. Large parts in memory take turns like regions.
 */
import type { FileRegion, MessagePart } from '../../../protocol/wire/message-part.ts';
import type { Scheduler } from '../../common/async/scheduler.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import { Ring } from '../../common/collections/ring.ts';
import { PIECE_BYTES } from '../../common/platform/files/file-system.ts';
import type { Socket } from '../../common/platform/network/network.ts';
import { descriptorOf } from '../../common/platform/network/node-internals.ts';

/** What a connection is sent from files when it is its turn. More would not be faster, but small answers would wait longer. */
const TURN_BYTES = 512 * 1024;
/** The same for a large part in memory, which the system copies. Four megabytes would hold the event loop for 1.4 ms. */
const COPIED_BYTES = 256 * 1024;
/** The size of a piece that is read and written when the socket is full. Node reports when it was taken. */
const NEXT_BYTES = 64 * 1024;

export interface WriterListener {
  /** Everything was passed to the socket. Only called after `write` has returned. */
  drained(): void;
  /** A file cannot be read. Part of the answer was already sent, so the connection must be closed. */
  broke(error: unknown): void;
}

interface Waiting {
  readonly part: MessagePart;
  readonly whenSent: (() => void) | undefined;
}

export class ResponseWriter {
  /** Whether the system can send files to the socket. If not, read the records beforehand. */
  readonly takesFiles: boolean;
  readonly #socket: Socket;
  readonly #buffers: BufferPool;
  readonly #scheduler: Scheduler;
  readonly #listener: WriterListener;
  /** The first region that was not sent completely, and everything after it. */
  readonly #waiting = new Ring<Waiting>();
  #waitingBytes = 0;
  /** Bytes of the first region that were sent. */
  #sentBytes = 0;
  /** `#send` is running or will be called, maybe with nothing left to send. A second run would repeat a piece. */
  #isSending = false;
  #isClosed = false;
  #whenEnded: (() => void) | undefined;

  constructor(socket: Socket, buffers: BufferPool, scheduler: Scheduler, listener: WriterListener) {
    this.takesFiles = descriptorOf(socket) >= 0;
    this.#socket = socket;
    this.#buffers = buffers;
    this.#scheduler = scheduler;
    this.#listener = listener;
  }

  /** Bytes that the client has not taken. A piece on the way counts twice. */
  get unsentBytes(): number {
    return this.#waitingBytes + this.#socket.writableLength;
  }

  /** @param whenSent called when all was sent, or never will be */
  write(parts: readonly MessagePart[], whenSent?: () => void): void {
    const last = parts.length - 1;
    if (this.#waiting.length === 0 && parts.every(goesAtOnce)) {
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

  /** Ends the socket after all data was sent, then calls `whenEnded`. */
  end(whenEnded: () => void): void {
    if (this.#waiting.length === 0) this.#socket.end(whenEnded);
    else this.#whenEnded = whenEnded;
  }

  /** The socket is closed, so nothing more will be sent. */
  close(): void {
    this.#isClosed = true;
    this.#waitingBytes = 0;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) next.whenSent?.();
  }

  #sendLater(): void {
    this.#isSending = true;
    this.#scheduler.wait('files', this.#send);
  }

  /** Sends until it has to wait for the client, the disk or its next turn. */
  readonly #send = (): void => {
    // Node never sends the data of a destroyed socket. The close event follows.
    if (this.#isClosed || this.#socket.destroyed) return;
    let leftBytes = TURN_BYTES;
    for (let region = this.#nextRegion(); region !== undefined; region = this.#nextRegion()) {
      if (this.#socket.writableLength > 0) {
        // Continues when the socket drains.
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
        this.#sendPiece(region, Math.min(region.length - this.#sentBytes, sent > 0 ? NEXT_BYTES : PIECE_BYTES));
        return;
      }
    }
    this.#isSending = false;
    if (this.#whenEnded === undefined) this.#listener.drained();
    else this.#socket.end(this.#whenEnded);
  };

  /** Writes the small parts in memory before the next region or large part, and returns that one. */
  #nextRegion(): MessagePart | undefined {
    for (let first = this.#waiting.at(0); first !== undefined; first = this.#waiting.at(0)) {
      const { part, whenSent } = first;
      if (!goesAtOnce(part)) return part;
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

function goesAtOnce(part: MessagePart): part is Buffer {
  return Buffer.isBuffer(part) && part.length <= COPIED_BYTES;
}

const NOTHING = Buffer.alloc(0);
