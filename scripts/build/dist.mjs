/**
 * Builds `dist/`. The library and the commands that start a broker are CommonJS files with shared chunks, which are
 * loaded through the code cache (ADR 0242). Each chunk takes time to load, so the other commands and the worker threads
 * are built separately; building them together would split the broker into more chunks. For bundlers, the entry points
 * without a broker are also built as ES modules. Packages in `dependencies` are loaded from node_modules. Packages in
 * `devDependencies` are copied to `dist/libraries/` if the code imports them (ADR 0049).
 */
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NODE_VERSIONS, root, SHIPPED_NODE_MAJOR } from '../common/project.mjs';
import { asCommonJs } from './common-js.mjs';
import { buildConsole } from './console.mjs';
import { command, facade, libraryFacade, libraryLoader, loader } from './entry-files.mjs';
import { refreshIndexes } from './indexes.mjs';
import { withLibraries } from './libraries.mjs';
import { packagesOf, writeNotices } from './packages.mjs';

/** @import { BuildOptions, Plugin } from 'esbuild' */

/**
 * The public entry points. Users import the entry `NAME/index` as `samsa-kafka/NAME`. Adding an entry does not require any
 * change to `exports` in package.json.
 */
export const entries = {
  index: 'src/index.ts',
  'protocol/index': 'protocol/index.ts',
  'queue/index': 'src/client/queue/index.ts',
};

/**
 * Inlines crc-32, which is always needed at startup: resolving an extra file would cost 2 ms. Also inlines what
 * `samsa-kafka/queue` always needs, because a user's bundler does not follow imports into `dist/libraries/`.
 * @type {Plugin}
 */
const neededAtOnce = {
  name: 'needed-at-once',
  setup(build) {
    build.onResolve({ filter: /^crc-32\/crc32c\.js$/ }, ({ path }) => ({ path: join(root, 'node_modules', path) }));
    build.onResolve({ filter: /^(?:fzstd$|@exodus\/bytes\/)/ }, ({ path }) => ({
      path: fileURLToPath(import.meta.resolve(path)),
    }));
  },
};

/**
 * Keeps the `start` command and its test mode out of the CLI bundle, because they are the only commands that load a
 * broker.
 * @type {Plugin}
 */
const startApart = {
  name: 'start-apart',
  setup(build) {
    build.onResolve({ filter: /^\.\/start\.ts$/ }, ({ resolveDir }) =>
      resolveDir.endsWith(join('src', 'cli')) ? { path: './start.cjs', external: true } : undefined,
    );
    // `samsa chaos` imports it from dist/chunks/.
    build.onResolve({ filter: /\/test-mode\.ts$/ }, () => ({ path: '../cli/test-mode.cjs', external: true }));
  },
};

/**
 * Keeps the number of chunks low. esbuild makes a chunk for each combination of entry points that share a module, and
 * counts each `import()` as an entry point. This plugin sends an `import()` through a wrapper that also imports a larger
 * module, its base, so that the lazily loaded code splits nothing off the base. That is free if the base is already
 * loaded.
 * @param {[target: RegExp, base: string | null][]} bases the first entry that matches the imported file applies
 * @returns {Plugin}
 */
const onTopOf = (bases) => ({
  name: 'on-top-of',
  setup(build) {
    build.onResolve({ filter: /^\.\.?\// }, ({ kind, path, resolveDir }) => {
      if (kind !== 'dynamic-import') return;
      const target = relative(root, join(resolveDir, path)).replaceAll(sep, '/');
      const base = bases.find(([pattern]) => pattern.test(target))?.[1];
      return base ? { path: target, namespace: 'on-top-of', pluginData: base } : undefined;
    });
    build.onLoad({ filter: /./, namespace: 'on-top-of' }, ({ path, pluginData: base }) => ({
      contents: `import './${base}'; export * from './${path}';`,
      resolveDir: root,
    }));
  },
});

const brokerChunks = onTopOf([
  [/\/node\/broker\.ts$/, null],
  // `samsa-kafka/queue` can load these files, and must not load a broker.
  [/^src\/client\/|\/(?:java-keystore|http-client)\.ts$/, entries['queue/index']],
  [/^src\/embedded\//, 'src/embedded/launch-broker.ts'],
  [/./, 'src/broker/node/broker.ts'],
]);

const commandChunks = onTopOf([
  [/\/(actions|commands|dump-log|format|help|start-nodes|wire)\.ts$/, 'src/cli/node-options.ts'],
  [/./, 'src/cli/commands/actions.ts'],
]);

/**
 * Starts each file with a check of Node's version, since any chunk may be the first to run. npm only warns about
 * `engines`, and the code would otherwise crash with a TypeError.
 * @param {(message: string) => string} fail returns the statement that reports the message
 */
const nodeCheck = (fail) =>
  `if (parseInt(process.versions.node) < ${SHIPPED_NODE_MAJOR}) ${fail(`"Samsa needs Node ${NODE_VERSIONS}, but this is " + process.version + "."`)};`;
const inLibrary = nodeCheck((message) => `throw new Error(${message})`);
const inCommand = nodeCheck((message) => `console.error(${message}), process.exit(1)`);

/**
 * Source maps are not generated, because the output is readable and each section of it names its source file.
 * @type {BuildOptions & { metafile: true, write: false }}
 */
const settings = {
  absWorkingDir: root,
  outdir: 'dist',
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node24',
  packages: 'external',
  plugins: [neededAtOnce],
  // Keep the package small. Names and line breaks stay.
  minifySyntax: true,
  legalComments: 'none',
  metafile: true,
  write: false,
  logLevel: 'warning',
};

const chunks = { ...settings, chunkNames: 'chunks/[name]-[hash]', splitting: true };

/** `asCommonJs` converts these files after the build. */
const commonJs = { ...chunks, outExtension: { '.js': '.cjs' } };

/**
 * Escapes non-ASCII characters, which esbuild leaves in comments. A single `µ` makes V8 store the whole file with two
 * bytes per character.
 * @param {string} text
 */
const inAscii = (text) =>
  text.replace(/[\u0080-\uffff]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);

/**
 * Removes the doc comments that esbuild keeps on class members. Editors read them from the type declarations, and each
 * copy would add 140 KB to the package.
 * @param {string} text
 */
const withoutDocComments = (text) => text.replace(/^ +\/\*\*(?:(?!\*\/).)*\*\/\n/gms, '');

/**
 * Replaces imports of the built-in modules that load some of their exports on first use. An `import` reads every export,
 * so importing `node:http` would load Node's fetch client, TLS and HTTP/2 (ADR 0242).
 * @param {string} text
 */
const withLazyBuiltins = (text) =>
  text.replace(
    /^import (\{[^}]*\}) from ("node:(?:crypto|http|net|util|v8)");$/gm,
    (_, names, module) => `var ${names.replaceAll(' as ', ': ')} = process.getBuiltinModule(${module});`,
  );

/** @type {(typeof settings)[]} */
const workerBuilds = [
  { ...settings, entryPoints: { 'samsa-worker': 'src/worker.ts' } },
  { ...chunks, entryPoints: { 'samsa-sandbox': 'src/sandbox-worker.ts' } },
];

const { index: library, ...subpaths } = entries;

/**
 * Where the code of `NAME/index` is built: in `NAME/NAME.cjs`, because the code cache needs distinct file names.
 * @param {string} name
 */
const codeOf = (name) => `${dirname(name)}/${dirname(name)}`;

/** @type {(typeof settings)[]} */
const entryBuilds = [
  {
    ...commonJs,
    entryPoints: {
      library,
      ...Object.fromEntries(Object.entries(subpaths).map(([name, source]) => [codeOf(name), source])),
      'cli/start': 'src/cli/start.ts',
      'cli/test-mode': 'src/cli/test-mode/test-mode.ts',
    },
    plugins: [neededAtOnce, brokerChunks],
    banner: { js: inLibrary },
  },
  {
    ...commonJs,
    entryPoints: { 'cli/main': 'src/cli/main.ts' },
    plugins: [neededAtOnce, startApart, commandChunks],
  },
  { ...commonJs, entryPoints: { 'code-cache': 'src/common/platform/code-cache.ts' } },
  {
    ...chunks,
    entryPoints: Object.entries(subpaths).map(([name, source]) => ({ in: source, out: `${dirname(name)}/module` })),
    plugins: [neededAtOnce, onTopOf([[/./, entries['queue/index']]])],
    banner: { js: inLibrary },
  },
];

/** @param {import('esbuild').Metafile['outputs']} outputs */
function writeEntryFiles(outputs) {
  /** @param {string} name */
  const exportsOf = (name) => outputs[`dist/${name}.cjs`]?.exports ?? [];
  /** @type {Record<string, string>} */
  const files = {
    'index.cjs': libraryLoader,
    'index.js': libraryFacade(exportsOf('library')),
  };
  for (const name of Object.keys(subpaths)) {
    files[`${name}.cjs`] = loader(`${dirname(name)}.cjs`);
    files[`${name}.js`] = facade(exportsOf(codeOf(name)));
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, 'dist', name), `${inLibrary}\n${text}`);
  writeFileSync(join(root, 'dist/cli/main.js'), `#!/usr/bin/env node\n${inCommand}\n${command}`, { mode: 0o755 });
}

/** @param {{ assetsOnly: boolean }} options */
export async function build({ assetsOnly }) {
  refreshIndexes();
  const esbuild = await import('esbuild');
  for (const name of ['dist', '.compile-cache']) rmSync(join(root, name), { recursive: true, force: true });
  const [ofConsole, ...builds] = await Promise.all([
    buildConsole(esbuild),
    ...[...(assetsOnly ? [] : entryBuilds), ...workerBuilds].map((options) => esbuild.build(options)),
  ]);
  const built = await Promise.all(
    builds
      .flatMap(({ outputFiles }) => outputFiles)
      .map(async ({ path, text }) => ({ path, text: path.endsWith('.cjs') ? await asCommonJs(esbuild, text) : text })),
  );
  const { outputs, packages } = await withLibraries(esbuild, built);
  for (const { path, text } of outputs) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, inAscii(withoutDocComments(withLazyBuiltins(text))));
  }
  if (!assetsOnly) writeEntryFiles(Object.assign({}, ...builds.map(({ metafile }) => metafile.outputs)));
  copyFileSync(join(root, 'src/services/init/init.schema.json'), join(root, 'dist/init.schema.json'));
  const inlined = packagesOf(builds.flatMap(({ metafile }) => Object.keys(metafile.inputs)));
  writeNotices([...ofConsole, ...packages, ...inlined]);
  // Stop esbuild's child process. Otherwise it would keep running for as long as the broker that `npm start` launches
  // next.
  await esbuild.stop();
}
