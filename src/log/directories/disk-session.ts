/**
 * Remembers whether writes can have been lost since a directory was last used. A killed process loses none, because they
 * are in the operating system's cache. After a power failure, or on a copy of the disk, any of the unflushed ones may be
 * missing. So the directory has a file that names the running system and the mounted disk.
 */
import { type FileSystem, isOfFileSystem } from '../../platform/files/file-system.ts';

export const DISK_SESSION = '.disk-session';

/** Returns whether everything is there that was ever written to the directory. To be called before it is written to. */
export async function resumeSession(fs: FileSystem, directory: string): Promise<boolean> {
  const path = `${directory}/${DISK_SESSION}`;
  const session = fs.session(directory);
  const before = fs.startup.readFile(path)?.toString();
  if (session !== undefined && before === session) return true;
  // If it is lost, the next start is only more careful. So it need not be flushed, and a full disk is no reason to stop.
  await fs.writeFile(path, session ?? '').catch((error: unknown) => {
    if (!isOfFileSystem(error)) throw error;
  });
  return false;
}
