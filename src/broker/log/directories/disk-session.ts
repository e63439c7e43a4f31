/**
 * Detects whether writes may have been lost since a directory was last used. Killing the process loses no writes,
 * because they are already in the page cache. After a power failure, or on a copy of the disk, any unflushed write may
 * be missing. To tell these cases apart, the directory contains a file that identifies the current session, meaning the
 * OS boot and the disk mount. The file's optional second line is the broker epoch up to which the logs are complete
 * (ADR 0089).
 */
import { type FileSystem, isFileSystemError } from '../../../common/platform/files/file-system.ts';
import { NO_BROKER_EPOCH } from './clean-shutdown.ts';

export const DISK_SESSION = '.disk-session';

/** Whether all earlier writes to the directory are known to have survived. */
export function isSameSession(fs: FileSystem, directory: string): boolean {
  return linesOfSession(fs, directory) !== undefined;
}

/**
 * Returns the lines of the session file, or undefined if the file was not written during the current OS boot and disk
 * mount.
 */
function linesOfSession(fs: FileSystem, directory: string): string[] | undefined {
  const session = fs.session(directory);
  if (session === undefined) return undefined;
  const lines = fs.startup.readFile(`${directory}/${DISK_SESSION}`)?.toString().split('\n');
  return lines?.[0] === session ? lines : undefined;
}

/** The broker epoch of the previous process, if all of its writes are known to have survived; otherwise −1. */
export function epochOfSession(fs: FileSystem, directory: string): number {
  const [, epoch = '', end] = linesOfSession(fs, directory) ?? [];
  // Require the final newline. Without it, the write may have been cut short in the middle of the number.
  return /^\d+$/.test(epoch) && end === '' ? Number(epoch) : NO_BROKER_EPOCH;
}

/**
 * Records in the session file that the logs contain everything written during this broker epoch. This information is
 * valid only until the machine reboots or the disk is remounted.
 */
export async function recordEpoch(fs: FileSystem, directory: string, brokerEpoch: number): Promise<void> {
  if (fs.detectsRemount(directory)) await writeSession(fs, directory, `\n${brokerEpoch}\n`);
}

/** Undoes `recordEpoch`. Rejects if the file can be neither rewritten nor removed. */
export async function forgetEpoch(fs: FileSystem, directory: string): Promise<void> {
  if (!(await writeSession(fs, directory))) await fs.remove(`${directory}/${DISK_SESSION}`);
}

/** Call this after a disk failure. Linux discards writes that it failed to flush, even without a reboot. */
export function endSession(fs: FileSystem, directory: string): Promise<void> {
  return fs.remove(`${directory}/${DISK_SESSION}`);
}

/**
 * Writes the session file for the current OS boot and disk mount. Call this only after all logs in the directory have
 * been recovered. Otherwise, if startup were interrupted, the next startup would mistake writes lost in a power failure
 * for disk corruption, and would keep the records that follow them.
 */
export async function recordSession(fs: FileSystem, directory: string): Promise<void> {
  if (!isSameSession(fs, directory)) await writeSession(fs, directory);
}

/**
 * Writes the session file and returns whether that succeeded. If the file is lost, the next startup is merely more
 * cautious, so the file is not flushed and a full disk is not treated as fatal.
 */
async function writeSession(fs: FileSystem, directory: string, suffix = ''): Promise<boolean> {
  try {
    await fs.writeFile(`${directory}/${DISK_SESSION}`, `${fs.session(directory) ?? ''}${suffix}`);
    return true;
  } catch (error) {
    if (!isFileSystemError(error)) throw error;
    return false;
  }
}
