import { Duplex } from 'node:stream';
import type { Socket } from '../network/network.ts';
import type { Pipe, Receiver, Segment } from './pipe.ts';

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

export interface SimulatedSocketOptions {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  /**
   * Works like the `allowHalfOpen` option of Node's sockets: if false, this side of the connection closes automatically
   * when the peer ends the stream.
   */
  readonly allowHalfOpen: boolean;
}

/** One end of a simulated connection. Behaves like Node's `net.Socket`. */
export class SimulatedSocket extends Duplex implements Socket, Receiver {
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly #onGone: (() => void)[] = [];
  #in: Pipe | undefined;
  #out: Pipe | undefined;
  #isOpen = false;
  #isEnded = false;
  #isGone = false;
  #isReading = false;
  /** A write or end that is deferred until the connection opens. */
  #whenOpen: (() => void) | undefined;
  /** The callback of the write that is in progress. */
  #written: ((error?: Error | null) => void) | undefined;

  constructor({ local, remote, allowHalfOpen }: SimulatedSocketOptions) {
    super({ allowHalfOpen });
    this.localAddress = local.address;
    this.localPort = local.port;
    this.remoteAddress = remote.address;
    this.remotePort = remote.port;
  }

  get isGone(): boolean {
    return this.#isGone;
  }
  get isReading(): boolean {
    return this.#isReading || this.#isGone;
  }

  /** Registers a callback that runs once, when this end of the connection is closed. */
  onGone(callback: () => void): void {
    this.#onGone.push(callback);
  }

  /**
   * Attaches the socket to its peer. The server side opens immediately, the client side when the `open` segment
   * arrives.
   */
  attach(incoming: Pipe, outgoing: Pipe): void {
    this.#in = incoming;
    this.#out = outgoing;
  }

  open(): void {
    this.#isOpen = true;
    this.emit('connect');
    this.#whenOpen?.();
    this.#whenOpen = undefined;
  }

  receive(segment: Segment): void {
    if (this.#isGone) {
      // Like a real TCP stack, respond with a reset if the socket is already closed.
      if (segment !== 'end' && segment !== 'reset') this.#out?.send('reset');
    } else if (segment === 'open') {
      this.open();
    } else if (segment === 'reset') {
      this.destroy(networkError('ECONNRESET', 'read', this.remoteAddress, this.remotePort));
    } else {
      this.#isReading = this.push(segment === 'end' ? null : segment);
    }
  }

  /** Simulates killing the owning process: it receives no more events, and the OS closes the connection. */
  abandon(): void {
    this.#forget();
    this.#hangUp();
  }

  /** Simulates a power loss on this end's host. The peer is not notified. */
  vanish(): void {
    this.#forget();
    this.#gone();
  }

  override _read(): void {
    this.#isReading = true;
    this.#in?.flow();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    this.#send([chunk], callback);
  }

  override _writev(chunks: { chunk: Buffer }[], callback: (error?: Error | null) => void): void {
    this.#send(
      chunks.map(({ chunk }) => chunk),
      callback,
    );
  }

  override _final(callback: () => void): void {
    this.#onceOpen(() => {
      this.#end();
      callback();
    });
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.#hangUp();
    this.#written?.();
    callback(error);
  }

  #send(chunks: readonly Buffer[], callback: (error?: Error | null) => void): void {
    this.#written = callback;
    this.#onceOpen(() => {
      // Copy the data, as the kernel does: the writer may reuse its buffer after the callback.
      this.#out!.send(Buffer.concat(chunks), () => {
        const written = this.#written;
        this.#written = undefined;
        written?.();
      });
    });
  }

  #forget(): void {
    this.removeAllListeners();
    this.#written = undefined;
    this.#whenOpen = undefined;
  }

  #onceOpen(run: () => void): void {
    if (this.#isOpen) run();
    else this.#whenOpen = run;
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#out?.send('end');
  }

  /** Closes this end of the connection. As on Linux, the peer receives a reset if there is still unread data. */
  #hangUp(): void {
    if (this.#isGone) return;
    this.#gone();
    if (this.#in?.hasUnread === true) this.#out?.send('reset');
    else this.#end();
  }

  #gone(): void {
    this.#isGone = true;
    for (const callback of this.#onGone.splice(0)) callback();
  }
}

/**
 * Creates an error that looks like a Node system error. It has no stack trace, because streams would format the trace
 * of every error, which is slow.
 */
export function networkError(code: string, call: string, address: string, port: number): NodeJS.ErrnoException {
  const error = new Error(`${call} ${code} ${address}:${port}`);
  return Object.assign(error, { code, syscall: call, address, port, stack: `Error: ${error.message}` });
}
