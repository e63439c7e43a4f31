/** Runs a decoded request: authorizes it, calls the handler and encodes the response. */
import { AclOperation } from '../../../protocol/acls.ts';
import { type Codec, codec } from '../../../protocol/codec.ts';
import { toKafkaError } from '../../../protocol/errors.ts';
import { encodeResponseHeader, type RequestHeader } from '../../../protocol/headers.ts';
import type { Message, VersionRange } from '../../../protocol/schema/table.ts';
import { TooManyElements } from '../../../protocol/wire/decode-error.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { Reader } from '../../../protocol/wire/reader.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { type Slices, TURN_MS } from '../../common/async/scheduler.ts';
import { isPromise } from '../../common/async/sync-promise.ts';
import type { Connection, FrameHandler, FrameResponse } from '../../common/net/connection.ts';
import { runToEnd } from '../../common/platform/workers/executor.ts';
import { isOnlyForNodes, mayDoToCluster, rejection } from '../handlers/access/access.ts';
import type { ServingContext } from '../handlers/context.ts';
import { CloseConnection, type Handler } from '../handlers/handler.ts';
import { poolClientOf, type RequestContext } from '../handlers/request-context.ts';
import { handleLarge, SMALL_REQUEST_ELEMENTS, SMALL_RESPONSE_ELEMENTS, withFewRepetitions } from './large-requests.ts';
import type { ObservedRequest } from './observation.ts';
import type { ApiStats, RequestStats } from './request-stats.ts';
import { MIN_CHARGED_BYTES, type ResponseMemory } from './response-memory.ts';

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
/**
 * The APIs whose responses are copies of the broker's state, of any size. Metadata is not one of them, because its
 * responses share their descriptions, and neither is ListOffsets.
 */
const COPIES_STATE = /Describe|^List(?!Offsets)|^OffsetFetch/;

/** One API on a listener: its handler, supported versions, codecs and statistics. */
export class Served<Context extends ServingContext> {
  readonly handler: Handler<Message, Message, Context>;
  readonly versions: VersionRange;
  readonly stats: ApiStats;
  /** Shared by all APIs of the dispatcher. */
  readonly memory: ResponseMemory;
  readonly copiesState: boolean;
  /**
   * The request and response codecs, indexed by API version. They are cached here because an array lookup is faster
   * than calling `codec`.
   */
  readonly #requests: (Codec | undefined)[] = [];
  readonly #responses: (Codec | undefined)[] = [];
  #responseBytes = FIRST_RESPONSE_BYTES;

  constructor(
    handler: Handler<Message, Message, Context>,
    versions: VersionRange,
    stats: ApiStats,
    memory: ResponseMemory,
  ) {
    this.handler = handler;
    this.versions = versions;
    this.stats = stats;
    this.memory = memory;
    this.copiesState = COPIES_STATE.test(handler.request.name);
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

function codecOf(message: Message, version: number, known: (Codec | undefined)[]): Codec {
  const found = known[version] ?? codec(message, version);
  known[version] = found;
  return found;
}

export class RunningRequest<Context extends ServingContext> {
  /** Notified of the outcome, if the dispatcher has observers. */
  observed: ObservedRequest | undefined = undefined;
  /** Undefined for a request forwarded to the controller, whose response is charged by the broker that sends it to the client. */
  connection: Pick<Connection, 'close'> | undefined = undefined;
  #wrapped: ((request: Request) => Handled) | undefined = undefined;
  readonly #served: Served<Context>;
  readonly #header: RequestHeader;
  readonly #request: Request;
  readonly #elements: number;
  readonly #context: RequestContext;
  readonly #frame: Buffer;
  readonly #broker: Context;
  readonly #stats: RequestStats;

  /**
   * @param elements the number of array elements in the request, or 0 if the request is too small to need time slicing
   */
  constructor(
    served: Served<Context>,
    header: RequestHeader,
    request: Request,
    elements: number,
    context: RequestContext,
    frame: Buffer,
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
    const admission = this.admission();
    if (admission === undefined) return this.#serve();
    return admission.then(
      () => this.#serve(),
      (failure) => this.failed(failure),
    );
  }

  /** Resolves when the client has room for a response that copies the broker's state. Undefined if it need not wait. */
  admission(): Promise<void> | undefined {
    const { copiesState, memory } = this.#served;
    const client = copiesState ? this.#chargedClient() : undefined;
    if (client === undefined || !memory.isBusy(client)) return undefined;
    this.#context.holdNextRequest();
    this.#context.quota?.suspend();
    return memory.admit(client, this.#context.discardSignal());
  }

  #serve(): ReturnType<FrameHandler> {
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
    if (writer !== undefined && writer.size - writer.recordBytes < MIN_CHARGED_BYTES) return served.partsOf(writer);
    const client = this.#chargedClient();
    if (writer !== undefined && (client === undefined || served.memory.hasRoom(client))) {
      return this.#charge(client, writer);
    }
    return this.#encodeLater(client, value);
  }

  /** Encodes the response in time slices, once its client has room for it. */
  #encodeLater(client: string | undefined, value: object): Promise<FrameResponse> {
    const { apiVersion, correlationId } = this.#header;
    const encode = async () =>
      this.#charge(client, await this.#served.encodeInSlices(value, apiVersion, correlationId, this.#slices()));
    if (client === undefined) return encode();
    this.#context.holdNextRequest();
    return this.#served.memory.encode(client, this.#context.discardSignal(), encode);
  }

  #charge(client: string | undefined, writer: Writer): FrameResponse {
    if (client !== undefined) {
      const release = this.#served.memory.take(client, writer.size - writer.recordBytes, this.connection!);
      this.#context.onResponseSent(release);
    }
    return this.#served.partsOf(writer);
  }

  /**
   * The client that pays for the response. Requests between nodes are exempt, because a node can have the same address
   * or principal as a client that does not read.
   */
  #chargedClient(): string | undefined {
    if (this.connection === undefined) return undefined;
    const { replicaId, replicaState } = Object(this.#request);
    const claimsNode = replicaId >= 0 || replicaState?.replicaId >= 0 || isOnlyForNodes(this.#served.handler.access);
    const isNode = claimsNode && mayDoToCluster(this.#broker, this.#context, AclOperation.CLUSTER_ACTION);
    return isNode ? undefined : poolClientOf(this.#context);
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
    return this.#broker.scheduler.slices(() => {
      this.#stats.began(this.#served.stats, this.#context);
      this.#context.quota?.worked(TURN_MS);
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
