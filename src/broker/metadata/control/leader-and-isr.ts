/**
 * Computes the partition changes needed when brokers join or leave the cluster, like Kafka's
 * `ReplicationControlManager.generateLeaderAndIsrUpdates`.
 */
import { NO_LEADER } from '../../../../protocol/constants.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { MetadataImage, PartitionRegistration, TopicImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { RecordWriter } from './decision.ts';
import { partitionChange } from './partition-change.ts';
import { hasDirectory, isActive } from './partition-situation.ts';
import { enforcedMinIsr, isElrEnabled, uncleanElectionEnabled } from './topic-configs.ts';

const NO_BROKER = -1;

export type TopicPartitionRegistration = readonly [TopicImage, PartitionRegistration];

/** Computes new leaders and ISRs after a broker leaves, joins, or restarts after an unclean shutdown. */
export function leaderAndIsrChanges(
  state: MetadataImage,
  config: ControllerConfig,
  partitions: Iterable<TopicPartitionRegistration>,
  brokers: { readonly remove?: number; readonly add?: number; readonly unclean?: number },
): MetadataRecord[] {
  const { remove = NO_BROKER, add = NO_BROKER, unclean = NO_BROKER } = brokers;
  const writer = new RecordWriter(state);
  const elrEnabled = isElrEnabled(state);
  const records: MetadataRecord[] = [];

  let topicName: string | undefined;
  let uncleanElection = false;
  for (const [topic, partition] of partitions) {
    if (topic.name !== topicName) {
      topicName = topic.name;
      uncleanElection = uncleanElectionEnabled(state, config, topic.name);
    }

    const change = partitionChange({
      topicId: topic.id,
      partition,
      targetIsr: partition.isr.filter((replica) => replica !== remove && replica !== unclean),
      uncleanShutdownReplicas: unclean === NO_BROKER ? [] : [unclean],
      isAcceptableLeader: (replica) =>
        replica !== remove &&
        replica !== unclean &&
        (replica === add || isActive(state, replica)) &&
        hasDirectory(state, replica, partition),
      election: uncleanElection ? 'unclean' : 'online',
      minIsr: (assignment) => enforcedMinIsr(state, config, topic.name, assignment),
      elrEnabled,
      metadataVersion: writer.metadataVersion,
      mayRemove: () => false,
    });
    if (change !== undefined) records.push(writer.write('PartitionChangeRecord', change));
  }

  return records;
}

export function* partitionsWhere(
  state: MetadataImage,
  holds: (partition: PartitionRegistration) => boolean,
): Generator<TopicPartitionRegistration> {
  for (const topic of state.topicsById.values()) {
    for (const partition of topic.partitions.values()) if (holds(partition)) yield [topic, partition];
  }
}

export function partitionsWithBrokerInIsr(
  state: MetadataImage,
  brokerId: number,
): Generator<TopicPartitionRegistration> {
  return partitionsWhere(state, (partition) => partition.isr.includes(brokerId));
}

export function partitionsWithBrokerInElr(
  state: MetadataImage,
  brokerId: number,
): Generator<TopicPartitionRegistration> {
  return partitionsWhere(state, (partition) => partition.elr.includes(brokerId));
}

export function partitionsWithoutLeader(state: MetadataImage): Generator<TopicPartitionRegistration> {
  return partitionsWhere(state, (partition) => partition.leader === NO_LEADER);
}

export function hasLeaderships(state: MetadataImage, brokerId: number): boolean {
  for (const _ of partitionsWhere(state, (partition) => partition.leader === brokerId)) return true;
  return false;
}
