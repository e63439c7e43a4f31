import type { Cluster } from '../../client/cluster.ts';
import { fromBrokers, readReport } from '../../client/reports.ts';
import type { Finding } from './finding.ts';

/** The brokers' certificates that expire soon or have expired. Empty if the user may not read the brokers' configs. */
export async function certificateFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const reports = await fromBrokers(cluster, { patienceMs: timeoutMs, brokers: brokerIds }, (_, id) =>
    readReport(cluster, id, 'certificates'),
  );
  return reports.flatMap(({ report }) => report ?? []);
}
