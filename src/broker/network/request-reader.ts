import { FrameSplitter } from '../../../protocol/wire/frame-splitter.ts';
import { poolClient } from '../../common/collections/fair-pool.ts';
import { keptCopy } from '../../common/collections/kept-copy.ts';
import { isForNodes, type ListenerConfig } from '../../common/net/connection.ts';
import { ALWAYS_BYTES, UNAUTHENTICATED_ALWAYS_BYTES, UNAUTHENTICATED_REQUEST_BYTES } from '../../common/net/limits.ts';
import { type OtherProtocol, otherProtocol, TELLING_BYTES } from '../../common/net/other-protocols.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { javaAddress, networkOf } from '../../common/platform/network/ip-address.ts';
import type { Receiver, Socket } from '../../common/platform/network/network.ts';
import type { ConnectionPorts } from './connection-ports.ts';
import { assertReadingTransition, type ReadingState } from './connection-states.ts';
import { type MemoryWaiter, READ_BYTES, type RequestMemory } from './request-memory.ts';

/** How long a client may take to log in. Kafka's clients wait half as long for a connection. */
const LOGIN_MS = 60_000;
/** If the memory is used up, a connection with an incomplete request is closed after this time without data. */
const STALL_MS = 5_000;
/**
 * If the request needs memory beyond the limit, it must also be complete after this time. Kafka's clients have given it
 * up by then (`request.timeout.ms`).
 */
const OVERDRAFT_MS = 30_000;

const NO_BYTES = Buffer.alloc(0);

export interface RequestReaderListener {
  /** When data was last received or sent, in monotonic time. */
  readonly lastActiveMs: number;
  /** Data has arrived. `turn` follows. */
  beginTurn(): void;
  /** Requests may be complete. */
  turn(): void;
  /** The connection must be closed because of the client's data. */
  refuse(reason: string): void;
  refuseProtocol(protocol: OtherProtocol): void;
}

/** Reads the requests of a connection, as long as there is memory for them. */
export class RequestReader implements Receiver, MemoryWaiter {
  readonly socket: Socket;
  readonly #ports: ConnectionPorts;
  readonly #listener: RequestReaderListener;
  readonly #splitter: FrameSplitter;
  #state: ReadingState = 'reading';
  #memory: RequestMemory;
  /** The memory that it uses after authentication. */
  readonly #admittedMemory: RequestMemory;
  #client: string;
  /** Bytes of requests that have arrived and were not answered. */
  #heldBytes = 0;
  /** Memory beyond the limit that was granted for the incomplete request. */
  #overdraftBytes = 0;
  #overdraftSinceMs = 0;
  /** The first bytes, until it is clear whether the client speaks Kafka's protocol. Then null. */
  #beginning: Buffer | null = NO_BYTES;
  /** Memory of the incomplete frame, if the next read goes there. */
  #room: Buffer | null = null;
  /** Runs while a large request arrives. */
  #arrivalTimer: Timer | null = null;
  /** Runs until the client has authenticated. */
  #loginTimer: Timer | null = null;

  /** @param open starts reading and returns the socket */
  constructor(
    open: (receiver: Receiver) => Socket,
    config: ListenerConfig,
    ports: ConnectionPorts,
    listener: RequestReaderListener,
  ) {
    const { unauthenticatedFrameMaxBytes } = config;
    this.#ports = ports;
    this.#listener = listener;
    const { socketRequestMaxBytes } = ports.limits;
    const firstMaxBytes = Math.min(unauthenticatedFrameMaxBytes ?? socketRequestMaxBytes, socketRequestMaxBytes);
    this.#splitter = new FrameSplitter(firstMaxBytes, ports.buffers);
    this.#admittedMemory = isForNodes(config) ? ports.nodeMemory : ports.memory;
    this.#memory = unauthenticatedFrameMaxBytes === undefined ? this.#admittedMemory : ports.unauthenticatedMemory;
    this.socket = open(this);
    this.#client = networkOf(javaAddress(this.socket.remoteAddress ?? ''));
    if (unauthenticatedFrameMaxBytes !== undefined) {
      this.#loginTimer = ports.clock.after(LOGIN_MS, () =>
        listener.refuse(`the client has not authenticated within ${LOGIN_MS} ms`),
      );
    }
  }

  get client(): string {
    return this.#client;
  }
  get state(): ReadingState {
    return this.#state;
  }
  /** Whether data has arrived that `next` has not returned. */
  get hasMore(): boolean {
    return this.#splitter.bufferedBytes > 0;
  }
  get missingBytes(): number {
    return this.#splitter.missingBytes;
  }

  readBuffer(): Buffer {
    this.#room = this.#state === 'stopped' ? null : this.#splitter.room(READ_BYTES);
    return this.#room ?? this.#ports.readBuffer;
  }

  received(bytes: number, buffer: Buffer): void {
    if (this.#state === 'stopped') return;
    if (this.#beginning !== null && !this.#speaksKafka(buffer.subarray(0, bytes))) return;
    this.#listener.beginTurn();
    this.#heldBytes += bytes;
    this.#memory.take(this.#client, bytes);
    if (buffer === this.#room) {
      this.#splitter.wrote(bytes);
      this.#watchArrival();
    } else {
      this.#splitter.push(buffer, bytes);
    }
    this.#listener.turn();
  }

  #speaksKafka(bytes: Buffer): boolean {
    const beginning = this.#beginning?.length ? Buffer.concat([this.#beginning, bytes]) : bytes;
    if (beginning.length < TELLING_BYTES) {
      this.#beginning = keptCopy(beginning);
      return true;
    }
    this.#beginning = null;
    const protocol = otherProtocol(beginning);
    if (protocol !== null) this.#listener.refuseProtocol(protocol);
    return protocol === null;
  }

  /**
   * The next complete request; null if there is none. Call `release` when it was answered. Throws `DecodeError` for an
   * invalid size.
   */
  next(): Buffer | null {
    return this.#splitter.next();
  }

  /** Returns the overdraft that was granted for the request from `next`, which must be released with it. */
  takeOverdraft(): number {
    const bytes = this.#overdraftBytes;
    this.#overdraftBytes = 0;
    return bytes;
  }

  release(bytes: number, overdraftBytes: number): void {
    this.#heldBytes -= bytes;
    this.#memory.release(this.#client, bytes, overdraftBytes);
  }

  /** The client has authenticated. Now it may send large requests, and shares the memory of all such clients. */
  admit(principal: string | undefined): void {
    if (this.#state === 'stopped') return;
    this.#loginTimer?.cancel();
    this.#splitter.maxFrameBytes = this.#ports.limits.socketRequestMaxBytes;
    this.#memory.release(this.#client, this.#heldBytes, 0);
    this.#client = poolClient(principal, this.#client);
    this.#memory = this.#admittedMemory;
    this.#memory.take(this.#client, this.#heldBytes);
  }

  /** Stops reading. */
  pause(state: 'blocked' | 'yielding'): void {
    this.#become(state);
  }

  /** All complete requests were started. Continues to read, or waits for memory. */
  resume(): void {
    if (!this.#memory.isFull(this.#client) || (this.#overdraftBytes > 0 && this.missingBytes > 0))
      this.#become('reading');
    else this.#awaitMemory();
  }

  /** Discards what arrives from now on. Requests from `next` still have to be released. */
  stop(): void {
    this.#become('stopped');
    this.#loginTimer?.cancel();
    this.#arrivalTimer?.cancel();
    this.release(this.#splitter.bufferedBytes, this.takeOverdraft());
  }

  #become(state: ReadingState): void {
    const previous = this.#state;
    if (state === previous) return;
    assertReadingTransition(previous, state);
    this.#state = state;
    if (previous === 'out-of-memory') this.#memory.forget(this);
    // Closing a socket with unread data resets the connection, and the last answers could be lost.
    if (state === 'reading' || state === 'stopped') this.socket.resume();
    else if (previous === 'reading') this.socket.pause();
  }

  /**
   * Waits for memory, unless this connection uses little. Clients that have not authenticated never wait, because a
   * close would not be noticed on a socket that is not read.
   */
  #awaitMemory(): void {
    const isAuthenticated = this.#memory !== this.#ports.unauthenticatedMemory;
    if (this.#heldBytes < (isAuthenticated ? ALWAYS_BYTES : UNAUTHENTICATED_ALWAYS_BYTES)) {
      this.#become('reading');
    } else if (isAuthenticated) {
      this.#become('out-of-memory');
      this.#memory.wait(this);
    } else {
      this.#listener.refuse(
        `${UNAUTHENTICATED_REQUEST_BYTES} bytes of requests are there already from clients that have not authenticated`,
      );
    }
  }

  memoryGranted(overdraftBytes: number): void {
    if (this.#overdraftBytes === 0) this.#overdraftSinceMs = this.#ports.clock.monotonic();
    this.#overdraftBytes += overdraftBytes;
    this.#become('reading');
    if (overdraftBytes > 0) this.#watchArrival();
  }

  /** While the memory is used up, a request that has begun must continue to arrive. */
  #watchArrival(): void {
    if (this.#arrivalTimer !== null || this.missingBytes === 0) return;
    const { clock } = this.#ports;
    const since = this.#listener.lastActiveMs;
    this.#arrivalTimer = clock.after(STALL_MS, () => {
      this.#arrivalTimer = null;
      if (this.missingBytes === 0) return;
      if (!this.#memory.isFull(this.#client)) {
        this.#watchArrival();
      } else if (this.#state === 'reading' && this.#listener.lastActiveMs === since) {
        this.#listener.refuse('an unfinished request stands still while queued.max.request.bytes are used up');
      } else if (this.#overdraftBytes > 0 && clock.monotonic() - this.#overdraftSinceMs >= OVERDRAFT_MS) {
        this.#listener.refuse(
          `a request is not whole after ${OVERDRAFT_MS} ms while queued.max.request.bytes are used up`,
        );
      } else {
        this.#watchArrival();
      }
    });
  }
}
