import { readFile } from 'node:fs/promises';

/** Reads a user's UTF-8 file from the real disk, even if the broker runs in memory. Rejects for other encodings. */
export async function readTextFile(path: string): Promise<string> {
  return new TextDecoder('utf-8', { fatal: true }).decode(await readFile(path));
}
