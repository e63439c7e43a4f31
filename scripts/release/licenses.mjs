/**
 * Collects the licenses of all third-party code in a single executable, and fails if one is missing. A package's license
 * file does not cover the libraries that are compiled into its binaries, so `native-licenses.txt` has those.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { licensesOf, packagesOf, SEPARATOR } from '../build/packages.mjs';
import { root } from '../common/project.mjs';

/**
 * The libraries in each package's binaries, other than Rust crates, which are found in the binaries themselves.
 * @type {Record<string, string[]>}
 */
const COMPILED_IN = {
  '@bokuweb/zstd-wasm': ['zstd', 'divsufsort', 'emscripten', 'musl'],
  '@foxglove/wasm-lz4': ['liblz4', 'emscripten', 'musl'],
  '@node-rs/crc32': ['rust', 'mimalloc'],
  '@node-rs/xxhash': ['rust', 'mimalloc'],
  // Its package has the licenses of the headers that it includes.
  koffi: [],
  'lz4-napi': ['rust', 'mimalloc'],
  snappy: ['rust'],
};

const BINARY = /\.(node|wasm|dll|dylib|so)$/;
/** A Rust binary has the source paths of its crates for panic messages. Crates that cannot panic leave no trace. */
const CRATE_PATH = /(?:crates\.io-[0-9a-f]+|rust[/\\]deps)[/\\]([\w-]+?)-\d+\.\d+\.\d+/g;

/**
 * @param {Map<string, Buffer>} installed the files of the installed packages, by path
 * @param {string} nodeLicense
 */
export function thirdPartyLicenses(installed, nodeLicense) {
  const native = readFileSync(join(import.meta.dirname, 'native-licenses.txt'), 'utf8');
  for (const [path, content] of installed) {
    if (!BINARY.test(path)) continue;
    const missing = librariesIn(path, content).find((name) => !native.includes(`\n${name}: `));
    if (missing !== undefined) {
      throw new Error(`${path} contains ${missing}. Add its license to scripts/release/native-licenses.txt.`);
    }
  }

  const bundled = readFileSync(join(root, 'dist', 'THIRD-PARTY-LICENSES.txt'), 'utf8');
  const packages = packagesOf([...installed.keys()]).map(mainPackageOf);
  return [bundled, licensesOf(packages), native, `Node.js\n\n${nodeLicense}`].join(SEPARATOR);
}

/**
 * @param {string} path
 * @param {Buffer} binary
 */
function librariesIn(path, binary) {
  const [directory = ''] = packagesOf([path]);
  const known = COMPILED_IN[mainPackageOf(directory).replace('node_modules/', '')];
  if (known === undefined) {
    throw new Error(`${path} is a new binary. List the libraries in it in scripts/release/licenses.mjs.`);
  }

  const crates = [...binary.toString('latin1').matchAll(CRATE_PATH)].flatMap(([, name]) => name ?? []);
  return [...known, ...crates];
}

/**
 * A package with one platform's binary has no license file. That is in the package that optionally depends on it.
 * @param {string} directory a path in the lock file
 */
function mainPackageOf(directory) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  if (packages[directory]?.os === undefined) return directory;

  const name = directory.replace('node_modules/', '');
  return Object.keys(packages).find((path) => path !== '' && packages[path].optionalDependencies?.[name]) ?? directory;
}
