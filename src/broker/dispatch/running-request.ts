import { type Codec, codec } from '../../../protocol/codec.ts';
import { type KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { encodeResponseHeader, type RequestHeader } from '../../../protocol/headers.ts';
import type { Message, VersionRange } from '../../../protocol/schema/table.ts';
import { TooManyElements } from '../../../protocol/wire/decode-error.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { Reader } from '../../../protocol/wire/reader.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import type { BytePool } from '../../common/async/byte-pool.ts';
import { isPromise } from '../../common/async/sync-promise.ts';
import { SLICE_MS, type Slices } from '../../common/async/time-budget.ts';
import type { FrameHandler, FrameResponse } from '../../common/net/connection.ts';
import { runToEnd } from '../../common/platform/workers/executor.ts';
import { isOnlyForNodes, rejection } from '../handlers/access/access.ts';
import type { ServingContext } from '../handlers/context.ts';
import { CloseConnection, type Handler } from '../handlers/handler.ts';
import { poolClientOf, type RequestContext } from '../handlers/request-context.ts';
import { handleLarge, SMALL_REQUEST_ELEMENTS, SMALL_RESPONSE_ELEMENTS, withFewRepetitions } from './large-requests.ts';
import type { ObservedRequest } from './observation.ts';
import type { ApiStats, RequestStats } from './request-stats.ts';

export type Request = Parameters<Handler['handle']>[0];

/**
 * Wraps the handling of a request, and may change the request or its response. To keep the requests of a connection in
 * order, call `handle` synchronously.
 */
export type Around = (request: Request, handle: (request: Request) => Handled) => Handled;
type Handled = ReturnType<Handler['handle']>;

/** The initial buffer size for an API's first response. The buffer grows as needed. */
const FIRST_RESPONSE_BYTES = 128;
/**
 * An upper limit on the initial size of a response buffer. Below this limit, the buffer starts at the size of the API's
 * previous response.
 */
const MAX_RESPONSE_BYTES = 1024;
/**
 * The total size of the error messages in a response, beyond which its entries have only error codes. An entry of four
 * bytes can otherwise get a message that quotes a name of thousands. Apache Kafka has no limit.
 */
const MAX_MESSAGE_BYTES = 1024 * 1024;
/** Smaller responses never wait for memory, and are limited only per connection (`NetLimits.writeHighWaterBytes`). */
const MIN_CHARGED_BYTES = 32 * 1024;
/** What a large response is charged while it is being encoded and its size is still unknown. */
const ENCODING_BYTES = 16 * 1024 ** 2;

/** A request whose header and body have been decoded. */
export interface DecodedRequest<Context extends ServingContext> {
  readonly served: ListenerApi<Context>;
  readonly frame: Buffer;
  readonly header: RequestHeader;
  readonly body: Request;
  /** The number of array elements in the body, or 0 if the request is too small to need time slicing. */
  readonly elements: number;
  /** If set, this error is sent as the response, and the handler is not called. */
  readonly refusal: KafkaError | undefined;
}

/** One API on a listener: its handler, supported versions, codecs and statistics. */
export class ListenerApi<Context extends ServingContext> {
  readonly handler: Handler<Message, Message, Context>;
  readonly versions: VersionRange;
  readonly stats: ApiStats;
  /** The large responses that have not been sent, without their records. All APIs of a dispatcher share it. */
  readonly unsent: BytePool;
  /**
   * The request and response codecs, indexed by API version. They are cached here because an array lookup is faster
   * than calling `codec`.
   */
  readonly #requests: (Codec | undefined)[] = [];
  readonly #responses: (Codec | undefined)[] = [];
  #responseBytes = FIRST_RESPONSE_BYTES;

  constructor(handler: Handler<Message, Message, Context>, versions: VersionRange, stats: ApiStats, unsent: BytePool) {
    this.handler = handler;
    this.versions = versions;
    this.stats = stats;
    this.unsent = unsent;
  }

  /** Decodes the request, or returns undefined if it has too many elements to decode synchronously. */
  decode(version: number, body: Reader): Request | undefined {
    body.elementsLeft = SMALL_REQUEST_ELEMENTS;
    try {
      return codecOf(this.handler.request, version, this.#requests).decode(body);
    } catch (error) {
      if (error instanceof TooManyElements) return undefined;
      throw error;
    }
  }

  decodeInSlices(version: number, body: Reader, slices: Slices): Promise<Request> {
    return slices.run(codecOf(this.handler.request, version, this.#requests).decodeInSteps(body));
  }

  /** Encodes the response, or returns undefined if it has too many elements to encode synchronously. */
  encode(value: object, version: number, correlationId: number): Writer | undefined {
    const { response } = this.handler;
    const writer = new Writer(this.#responseBytes);
    writer.elementsLeft = SMALL_RESPONSE_ELEMENTS;
    writer.messageBytesLeft = MAX_MESSAGE_BYTES;
    encodeResponseHeader(response, version, correlationId, writer);
    try {
      codecOf(response, version, this.#responses).encode(value, writer);
    } catch (error) {
      if (error instanceof TooManyElements) return undefined;
      throw error;
    }
    return writer;
  }

  /** Returns the parts of an encoded response. */
  partsOf(writer: Writer): MessagePart[] {
    const parts = writer.parts();
    this.#responseBytes = Math.min(parts[0]!.length, MAX_RESPONSE_BYTES);
    return parts;
  }

  async encodeInSlices(value: object, version: number, correlationId: number, slices: Slices): Promise<Writer> {
    const { response } = this.handler;
    const writer = new Writer();
    writer.messageBytesLeft = MAX_MESSAGE_BYTES;
    encodeResponseHeader(response, version, correlationId, writer);
    await slices.run(codecOf(response, version, this.#responses).encodeInSteps(value, writer));
    return writer;
  }
}

/** The size of a response without its records, which `FetchMemory` counts. */
function ownBytes(writer: Writer): number {
  return writer.size - writer.recordBytes;
}

function codecOf(message: Message, version: number, known: (Codec | undefined)[]): Codec {
  const found = known[version] ?? codec(message, version);
  known[version] = found;
  return found;
}

/** Runs a decoded request: authorizes it, calls the handler and encodes the response. */
export class RunningRequest<Context extends ServingContext> {
  /** Notified of the outcome, if the dispatcher has observers. */
  observed: ObservedRequest | undefined = undefined;
  #wrapped: ((request: Request) => Handled) | undefined = undefined;
  readonly #served: ListenerApi<Context>;
  readonly #header: RequestHeader;
  readonly #request: Request;
  readonly #elements: number;
  readonly #context: RequestContext;
  readonly #frame: Buffer;
  readonly #broker: Context;
  readonly #stats: RequestStats;

  constructor(
    { served, frame, header, body: request, elements }: DecodedRequest<Context>,
    context: RequestContext,
    broker: Context,
    stats: RequestStats,
  ) {
    this.#served = served;
    this.#header = header;
    this.#request = request;
    this.#elements = elements;
    this.#context = context;
    this.#frame = frame;
    this.#broker = broker;
    this.#stats = stats;
  }

  /** Call this before `serve`. */
  around(wrapper: Around): void {
    const inner = this.#wrapped ?? ((request: Request) => this.#callHandler(request));
    this.#wrapped = (request) => wrapper(request, inner);
  }

  /** Runs the request. If this method throws or rejects, the connection is closed. */
  serve(): ReturnType<FrameHandler> {
    try {
      const response = this.handle();
      if (!isPromise(response)) return this.encode(response);
      return response.then(
        (value) => this.#handled(value),
        (failure) => this.failed(failure),
      );
    } catch (failure) {
      return this.failed(failure);
    }
  }

  /** Calls the handler. Throws if the authorizer denies the request. */
  handle(): ReturnType<Handler['handle']> {
    const { quota } = this.#context;
    if (quota === null) return this.#handle();
    quota.resume();
    try {
      return this.#handle();
    } finally {
      quota.suspend();
    }
  }

  #handle(): ReturnType<Handler['handle']> {
    const { handler } = this.#served;
    if (handler.isAdministrative) this.#context.decisions = [];
    if (this.#broker.authorizer !== null) {
      const refused = rejection(handler.access, this.#request, this.#context, this.#broker);
      if (refused !== undefined) throw refused;
    }
    if (this.#context.quota !== null && isOnlyForNodes(handler.access)) this.#context.quota.exempt();
    handler.check?.(this.#context);
    return this.#wrapped === undefined ? this.#callHandler(this.#request) : this.#wrapped(this.#request);
  }

  #callHandler(request: Request): Handled {
    const { handler } = this.#served;
    if (this.#elements === 0) {
      const asked =
        handler.describes === undefined ? request : runToEnd(withFewRepetitions(request, handler.describes));
      return handler.handle(asked, this.#context, this.#broker);
    }
    return handleLarge(handler, request, this.#elements, this.#slices(), this.#context, this.#broker);
  }

  /** Releases the request's buffer, if the handler no longer needs it, and encodes the response. */
  #handled(value: object | null): FrameResponse | Promise<FrameResponse> {
    // Observers may read the request, so they run before its buffer is released.
    this.observed?.end('completed', value);
    if (this.#served.handler.releasesFrame) this.#broker.buffers.release(this.#frame);
    return this.encode(value);
  }

  /** Encodes the response, asynchronously if it has thousands of elements. */
  encode(value: object | null): FrameResponse | Promise<FrameResponse> {
    this.observed?.end('completed', value);
    const { startedMs, workedSinceMs } = this.#context;
    // `nowMs` is NaN if request timing is disabled, and `startedMs` is NaN if it was disabled when the request started.
    const nowMs = this.#stats.now();
    if (nowMs >= startedMs) this.#served.stats.took(nowMs - startedMs, nowMs - workedSinceMs);
    const auditing = this.#context.decisions === null ? undefined : this.#audit(value);
    return auditing === undefined ? this.#finish(value) : auditing.then(() => this.#finish(value));
  }

  #finish(value: object | null): FrameResponse | Promise<FrameResponse> {
    if (value === null) return null;
    const { quota } = this.#context;
    if (quota === null) return this.#encode(value);
    quota.resume();
    // The throttle time is ignored if the response has no such field.
    const response = this.#encode({ ...value, throttleTimeMs: quota.finish(Object(value).throttleTimeMs ?? 0) });
    quota.suspend();
    return response;
  }

  #encode(value: object): FrameResponse | Promise<FrameResponse> {
    const { apiVersion, correlationId } = this.#header;
    const served = this.#served;
    const writer = served.encode(value, apiVersion, correlationId);
    const { isForwarded } = this.#context;
    if (writer !== undefined && (isForwarded || ownBytes(writer) < MIN_CHARGED_BYTES)) return served.partsOf(writer);
    return this.#encodeLarge(value, writer);
  }

  /**
   * A response can be far larger than its request. A connection therefore has one large response at a time, and it waits
   * while its client has too many unread ones. The response to a forwarded request is charged as part of its envelope.
   * @param encoded undefined if the response must be encoded in time slices
   */
  async #encodeLarge(value: object, encoded: Writer | undefined): Promise<FrameResponse> {
    const { apiVersion, correlationId } = this.#header;
    const served = this.#served;
    const context = this.#context;
    const encode = () => served.encodeInSlices(value, apiVersion, correlationId, this.#slices());
    if (context.isForwarded) return served.partsOf(await encode());
    context.holdNextRequest();
    if (!(await context.whenResponseIsNext())) return null;
    const estimate = encoded === undefined ? ENCODING_BYTES : ownBytes(encoded);
    const lease = await served.unsent.acquire(poolClientOf(context), estimate, context.discardSignal());
    try {
      const writer = encoded ?? (await encode());
      lease.resize(ownBytes(writer));
      return served.partsOf(writer);
    } finally {
      context.onResponseSent(lease.release);
    }
  }

  /** Audits the request, asynchronously if it or its response is large. */
  #audit(response: object | null): Promise<void> | undefined {
    const { handler } = this.#served;
    // Write only one audit entry for each metadata change. Normally the controller writes it, but if the broker handles
    // part of the request itself, the broker writes it instead.
    const isElsewhere =
      this.#broker.listenerType === 'broker'
        ? handler.forwarding === 'always'
        : handler.forwarding === 'byHandler' && this.#context.isForwarded;
    const isChange = handler.isAdministrative === true && !isElsewhere && Object(this.#request).validateOnly !== true;
    const steps = this.#broker.audit?.responded(handler, this.#request, this.#context, response, isChange);
    return steps === undefined || steps.next().done ? undefined : this.#slices().run(steps);
  }

  #slices(): Slices {
    return this.#broker.timeBudget.slices(() => {
      this.#stats.began(this.#served.stats, this.#context);
      this.#context.quota?.worked(SLICE_MS);
    });
  }

  /** Builds the error response for a request that failed as a whole. Rethrows errors that close the connection. */
  failed(failure: unknown): FrameResponse | Promise<FrameResponse> {
    let response: object | null;
    try {
      response = this.#responseTo(failure);
    } catch (closing) {
      this.observed?.end('closed', null);
      if (this.#context.decisions !== null) void this.#audit(null);
      throw closing;
    }
    return this.encode(response);
  }

  /** Builds the error response, or throws if the connection must be closed instead. */
  #responseTo(failure: unknown): object | null {
    if (failure instanceof CloseConnection) throw failure;
    const { handler, stats } = this.#served;
    const error = toKafkaError(failure);
    stats.failed(error.error);
    if (error.error === 'UNKNOWN_SERVER_ERROR') {
      const { name } = handler.request;
      this.#broker.logger.error({ err: failure, request: name, clientId: this.#header.clientId }, `${name} failed`);
    }
    return handler.failed(this.#request, error, this.#context);
  }
}
