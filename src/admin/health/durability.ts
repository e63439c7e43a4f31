/**
 * Checks whether a single broker, which has no replicas elsewhere, would keep acknowledged records after a power
 * failure.
 */

import { ConfigSource } from '../../../protocol/constants.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { configsOfBrokers, isSamsaCluster } from '../../client/samsa/reports.ts';
import { DURABLE, FLUSH_MESSAGES, isDurableBroker } from '../../common/config/durability.ts';

/**
 * Returns the durability findings for a single-broker cluster. Returns none if the user is not authorized to describe
 * broker configs.
 */
export async function durabilityFindings(cluster: Cluster, brokerId: number, timeoutMs: number): Promise<Finding[]> {
  const [configs = []] = await configsOfBrokers(cluster, [brokerId], [DURABLE, FLUSH_MESSAGES], timeoutMs);
  if (configs.length === 0) return [];

  const explicit = new Map<string, string>();
  for (const { name, value, configSource } of configs) {
    if (value !== null && configSource !== ConfigSource.DEFAULT_CONFIG) explicit.set(name, value);
  }
  const isSamsa = await isSamsaCluster(cluster);
  if (!isSamsa) explicit.set(DURABLE, 'false');
  if (isDurableBroker(explicit)) {
    return [{ status: 'ok', text: `broker ${brokerId} flushes records before it acknowledges them` }];
  }
  return [
    {
      status: 'warning',
      text: `broker ${brokerId} is the only broker and does not flush records before it acknowledges them, so a power failure can lose them`,
      advice: isSamsa
        ? `In production, restart it without ${DURABLE}=false, or with --durable.`
        : `In production, set ${FLUSH_MESSAGES}=1.`,
    },
  ];
}
