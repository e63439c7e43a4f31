/** Finds the partitions that need a leader election, and triggers those elections. */
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { newPlan } from './changes/change.ts';
import { electLeaders } from './partitions.ts';
import { type ChosenPartition, matchPartitions, type PartitionChoice } from './topic-patterns.ts';

const UNCLEAN_LOSS =
  'An unclean election loses the acknowledged records that the new leader lacks, even if the old leader returns. ' +
  'If the in-sync brokers can be restarted, restart them instead.';

type ElectionKind = Parameters<typeof electLeaders>[1];

interface Election extends TopicPartition {
  /** The previous leader, or null if there was none. */
  readonly from: number | null;
  /** The expected new leader, or null if no replica is eligible. An unclean election may pick a different replica. */
  readonly to: number | null;
  /** Why no new leader can be elected, or null on success. */
  readonly error: string | null;
}

/**
 * Plans elections for the selected partitions that are not led by their preferred replica or, for `unclean`, that have
 * no leader.
 */
export async function prepareElections(cluster: Cluster, kind: ElectionKind, choice: PartitionChoice) {
  const partitions = await matchPartitions(cluster, choice);
  const live = new Set((await cluster.metadata([])).brokers.map(({ nodeId }) => nodeId));
  const isUsable = ({ offlineReplicas }: ChosenPartition, id: number) => live.has(id) && !offlineReplicas.includes(id);
  const planned = partitions.flatMap((each): Election[] => {
    const { topic, partition, leaderId, replicaNodes, isrNodes } = each;
    const [first = -1] = replicaNodes;
    if (kind === 'preferred' ? leaderId === first : leaderId >= 0) return [];
    const candidates = kind === 'preferred' ? isrNodes.filter((id) => id === first) : replicaNodes;
    const to = candidates.find((id) => isUsable(each, id)) ?? null;
    const why =
      kind === 'preferred' ? `its preferred replica, broker ${first}, is not in sync` : 'none of its replicas is up';
    const error = to === null ? `${partitionName(each)} cannot elect a new leader: ${why}` : null;
    return [{ topic, partition, from: leaderId < 0 ? null : leaderId, to, error }];
  });

  const possible = planned.filter(({ error }) => error === null);
  const plan = newPlan({
    scope: [kind, possible],
    steps: possible.map((each) => `Broker ${each.to} becomes the leader of ${partitionName(each)}`),
    warnings: planned.flatMap(({ error }) => error ?? []),
    losses: kind === 'unclean' && possible.length > 0 ? [UNCLEAN_LOSS] : [],
  });
  return {
    preview: async () => ({ partitions: planned, plan, changed: false }),
    async apply(cluster: Cluster) {
      const results = possible.length === 0 ? [] : await cluster.retrying(() => electLeaders(cluster, kind, possible));
      const errors = new Map(results.map((result) => [partitionName(result), result.error?.message]));
      const held = planned.map((election) => {
        const error = errors.get(partitionName(election));
        return error === undefined ? election : { ...election, to: null, error };
      });
      return { partitions: held, changed: true };
    },
  };
}
