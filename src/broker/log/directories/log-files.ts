/**
 * Recognizes the files that a broker creates in the directory of a log. A directory name such as `postgres-16` proves nothing, and an
 * operator may keep a copy beside a segment, so only these files are ever deleted (ADR 0068).
 */
import { codeOf } from '../../../common/platform/failure.ts';
import { type FileSystem, replacedBy } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { LEADER_EPOCH_CHECKPOINT, offsetOfKept, PARTITION_METADATA } from './file-names.ts';

const SEGMENT_FILE = /^\d{20}\.(log|index|timeindex|txnindex|snapshot)(\.(cleaned|swap|deleted))*$/;
/** `quorum-state` is beside the metadata log. */
const STATE_FILES: ReadonlySet<string> = new Set([LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, 'quorum-state']);

/** A segment, one of its indexes or a producer snapshot, also while it is being replaced or deleted. */
export function isSegmentFile(name: string): boolean {
  return SEGMENT_FILE.test(name);
}

/** Includes temporary files, and the `.damaged` and `.cut` files of a recovery. */
export function isLogFile(name: string): boolean {
  const final = replacedBy(name) ?? name;
  if (isSegmentFile(final) || STATE_FILES.has(final)) return true;
  return (offsetOfKept(name, '.damaged') ?? offsetOfKept(name, '.cut')) !== undefined;
}

/** A directory is `foreign` if it has entries, and none is a log file. A crash can leave a new log `empty`. */
export function contentOf(fs: FileSystem, directory: string): 'log' | 'empty' | 'foreign' {
  const entries = fs.startup.list(directory);
  if (entries.length === 0) return 'empty';
  return entries.some(({ name, isDirectory }) => !isDirectory && isLogFile(name)) ? 'log' : 'foreign';
}

/** Deletes the files of a log, and its directory unless that has other content. */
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
    'the directory of a deleted log is kept, because it has files that the broker did not create',
  );
}
