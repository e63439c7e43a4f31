/**
 * Prerequisites of `npm start`, `npm test` and the other commands: dependencies that match the lock file, and an
 * up-to-date build. Uses only Node built-ins, since nothing is installed yet when it runs.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { refreshIndexes } from '../build/indexes.mjs';
import { NODE_VERSIONS, npm, root, SHIPPED_NODE_MAJOR, stop } from './project.mjs';

export { root };

/** The inputs of the `dist/` build. */
const sources = ['protocol', 'src', 'console', 'package.json', 'package-lock.json', 'tsconfig.json', 'scripts/build'];

/** Runs `npm ci` if node_modules is missing or does not match package-lock.json. */
export function ensureInstalled() {
  requireNode();
  if (isInstalled()) return;
  console.error('samsa: installing dependencies (npm ci)');
  npm(['ci', '--include=dev'], root);
}

/**
 * Builds `dist/` if it is missing or out of date.
 * With `assetsOnly`, it builds only the worker scripts and the console, which Samsa needs to run from source.
 */
export async function ensureBuilt({ assetsOnly = false } = {}) {
  refreshIndexes();
  const stamp = join(root, 'dist', '.sources');
  const whole = hashOfSources();
  const wanted = assetsOnly ? `assets of ${whole}` : whole;
  if (existsSync(stamp) && [whole, wanted].includes(readFileSync(stamp, 'utf8'))) return;
  const { build } = await import('../build/dist.mjs');
  await build({ assetsOnly });
  writeFileSync(stamp, wanted);
}

function requireNode() {
  const isSupported = Number.parseInt(process.versions.node, 10) >= SHIPPED_NODE_MAJOR;
  if (!isSupported) stop(`Samsa needs Node ${NODE_VERSIONS}, but this is ${process.version}.`);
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

/**
 * @param {import('node:crypto').Hash} hash
 * @param {string} path
 */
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
