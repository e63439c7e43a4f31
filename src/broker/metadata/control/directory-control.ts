/**
 * Implements AssignReplicasToDirs (KIP-858), in which a broker reports the log directory that holds each of its
 * replicas.
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { AssignedReplica, AssignReplicasRequest, ReplicaAssignment } from '../controller-requests.ts';
import { MetadataVersion } from '../features.ts';
import { isOnlineDirectory, type MetadataImage, type PartitionRegistration, type TopicImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { needsMetadataVersion } from '../releases.ts';
import { checkBrokerEpoch } from './broker-control.ts';
import { type Decision, NON_ATOMIC, RecordWriter } from './decision.ts';
import { leaderAndIsrChanges } from './leader-and-isr.ts';

/**
 * As in Kafka, a replica assigned to an offline directory leaves the ISR. If the new assignment brings a leaderless
 * partition's replica back online, a leader is elected immediately; Kafka waits for the next election.
 */
export function assignReplicasToDirs(
  state: MetadataImage,
  config: ControllerConfig,
  { brokerId, brokerEpoch, assignments }: AssignReplicasRequest,
): Decision<AssignedReplica[]> {
  const writer = new RecordWriter(state);
  if (writer.metadataVersion < MetadataVersion.DIRECTORY_ASSIGNMENT) {
    throw needsMetadataVersion('Assigning replicas to log directories', MetadataVersion.DIRECTORY_ASSIGNMENT);
  }
  const broker = checkBrokerEpoch(state, brokerId, brokerEpoch);

  const records: MetadataRecord[] = [];
  const response = assignments.map((assignment): AssignedReplica => {
    const found = findReplica(state, brokerId, assignment);
    if (found instanceof KafkaError) return { ...assignment, error: found };

    const [topic, partition] = found;
    const { directoryId } = assignment;
    const at = partition.replicas.indexOf(brokerId);
    if (partition.directories[at] === directoryId) return { ...assignment, error: null };

    const moved = { ...partition, directories: partition.directories.with(at, directoryId) };
    const change = { partitionId: partition.partition, topicId: topic.id, directories: moved.directories };
    records.push(writer.write('PartitionChangeRecord', change));

    // With no broker to remove, this can still elect a leader for a partition that has none.
    const brokers = isOnlineDirectory(broker, directoryId) ? {} : { remove: brokerId };
    records.push(...leaderAndIsrChanges(state, config, [[topic, moved]], brokers));
    return { ...assignment, error: null };
  });
  return { records, response, writing: NON_ATOMIC };
}

function findReplica(
  state: MetadataImage,
  brokerId: number,
  { topicId, partition }: ReplicaAssignment,
): readonly [TopicImage, PartitionRegistration] | KafkaError {
  const topic = state.topicsById.get(topicId);
  if (topic === undefined) return new KafkaError('UNKNOWN_TOPIC_ID', `unknown topic ID ${topicId}`);
  const registration = topic.partitions.get(partition);
  if (registration === undefined) {
    return new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `${topic.name} has no partition ${partition}`);
  }
  if (!registration.replicas.includes(brokerId)) {
    const where = partitionName({ topic: topic.name, partition });
    return new KafkaError('NOT_LEADER_OR_FOLLOWER', `broker ${brokerId} has no replica of ${where}`);
  }
  return [topic, registration];
}
