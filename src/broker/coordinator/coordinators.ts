/**
 * The coordinators of this broker. Each stores its state in an internal topic. A key (a group or transactional id)
 * belongs to a partition of that topic, and the leader of the partition coordinates it.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Change, TopicImage } from '../metadata/image/image.ts';

/** How the topic behind a kind of coordinator is created on first use. */
export interface CoordinatorTopic {
  readonly name: string;
  readonly numPartitions: number;
  readonly replicationFactor: number;
  /** Whether the user set the factor. Otherwise a smaller cluster has as many replicas as brokers. */
  readonly isReplicationSet: boolean;
  readonly configs: readonly { readonly name: string; readonly value: string }[];
  /** The prefix of the broker's configs for the topic: "offsets.topic". */
  readonly configPrefix: string;
  /** Names the users of the topic in the log when it cannot be created: "consumer groups". */
  readonly users: string;
}

export interface Coordinator {
  /** The partition of its topic that a key belongs to. */
  partitionFor(key: string): number;
  /** This broker became the partition's leader. Resolves when the state is loaded; rejects if it cannot be. */
  elect(partition: number, leaderEpoch: number): Promise<void>;
  /** Another broker leads the partition in `leaderEpoch`. Null: this broker has no replica any more. */
  resign(partition: number, leaderEpoch: number | null): void;
  /** Updates the state about created, changed and deleted topics. Never rejects. */
  topicsChanged(changes: readonly Change<TopicImage>[]): Promise<void>;
  /**
   * Call it before a stop. Requests that wait for other members are answered, now and from now on. Others are served
   * until `shutdown`.
   */
  sendWaitersAway(): void;
  /** Unloads every partition. Pending requests are answered NOT_COORDINATOR, later ones COORDINATOR_NOT_AVAILABLE. */
  shutdown(): void;
}

export interface RegisteredCoordinator {
  readonly keyType: number;
  readonly topic: CoordinatorTopic;
  readonly coordinator: Coordinator;
}

export class Coordinators {
  readonly all: readonly RegisteredCoordinator[];
  readonly #logger: Logger;
  #loading: Promise<void> = Promise.resolve();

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

  /** Resolves when all partitions that this broker leads are loaded or have failed to load. */
  loaded(): Promise<void> {
    return this.#loading;
  }

  /** This broker became leader of a coordinator's partition. The state is loaded in the background. */
  elect({ topic, coordinator }: RegisteredCoordinator, partition: number, leaderEpoch: number): void {
    const election = coordinator.elect(partition, leaderEpoch).catch((err: unknown) => {
      // The broker stops, or no longer leads the partition.
      if (err instanceof KafkaError && err.error === 'NOT_COORDINATOR') return;
      this.#logger.error({ err, topic: topic.name, partition }, 'a coordinator failed to load its partition');
    });
    const earlier = this.#loading;
    this.#loading = election.then(() => earlier);
  }
}
