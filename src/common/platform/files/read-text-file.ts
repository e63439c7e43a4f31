/** Reads a user's files from the real disk, even if the broker uses an in-memory file system. */
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { decodeText, utf8Chunks } from '../decode-text.ts';

/** Rejects with `EncodingError` if the file is not valid text. */
export async function readTextFile(path: string): Promise<string> {
  return decodeText(await readFile(path), path);
}

export function readBinaryFile(path: string): Promise<Buffer> {
  return readFile(path);
}

/** Reads a file in chunks, as if it had been saved as UTF-8 without a byte order mark. */
export function readUtf8Chunks(path: string): AsyncIterable<Buffer> {
  return utf8Chunks(createReadStream(path), path);
}
