/** Collects the health findings that brokers report about themselves. */
import { decodeReport, type Finding, REPORT_KEYS } from '../../../protocol/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { configsOfBrokers } from '../../client/reports.ts';

const REPORTS = ['dataSafety', 'corruption', 'certificates'] as const;

/**
 * Returns the brokers' findings about lost or corrupt records, clock jumps and expiring certificates. Returns none if
 * the user is not authorized to describe broker configs.
 */
export async function reportedFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const keys = REPORTS.map((name) => REPORT_KEYS[name]);
  const responses = await configsOfBrokers(cluster, brokerIds, keys, timeoutMs);
  return REPORTS.flatMap((name) => responses.flatMap((configs) => decodeReport(name, configs) ?? []));
}
