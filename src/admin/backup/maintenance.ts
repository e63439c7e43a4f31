/** Lists, verifies and prunes the backups in an archive. None of this needs a cluster. */

import type { Store } from '../../common/storage/store.ts';
import { someOf } from '../../common/text/wording.ts';
import {
  Archive,
  type ArchivedSegment,
  type Backup,
  BackupError,
  backupTimeMs,
  type Contents,
  DamagedObject,
  damage,
  missedOffsets,
  refusalOf,
  segmentsOf,
  totalBytes,
} from './archive.ts';
import { tierSource } from './tier-source.ts';
import { type TransferOptions, transferEach } from './transfer.ts';

/**
 * A partial segment is abandoned if its write began this long before the latest backup. The margin covers overlapping
 * backups and clock skew. A resumed backup never reuses a partial segment.
 */
const ABANDONED_MS = 24 * 3_600_000;

const UNFINISHED_PRUNING = 'samsa backup prune is running or was interrupted; run it again to free the remaining space';

export interface ListedBackup {
  readonly id: string;
  readonly time: string;
  /**
   * `topics`, `groups` and `bytes` are null if the backup's metadata object is damaged. `bytes` includes segments that
   * are shared with other backups.
   */
  readonly topics: number | null;
  readonly groups: number | null;
  readonly bytes: number | null;
  /** The number of offsets that were deleted since the previous backup, before this one could copy them. */
  readonly missedOffsets: number | null;
}

export interface Verification {
  /** The IDs of the backups that were verified. Empty when verifying a tiered storage bucket. */
  readonly backups: readonly string[];
  readonly segments: number;
  readonly bytes: number;
  /** The damaged objects. For each one, `backups` lists the backups that cannot be fully restored because of it. */
  readonly damaged: readonly { readonly key: string; readonly fault: string; readonly backups: readonly string[] }[];
  readonly warnings: readonly string[];
}

export function isArchive({ clusterId, damagedIndex }: Contents): boolean {
  return clusterId !== undefined || damagedIndex !== undefined;
}

export async function listBackups(store: Store): Promise<ListedBackup[]> {
  const archive = new Archive(store);
  const contents = await archive.contents();
  if (!isArchive(contents)) {
    throw new BackupError(
      `${store.name} is not a backup archive. Use the location that you passed to samsa backup --to`,
    );
  }
  const listed: ListedBackup[] = [];
  let previous: Backup | undefined;
  for (const id of contents.ids) {
    const found = await archive.readBackup(id).catch(damage);
    const backup = found instanceof DamagedObject ? null : found;
    listed.push({
      id,
      time: new Date(backupTimeMs(id)).toISOString(),
      topics: backup?.topics.filter(({ role }) => role === 'data').length ?? null,
      groups: backup && new Set(backup.offsets.map(({ group }) => group)).size,
      bytes: backup && totalBytes(segmentsOf(backup).values()),
      missedOffsets: backup && missedOffsets(previous, backup).reduce((sum, { count }) => sum + count, 0),
    });
    previous = backup ?? undefined;
  }
  return listed;
}

/** Reads every object of one or all backups, or of a tiered storage bucket, and reports all that are damaged. */
export async function verify(
  store: Store,
  options: TransferOptions & { backupId?: string | undefined },
): Promise<Verification> {
  const { backupId } = options;
  const archive = new Archive(store);
  const contents = await archive.contents();
  if (backupId !== undefined && !contents.ids.includes(backupId)) {
    throw new BackupError(`${store.name} has no backup ${backupId}; samsa backup list shows the IDs`);
  }
  if (!isArchive(contents)) return verifyTier(store, options);
  const { ids, damagedIndex } = contents;
  if (ids.length === 0 && damagedIndex === undefined) throw new BackupError(`${store.name} has no complete backup`);
  const previousId = backupId === undefined ? undefined : ids[ids.indexOf(backupId) - 1];
  const before = previousId === undefined ? undefined : await archive.readBackup(previousId).catch(damage);
  const previous = before instanceof DamagedObject ? undefined : before;
  const { result } = await verifyBackups(archive, backupId === undefined ? ids : [backupId], options, previous);
  return {
    ...result,
    damaged: damagedIndex === undefined ? result.damaged : [report(damagedIndex), ...result.damaged],
    warnings: (await archive.isPruning()) ? [...result.warnings, UNFINISHED_PRUNING] : result.warnings,
  };
}

function report({ key, fault }: DamagedObject, backups: readonly string[] = []): Verification['damaged'][number] {
  return { key, fault, backups };
}

/** @param previous the backup before the first of `ids` */
async function verifyBackups(archive: Archive, ids: readonly string[], options: TransferOptions, previous?: Backup) {
  const damaged: Verification['damaged'][number][] = [];
  const segments = new Map<string, ArchivedSegment>();
  const topicIds = new Set<string>();
  const warnings: string[] = [];
  const lastOmittedIn = new Map<string, string>();

  for (const id of ids) {
    options.signal.throwIfAborted();
    const backup = await archive.readBackup(id).catch(damage);
    if (backup instanceof DamagedObject) {
      damaged.push(report(backup, [id]));
      previous = undefined;
      continue;
    }

    for (const { sentence } of missedOffsets(previous, backup)) warnings.push(`backup ${id}: ${sentence}`);
    for (const sentence of backup.omissions) lastOmittedIn.set(sentence, id);
    if (backup.delayedMessages) lastOmittedIn.set('pending delayed messages are not backed up', id);

    previous = backup;
    for (const { topicId } of backup.topics) topicIds.add(topicId);
    for (const [key, segment] of segmentsOf(backup)) if (!segments.has(key)) segments.set(key, segment);
  }
  for (const [sentence, id] of lastOmittedIn) warnings.push(`backup ${id}: ${sentence}`);

  const total = totalBytes(segments.values());
  const affected = new Map<string, string[]>();
  await transferEach(
    [...segments],
    { ...options, label: 'verifying', total },
    async ([key, segment], advance, signal) => {
      try {
        const bytes = await archive.readSegment(key, segment, signal);
        const refusal = refusalOf(bytes);
        if (refusal !== undefined) warnings.push(`${key} cannot be restored: ${refusal}`);
      } catch (failure) {
        affected.set(key, []);
        damaged.push(report(damage(failure), affected.get(key)));
      }
      advance(segment.sizeBytes);
    },
  );

  // Read the backups again to find the affected ones. Listing them for every segment would take quadratic memory.
  for (const id of affected.size === 0 ? [] : ids) {
    options.signal.throwIfAborted();
    const backup = await archive.readBackup(id).catch(damage);
    for (const key of backup instanceof DamagedObject ? [] : segmentsOf(backup).keys()) affected.get(key)?.push(id);
  }

  const result: Verification = { backups: ids, segments: segments.size, bytes: total, damaged, warnings };
  return { result, segments, topicIds };
}

async function verifyTier(store: Store, options: TransferOptions): Promise<Verification> {
  const { topics } = await tierSource(store, options.signal);
  const damaged = topics.flatMap((topic) => topic.damaged.map((each) => report(each)));
  const segments = topics.flatMap(({ partitions }) => partitions).flatMap((partition) => partition.segments);
  const total = totalBytes(segments);
  await transferEach(segments, { ...options, label: 'verifying', total }, async (segment, advance, signal) => {
    try {
      for await (const bytes of segment.read(signal)) advance(bytes.length);
    } catch (failure) {
      damaged.push(report(damage(failure)));
    }
  });
  return {
    backups: [],
    segments: segments.length,
    bytes: total,
    damaged,
    warnings: topics.flatMap(({ warnings }) => warnings),
  };
}

export interface PruneOptions extends TransferOptions {
  /** The number of most recent backups to keep. It must be at least 1. */
  readonly keep: number;
  /** Also keeps every backup that is needed to restore to this time or to any later time. */
  readonly keepSinceMs?: number | undefined;
  readonly dryRun?: boolean | undefined;
}

/**
 * Verifies the backups that will be kept. Then deletes the old backups, along with the segments that no remaining
 * backup needs.
 */
export async function prune(store: Store, options: PruneOptions) {
  const archive = new Archive(store);
  const { ids, clusterId, damagedIndex } = await archive.contents();
  if (damagedIndex !== undefined) {
    throw new BackupError(`${damagedIndex.message}. Take a backup to replace it, then prune`);
  }
  if (clusterId === undefined || ids.length === 0) throw new BackupError(`${store.name} has no complete backup`);

  const { keep, keepSinceMs } = options;
  const firstNeeded =
    keepSinceMs === undefined ? ids.length : ids.findLastIndex((id) => backupTimeMs(id) <= keepSinceMs);
  const count = Math.max(0, Math.min(ids.length - Math.max(keep, 1), firstNeeded));
  const deleted = ids.slice(0, count);
  const kept = ids.slice(count);

  const { result, segments, topicIds } = await verifyBackups(archive, kept, options);
  for (const { key, fault } of result.damaged) {
    const advice = 'Run samsa backup --full, and keep only the backups from then on';
    throw new BackupError(`nothing was pruned, because ${key} in ${store.name} ${fault}. ${advice}`);
  }

  // Keep segments that are newer than the latest backup, because they may belong to a backup that is still running or
  // will be resumed.
  const latestMs = backupTimeMs(ids.at(-1)!);
  const unneeded = new Map(
    [...(await archive.listSegments())].filter(([key, { createdMs }]) => !segments.has(key) && createdMs < latestMs),
  );
  for (const [key, partial] of await archive.listSegments('unfinished')) {
    if (!segments.has(key) && partial.createdMs < latestMs - ABANDONED_MS) unneeded.set(key, partial);
  }

  // Repeat the warnings of the kept backups, because the deleted ones may hold what those lack.
  const warnings =
    deleted.length === 0 ? [] : [...(await lastCopies(archive, deleted, kept[0]!, topicIds)), ...result.warnings];

  if (options.dryRun !== true) {
    // The order of the following steps ensures that no backup is left without its segments, even if pruning is
    // interrupted or a backup runs concurrently.
    await archive.beginPruning([...unneeded.keys()]);
    const deletedIds = new Set(deleted);
    const keptIds = new Set(kept);
    const remaining = (await archive.contents()).ids.filter((id) => !deletedIds.has(id));
    for (const id of remaining.filter((each) => !keptIds.has(each))) {
      for (const key of segmentsOf(await archive.readBackup(id)).keys()) unneeded.delete(key);
    }

    // Do not add backups that appeared while pruning was running to the index, because they may still be rolled back.
    await archive.writeIndex({ clusterId, backups: remaining.filter((id) => keptIds.has(id)) });
    for (const id of deleted) await archive.deleteBackup(id);

    // Check the index again, because a concurrent backup may have written the IDs of the deleted backups back into it.
    const indexed = (await archive.contents()).ids;
    const existing = indexed.filter((id) => !deletedIds.has(id));
    if (existing.length < indexed.length) await archive.writeIndex({ clusterId, backups: existing });

    await transferEach(
      [...unneeded],
      { ...options, label: 'deleting', total: totalBytes(unneeded.values()) },
      async ([key, { sizeBytes }], advance, signal) => {
        await store.delete(key, signal);
        advance(sizeBytes);
      },
    );
    await archive.endPruning();
  }

  return { kept, deleted, deletedSegments: unneeded.size, freedBytes: totalBytes(unneeded.values()), warnings };
}

/**
 * Returns a warning for each topic whose last copy is about to be deleted. Such a topic is in one of the backups listed
 * in `ids`, but is not in `keptTopicIds`. Also warns of records that the cluster lost before the following backup.
 */
async function lastCopies(
  archive: Archive,
  ids: readonly string[],
  firstKeptId: string,
  keptTopicIds: ReadonlySet<string>,
) {
  const warnings = new Map<string, string>();
  for (const [at, id] of [...ids, firstKeptId].entries()) {
    const backup = await archive.readBackup(id).catch(damage);
    if (backup instanceof DamagedObject) continue;
    if (at > 0 && backup.truncated !== undefined) {
      warnings.set(
        id,
        `backup ${ids[at - 1]} has the last copy of records that ${someOf(backup.truncated)} lost afterwards`,
      );
    }
    for (const { name, topicId, role } of backup.topics) {
      if (role === 'history' || keptTopicIds.has(topicId)) continue;
      warnings.set(topicId, `backup ${id} has the last copy of ${name} (topic ID ${topicId})`);
    }
  }
  return [...warnings.values()];
}
