/** Creates and deletes topics, reassigns partitions, changes the minimum ISR, and triggers leader elections. */
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import * as api from '../../support/apis.ts';
import type { TroubledCluster } from './troubled-cluster.ts';

const TIMEOUT_MS = 1000;
const PREFERRED = 0;
const MIN_ISR = 'min.insync.replicas';
/** Each change is as likely as its share of this list. */
const KINDS = [
  'create',
  'create',
  'delete',
  'reassign',
  'reassign',
  'reassign',
  'elect',
  'configure',
  'configure',
] as const;
/** The default minimum ISR changes between two and three replicas. */
const REPLICA_COUNTS = [1, 2, 2, 3, 3, 3, 4];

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
      const kind = world.pick(KINDS)!;
      await this.#do(kind).catch((failure) => {
        if (!(failure instanceof KafkaError || failure instanceof ConnectionError)) throw failure;
        world.tell(`to ${kind}: ${failure.message}`);
      });
      await world.sleep(world.between([0, 1500]));
    }
  }

  async #do(kind: (typeof KINDS)[number]): Promise<void> {
    if (kind === 'create') await this.#create(`topic-${this.topics.size}`);
    else if (kind === 'delete') await this.#delete();
    else if (kind === 'reassign') await this.#reassign();
    else if (kind === 'configure') await this.#configure();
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

  /** Reassigns a partition to one to four randomly chosen brokers. The first of them becomes the preferred leader. */
  async #reassign(): Promise<void> {
    const world = this.#world;
    const { topic: name, partition: partitionIndex } = world.pick(this.#partitions)!;
    const others = [...this.#brokerIds];
    const replicas = Array.from(
      { length: Math.min(world.pick(REPLICA_COUNTS)!, others.length) },
      () => others.splice(world.count(0, others.length - 1), 1)[0]!,
    );
    const topics = [{ name, partitions: [{ partitionIndex, replicas }] }];
    world.tell(`${name}-${partitionIndex} moves to ${replicas}`);
    await (await this.#client.any()).send(api.alterPartitionReassignments, { topics, timeoutMs: TIMEOUT_MS });
  }

  /** Sets the minimum ISR of a topic or of the cluster, or returns it to the default. */
  async #configure(): Promise<void> {
    const world = this.#world;
    const value = world.pick(['1', '2', '3', null]) ?? null;
    const set = (name: string, to: string | null) => ({
      name,
      value: to,
      configOperation: to === null ? AlterConfigOp.DELETE : AlterConfigOp.SET,
    });

    if (world.chance(0.5)) {
      const { topic: name } = world.pick(this.#partitions)!;
      world.tell(`${name} gets ${MIN_ISR}=${value ?? 'default'}`);
      await alterConfigs(this.#client, { type: ConfigResourceType.TOPIC, name }, [set(MIN_ISR, value)]);
      return;
    }

    // The cluster-wide value cannot be deleted.
    const changes =
      value === null ? [set(MIN_ISR, '1'), set('samsa.safe.min.insync.replicas', 'true')] : [set(MIN_ISR, value)];
    world.tell(`the cluster gets ${MIN_ISR}=${value ?? 'default'}`);
    await alterConfigs(this.#client, { type: ConfigResourceType.BROKER, name: '' }, changes);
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
