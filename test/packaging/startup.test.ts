/** Keeps the start fast by checking what the built package loads and caches, instead of timing it (ADR 0242). */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';

interface Report {
  /** The URLs of the loaded scripts, including Node's own. */
  readonly scripts: readonly string[];
  readonly cache?: string;
  readonly changedVariables: readonly string[];
}

/** Defines `report`, which saves a `Report` and kills the process, as test runners do. */
const PRELUDE = `
  const builtin = process.getBuiltinModule;
  const before = { ...process.env };
  function report() {
    const scripts = [];
    const session = new (builtin('node:inspector').Session)();
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => scripts.push(params.url));
    session.post('Debugger.enable');
    const cache = builtin('node:module').getCompileCacheDir?.();
    const changedVariables = Object.keys(process.env).filter((name) => process.env[name] !== before[name]);
    builtin('node:fs').writeFileSync('report.json', JSON.stringify({ scripts, cache, changedVariables }));
    process.kill(process.pid, 'SIGKILL');
  }`;
const TEST_MODE = `
  builtin('node:diagnostics_channel').subscribe('samsa:ready', () => queueMicrotask(report));
  process.argv.push('start', '--test');
  await import('./dist/cli/main.js');`;
const LIBRARY = `
  const { startBroker } = await import('./dist/index.js');
  const broker = await startBroker({ topics: { orders: 1 } });
  await broker.produce('orders', { value: 'tea' });
  report();`;

let installed: string;
let reports: Record<'testMode' | 'library', Report>;

beforeAll(async () => {
  installed = realpathSync(mkdtempSync(join(tmpdir(), 'samsa-startup-')));
  for (const path of ['dist', 'package.json']) {
    cpSync(join(import.meta.dirname, '../..', path), join(installed, path), { recursive: true });
  }
  reports = { testMode: await run(TEST_MODE), library: await run(LIBRARY) };
  return () => rmSync(installed, { recursive: true });
});

async function run(script: string, variables: NodeJS.ProcessEnv = {}): Promise<Report & { stderr: string }> {
  const report = join(installed, 'report.json');
  writeFileSync(report, '');
  writeFileSync(join(installed, 'script.js'), PRELUDE + script);
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined, NODE_DISABLE_COMPILE_CACHE: undefined, ...variables };
  const stderr = await new Promise<string>((resolve) => {
    execFile(process.execPath, ['script.js'], { cwd: installed, env }, (_killed, _stdout, text) => resolve(text));
  });
  const json = readFileSync(report, 'utf8');
  expect(json, stderr).not.toBe('');
  return { ...JSON.parse(json), stderr };
}

test.for([
  { form: 'testMode', libraries: ['commander', 'lru-cache'], maxFiles: 42 },
  { form: 'library', libraries: ['lru-cache'], maxFiles: 28 },
] as const)('$form loads only what a plain broker needs', ({ form, libraries, maxFiles }) => {
  const { scripts } = reports[form];
  expect(scripts).toContain('node:net');
  expect(scripts.filter((url) => /^node:(tls|http2|zlib|internal\/deps\/undici.*)$/.test(url))).toEqual([]);
  const files = scripts.filter((url) => /^file:.*\/dist\//.test(url));
  expect(files.flatMap((url) => /\/libraries\/(.*)\.cjs$/.exec(url)?.[1] ?? []).sort()).toEqual(libraries);
  expect(files.length).toBeLessThanOrEqual(maxFiles);
  expect(files.reduce((sum, url) => sum + statSync(fileURLToPath(url)).size, 0)).toBeLessThan(3_800_000);
});

/** Prints each V8 flag that is set. */
const PRINT_FLAGS = `
  builtin('node:v8').setFlagsFromString = (flag) => builtin('node:fs').writeSync(2, flag + '\\n');
  builtin('node:module').syncBuiltinESMExports();`;

test('a start of over a second sets no V8 flag, which would invalidate the code cache', async () => {
  const slowDisk = `
    const { readFileSync } = builtin('node:fs');
    builtin('node:fs').readFileSync = (file, ...options) => {
      if (String(file).endsWith('test-mode.cjs')) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
        builtin('node:fs').writeSync(2, 'slow\\n');
      }
      return readFileSync(file, ...options);
    };`;

  const { stderr } = await run(PRINT_FLAGS + slowDisk + TEST_MODE);
  expect(stderr).toMatch(/^slow$/m);
  expect(stderr).not.toMatch(/^--/m);
});

test('a test broker that keeps running tunes the collector', async () => {
  const script = `
    builtin('node:v8').setFlagsFromString = (flag) => flag.includes('external-memory') && report();
    process.argv.push('start', '--test');
    await import('./dist/cli/main.js');`;

  expect((await run(script)).scripts).toContain('node:net');
});

test('the library leaves the compile cache and the environment of its host process alone', () => {
  expect(reports.library.cache).toBeUndefined();
  expect(reports.library.changedVariables).toEqual([]);
});

test('the CLI sets no variable that the applications under `samsa chaos` would inherit', () => {
  expect(reports.testMode.changedVariables).toEqual([]);
});

/** Prints the name of each script that V8 has to compile. */
const PRINT_MISSES = `
  const { Script } = builtin('node:vm');
  builtin('node:vm').Script = class extends Script {
    constructor(source, options) {
      super(source, options);
      builtin('node:fs').writeSync(2, (this.cachedDataRejected === false ? 'hit ' : 'miss ') + options.filename + '\\n');
    }
  };`;

test.for([
  ['a killed test broker', TEST_MODE],
  ['a closed broker of the library', LIBRARY.replace('report();', 'await broker.close(); report();')],
])('%s leaves compiled code for all files of the next one', async ([, script]) => {
  const cache = join(installed, '.compile-cache');
  rmSync(cache, { recursive: true });
  expect((await run(PRINT_MISSES + script)).stderr).not.toMatch(/^hit/m);
  const { stderr } = await run(PRINT_MISSES + script);
  expect(stderr).not.toMatch(/^miss/m);
  expect(stderr.match(/^hit/gm)?.length).toBe(readdirSync(cache).length);
});

test('in a context like that of Jest, the library runs in that context, and still uses the cache', async () => {
  const script = `
    const require = builtin('node:module').createRequire(import.meta.url);
    const { compileFunction, createContext } = builtin('node:vm');
    const own = ['Array', 'Object', 'Function', 'Error', 'globalThis'];
    const shared = Object.getOwnPropertyNames(globalThis).filter((name) => !own.includes(name));
    const context = createContext(Object.fromEntries(shared.map((name) => [name, globalThis[name]])));
    const loader = {};
    const source = builtin('node:fs').readFileSync('dist/code-cache.cjs', 'utf8');
    compileFunction(source, ['module', 'require'], { parsingContext: context })(loader, require);
    const { KafkaError } = loader.exports.loadCached(process.cwd(), require.resolve('./dist/library.cjs'));
    builtin('node:fs').writeSync(2, 'own Error: ' + (new KafkaError('NONE', '') instanceof builtin('node:vm').runInContext('Error', context)));
    report();`;
  const { stderr } = await run(PRINT_MISSES + script, { NODE_NO_WARNINGS: '1' });
  expect(stderr).toMatch(/^hit .*library\.cjs$/m);
  expect(stderr).toContain('own Error: true');
});

test.for([{}, { NODE_DISABLE_COMPILE_CACHE: '1' }])('all entry points share their classes, with %j', async (env) => {
  const script = `
    const require = builtin('node:module').createRequire(import.meta.url);
    const entries = [await import('samsa-kafka/queue'), await import('samsa-kafka'), require('samsa-kafka')];
    entries.push(await import('samsa-kafka/protocol'), require('samsa-kafka/protocol'));
    const classes = new Set(entries.map(({ KafkaError }) => KafkaError));
    builtin('node:fs').writeSync(2, [...classes].map(({ name }) => name).join());
    report();`;
  expect((await run(script, env)).stderr).toBe('KafkaError');
});
