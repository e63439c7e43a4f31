/** What the build needs from its surroundings: the repository root, npm and a cache. Uses only Node built-ins. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..');

/**
 * Runs npm in a directory, and exits if it fails.
 * @param {string[]} given
 * @param {string} cwd
 */
export function npm(given, cwd) {
  const args = [...given, '--no-audit', '--no-fund', '--loglevel=warn'];
  // When this script is run through npm, `npm_execpath` holds the path of that npm. Otherwise, use the npm on the PATH.
  const cli = process.env.npm_execpath;
  const viaNpm = cli !== undefined && /npm-cli\.[cm]?js$/.test(cli);
  const command = viaNpm ? process.execPath : process.platform === 'win32' ? 'npm.cmd' : 'npm';
  // Redirect npm's output to stderr, because stdout is reserved for the output of the user's command, such as the
  // broker log or the test summary.
  /** @type {import('node:child_process').StdioOptions} */
  const stdio = ['ignore', 2, 2];
  const done = spawnSync(command, viaNpm ? [cli, ...args] : args, {
    cwd,
    // Turn off npm's dry-run option, which this process inherits when it is run as a script by `npm pack --dry-run`.
    env: { ...process.env, npm_config_dry_run: 'false' },
    stdio,
    shell: !viaNpm && command !== 'npm',
  });
  if (done.error !== undefined) throw done.error;
  if (done.status !== 0) {
    stop(`npm ${given[0]} failed (exit code ${done.status ?? done.signal}); its output above explains why.`);
  }
}

/**
 * Returns the cache directory for `key`, calling `fill` to populate it on first use. Safe to call from several
 * processes concurrently. `npm ci` clears the cache.
 * @param {string} name
 * @param {string} key
 * @param {(directory: string) => unknown} fill
 */
export async function cached(name, key, fill) {
  const directory = join(root, 'node_modules', '.cache', 'samsa', `${name}-${key.slice(0, 16)}`);
  if (existsSync(directory)) return directory;
  const unfinished = `${directory}.${process.pid}`;
  mkdirSync(unfinished, { recursive: true });
  try {
    await fill(unfinished);
    renameSync(unfinished, directory);
  } catch (failure) {
    if (!existsSync(directory)) throw failure;
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return directory;
}

/**
 * @param {string} sentence
 * @returns {never}
 */
export function stop(sentence) {
  console.error(`samsa: ${sentence}`);
  process.exit(1);
}

/** The range of `engines` in words. */
export const NODE_VERSIONS = '26.14 or later';
/** The Node inside the executables (ADR 0050). The code must run on it, so only older versions are refused. */
export const SHIPPED_NODE_MAJOR = 24;
