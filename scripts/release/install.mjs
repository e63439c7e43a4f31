/**
 * Installs the tools that are needed only for packaging and releases. They are installed from their own lock files on
 * first use, so that they do not slow down `npm test`.
 */
import { createHash } from 'node:crypto';
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cached, npm, root } from '../common/project.mjs';

/**
 * Runs `npm ci` in a cache directory, and returns that directory.
 * @param {string} name
 * @param {string} source contains the `package.json` and its lock file
 * @param {string[]} args arguments for `npm ci`; different arguments need a different `name`
 */
export function installed(name, source, args = []) {
  const lock = readFileSync(join(source, 'package-lock.json'));
  return cached(name, createHash('sha256').update(lock).digest('hex'), (directory) => {
    for (const file of ['package.json', 'package-lock.json']) copyFileSync(join(source, file), join(directory, file));
    npm(['ci', '--ignore-scripts', '--no-bin-links', ...args], directory);
  });
}

export function releaseTools() {
  return installed('tools', join(root, 'scripts', 'release', 'tools'));
}
