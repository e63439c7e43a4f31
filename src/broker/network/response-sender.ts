import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { FrameResponse } from '../../common/net/connection.ts';
import type { Socket } from '../../common/platform/network/network.ts';
import type { ConnectionPorts } from './connection-ports.ts';
import { InFlightRequest, type InFlightRequests } from './in-flight-request.ts';
import { QuotaPause } from './quota-pause.ts';
import { ResponseQueue } from './response-queue.ts';
import { ResponseWriter, type WriterListener } from './response-writer.ts';

export interface ResponseSenderListener {
  /** The memory of the request is no longer used. */
  released(request: InFlightRequest): void;
  /** A request was answered while no requests were being started. If it was the last one, its answer was sent. */
  responded(): void;
  /** Requests may be able to start or to continue. */
  scheduleTurn(): void;
  /** The client has taken all answers. */
  drained(): void;
  /** The connection must be closed, since a part of an answer is missing. */
  broke(error: unknown): void;
}

/** Sends the answers of a connection in the order of its requests. Limits how many requests are in flight. */
export class ResponseSender implements InFlightRequests, WriterListener {
  readonly #queue = new ResponseQueue();
  readonly #writer: ResponseWriter;
  readonly #pause: QuotaPause;
  readonly #limits: ConnectionPorts['limits'];
  readonly #listener: ResponseSenderListener;
  /** At least the socket's own high-water mark, because it reports `drain` only above that. */
  readonly #highWaterBytes: number;
  #requestCount = 0;
  #requestBytes = 0;
  /** `corked`: requests are being started, and their answers are sent together afterwards. */
  #state: 'open' | 'corked' | 'closed' = 'open';

  constructor(socket: Socket, ports: ConnectionPorts, listener: ResponseSenderListener) {
    const { limits, buffers, scheduler, clock } = ports;
    this.#writer = new ResponseWriter(socket, buffers, scheduler, this);
    this.#pause = new QuotaPause(clock, () => listener.scheduleTurn());
    this.#limits = limits;
    this.#listener = listener;
    this.#highWaterBytes = Math.max(limits.writeHighWaterBytes, socket.writableHighWaterMark);
  }

  get takesFiles(): boolean {
    return this.#writer.takesFiles;
  }
  /** Whether no request is in flight. */
  get isIdle(): boolean {
    return this.#requestCount === 0;
  }
  /** The error of a request that has failed, after all earlier ones were answered. */
  get failure(): { readonly error: unknown } | null {
    return this.#queue.failure;
  }

  /** Whether the connection may start another request. */
  mayStart(): boolean {
    const { requests, bytes } = this.#limits.maxInFlightPerConnection;
    if (this.#requestCount >= requests || this.#requestBytes >= bytes) return false;
    if (this.#queue.isHeld || this.#pause.isActive) return false;
    if (this.#unsentBytes() <= this.#highWaterBytes) return true;
    this.flush();
    return this.#unsentBytes() <= this.#highWaterBytes;
  }

  /** Adds the next request. */
  add(frameBytes: number, overdraftBytes: number): InFlightRequest {
    const request = new InFlightRequest(frameBytes, overdraftBytes, this);
    this.#queue.add(request);
    this.#requestCount++;
    this.#requestBytes += frameBytes;
    return request;
  }

  /** Collects answers until `uncork`. */
  cork(): void {
    this.#state = 'corked';
  }

  uncork(): void {
    if (this.#state !== 'corked') return;
    this.#state = 'open';
    this.flush();
    const { next } = this.#queue;
    if (next?.isAwaited && this.#writer.unsentBytes <= this.#highWaterBytes) next.come();
  }

  /** Sends all answers whose turn has come. */
  flush(): void {
    if (!this.#queue.hasReady || this.#state === 'closed') return;
    const parts = this.#queue.takeReady();
    const watched = this.#queue.takeWatched();
    if (watched === null) this.#writer.write(parts);
    else this.#writer.write(parts, () => watched.forEach((request) => void request.gone()));
  }

  /** Requests start without regard to pauses from now on. */
  endPauses(): void {
    this.#pause.cancel();
  }

  /** Drops the answers that were not passed to `flush`. */
  close(): void {
    this.#state = 'closed';
    this.#pause.cancel();
    this.#queue.abandon();
  }

  /** Ends the socket after it has sent its data and `last`, then calls `onEnded`. */
  end(last: readonly MessagePart[], onEnded: () => void): void {
    if (last.length > 0) this.#writer.write(last);
    this.#writer.end(onEnded);
  }

  /** The socket is closed. */
  socketClosed(): void {
    this.#writer.close();
  }

  #unsentBytes(): number {
    return this.#queue.bytes + this.#writer.unsentBytes;
  }

  // Requests

  hasTurn(request: InFlightRequest): boolean {
    return this.#queue.next === request && this.#unsentBytes() <= this.#highWaterBytes;
  }

  awaited(): void {
    this.#listener.scheduleTurn();
  }

  pause(request: InFlightRequest, ms: number): void {
    this.#pause.begin(request, ms);
    this.#listener.scheduleTurn();
  }

  responded(request: InFlightRequest, response: FrameResponse): void {
    this.#release(request);
    if (this.#state === 'closed') return;
    this.#queue.settle(request, response);
    if (this.#state === 'corked') return;
    // No other answer could be sent with this one, so send it now instead of in the next turn.
    if (this.#requestCount === 0) this.flush();
    this.#listener.responded();
  }

  failed(request: InFlightRequest, error: unknown): void {
    this.#release(request);
    if (this.#state === 'closed') return;
    this.#queue.fail(request, error);
    this.#listener.scheduleTurn();
  }

  #release(request: InFlightRequest): void {
    this.#requestCount--;
    this.#requestBytes -= request.frameBytes;
    this.#listener.released(request);
  }

  // Writing

  drained(): void {
    this.#listener.drained();
  }

  broke(error: unknown): void {
    this.#listener.broke(error);
  }
}
