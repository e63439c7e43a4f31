import type { Decoded, Encodable, Message as MessageTable } from '../../../protocol/schema/table.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster, ClusterMetadata, TopicMetadata } from '../../client/cluster.ts';
import { Fetcher } from '../../client/consume/fetch.ts';
import { type Isolation, listOffsets } from '../../client/consume/offsets.ts';
import { PartitionReader, type PartitionReaderOptions } from '../../client/consume/partition-reader.ts';
import { type LocalApi, schemasOf } from '../../client/local/local-requests.ts';
import type { Message } from '../../client/messages.ts';
import type { ProduceOutcome } from '../../client/produce/delivery.ts';
import { type ProduceOptions, Producer } from '../../client/produce/producer.ts';
import {
  type CreatedTopic,
  createTopics,
  type DeletedTopic,
  deleteTopics,
  type NewTopic,
} from '../../client/resources/topics.ts';
import type { EmbeddedLink } from '../link.ts';

/**
 * The built-in client of an embedded cluster. It keeps track of leaders and coordinators, and retries requests during
 * failovers.
 */
export class ClusterLink implements EmbeddedLink {
  readonly cluster: Cluster;
  /** The fetcher has its own connections, so that long-polling fetches do not block other requests. */
  readonly #fetcher: Fetcher;
  readonly #producer: Producer;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.#fetcher = new Fetcher(cluster.createChild());
    this.#producer = new Producer(cluster);
  }

  /** Sends a request to any broker, without retries. */
  async request<Req extends MessageTable, Res extends MessageTable>(
    api: LocalApi<Req, Res>,
    version: number,
    body: Encodable<Req>,
    signal?: AbortSignal,
  ): Promise<Decoded<Res>> {
    return (await this.cluster.any()).send(schemasOf(api), body, { maxVersion: version, signal });
  }

  metadata(
    topics: readonly string[] | null,
    { allowAutoTopicCreation = false }: Pick<ProduceOptions, 'allowAutoTopicCreation'> = {},
  ): Promise<ClusterMetadata> {
    return this.cluster.retrying(() => this.cluster.metadata(topics, allowAutoTopicCreation));
  }

  topicMetadata(
    topic: string,
    { allowAutoTopicCreation = true }: Pick<ProduceOptions, 'allowAutoTopicCreation'> = {},
  ): Promise<TopicMetadata> {
    return this.cluster.topic(topic, allowAutoTopicCreation);
  }

  /** Produces idempotently, so retries never write a message twice. */
  async produce(topic: string, messages: readonly Message[], options: ProduceOptions = {}): Promise<ProduceOutcome[]> {
    return messages.length === 0 ? [] : this.#producer.send(topic, messages, options);
  }

  reader(options: PartitionReaderOptions): PartitionReader {
    return new PartitionReader(this.cluster, options, this.#fetcher);
  }

  async listOffset(topic: string, partition: number, timestamp: number, isolation?: Isolation): Promise<number> {
    const place = { topic, partition };
    return (await listOffsets(this.cluster, [place], timestamp, isolation)).get(partitionName(place))!;
  }

  createTopics(topics: readonly NewTopic[]): Promise<CreatedTopic[]> {
    return createTopics((...request) => this.request(...request), topics);
  }

  deleteTopics(names: readonly string[]): Promise<DeletedTopic[]> {
    return deleteTopics((...request) => this.request(...request), names);
  }
}
