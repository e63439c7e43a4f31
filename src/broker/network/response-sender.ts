import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { FrameResponse } from '../../common/net/connection.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Socket } from '../../common/platform/network/network.ts';
import type { ConnectionPorts } from './connection-ports.ts';
import { InFlightRequest, type InFlightRequests } from './in-flight-request.ts';
import { ResponseQueue } from './response-queue.ts';
import { ResponseWriter, type WriterListener } from './response-writer.ts';

export interface ResponseSenderListener extends WriterListener {
  /** Called when the request's memory is no longer in use. */
  released(request: InFlightRequest): void;
  /**
   * Called when a request completes, unless responses are being buffered by `cork`. If no other request is in flight,
   * the response has already been sent by this point.
   */
  responded(): void;
  /** Schedules the connection to be processed again, because requests that were waiting may now be able to proceed. */
  scheduleSlice(): void;
}

/** Sends a connection's responses in request order, and limits the number of in-flight requests. */
export class ResponseSender implements InFlightRequests {
  readonly #queue = new ResponseQueue();
  readonly #writer: ResponseWriter;
  readonly #pause: QuotaPause;
  readonly #limits: ConnectionPorts['limits'];
  readonly #listener: ResponseSenderListener;
  /**
   * The maximum number of unsent bytes. It must not be lower than the socket's high-water mark; otherwise the socket
   * would never emit `drain`.
   */
  readonly #highWaterBytes: number;
  #requestCount = 0;
  #requestBytes = 0;
  /** While `corked`, responses are buffered so that they can be sent together. */
  #state: 'open' | 'corked' | 'closed' = 'open';

  constructor(socket: Socket, ports: ConnectionPorts, listener: ResponseSenderListener) {
    const { limits, buffers, timeBudget, clock } = ports;
    this.#writer = new ResponseWriter(socket, buffers, timeBudget, listener);
    this.#pause = new QuotaPause(clock, () => listener.scheduleSlice());
    this.#limits = limits;
    this.#listener = listener;
    this.#highWaterBytes = Math.max(limits.writeHighWaterBytes, socket.writableHighWaterMark);
  }

  get acceptsFileRegions(): boolean {
    return this.#writer.acceptsFileRegions;
  }
  get inFlight(): number {
    return this.#requestCount;
  }
  /** Whether no request is in flight. */
  get isIdle(): boolean {
    return this.#requestCount === 0;
  }
  /** Whether a request holds back the next one. */
  get isHeld(): boolean {
    return this.#queue.isHeld;
  }
  /** The error of a failed request, available once all earlier requests have completed. */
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

  add(frameBytes: number, overdraftBytes: number): InFlightRequest {
    const request = new InFlightRequest(frameBytes, overdraftBytes, this);
    this.#queue.add(request);
    this.#requestCount++;
    this.#requestBytes += frameBytes;
    return request;
  }

  /** Buffers responses until `uncork`. */
  cork(): void {
    this.#state = 'corked';
  }

  uncork(): void {
    if (this.#state !== 'corked') return;
    this.#state = 'open';
    this.flush();
    const { next } = this.#queue;
    if (next?.isAwaited && this.#writer.unsentBytes <= this.#highWaterBytes) next.notifyNext();
  }

  flush(): void {
    if (!this.#queue.hasReady || this.#state === 'closed') return;
    const parts = this.#queue.takeReady();
    const watched = this.#queue.takeWatched();
    if (watched === null) this.#writer.write(parts);
    else this.#writer.write(parts, () => watched.forEach((request) => void request.gone()));
  }

  /** Permanently stops throttling this connection. */
  endPauses(): void {
    this.#pause.cancel();
  }

  /** Drops the responses that have not been flushed. */
  close(): void {
    this.#state = 'closed';
    this.#pause.cancel();
    this.#queue.abandon();
  }

  /** Sends any pending data followed by the parts in `last`, ends the socket, and then calls `onEnded`. */
  end(last: readonly MessagePart[], onEnded: () => void): void {
    if (last.length > 0) this.#writer.write(last);
    this.#writer.end(onEnded);
  }

  socketClosed(): void {
    this.#writer.close();
  }

  #unsentBytes(): number {
    return this.#queue.bytes + this.#writer.unsentBytes;
  }

  // Callbacks from in-flight requests

  isNext(request: InFlightRequest): boolean {
    return this.#queue.next === request && this.#unsentBytes() <= this.#highWaterBytes;
  }

  awaited(): void {
    this.#listener.scheduleSlice();
  }

  pause(request: InFlightRequest, ms: number): void {
    this.#pause.begin(request, ms);
    this.#listener.scheduleSlice();
  }

  responded(request: InFlightRequest, response: FrameResponse): void {
    this.#release(request);
    if (this.#state === 'closed') return;
    this.#queue.settle(request, response);
    if (this.#state === 'corked') return;
    // No other response can be batched with this one, so send it now instead of waiting for the next event loop iteration.
    if (this.#requestCount === 0) this.flush();
    this.#listener.responded();
  }

  failed(request: InFlightRequest, error: unknown): void {
    this.#release(request);
    if (this.#state === 'closed') return;
    this.#queue.fail(request, error);
    this.#listener.scheduleSlice();
  }

  #release(request: InFlightRequest): void {
    this.#requestCount--;
    this.#requestBytes -= request.frameBytes;
    this.#listener.released(request);
  }
}

/**
 * Stops a connection from starting new requests while its client exceeds a quota, like muting the channel in Kafka. The
 * response is still sent immediately; the pause ensures that even clients that ignore `throttle_time_ms` are throttled.
 * If several pauses overlap, the connection resumes when the last one ends.
 */
class QuotaPause {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  /** The number of throttled requests whose responses have not been sent. */
  #unsent = 0;
  /** The timers that will end the active pauses. Null once `cancel` has been called. */
  #timers: Set<Timer> | null = new Set();

  constructor(clock: Clock, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  get isActive(): boolean {
    return this.#timers !== null && (this.#unsent > 0 || this.#timers.size > 0);
  }

  /** Pauses the connection from now until `ms` milliseconds after the request's response has been sent. */
  begin(request: InFlightRequest, ms: number): void {
    if (request.outcome !== null) {
      this.#start(ms);
      return;
    }
    this.#unsent++;
    request.onSent(() => {
      this.#unsent--;
      this.#start(ms);
    });
  }

  #start(ms: number): void {
    const timers = this.#timers;
    if (timers === null) return;
    const timer = this.#clock.after(ms, () => {
      timers.delete(timer);
      if (!this.isActive) this.#onEnd();
    });
    timers.add(timer);
  }

  /** Cancels all pauses without calling `onEnd`. Any later request to pause is ignored. */
  cancel(): void {
    for (const timer of this.#timers ?? []) timer.cancel();
    this.#timers = null;
  }
}
