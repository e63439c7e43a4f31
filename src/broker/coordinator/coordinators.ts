import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Coordinator } from './runtime/coordinator.ts';
import type { Shard } from './runtime/shard.ts';

/** Settings for a coordinator's internal topic, which is created on first use. */
export interface CoordinatorTopic {
  readonly name: string;
  readonly numPartitions: number;
  readonly replicationFactor: number;
  /** Whether the replication factor was set explicitly. If not, the factor is capped at the number of brokers. */
  readonly isReplicationSet: boolean;
  readonly configs: readonly { readonly name: string; readonly value: string }[];
  /** The prefix of the broker configs for this topic, such as "offsets.topic". */
  readonly configPrefix: string;
  /**
   * The feature that needs the topic, such as "consumer groups". It appears in the log message if the topic cannot be
   * created.
   */
  readonly users: string;
}

/** A coordinator, whatever its shard and records. */
type AnyCoordinator = Omit<Coordinator<Shard<unknown>, unknown>, 'coverage'>;

export interface RegisteredCoordinator {
  /**
   * The key type that identifies this coordinator in FindCoordinator requests, or null if clients cannot look it up.
   */
  readonly keyType: number | null;
  readonly topic: CoordinatorTopic;
  readonly coordinator: AnyCoordinator;
}

/**
 * The coordinators of this broker. Each stores its state in an internal topic. A key (a group ID or transactional ID)
 * maps to a partition of that topic, and the partition leader is the key's coordinator.
 */
export class Coordinators {
  readonly all: readonly RegisteredCoordinator[];
  readonly #logger: Logger;
  /** The latest load of each partition, by partition name. */
  readonly #loads = new Map<string, Promise<void>>();

  constructor(all: readonly RegisteredCoordinator[], logger: Logger) {
    this.all = all;
    this.#logger = logger;
  }

  ofKeyType(keyType: number): RegisteredCoordinator | undefined {
    return this.all.find((each) => each.keyType === keyType);
  }

  ofTopic(name: string): RegisteredCoordinator | undefined {
    return this.all.find(({ topic }) => topic.name === name);
  }

  /** Resolves when this broker is not loading the key's partition of the topic. */
  async loaded(topic: string, key: string): Promise<void> {
    const partition = this.ofTopic(topic)?.coordinator.partitionFor(key);
    if (partition !== undefined) await this.#loads.get(partitionName({ topic, partition }));
  }

  async allLoaded(): Promise<void> {
    await Promise.all(this.#loads.values());
  }

  /** Loads a coordinator's partition in the background after this broker becomes its leader. */
  elect({ topic, coordinator }: RegisteredCoordinator, partition: number, leaderEpoch: number): void {
    const election = coordinator.elect(partition, leaderEpoch).catch((err: unknown) => {
      // NOT_COORDINATOR is expected and is not logged. It means that the broker is shutting down or no longer leads the
      // partition.
      if (err instanceof KafkaError && err.error === 'NOT_COORDINATOR') return;
      this.#logger.error({ err, topic: topic.name, partition }, 'a coordinator failed to load its partition');
    });
    this.#loads.set(partitionName({ topic: topic.name, partition }), election);
  }
}
