import type { KafkaError } from '../../../protocol/errors.ts';
import type { Decoded, Encodable, ListenerType, Message } from '../../../protocol/schema/table.ts';
import { fenceMirrorCoordinator } from '../metadata/control/mirror-control.ts';
import type { Access } from './access/access.ts';
import type { BrokerContext, ServedApi, ServingContext } from './context.ts';
import type { RequestContext } from './request-context.ts';

/** Which node handles a request: the receiving broker or the active controller. */
export type Forwarding =
  /** Brokers forward the request to the controller. */
  | 'always'
  /** The handler decides whether to forward the request, or parts of it, to the controller. */
  | 'byHandler'
  /**
   * Only the node that the client is connected to may respond, because the request involves authentication or a secret.
   */
  | 'never';

/**
 * Implements an API and declares its properties, from which `table.ts` derives the handler tables. `handle` may return
 * null to send no response (Produce with acks=0), or throw `CloseConnection` to close the connection. For any other
 * error, `failed` builds the response.
 */
export interface Handler<
  Req extends Message = Message,
  Res extends Message = Message,
  Context extends ServingContext = BrokerContext,
> {
  readonly request: Req;
  readonly response: Res;
  /** The listener types that serve this API. Defaults to those listed in Kafka's message definition. */
  readonly listeners?: readonly ListenerType[];
  readonly access: Access;
  /**
   * Whether the API rejects a mirror's former coordinator with NOT_COORDINATOR (ADR 0094). Each piece of a large request
   * is checked, because the coordinator can change between them.
   */
  readonly fencesMirrorCoordinator?: true;
  /**
   * Whether the request is forwarded to the controller. If unset, the receiving broker handles the request itself, and
   * also accepts it in an envelope from another broker.
   */
  readonly forwarding?: Forwarding;
  /** Whether the request changes topics, groups, configs or permissions. Such requests are audit-logged. */
  readonly isAdministrative?: true;
  /** Decides whether the ApiVersions response lists this API. By default, the API is always listed. */
  readonly isAdvertised?: ServedApi['isAdvertised'];
  /**
   * Allows the request's buffer to be reused once the request completes. Code that keeps any of its bytes must retain
   * them through `BufferPool`. Only useful for large, frequent requests.
   */
  readonly releasesFrame?: true;
  /**
   * Describes how to split a large request, with one entry for each array that can be split. If unset, requests are
   * never split and are subject to a size limit.
   */
  readonly pieces?: readonly Pieces<Req>[];
  /**
   * For an API that only reads: the paths of nested arrays that lead to what it describes, like `Pieces.entries`. A
   * description can be far larger than its name, so the dispatcher drops all but the first few repetitions of an entry.
   */
  readonly describes?: readonly (readonly string[])[];
  /**
   * An optional precondition check, which rejects the request by throwing. Brokers also call it before they forward a
   * request.
   */
  check?(context: RequestContext): void;
  handle(
    request: Decoded<Req>,
    context: RequestContext,
    broker: Context,
  ): PromiseLike<Encodable<Res> | null> | Encodable<Res> | null;
  /** Builds an error response, setting every error field that the API defines. */
  failed(request: Decoded<Req>, error: KafkaError, context: RequestContext): Encodable<Res>;
}

/** How to split a large request into smaller pieces that are handled sequentially (ADR 0031). */
export interface Pieces<Req extends Message = Message> {
  /** The field names of the nested arrays that lead to the request's entries, such as `['topics', 'partitions']`. */
  readonly entries: readonly string[];
  /** The field names of the nested arrays that lead to the response's entries. */
  readonly responses: readonly string[];
  /**
   * The minimum number of array elements that a request must have to be split. A request with fewer elements is never
   * split, regardless of its size in bytes.
   */
  readonly fromElements?: number;
  /**
   * Adjusts the request before one piece is handled. `share` is the fraction of the request's entries that this piece
   * contains.
   */
  prepare?(request: Decoded<Req>, share: number): Decoded<Req>;
}

export { CloseConnection } from './request-context.ts';

/** `failed` may be left out if the response has a top-level error code. */
type Definition<Req extends Message, Res extends Message> = Omit<Handler<Req, Res>, 'request' | 'response' | 'failed'> &
  ('errorCode' extends keyof Res['fields'] ? unknown : Pick<Handler<Req, Res>, 'failed'>) &
  Partial<Pick<Handler<Req, Res>, 'failed'>>;

/** Declares a handler and infers its message types from `api`. */
export function handler<Req extends Message, Res extends Message>(
  definition: { readonly api: readonly [Req, Res] } & Definition<Req, Res>,
): Handler<Req, Res> {
  const [request, response] = definition.api;
  const failed: Handler<Req, Res>['failed'] = (_request, { errorCode, message }) =>
    Object('errorMessage' in response.fields ? { errorCode, errorMessage: message } : { errorCode });
  const declared: Handler<Req, Res> = { request, response, failed, ...definition };
  if (!declared.fencesMirrorCoordinator) return declared;

  return {
    ...declared,
    handle(body, context, broker) {
      fenceMirrorCoordinator(broker.image(), context.brokerClaim);
      return declared.handle(body, context, broker);
    },
  };
}
