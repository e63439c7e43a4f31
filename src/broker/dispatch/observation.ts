/**
 * The one place where client requests are observed, for diagnostics, traces and fault injection. Handlers
 * and coordinators know nothing about observers.
 */

import type { ErrorName } from '../../../protocol/errors.ts';
import type { RequestHeader } from '../../../protocol/headers.ts';
import type { ClientSummary, RequestOutcome, RequestSummary } from '../../../protocol/samsa/diagnostics.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import type { Connection } from '../../common/net/connection.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { principalName } from '../../common/security/principal.ts';
import type { Handler } from '../handlers/handler.ts';
import type { RequestContext } from '../handlers/request-context.ts';
import { apiName } from './request-stats.ts';
import { type ErrorDetail, SummaryBuilder, type TopicNames } from './request-summary.ts';

/**
 * Watches the requests on a broker's listeners and those of its in-process clients. Both methods run on the request
 * path, and cannot affect the request: an exception is logged. Keep only `summary()`, because buffers are reused.
 */
export interface RequestObserver {
  /** Called when the request has been decoded, before any fault or authorization applies. */
  received?(request: ObservedRequest): void;
  /**
   * Called once, when the request has been handled or rejected, and before its response is sent. An injected fault may
   * still delay, replace or lose that response.
   */
  completed?(request: ObservedRequest): void;
  /** Called instead of both, before the connection is closed, for an API version that the broker does not serve. */
  unsupported?(api: Message, header: RequestHeader, connection: Connection): void;
}

export interface Observation {
  readonly observers: readonly RequestObserver[];
  readonly topicName: TopicNames;
  readonly logger: Pick<Logger, 'error'>;
}

/** A request in progress. Its summary is built only if somebody asks for it. */
export class ObservedRequest {
  readonly api: Pick<Handler, 'request' | 'response'>;
  readonly request: object;
  readonly context: RequestContext;
  readonly connection: Connection;
  /** The size of the request frame. */
  readonly bytes: number;
  outcome: RequestOutcome = 'pending';
  /** The response as the handler returned it, where fields with default values may be missing. Null if there is none. */
  response: object | null = null;
  /** The monotonic time at which the request arrived. Only set while requests are traced. */
  receivedMs: number | undefined = undefined;
  /** Whether an injected fault selects the request, so that its errors may not be the client's doing. */
  isFaulted = false;
  readonly #apiKey: number | undefined;
  readonly #observation: Observation;
  #builder: SummaryBuilder | undefined;
  #summary: RequestSummary | undefined;

  constructor(
    observation: Observation,
    api: ObservedRequest['api'],
    request: object,
    bytes: number,
    context: RequestContext,
    connection: Connection,
  ) {
    this.#observation = observation;
    this.api = api;
    this.#apiKey = api.request.apiKey;
    this.request = request;
    this.bytes = bytes;
    this.context = context;
    this.connection = connection;
  }

  /** Narrows `request` and `response` to the types of an API, such as `PRODUCE`. */
  is<Req extends Message, Res extends Message>(api: readonly [Req, Res]): this is Exchange<Req, Res> {
    return api[0].apiKey === this.#apiKey;
  }

  get client(): ClientSummary {
    const { clientId, clientPort, listenerName, principal, session } = this.context;
    return {
      connectionId: this.connection.id,
      clientId,
      host: this.connection.clientHost,
      port: clientPort,
      listener: listenerName,
      principal: principalName(principal),
      softwareName: session.softwareName,
      softwareVersion: session.softwareVersion,
    };
  }

  /**
   * Summarizes the request, and its response once there is one. Call it from an observer or an `Interceptor`. An
   * interceptor that calls it in `afterwards` must also call it before, while the request's buffer is still valid.
   */
  summary(): RequestSummary {
    if (this.#summary?.outcome === this.outcome) return this.#summary;
    const { api, outcome, client, response } = this;
    this.#builder ??= new SummaryBuilder(api.request, this.request, this.#observation.topicName);
    if (response !== null) this.#builder.addResponse(api.response, response);
    const { apiVersion, correlationId } = this.context;
    this.#summary = this.#builder.build({ api: apiName(api.request.name), apiVersion, correlationId, client, outcome });
    return this.#summary;
  }

  /** Each distinct error in the response. */
  errors(): ReadonlyMap<ErrorName, ErrorDetail> {
    this.summary();
    return this.#builder!.errors;
  }

  /** For the dispatcher. */
  begin(): void {
    const { observers } = this.#observation;
    for (let at = 0; at < observers.length; at++) {
      try {
        observers[at]!.received?.(this);
      } catch (err) {
        this.#failed(err);
      }
    }
  }

  /** For the dispatcher. Only the first outcome counts. */
  end(outcome: Exclude<RequestOutcome, 'pending'>, response: object | null): void {
    if (this.outcome !== 'pending') return;
    this.outcome = outcome;
    this.response = response;
    const { observers } = this.#observation;
    for (let at = 0; at < observers.length; at++) {
      try {
        observers[at]!.completed?.(this);
      } catch (err) {
        this.#failed(err);
      }
    }
  }

  #failed(err: unknown): void {
    this.#observation.logger.error({ err }, `an observer failed on ${this.api.request.name}`);
  }
}

/** An observed request of a known API. */
type Exchange<Req extends Message, Res extends Message> = ObservedRequest & {
  readonly request: Decoded<Req>;
  readonly response: Encodable<Res> | null;
};

/** For example `ExchangeOf<typeof PRODUCE>`. */
export type ExchangeOf<Api extends readonly [Message, Message]> = Exchange<Api[0], Api[1]>;
