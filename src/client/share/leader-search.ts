import { ErrorCode, type KafkaError } from '../../../protocol/errors.ts';
import { partitionKey, partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../cluster.ts';
import { errorOf } from '../errors.ts';
import { isFinal } from './share-member.ts';

export interface FoundLeaders {
  readonly byLeader: ReadonlyMap<number, readonly TopicIdPartition[]>;
  /**
   * Set if a topic or a partition leader is missing. The error is retriable, because the topic or leader may appear
   * later.
   */
  readonly missing: KafkaError | undefined;
}

/**
 * Finds the partition leaders of a set of topics. It queries the brokers in turn, because a broker that is cut off from
 * the cluster still reports itself as the leader and serves fetches without error. When responses disagree, the one
 * with the higher leader epoch wins.
 */
export class LeaderSearch {
  readonly #cluster: Cluster;
  readonly #topics: readonly string[];
  readonly #createsTopics: boolean;
  /** The name of the queue's retry topic, or undefined if `#topics` already includes it. */
  readonly #retryTopic: string | undefined;
  #ignoresRetryTopic = false;
  #hasRetryTopic = false;
  /** The most recent known leader of each partition, keyed by `partitionKey`. */
  #newest = new Map<string, { readonly leaderId: number; readonly leaderEpoch: number }>();
  /** The brokers not yet queried in this round. */
  #nextIds: number[] = [];
  #allIds: readonly number[] = [];

  constructor(cluster: Cluster, topics: readonly string[], retryTopic: string, createsTopics: boolean) {
    this.#cluster = cluster;
    this.#topics = topics;
    this.#retryTopic = topics.includes(retryTopic) ? undefined : retryTopic;
    this.#createsTopics = createsTopics;
  }

  /** The topics to subscribe to. They include the queue's retry topic while it exists. */
  get topics(): readonly string[] {
    return this.#hasRetryTopic ? this.#withRetryTopic : this.#topics;
  }

  get #withRetryTopic(): readonly string[] {
    if (this.#retryTopic === undefined || this.#ignoresRetryTopic) return this.#topics;
    return [...this.#topics, this.#retryTopic];
  }

  /** Stops looking up the retry topic after access to it has been denied, because brokers log every denied request. */
  ignoreRetryTopic(): void {
    this.#ignoresRetryTopic = true;
  }

  /** Resumes looking up the retry topic, because the user may since have been granted access to it. */
  resumeRetryTopic(): void {
    if (this.#ignoresRetryTopic) this.#hasRetryTopic = false;
    this.#ignoresRetryTopic = false;
  }

  /**
   * Looks up the leaders; safe to call concurrently. Rejects if no broker responds, or on non-retriable topic errors.
   */
  async find(): Promise<FoundLeaders> {
    const { brokers, topics } = await this.#metadata();
    this.#allIds = brokers.map(({ nodeId }) => nodeId);
    this.#nextIds = this.#nextIds.filter((nodeId) => this.#allIds.includes(nodeId));

    const before = this.#newest;
    this.#newest = new Map();
    const byLeader = new Map<number, TopicIdPartition[]>();
    let missing: KafkaError | null = null;
    for (const { name, topicId, partitions, errorCode } of topics) {
      const topic = name ?? '';
      const error = errorOf({ errorCode }, `topic ${topic}`);
      if (!this.#topics.includes(topic)) {
        if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) this.ignoreRetryTopic();
        this.#hasRetryTopic = error === null && !this.#ignoresRetryTopic;
        if (!this.#hasRetryTopic) continue;
      }
      if (error !== null && isFinal(error)) throw error;
      missing ??= error;

      for (const reported of partitions) {
        const partition = { topic, topicId, partition: reported.partitionIndex };
        const known = before.get(partitionKey(partition));
        // A broker's metadata may be stale, so keep the leader with the highest known epoch.
        const newest = known !== undefined && known.leaderEpoch > reported.leaderEpoch ? known : reported;
        this.#newest.set(partitionKey(partition), newest);

        const led = byLeader.get(newest.leaderId) ?? [];
        led.push(partition);
        if (newest.leaderId >= 0) byLeader.set(newest.leaderId, led);
        else {
          const where = partitionName({ topic, partition: partition.partition });
          missing ??= errorOf({ errorCode: ErrorCode.LEADER_NOT_AVAILABLE }, where);
        }
      }
    }

    return { byLeader, missing: missing ?? undefined };
  }

  /** Falls back to any broker if the next one in the rotation fails, since all broker addresses may have changed. */
  async #metadata() {
    if (this.#nextIds.length === 0) this.#nextIds = [...this.#allIds];
    const ask = async (nodeId?: number) => {
      const found = await this.#cluster.metadata(this.#withRetryTopic, false, nodeId);
      const isOwn = ({ name }: TopicMetadata): boolean => this.#topics.includes(name ?? '');
      const isMissing = (topic: TopicMetadata): boolean => topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      if (!this.#createsTopics || !found.topics.filter(isOwn).some(isMissing)) return found;
      // Auto-create only the queue's own topics. The retry topic is not created until a message is first retried.
      const created = await this.#cluster.metadata(this.#topics, true, nodeId);
      return { ...created, topics: [...created.topics, ...found.topics.filter((topic) => !isOwn(topic))] };
    };
    const nodeId = this.#nextIds.shift();
    return nodeId === undefined ? ask() : ask(nodeId).catch(() => ask());
  }
}
