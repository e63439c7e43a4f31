/**
 * `npm run test:compat -- python`: builds the wheels, tests the wheel for this machine's platform (`wheel.mjs`), and
 * runs the Python linters.
 * `--short` runs only the checks that are also part of the `artefacts` suite.
 * `--release DIR` uses the wheels already built in DIR.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { release } from '../../harness/containers.mjs';
import { folder, run } from '../../harness/install.ts';
import { scenario } from '../artefacts/support.mjs';
import { PACKAGE, pip, wheelScenarios } from './wheel.mjs';

/** For each build target, a platform tag that pip reports on that platform. */
const PLATFORMS = {
  'linux-x64': 'manylinux_2_28_x86_64',
  'linux-arm64': 'manylinux_2_28_aarch64',
  'macos-arm64': 'macosx_15_0_arm64',
  'windows-x64': 'win_amd64',
};

const options = parseArgs({ options: { short: { type: 'boolean' }, release: { type: 'string' } } }).values;
const home = mkdtempSync(join(tmpdir(), 'samsa-python-'));
const out = options.release ?? join(home, 'release');
try {
  if (options.release === undefined) {
    const part = options.short ? `python-${ownTarget()}` : 'python';
    await scenario('python: builds the wheels', () => release(out, part).trim());
  }
  const python = await wheelScenarios(out, join(home, 'python'), !options.short);
  if (!options.short) {
    await scenario(
      'python: pip selects the right executable for each supported platform, and users of other platforms are told to install the npm package',
      () => platforms(python),
    );
    await scenario('python: ruff, mypy --strict and twine check pass', () => lint(python));
  }
} finally {
  rmSync(home, { recursive: true, force: true });
}

function platforms(python) {
  const install = (platform) => {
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

function lint(python) {
  pip('--python', python, 'install', '-r', folder('packaging/python', 'linters.txt'));
  const tool = (...args) => run(python, ['-m', ...args], { cwd: PACKAGE });
  tool('ruff', 'check', '--no-cache');
  tool('ruff', 'format', '--no-cache', '--check');
  tool('mypy', '--cache-dir', join(home, 'mypy'), 'src');
  const wheels = readdirSync(out).filter((name) => name.endsWith('.whl'));
  tool('twine', 'check', '--strict', ...wheels.map((name) => join(out, name)));
}
