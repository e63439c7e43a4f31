/** Retention goes by the timestamps of records, so an import of old ones may be deleted at the next retention check. */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { Cluster } from '../cluster.ts';
import { describeConfigs } from './configs.ts';

export const DEFAULT_RETENTION_MS = 7 * 86_400_000;

/** The age at which a topic deletes produced records. Infinity if their own timestamps never cause a deletion. */
export async function maxRecordAgeMs(cluster: Cluster, topic: string): Promise<number> {
  const keys = ['retention.ms', 'cleanup.policy', 'message.timestamp.type'];
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.TOPIC, name: topic }, { keys });

  const [retention, policy, timestampType] = keys.map((key) => configs.find(({ name }) => name === key)?.value);
  const retentionMs = Number(retention ?? -1);
  const expires = retentionMs >= 0 && policy?.includes('delete') === true && timestampType !== 'LogAppendTime';
  return expires ? retentionMs : Number.POSITIVE_INFINITY;
}
