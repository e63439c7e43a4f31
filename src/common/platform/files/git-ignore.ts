import { writeFileSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';

/**
 * Adds a `.gitignore` to each data directory that lies below the working directory, which is usually a project. An
 * existing file stays as it is.
 */
export function ignoreInGit(directories: readonly string[]): void {
  for (const directory of directories) {
    try {
      if (resolve(directory).startsWith(process.cwd() + sep)) {
        writeFileSync(join(directory, '.gitignore'), '# Created by Samsa.\n*\n', { flag: 'wx' });
      }
    } catch {
      // The file exists, or the disk has a problem that the broker reports itself.
    }
  }
}
