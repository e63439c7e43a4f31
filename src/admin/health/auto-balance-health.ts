/** What automatic balancing does at the moment (`samsa.auto.balance`). */

import type { Cluster } from '../../client/cluster.ts';
import { AUTO_BALANCE, AUTO_BALANCE_REPORT, EXCLUDED_BROKERS } from '../../common/config/balance-keys.ts';
import { brokerConfigValues } from './broker-config-values.ts';
import type { Finding } from './finding.ts';

/** Empty if it is off and no broker is excluded, and if the user may not read the brokers' configs. */
export async function autoBalanceFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  patienceMs: number,
): Promise<Finding[]> {
  const keys = [AUTO_BALANCE, AUTO_BALANCE_REPORT, EXCLUDED_BROKERS];
  const valuesOf = await brokerConfigValues(cluster, brokerIds, keys, patienceMs);
  const findings = valuesOf(AUTO_BALANCE_REPORT).flatMap((text): Finding[] => [JSON.parse(text) ?? []].flat());
  const on = valuesOf(AUTO_BALANCE).filter((value) => value === 'true').length;
  if (on > 0 && on < valuesOf(AUTO_BALANCE_REPORT).length) {
    const advice = `Set ${AUTO_BALANCE} to the same value on all brokers.`;
    findings.push({ status: 'warning', text: 'automatic balancing is on for only some brokers', advice });
  }
  const [excluded] = valuesOf(EXCLUDED_BROKERS);
  if (excluded !== undefined) {
    const advice = `Complete \`samsa cluster remove\`, or take them out of ${EXCLUDED_BROKERS}.`;
    findings.push({ status: 'warning', text: `balancing gives no replicas to these brokers: ${excluded}`, advice });
  }
  return findings;
}
