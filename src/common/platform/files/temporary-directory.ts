import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface TemporaryDirectory {
  readonly path: string;
  remove(): Promise<void>;
}

/** Creates an empty directory in the system's temporary directory. */
export async function temporaryDirectory(prefix: string): Promise<TemporaryDirectory> {
  const path = await mkdtemp(join(tmpdir(), prefix));
  // Retry, because on Windows a virus scanner may have a file open.
  return { path, remove: () => rm(path, { recursive: true, force: true, maxRetries: 10 }) };
}
