/**
 * Prerequisites of `npm start`, `npm test` and the other commands: dependencies that match the lock file, and an
 * up-to-date build. Uses only Node built-ins, since nothing is installed yet when it runs.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { refreshIndexes } from './indexes.mjs';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** The inputs of the `dist/` build. */
const sources = [
  'protocol',
  'src',
  'console',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'scripts/build',
  'scripts/build.mjs',
  'scripts/build-console.mjs',
];

/** Runs `npm ci` if node_modules is missing or does not match package-lock.json. */
export function ensureInstalled() {
  requireNode();
  if (isInstalled()) return;
  console.error('samsa: installing dependencies (npm ci)');
  npm(['ci', '--include=dev'], root);
}

/** Runs npm in a directory, and exits if it fails. */
export function npm(given, cwd) {
  const args = [...given, '--no-audit', '--no-fund', '--loglevel=warn'];
  // When this script is run through npm, `npm_execpath` holds the path of that npm. Otherwise, use the npm on the PATH.
  const cli = process.env.npm_execpath;
  const viaNpm = cli !== undefined && /npm-cli\.[cm]?js$/.test(cli);
  const command = viaNpm ? process.execPath : process.platform === 'win32' ? 'npm.cmd' : 'npm';
  // Redirect npm's output to stderr, because stdout is reserved for the output of the user's command, such as the
  // broker log or the test summary.
  const stdio = ['ignore', 2, 2];
  const done = spawnSync(command, viaNpm ? [cli, ...args] : args, {
    cwd,
    // Turn off npm's dry-run and global options, which this process inherits when it is run as a script by `npm pack
    // --dry-run` or `npm install --global .`.
    env: { ...process.env, npm_config_dry_run: 'false', npm_config_global: 'false' },
    stdio,
    shell: !viaNpm && command !== 'npm',
  });
  if (done.error !== undefined) throw done.error;
  if (done.status !== 0)
    stop(`npm ${given[0]} failed (exit code ${done.status ?? done.signal}); its output above explains why.`);
}

/** Builds `dist/` if it is missing or out of date. */
export async function ensureBuilt() {
  refreshIndexes();
  const stamp = join(root, 'dist', '.sources');
  const wanted = hashOfSources();
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted) return;
  const { build } = await import('./build.mjs');
  await build();
  writeFileSync(stamp, wanted);
}

/**
 * Returns the cache directory for `key`, calling `fill` to populate it on first use. Safe to call from several
 * processes concurrently. `npm ci` clears the cache.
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

function requireNode() {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (major < 20 || (major === 20 && minor < 19)) stop(`Samsa needs Node 20.19 or newer; this is ${process.version}.`);
}

/** Compares npm's record of what it installed with the lock file, package by package. */
function isInstalled() {
  const record = join(root, 'node_modules', '.package-lock.json');
  if (!existsSync(record)) return false;
  const installed = JSON.parse(readFileSync(record, 'utf8')).packages;
  const wanted = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages;
  return Object.entries(wanted).every(([path, { version, integrity, optional, devOptional }]) => {
    if (path === '') return true;
    const found = installed[path];
    if (found === undefined) return optional === true || devOptional === true; // An optional package may be missing, such as the binary for another platform.
    return found.version === version && found.integrity === integrity;
  });
}

function hashOfSources() {
  const hash = createHash('sha256');
  for (const source of sources) addToHash(hash, source);
  return hash.digest('hex');
}

function addToHash(hash, path) {
  const full = join(root, path);
  if (!existsSync(full)) return;
  const entries = /\.[a-z]+$/.test(path) ? null : readdirSync(full, { withFileTypes: true });
  if (entries === null) {
    hash.update(`${path}\0`).update(readFileSync(full));
    return;
  }
  for (const { name } of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) addToHash(hash, `${path}/${name}`);
}

function stop(sentence) {
  console.error(`samsa: ${sentence}`);
  process.exit(1);
}
