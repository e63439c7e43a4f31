/** Creates and deletes topics, reassigns partitions, and triggers leader elections. */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import * as api from '../../support/apis.ts';
import type { TroubledCluster } from './troubled-cluster.ts';

const TIMEOUT_MS = 1000;
const PREFERRED = 0;

export class Administrator {
  readonly #world: TroubledCluster;
  readonly #client: Cluster;
  readonly #brokerIds: readonly number[];
  readonly #partitions: readonly TopicPartition[];
  readonly #replicas: number;
  /**
   * For each topic, whether it must exist (true) or must not (false). Undefined if a create or delete response was
   * lost.
   */
  readonly topics = new Map<string, boolean | undefined>();

  constructor(
    world: TroubledCluster,
    options: {
      readonly client: Cluster;
      readonly brokerIds: readonly number[];
      /** The partitions to reassign and elect leaders for. */
      readonly partitions: readonly TopicPartition[];
      /** The replication factor of new topics. */
      readonly replicas: number;
    },
  ) {
    this.#world = world;
    this.#client = options.client;
    this.#brokerIds = options.brokerIds;
    this.#partitions = options.partitions;
    this.#replicas = options.replicas;
  }

  async work(isOver: () => boolean): Promise<void> {
    const world = this.#world;
    while (!isOver()) {
      const dice = world.random.float();
      const kind = dice < 0.3 ? 'create' : dice < 0.5 ? 'delete' : dice < 0.8 ? 'reassign' : 'elect';
      await this.#do(kind).catch((failure) => {
        if (!(failure instanceof KafkaError || failure instanceof ConnectionError)) throw failure;
        world.tell(`to ${kind}: ${failure.message}`);
      });
      await world.sleep(world.between([0, 1500]));
    }
  }

  async #do(kind: 'create' | 'delete' | 'reassign' | 'elect'): Promise<void> {
    if (kind === 'create') await this.#create(`topic-${this.topics.size}`);
    else if (kind === 'delete') await this.#delete();
    else if (kind === 'reassign') await this.#reassign();
    else await this.#elect();
  }

  async #create(name: string): Promise<void> {
    this.topics.set(name, undefined);
    const topics = [{ name, numPartitions: 2, replicationFactor: this.#replicas }];
    const response = await (await this.#client.any()).send(api.createTopics, { topics, timeoutMs: TIMEOUT_MS });
    if (response.topics[0]!.errorCode === ErrorCode.NONE) this.topics.set(name, true);
  }

  async #delete(): Promise<void> {
    const name = this.#world.pick([...this.topics].flatMap(([each, exists]) => (exists === true ? [each] : [])));
    if (name === undefined) return;
    this.topics.set(name, undefined);
    const response = await (await this.#client.any()).send(api.deleteTopics, {
      topics: [{ name }],
      timeoutMs: TIMEOUT_MS,
    });
    if (response.responses[0]!.errorCode === ErrorCode.NONE) this.topics.set(name, false);
  }

  /** Reassigns a partition to two or three randomly chosen brokers. The first of them becomes the preferred leader. */
  async #reassign(): Promise<void> {
    const world = this.#world;
    const { topic: name, partition: partitionIndex } = world.pick(this.#partitions)!;
    const others = [...this.#brokerIds];
    const replicas = Array.from(
      { length: world.count(2, 3) },
      () => others.splice(world.count(0, others.length - 1), 1)[0]!,
    );
    const topics = [{ name, partitions: [{ partitionIndex, replicas }] }];
    world.tell(`${name}-${partitionIndex} moves to ${replicas}`);
    await (await this.#client.any()).send(api.alterPartitionReassignments, { topics, timeoutMs: TIMEOUT_MS });
  }

  async #elect(): Promise<void> {
    const topicPartitions = this.#partitions.map(({ topic, partition }) => ({ topic, partitions: [partition] }));
    const body = {
      electionType: PREFERRED,
      topicPartitions: [this.#world.pick(topicPartitions)!],
      timeoutMs: TIMEOUT_MS,
    };
    await (await this.#client.any()).send(api.electLeaders, body);
  }
}
