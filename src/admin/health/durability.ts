/**
 * Checks whether a single broker, which has no replicas elsewhere, would keep acknowledged records after a power
 * failure.
 */

import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { configsOfBrokers } from '../../client/samsa/reports.ts';

const FLUSH_MESSAGES = 'log.flush.interval.messages';

/**
 * Returns the durability findings for a single-broker cluster. Returns none if the user is not authorized to describe
 * broker configs.
 */
export async function durabilityFindings(cluster: Cluster, brokerId: number, timeoutMs: number): Promise<Finding[]> {
  const [configs] = await configsOfBrokers(cluster, [brokerId], [FLUSH_MESSAGES], timeoutMs);
  const config = configs?.find(({ name }) => name === FLUSH_MESSAGES);
  if (config === undefined) return [];
  if (config.value === '1') {
    return [{ status: 'ok', text: `broker ${brokerId} flushes records before it acknowledges them` }];
  }
  return [
    {
      status: 'warning',
      text: `broker ${brokerId} is the only broker and does not flush records before it acknowledges them, so a power failure can lose them`,
      advice: `In production, restart it with --durable, or set ${FLUSH_MESSAGES}=1.`,
    },
  ];
}
