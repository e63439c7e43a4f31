/**
 * Implements AlterPartition (KIP-497, KIP-841, KIP-903), in which a partition leader proposes a new ISR and the
 * controller accepts or rejects it.
 */
import { LeaderRecoveryState } from '../../../../protocol/constants.ts';
import type { ErrorName } from '../../../../protocol/errors.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { MetadataImage, PartitionRegistration } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { mergeChange } from '../image/topics-builder.ts';
import { checkBrokerEpoch } from './broker-control.ts';
import { type Decision, NON_ATOMIC, RecordWriter } from './decision.ts';
import { partitionChange, type RemovalCheck } from './partition-change.ts';
import { hasDirectory, partitionSituation } from './partition-situation.ts';

const ANY_EPOCH = -1;

export interface PartitionAlteration {
  readonly partitionIndex: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly leaderRecoveryState: number;
  /** The proposed ISR. If a replica's `brokerEpoch` is −1, its epoch is not checked. */
  readonly newIsr: readonly { readonly brokerId: number; readonly brokerEpoch: number }[];
}

export interface PartitionAlterations {
  readonly brokerId: number;
  readonly brokerEpoch: number;
  readonly topics: readonly { readonly topicId: string; readonly partitions: readonly PartitionAlteration[] }[];
}

export interface AlteredPartition {
  readonly partitionIndex: number;
  readonly error: ErrorName;
  /** The partition after the change; null if there is an error. */
  readonly partition: Pick<
    PartitionRegistration,
    'leader' | 'leaderEpoch' | 'isr' | 'leaderRecoveryState' | 'partitionEpoch'
  > | null;
}

export interface AlteredTopic {
  readonly topicId: string;
  readonly partitions: readonly AlteredPartition[];
}

/**
 * Applies the ISR changes that a leader has proposed. The whole request fails with STALE_BROKER_EPOCH if the sender's
 * broker epoch is not current.
 */
export function alterPartitions(
  state: MetadataImage,
  config: ControllerConfig,
  { brokerId, brokerEpoch, topics }: PartitionAlterations,
  mayRemove: RemovalCheck,
): Decision<AlteredTopic[]> {
  if (topics.length > 0) checkBrokerEpoch(state, brokerId, brokerEpoch);

  const records: MetadataRecord[] = [];
  const response = topics.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map((alteration): AlteredPartition => {
      const { partitionIndex } = alteration;
      const topic = state.topicsById.get(topicId);
      const refused = (error: ErrorName): AlteredPartition => ({ partitionIndex, error, partition: null });
      if (topic === undefined) return refused('UNKNOWN_TOPIC_ID');
      const partition = topic.partitions.get(partitionIndex);
      if (partition === undefined) return refused('UNKNOWN_TOPIC_OR_PARTITION');
      const reason = whyNot(state, brokerId, partition, alteration);
      if (reason !== undefined) return refused(reason);

      const change = partitionChange({
        ...partitionSituation(state, config, topic, partition),
        mayRemove,
        targetIsr: alteration.newIsr.map((replica) => replica.brokerId),
        leaderRecoveryState: alteration.leaderRecoveryState,
      });
      if (change === undefined) return { partitionIndex, error: 'NONE', partition };

      const record = new RecordWriter(state).write('PartitionChangeRecord', change);
      records.push(record);

      const after = record.type === 'PartitionChangeRecord' ? mergeChange(partition, record.value) : partition;
      // This ISR change completed a reassignment that moved leadership away from the sender. The error tells the sender
      // to refresh its metadata.
      if (after.leader !== brokerId) return refused('NEW_LEADER_ELECTED');
      return { partitionIndex, error: 'NONE', partition: after };
    }),
  }));

  return { records, response, writing: NON_ATOMIC };
}

function whyNot(
  state: MetadataImage,
  brokerId: number,
  partition: PartitionRegistration,
  { leaderEpoch, partitionEpoch, leaderRecoveryState, newIsr }: PartitionAlteration,
): ErrorName | undefined {
  // If the leader's epochs are newer than the controller's, this node is no longer the active controller.
  if (leaderEpoch > partition.leaderEpoch || partitionEpoch > partition.partitionEpoch) return 'NOT_CONTROLLER';
  if (leaderEpoch < partition.leaderEpoch) return 'FENCED_LEADER_EPOCH';
  if (brokerId !== partition.leader) return 'INVALID_REQUEST';
  if (partitionEpoch < partition.partitionEpoch) return 'INVALID_UPDATE_VERSION';
  const ids = newIsr.map((replica) => replica.brokerId);
  const isReplicaList = new Set(ids).size === ids.length && ids.every((id) => partition.replicas.includes(id));
  if (!isReplicaList || !ids.includes(partition.leader)) return 'INVALID_REQUEST';
  if (leaderRecoveryState !== LeaderRecoveryState.RECOVERED && leaderRecoveryState !== LeaderRecoveryState.RECOVERING) {
    return 'INVALID_REQUEST';
  }
  const isRecovering = leaderRecoveryState === LeaderRecoveryState.RECOVERING;
  if (isRecovering && (ids.length > 1 || partition.leaderRecoveryState === LeaderRecoveryState.RECOVERED)) {
    return 'INVALID_REQUEST';
  }
  return newIsr.every((replica) => mayBeInSync(state, partition, replica)) ? undefined : 'INELIGIBLE_REPLICA';
}

function mayBeInSync(
  state: MetadataImage,
  partition: PartitionRegistration,
  { brokerId, brokerEpoch }: PartitionAlteration['newIsr'][number],
): boolean {
  const broker = state.brokers.get(brokerId);
  if (broker === undefined || broker.inControlledShutdown || broker.fenced) return false;
  // Do not add a replica to the ISR if its log directory is unavailable. A replica on a full disk keeps fetching, so it
  // appears to be caught up until the next append.
  if (!partition.isr.includes(brokerId) && !hasDirectory(state, brokerId, partition)) return false;
  return brokerEpoch === ANY_EPOCH || brokerEpoch === broker.epoch;
}
