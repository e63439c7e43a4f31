/**
 * Detects whether writes may have been lost since a directory was last used. Killing the process loses none, because
 * they are in the page cache. After a power failure, or on a copy of the disk, any unflushed write may be missing. So
 * the directory has a file that identifies the current OS boot and disk mount.
 */
import { type FileSystem, isFileSystemError } from '../../../common/platform/files/file-system.ts';

export const DISK_SESSION = '.disk-session';

/** Whether all earlier writes to the directory are known to have survived. */
export function isSameSession(fs: FileSystem, directory: string): boolean {
  const session = fs.session(directory);
  return session !== undefined && fs.startup.readFile(`${directory}/${DISK_SESSION}`)?.toString() === session;
}

/**
 * Call this only after all logs in the directory are recovered. Otherwise, after an interrupted startup, the next one
 * would mistake writes lost in a power failure for bit rot, and keep the records that follow them.
 */
export async function recordSession(fs: FileSystem, directory: string): Promise<void> {
  if (isSameSession(fs, directory)) return;
  // Losing this file only makes the next recovery more conservative, so it is not flushed, and a full disk is not
  // fatal.
  await fs.writeFile(`${directory}/${DISK_SESSION}`, fs.session(directory) ?? '').catch((error: unknown) => {
    if (!isFileSystemError(error)) throw error;
  });
}
