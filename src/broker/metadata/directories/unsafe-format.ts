/** Prevents a node from formatting a directory that is used for something else (ADR 0068), or an empty mount point. */
import { join, sep } from 'node:path';
import { hasSafeguard, offSwitch, type SafeguardConfig } from '../../../common/config/safeguards.ts';
import { type FileSystem, isFileSystemError, replacedBy } from '../../../common/platform/files/file-system.ts';
import { someOf } from '../../../common/text/wording.ts';
import { wasUsed } from '../../log/directories/found-logs.ts';
import { METADATA_DIRECTORY } from '../../raft/raft-log.ts';
import { NEW_DIRECTORY_ID } from './data-directories.ts';
import { DirectoryError, META_PROPERTIES, readMetaProperties } from './meta-properties.ts';

/** Non-hidden entries that file systems, file servers and file managers create on an empty volume. */
const ON_EMPTY_VOLUMES: ReadonlySet<string> = new Set([
  'lost+found',
  'System Volume Information',
  '$RECYCLE.BIN',
  'desktop.ini',
  'Thumbs.db',
  '@eaDir',
  '#recycle',
  '#snapshot',
  '~snapshot',
]);
/** Entries left behind when formatting by Samsa or Apache Kafka is interrupted. */
const FORMAT_LEFTOVERS: ReadonlySet<string> = new Set([
  META_PROPERTIES,
  NEW_DIRECTORY_ID,
  METADATA_DIRECTORY,
  'bootstrap.checkpoint',
]);
/** Hidden files, and the file in which the start scripts of some Compose files keep the cluster ID. */
const HARMLESS = /^\.|^cluster[-_.]?id(?:\.txt)?$/i;
const MAX_NAMED = 3;

/**
 * Throws `DirectoryError` if a directory is unformatted and must stay so. Call this before writing anything, even a lock
 * file. Unreadable directories are skipped here; they cause an error later, when they are opened.
 * @param paths all of the node's directories, which may be nested
 * @param isOwn returns true for the names of additional entries that the caller creates
 */
export function refuseUnsafeFormat(
  fs: FileSystem,
  paths: readonly string[],
  config: SafeguardConfig,
  isOwn: (name: string) => boolean = () => false,
): void {
  if (hasSafeguard(config, 'missing-volumes')) refuseUnmounted(fs, paths);
  refuseForeignContent(fs, paths, isOwn);
}

/** A volume that is mounted later would hide the records that were written to its mount point. */
function refuseUnmounted(fs: FileSystem, paths: readonly string[]): void {
  for (const path of new Set(paths)) {
    const point = fs.missingMount(path);
    if (point === undefined || readMetaProperties(fs, path) !== undefined) continue;
    throw new DirectoryError(
      `refusing to format ${path}, because /etc/fstab lists ${point}, which is not mounted. Nothing was changed. ` +
        `Mount it, or remove it from /etc/fstab; ${offSwitch('missing-volumes')}`,
    );
  }
}

/** Refuses a directory that contains files, but has never been formatted or used by a broker. */
function refuseForeignContent(fs: FileSystem, paths: readonly string[], isOwn: (name: string) => boolean): void {
  for (const path of paths) {
    const leadsToAnother = (name: string): boolean =>
      paths.some((other) => (other + sep).startsWith(join(path, name) + sep));
    const foreign = unexpectedEntries(fs, path).filter((name) => !isOwn(name) && !leadsToAnother(name));
    if (foreign.length === 0) continue;
    throw new DirectoryError(
      `refusing to format ${path}, which contains files that do not belong to a broker: ${someOf(foreign.sort(), MAX_NAMED)}. ` +
        `Nothing was changed. Set log.dirs and metadata.log.dir to empty or new directories, such as ${join(path, 'samsa-data')}`,
    );
  }
}

function unexpectedEntries(fs: FileSystem, path: string): string[] {
  try {
    const names = fs.startup.list(path).map(({ name }) => name);
    if (names.includes(META_PROPERTIES) || wasUsed(fs, path)) return [];
    return names.filter(
      (name) => !HARMLESS.test(name) && !ON_EMPTY_VOLUMES.has(name) && !FORMAT_LEFTOVERS.has(replacedBy(name) ?? name),
    );
  } catch (error) {
    if (!isFileSystemError(error)) throw error;
    return [];
  }
}
