/**
 * Builds `dist/console/`: the console with all its libraries bundled, precompressed so that the broker never has to
 * compress it. File names contain a content hash, so browsers can cache them. Fails if the console exceeds its size
 * budget.
 */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { cached, root } from '../common/project.mjs';
import { licensesOf, packagesOf } from './packages.mjs';

/** The limit for the total gzipped size of all files. */
const MAX_COMPRESSED_BYTES = 350_000;
/** The files that affect the result without being imported. */
const OTHER_INPUTS = [
  'console/index.html',
  'package-lock.json',
  'scripts/build/console.mjs',
  'scripts/build/packages.mjs',
];

/** @satisfies {import('esbuild').BuildOptions} */
const settings = {
  absWorkingDir: root,
  entryPoints: { main: 'console/main.tsx', icon: 'console/icon.svg' },
  outdir: 'dist/console',
  entryNames: '[name]-[hash]',
  chunkNames: '[name]-[hash]',
  bundle: true,
  splitting: true,
  minify: true,
  format: 'esm',
  target: 'es2022',
  jsx: 'automatic',
  loader: { '.svg': 'copy' },
  define: { 'process.env.NODE_ENV': '"production"' },
  legalComments: 'none',
  metafile: true,
  write: false,
  logLevel: 'warning',
};

/**
 * Builds the console, and returns the packages whose code is bundled into it.
 * @param {typeof import('esbuild')} esbuild
 * @returns {Promise<string[]>}
 */
export async function buildConsole(esbuild) {
  // Bundling and compressing the libraries takes seconds, so the result is cached. A quick build without them shows
  // whether the console has changed, including the modules that it shares with the broker.
  const key = createHash('sha256');
  const { outputFiles } = await esbuild.build({ ...settings, packages: 'external' });
  for (const { contents } of outputFiles) key.update(contents);
  for (const file of OTHER_INPUTS) key.update(readFileSync(join(root, file)));
  const built = await cached('console', key.digest('hex'), async (into) => {
    writeFileSync(join(into, 'packages.json'), JSON.stringify(await bundle(esbuild, join(into, 'files'))));
  });
  cpSync(join(built, 'files'), join(root, 'dist', 'console'), { recursive: true });
  return JSON.parse(readFileSync(join(built, 'packages.json'), 'utf8'));
}

/**
 * @param {typeof import('esbuild')} esbuild
 * @param {string} directory
 */
async function bundle(esbuild, directory) {
  const { outputFiles, metafile } = await esbuild.build(settings);
  mkdirSync(directory, { recursive: true });
  let compressedBytes = 0;
  for (const { path, contents } of outputFiles) {
    const gzip = gzipSync(contents, { level: 9 });
    compressedBytes += gzip.length;
    writeFileSync(join(directory, `${basename(path)}.gz`), gzip);
  }
  writeFileSync(join(directory, 'index.html'), page(metafile.outputs));
  const packages = packagesOf(Object.keys(metafile.inputs));
  writeFileSync(join(directory, 'licenses.txt.gz'), gzipSync(licensesOf(packages)));
  if (compressedBytes > MAX_COMPRESSED_BYTES) {
    throw new Error(`the console is ${compressedBytes} bytes compressed, more than ${MAX_COMPRESSED_BYTES}`);
  }
  return packages;
}

/**
 * Renders `console/index.html` with links to the files needed on first load.
 * @param {import('esbuild').Metafile['outputs']} outputs
 */
function page(outputs) {
  const [script, main] = Object.entries(outputs).find(([, { entryPoint }]) => entryPoint === 'console/main.tsx') ?? [];
  const icon = Object.keys(outputs).find((path) => path.endsWith('.svg'));
  assert.ok(script && main?.cssBundle && icon);
  const chunks = main.imports.filter(({ kind }) => kind === 'import-statement').map(({ path }) => path);
  /** @param {string} path */
  const address = (path) => `console/${basename(path)}`;
  const head = [
    `<link rel="icon" href="${address(icon)}">`,
    `<link rel="stylesheet" href="${address(main.cssBundle)}">`,
    ...chunks.map((path) => `<link rel="modulepreload" href="${address(path)}">`),
    `<script type="module" src="${address(script)}"></script>`,
  ];
  return readFileSync(join(root, 'console', 'index.html'), 'utf8').replace('<!-- files -->', head.join('\n    '));
}
