/** AlterPartitionReassignments (KIP-455, KIP-860): starts or cancels partition reassignments. */

import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { MetadataImage, PartitionRegistration, TopicImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { checkUserRecords, type Decision, RecordWriter } from './decision.ts';
import { DirectoryPlacement } from './directory-placement.ts';
import { checkAssignment, invalidAssignment } from './manual-assignment.ts';
import { type PartitionSituation, partitionChange, type RemovalCheck } from './partition-change.ts';
import { partitionSituation, requestedPartition } from './partition-situation.ts';
import { isReassigning, reassignment, revertedReassignment } from './reassignment.ts';
import { uncleanElectionEnabled } from './topic-configs.ts';

export interface Reassignments {
  readonly topics: readonly {
    readonly name: string;
    /** Setting `replicas` to null cancels the ongoing reassignment. */
    readonly partitions: readonly { readonly partitionIndex: number; readonly replicas: readonly number[] | null }[];
  }[];
  readonly allowReplicationFactorChange: boolean;
}

export interface ReassignedTopic {
  readonly name: string;
  readonly partitions: readonly { readonly partitionIndex: number; readonly error: KafkaError | null }[];
}

export function alterReassignments(
  state: MetadataImage,
  config: ControllerConfig,
  { topics, allowReplicationFactorChange }: Reassignments,
  mayRemove: RemovalCheck,
): Decision<ReassignedTopic[]> {
  const records: MetadataRecord[] = [];
  const placement = new DirectoryPlacement(state);
  // Every change is computed from `state`, so a second one would not fit the result of the first.
  const changed = new Set<PartitionRegistration>();

  const response = topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex, replicas }) => {
      checkUserRecords(records);

      try {
        const found = requestedPartition(state, name, partitionIndex);
        if (found instanceof KafkaError) throw found;
        const { topic, partition } = found;
        if (changed.has(partition)) {
          const message = `The request lists ${name}-${partitionIndex} more than once. List each partition once.`;
          throw new KafkaError('INVALID_REQUEST', message);
        }

        const change = partitionChange(
          replicas === null
            ? cancelled(state, config, topic, partition)
            : moved(
                state,
                { ...partitionSituation(state, config, topic, partition, placement), mayRemove },
                replicas,
                allowReplicationFactorChange,
              ),
        );
        if (change !== undefined) {
          records.push(new RecordWriter(state).write('PartitionChangeRecord', change));
          changed.add(partition);
        }
        return { partitionIndex, error: null };
      } catch (failure) {
        return { partitionIndex, error: toKafkaError(failure) };
      }
    }),
  }));

  return { records, response };
}

export interface OngoingReassignment {
  readonly name: string;
  readonly partitions: readonly PartitionRegistration[];
}

/**
 * Returns the ongoing reassignments, either for all topics or only for the given partitions. Unknown partitions are
 * omitted.
 */
export function ongoingReassignments(
  state: MetadataImage,
  topics: readonly { readonly name: string; readonly partitionIndexes: readonly number[] }[] | null,
): OngoingReassignment[] {
  const wanted =
    topics ??
    Array.from(state.topicsByName.values(), ({ name, partitions }) => ({
      name,
      partitionIndexes: [...partitions.keys()],
    }));
  return wanted
    .map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.flatMap((index) => {
        const partition = state.topicsByName.get(name)?.partitions.get(index);
        return partition !== undefined && isReassigning(partition) ? [partition] : [];
      }),
    }))
    .filter(({ partitions }) => partitions.length > 0);
}

function cancelled(
  state: MetadataImage,
  config: ControllerConfig,
  topic: TopicImage,
  partition: PartitionRegistration,
): PartitionSituation {
  if (!isReassigning(partition)) {
    throw new KafkaError(
      'NO_REASSIGNMENT_IN_PROGRESS',
      `${topic.name}-${partition.partition} is not being reassigned, so there is nothing to cancel.`,
    );
  }
  const { assignment, isr, isUnclean } = revertedReassignment(partition);
  if (isUnclean && !uncleanElectionEnabled(state, config, topic.name)) {
    throw invalidAssignment(
      `Cancelling the reassignment of ${topic.name}-${partition.partition} could lose records, because none of its original replicas is in sync. ` +
        'Wait for one to catch up, or set unclean.leader.election.enable=true.',
    );
  }
  return { ...partitionSituation(state, config, topic, partition), assignment, targetIsr: isr };
}

function moved(
  state: MetadataImage,
  situation: PartitionSituation,
  target: readonly number[],
  allowReplicationFactorChange: boolean,
): PartitionSituation {
  const { partition } = situation;
  checkAssignment(state, partition.partition, target, undefined);
  // During a reassignment, the replication factor is the number of target replicas.
  const before = partition.replicas.length - partition.removingReplicas.length;
  if (!allowReplicationFactorChange && target.length !== before) {
    throw new KafkaError(
      'INVALID_REPLICATION_FACTOR',
      `Partition ${partition.partition} has replication factor ${before}, and the request does not allow changing it to ${target.length}. ` +
        'List as many brokers as before, or allow the change.',
    );
  }
  const assignment = reassignment(partition.replicas, target);
  // As in Kafka, if a reassignment request is repeated, the replicas that it adds stay in `addingReplicas`, so that
  // cancelling the reassignment still removes them.
  const stillAdding = partition.addingReplicas.filter((id) => target.includes(id));
  const addingReplicas = assignment.addingReplicas.length > 0 ? assignment.addingReplicas : stillAdding;
  return { ...situation, election: 'online', assignment: { ...assignment, addingReplicas } };
}
