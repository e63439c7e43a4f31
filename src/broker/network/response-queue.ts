import { SIZE_BYTES } from '../../../protocol/wire/frame-splitter.ts';
import { writeInt32 } from '../../../protocol/wire/integers.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import { Ring } from '../../common/collections/ring.ts';
import type { FrameResponse } from '../../common/net/connection.ts';
import type { InFlightRequest } from './in-flight-request.ts';

/**
 * Buffers smaller than this are copied into one combined buffer, which is cheaper than giving each its own entry in the
 * vectored write.
 */
const COPY_BELOW_BYTES = 4096;
const MAX_RESPONSE_BYTES = 2 ** 31 - 1;

/** Keeps a connection's responses in request order, and prepares them for the socket. */
export class ResponseQueue {
  /**
   * The in-flight requests. They are kept in a ring buffer rather than a linked list, because a finished list node that
   * had been promoted to V8's old generation would keep all later nodes from being garbage collected.
   */
  readonly #requests = new Ring<InFlightRequest>();
  /** Responses that are ready to send. */
  #ready: (readonly MessagePart[])[] = [];
  /** The requests whose responses are ready to send and that have an `onSent` callback. */
  #watched: InFlightRequest[] = [];
  #readyBytes = 0;
  #waitingBytes = 0;
  #hasFailed = false;
  #error: { readonly error: unknown } | null = null;

  /** The total size of the responses that `takeReady` has not returned yet. */
  get bytes(): number {
    return this.#readyBytes + this.#waitingBytes;
  }
  get hasReady(): boolean {
    return this.#ready.length > 0;
  }
  /** The oldest request without a response. */
  get next(): InFlightRequest | undefined {
    return this.#requests.at(0);
  }
  /**
   * Whether the connection must hold back new requests, either because a request has failed or because the most recent
   * request must complete first.
   */
  get isHeld(): boolean {
    const last = this.#requests.at(this.#requests.length - 1);
    return this.#hasFailed || (last?.holdsNext === true && last.outcome === null);
  }
  /** The first request failure, available once all earlier requests have completed. */
  get failure(): { readonly error: unknown } | null {
    return this.#error;
  }

  /** Adds a request to the end of the queue. The caller must later call `settle` or `fail` for it. */
  add(request: InFlightRequest): void {
    this.#requests.push(request);
  }

  settle(request: InFlightRequest, response: FrameResponse): void {
    const bytes = sizeOf(response);
    request.outcome = { response, bytes, failure: null };
    this.#waitingBytes += bytes;
    if (request === this.next) this.#advance();
  }

  fail(request: InFlightRequest, error: unknown): void {
    this.#hasFailed = true;
    request.outcome = { response: null, bytes: 0, failure: { error } };
    if (request === this.next) this.#advance();
  }

  #advance(): void {
    for (let request = this.next; request?.outcome && this.#error === null; request = this.next) {
      this.#requests.shift();
      const { response, bytes, failure } = request.outcome;
      if (failure !== null) {
        this.#error = failure;
        request.gone();
      } else {
        this.#waitingBytes -= bytes;
        this.#makeReady(response, bytes, request);
      }
    }
  }

  #makeReady(response: FrameResponse, bytes: number, request: InFlightRequest): void {
    if (response === null || this.#error !== null) {
      request.gone();
      return;
    }
    if (bytes > MAX_RESPONSE_BYTES) {
      this.#error = {
        error: new RangeError(`the response has ${bytes} bytes, which exceeds the limit of ${MAX_RESPONSE_BYTES}`),
      };
      request.gone();
      return;
    }
    this.#ready.push(response);
    this.#readyBytes += bytes;
    if (request.isWatched) this.#watched.push(request);
  }

  /**
   * Removes and returns all responses that are ready to send, each with its size prefix. Small buffers are combined to
   * reduce the number of parts.
   */
  takeReady(): MessagePart[] {
    let smallBytes = 0;
    for (const response of this.#ready) {
      smallBytes += SIZE_BYTES;
      for (const part of response) if (isSmall(part)) smallBytes += part.length;
    }
    const small = Buffer.allocUnsafe(smallBytes);
    const parts: MessagePart[] = [];
    let start = 0;
    let at = 0;
    for (const response of this.#ready) {
      writeInt32(small, lengthOf(response), at);
      at += SIZE_BYTES;
      for (const part of response) {
        if (isSmall(part)) {
          small.set(part, at);
          at += part.length;
        } else {
          if (at > start) parts.push(small.subarray(start, at));
          start = at;
          parts.push(part);
        }
      }
    }
    if (at > start) parts.push(small.subarray(start, at));
    this.#ready = [];
    this.#readyBytes = 0;
    return parts;
  }

  /** The requests to notify once the parts from `takeReady` have been sent; null if there are none. */
  takeWatched(): readonly InFlightRequest[] | null {
    if (this.#watched.length === 0) return null;
    const watched = this.#watched;
    this.#watched = [];
    return watched;
  }

  /**
   * Discards all pending responses and notifies their listeners. No reference to them may remain, because a request that
   * is still running keeps this queue alive.
   */
  abandon(): void {
    for (const request of this.#watched) request.gone();
    this.#watched = [];
    this.#ready = [];
    while (this.#requests.length > 0) this.#requests.shift()!.gone();
  }
}

function isSmall(part: MessagePart): part is Buffer {
  return part.length < COPY_BELOW_BYTES && Buffer.isBuffer(part);
}

function sizeOf(response: FrameResponse): number {
  return response === null ? 0 : lengthOf(response);
}

function lengthOf(response: readonly MessagePart[]): number {
  let bytes = 0;
  for (const part of response) bytes += part.length;
  return bytes;
}
