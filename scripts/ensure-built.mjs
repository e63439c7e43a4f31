/**
 * vitest's global setup. The build runs in a child process, since vitest would otherwise transform the build scripts
 * too.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

export function setup() {
  execFileSync(process.execPath, [join(import.meta.dirname, 'build.mjs')], { stdio: 'inherit' });
}
