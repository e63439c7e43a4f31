/**
 * Collects the inputs needed to compute a partition's next state: which replicas may become the leader, and the topic's
 * configs.
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { abridged } from '../../../common/text/wording.ts';
import type { ControllerConfig } from '../controller-config.ts';
import { METADATA_VERSION } from '../features.ts';
import { hasOnlineDirectory, type MetadataImage, type PartitionRegistration, type TopicImage } from '../image/image.ts';
import { DirectoryPlacement } from './directory-placement.ts';
import type { PartitionSituation } from './partition-change.ts';
import { enforcedMinIsr, isElrEnabled, uncleanElectionEnabled } from './topic-configs.ts';

/**
 * Describes the partition's current state; the caller adds the desired changes. Partitions in the same request share a
 * `placement`, so that new replicas are spread across a broker's directories.
 */
export function partitionSituation(
  state: MetadataImage,
  config: ControllerConfig,
  topic: TopicImage,
  partition: PartitionRegistration,
  placement = new DirectoryPlacement(state),
): PartitionSituation {
  return {
    topicId: topic.id,
    partition,
    targetIsr: partition.isr,
    uncleanShutdownReplicas: [],
    isAcceptableLeader: (replica) => isActive(state, replica) && hasDirectory(state, replica, partition),
    election: uncleanElectionEnabled(state, config, topic.name) ? 'unclean' : 'online',
    minIsr: (assignment) => enforcedMinIsr(state, config, topic.name, assignment),
    elrEnabled: isElrEnabled(state),
    metadataVersion: state.features.get(METADATA_VERSION) ?? 0,
    // Only a caller that knows which records the replicas hold may complete a removal.
    mayRemove: () => false,
    defaultDirectory: (replica) => placement.place(replica),
  };
}

/** Whether the broker is neither fenced nor shutting down. Only such a broker can become a partition leader. */
export function isActive(state: MetadataImage, brokerId: number): boolean {
  const broker = state.brokers.get(brokerId);
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
}

/** Whether the replica's directory is online. */
export function hasDirectory(state: MetadataImage, replica: number, partition: PartitionRegistration): boolean {
  const broker = state.brokers.get(replica);
  return broker !== undefined && hasOnlineDirectory(broker, partition);
}

/** Looks up a partition that a request names, or returns the error for it. */
export function requestedPartition(state: MetadataImage, name: string, index: number) {
  const topic = state.topicsByName.get(name);
  if (topic === undefined) {
    return new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${abridged(name)}' does not exist.`);
  }
  const partition = topic.partitions.get(index);
  if (partition === undefined) {
    return new KafkaError(
      'UNKNOWN_TOPIC_OR_PARTITION',
      `Partition ${name}-${index} does not exist: the topic has partitions 0 to ${topic.partitions.size - 1}.`,
    );
  }
  return { topic, partition };
}
