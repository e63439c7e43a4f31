/**
 * `npm test`: installs, builds and runs vitest. Always ends with `N passed, N failed`, even after a crash. Arguments go
 * to vitest: `npm test -- test/broker/log`.
 *
 * One of these may come first:
 *
 *   --slow        the files that take longest (`slowTests` in `test/manifest.ts`)
 *   --long        the cases that the gate leaves out (`test/support/long.ts`)
 *   --disk NAME   selects a disk profile (`test/support/disk-profiles/profiles.ts`)
 *   --properties  the property-based tests, with a new seed
 */

import { randomInt } from 'node:crypto';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { ensureInstalled, root } from './common/bootstrap.mjs';
import { runVitest } from './test/vitest.mjs';

ensureInstalled();

const folder = mkdtempSync(join(inMemory() ?? tmpdir(), 'samsa-test-'));
// Make the folder readable by everyone, because some tests run programs as another user.
chmodSync(folder, 0o755);
const isLong = process.argv[2] === '--long';
const isSlow = process.argv[2] === '--slow';
const args = process.argv.slice(isLong || isSlow ? 3 : 2);
if (args[0] === '--disk') [, process.env.SAMSA_TEST_DISK] = args.splice(0, 2);
const namesTests = () => args.some((arg) => !arg.startsWith('-'));
if (isLong && !namesTests()) args.unshift(...testsWith(/\btags:/));
if (args[0] === '--properties') {
  args.splice(0, 1, ...testsWith(/'fast-check'/));
  process.env.PROPERTY_SEED ??= String(randomInt(2 ** 31));
}
const temporary = process.platform === 'win32' ? { TEMP: folder } : { TMPDIR: folder };
runVitest([`--reporter=${join(root, 'scripts', 'test', 'quiet-reporter.mjs')}`, ...args], {
  ...temporary,
  ...(isLong ? { SAMSA_TEST_LONG: '1' } : {}),
  SAMSA_TEST_FILES: isSlow ? 'slow' : namesTests() ? 'all' : 'fast',
});
rmSync(folder, { recursive: true, force: true, maxRetries: 10 });

/**
 * Returns `/dev/shm` if it has enough free space. An in-memory file system speeds up the tests, which start hundreds of
 * brokers that each flush their files several times.
 */
function inMemory() {
  // Under Wine, the path gets a drive letter.
  const path = resolve('/dev/shm');
  if (!existsSync(path)) return undefined;
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize > 4 * 1024 ** 3 ? path : undefined;
}

/**
 * Returns the test files whose source matches. Leaving out the others saves vitest from loading them only to skip all of
 * their tests.
 * @param {RegExp} pattern
 */
function testsWith(pattern) {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => join('test', name))
    .filter((path) => pattern.test(readFileSync(join(root, path), 'utf8')));
}
