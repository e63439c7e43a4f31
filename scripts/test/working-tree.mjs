/** What Git knows about the working tree. Uncommitted changes and new files count. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { root, stop } from '../common/project.mjs';

/**
 * Returns the files that have changed since `base`, or since the branch left it. A moved file counts in both places.
 * @param {string} base
 */
export function changedSince(base) {
  const { status, stdout } = spawnSync('git', ['merge-base', base, 'HEAD'], { cwd: root, encoding: 'utf8' });
  if (status !== 0) {
    stop(`${base} is not a commit that shares history with HEAD. A shallow clone needs \`git fetch --unshallow\`.`);
  }
  const changed = gitPaths('diff', '--name-only', '--no-renames', stdout.trim());
  return [...changed, ...gitPaths('ls-files', '--others', '--exclude-standard')].sort();
}

/**
 * Identifies the Node version and the files.
 * @param {RegExp} [ignored]
 */
export function hashOfTree(ignored) {
  const hash = createHash('sha256').update(process.version);
  for (const path of gitPaths('ls-files', '--cached', '--others', '--exclude-standard').sort()) {
    const counts = !ignored?.test(path) && statSync(join(root, path), { throwIfNoEntry: false })?.isFile();
    if (counts) hash.update(`\0${path}\0`).update(readFileSync(join(root, path)));
  }
  return hash.digest('hex');
}

/**
 * @param {string} command
 * @param {string[]} args
 */
function gitPaths(command, ...args) {
  const output = execFileSync('git', [command, '-z', ...args], { cwd: root, encoding: 'utf8', maxBuffer: Infinity });
  return output.split('\0').filter(Boolean);
}
