import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/**
 * The path of a build artifact in the package; `undefined` if it is not installed. Works from the sources, from
 * `dist/`, and from a bundle if the package is installed beside it.
 */
export function packageFile(path: string): string | undefined {
  try {
    const file = join(dirname(createRequire(import.meta.url).resolve('samsa/package.json')), path);
    return existsSync(file) ? file : undefined;
  } catch {
    return undefined;
  }
}

/** Reads a build artifact located by `packageFile`. */
export async function readPackageFile(path: string): Promise<Buffer | undefined> {
  const file = packageFile(path);
  return file === undefined ? undefined : readFile(file);
}
