import { FrameSplitter } from '../../../protocol/wire/frame-splitter.ts';
import { poolClient } from '../../common/collections/fair-pool.ts';
import { keptCopy } from '../../common/collections/kept-copy.ts';
import { isForNodes, type ListenerConfig } from '../../common/net/connection.ts';
import { ALWAYS_BYTES, UNAUTHENTICATED_ALWAYS_BYTES, UNAUTHENTICATED_REQUEST_BYTES } from '../../common/net/limits.ts';
import { DETECTION_BYTES, type OtherProtocol, otherProtocol } from '../../common/net/other-protocols.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { freeMemory } from '../../common/platform/free-memory.ts';
import { javaAddress, networkOf } from '../../common/platform/network/ip-address.ts';
import type { Receiver, Socket } from '../../common/platform/network/network.ts';
import type { ConnectionPorts } from './connection-ports.ts';
import { assertReadingTransition, type ReadingState } from './connection-states.ts';
import { type MemoryWaiter, READ_BYTES, type RequestMemory } from './request-memory.ts';

/** The time limit for a client to authenticate. It is twice the connection setup timeout of Kafka clients. */
const AUTHENTICATION_TIMEOUT_MS = 60_000;
/**
 * While request memory is exhausted, a connection with a partially received request is closed if it sends no data for
 * this long.
 */
const STALL_MS = 5_000;
/**
 * The time limit for receiving a request that was allowed to exceed the memory limit. It matches the default
 * `request.timeout.ms` of Kafka clients.
 */
const OVERDRAFT_MS = 30_000;

const NO_BYTES = Buffer.alloc(0);

export interface RequestReaderListener {
  /** When data was last received or sent, in monotonic time. */
  readonly lastActiveMs: number;
  /** Called when data arrives, before `runSlice`. */
  beginSlice(): void;
  /** Called when complete requests may be available. */
  runSlice(): void;
  /** Closes the connection because the client has misbehaved. */
  refuse(reason: string): void;
  refuseProtocol(protocol: OtherProtocol): void;
}

/** Reads a connection's requests for as long as there is memory for them. */
export class RequestReader implements Receiver, MemoryWaiter {
  readonly socket: Socket;
  readonly #ports: ConnectionPorts;
  readonly #listener: RequestReaderListener;
  readonly #splitter: FrameSplitter;
  #state: ReadingState = 'reading';
  #memory: RequestMemory;
  /** The memory pool used after authentication. */
  readonly #admittedMemory: RequestMemory;
  #client: string;
  /** The total size of the requests that have been received but not yet completed. */
  #heldBytes = 0;
  /** Memory beyond the limit that was granted for the incomplete request. */
  #overdraftBytes = 0;
  #overdraftSinceMs = 0;
  /** The first bytes received, kept until the protocol has been detected. Null afterwards. */
  #beginning: Buffer | null = NO_BYTES;
  /**
   * The unfilled part of the buffer for a partially received frame. It is set only if the next socket read will write
   * directly into that buffer.
   */
  #writableBuffer: Buffer | null = null;
  /** Detects a stall while a large request is being received. */
  #arrivalTimer: Timer | null = null;
  /** Closes the connection if the client does not authenticate in time. */
  #authenticationTimer: Timer | null = null;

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
      this.#authenticationTimer = ports.clock.after(AUTHENTICATION_TIMEOUT_MS, () =>
        listener.refuse(`the client has not authenticated within ${AUTHENTICATION_TIMEOUT_MS} ms`),
      );
    }
  }

  get client(): string {
    return this.#client;
  }
  get state(): ReadingState {
    return this.#state;
  }
  /** Whether there is buffered data that `next` has not returned. */
  get hasMore(): boolean {
    return this.#splitter.bufferedBytes > 0;
  }
  get missingBytes(): number {
    return this.#splitter.missingBytes;
  }

  readBuffer(): Buffer {
    this.#writableBuffer = this.#state === 'stopped' ? null : this.#splitter.writableBuffer(READ_BYTES);
    return this.#writableBuffer ?? this.#ports.readBuffer;
  }

  received(bytes: number, buffer: Buffer): void {
    if (this.#state === 'stopped') return;
    if (this.#beginning !== null && !this.#speaksKafka(buffer.subarray(0, bytes))) return;
    this.#listener.beginSlice();
    this.#heldBytes += bytes;
    this.#memory.take(this.#client, bytes);
    if (buffer === this.#writableBuffer) {
      this.#splitter.wrote(bytes);
      this.#watchArrival();
    } else {
      this.#splitter.push(buffer, bytes);
    }
    this.#listener.runSlice();
  }

  #speaksKafka(bytes: Buffer): boolean {
    const beginning = this.#beginning?.length ? Buffer.concat([this.#beginning, bytes]) : bytes;
    if (beginning.length < DETECTION_BYTES) {
      this.#beginning = keptCopy(beginning);
      return true;
    }
    this.#beginning = null;
    const protocol = otherProtocol(beginning);
    if (protocol !== null) this.#listener.refuseProtocol(protocol);
    return protocol === null;
  }

  /**
   * Returns the next complete request, or null. Call `release` once it has been handled. Throws `DecodeError` for an
   * invalid size.
   */
  next(): Buffer | null {
    return this.#splitter.next();
  }

  /**
   * Returns the overdraft (memory beyond the limit) that was granted for the request that `next` last returned. The
   * caller must release it together with that request.
   */
  takeOverdraft(): number {
    const bytes = this.#overdraftBytes;
    this.#overdraftBytes = 0;
    return bytes;
  }

  release(bytes: number, overdraftBytes: number): void {
    this.#heldBytes -= bytes;
    this.#memory.release(this.#client, bytes, overdraftBytes);
  }

  /**
   * Called once the client has authenticated. Allows it to send large requests, and moves it to the memory pool for
   * authenticated clients.
   */
  admit(principal: string | undefined): void {
    if (this.#state === 'stopped') return;
    this.#authenticationTimer?.cancel();
    this.#splitter.maxFrameBytes = this.#ports.limits.socketRequestMaxBytes;
    this.#memory.release(this.#client, this.#heldBytes, 0);
    this.#client = poolClient(principal, this.#client);
    this.#memory = this.#admittedMemory;
    this.#memory.take(this.#client, this.#heldBytes);
  }

  pause(state: 'blocked' | 'yielding'): void {
    this.#become(state);
  }

  /**
   * Called while a request holds back the next one. Reading continues until further data arrives, because a paused socket
   * does not report a reset, and the broker would go on working for a client that has gone.
   */
  pauseAtNextRequest(): void {
    this.#become(this.hasMore || this.#memory.isFull(this.#client) ? 'blocked' : 'reading');
  }

  /**
   * Called once all fully received requests have been dispatched. Resumes reading from the socket, or waits if no
   * request memory is available.
   */
  resume(): void {
    if (!this.#memory.isFull(this.#client) || (this.#overdraftBytes > 0 && this.missingBytes > 0)) {
      this.#become('reading');
    } else {
      this.#awaitMemory();
    }
  }

  /** Discards all further input. Requests returned by `next` must still be released. */
  stop(): void {
    this.#become('stopped');
    this.#authenticationTimer?.cancel();
    this.#arrivalTimer?.cancel();
    this.release(this.#splitter.bufferedBytes, this.takeOverdraft());
  }

  /**
   * Frees the input that `stop` released, because a request that is still running keeps the connection alive. Call it once
   * the socket has closed, and so can no longer read into the incomplete frame.
   */
  socketClosed(): void {
    const incomplete = this.#splitter.discard();
    this.#writableBuffer = null;
    // The socket still refers to the buffer for its next read.
    if (incomplete !== null) freeMemory(incomplete);
  }

  #become(state: ReadingState): void {
    const previous = this.#state;
    if (state === previous) return;
    assertReadingTransition(previous, state);
    this.#state = state;
    if (previous === 'out-of-memory') this.#memory.forget(this);
    // Keep reading even in the `stopped` state. Closing a socket that has unread data resets the connection, so the
    // client could miss the final responses.
    if (state === 'reading' || state === 'stopped') this.socket.resume();
    else if (previous === 'reading') this.socket.pause();
  }

  /**
   * Waits for request memory to become available, unless this connection is using very little of it. An unauthenticated
   * client is disconnected instead, because the broker would not notice if that client closed its socket while reading
   * was paused.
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
        `${UNAUTHENTICATED_REQUEST_BYTES} bytes of requests from unauthenticated clients are already queued`,
      );
    }
  }

  memoryGranted(overdraftBytes: number): void {
    if (this.#overdraftBytes === 0) this.#overdraftSinceMs = this.#ports.clock.monotonic();
    this.#overdraftBytes += overdraftBytes;
    this.#become('reading');
    if (overdraftBytes > 0) this.#watchArrival();
  }

  /** While memory is exhausted, closes the connection if a partially received request stalls. */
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
        this.#listener.refuse('a partial request stalled while queued.max.request.bytes is exhausted');
      } else if (this.#overdraftBytes > 0 && clock.monotonic() - this.#overdraftSinceMs >= OVERDRAFT_MS) {
        this.#listener.refuse(
          `a request is still incomplete after ${OVERDRAFT_MS} ms while queued.max.request.bytes is exhausted`,
        );
      } else {
        this.#watchArrival();
      }
    });
  }
}
