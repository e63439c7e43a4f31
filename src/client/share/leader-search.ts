import { ErrorCode, type KafkaError } from '../../../protocol/errors.ts';
import { partitionKey, partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { errorOf } from '../errors.ts';
import { isFinal } from './share-member.ts';

export interface FoundLeaders {
  /** The partitions by the id of their leader. */
  readonly byLeader: ReadonlyMap<number, readonly TopicIdPartition[]>;
  /** Tells of a topic or a leader that may come later. */
  readonly missing: KafkaError | undefined;
}

/**
 * Finds the leaders of topics. It asks the brokers in turn: one that is cut off from the others still names itself as the leader,
 * and answers fetches without an error. Leader epochs tell which answer is newer.
 */
export class LeaderSearch {
  readonly #cluster: Cluster;
  readonly #topics: readonly string[];
  readonly #createsTopics: boolean;
  /** By `keyOf`. */
  #newest = new Map<string, { readonly leaderId: number; readonly leaderEpoch: number }>();
  /** The brokers that have not had their turn in this round. */
  #nextIds: number[] = [];
  #allIds: readonly number[] = [];

  constructor(cluster: Cluster, topics: readonly string[], createsTopics: boolean) {
    this.#cluster = cluster;
    this.#topics = topics;
    this.#createsTopics = createsTopics;
  }

  /** Calls may overlap. Rejects if the broker does not answer, and with errors of topics that do not pass. */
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
      if (error !== null && isFinal(error)) throw error;
      missing ??= error;
      for (const told of partitions) {
        const partition = { topic, topicId, partition: told.partitionIndex };
        const known = before.get(partitionKey(partition));
        const newest = known !== undefined && known.leaderEpoch > told.leaderEpoch ? known : told;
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

  /** If the broker whose turn it is fails, any other is asked. All brokers may have new addresses. */
  async #metadata() {
    if (this.#nextIds.length === 0) this.#nextIds = [...this.#allIds];
    const ask = (nodeId?: number) => this.#cluster.metadata(this.#topics, this.#createsTopics, nodeId);
    const nodeId = this.#nextIds.shift();
    return nodeId === undefined ? ask() : ask(nodeId).catch(() => ask());
  }
}
