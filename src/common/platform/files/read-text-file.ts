import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

/**
 * Reads a user-supplied text file from the real disk, even if the broker uses an in-memory file system. Rejects if the
 * file is not valid UTF-8.
 */
export async function readTextFile(path: string): Promise<string> {
  return new TextDecoder('utf-8', { fatal: true }).decode(await readFile(path));
}

/** Reads the lines of a file as bytes, so that the caller can report the line that is not valid text. */
export function readLinesSync(path: string): Buffer[] {
  const withoutBom = readFileSync(path, 'latin1').replace(/^\xef\xbb\xbf/, '');
  return withoutBom.split('\n').map((line) => Buffer.from(line, 'latin1'));
}
