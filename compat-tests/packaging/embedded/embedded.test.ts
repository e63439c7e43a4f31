/**
 * `npm run test:compat -- embedded`: tests the published package. The `npm pack` tarball is installed into an empty
 * project without running scripts. The examples of docs/getting-started/quick-start-node.md and
 * docs/guides/testing/testing.md then run verbatim, along with the tests in `project/`: vitest, jest, node:test,
 * TypeScript, `npx samsa-kafka`. A second install has no compiler.
 *
 *   --short    leaves out the oldest module resolution, and half of the suites of 100 tests
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { deadLinks } from '../../../test/support/markdown-links.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import type { Command } from '../../harness/commands.ts';
import { folder, npmInstall, run } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { isShort } from '../../harness/suite.ts';
import { codeBlock, started } from '../support.ts';

const tools = folder('packaging/embedded', 'node_modules');
/** The directory that contains the repository's own development tools. */
const ownTools = join(root, 'node_modules');
/** The test project's dependencies other than Samsa. */
const beside = ['@types', 'jest', 'kafkajs', 'typescript', 'undici-types'];
const MAX_TARBALL_BYTES = 5_000_000;
const MAX_FILES = 300;
const MAX_PACKAGES = 30;

const project = temporaryDirectory('project');
/** The location of the npm installation that started this run. */
const npm = join(run('npm', ['root', '--global']).trim(), 'npm', 'bin');
let tarball: string;

test('npm pack: the tarball has the expected contents and size', pack);

test('npm install: succeeds in an empty project with install scripts disabled and the engines check enabled', install);

test('the installed docs have no dead link', () => {
  assert.deepEqual(deadLinks(join(project, 'node_modules', 'samsa-kafka'), ['README.md', 'MANUAL.md']), []);
});

test('docs/getting-started/quick-start-node.md: the example passes with vitest', () =>
  runExample('docs/getting-started/quick-start-node.md', 'greetings.test.mjs', vitest));

test('docs/guides/testing/testing.md: greetings.test.js passes with jest', () =>
  runExample('docs/guides/testing/testing.md', 'greetings.test.js', jest));

test('docs/guides/testing/testing.md: billing.test.mjs passes with vitest', () =>
  runExample('docs/guides/testing/testing.md', 'billing.test.mjs', vitest));
for (const file of [
  'orders.test.mjs',
  'invoices.test.mjs',
  'partitions.test.mjs',
  'failover.test.mjs',
  'blocking.test.mjs',
]) {
  test(`docs/guides/testing/testing.md: ${file} passes with node:test`, () =>
    runExample('docs/guides/testing/testing.md', file, nodeTest));
}
test('docs/guides/testing/kafka-versions.md: the example passes with node:test', () =>
  runExample('docs/guides/testing/kafka-versions.md', 'version.test.mjs', nodeTest));
test('docs/guides/testing/testing.md: security.test.mjs passes with node:test', () => {
  run('sh', ['-c', codeBlock('docs/guides/testing/testing.md', 'sh', 'openssl req')], { cwd: project });
  runExample('docs/guides/testing/testing.md', 'security.test.mjs', nodeTest);
});
for (const [runner, runIt, files] of [
  ['vitest', vitest, ['vitest.config.mjs', 'kafka-setup.mjs']],
  ['jest', jest, ['jest.config.cjs', 'kafka-setup.cjs', 'kafka-teardown.cjs']],
] as const) {
  test(`docs/guides/testing/testing.md: a test with a hard-coded address passes with ${runner}'s globalSetup`, async () => {
    const directory = join(project, `global-setup-${runner}`);
    mkdirSync(directory);
    const port = String(await freePort());
    const save = (file: string, text: string) => writeFileSync(join(directory, file), text.replaceAll('9092', port));
    for (const file of files) save(file, codeBlock('docs/guides/testing/testing.md', 'js', `// ${file}`));
    const imports = runner === 'vitest' ? "import { expect, test } from 'vitest';\n" : '';
    save('fixed-port.test.js', imports + readFileSync(join(project, 'jest', 'fixed-port.test.js'), 'utf8'));
    const { stdout, stderr } = runIt('fixed-port.test.js', directory);
    assert.doesNotMatch(stdout + stderr, /did not exit|close timed out/);
  });
}
for (const file of readdirSync(folder('packaging/embedded', 'project')).filter((name) =>
  /\.test\.[cm]js$/.test(name),
)) {
  test(`node:test ${process.version}: ${file}`, () => nodeTest(file));
}
for (const moduleResolution of ['node16', 'bundler', 'node10'] as const) {
  if (isShort && moduleResolution === 'node10') continue;
  test(`the types compile with moduleResolution ${moduleResolution}`, () => compile(moduleResolution));
}
test('worker threads, HTTP, fake timers and OpenTelemetry work in a CommonJS jest project', () => {
  jest(join('jest', 'package.test.js'));
});
for (const [runner, runIt, ending, short] of [
  ['vitest', vitest, 'mjs', 'hundred-kafkajs'],
  ['jest', jest, 'js', 'hundred'],
] as const) {
  for (const suite of isShort ? [short] : ['hundred', 'hundred-kafkajs']) {
    const file = join(runner, `${suite}.test.${ending}`);

    test(`${file}: 100 tests pass when the broker is reset before each one`, () => runHundred(runIt, file));
  }
}
test('npx samsa-kafka start: serves HTTP and TLS, and exits on SIGTERM', () => npxStart(project, ['npx'], process.env));

testWithoutCompiler();

/** Packs a copy of the repository, because packing writes type declarations that would interfere with other suites. */
function pack() {
  const clone = join(project, 'clone');
  mkdirSync(clone);
  const files = [
    'LICENSE',
    'NOTICE',
    'README.md',
    'CHANGELOG.md',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
  ];
  for (const name of [...files, 'CONTRIBUTING.md', 'console', 'deploy', 'dist', 'docs', 'protocol', 'scripts', 'src']) {
    cpSync(join(root, name), join(clone, name), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(clone, 'node_modules'), 'junction');
  const readme = readFileSync(join(clone, 'README.md'), 'utf8');
  const [packed]: [{ filename: string; size: number; files: { path: string }[] }] = JSON.parse(
    run('npm', ['pack', '--json', '--silent', '--pack-destination', project], { cwd: clone }).replace(/^[^[]*/, ''),
  );
  const paths = packed.files.map(({ path }) => path);
  const stray = paths.filter(
    (path) =>
      !/^(dist\/.*\.(js|cjs|d\.c?ts)|dist\/console\/.*\.(html|gz)|dist\/THIRD-PARTY-LICENSES\.txt|dist\/init\.schema\.json|deploy\/(chart\/alerts\.yaml|grafana\/samsa\.json|samsa\.service)|README\.md|MANUAL\.md|LICENSE|NOTICE|package\.json)$/.test(
        path,
      ),
  );
  assert.deepEqual(stray, []);
  assert.equal(readFileSync(join(clone, 'README.md'), 'utf8'), readme, "npm pack has not restored the clone's README");
  for (const path of ['dist/samsa-worker.js', 'dist/samsa-sandbox.js', 'dist/console/index.html']) {
    assert.ok(paths.includes(path));
  }
  assert.ok(packed.size < MAX_TARBALL_BYTES, `the tarball has ${packed.size} bytes`);
  assert.ok(paths.length <= MAX_FILES, `the tarball has ${paths.length} files`);
  rmSync(clone, { recursive: true });
  tarball = join(project, packed.filename);
  console.log(`${packed.size} bytes, ${paths.length} files`);
}

function install() {
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
  const options = ['--ignore-scripts', '--engine-strict', '--no-audit', '--no-fund'];
  runIn(project, 'npm', ['install', ...options, tarball], environment());
  const { packages }: { packages: Record<string, { hasInstallScript?: boolean }> } = JSON.parse(
    readFileSync(join(project, 'node_modules', '.package-lock.json'), 'utf8'),
  );
  const names = Object.keys(packages);
  assert.ok(names.length <= MAX_PACKAGES, names.join(' '));
  const withScripts = names.filter((name) => packages[name]!.hasInstallScript);
  assert.deepEqual(withScripts, []);
  npmInstall('packaging/embedded');
  furnish(project);
  console.log(`${names.length} packages`);
}

/** Adds the test files and the dependencies other than Samsa to a project. */
function furnish(directory: string): void {
  for (const name of beside) symlinkSync(join(tools, name), join(directory, 'node_modules', name));
  for (const name of ['vitest', '@opentelemetry']) {
    symlinkSync(join(ownTools, name), join(directory, 'node_modules', name));
  }
  cpSync(folder('packaging/embedded', 'project'), directory, { recursive: true });
}

/**
 * Does a fresh install with install scripts enabled but no compiler or Python available. Then runs
 * the examples and the CLI.
 */
function testWithoutCompiler(): void {
  const directory = temporaryDirectory('no-compiler');
  const PATH = join(directory, 'bin');
  const node = join(PATH, 'node');
  const env = { ...environment(), PATH };
  const there = (...args: string[]) => runIn(directory, node, args, env);

  test('without a compiler: npm install succeeds in an empty project', () => {
    mkdirSync(PATH);
    symlinkSync(process.execPath, node);
    symlinkSync('/bin/sh', join(PATH, 'sh'));
    // Copy the lockfile too, so that npm does not have to resolve the dependency versions again.
    for (const name of ['package.json', 'package-lock.json', basename(tarball)]) {
      cpSync(join(project, name), join(directory, name));
    }
    there(join(npm, 'npm-cli.js'), 'install', '--engine-strict', '--no-audit', '--no-fund', '--prefer-offline');
    furnish(directory);
    cpSync(join(project, 'greetings.test.js'), join(directory, 'greetings.test.js'));
  });

  test('without a compiler: the documented jest example and the dependency-free tests pass', () => {
    there('--test', 'node-test.test.mjs', 'common-js.test.cjs');
    there(join(tools, 'jest', 'bin', 'jest.js'), '--rootDir', directory, '--runTestsByPath', 'greetings.test.js');
  });

  test('without a compiler: npx samsa-kafka start: serves HTTP and TLS, and exits on SIGTERM', () =>
    npxStart(directory, [node, join(npm, 'npx-cli.js')], env));
}

/** Runs the code example on a documentation page whose first line is a comment containing the given file name. */
function runExample(page: string, file: string, runIt: (file: string) => unknown): void {
  writeFileSync(join(project, file), codeBlock(page, 'js', `// ${file}`));
  runIt(file);
}

function vitest(file: string, cwd = project) {
  const options = ['--testTimeout=60000', '--hookTimeout=60000', file];
  return node([join(ownTools, 'vitest', 'vitest.mjs'), 'run', ...options], cwd);
}

function jest(file: string, cwd = project) {
  // Raise the test timeout, because the default of 5 s is too short on a busy machine. Select the test by path, because
  // a plain file name is treated as a pattern and could also match folder names.
  const options = ['--testTimeout', '60000', '--rootDir', cwd, '--runTestsByPath', file];
  return node([join(tools, 'jest', 'bin', 'jest.js'), ...options], cwd);
}

function nodeTest(file: string): void {
  node(['--test', file]);
}

function compile(moduleResolution: 'node16' | 'bundler' | 'node10'): void {
  const [module, files] = {
    node16: ['node16', ['types.mts', 'types.cts']],
    // `bundler` module resolution does not support `import … = require`.
    bundler: ['esnext', ['types.mts']],
    // This module resolution mode predates `exports`, but is still common in ts-jest projects.
    node10: ['commonjs', ['types.cts']],
  }[moduleResolution];
  const compilerOptions = {
    strict: true,
    noEmit: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    target: 'es2022',
    // The default of TypeScript 7. The package's declarations must load Node's types themselves.
    types: [],
    module,
    moduleResolution,
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  // The newest compiler is much faster, but no longer supports node10.
  node([join(moduleResolution === 'node10' ? tools : ownTools, 'typescript', 'bin', 'tsc'), '-p', 'tsconfig.json']);
}

function runHundred(runIt: typeof jest, file: string): void {
  const { stdout, stderr } = runIt(file);
  assert.match(stdout + stderr, /100 passed/);
}

async function npxStart(directory: string, npx: Command, env: NodeJS.ProcessEnv) {
  const data = join(directory, 'data');
  mkdirSync(data);
  // Uses a Java keystore, to exercise the packages that parse it.
  cpSync(join(root, 'test', 'golden', 'keystores', 'rsa.jks'), join(directory, 'rsa.jks'));
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
    'http.listeners': 'http://127.0.0.1:0',
    'log.dirs': data,
    'ssl.keystore.type': 'JKS',
    'ssl.keystore.location': join(directory, 'rsa.jks'),
    'ssl.keystore.password': 'changeit',
    'ssl.key.password': 'keypass',
  };
  const set = Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`]);
  const HTTP = /http:\/\/127\.0\.0\.1:[1-9]\d*/;
  const broker = await started([...npx, '--no-install', 'samsa-kafka', 'start', ...set], HTTP, { cwd: directory, env });
  const [address] = HTTP.exec(broker.log())!;
  const tlsPort = Number(/SSL:\/\/127\.0\.0\.1:([1-9]\d*)/.exec(broker.log())?.[1]);
  const produced = await fetch(`${address}/produce`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 't', value: 'v' }),
  });
  assert.equal(produced.status, 200);
  assert.equal(await commonName(tlsPort), 'broker');
  await broker.stop();
  assert.ok(existsSync(join(data, '.kafka_cleanshutdown')), `no clean stop: ${broker.log()}`);
}

/** The common name of the certificate that a listener presents. */
function commonName(port: number) {
  return new Promise((resolve, reject) => {
    const socket = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().subject.CN);
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

function node(args: string[], cwd = project) {
  return runIn(cwd, process.execPath, args, environment());
}

function environment() {
  return { ...process.env, FORCE_COLOR: '0', NODE_NO_WARNINGS: '1' };
}

/** Runs a command in `cwd`. If the command fails, throws an error that includes its output. */
function runIn(cwd: string, command: string, args: string[], env: NodeJS.ProcessEnv) {
  const done = spawnSync(command, args, { cwd, encoding: 'utf8', timeout: 120_000, env });
  if (done.error !== undefined) throw done.error;
  if (done.status !== 0) {
    throw new Error(`${command} ${args.join(' ')} failed:\n${done.stdout}\n${done.stderr}`.slice(-4000));
  }
  return done;
}
