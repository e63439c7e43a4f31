import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import { SIZE_BYTES } from '../../../protocol/wire/frame-splitter.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import { isPromise } from '../../common/async/sync-promise.ts';
import { SLICE_MS } from '../../common/async/time-budget.ts';
import type { Connection, FrameHandler, ListenerConfig, SecurityProtocol } from '../../common/net/connection.ts';
import { mismatch, type OtherProtocol, refusalFor } from '../../common/net/other-protocols.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { queueMicrotask } from '../../common/platform/microtasks.ts';
import { javaAddress } from '../../common/platform/network/ip-address.ts';
import type { Receiver, Socket } from '../../common/platform/network/network.ts';
import type { ConnectionPorts } from './connection-ports.ts';
import { assertConnectionTransition, type ConnectionState } from './connection-states.ts';
import type { InFlightRequest } from './in-flight-request.ts';
import { RequestReader, type RequestReaderListener } from './request-reader.ts';
import { ResponseSender, type ResponseSenderListener } from './response-sender.ts';

/** How long a closing connection may take to send its final responses. */
const CLOSE_MS = 5_000;
/**
 * How long to wait for the client to close its side of the connection after all responses have been sent. Any data
 * received during that time is discarded.
 */
const LINGER_MS = 1_000;
/**
 * How many requests a connection may add to those in flight in one event loop iteration. Their work, such as the write
 * of an append, comes after the time slice, and other clients wait for all of it.
 */
const REQUESTS_PER_SLICE = 16;

/** A client connection: passes requests from `RequestReader` to the handler, and manages closing. */
export class SocketConnection implements Connection, RequestReaderListener, ResponseSenderListener {
  readonly id: string;
  readonly listenerName: string;
  readonly securityProtocol: SecurityProtocol;
  readonly isPrivileged: boolean;
  readonly clientHost: string;
  readonly clientPort: number;
  readonly localHost: string;
  readonly localPort: number;
  readonly peerCertificate: Buffer | undefined;

  readonly #ports: ConnectionPorts;
  readonly #reader: RequestReader;
  readonly #socket: Socket;
  readonly #sender: ResponseSender;
  /** Every waiting fetch adds one. A `Set` would keep them alive long after their removal (ADR 0006). */
  readonly #closeCallbacks: (() => void)[] = [];
  #state: ConnectionState = 'open';
  #lastActiveMs: number;
  #isSliceScheduled = false;
  #closeTimer: Timer | null = null;

  /** @param open a function that starts delivering incoming data to the given receiver and returns the socket */
  constructor(
    open: (receiver: Receiver) => Socket,
    listener: ListenerConfig,
    index: number,
    ports: ConnectionPorts,
    peerCertificate?: Buffer,
  ) {
    this.#ports = ports;
    this.peerCertificate = peerCertificate;
    this.#lastActiveMs = ports.clock.monotonic();

    this.#reader = new RequestReader(open, listener, ports, this);
    const { socket } = this.#reader;
    this.#socket = socket;
    this.#sender = new ResponseSender(socket, ports, this);

    this.listenerName = listener.name;
    this.securityProtocol = listener.securityProtocol;
    this.isPrivileged = listener.isPrivileged === true;
    this.clientHost = javaAddress(socket.remoteAddress ?? '');
    this.clientPort = socket.remotePort ?? 0;
    this.localHost = javaAddress(socket.localAddress ?? '');
    this.localPort = socket.localPort ?? 0;
    this.id = `${this.localHost}:${this.localPort}-${this.clientHost}:${this.clientPort}-0-${index}`;

    socket.on('drain', () => this.drained());
    socket.on('end', () => this.#ended());
    socket.on('close', () => {
      this.#sender.socketClosed();
      this.#closed();
      this.#reader.socketClosed();
    });
  }

  get isClosed(): boolean {
    return this.#state !== 'open' && this.#state !== 'draining';
  }
  get lastActiveMs(): number {
    return this.#lastActiveMs;
  }
  /**
   * The monotonic time at which the connection became idle. Undefined if a request is in flight or the connection is
   * closed.
   */
  get idleSinceMs(): number | undefined {
    return this.#sender.isIdle && !this.#isOver ? this.#lastActiveMs : undefined;
  }
  /** Whether the connection is closing or closed, so that it no longer starts requests or sends responses. */
  get #isOver(): boolean {
    return this.#state === 'closing' || this.#state === 'closed';
  }

  onClose(callback: () => void): () => void {
    if (this.isClosed) queueMicrotask(callback);
    else this.#closeCallbacks.push(callback);
    return () => {
      const index = this.#closeCallbacks.lastIndexOf(callback);
      if (index >= 0) this.#closeCallbacks.splice(index, 1);
    };
  }

  admit(principal?: string): void {
    this.#reader.admit(principal);
  }

  close(reason: string): void {
    if (this.#isOver) return;
    this.#ports.logger.debug({ connection: this.id, reason }, 'closing connection');
    this.#end();
  }

  /** Closes gracefully: stops reading, completes the requests already received, then closes. */
  finish(): void {
    if (this.#state === 'open') this.#become('draining');
    this.#sender.endPauses();
    this.scheduleSlice();
  }

  /** Closes immediately without sending pending responses. */
  destroy(): void {
    this.#socket.destroy();
    this.#closed();
  }

  // Requests

  beginSlice(): void {
    this.#lastActiveMs = this.#ports.timeBudget.begin();
  }

  /** Starts requests, sends responses, and decides whether to continue reading. */
  runSlice(): void {
    if (this.#isOver) return;
    this.#sender.cork();
    const next = this.#startRequests();
    this.#sender.uncork();
    if (this.#isOver) return;
    const { failure } = this.#sender;
    if (failure !== null) {
      this.#failed(failure.error);
    } else if (next === 'yielding') {
      this.#yield();
    } else if (this.#state !== 'open') {
      this.#reader.pause('blocked');
      if (next === 'reading' && this.#sender.isIdle) this.#end();
    } else if (next === 'blocked') {
      if (this.#sender.isHeld) this.#reader.pauseAtNextRequest();
      else this.#reader.pause('blocked');
    } else {
      this.#reader.resume();
    }
  }

  /**
   * Passes buffered requests to the handler and returns the next read state. The state is `reading` if every fully
   * received request has been started.
   */
  #startRequests(): 'reading' | 'blocked' | 'yielding' {
    if (this.#reader.state === 'yielding') return 'yielding';
    const endMs = this.#lastActiveMs + SLICE_MS;
    const maxInFlight = this.#sender.inFlight + REQUESTS_PER_SLICE;
    for (let isFirst = true; ; isFirst = false) {
      if (!this.#sender.mayStart()) return 'blocked';
      // Check for buffered data first. There is usually none, in which case the cost of reading the clock is avoided.
      const hasMore = !isFirst && this.#reader.hasMore;
      if (hasMore && this.#ports.clock.monotonic() >= endMs) return 'yielding';
      if (hasMore && this.#sender.inFlight >= maxInFlight) {
        this.scheduleSlice();
        return 'blocked';
      }
      let frame: Buffer | null;
      try {
        frame = this.#reader.next();
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        this.refuse(error.message);
        return 'blocked';
      }
      if (frame === null) return 'reading';
      const endsLater = this.#start(frame);
      if (this.#isOver) return 'blocked';
      // Yield to other connections, because the handler's asynchronous work also counts against this connection's time
      // slice.
      if (endsLater && this.#reader.hasMore) return 'yielding';
    }
  }

  /** Passes one request to the handler. Returns true if the handler will continue its work in a microtask. */
  #start(frame: Buffer): boolean {
    const request = this.#sender.add(SIZE_BYTES + frame.length, this.#reader.takeOverdraft());
    let response: ReturnType<FrameHandler>;
    try {
      response = this.#ports.handler(frame, this, request);
    } catch (error) {
      request.rejected(error);
      return false;
    }
    if (!isPromise(response)) {
      request.resolved(response);
      return false;
    }
    response.then(
      (value) => request.resolved(value),
      (error) => request.rejected(error),
    );
    return response instanceof Promise;
  }

  /** Starts the remaining requests after other connections have had a time slice. */
  #yield(): void {
    if (this.#reader.state === 'yielding') return;
    this.#reader.pause('yielding');
    this.#ports.timeBudget.wait('long', () => {
      if (this.#isOver) return;
      this.#reader.pause('blocked');
      this.beginSlice();
      this.runSlice();
    });
  }

  /**
   * Schedules a call to `runSlice` for the end of the current or next event loop iteration, so that all responses completed
   * by then go out in one write.
   */
  scheduleSlice(): void {
    if (this.#isSliceScheduled || this.#isOver) return;
    this.#isSliceScheduled = true;
    this.#ports.clock.nextIteration(() => {
      this.#isSliceScheduled = false;
      this.beginSlice();
      this.runSlice();
    });
  }

  // Responses

  released({ frameBytes, overdraftBytes }: InFlightRequest): void {
    this.#reader.release(frameBytes, overdraftBytes);
  }

  responded(): void {
    if (this.#sender.isIdle) {
      this.#lastActiveMs = this.#ports.clock.monotonic();
      // In the `reading` state, every fully received request has already been dispatched, so there is nothing else to
      // do.
      if (this.#reader.state === 'reading' && this.#state === 'open' && this.#sender.failure === null) return;
    }
    this.scheduleSlice();
  }

  drained(): void {
    this.#lastActiveMs = this.#ports.clock.monotonic();
    this.runSlice();
  }

  broke(error: unknown): void {
    this.#ports.logger.warn(
      { connection: this.id, err: error },
      'closing connection: failed to read the log file while sending the response',
    );
    this.destroy();
  }

  // Closing

  /** The client has closed its side of the connection. */
  #ended(): void {
    if (this.#isOver) return;
    this.#become('half-closed');
    this.#sender.endPauses();
    this.#callBack();
    this.runSlice();
  }

  refuse(reason: string): void {
    const { logger, warnings } = this.#ports;
    // Rate-limit the warning, because misconfigured clients reconnect many times per second.
    warnings.warn(`${this.listenerName} ${this.clientHost} ${reason}`, (leftOut) => {
      const fields = { connection: this.id, listener: this.listenerName, leftOut };
      logger.warn(fields, `closing connection: ${reason}`);
    });
    this.#end();
  }

  refuseProtocol(protocol: OtherProtocol): void {
    const { logger, warnings, whereHttpIs } = this.#ports;
    warnings.warn(`${this.listenerName} ${protocol}`, (leftOut) => {
      const listener = { name: this.listenerName, securityProtocol: this.securityProtocol };
      logger.warn({ connection: this.id, leftOut }, mismatch(protocol, listener, whereHttpIs));
    });
    if (protocol === 'TLS') this.#ports.onTlsMismatch(this.listenerName, this.clientHost, false);
    const refusal = refusalFor(protocol, whereHttpIs);
    this.#end(refusal === null ? [] : [refusal]);
  }

  #failed(error: unknown): void {
    // These error types indicate a broker bug, so the log message includes the type.
    const isBug = error instanceof Error && /^(Type|Range|Reference|Encode)Error$/.test(error.name);
    this.refuse(`a request failed: ${error instanceof Error && !isBug ? error.message : String(error)}`);
  }

  /**
   * Closes the connection. Sends the completed responses followed by `last`, allowing up to `CLOSE_MS` for that, and
   * then waits briefly for the client to close its side.
   */
  #end(last: readonly MessagePart[] = []): void {
    this.#sender.flush();
    this.#become('closing');
    this.#stop();
    this.#destroyAfter(CLOSE_MS);
    this.#sender.end(last, () => this.#destroyAfter(LINGER_MS));
  }

  #destroyAfter(ms: number): void {
    this.#closeTimer?.cancel();
    this.#closeTimer = null;
    if (this.#socket.destroyed) return;
    this.#closeTimer = this.#ports.clock.after(ms, () => this.#socket.destroy());
  }

  #closed(): void {
    this.#closeTimer?.cancel();
    if (this.#state === 'closed') return;
    const wasOver = this.#isOver;
    this.#become('closed');
    if (!wasOver) this.#stop();
  }

  #stop(): void {
    this.#reader.stop();
    this.#callBack();
    this.#sender.close();
  }

  #become(state: ConnectionState): void {
    assertConnectionTransition(this.#state, state);
    this.#state = state;
  }

  #callBack(): void {
    while (this.#closeCallbacks.length > 0) {
      const callback = this.#closeCallbacks.shift()!;
      try {
        callback();
      } catch (error) {
        this.#ports.logger.error({ connection: this.id, err: error }, 'connection close callback failed');
      }
    }
  }
}
