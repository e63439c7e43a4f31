/**
 * Installs the dependencies of third-party clients, each with its own package manager. Installs are cached across runs.
 */
import { type SpawnSyncOptions, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { root } from '../../scripts/common/project.mjs';

export const cache = join(root, '.cache', 'compat');
/** Resolves a path in `compat-tests/`. The other functions here take such paths too. */
export const folder = (...names: string[]): string => join(root, 'compat-tests', ...names);
/** The Apache Kafka release that Samsa tracks. The suites use its jars. */
export const { kafkaRelease }: { kafkaRelease: string } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
/**
 * The Kafka release number without its patch version, in the form used by `--release-version` and in feature level
 * names.
 */
export const featureRelease = kafkaRelease.replace(/\.\d+$/, '');

/** Runs an installation command. Its output is shown only if it fails. */
export function run(command: string, args: readonly string[], options: SpawnSyncOptions = {}): string {
  const done = spawnSync(command, args, { cwd: root, maxBuffer: 1 << 28, ...options, encoding: 'utf8' });
  if (done.error?.message.endsWith('ENOENT')) throw new Error(`${command} is not installed, and this suite needs it`);
  if (done.error !== undefined) throw done.error;
  if (done.status !== 0) throw new Error(`${command} ${args.join(' ')} failed:\n${done.stdout}\n${done.stderr}`);
  return done.stdout;
}

/**
 * Runs `work`, which must create the directory `made`. Skips it if it has already run and the files in `inputs` have
 * not changed since. If another suite is running the same work, waits for it to finish.
 */
export function once(name: string, inputs: readonly string[], made: string, work: () => unknown): void {
  const stamp = join(cache, `${name}.stamp`);
  const hash = createHash('sha256');
  for (const input of inputs) hash.update(readFileSync(input));
  const wanted = hash.digest('hex');
  mkdirSync(cache, { recursive: true });
  const lock = openSync(join(cache, `${name}.lock`), 'w');
  try {
    // Lock the file. The lock is held until this process closes the file. On systems without the `flock` command, no
    // lock is taken.
    spawnSync('flock', ['0'], { stdio: [lock, 'ignore', 'inherit'] });
    if (existsSync(made) && existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted) return;
    work();
    writeFileSync(stamp, wanted);
  } finally {
    closeSync(lock);
  }
}

/** Installs the npm packages of a compat-tests/ folder from its lockfile. */
export function npmInstall(path: string): void {
  const cwd = folder(path);
  const inputs = [join(cwd, 'package.json'), join(cwd, 'package-lock.json')];
  once(`npm-${basename(cwd)}`, inputs, join(cwd, 'node_modules'), () =>
    run('npm', ['ci', '--no-audit', '--no-fund', '--engine-strict=false'], {
      cwd,
      shell: process.platform === 'win32',
    }),
  );
}

/** Installs the line of Node that the executables contain (ADR 0050). Returns the path of the binary. */
export function installShippedNode(): string {
  const path = 'harness/node/shipped';
  npmInstall(path);
  return folder(path, 'node_modules', 'node', 'bin', process.platform === 'win32' ? 'node.exe' : 'node');
}

/** Creates a Python virtual environment with a client's requirements. Returns the interpreter's path. */
export function pythonWith(path: string): string {
  const name = basename(path);
  const environment = join(cache, `python-${name}`);
  const python = join(environment, 'bin', 'python');
  const requirements = folder(path, 'requirements.txt');
  once(`python-${name}`, [requirements], environment, () => {
    run('python3', ['-m', 'venv', '--clear', environment]);
    run(python, ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', '-r', requirements]);
  });
  return python;
}

/** Builds a folder's Go program without optimization, which halves the build time. Returns the binary's path. */
export function goBuild(path: string): string {
  const binary = join(cache, basename(path));
  run('go', ['build', '-buildvcs=false', '-gcflags=all=-N -l', '-o', binary, '.'], {
    cwd: folder(path),
    env: { ...process.env, GOFLAGS: '-mod=readonly' },
  });
  return binary;
}

/**
 * Installs Debian packages while holding a lock, because suites run concurrently and apt fails if another installation
 * is in progress.
 */
export function aptInstall(...packages: string[]): void {
  const script = 'apt-get update && apt-get install --yes --no-install-recommends "$@"';
  run('flock', [join(tmpdir(), 'samsa-apt.lock'), 'sh', '-c', script, 'sh', ...packages]);
}

/** Unpacks a Debian package into the cache, because installing it would start a service. Returns its root folder. */
export function unpackDebian(name: string, fallback = name): string {
  const unpacked = join(cache, name);
  once(name, [], unpacked, () => {
    rmSync(unpacked, { recursive: true, force: true });
    mkdirSync(unpacked, { recursive: true });
    const script = `(apt-get download ${name} || apt-get download ${fallback}) && dpkg-deb -x *.deb .`;
    run('sh', ['-c', script], { cwd: unpacked });
  });
  return unpacked;
}
