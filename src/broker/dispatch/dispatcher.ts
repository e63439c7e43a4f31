import { codec } from '../../../protocol/codec.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { decodeRequestHeader, encodeResponseHeader } from '../../../protocol/headers.ts';
import { fetchRequest } from '../../../protocol/schema/01-fetch.ts';
import { apiVersionsResponse } from '../../../protocol/schema/18-api-versions.ts';
import { type Message, type VersionRange, versionRange } from '../../../protocol/schema/table.ts';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import { NameCache } from '../../../protocol/wire/name-cache.ts';
import { MAX_ELEMENTS, Reader } from '../../../protocol/wire/reader.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { BytePool } from '../../common/async/byte-pool.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import type { Connection, FrameHandler, FrameResponse, ResponseSlot } from '../../common/net/connection.ts';
import type { BrokerContext, ServedApi, ServingContext } from '../handlers/context.ts';
import { CloseConnection, type Handler } from '../handlers/handler.ts';
import { contextWithin, type RequestContext } from '../handlers/request-context.ts';
import { isForController, isForwardable } from '../handlers/table.ts';
import { type Observation, ObservedRequest } from './observation.ts';
import { ConnectionRequestContext, clientOf, discardSignalOf, type PrincipalOf } from './request-context.ts';
import type { RequestStats } from './request-stats.ts';
import { type Around, type DecodedRequest, ListenerApi, RunningRequest } from './running-request.ts';

/**
 * The array elements of all large requests in progress. `RequestMemory` counts only a request's size, but three bytes can
 * decode to an object, and a million elements can take 300 MB while they are handled (ADR 0031).
 */
const DECODED_ELEMENTS = 625_000;
/**
 * Requests above this size share one account of `DECODED_ELEMENTS`, whoever sends them. Otherwise each of a few clients
 * would be allowed a million elements.
 */
const HUGE_REQUEST_BYTES = 256 * 1024;
/** See `ListenerApi.unsent`. */
const UNSENT_BYTES = 64 * 1024 ** 2;

/** A request whose header has been decoded, and whose body starts at `bodyStart`. */
interface Undecoded<Context extends ServingContext> extends Omit<DecodedRequest<Context>, 'body' | 'elements'> {
  readonly bodyStart: number;
}

/** A decoded request, as passed to an `Interceptor` before the request's handler runs. */
export interface InterceptedRequest<Context = BrokerContext> {
  readonly handler: Pick<Handler, 'request' | 'response' | 'failed'>;
  readonly request: object;
  readonly context: RequestContext;
  readonly broker: Context;
  /** `observed.summary()` describes the request, and in `afterwards` also its response. */
  readonly observed: ObservedRequest;
  /**
   * Callbacks that run in order after the request is handled and before its response is sent. Like an `Interceptor`,
   * they can delay or replace the response, or close the connection.
   */
  readonly afterwards: (() => Promise<void> | undefined)[];
  /** Wraps the call of the handler. */
  around(wrapper: Around): void;
}

/**
 * A hook that runs before a request is handled. It returns undefined to let the request continue immediately, or a
 * promise to delay it. If the hook fails with a `KafkaError`, that error is sent as the response; if it fails with
 * `CloseConnection`, the connection is closed.
 */
export type Interceptor<Context = BrokerContext> = (
  intercepted: InterceptedRequest<Context>,
) => Promise<void> | undefined;

/** Thrown by an `Interceptor` to refuse the version of an ApiVersions request, as an older broker would. */
export class NewerApiVersions extends Error {
  override readonly name = 'NewerApiVersions';
  readonly maxVersion: number;

  constructor(maxVersion: number) {
    super(`ApiVersions is served up to version ${maxVersion}`);
    this.maxVersion = maxVersion;
  }
}

/** The observers of a dispatcher's requests, and the hook for fault injection. */
export interface Watchers<Context> extends Observation {
  readonly intercept?: Interceptor<Context> | undefined;
}

type HandlerOf<Context extends ServingContext> = Handler<Message, Message, Context>;

/**
 * Returns the range of API versions that the handler serves. The latest version is excluded if Kafka marks it as
 * unstable.
 */
function servedVersions({ request }: Pick<Handler, 'request'>): VersionRange {
  const { low, high } = versionRange(request.versions);
  return { low, high: request.latestVersionUnstable === true ? high - 1 : high };
}

/** Returns the APIs that the ApiVersions response advertises for these handlers. */
export function servedApis(handlers: readonly Pick<Handler, 'request' | 'isAdvertised'>[]): ServedApi[] {
  return handlers.map((handler) => {
    const { low, high } = servedVersions(handler);
    const { request, isAdvertised } = handler;
    return { apiKey: request.apiKey!, minVersion: low, maxVersion: high, isAdvertised };
  });
}

/**
 * Processes a frame: decodes the header and body, runs the handler, and encodes the response. As in Kafka, invalid
 * frames and unsupported requests close the connection, except that an unsupported ApiVersions version gets an error
 * response.
 */
export class Dispatcher<Context extends ServingContext> {
  readonly #byKey = new Map<number, ListenerApi<Context>>();
  readonly #names = new NameCache();
  readonly #broker: Context;
  readonly #stats: RequestStats;
  readonly #principalOf: PrincipalOf;
  readonly #watchers: Watchers<Context> | undefined;
  readonly #decoded = new BytePool(DECODED_ELEMENTS);
  /**
   * A client's large requests for the controller run one at a time. Their decoded responses can be far larger than
   * the requests: CreateTopics returns dozens of configs for each topic.
   */
  readonly #forController = new Semaphore({ perKey: 1 });

  constructor(
    handlers: readonly HandlerOf<Context>[],
    broker: Context,
    stats: RequestStats,
    principalOf: PrincipalOf,
    watchers?: Watchers<Context> | undefined,
  ) {
    this.#broker = broker;
    this.#stats = stats;
    this.#principalOf = principalOf;
    this.#watchers = watchers;
    const unsent = new BytePool(UNSENT_BYTES);
    for (const handler of handlers) {
      const versions = servedVersions(handler);
      const { name, apiKey } = handler.request;
      this.#byKey.set(apiKey!, new ListenerApi(handler, versions, stats.of(name, versions.high), unsent));
    }
  }

  /**
   * Handles a request frame. Call this in the order in which the frames arrive. If this method throws or rejects, the
   * connection is closed. If `failure` is given, that error is sent as the response and the handler is not run.
   */
  dispatch(frame: Buffer, connection: Connection, slot: ResponseSlot, failure?: KafkaError): ReturnType<FrameHandler> {
    const apiKey = frame.length >= 2 ? frame.readInt16BE(0) : -1;
    const served = this.#byKey.get(apiKey);
    if (served === undefined) {
      throw new CloseConnection(`request with API key ${apiKey}, which is not supported on this listener`);
    }
    const { handler, versions } = served;
    const { header, body: reader } = decodeRequestHeader(frame, handler.request, this.#names);
    if (header.apiVersion < versions.low || header.apiVersion > versions.high) {
      if (apiKey === apiVersionsResponse.apiKey) return unsupportedApiVersions(header.correlationId, failure);
      for (const observer of this.#watchers?.observers ?? []) {
        observer.unsupported?.(handler.request, header, connection);
      }
      throw new CloseConnection(
        `${handler.request.name} version ${header.apiVersion}, which is not supported on this listener`,
      );
    }
    const bodyStart = reader.position;
    const body = served.decode(header.apiVersion, reader);
    const refusal = failure ?? this.#limitError(reader);
    if (body !== undefined) return this.#serve({ served, frame, header, body, elements: 0, refusal }, connection, slot);
    return this.#serveLarge({ served, frame, header, bodyStart, refusal }, connection, slot);
  }

  #serve(decoded: DecodedRequest<Context>, connection: Connection, slot: ResponseSlot): ReturnType<FrameHandler> {
    const { served, frame, header, body, refusal } = decoded;
    const { handler, stats } = served;
    stats.requests[header.apiVersion]!++;
    const context = new ConnectionRequestContext(header, connection, slot, this.#stats, this.#principalOf);
    // Skip quotas during authentication. All clients are ANONYMOUS at that stage and would share one quota, so one
    // client could get all the others throttled.
    const isAuthenticating = context.session.sasl?.isComplete === false;
    context.quota = isAuthenticating ? null : (this.#broker.quotas?.begin(context, frame.length) ?? null);
    this.#stats.began(stats, context);
    const running = new RunningRequest(decoded, context, this.#broker, this.#stats);
    const watchers = this.#watchers;
    if (watchers !== undefined) {
      running.observed = new ObservedRequest(watchers, handler, body, frame.length, context, connection);
      running.observed.begin();
    }
    if (refusal !== undefined) return running.failed(refusal);
    if (watchers?.intercept === undefined) return running.serve();
    return serveIntercepted(running, watchers.intercept, { handler, request: body, context, broker: this.#broker });
  }

  /** Decodes and serves a request with thousands of elements, once there is memory for them. */
  async #serveLarge(request: Undecoded<Context>, connection: Connection, slot: ResponseSlot): Promise<FrameResponse> {
    const { served, frame, header } = request;
    slot.holdNext();
    const signal = discardSignalOf(slot);
    const client = clientOf(connection, this.#principalOf);
    // Fetches have their own accounts, because the Produce requests that hold the memory may be waiting for followers.
    const account = `${header.apiKey === fetchRequest.apiKey} ${frame.length > HUGE_REQUEST_BYTES ? '' : client}`;
    const serve = async (): Promise<FrameResponse> => {
      // An element takes at least one byte.
      const lease = await this.#decoded.acquire(account, Math.min(frame.length, MAX_ELEMENTS), signal);
      try {
        const decoded = await this.#decodeLarge(request);
        lease.resize(decoded.elements);
        return await this.#serve(decoded, connection, slot);
      } finally {
        lease.release();
      }
    };
    return isForController(served.handler) ? this.#forController.run(client, serve, { signal }) : serve();
  }

  async #decodeLarge({
    served,
    frame,
    header,
    bodyStart,
    refusal,
  }: Undecoded<Context>): Promise<DecodedRequest<Context>> {
    const reader = new Reader(frame, bodyStart);
    const body = await served.decodeInSlices(header.apiVersion, reader, this.#broker.timeBudget.slices());
    const elements = MAX_ELEMENTS - reader.elementsLeft;
    return { served, frame, header, body, elements, refusal: refusal ?? this.#limitError(reader) };
  }

  /**
   * Returns the error for a request that exceeds a limit in `request-limits.ts`. The error is also logged, because many
   * response types have no field for an error message.
   */
  #limitError({ violation }: Reader): KafkaError | undefined {
    if (violation === undefined) return undefined;
    const { warnings, logger } = this.#broker;
    warnings.warn('request limit', (leftOut) => logger.warn({ leftOut }, `invalid request: ${violation}`));
    return new KafkaError('INVALID_REQUEST', violation);
  }

  /** Handles a forwarded request. `envelope` carries the original client's principal and host. */
  async dispatchForwarded(frame: Buffer, envelope: RequestContext): Promise<readonly MessagePart[]> {
    const apiKey = frame.length >= 2 ? frame.readInt16BE(0) : -1;
    if (isForwardable(apiKey, this.#broker.listenerType) === false) {
      throw new KafkaError('INVALID_REQUEST', `an Envelope cannot carry API key ${apiKey}; send that request directly`);
    }

    const served = this.#byKey.get(apiKey);
    // Avoid INVALID_REQUEST here, because it would mean that the envelope itself is invalid.
    if (served === undefined) {
      throw new KafkaError('UNSUPPORTED_VERSION', 'the envelope does not contain a supported request');
    }

    const decoded = await this.#decodeForwarded(served, frame).catch((cause) => {
      throw new KafkaError('UNSUPPORTED_VERSION', 'the request in the envelope cannot be read', { cause });
    });
    const { apiVersion, correlationId, clientId } = decoded.header;

    // Do not time the request here, because the broker that received it from the client has already counted and timed
    // it.
    const startedMs = Number.NaN;
    // Do not pause this shared connection; the forwarding broker throttles the client's connection instead.
    const client = { principal: envelope.principal, clientId: clientId ?? '', pause: () => {} };
    const quota = this.#broker.quotas?.begin(client, frame.length) ?? null;
    const context = contextWithin(envelope, { apiVersion, correlationId, clientId: client.clientId, startedMs, quota });

    const running = new RunningRequest(decoded, context, this.#broker, this.#stats);
    try {
      if (decoded.refusal !== undefined) throw decoded.refusal;
      return (await running.encode(await running.handle())) ?? [];
    } catch (failure) {
      // Rethrow NOT_CONTROLLER so that the forwarding broker retries with the new controller. The client never sees
      // this error.
      if (failure instanceof KafkaError && failure.error === 'NOT_CONTROLLER') throw failure;
      return (await running.failed(failure)) ?? [];
    }
  }

  async #decodeForwarded(served: ListenerApi<Context>, frame: Buffer): Promise<DecodedRequest<Context>> {
    const { handler, versions } = served;
    const { header, body: reader } = decodeRequestHeader(frame, handler.request);
    if (header.apiVersion < versions.low || header.apiVersion > versions.high) {
      throw new DecodeError(
        `${handler.request.name} version ${header.apiVersion}, which is not supported on this listener`,
      );
    }
    const bodyStart = reader.position;
    const body = served.decode(header.apiVersion, reader);
    const refusal = this.#limitError(reader);
    if (body !== undefined) return { served, frame, header, body, elements: 0, refusal };
    return this.#decodeLarge({ served, frame, header, bodyStart, refusal });
  }
}

/**
 * Responds to an ApiVersions request whose version is not supported. As specified in KIP-511, the response uses
 * version 0 and contains an error and the supported version range, so that the client can retry.
 */
function unsupportedApiVersions(
  correlationId: number,
  failure: KafkaError | undefined,
  maxVersion?: number,
): FrameResponse {
  const { apiKey, versions } = apiVersionsResponse;
  const { low, high } = versionRange(versions);
  const apiKeys = failure === undefined ? [{ apiKey, minVersion: low, maxVersion: maxVersion ?? high }] : [];
  const errorCode = failure?.errorCode ?? ErrorCode.UNSUPPORTED_VERSION;
  const writer = new Writer();
  encodeResponseHeader(apiVersionsResponse, 0, correlationId, writer);
  codec(apiVersionsResponse, 0).encode({ errorCode, apiKeys }, writer);
  return writer.buffers();
}

function serveIntercepted<Context extends ServingContext>(
  running: RunningRequest<Context>,
  intercept: Interceptor<Context>,
  request: Pick<InterceptedRequest<Context>, 'handler' | 'request' | 'context' | 'broker'>,
): ReturnType<FrameHandler> {
  const afterwards: InterceptedRequest['afterwards'] = [];
  const serve = () => (afterwards.length === 0 ? running.serve() : respondAfter(running, afterwards));
  try {
    const around = (wrapper: Around): void => running.around(wrapper);
    const held = intercept({ ...request, observed: running.observed!, afterwards, around });
    if (held === undefined) return serve();
    request.context.quota?.suspend();
    return held.then(serve, (failure) => running.failed(failure));
  } catch (failure) {
    if (!(failure instanceof NewerApiVersions)) return running.failed(failure);
    running.observed?.end('completed', null);
    return unsupportedApiVersions(request.context.correlationId, undefined, failure.maxVersion);
  }
}

/** Handles the request, then runs the interceptor's `afterwards` callbacks before sending the response. */
async function respondAfter<Context extends ServingContext>(
  running: RunningRequest<Context>,
  afterwards: InterceptedRequest['afterwards'],
): Promise<FrameResponse> {
  const response = await running.serve();
  try {
    for (const step of afterwards) await step();
  } catch (failure) {
    return running.failed(failure);
  }
  return response;
}
