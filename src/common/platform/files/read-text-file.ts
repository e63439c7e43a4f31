/** Reads a user's files from the real disk, even if the broker uses an in-memory file system. */
import { createReadStream } from 'node:fs';
import { glob, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeText, utf8Chunks } from '../decode-text.ts';
import { extensionOf } from '../file-extension.ts';

/** Rejects with `EncodingError` if the file is not valid text. */
export async function readTextFile(path: string): Promise<string> {
  return decodeText(await readFile(path), path);
}

/** Reads the files in a directory that match a glob pattern and have the extension. One that is not text is left out. */
export async function readTextFiles(
  directory: string,
  pattern: string,
  extension: string,
): Promise<{ path: string; text: string }[]> {
  const files = [];
  for await (const name of glob(pattern, { cwd: directory })) {
    if (extensionOf(name) !== extension) continue;
    const path = join(directory, name);
    const text = await readTextFile(path).catch(() => undefined);
    if (text !== undefined) files.push({ path, text });
  }
  return files;
}

export async function isFile(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => undefined);
  return stats?.isFile() === true;
}

export function readBinaryFile(path: string): Promise<Buffer> {
  return readFile(path);
}

/** Reads a file in chunks, as if it had been saved as UTF-8 without a byte order mark. */
export function readUtf8Chunks(path: string): AsyncIterable<Buffer> {
  return utf8Chunks(createReadStream(path), path);
}
