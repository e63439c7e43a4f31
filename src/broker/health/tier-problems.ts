import { MAX_FAILING_TOPICS, type TierReport } from '../../../protocol/samsa/broker-reports.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Tier } from '../tier/tier.ts';

export const NO_STORE =
  'some topics are tiered, but this broker has no remote storage, so it neither serves their old records nor deletes ' +
  'their local ones: set samsa.remote.storage, and restart it';

export function reportWithoutStore(replicas: Pick<ReplicaManager, 'all'>, sinceMs: number): TierReport | null {
  const tiered = [...replicas.all()].filter(({ log }) => log.config.tiering !== null);
  if (tiered.length === 0) return null;
  const topics = [...new Set(tiered.map(({ topicPartition }) => topicPartition.topic))].slice(0, MAX_FAILING_TOPICS);
  const failure = { partitions: tiered.length, topics, sinceMs, reason: NO_STORE, waitingBytes: 0 };
  return { remoteBytes: [], failure };
}

/** Problems with tiered topics on this broker. The messages omit topic names, because `/health` is unauthenticated. */
export function tierProblems(tier: Tier | null, replicas: Pick<ReplicaManager, 'all'>): string[] {
  if (tier === null) return [...replicas.all()].some(({ log }) => log.config.tiering !== null) ? [NO_STORE] : [];
  const { length } = tier.failing();
  return length === 0
    ? []
    : [`remote storage is failing for ${length} partitions, so their disks are filling up: see the broker log`];
}
