/**
 * Remembers whether writes can have been lost since a directory was last used. A killed process loses none, because they
 * are in the operating system's cache. After a power failure, or on a copy of the disk, any of the unflushed ones may be
 * missing. So the directory has a file that names the running system and the mounted disk.
 */
import { type FileSystem, isOfFileSystem } from '../../../common/platform/files/file-system.ts';

export const DISK_SESSION = '.disk-session';

/** Whether everything is there that was ever written to the directory. */
export function isSameSession(fs: FileSystem, directory: string): boolean {
  const session = fs.session(directory);
  return session !== undefined && fs.startup.readFile(`${directory}/${DISK_SESSION}`)?.toString() === session;
}

/**
 * Call it only after all logs in the directory are recovered. Otherwise the start after an interrupted one would take the writes
 * that a power failure has lost for bit rot, and keep the records behind them.
 */
export async function recordSession(fs: FileSystem, directory: string): Promise<void> {
  if (isSameSession(fs, directory)) return;
  // If it is lost, the next start is only more careful. So it need not be flushed, and a full disk is no reason to stop.
  await fs.writeFile(`${directory}/${DISK_SESSION}`, fs.session(directory) ?? '').catch((error: unknown) => {
    if (!isOfFileSystem(error)) throw error;
  });
}
