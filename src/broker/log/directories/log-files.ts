/**
 * Recognizes the files that a broker creates in a partition directory. A directory name such as `postgres-16` can look
 * like a partition, and an operator may keep a backup next to a segment, so only these files are ever deleted (ADR
 * 0068).
 */
import { codeOf } from '../../../common/platform/failure.ts';
import { type FileSystem, replacedBy } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { LEADER_EPOCH_CHECKPOINT, offsetOfKept, PARTITION_METADATA } from './file-names.ts';

const SEGMENT_FILE = /^\d{20}\.(log|index|timeindex|txnindex|snapshot)(\.(cleaned|swap|deleted))*$/;
/** `quorum-state` is stored in the metadata log's directory. */
const STATE_FILES: ReadonlySet<string> = new Set([LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, 'quorum-state']);

/** Matches a segment, one of its indexes or a producer snapshot, even while it is being replaced or deleted. */
export function isSegmentFile(name: string): boolean {
  return SEGMENT_FILE.test(name);
}

/** Whether the broker created this file. Includes temporary files and recovery's `.damaged` and `.cut` files. */
export function isLogFile(name: string): boolean {
  const final = replacedBy(name) ?? name;
  if (isSegmentFile(final) || STATE_FILES.has(final)) return true;
  return (offsetOfKept(name, '.damaged') ?? offsetOfKept(name, '.cut')) !== undefined;
}

/** A directory is `foreign` if it has entries but no log files. A crash can leave a new log `empty`. */
export function contentOf(fs: FileSystem, directory: string): 'log' | 'empty' | 'foreign' {
  const entries = fs.startup.list(directory);
  if (entries.length === 0) return 'empty';
  return entries.some(({ name, isDirectory }) => !isDirectory && isLogFile(name)) ? 'log' : 'foreign';
}

/** Deletes a log's files, and also its directory unless it contains other files. */
export async function removeLogFiles(fs: FileSystem, directory: string, logger: Logger): Promise<void> {
  const entries = await fs.list(directory).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  });
  const own = entries.filter(({ name, isDirectory }) => !isDirectory && isLogFile(name));
  if (own.length === entries.length) return fs.remove(directory);
  for (const { name } of own) await fs.remove(`${directory}/${name}`);
  logger.warn(
    { directory },
    'keeping the directory of a deleted log, because it contains files that the broker did not create',
  );
}
