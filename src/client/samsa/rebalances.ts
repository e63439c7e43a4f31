import type { Rebalances } from '../../../protocol/samsa/rebalances.ts';
import { DESCRIBE_REBALANCES } from '../../../protocol/samsa/schema/describe-rebalances.ts';
import type { Cluster } from '../cluster.ts';
import { sendIfSupported } from './send.ts';

/** Null if the group's coordinator has seen no rebalance, or does not report them, like Apache Kafka's. */
export function rebalancesOf(cluster: Cluster, groupId: string): Promise<Rebalances | null> {
  return cluster.retrying(async () => {
    const { nodeId } = await cluster.findCoordinator(groupId);
    return (await sendIfSupported(cluster, nodeId, DESCRIBE_REBALANCES, { groupId }))?.rebalances ?? null;
  });
}
