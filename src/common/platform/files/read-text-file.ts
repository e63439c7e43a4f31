import { readFile } from 'node:fs/promises';

/**
 * Reads a user-supplied text file from the real disk, even if the broker uses an in-memory file system. Rejects if the
 * file is not valid UTF-8.
 */
export async function readTextFile(path: string): Promise<string> {
  return new TextDecoder('utf-8', { fatal: true }).decode(await readFile(path));
}
