/** Records and checks the time of a cluster's last backup, which `samsa backup` stores in a cluster-wide config. */

import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/resources/configs.ts';
import { configsOfBrokers, isSamsaCluster } from '../../client/samsa/reports.ts';
import { DEFAULT_MAX_BACKUP_AGE_MS, LAST_BACKUP, MAX_BACKUP_AGE } from '../../common/config/backup-keys.ts';
import { roughly } from '../../common/config/units.ts';
import { ALL_BROKERS } from '../excluded-brokers.ts';

/** Stores the time of the backup in the cluster's configs. Does nothing on Apache Kafka. */
export async function recordBackup(cluster: Cluster, timeMs: number): Promise<void> {
  if (!(await isSamsaCluster(cluster))) return;
  await alterConfigs(cluster, ALL_BROKERS, [{ name: LAST_BACKUP, value: String(timeMs) }]);
}

/**
 * Returns the findings about the age of the last backup. Returns none if the cluster was never backed up, or if the
 * user is not authorized to describe broker configs.
 */
export async function backupFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const [configs] = await configsOfBrokers(cluster, brokerIds.slice(0, 1), [LAST_BACKUP, MAX_BACKUP_AGE], timeoutMs);
  // A broker's DescribeConfigs response includes a Samsa-specific config only if that config is set.
  const numberOf = (key: string, unset = -1) => Number(configs?.find(({ name }) => name === key)?.value ?? unset);
  if (numberOf(LAST_BACKUP) < 0) return [];
  const ageMs = Math.max(1000, cluster.ports.clock.now() - numberOf(LAST_BACKUP));
  const text = `the last backup is ${roughly(ageMs, 'ms')} old`;
  if (ageMs <= numberOf(MAX_BACKUP_AGE, DEFAULT_MAX_BACKUP_AGE_MS)) return [{ status: 'ok', text }];
  return [{ status: 'warning', text, advice: `Check the job that makes the backups, or raise ${MAX_BACKUP_AGE}.` }];
}
