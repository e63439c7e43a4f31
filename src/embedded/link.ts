import type { Decoded, Encodable, Message as Schema } from '../../protocol/schema/table.ts';
import type { ClusterMetadata } from '../client/cluster.ts';
import type { LocalClient } from '../client/local/local-client.ts';
import type { LocalApi } from '../client/local/local-requests.ts';
import type { Message } from '../client/messages.ts';
import type { ProduceOutcome } from '../client/produce/delivery.ts';
import type { ProduceOptions } from '../client/produce/producer.ts';

/** The client ID of the built-in clients. A fault affects their requests only if it names this ID. */
export const OWN_CLIENT_ID = 'samsa-embedded';

/** The client behind the helper methods of an embedded broker or cluster. */
export type EmbeddedLink = Pick<
  LocalClient,
  | 'cluster'
  | 'request'
  | 'metadata'
  | 'topicMetadata'
  | 'produce'
  | 'reader'
  | 'listOffset'
  | 'createTopics'
  | 'deleteTopics'
>;

/** Sends Kafka requests without a socket. */
export interface RequestClient {
  /** Sends any request, given by an entry of `apis` in `samsa-kafka/protocol`. Omitted fields get their defaults. */
  request<Req extends Schema, Res extends Schema>(
    api: LocalApi<Req, Res>,
    version: number,
    body: Encodable<Req>,
    signal?: AbortSignal,
  ): Promise<Decoded<Res>>;
  /** Metadata for the brokers and the given topics (null for all). Topic errors are returned in the result. */
  metadata(
    topics: readonly string[] | null,
    options?: Pick<ProduceOptions, 'allowAutoTopicCreation'>,
  ): Promise<ClusterMetadata>;
  /** Returns a result for each message. Rejects if the whole topic cannot be written. */
  produce(topic: string, messages: readonly Message[], options?: ProduceOptions): Promise<ProduceOutcome[]>;
}
