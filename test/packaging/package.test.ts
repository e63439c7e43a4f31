/** Checks what users install with the package, and what the build bundles into it (ADR 0049). */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

interface Locked {
  readonly dev?: boolean;
  readonly hasInstallScript?: boolean;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}
const locked: Readonly<Record<string, Locked>> = JSON.parse(read('package-lock.json')).packages;

test('only packages with native code or WebAssembly are runtime dependencies; pure JavaScript libraries are devDependencies and get bundled', () => {
  const hasBinary = (name: string): boolean =>
    locked[`node_modules/${name}`]?.optionalDependencies !== undefined ||
    readdirSync(join(root, 'node_modules', name), { recursive: true, encoding: 'utf8' }).some((file) =>
      /\.(node|wasm)$/.test(file),
    );
  expect(Object.keys(packageJson.dependencies).filter((name) => !hasBinary(name))).toEqual([]);
});

test('no production dependency has an install script', () => {
  const withScripts = Object.entries(locked).filter(([, { dev, hasInstallScript }]) => !dev && hasInstallScript);
  expect(withScripts.map(([path]) => path)).toEqual([]);
});

// npm asks users to approve these scripts. It counts `prepare` among them if the package comes from a tarball or from git.
test('the package has no install script', () => {
  expect(Object.keys(packageJson.scripts).filter((name) => /^((pre|post)?install|prepare)$/.test(name))).toEqual([]);
});

test('the koffi binaries have the same version as the koffi package that the tests use', () => {
  expect(locked['node_modules/koffi']?.optionalDependencies).toMatchObject(packageJson.optionalDependencies);
});

test('bundled libraries do not require optional packages, which Node.js would look for in parent directories', () => {
  const files = readdirSync(join(root, 'dist', 'libraries')).filter((file) => file.endsWith('.cjs'));
  // Ignore `require` calls inside strings: Ajv has them in the standalone code that it can generate, and the AWS SDK
  // has them in error messages about optional signers. The build wraps long lines, also inside strings.
  const required = files.flatMap((file) =>
    Array.from(
      read(`dist/libraries/${file}`)
        .replaceAll('\\\n', '')
        .matchAll(/(?<!['`\w.]|by calling \[)require\(\s*"([^."][^"]*)"\s*\)/g),
      ([, name]) => name!,
    ),
  );
  expect(required).toContain('crypto');
  expect(required.filter((name) => !isBuiltin(name) && !name.startsWith('samsa-kafka/libraries/'))).toEqual([]);
});

test('the built code imports only modules that are installed with the package', () => {
  const files = readdirSync(join(root, 'dist'), { recursive: true, encoding: 'utf8' });
  const ours = files.filter((file) => /\.c?js$/.test(file) && !file.startsWith('libraries'));
  const imported = ours.flatMap((file) =>
    [
      ...read(`dist/${file}`).matchAll(
        /(?:^(?:import|\}).* from |\b(?:import|require\d*|nativeOr)\()"([@\w][\w@:/.-]*)"/gm,
      ),
    ].map(([, name]) => name!),
  );
  expect(imported).toContain('@node-rs/crc32');
  const isThere = (name: string): boolean =>
    isBuiltin(name) || /^samsa-kafka($|\/libraries\/)/.test(name) || name in packageJson.dependencies;
  expect([...new Set(imported)].filter((name) => !isThere(name))).toEqual([]);
});

// Chunks copy what they import from each other once, so an importer would not see a later value.
test('no module exports a variable that can change', () => {
  const files = ['src', 'protocol'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
  );
  expect(files.filter((file) => file.endsWith('.ts') && /^export (let|var) /m.test(read(file)))).toEqual([]);
});

const subpaths = readdirSync(join(root, 'dist')).filter((name) => existsSync(join(root, 'dist', name, 'index.js')));

// Turbopack follows `createRequire` if it is imported from `node:module`, even to a computed name, and fails on a native
// addon. Get it from `process.getBuiltinModule` instead, as `packageRequire` does.
test.for(subpaths)('a bundler cannot reach a native package from samsa-kafka/%s', async (name) => {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['index.js', 'index.cjs', 'module.js'].map((file) => `dist/${name}/${file}`),
    outdir: 'unused',
    entryNames: '[hash]',
    bundle: true,
    write: false,
    metafile: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    external: ['../libraries/*'],
  });
  const native = Object.keys({ ...packageJson.dependencies, ...packageJson.optionalDependencies });
  const leadsToNative = (path: string): boolean =>
    /^(node:)?module$/.test(path) || native.some((each) => `${path}/`.startsWith(`${each}/`));
  const found = Object.entries(metafile.inputs).flatMap(([file, { imports }]) =>
    imports.filter(({ path }) => leadsToNative(path)).map(({ path }) => `${file} imports ${path}`),
  );
  expect(found).toEqual([]);
});

test('no built file names a native package in an import or a require call', () => {
  expect(subpaths).toEqual(expect.arrayContaining(['protocol', 'queue']));
  const files = readdirSync(join(root, 'dist'), { recursive: true, encoding: 'utf8' });
  const names = [...Object.keys(packageJson.dependencies), '@koromix/'].join('|');
  const loading = new RegExp(`\\b(?:from |import |(?:import|require\\d*)\\()["\`](?:${names})`);
  expect(files.filter((file) => /\.c?js$/.test(file) && loading.test(read(`dist/${file}`)))).toEqual([]);
});

test('each bundled package has a permissive license, and its notice is included', () => {
  const notices = read('dist/THIRD-PARTY-LICENSES.txt');
  const paths: string[] = JSON.parse(read('dist/.packages.json'));
  const packages = paths.map((path) => JSON.parse(read(`${path}/package.json`)));
  // Check one package of each kind: imported directly, imported transitively, inlined, and used by the console.
  expect(packages.map(({ name }) => name)).toEqual(expect.arrayContaining(['pino', 'avvio', 'crc-32', 'react']));
  for (const { name, version, license } of packages) {
    expect(license, name).toMatch(/^\(?(MIT|ISC|0BSD|BSD-[23]-Clause|Apache-2\.0|BlueOak-1\.0\.0|CC0-1\.0)( OR .*)?$/);
    expect(notices).toContain(`${name} ${version}\n`);
  }
  expect(notices).toContain(read('node_modules/pino/LICENSE').trim());
  expect(notices).toContain(read('node_modules/protobufjs/google/LICENSE').trim());
  // A warranty disclaimer shows that the notice contains the full license text.
  expect(notices.split(/^-{80}$/m).filter((notice) => !/warrant/i.test(notice))).toEqual([]);
});
