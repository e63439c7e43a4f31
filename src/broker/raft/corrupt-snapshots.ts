import { join } from 'node:path';
import { type FileSystem, isFileSystemError } from '../../common/platform/files/file-system.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { checkpointName, readCheckpoint } from './checkpoint.ts';
import type { OffsetAndEpoch } from './messages.ts';
import type { RaftLog } from './raft-log.ts';
import type { SnapshotStore } from './snapshot-store.ts';

interface MetadataFiles {
  readonly directory: string;
  readonly log: RaftLog;
  readonly snapshots: SnapshotStore;
}

/**
 * Removes the snapshots after the latest intact one, provided that the log still has all their records. Otherwise it
 * removes nothing, and rejects with an error that names the corrupt file.
 */
export async function removeCorruptSnapshots(
  { directory, log, snapshots }: MetadataFiles,
  fs: FileSystem,
  logger: Logger,
): Promise<void> {
  const nameOf = ({ endOffset, epoch }: OffsetAndEpoch): string => checkpointName(endOffset, epoch);
  const { ids } = snapshots;
  const intactAt = ids.findLastIndex((id) => isIntact(fs, directory, nameOf(id)));
  const corrupt = ids.slice(intactAt + 1);
  const latest = corrupt.at(-1);
  if (latest === undefined) return;

  // An empty log has no epoch. It lacks the initial voters, which even the checkpoint at offset 0 may hold.
  const reachesEnd = log.logEndOffset >= latest.endOffset && (log.latestEpoch() ?? -1) >= latest.epoch;
  if (!reachesEnd || log.logStartOffset > (ids[intactAt]?.endOffset ?? 0)) {
    throw new Error(
      `${join(directory, nameOf(latest))} is corrupt, and no other file of this node has all its records, so it must not be deleted`,
    );
  }

  for (const id of corrupt) {
    await snapshots.remove(id);
    logger.warn({ path: join(directory, nameOf(id)) }, 'removed a corrupt snapshot; the metadata log has its records');
  }
}

function isIntact(fs: FileSystem, directory: string, name: string): boolean {
  try {
    return readCheckpoint(fs, directory, name) !== undefined;
  } catch (error) {
    if (isFileSystemError(error)) throw error;
    return false;
  }
}
