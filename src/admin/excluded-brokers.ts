/**
 * Manages the list of brokers that are excluded from balancing. `samsa cluster remove` adds the broker being removed to
 * this list, so that the balancer does not move replicas back onto it.
 */

import { AlterConfigOp, ConfigResourceType } from '../../protocol/constants.ts';
import type { Cluster } from '../client/cluster.ts';
import { alterConfigs } from '../client/resources/configs.ts';
import { describeBroker, isSamsaCluster } from '../client/samsa/reports.ts';
import { EXCLUDED_BROKERS } from '../common/config/balance-keys.ts';

export const ALL_BROKERS = { type: ConfigResourceType.BROKER, name: '' };

/** The IDs of the brokers excluded from balancing. Always empty on Apache Kafka. */
export async function excludedBrokers(cluster: Cluster): Promise<number[]> {
  return ((await valueOnAnyBroker(cluster, EXCLUDED_BROKERS)) ?? '').split(',').filter(Boolean).map(Number);
}

/** Adds a broker to the exclusion list, or removes it. Does nothing on Apache Kafka. */
export function setExcluded(cluster: Cluster, id: number, isExcluded: boolean): Promise<void> {
  return cluster.retrying(async () => {
    if (!(await isSamsaCluster(cluster))) return;
    const before = await excludedBrokers(cluster);
    if (before.includes(id) === isExcluded) return;
    const removal = before.length === 1 ? AlterConfigOp.DELETE : AlterConfigOp.SUBTRACT;
    const configOperation = isExcluded ? AlterConfigOp.APPEND : removal;
    await alterConfigs(cluster, ALL_BROKERS, [{ name: EXCLUDED_BROKERS, value: `${id}`, configOperation }]);
  });
}

/** Reads a config that should be identical on all brokers. Undefined if the broker does not report it. */
export async function valueOnAnyBroker(cluster: Cluster, key: string): Promise<string | null | undefined> {
  const [first] = (await cluster.metadata([])).brokers;
  if (first === undefined) return undefined;
  const configs = await describeBroker(cluster, first.nodeId, [key]);
  return configs.find(({ name }) => name === key)?.value;
}
