/** Charges what a backup's metadata shows of the memory that its restore takes in the brokers. */
import {
  aclSize,
  CopyBudget,
  CopyTotal,
  chargeCompaction,
  chargeCount,
  configsSize,
  NOTHING,
  quotaSize,
  sumOf,
} from '../copy/metadata-limits.ts';
import type { Backup } from './archive.ts';
import { groupsBeyondLimits } from './cluster-state.ts';

export const DIVIDE = 'divide the topics with --topics';

interface Log {
  readonly startOffset: number;
  readonly endOffset: number;
  readonly segments: readonly unknown[];
}

export function chargePartitions(total: CopyTotal, logs: readonly Log[]): void {
  const endOf = ({ startOffset, endOffset }: Log) => Math.max(startOffset, endOffset);
  // Offsets alone need a segment for every 2^31, even if the archive has no records.
  const size = logs.reduce((sum, log) => sum + 1 + Math.floor(endOf(log) / 2 ** 31), 0);
  chargeCount(
    total,
    'partitions',
    size,
    size > logs.length ? `every 2^31 offsets count as another, so ${DIVIDE}` : DIVIDE,
  );
  // A partition without segments still gets an empty batch, to reach its end offset.
  const filled = logs.filter((log) => log.segments.length > 0 || endOf(log) > 0);
  chargeCount(total, 'partitions with records', filled.length, DIVIDE);
}

/** Returns a warning if the whole backup exceeds the default limits of a restore, even without its records. */
export function memoryWarnings(backup: Backup): string[] {
  const total = new CopyTotal(undefined, { defers: true });
  const topics = backup.topics.filter(({ role }) => role === 'data');
  chargePartitions(
    total,
    topics.flatMap(({ partitions }) => partitions),
  );
  chargeCompaction(
    total,
    'restore',
    topics.map(({ configs }) => configs['cleanup.policy']),
  );
  const sizes = [
    ['topic configs', topics.map(({ configs }) => configsSize(Object.entries(configs)))],
    ['ACLs', backup.acls.map(aclSize)],
    ['quotas', backup.quotas.map(quotaSize)],
  ] as const;
  for (const [kind, all] of sizes) new CopyBudget(total, kind, '').charge(all.reduce(sumOf, NOTHING));
  groupsBeyondLimits(backup, total, false);
  if (!total.isExceeded) return [];
  return [
    `restoring all of backup ${backup.id} needs ${total.remedy}, and more for its schemas, producers and delayed messages; samsa restore --dry-run names the value`,
  ];
}
