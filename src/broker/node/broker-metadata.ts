import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { Coordinators } from '../coordinator/coordinators.ts';
import {
  configResource,
  type MetadataDelta,
  type MetadataImage,
  type TopicChange,
  type TopicImage,
} from '../metadata/image/image.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';

export interface BrokerMetadataOptions {
  readonly nodeId: number;
  readonly replicas: Pick<ReplicaManager, 'apply'>;
  readonly coordinators: Coordinators;
  /** Called when this broker's configs or the cluster-wide defaults change. */
  readonly onBrokerConfigs: () => void;
  /** Called with the topics whose configs may have changed. */
  readonly onTopicConfigs: (topics: Iterable<TopicImage>) => void;
}

/** Applies metadata changes to the broker, in this order: configs, replicas, coordinators. */
export class BrokerMetadata {
  readonly #options: BrokerMetadataOptions;

  constructor(options: BrokerMetadataOptions) {
    this.#options = options;
  }

  /**
   * Applies a new metadata image, and resolves once the replicas have been updated. Coordinators continue to load in
   * the background.
   */
  async apply(image: MetadataImage, delta: MetadataDelta): Promise<void> {
    const changes = [...delta.topics.values()];
    this.#applyConfigs(image, delta);
    const deleted = changes.flatMap(({ before, after }) => (before !== null && after === null ? [before.name] : []));
    const changed = changes.flatMap(({ after }) => (after === null ? [] : [after.name]));
    await this.#options.replicas.apply(image, { changed, deleted });
    for (const change of changes) this.#applyCoordinators(change);
    if (changes.length === 0) return;
    for (const { coordinator } of this.#options.coordinators.all) void coordinator.topicsChanged(changes);
  }

  #applyConfigs(image: MetadataImage, delta: MetadataDelta): void {
    const changed = Array.from(delta.configs.keys(), configResource);
    const { nodeId, onBrokerConfigs, onTopicConfigs } = this.#options;
    // A change to this broker's configs or to the cluster-wide defaults can affect every topic, because topics inherit
    // from both.
    const isOfBroker = changed.some(
      ({ type, name }) => type === ConfigResourceType.BROKER && (name === '' || name === String(nodeId)),
    );
    if (isOfBroker) {
      onBrokerConfigs();
      onTopicConfigs(image.topicsByName.values());
      return;
    }
    const topics = changed.flatMap(({ type, name }) =>
      type === ConfigResourceType.TOPIC ? (image.topicsByName.get(name) ?? []) : [],
    );
    if (topics.length > 0) onTopicConfigs(topics);
  }

  #applyCoordinators({ before, after, partitions }: TopicChange): void {
    const { nodeId, coordinators } = this.#options;
    const registered = coordinators.ofTopic((after ?? before)?.name ?? '');
    if (registered === undefined) return;
    for (const [index, change] of partitions) {
      if (change.after === null) registered.coordinator.resign(index, null);
      else if (change.after.leader !== nodeId) registered.coordinator.resign(index, change.after.leaderEpoch);
      else if (change.before?.leader !== nodeId || change.before.leaderEpoch !== change.after.leaderEpoch) {
        coordinators.elect(registered, index, change.after.leaderEpoch);
      }
    }
  }
}
