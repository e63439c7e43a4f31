import { CERTIFICATE_REPORT } from '../../broker/config/certificate-report.ts';
import type { Cluster } from '../../client/cluster.ts';
import { brokerConfigValues } from './broker-config-values.ts';
import type { Finding } from './finding.ts';

/** The brokers' certificates that expire soon or have expired. Empty if the user may not read the brokers' configs. */
export async function certificateFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const valuesOf = await brokerConfigValues(cluster, brokerIds, [CERTIFICATE_REPORT], timeoutMs);
  return valuesOf(CERTIFICATE_REPORT).flatMap((text): Finding[] => JSON.parse(text));
}
