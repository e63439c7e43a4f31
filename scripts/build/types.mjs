/** Builds the type declarations: one file per entry point, as `.d.ts` and `.d.cts`, plus files for shared types. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { cached, root } from '../common/project.mjs';
import { releaseTools } from '../release/install.mjs';
import { compactTypes } from './compact-types.mjs';

/** @param {Record<string, string>} entries maps each entry point's path in `dist/`, without an extension, to its source file */
export async function buildTypes(entries) {
  const key = readFileSync(join(root, 'dist', '.sources'), 'utf8');
  cpSync(await cached('types', key, (into) => bundleTypes(entries, into)), join(root, 'dist'), { recursive: true });
}

/** Since TypeScript 6, a project loads `@types/node` only if its `types` option or a declaration file refers to it. */
const banner = '/// <reference types="node" />';

/**
 * @param {Record<string, string>} entries
 * @param {string} dir
 */
async function bundleTypes(entries, dir) {
  const require = createRequire(join(await releaseTools(), 'package.json'));
  // The temporary directory is inside the repository, so that the compiler can resolve package types.
  mkdirSync(join(root, '.cache'), { recursive: true });
  using temporary = mkdtempDisposableSync(join(root, '.cache', 'types-'));
  const single = temporary.path;
  emit(Object.values(entries), single);
  /** @param {string} source */
  const declaration = (source) => join(single, source.replace(/\.ts$/, '.d.ts'));
  const bundle = await require('rollup').rollup({
    input: Object.fromEntries(Object.entries(entries).map(([name, source]) => [name, declaration(source)])),
    plugins: [
      require('rollup-plugin-dts').dts({ tsconfig: join(single, 'tsconfig.json') }),
      { name: 'compact', renderChunk: compactTypes },
    ],
    /** @param {string} name */
    external: (name) => /^[@\w][^:]*$|^node:/.test(name),
    treeshake: { moduleSideEffects: false },
    // Ignore the dts plugin's warnings about types that entry points share without exporting them.
    /** @type {(warning: { plugin?: string }, warn: (warning: object) => void) => unknown} */
    onwarn: (warning, warn) => warning.plugin === 'dts' || warn(warning),
  });
  for (const extension of ['d.ts', 'd.cts']) {
    const names = { entryFileNames: `[name].${extension}`, chunkFileNames: `types/shared-[hash].${extension}` };
    refuseLibraries((await bundle.write({ dir, banner, minifyInternalExports: false, ...names })).output);
  }
}

/**
 * @param {string[]} sources
 * @param {string} outDir
 */
function emit(sources, outDir) {
  const declarations = { declaration: true, emitDeclarationOnly: true, stripInternal: true };
  const own = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')).compilerOptions;
  // The bundler reads this config with TypeScript 5, which has no name for our target, so it cannot extend ours.
  const language = { ...own, target: 'esnext', lib: ['esnext'], paths: undefined, tsBuildInfoFile: undefined };
  const compilerOptions = { ...language, ...declarations, noEmit: false, incremental: false, rootDir: root, outDir };
  const files = sources.map((source) => join(root, source));
  const config = join(outDir, 'tsconfig.json');
  writeFileSync(config, JSON.stringify({ compilerOptions, files }));
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  // Skip type checking, which `npm run check` already does.
  execFileSync(process.execPath, [tsc, '-p', config, '--noCheck'], { stdio: ['ignore', 2, 2] });
}

/**
 * Fails if the type declarations import a bundled package, because users do not have those packages installed.
 * @param {{ fileName: string, imports: string[] }[]} chunks
 */
function refuseLibraries(chunks) {
  const own = chunks.map(({ fileName }) => fileName);
  for (const { fileName, imports } of chunks) {
    const library = imports.find((name) => !own.includes(name) && !name.startsWith('node:'));
    if (library !== undefined) {
      throw new Error(`dist/${fileName} imports types of ${library}, which users do not have. Export own types.`);
    }
  }
}
