import type { FrameResponse, ResponseSlot } from '../../common/net/connection.ts';

/** The operations that an in-flight request can call on its connection. */
export interface InFlightRequests {
  /** Whether the connection can send file regions with zero-copy transfer. */
  readonly acceptsFileRegions: boolean;
  /**
   * Whether this request's response is next: all earlier requests have completed, and the client has read enough
   * of their responses.
   */
  isNext(request: InFlightRequest): boolean;
  /** Called when a request starts waiting to be next. `InFlightRequest.notifyNext` ends the wait. */
  awaited(): void;
  /**
   * Throttles the connection, so that it starts no new requests until `ms` milliseconds after this request's response
   * has been sent.
   */
  pause(request: InFlightRequest, ms: number): void;
  /** Called when the handler has produced a response. */
  responded(request: InFlightRequest, response: FrameResponse): void;
  /** Called when the request has failed. The connection will then be closed. */
  failed(request: InFlightRequest, error: unknown): void;
}

/** The result of a request: a response and its size, or the error that closes the connection. */
export interface Outcome {
  readonly response: FrameResponse;
  readonly bytes: number;
  readonly failure: { readonly error: unknown } | null;
}

/** Tracks a request and its result until the response is sent. Responses are sent in request order. */
export class InFlightRequest implements ResponseSlot {
  readonly frameBytes: number;
  readonly overdraftBytes: number;
  readonly #requests: InFlightRequests;
  outcome: Outcome | null = null;
  /** Whether this request must complete before the connection starts processing the next request. */
  holdsNext = false;
  #notifyNext: ((isHere: boolean) => void) | null = null;
  #sent: (() => void)[] | null = null;
  #isGone = false;

  constructor(frameBytes: number, overdraftBytes: number, requests: InFlightRequests) {
    this.frameBytes = frameBytes;
    this.overdraftBytes = overdraftBytes;
    this.#requests = requests;
  }

  get isAwaited(): boolean {
    return this.#notifyNext !== null;
  }
  get acceptsFileRegions(): boolean {
    return this.#requests.acceptsFileRegions;
  }

  whenNext(): boolean | Promise<boolean> {
    if (this.#isGone) return false;
    if (this.#requests.isNext(this)) return true;
    return new Promise((resolve) => {
      this.#notifyNext = resolve;
      this.#requests.awaited();
    });
  }

  holdNext(): void {
    this.holdsNext = true;
  }

  pause(ms: number): void {
    this.#requests.pause(this, ms);
  }

  resolved(response: FrameResponse): void {
    this.#requests.responded(this, response);
  }

  rejected(error: unknown): void {
    this.#requests.failed(this, error);
  }

  /** Signals that this request's response is next. */
  notifyNext(): void {
    const notifyNext = this.#notifyNext;
    this.#notifyNext = null;
    notifyNext?.(!this.#isGone);
  }

  onSent(callback: () => void): void {
    if (this.#isGone) {
      callback();
    } else {
      this.#sent ??= [];
      this.#sent.push(callback);
    }
  }

  onDiscarded(callback: () => void): void {
    this.onSent(callback);
  }

  /** Whether a callback is waiting for the response to be sent. */
  get isWatched(): boolean {
    return this.#sent !== null;
  }

  /** Called when the response has been sent or discarded. */
  gone(): void {
    this.#isGone = true;
    this.notifyNext();
    const callbacks = this.#sent;
    this.#sent = null;
    for (const callback of callbacks ?? []) callback();
  }
}
