/** Changes a topic's replicas with AlterPartitionReassignments. The controller moves the data. */
import { ErrorCode, KafkaError } from '../../protocol/errors.ts';
import {
  ALTER_PARTITION_REASSIGNMENTS,
  alterPartitionReassignmentsRequest,
} from '../../protocol/schema/45-alter-partition-reassignments.ts';
import { LIST_PARTITION_REASSIGNMENTS } from '../../protocol/schema/46-list-partition-reassignments.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster, ClusterMetadata } from '../client/cluster.ts';
import { throwIfFailed } from '../client/errors.ts';

/**
 * A live broker. If `isClosed` is set, the broker receives no new replicas, because it is cordoned or being removed.
 */
type Broker = Pick<ClusterMetadata['brokers'][number], 'nodeId' | 'rack'> & { readonly isClosed?: boolean };

/**
 * Starts reassignments for partitions of any number of topics. A target whose `replicas` is null cancels that
 * partition's reassignment. Deleted partitions are skipped. Unless `mayResize` is set, the controller rejects
 * replication factor changes, which a plan based on stale metadata might cause.
 */
export async function alterReassignments(
  cluster: Cluster,
  targets: readonly (TopicPartition & { readonly replicas: readonly number[] | null })[],
  mayResize = false,
): Promise<void> {
  if (targets.length === 0) return;
  const topics = [...new Set(targets.map(({ topic }) => topic))].map((name) => ({
    name,
    partitions: targets
      .filter(({ topic }) => topic === name)
      .map(({ partition, replicas }) => ({ partitionIndex: partition, replicas })),
  }));
  const link = await cluster.any();
  // Version 0 of the request has no field for forbidding replication factor changes.
  const allowReplicationFactorChange = mayResize || link.versionOf(alterPartitionReassignmentsRequest) === 0;
  const body = { timeoutMs: cluster.config.requestTimeoutMs, allowReplicationFactorChange, topics };
  const response = await link.send(ALTER_PARTITION_REASSIGNMENTS, body);
  throwIfFailed(response, 'the moves');
  const harmless: number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS];
  for (const { name, partitions } of response.responses) {
    for (const result of partitions) {
      if (harmless.includes(result.errorCode)) continue;
      throwIfFailed(result, `the reassignment of ${partitionName({ topic: name, partition: result.partitionIndex })}`);
    }
  }
}

/** The ongoing reassignments, each with its original (`origin`) and `target` replicas. */
export async function listReassignments(
  cluster: Cluster,
): Promise<(TopicPartition & { readonly origin: number[]; readonly target: number[] })[]> {
  const body = { timeoutMs: cluster.config.requestTimeoutMs, topics: null };
  const response = await (await cluster.any()).send(LIST_PARTITION_REASSIGNMENTS, body);
  throwIfFailed(response, 'the moves');
  return response.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, replicas, addingReplicas, removingReplicas }) => ({
      topic,
      partition,
      origin: replicas.filter((id) => !addingReplicas.includes(id)),
      target: replicas.filter((id) => !removingReplicas.includes(id)),
    })),
  );
}

/**
 * Computes the replicas for a new replication factor. Existing replicas stay in place; new ones go to the brokers with
 * the fewest replicas of the topic, in a different rack if possible. Spreads preferred leaders evenly. Throws
 * INVALID_REPLICATION_FACTOR if there are too few brokers.
 */
export function replicasFor(
  partitions: readonly (readonly number[])[],
  brokers: readonly Broker[],
  factor: number,
): number[][] {
  const kept = partitions.map((replicas) => replicas.slice(0, factor));
  const counts = new Map(brokers.map(({ nodeId }) => [nodeId, 0]));
  const count = (id: number): void => void counts.set(id, (counts.get(id) ?? 0) + 1);
  for (const id of kept.flat()) count(id);

  const rackOf = new Map(brokers.map(({ nodeId, rack }) => [nodeId, rack]));
  for (const replicas of kept) {
    while (replicas.length < factor) {
      const racks = new Set(replicas.map((id) => rackOf.get(id)));
      const cost = ({ nodeId, rack }: Broker): number =>
        counts.get(nodeId)! + (rack !== null && racks.has(rack) ? partitions.length : 0);
      const others = brokers.filter(({ nodeId }) => !replicas.includes(nodeId));
      const [next] = others.filter(({ isClosed }) => isClosed !== true).sort((a, b) => cost(a) - cost(b));
      if (next === undefined) {
        const closed = others.map(({ nodeId }) => nodeId).join(', ');
        const but = closed === '' ? '' : `, but these are cordoned or in samsa.balance.excluded.brokers: ${closed}`;
        const message = `replication factor ${factor} requires ${factor} brokers; ${brokers.length} are live${but}`;
        throw new KafkaError('INVALID_REPLICATION_FACTOR', message);
      }

      replicas.push(next.nodeId);
      count(next.nodeId);
    }
  }

  const isGrowing = partitions.some((replicas) => replicas.length < factor);
  return isGrowing ? withSpreadLeaders(kept) : kept;
}

function withSpreadLeaders(partitions: readonly number[][]): number[][] {
  const leads = new Map<number, number>();
  return partitions.map((replicas) => {
    const [first] = [...replicas].sort((a, b) => (leads.get(a) ?? 0) - (leads.get(b) ?? 0));
    leads.set(first!, (leads.get(first!) ?? 0) + 1);
    return [first!, ...replicas.filter((id) => id !== first)];
  });
}
