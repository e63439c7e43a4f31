/**
 * Recognizes the files that a broker creates in a partition directory. Only these files are ever deleted, because an
 * unrelated directory such as `postgres-16` can look like a partition, and operators may keep backups next to segments
 * (ADR 0068).
 */
import { dirname } from 'node:path';
import { codeOf } from '../../../common/platform/failure.ts';
import { type DirectoryEntry, type FileSystem, replacedBy } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import {
  isSalvage,
  LEADER_EPOCH_CHECKPOINT,
  MANIFEST,
  OLD_LOSS_MARKER,
  OUTDATED_MANIFEST,
  offsetOfHole,
  PARTITION_METADATA,
  SEGMENT_CHECKPOINT,
} from './file-names.ts';
import type { SalvageFiles } from './salvage-files.ts';

const SEGMENT_FILE = /^\d{20}\.(log|index|timeindex|txnindex|snapshot)(\.(cleaned|swap|deleted))*$/;
/**
 * The files in which a log stores its state. `quorum-state` is included because it is stored in the metadata log's
 * directory.
 */
const STATE_FILES: ReadonlySet<string> = new Set([
  LEADER_EPOCH_CHECKPOINT,
  PARTITION_METADATA,
  MANIFEST,
  OUTDATED_MANIFEST,
  OLD_LOSS_MARKER,
  SEGMENT_CHECKPOINT,
  'quorum-state',
]);

/**
 * Whether the name is that of a segment, an index or a producer snapshot. The temporary names used while such a file is
 * replaced or deleted also match.
 */
export function isSegmentFile(name: string): boolean {
  return SEGMENT_FILE.test(name);
}

/** Whether the broker created this file. Includes temporary files. */
export function isLogFile(name: string): boolean {
  const final = replacedBy(name) ?? name;
  return isSegmentFile(final) || STATE_FILES.has(final) || isSalvage(name) || offsetOfHole(name) !== undefined;
}

/**
 * Classifies a directory by its contents. It is `foreign` if it contains files but none of them is a log file. It may
 * be `empty` if the broker crashed while creating the log.
 */
export function contentOf(fs: FileSystem, directory: string): 'log' | 'empty' | 'foreign' {
  const entries = fs.startup.list(directory);
  if (entries.length === 0) return 'empty';
  return entries.some(isOwnEntry) ? 'log' : 'foreign';
}

export function isOwnEntry({ name, isDirectory }: DirectoryEntry): boolean {
  return !isDirectory && isLogFile(name);
}

/** Whether the directory has a segment that is not empty. */
export function hasRecords({ startup }: FileSystem, directory: string): boolean {
  return startup
    .list(directory)
    .some(({ name }) => name.endsWith('.log') && startup.stat(`${directory}/${name}`).size > 0);
}

/** Deletes a log's files, and also its directory unless it contains other files. */
export async function removeLogFiles(
  fs: FileSystem,
  directory: string,
  salvage: SalvageFiles,
  logger: Logger,
): Promise<void> {
  const entries = await fs.list(directory).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  });
  // The rename must be durable first. Otherwise a power failure could bring back a half-deleted log under its old name.
  if (entries.length > 0) await fs.syncDirectory(dirname(directory));
  await salvage.migrate(
    directory,
    entries.map(({ name }) => name),
  );
  const own = entries.filter(isOwnEntry);
  // The target of a symbolic link is the operator's directory, so it stays.
  const isLink = await fs.isLink(directory);
  if (own.length === entries.length && !isLink) return fs.remove(directory);
  for (const { name } of own) await fs.remove(`${directory}/${name}`);
  if (isLink) return fs.remove(directory);
  logger.warn(
    { directory },
    'keeping the directory of a deleted log, because it contains files that the broker did not create',
  );
}
