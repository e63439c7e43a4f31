import type { FrameResponse, ResponseTurn } from '../../common/net/connection.ts';

/** The connection's side of its requests. */
export interface InFlightRequests {
  /** As `ResponseTurn.takesFiles`. */
  readonly takesFiles: boolean;
  /** Whether all earlier requests were answered, and the client has taken enough of the answers. */
  hasTurn(request: InFlightRequest): boolean;
  /** A request waits for its turn. Call `InFlightRequest.come` when it is there. */
  awaited(): void;
  /** As `ResponseTurn.pause`. */
  pause(request: InFlightRequest, ms: number): void;
  /** The request was answered. */
  responded(request: InFlightRequest, response: FrameResponse): void;
  /** The request failed. The connection will be closed. */
  failed(request: InFlightRequest, error: unknown): void;
}

/** The result of a request: an answer and its size, or the error that closes the connection. */
export interface Outcome {
  readonly response: FrameResponse;
  readonly bytes: number;
  readonly failure: { readonly error: unknown } | null;
}

/** A request from its start until its answer is sent, in the order of answers. Receives the handler's result. */
export class InFlightRequest implements ResponseTurn {
  readonly frameBytes: number;
  readonly overdraftBytes: number;
  readonly #requests: InFlightRequests;
  outcome: Outcome | null = null;
  /** Whether the connection starts no further request before this one is answered. */
  holdsNext = false;
  #come: ((isHere: boolean) => void) | null = null;
  #sent: (() => void)[] | null = null;
  #isGone = false;

  constructor(frameBytes: number, overdraftBytes: number, requests: InFlightRequests) {
    this.frameBytes = frameBytes;
    this.overdraftBytes = overdraftBytes;
    this.#requests = requests;
  }

  get isAwaited(): boolean {
    return this.#come !== null;
  }
  get takesFiles(): boolean {
    return this.#requests.takesFiles;
  }

  comes(): boolean | Promise<boolean> {
    if (this.#isGone) return false;
    if (this.#requests.hasTurn(this)) return true;
    return new Promise((resolve) => {
      this.#come = resolve;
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

  /** It is this request's turn. */
  come(): void {
    const come = this.#come;
    this.#come = null;
    come?.(!this.#isGone);
  }

  onSent(callback: () => void): void {
    if (this.#isGone) {
      callback();
    } else {
      this.#sent ??= [];
      this.#sent.push(callback);
    }
  }

  /** Whether a callback waits for the answer to be sent. */
  get isWatched(): boolean {
    return this.#sent !== null;
  }

  /** The answer was sent, or never will be. */
  gone(): void {
    this.#isGone = true;
    this.come();
    const callbacks = this.#sent;
    this.#sent = null;
    for (const callback of callbacks ?? []) callback();
  }
}
