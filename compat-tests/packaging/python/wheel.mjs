/** Installs this machine's wheel in a new virtual environment, and uses it with nothing else on the PATH. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../../../scripts/project.mjs';
import { folder, pythonWith, run } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { until } from '../../harness/wait.ts';
import { output, scenario, started } from '../artefacts/support.mjs';

export const PACKAGE = join(root, 'integrations', 'python');
/** The names of the test suites whose Python client libraries are reused here, since they are already installed. */
const CLIENTS = ['librdkafka', 'kafka-python', 'aiokafka'];
const MAX_FAILOVER_LINES = 20;
/** This timeout only guards against hangs. */
const TIMEOUT_S = 120;

export function pip(...args) {
  const env = { ...process.env, PIP_QUIET: '1', PIP_DISABLE_PIP_VERSION_CHECK: '1' };
  return run(pythonWith(CLIENTS[0]), ['-m', 'pip', ...args], { env });
}

/**
 * @param out the directory that contains the wheels
 * @param home the working directory, which this function creates
 * @param isFull whether to also test the pytest plugin's options and SIGKILL under xdist, and to measure startup and
 * reset times
 * @returns the path of the virtual environment's Python interpreter
 */
export async function wheelScenarios(out, home, isFull) {
  const bin = join(home, 'venv', 'bin');
  const python = join(bin, 'python');
  // Environment variables that must have no effect: the Python wrapper must ignore the HTTP proxy, and the broker must
  // ignore `NODE_OPTIONS`.
  const hostile = { http_proxy: 'http://127.0.0.1:1', NODE_OPTIONS: '--require=missing' };
  const plain = { PATH: bin, HOME: home };
  const env = { ...plain, ...hostile, PYTEST_ADDOPTS: `-o samsa_timeout=${TIMEOUT_S}` };
  const project = (name, files = {}) => {
    const cwd = join(home, name);
    mkdirSync(cwd);
    for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
    return { cwd, env };
  };

  await scenario('python: the wheel installs without dependencies', () => install(out, python));
  await Promise.all([
    scenario(
      'python: 20 parallel tests that use three client libraries are isolated from each other and from a running development broker',
      () => isolation(project('clients'), plain),
    ),
    scenario('python: the API tests pass', () => ownTests(project('api'), 'test_broker.py')),
    scenario("python: the README's examples run", () => readme(project)),
    scenario('python: killing pytest with SIGKILL leaves no broker running', () => killRunner(project('killed'), 0)),
  ]);
  if (!isFull) return python;
  await scenario("python: the plugin's options take effect", () => ownTests(project('plugin'), 'test_plugin.py'));
  await scenario('python: failed waits name the mistake', () =>
    ownTests(project('findings'), 'test_findings.py', 'default'),
  );
  await scenario('python: consumers of three client libraries stay connected across resets', () =>
    ownTests(project('running'), 'test_running_application.py', 'default'),
  );
  await scenario('python: killing pytest -n 2 with SIGKILL leaves no broker running', () =>
    killRunner(project('killed-xdist'), 2),
  );
  await scenario('python: the broker starts and resets (the test prints how long each takes)', async () =>
    (await output(['python', folder('packaging/python', 'times.py')], { env })).trim(),
  );
  return python;
}

function install(out, python) {
  run('python3', ['-m', 'venv', '--without-pip', dirname(dirname(python))]);
  const add = (...args) => pip('--python', python, 'install', '--no-compile', ...args);
  add('--no-index', '--find-links', out, 'samsa-kafka');
  add('-r', folder('packaging/python', 'requirements.txt'));
  const sitePackagesOf = (each) => run(each, ['-c', 'import sysconfig; print(sysconfig.get_path("purelib"))']).trim();
  const clients = CLIENTS.map((name) => sitePackagesOf(pythonWith(name)));
  writeFileSync(join(sitePackagesOf(python), 'clients.pth'), clients.join('\n'));
  assert.ok(!existsSync(join(dirname(python), 'node')));
}

/**
 * Checks that the tests are isolated from a development broker. That broker is started by the wheel's `samsa` command,
 * and has a topic with the same name as the one that the tests use.
 */
async function isolation({ cwd, env }, plain) {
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
  return `development broker on ${address}`;
}

async function ownTests(options, file, warnings = 'error') {
  cpSync(join(PACKAGE, 'tests'), options.cwd, { recursive: true });
  return passedIn(await output(['pytest', '-W', warnings, '--tb=short', file], options));
}

/** Each example starts with a comment that names its file. */
async function readme(project) {
  const blocks = [...readFileSync(join(PACKAGE, 'README.md'), 'utf8').matchAll(/^```(?!sh)\w+\n(.*?)^```$/gms)];
  const files = Object.fromEntries(blocks.map(([, text]) => [/^# (\S+)\n/.exec(text)[1], text]));
  const failoverLines = files['test_failover.py'].trim().split('\n').length;
  assert.ok(failoverLines <= MAX_FAILOVER_LINES, `the failover test has ${failoverLines} lines`);
  const options = project('readme', files);
  const names = Object.keys(files).filter((name) => name.endsWith('.py'));
  const scripts = names.filter((name) => !name.startsWith('test_'));
  assert.equal(passedIn(await output(['pytest'], options)), `${names.length - scripts.length} passed`);
  for (const script of scripts) await output(['python', script], options);
  return `${names.length} examples; the failover test has ${failoverLines} lines`;
}

/** Kills only the main pytest process, at a moment when each of its workers is running a test. */
async function killRunner({ cwd, env }, workers) {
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
  const killedAt = Date.now();
  try {
    await until('the brokers to exit', () => !brokers().some(isRunning), TIMEOUT_S * 1000);
  } finally {
    for (const pid of brokers().filter(isRunning)) process.kill(Number(pid), 'SIGKILL');
  }
  return `gone after ${Date.now() - killedAt} ms`;
}

/**
 * Treats a zombie process as having exited, because an orphaned process remains a zombie in a container whose init
 * process does not reap its children.
 */
function isRunning(pid) {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

/** Extracts the "N passed" summary from a pytest report. Fails if any test failed or was skipped. */
function passedIn(report) {
  return /^=+ (\d+ passed)(, \d+ warnings?)? in /m.exec(report)?.[1] ?? assert.fail(report);
}
