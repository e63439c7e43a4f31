/**
 * Collects the contents of a single executable: the Node binary, and the Samsa package with its dependencies as npm
 * would install them on the target platform.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { root } from '../common/bootstrap.mjs';
import { installed } from './install.mjs';
import { thirdPartyLicenses } from './licenses.mjs';
import { manifest } from './manifest.mjs';
import { targetNamed } from './targets.mjs';

/** @typedef {{ name: string, files: Map<string, Buffer> }} Program */

export const { version } = manifest;

/** The files of a program that must accompany every copy of it. */
export const LEGAL_FILES = ['LICENSE', 'NOTICE', 'THIRD-PARTY-LICENSES.txt'];

/**
 * Files left out of the executable: type declarations, CommonJS entry points, browser builds, and musl builds (the
 * bundled Node needs glibc).
 */
const UNNEEDED = /\.(d\.[cm]?ts|map)$|\/README\.md$|\/\.[^/]*$|^dist\/(.*\/)?index\.cjs$|\/dist\/(web|esm)\/|[/-]musl/;
const IMPORT = `require('./confine.cjs');
module.exports = (path) => import(require('node:url').pathToFileURL(path));
`;

/**
 * @param {string} target
 * @returns the `directory` of Node's package for the target, its `binary` and its `version`
 */
export async function nodeOf(target) {
  const { os, cpu, node } = targetNamed(target);
  const source = join(root, 'scripts', 'release', 'node');
  const directory = join(await installed(node, source, [`--os=${os}`, `--cpu=${cpu}`]), 'node_modules', node);
  const { version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  return { directory, version, binary: join(directory, 'bin', os === 'win32' ? 'node.exe' : 'node') };
}

/**
 * @param {string} target
 * @returns {Promise<Program>} `files`, which maps paths to contents, and a `name` that changes with the contents
 */
export async function programOf(target) {
  const { os, cpu } = targetNamed(target);
  const only = ['--omit=dev', `--os=${os}`, `--cpu=${cpu}`, '--libc=glibc'];
  const dependencies = await installed(`dependencies-${target}`, root, only);
  // Node's Windows package has no license file, so use the Linux one.
  const withLicense = await nodeOf(os === 'win32' ? 'linux-x64' : target);
  const packages = new Map(filesIn(dependencies, 'node_modules'));
  const licenses = thirdPartyLicenses(packages, readFileSync(join(withLicense.directory, 'LICENSE'), 'utf8'));
  const files = new Map([
    ...filesIn(root, 'dist'),
    ...packages,
    ['package.json', readFileSync(join(root, 'package.json'))],
    ['LICENSE', readFileSync(join(root, 'LICENSE'))],
    ['NOTICE', readFileSync(join(root, 'NOTICE'))],
    ['THIRD-PARTY-LICENSES.txt', Buffer.from(licenses)],
    ['import.cjs', Buffer.from(IMPORT)],
    ['confine.cjs', readFileSync(join(import.meta.dirname, 'confine.cjs'))],
  ]);
  const hash = createHash('sha256');
  for (const [path, content] of files) hash.update(`${path}\0${content.length}\0`).update(content);
  return { name: `${version}-${hash.digest('hex').slice(0, 12)}`, files };
}

/**
 * @param {string} base
 * @param {string} folder
 * @returns {[path: string, content: Buffer][]}
 */
function filesIn(base, folder) {
  return readdirSync(join(base, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(base, join(parentPath, name)).replaceAll(sep, '/'))
    .filter((path) => !UNNEEDED.test(path))
    .sort()
    .map((path) => [path, readFileSync(join(base, path))]);
}
