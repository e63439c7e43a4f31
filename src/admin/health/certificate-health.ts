import type { Cluster } from '../../client/cluster.ts';
import { fromBrokers, readReport } from '../../client/reports.ts';
import type { Finding } from './finding.ts';

/** Reports broker certificates that have expired or expire soon. Empty if the user may not describe broker configs. */
export async function certificateFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const reports = await fromBrokers(cluster, { timeoutMs: timeoutMs, brokers: brokerIds }, (_, id) =>
    readReport(cluster, id, 'certificates'),
  );
  return reports.flatMap(({ report }) => report ?? []);
}
