import type { KafkaError } from '../../../protocol/errors.ts';
import type { Decoded, Encodable, ListenerType, Message } from '../../../protocol/schema/table.ts';
import type { Access } from './access/access.ts';
import type { BrokerContext, ServedApi, ServingContext } from './context.ts';
import type { RequestContext } from './request-context.ts';

/** Who answers a request: the broker that receives it, or the active controller. */
export type Forwarding =
  /** Brokers forward the request to the controller. */
  | 'always'
  /** Brokers may forward the request, or parts of it. */
  | 'byHandler'
  /** Only the node to which the client is connected may answer, because the request concerns a login or a secret. */
  | 'never';

/**
 * Serves an API, and declares all facts about it. The tables in `table.ts` are derived from them. `handle` may return null for no answer (Produce with acks=0). It can throw `CloseConnection` to close
 * the connection; `failed` answers all other errors.
 */
export interface Handler<
  Req extends Message = Message,
  Res extends Message = Message,
  Context extends ServingContext = BrokerContext,
> {
  readonly request: Req;
  readonly response: Res;
  /** Default: those of Kafka's message definition. */
  readonly listeners?: readonly ListenerType[];
  readonly access: Access;
  /** Default: the broker answers. Other brokers may send it such requests in envelopes for their users. */
  readonly forwarding?: Forwarding;
  /** Whether it changes topics, groups, settings or permissions. Such requests are in the audit log. */
  readonly isAdministrative?: true;
  /** Whether ApiVersions lists the API. Default: always. */
  readonly isAdvertised?: ServedApi['isAdvertised'];
  /**
   * Allows the frame's memory to be reused after the request. Everything that keeps some of its bytes must retain them
   * (`BufferPool`). Only useful for large, frequent requests.
   */
  readonly releasesFrame?: true;
  /** For each array with entries, for large requests. Without it, they are handled at once up to a limit. */
  readonly pieces?: readonly Pieces<Req>[];
  /** Throws if the request is refused. Brokers call it before they forward the request, too. */
  check?(context: RequestContext): void;
  handle(
    request: Decoded<Req>,
    context: RequestContext,
    broker: Context,
  ): PromiseLike<Encodable<Res> | null> | Encodable<Res> | null;
  /** Creates an answer with the error in every place that the API has for it. */
  failed(request: Decoded<Req>, error: KafkaError, context: RequestContext): Encodable<Res>;
}

/** How a large request is divided into smaller ones, which are handled one after another (ADR 0031). */
export interface Pieces<Req extends Message = Message> {
  /** The arrays that lead to the entries in the request: `['topics', 'partitions']`. */
  readonly entries: readonly string[];
  /** The arrays that lead to the entries in the answer. */
  readonly responses: readonly string[];
  /** Requests with fewer array elements are handled at once, even if they are large. */
  readonly fromElements?: number;
  /** Changes the request of a piece, which has `share` of all entries. */
  prepare?(request: Decoded<Req>, share: number): Decoded<Req>;
}

/** Closes the connection instead of answering. */
export class CloseConnection extends Error {
  override readonly name = 'CloseConnection';
  readonly code = 'CLOSE_CONNECTION';
}

/** Declares a handler for type inference. */
export function handler<Req extends Message, Res extends Message>(definition: Handler<Req, Res>): Handler<Req, Res> {
  return definition;
}
