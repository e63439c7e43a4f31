/**
 * Builds `dist/libraries/`: one file for each imported package that is not in `dependencies`, bundled with its own
 * dependencies. ES modules, CommonJS and worker threads share these files, and a library is read only when it is
 * imported (ADR 0049).
 *
 * `NAME.cjs` maps the path of a file in the package to a function that loads it. ES modules import it through a small
 * wrapper that names its exports.
 */
import { createHash } from 'node:crypto';
import { cpSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cached, root } from '../common/project.mjs';
import { packagesOf } from './packages.mjs';

/** @typedef {{ name: string, file: string, isModule?: boolean }} Module a file of a package */
/** @typedef {Map<string, Set<string>>} Imported for each package, the files that other code imports from it */

const require = createRequire(import.meta.url);
const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/**
 * These patterns match imports in esbuild's output. Numbered names such as `require2` refer to functions returned by
 * `createRequire`.
 */
const IMPORT = /(\bfrom |^import |\bimport\()"([^".][^"\n]*)"/gm;
const REQUIRE = /(__toESM\()?\b(require\d*)\("([^".][^"\n]*)"\)(, 1\))?/g;

/**
 * The package specifier through which libraries can be loaded. Bundlers do not follow `createRequire`, so a relative
 * path to a library would break once a user bundles Samsa, whereas this specifier still resolves.
 */
const BY_NAME = 'samsa-kafka/libraries';

/** CommonJS packages that Samsa does not import, and of which the S3 client and the MSK signer would each have a copy. */
const SHARED = ['@aws-sdk/core', '@aws-sdk/nested-clients', '@smithy/core'];

/** @param {string} specifier */
const packageName = (specifier) => /^(?:@[^/]+\/)?[^/]+/.exec(specifier)?.[0] ?? specifier;
/** @param {string} specifier */
const fileName = (specifier) => specifier.replace('@', '').replaceAll('/', '-');
/** @param {string} specifier */
const isLibrary = (specifier) => Object.hasOwn(devDependencies, packageName(specifier));

/**
 * Writes the libraries that the built files import, and rewrites those imports.
 * @param {typeof import('esbuild')} esbuild
 * @param {{ path: string, text: string }[]} outputs the built files
 * @returns the rewritten `outputs`, and the directories of all packages bundled into the libraries
 */
export async function withLibraries(esbuild, outputs) {
  const found = outputs.flatMap(({ text }) => [
    ...[...text.matchAll(IMPORT)].flatMap((match) => match[2] ?? []),
    ...[...text.matchAll(REQUIRE)].flatMap((match) => match[3] ?? []),
  ]);
  const specifiers = [...new Set(found)].filter(isLibrary).sort();
  const key = createHash('sha256').update(specifiers.join());
  for (const file of [import.meta.filename, join(root, 'package-lock.json')]) key.update(readFileSync(file));
  const built = await cached('libraries', key.digest('hex'), (into) => buildLibraries(esbuild, specifiers, into));
  const directory = join(root, 'dist', 'libraries');
  cpSync(join(built, 'files'), directory, { recursive: true });
  const { modules, packages } = JSON.parse(readFileSync(join(built, 'index.json'), 'utf8'));
  const linked = outputs.map(({ path, text }) => {
    const from = `./${relative(join(path, '..'), directory).replaceAll(sep, '/')}`.replace('./../', '../');
    return { path, text: link(text, from, new Map(Object.entries(modules))) };
  });
  return { outputs: linked, packages };
}

/**
 * @param {string} text
 * @param {string} directory
 * @param {Map<string, Module>} modules
 */
function link(text, directory, modules) {
  return text
    .replace(IMPORT, (whole, before, specifier) =>
      modules.has(specifier) ? `${before}"${directory}/${fileName(specifier)}.js"` : whole,
    )
    .replace(REQUIRE, (whole, toEsm = '', requires, specifier, asNode = '') => {
      const module = modules.get(specifier);
      if (module === undefined) return whole;
      const { name, file, isModule } = module;
      const load = loader(name, file, requires === 'require' ? directory : BY_NAME, requires);
      // When its second argument is 1, `__toESM` makes `module.exports` the default export. Omit that argument for ES
      // modules, which have a default export of their own.
      return `${toEsm}${load}${toEsm && asNode && isModule ? ')' : asNode}`;
    });
}

/**
 * @param {string} name
 * @param {string} file
 */
function loader(name, file, directory = '.', requires = 'require') {
  return `${requires}("${directory}/${fileName(name)}.cjs")["${file}"]()`;
}

/**
 * @param {typeof import('esbuild')} esbuild
 * @param {string[]} specifiers
 * @param {string} into
 */
async function buildLibraries(esbuild, specifiers, into) {
  /** @type {Imported} */
  const imported = new Map([...specifiers, ...SHARED].map((specifier) => [packageName(specifier), new Set()]));
  /** @type {Record<string, Module>} */
  const modules = {};
  for (const specifier of specifiers) {
    const name = packageName(specifier);
    modules[specifier] = { name, file: fileIn(name, fileURLToPath(import.meta.resolve(specifier))) };
    imported.get(name)?.add(modules[specifier].file);
  }
  const outdir = join(into, 'files');
  const count = () => [...imported.values()].reduce((sum, files) => sum + files.size, 0);
  /** @type {import('esbuild').Metafile['inputs']} */
  let inputs = {};
  // Libraries also import files from each other, so rebuild until no new files are found.
  for (let before = 0; before < count();) {
    before = count();
    inputs = (await esbuild.build({ ...settings(imported), outdir })).metafile.inputs;
  }
  const formats = new Map(
    Object.entries(inputs).map(([path, { format }]) => [resolve(realpathSync(root), path), format]),
  );
  for (const [specifier, module] of Object.entries(modules)) {
    const { name, file } = module;
    module.isModule = formats.get(join(directoryOf(name), file)) === 'esm';
    // JSON files need no ES module wrapper, because they are only ever loaded with `require`.
    if (file.endsWith('.json')) continue;
    const names = Object.keys(require(join(outdir, `${fileName(name)}.cjs`))[file]());
    writeFileSync(join(outdir, `${fileName(specifier)}.js`), facade(module, names));
  }
  writeFileSync(join(into, 'index.json'), JSON.stringify({ modules, packages: packagesOf(Object.keys(inputs)) }));
}

/**
 * @param {Module} module
 * @param {string[]} names
 */
function facade({ name, file, isModule }, names) {
  const named = names.filter((each) => each !== 'default' && /^[\w$]+$/.test(each));
  // Load the library with `require` instead of `import`. With `import`, Node would scan the file for its exports, which
  // takes 10 MB of memory and 30 ms.
  return `const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);
const library = ${loader(name, file, BY_NAME)};
const { ${named.map((each) => `${each}: _${each}`).join(', ')} } = library;
export { ${named.map((each) => `_${each} as ${each}`).join(', ')} };
export default ${isModule ? 'library.default' : 'library'};
`;
}

/**
 * @param {Imported} imported
 * @returns {import('esbuild').BuildOptions & { metafile: true }}
 */
function settings(imported) {
  return {
    absWorkingDir: root,
    entryPoints: Object.fromEntries([...imported.keys()].map((name) => [fileName(name), `library:${name}`])),
    outExtension: { '.js': '.cjs' },
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node24',
    // Resolve to the files that Node itself would load, not to the variants that packages provide for bundlers.
    conditions: [],
    supported: { 'dynamic-import': false },
    define: {
      // Disable the optional native add-ons of the `ws` package. Node would search all parent directories for them, and
      // other users may have write access to those directories.
      'process.env.WS_NO_BUFFER_UTIL': 'true',
      'process.env.WS_NO_UTF_8_VALIDATE': 'true',
      // Suppress the AWS SDK's warning that its future releases will need a newer Node version, which is irrelevant for
      // a bundled copy.
      'process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED': '"true"',
    },
    // Keep the package small. Names stay, so stack traces remain readable, and Node prints only a short line with them.
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 200,
    legalComments: 'none',
    metafile: true,
    logLevel: 'error',
    plugins: [sharing(imported)],
  };
}

/**
 * Keeps a library in its own file when another library imports it, so that its classes are not duplicated.
 * @param {Imported} imported
 * @returns {import('esbuild').Plugin}
 */
function sharing(imported) {
  /** @type {(name: string, path: string) => boolean} */
  const isForeign = (name, path) => !path.startsWith(directoryOf(name));
  return {
    name: 'sharing',
    setup(build) {
      build.onResolve({ filter: /^library:/ }, ({ path }) => ({ path: path.slice(8), namespace: 'library' }));
      build.onLoad({ filter: /^/, namespace: 'library' }, ({ path: name }) => {
        const lines = [...(imported.get(name) ?? [])].sort().map((file) => `"${file}": () => require("./${file}"),`);
        return { contents: `module.exports = {\n${lines.join('\n')}\n};`, resolveDir: directoryOf(name) };
      });
      const filter = new RegExp(`^(${[...imported.keys()].join('|').replaceAll('.', '\\.')})(/|$)`);
      build.onResolve({ filter }, async ({ path: specifier, importer, resolveDir, kind, pluginData }) => {
        const name = packageName(specifier);
        if (pluginData === 'again' || !isForeign(name, importer)) return undefined;
        const { path } = await build.resolve(specifier, { resolveDir, kind, pluginData: 'again' });
        // Bundle a separate copy instead of sharing the library if the import resolves to a different version of the
        // package, or expects an ES module.
        if (isForeign(name, path) || (kind !== 'require-call' && !SHARED.includes(name))) return undefined;
        imported.get(name)?.add(fileIn(name, path));
        return { path: loader(name, fileIn(name, path)), namespace: 'shared' };
      });
      build.onLoad({ filter: /^/, namespace: 'shared' }, ({ path }) => ({ contents: `module.exports = ${path};` }));
      build.onResolve({ filter: /^/, namespace: 'shared' }, ({ path }) => ({ path, external: true }));
    },
  };
}

/**
 * A package's directory, with a trailing separator. `node_modules` may be a symlink.
 * @param {string} name
 */
function directoryOf(name) {
  return join(realpathSync(join(root, 'node_modules', name)), sep);
}

/**
 * @param {string} name
 * @param {string} path
 */
function fileIn(name, path) {
  return relative(directoryOf(name), path).replaceAll(sep, '/');
}
