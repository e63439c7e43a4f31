/** Reports the current status of automatic balancing (`samsa.auto.balance`). */

import { decodeReport, REPORT_KEYS } from '../../../protocol/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeBroker, fromBrokers } from '../../client/reports.ts';
import { AUTO_BALANCE, EXCLUDED_BROKERS } from '../../common/config/balance-keys.ts';
import type { Finding } from './finding.ts';

/** Empty if balancing is off and no broker is excluded, or if the user is not authorized to describe broker configs. */
export async function autoBalanceFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const keys = [AUTO_BALANCE, REPORT_KEYS.autoBalance, EXCLUDED_BROKERS];
  const responses = await fromBrokers(cluster, { timeoutMs, brokers: brokerIds }, (_, id) =>
    describeBroker(cluster, id, keys),
  );
  const configs = responses.map(({ report }) => report ?? []);
  const valuesOf = (key: string) => configs.flat().flatMap(({ name, value }) => (name === key && value ? [value] : []));
  const findings = configs.flatMap((ofBroker) => decodeReport('autoBalance', ofBroker) ?? []);
  const on = valuesOf(AUTO_BALANCE).filter((value) => value === 'true').length;
  if (on > 0 && on < valuesOf(REPORT_KEYS.autoBalance).length) {
    const advice = `Set ${AUTO_BALANCE} to the same value on all brokers.`;
    findings.push({ status: 'warning', text: 'automatic balancing is enabled on only some brokers', advice });
  }
  const [excluded] = valuesOf(EXCLUDED_BROKERS);
  if (excluded !== undefined) {
    const advice = `Complete \`samsa cluster remove\`, or remove them from ${EXCLUDED_BROKERS}.`;
    findings.push({ status: 'warning', text: `these brokers are excluded from balancing: ${excluded}`, advice });
  }
  return findings;
}
