/**
 * Makes `dist/`: what starts a broker as ES modules that share chunks. Modules that the same entries need are one chunk, and
 * each file to load costs half a millisecond, so the other commands and the worker threads' code, which would cut those
 * chunks, are built apart. The importable entries are there as CommonJS too, one file each. With `--types`, the declarations of both.
 *
 * Packages in `dependencies` are loaded from node_modules. Those in `devDependencies` are copied to `dist/libraries/` if the code
 * imports them (ADR 0049).
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ensureBuilt, ensureInstalled, root } from './bootstrap.mjs';
import { withLibraries } from './build/libraries.mjs';
import { packagesOf, writeNotices } from './build/packages.mjs';
import { buildConsole } from './build-console.mjs';
import { refreshIndexes } from './indexes.mjs';

/** What users import. `NAME/index` is `samsa/NAME`; `exports` in package.json needs no change for a new one. */
const entries = {
  index: 'src/index.ts',
  'protocol/index': 'protocol/index.ts',
  'queue/index': 'src/client/queue/index.ts',
};

/** Needed by every start, and a file more to find takes 2 ms of it. */
const neededAtOnce = {
  name: 'needed-at-once',
  setup(build) {
    build.onResolve({ filter: /^crc-32\/crc32c\.js$/ }, ({ path }) => ({ path: join(root, 'node_modules', path) }));
  },
};

/** The one command that loads a broker. */
const startApart = {
  name: 'start-apart',
  setup(build) {
    build.onResolve({ filter: /^\.\/start\.ts$/ }, () => ({ path: './start.js', external: true }));
  },
};

/**
 * What a running broker loads later uses a few of its modules, and would cut them out of its chunks. So each such `import()` gets
 * a module in between that imports the whole broker, which is loaded by then and costs nothing.
 */
const intoBroker = {
  name: 'into-broker',
  setup(build) {
    const broker = join(root, 'src', 'broker', 'node', 'broker.ts');
    const runsWithoutBroker = /^(protocol|src.(admin|broker.config|client|common))\b/;
    build.onResolve({ filter: /^\.\.?\// }, ({ kind, path, importer, resolveDir }) => {
      const target = join(resolveDir, path);
      if (kind !== 'dynamic-import' || target === broker || runsWithoutBroker.test(relative(root, importer))) return;
      return { path: relative(root, target), namespace: 'into-broker' };
    });
    build.onLoad({ filter: /./, namespace: 'into-broker' }, ({ path }) => ({
      contents: `import ${JSON.stringify(broker)}; export * from ${JSON.stringify(join(root, path))};`,
      resolveDir: root,
    }));
  },
};

/** Without source maps: the output is readable, and names the source file above each part. */
const settings = {
  absWorkingDir: root,
  outdir: 'dist',
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node20.19',
  packages: 'external',
  plugins: [neededAtOnce],
  legalComments: 'none',
  metafile: true,
  write: false,
  logLevel: 'warning',
};

const chunks = { ...settings, chunkNames: 'chunks/[name]-[hash]', splitting: true };

const commonJs = {
  ...settings,
  format: 'cjs',
  // By require: jest's sandboxes know no import() without a flag of Node's.
  supported: { 'dynamic-import': false },
  outExtension: { '.js': '.cjs' },
  define: { 'import.meta.url': 'moduleUrl' },
  banner: { js: "const moduleUrl = require('node:url').pathToFileURL(__filename).href;" },
};

/** esbuild escapes strings, but not comments. With one `µs` in them, V8 keeps the whole file in two bytes a character. */
const inAscii = (text) =>
  text.replace(/[\u0080-\uffff]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);

export async function build() {
  refreshIndexes();
  const esbuild = await import('esbuild');
  rmSync(join(root, 'dist'), { recursive: true, force: true });
  const [ofConsole, ...builds] = await Promise.all([
    buildConsole(esbuild),
    esbuild.build({
      ...chunks,
      entryPoints: { ...entries, 'cli/start': 'src/cli/start.ts' },
      plugins: [neededAtOnce, intoBroker],
    }),
    esbuild.build({ ...chunks, entryPoints: { 'cli/main': 'src/cli/main.ts' }, plugins: [neededAtOnce, startApart] }),
    esbuild.build({ ...settings, entryPoints: { 'samsa-worker': 'src/worker.ts' } }),
    esbuild.build({ ...chunks, entryPoints: { 'samsa-sandbox': 'src/sandbox-worker.ts' } }),
    esbuild.build({ ...commonJs, entryPoints: entries }),
  ]);
  const built = builds.flatMap(({ outputFiles }) => outputFiles);
  const { outputs, packages } = await withLibraries(esbuild, built);
  for (const { path, text } of outputs) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, inAscii(text), { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }
  const inlined = packagesOf(builds.flatMap(({ metafile }) => Object.keys(metafile.inputs)));
  writeNotices([...ofConsole, ...packages, ...inlined]);
  // Its process would stay as long as the broker that `npm start` goes on to run.
  await esbuild.stop();
}

async function main() {
  ensureInstalled();
  await ensureBuilt();
  if (process.argv.includes('--types')) await (await import('./build/types.mjs')).buildTypes(entries);
}

// Not awaited: `ensureBuilt` imports this module, which must have been evaluated then.
if (process.argv[1] === import.meta.filename) main();
