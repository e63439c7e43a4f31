/**
 * Selects the entries of the manifest that a change can break. For source code and docs, an entry's `covers` decides.
 * For test code, its files do: it depends on what they import or name, and on the programs and data that lie beside
 * that, such as a suite's Java classes.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { SHARED } from '../../test/manifest.ts';
import { root } from '../common/project.mjs';
import { entries, filesOf } from './tiers.mjs';

/** @import { Runnable } from './tiers.mjs' */

/** Every script imports the manifest, but a new or changed entry breaks no other. */
const TEST_CODE = /^(test|compat-tests|scripts|bench)\/(?!manifest\.ts$)/;
const MODULE = /\.(ts|mjs)$/;
const IMPORT = /(?:from |import |import\()'(\.[^']+)'/g;
/** A string such as `'clients/librdkafka'` or `'worker.mjs'`. */
const NAMED_PATH = /'(\w[\w-]*[/.][\w./-]*\w)'/g;

/** @type {Map<string, string[]>} */
const dependencies = new Map();
/** @type {Map<Runnable, Set<string>>} */
const testCode = new Map();

/**
 * Returns the entries that depend on a file, which may have been deleted.
 * @param {string} file a path from the repository's root, with forward slashes
 */
export function entriesAffectedBy(file) {
  return entries.filter(
    (entry) => isCovered(file, [...SHARED, ...entry.covers, ...entry.runners]) || usesTestCode(entry, file),
  );
}

/**
 * A README is no part of its folder's code, so a path covers it only by naming it.
 * @param {string} file
 * @param {readonly string[]} paths folders, files and globs
 */
export function isCovered(file, paths) {
  if (isReadme(file)) return paths.includes(file) || (paths.includes('docs') && file.startsWith('docs/'));
  return paths.some((path) => {
    const globAt = path.search(/[*{]/);
    if (globAt === -1) return file === path || file.startsWith(`${path}/`);
    return file.startsWith(path.slice(0, globAt)) && posix.matchesGlob(file, path);
  });
}

/** @param {string} file */
function isReadme(file) {
  return posix.basename(file) === 'README.md';
}

/**
 * @param {Runnable} entry
 * @param {string} file
 */
function usesTestCode(entry, file) {
  if (!TEST_CODE.test(file) || isReadme(file)) return false;
  const used = testCodeOf(entry);
  if (used.has(file)) return true;
  if (file.endsWith('.test.ts')) return false;
  if (isCovered(file, [...used])) return true;
  if (file.endsWith('.ts')) return false;
  const folder = nearestModules(posix.dirname(file));
  return [...used].some((path) => posix.dirname(path) === folder);
}

/**
 * The entry's files, and the test code and folders that they depend on, directly or not.
 * @param {Runnable} entry
 */
function testCodeOf(entry) {
  let used = testCode.get(entry);
  if (used === undefined) {
    used = new Set(filesOf(entry.files));
    for (const path of used) for (const dependency of dependenciesOf(path)) used.add(dependency);
    testCode.set(entry, used);
  }
  return used;
}

/** @param {string} path */
function dependenciesOf(path) {
  if (!MODULE.test(path) || !existsSync(join(root, path))) return [];
  let found = dependencies.get(path);
  if (found === undefined) {
    const source = readFileSync(join(root, path), 'utf8');
    const folder = posix.dirname(path);
    const imported = Array.from(source.matchAll(IMPORT), ([, name = '']) => posix.join(folder, name));
    const bases = path.startsWith('compat-tests/') ? [folder, 'compat-tests'] : [folder];
    const named = [...source.matchAll(NAMED_PATH)].flatMap(([, name = '']) =>
      bases.map((base) => posix.join(base, name)),
    );
    // A module counts even if it is missing, because the change may have deleted or moved it.
    found = [...imported, ...named].filter(
      (each) => TEST_CODE.test(each) && (MODULE.test(each) || existsSync(join(root, each))),
    );
    dependencies.set(path, found);
  }
  return found;
}

/**
 * Returns the folder, or the closest one above it, that has TypeScript files.
 * @param {string} folder
 * @returns {string}
 */
function nearestModules(folder) {
  const names = existsSync(join(root, folder)) ? readdirSync(join(root, folder)) : [];
  return folder === '.' || names.some((name) => name.endsWith('.ts')) ? folder : nearestModules(posix.dirname(folder));
}
