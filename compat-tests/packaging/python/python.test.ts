/**
 * Builds the wheels, installs this machine's in a new virtual environment, and uses it with nothing else on the PATH.
 *
 *   --release DIR  uses the wheels that are already in DIR
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type Command, outputOf } from '../../harness/commands.ts';
import { folder, pythonWith, run } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { fullTest, isShort, step, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { isRunning, release, started } from '../support.ts';

const PACKAGE = join(root, 'integrations', 'python');
/** The names of the test suites whose Python client libraries are reused here, since they are already installed. */
const CLIENTS = ['clients/librdkafka', 'clients/kafka-python', 'clients/aiokafka'];
const MAX_FAILOVER_LINES = 20;
/** This timeout only guards against hangs. */
const TIMEOUT_S = 120;

/** For each build target, a platform tag that pip reports on that platform. */
const PLATFORMS = {
  'linux-x64': 'manylinux_2_28_x86_64',
  'linux-arm64': 'manylinux_2_28_aarch64',
  'macos-arm64': 'macosx_15_0_arm64',
  'windows-x64': 'win_amd64',
};

interface Project {
  readonly cwd: string;
  readonly env: Record<string, string>;
}

/** Runs a command with only the project's environment variables. */
function output(command: Command, { cwd, env, input }: Project & { input?: string }): Promise<string> {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  return outputOf(['env', '-i', ...variables, ...command], { cwd, input });
}

function pip(...args: string[]): string {
  const env = { ...process.env, PIP_QUIET: '1', PIP_DISABLE_PIP_VERSION_CHECK: '1' };
  return run(pythonWith(CLIENTS[0]!), ['-m', 'pip', ...args], { env });
}

const options = suiteOptions({ release: { type: 'string' } });
const home = temporaryDirectory('python');
const out = options.release ?? join(home, 'release');
const bin = join(home, 'venv', 'bin');
const python = join(bin, 'python');
// Environment variables that must have no effect: the Python wrapper must ignore the HTTP proxy, and the broker must
// ignore `NODE_OPTIONS`.
const hostile = { http_proxy: 'http://127.0.0.1:1', NODE_OPTIONS: '--require=missing' };
const plain = { PATH: bin, HOME: home };
const env = { ...plain, ...hostile, PYTEST_ADDOPTS: `-o samsa_timeout=${TIMEOUT_S}` };
const project = (name: string, files: Record<string, string> = {}): Project => {
  const cwd = join(home, name);
  mkdirSync(cwd);
  for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
  return { cwd, env };
};

if (options.release === undefined) {
  step('builds the wheels', () => release(out, isShort ? `python-${ownTarget()}` : 'python'));
}
step('the wheel installs without dependencies', install);

test.concurrent('20 parallel tests that use three client libraries are isolated from each other and from a running development broker', () =>
  isolation(project('clients')));
test.concurrent('the API tests pass', () => ownTests(project('api'), 'test_broker.py'));
test.concurrent("the README's examples run", readme);
test.concurrent('the test of examples/python passes', async () => {
  const example = project('example');
  cpSync(join(root, 'examples', 'python'), example.cwd, { recursive: true });
  assert.equal(passedIn(await output(['pytest'], example)), '1 passed');
});
test.concurrent('killing pytest with SIGKILL leaves no broker running', () => killRunner(project('killed'), 0));

fullTest("the plugin's options take effect", () => ownTests(project('plugin'), 'test_plugin.py'));
fullTest('schemas work', () => ownTests(project('schemas'), 'test_schemas.py'));
fullTest('the options of produce work', () => ownTests(project('produce'), 'test_produce_options.py', 'default'));
fullTest('failed waits name the mistake', () => ownTests(project('findings'), 'test_findings.py', 'default'));
fullTest('consumers of three client libraries stay connected across resets', () =>
  ownTests(project('running'), 'test_running_application.py', 'default'),
);
fullTest('killing pytest -n 2 with SIGKILL leaves no broker running', () => killRunner(project('killed-xdist'), 2));
fullTest('the broker starts and resets (the test prints how long each takes)', async () => {
  console.log(await output(['python', folder('packaging/python', 'times.py')], project('times')));
});
fullTest(
  'pip selects the right executable for each supported platform, and users of other platforms are told to install the npm package',
  platforms,
);
fullTest('ruff, mypy --strict and twine check pass', lint);

function install(): void {
  run('python3', ['-m', 'venv', '--without-pip', dirname(dirname(python))]);
  const add = (...args: string[]) => pip('--python', python, 'install', '--no-compile', ...args);
  add('--no-index', '--find-links', out, 'samsa-kafka');
  add('-r', folder('packaging/python', 'requirements.txt'));
  const sitePackagesOf = (each: string) =>
    run(each, ['-c', 'import sysconfig; print(sysconfig.get_path("purelib"))']).trim();
  const clients = CLIENTS.map((name) => sitePackagesOf(pythonWith(name)));
  writeFileSync(join(sitePackagesOf(python), 'clients.pth'), clients.join('\n'));
  assert.ok(!existsSync(join(dirname(python), 'node')));
}

/**
 * Checks that the tests are isolated from a development broker. That broker is started by the wheel's `samsa` command,
 * and has a topic with the same name as the one that the tests use.
 */
async function isolation({ cwd, env }: Project) {
  cpSync(join(PACKAGE, 'tests', 'test_clients.py'), join(cwd, 'test_clients.py'));
  const address = `127.0.0.1:${await freePort({ from: 9092, below: 9093 }).catch(() => freePort())}`;
  const configured = {
    SAMSA_KAFKA_ENV: 'true',
    KAFKA_LISTENERS: `PLAINTEXT://${address}`,
    SAMSA_BOOTSTRAP_SERVER: address,
  };
  const development = { cwd, env: { ...plain, ...configured } };
  const broker = await started(['samsa', 'start'], /ready after/, development);
  try {
    await output(['samsa', 'produce', 'orders'], { ...development, input: 'development\n' });
    const report = await output(['pytest', '-n', '2', '--junitxml=report.xml'], {
      cwd,
      env: { ...env, ...configured },
    });
    assert.equal(passedIn(report), '20 passed');
    const used = new Set(readFileSync(join(cwd, 'report.xml'), 'utf8').match(/127\.0\.0\.1:\d+/g));
    assert.equal(used.size, 2);
    assert.ok(!used.has(address));
    assert.equal(await output(['samsa', 'consume', 'orders', '-e', '-f', '%s'], development), 'development');
  } finally {
    await broker.stop();
  }
}

async function ownTests(options: Project, file: string, warnings = 'error') {
  cpSync(join(PACKAGE, 'tests'), options.cwd, { recursive: true });
  return passedIn(await output(['pytest', '-W', warnings, '--tb=short', file], options));
}

/** Each example starts with a comment that names its file. */
async function readme() {
  const blocks = [...readFileSync(join(PACKAGE, 'README.md'), 'utf8').matchAll(/^```(?!sh)\w+\n(.*?)^```$/gms)];
  const files = Object.fromEntries(blocks.map(([, text = '']) => [/^# (\S+)\n/.exec(text)![1]!, text]));
  const failoverLines = files['test_failover.py']!.trim().split('\n').length;
  assert.ok(failoverLines <= MAX_FAILOVER_LINES, `the failover test has ${failoverLines} lines`);
  const options = project('readme', files);
  const names = Object.keys(files).filter((name) => name.endsWith('.py'));
  const scripts = names.filter((name) => !name.startsWith('test_'));
  assert.equal(passedIn(await output(['pytest'], options)), `${names.length - scripts.length} passed`);
  for (const script of scripts) await output(['python', script], options);
}

/** Kills only the main pytest process, at a moment when each of its workers is running a test. */
async function killRunner({ cwd, env }: Project, workers: number) {
  cpSync(folder('packaging/python', 'test_hangs.py'), join(cwd, 'test_hangs.py'));
  const runner = spawn('pytest', ['-n', String(workers)], { cwd, env, stdio: 'ignore' });
  const brokers = () => readdirSync(cwd).flatMap((name) => /^(\d+)\.pid$/.exec(name)?.[1] ?? []);
  try {
    const areStarted = () => brokers().length === Math.max(1, workers) || runner.exitCode !== null;
    await until('the tests to start', areStarted, TIMEOUT_S * 1000);
    assert.equal(brokers().filter(isRunning).length, Math.max(1, workers));
  } finally {
    runner.kill('SIGKILL');
  }
  try {
    await until('the brokers to exit', () => !brokers().some(isRunning), TIMEOUT_S * 1000);
  } finally {
    for (const pid of brokers().filter(isRunning)) process.kill(Number(pid), 'SIGKILL');
  }
}

function platforms(): void {
  const install = (platform: string) => {
    const foreign = ['--platform', platform, '--only-binary=:all:', '--target', join(home, platform)];
    pip('install', ...foreign, '--no-index', '--find-links', out, 'samsa-kafka');
    return join(home, platform, 'bin');
  };
  for (const [target, platform] of Object.entries(PLATFORMS)) {
    const installed = readFileSync(join(install(platform), target === 'windows-x64' ? 'samsa.exe' : 'samsa'));
    assert.ok(installed.equals(readFileSync(join(out, fileNameOf(target)))), target);
  }
  for (const platform of ['musllinux_1_2_x86_64', 'manylinux2014_x86_64', 'macosx_15_0_x86_64', 'win_arm64']) {
    const bin = install(platform);
    assert.ok(!existsSync(bin), platform);
    const start = `import sys; sys.path.insert(0, sys.argv[1]); import samsa_kafka._process as p; p.find_executable()`;
    const withoutSamsa = { env: { PATH: '' } };
    assert.throws(
      () => run(python, ['-S', '-c', start, join(bin, '..')], withoutSamsa),
      /npm install --global samsa-kafka/,
    );
  }
}

function lint(): void {
  pip('--python', python, 'install', '-r', folder('packaging/python', 'linters.txt'));
  const tool = (...args: string[]) => run(python, ['-m', ...args], { cwd: PACKAGE });
  tool('ruff', 'check', '--no-cache');
  tool('ruff', 'format', '--no-cache', '--check');
  tool('mypy', '--cache-dir', join(home, 'mypy'), 'src');
  const wheels = readdirSync(out).filter((name) => name.endsWith('.whl'));
  tool('twine', 'check', '--strict', ...wheels.map((name) => join(out, name)));
}

/** Extracts the "N passed" summary from a pytest report. Fails if any test failed or was skipped. */
function passedIn(report: string): string {
  return /^=+ (\d+ passed)(, \d+ warnings?)? in /m.exec(report)?.[1] ?? assert.fail(report);
}
