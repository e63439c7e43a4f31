/**
 * Checks that the metadata directory holds the complete metadata log for this node's data. Starting with a new or
 * outdated metadata log would lose existing topics.
 */
import { join } from 'node:path';
import { type FileSystem, isFileSystemError } from '../../../common/platform/files/file-system.ts';
import { findLogs, metadataOffsetIn, wasUsed } from '../../log/directories/found-logs.ts';
import { HIGH_WATERMARKS } from '../../log/directories/log-directory.ts';
import { FIRST_CHECKPOINT } from '../../raft/checkpoint.ts';
import { METADATA_DIRECTORY } from '../../raft/raft-log.ts';
import { brokerEpochIn, CLEAN_SHUTDOWN } from './clean-shutdown.ts';
import { DirectoryError } from './meta-properties.ts';

/**
 * @param paths `log.dirs` and the metadata directory; missing directories count as empty
 * @param place `joins` returns whether this node fetches the metadata from peers, so that its own log may be missing
 * @param formatted the directories that have a meta.properties
 * @throws DirectoryError unless the metadata directory holds the only metadata log, or this node is new
 */
export async function checkMetadataLog(
  fs: FileSystem,
  paths: readonly string[],
  { metadataLogDir, joins }: { readonly metadataLogDir: string; readonly joins: () => Promise<boolean> },
  formatted: ReadonlyMap<string, unknown>,
): Promise<void> {
  const areThere = await Promise.all(paths.map((path) => fs.exists(path)));
  const logDirs = paths.filter((_, index) => areThere[index]);

  const holders = logDirs.filter((path) => holdsMetadataLog(fs, path));
  const elsewhere = holders.find((path) => path !== metadataLogDir);
  if (holders.length > 1) throw severalMetadataLogs(fs, logDirs, holders);
  if (elsewhere !== undefined) {
    throw new DirectoryError(
      `this node's metadata log is in ${elsewhere}, but the configured metadata directory is ${metadataLogDir}. ` +
        `Starting with a new metadata log would leave the node without its topics: set metadata.log.dir=${elsewhere}. ` +
        'That setting defaults to the first entry of log.dirs, so the order of log.dirs matters',
    );
  }

  if (holders.length === 1) {
    if (formatted.has(metadataLogDir)) return;
    throw new DirectoryError(
      `${metadataLogDir} holds a metadata log but no meta.properties: restore that file from a backup, or write it ` +
        'again (see "Write meta.properties again" in docs/guides/operating/troubleshooting.md). To start a new cluster, use other, empty directories',
    );
  }

  const used = logDirs.filter((path) => wasUsed(fs, path));
  if (used.length === 0 || (await joins())) return;
  throw new DirectoryError(
    `${metadataLogDir} holds no metadata log, but ${used.join(' and ')} ${used.length > 1 ? 'hold' : 'holds'} data of ` +
      `this node, and a new metadata log would contain none of its topics: set metadata.log.dir to the directory that has ` +
      `${METADATA_DIRECTORY}, mount its disk, or restore it from a backup. To start a new cluster, use other, empty directories`,
  );
}

/**
 * The highest committed metadata offset recorded in this log directory; −1 if unknown. Apache Kafka's directories store
 * only the broker epoch, which is the offset of the broker's registration.
 */
function committedOffsetIn(fs: FileSystem, logDir: string): number {
  return unlessItFails(() => Math.max(brokerEpochIn(fs, logDir), metadataOffsetIn(fs, logDir)));
}

/** Ignores I/O errors: a failed directory is taken offline later, when the logs are loaded. */
function unlessItFails(read: () => number): number {
  try {
    return read();
  } catch (error) {
    if (!isFileSystemError(error)) throw error;
    return -1;
  }
}

export function committedOffset(fs: FileSystem, logDirs: readonly string[]): number {
  return Math.max(...logDirs.map((logDir) => committedOffsetIn(fs, logDir)));
}

/** @throws DirectoryError if the metadata log's `endOffset` is below a committed offset recorded in a log directory */
export function checkMetadataAge(
  fs: FileSystem,
  { logDirs, metadataLogDir }: { readonly logDirs: readonly string[]; readonly metadataLogDir: string },
  endOffset: number,
): void {
  const newer = logDirs.filter((logDir) => committedOffsetIn(fs, logDir) > endOffset);
  if (newer.length === 0) return;
  const marks = newer.flatMap((logDir) => [CLEAN_SHUTDOWN, HIGH_WATERMARKS].map((name) => join(logDir, name)));
  throw new DirectoryError(
    `the metadata log in ${metadataLogDir} ends at offset ${endOffset}, but the logs in ${newer.join(' and ')} were written with a metadata log ` +
      `that reached offset ${committedOffset(fs, newer)}. This metadata log is an older copy, or was truncated, and may be missing topics. ` +
      'Restore a newer one, or all directories from the same backup. To use this copy anyway, remove ' +
      `${marks.join(' and ')}; logs of topics missing from it are kept as -stray`,
  );
}

/**
 * Like `checkMetadataAge`, for one of several voters. It ignores the broker epoch, which such a node can learn before
 * its own log has the registration.
 */
export function checkVoterLog(fs: FileSystem, logDirs: readonly string[], directory: string, nextOffset: number): void {
  const newer = logDirs.filter((logDir) => unlessItFails(() => metadataOffsetIn(fs, logDir)) >= nextOffset);
  if (newer.length === 0) return;
  throw new DirectoryError(
    `the metadata log in ${directory} has lost committed records from offset ${nextOffset} on, so this node could ` +
      'vote for a controller that lacks them. Restore that directory, or wait until the other controllers have a leader, ' +
      `remove ${newer.map((logDir) => join(logDir, HIGH_WATERMARKS)).join(' and ')}, and start this node to refetch them. ` +
      'If they cannot elect one without this node, do so anyway: metadata that none of them has is then lost',
  );
}

function holdsMetadataLog(fs: FileSystem, logDir: string): boolean {
  if (!fs.startup.list(logDir).some(({ name }) => name === METADATA_DIRECTORY)) return false;
  const directory = join(logDir, METADATA_DIRECTORY);
  return fs.startup.list(directory).some(({ name }) => {
    // Ignore the first checkpoint. It is written during formatting, so it does not show that the metadata log has been
    // used.
    if (name.endsWith('.checkpoint')) return name !== FIRST_CHECKPOINT;
    return name.endsWith('.log') && fs.startup.stat(join(directory, name)).size > 0;
  });
}

function severalMetadataLogs(fs: FileSystem, logDirs: readonly string[], holders: readonly string[]): DirectoryError {
  const topicIds = new Set(logDirs.flatMap((path) => findLogs(fs, path).flatMap(({ topicId }) => topicId ?? [])));
  const known = holders.map((path) => `${path} (${countMentioned(fs, path, topicIds)})`);
  return new DirectoryError(
    `${known.join(' and ')} each hold a metadata log; the number of this node's ${topicIds.size} topics found in each is ` +
      `in parentheses. Only one can be used: move the ${METADATA_DIRECTORY} directory with fewer topics out of log.dirs, and ` +
      'keep it until all topics are back',
  );
}

/** Counts how many of `topicIds` occur in a metadata log, by searching its files for each ID's raw bytes. */
function countMentioned(fs: FileSystem, logDir: string, topicIds: ReadonlySet<string>): number {
  const directory = join(logDir, METADATA_DIRECTORY);
  const missing = new Set(topicIds);
  for (const { name } of fs.startup.list(directory)) {
    if (!/\.(log|checkpoint)$/.test(name)) continue;
    const bytes = fs.startup.readFile(join(directory, name));
    for (const id of missing) if (bytes?.includes(Buffer.from(id, 'base64url'))) missing.delete(id);
  }
  return topicIds.size - missing.size;
}
