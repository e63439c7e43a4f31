/** The client's end of a connection: sends and receives frames over TCP or TLS. */

import { type FrameMemory, FrameSplitter, SIZE_BYTES } from '../../../protocol/wire/frame-splitter.ts';
import type { Clock } from '../platform/clock.ts';
import type { ClientTls, Network, Receiver, Socket } from '../platform/network/network.ts';
import { hostAndPort } from './address.ts';
import { isTlsRecord } from './other-protocols.ts';

/**
 * Reusable receive buffers for high-throughput broker connections. On other connections, Node allocates a new buffer
 * for each read.
 */
export interface ReceivingMemory {
  /** The read buffer shared by all connections. Its contents are copied out before the next read. */
  readonly readBuffer: Buffer;
  /** The allocator for response buffers. The code that receives a response may release its buffer for reuse. */
  readonly frames: FrameMemory;
}

export interface ClientSocketOptions {
  readonly host: string;
  readonly port: number;
  /** The TLS settings. If omitted, the connection uses plain TCP. */
  readonly tls?: ClientTls | undefined;
  readonly clock: Clock;
  readonly network: Network;
  /**
   * The timeout for establishing the connection, including the TLS handshake (`socket.connection.setup.timeout.ms`).
   */
  readonly connectTimeoutMs: number;
  /** The maximum response size. Receiving a larger response closes the connection. */
  readonly maxFrameBytes: number;
  readonly memory?: ReceivingMemory | undefined;
}

/** Thrown if the connection failed or was closed. `cause` is the socket error, including its code. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
  /** The first bytes that the server sent. Set only if the server does not speak the Kafka protocol. */
  readonly received: Buffer | undefined;
  /** The server's `host:port`, if the error is about one connection. */
  readonly peer: string | undefined;
  /** The name of the request that timed out after the server had accepted the connection. */
  readonly timedOutRequest: string | undefined;
  /** Whether connection setup, including the TLS handshake, timed out. */
  readonly isConnectTimeout: boolean;
  /** Whether the server closed the connection without a socket error. */
  readonly isClosedByPeer: boolean;

  constructor(
    message: string,
    options?: ErrorOptions & {
      readonly received?: Buffer;
      readonly peer?: string | undefined;
      readonly timedOutRequest?: string | undefined;
      readonly isConnectTimeout?: boolean;
      readonly isClosedByPeer?: boolean;
    },
  ) {
    super(message, options);
    this.received = options?.received;
    this.peer = options?.peer;
    this.timedOutRequest = options?.timedOutRequest;
    this.isConnectTimeout = options?.isConnectTimeout ?? false;
    this.isClosedByPeer = options?.isClosedByPeer ?? false;
  }

  /** Whether the server accepted the connection but a request timed out. */
  get isWithoutResponse(): boolean {
    return this.timedOutRequest !== undefined;
  }

  /** Whether the connection was refused, which means that the host is up but no process is listening on the port. */
  get isRefused(): boolean {
    const { cause } = this;
    // For a host with several addresses, Node reports one failure per address.
    const failures: readonly unknown[] = cause instanceof AggregateError ? cause.errors : [cause];
    return failures.some((failure) => failure instanceof Error && 'code' in failure && failure.code === 'ECONNREFUSED');
  }
}

const MAX_RECEIVED_BYTES = 16;
const READ_BYTES = 512 * 1024;
const NO_BYTES = Buffer.alloc(0);

interface Waiting {
  resolve(frame: Buffer): void;
  reject(failure: Error): void;
}

/**
 * A connection on which responses arrive in request order. When it closes, all pending requests are rejected with a
 * `ConnectionError`.
 */
export class ClientSocket implements Receiver {
  readonly #socket: Socket;
  readonly #peer: string;
  #splitter: FrameSplitter;
  readonly #readBuffer: Buffer;
  /**
   * The buffer that the rest of a large frame is read into directly. It is set only while such a frame is being
   * received.
   */
  #writableBuffer: Buffer | null = null;
  readonly #waiting: Waiting[] = [];
  readonly #closeCallbacks: ((failure: ConnectionError) => void)[] = [];
  #failure: ConnectionError | undefined;
  #hasResponded = false;

  private constructor(socket: Socket, peer: string, options: ClientSocketOptions) {
    const { maxFrameBytes, memory } = options;
    this.#socket = socket;
    this.#peer = peer;
    this.#splitter = new FrameSplitter(maxFrameBytes, memory?.frames, memory !== undefined);
    this.#readBuffer = memory?.readBuffer ?? NO_BYTES;
    socket.on('data', (bytes: Buffer) => this.received(bytes.length, bytes));
    socket.on('error', (cause) =>
      this.#end(new ConnectionError(`the connection to ${peer} was lost`, { cause, peer })),
    );
    socket.on('close', () =>
      this.#end(new ConnectionError(`${peer} closed the connection`, { peer, isClosedByPeer: true })),
    );
  }

  /** Opens a connection. On failure, rejects with a `ConnectionError` that names the address. */
  static connect(options: ClientSocketOptions): Promise<ClientSocket> {
    const { host, port, tls, clock, network, connectTimeoutMs, memory } = options;
    const peer = hostAndPort(host, port);

    return new Promise((resolve, reject) => {
      const timer = clock.after(connectTimeoutMs, () => {
        settle();
        socket.destroy();
        reject(
          new ConnectionError(`no connection to ${peer} within ${connectTimeoutMs} ms`, {
            peer,
            isConnectTimeout: true,
          }),
        );
      });

      const onError = (cause: Error): void => {
        settle();
        socket.destroy();
        reject(new ConnectionError(`no connection to ${peer}`, { cause, peer }));
      };
      // Treat an early close as an error, because a server that does not use TLS may simply close the connection during
      // the handshake.
      const onClose = (): void => onError(new Error('the connection was closed before it was established'));

      const onConnect = (): void => {
        settle();
        client = new ClientSocket(socket, peer, options);
        resolve(client);
      };

      const settle = (): void => {
        timer.cancel();
        socket.off('error', onError).off('close', onClose);
        // Ignore later errors from an abandoned socket.
        socket.on('error', () => {});
      };

      let client: ClientSocket | undefined;
      const receiver = memory && {
        readBuffer: () => client?.readBuffer() ?? memory.readBuffer,
        received: (bytes: number, buffer: Buffer) => client?.received(bytes, buffer),
      };

      let socket: Socket;
      try {
        socket = network.connect({ host, port, tls, receiver }, onConnect);
      } catch (failure) {
        // For example, a broker has advertised a port above 65535.
        timer.cancel();
        throw failure;
      }
      socket.on('error', onError).on('close', onClose);
    });
  }

  get isClosed(): boolean {
    return this.#failure !== undefined;
  }

  /**
   * Registers a callback that runs once when the connection closes. It never runs if the connection is already closed.
   */
  onClose(callback: (failure: ConnectionError) => void): void {
    this.#closeCallbacks.push(callback);
  }

  /** Sends a frame and resolves with its response. */
  request(frame: Buffer): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(this.#failure);
        return;
      }
      this.#waiting.push({ resolve, reject });
      this.#write(frame);
    });
  }

  /** Closes the connection immediately. Pending requests are rejected with `reason`. */
  close(
    reason = new ConnectionError(`the connection to ${this.#peer} was closed locally`, { peer: this.#peer }),
  ): void {
    this.#end(reason);
  }

  #write(frame: Buffer): void {
    const size = Buffer.allocUnsafe(SIZE_BYTES);
    size.writeInt32BE(frame.length);
    this.#socket.cork();
    this.#socket.write(size);
    this.#socket.write(frame);
    this.#socket.uncork();
  }

  readBuffer(): Buffer {
    this.#writableBuffer = this.#splitter.writableBuffer(READ_BYTES);
    return this.#writableBuffer ?? this.#readBuffer;
  }

  received(bytes: number, buffer: Buffer): void {
    if (this.#failure !== undefined) return;
    try {
      if (buffer === this.#writableBuffer) this.#splitter.wrote(bytes);
      else this.#splitter.push(buffer, bytes);
      for (let frame = this.#splitter.next(); frame !== null; frame = this.#splitter.next()) {
        const waiting = this.#waiting.shift();
        if (waiting === undefined) throw new Error('received a response with no pending request');
        this.#hasResponded = true;
        waiting.resolve(frame);
      }
    } catch (cause) {
      if (this.#hasResponded) {
        this.#end(new ConnectionError(`${this.#peer} sent an invalid response`, { cause, peer: this.#peer }));
        return;
      }
      const received = Buffer.from(buffer.subarray(0, Math.min(bytes, MAX_RECEIVED_BYTES)));
      const problem = isTlsRecord(received) ? 'expects TLS' : "does not speak Kafka's protocol";
      this.#end(new ConnectionError(`${this.#peer} ${problem}`, { cause, received, peer: this.#peer }));
    }
  }

  #end(failure: ConnectionError): void {
    if (this.#failure !== undefined) return;
    this.#failure = failure;
    this.#socket.destroy();
    // A pool may keep a closed connection, so drop its incomplete response.
    this.#splitter = new FrameSplitter(0);
    for (const { reject } of this.#waiting.splice(0)) reject(failure);
    for (const callback of this.#closeCallbacks.splice(0)) callback(failure);
  }
}
