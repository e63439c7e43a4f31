/**
 * `npm run test:compat -- artefacts`: builds and runs the release artefacts: the package with npx, the single
 * executable on a system without Node, the Python wheel, the image and the Helm chart.
 *
 *   --short   only this machine's platform, and only tools that install quickly
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { version } from '../../../scripts/release/program.mjs';
import { fileNameOf, ownTarget, targets } from '../../../scripts/release/targets.mjs';
import { aptInstall } from '../../harness/chromium.ts';
import { release, runIsolated, withContainers } from '../../harness/containers.mjs';
import { folder, npmInstall, run } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { installProgram } from '../../harness/programs.ts';
import { wheelScenarios } from '../python/wheel.mjs';
import { checkSchemas, lintChart } from './chart.mjs';
import { checkConsole, output, scenario, started } from './support.mjs';

const { short } = parseArgs({ options: { short: { type: 'boolean', default: false } } }).values;
const MAX_PACKAGES = 30;

installProgram('helm');
installProgram('weed');
await withContainers(async (home) => {
  const out = join(home, 'release');
  await scenario('release: builds the artefacts', () => {
    const parts = short ? ['package', 'chart', 'image'] : ['package', 'chart', ...Object.keys(targets), 'image'];
    return release(out, ...parts, 'image-root', `python-${ownTarget()}`)
      .trim()
      .replaceAll('\n', ', ');
  });
  if (process.exitCode === 1) return;
  await scenario('release: provides checksums and SBOMs', () => checkLists(out));
  await scenario('npx: runs the tarball in an empty directory', () => npx(out, join(home, 'empty')));
  await wheelScenarios(out, join(home, 'python'), !short);
  await scenario('chart: passes helm lint and rejects invalid values', () => lintChart(out));
  if (!short) {
    await scenario('chart: passes schema validation with kubeconform', () => checkSchemas(out, home));
    await scenario('workflows: pass actionlint', () => {
      installProgram('actionlint');
      run('actionlint', []);
      run('actionlint', ['docs/recipes/github-actions.yaml']);
    });
    aptInstall('qemu-user', 'libstdc++6-arm64-cross');
  }
  runIsolated(folder('packaging/artefacts', 'isolated.mjs'), [out, short ? 'short' : 'full']);
});

function checkLists(out) {
  const checked = run('sha256sum', ['--check', 'SHA256SUMS'], { cwd: out });
  const artefacts = [`samsa-kafka-${version}.tgz`, fileNameOf(ownTarget()), `samsa-image-${ownTarget()}.tar`];
  for (const name of [...artefacts, `samsa-chart-${version}.tgz`]) assert.ok(checked.includes(`${name}: OK`), name);
  const [ofPackage, ofFile, ofImage] = artefacts.map((name) =>
    JSON.parse(readFileSync(join(out, `${name}.cdx.json`), 'utf8')).components.map((component) => component.name),
  );
  // Check one package of each kind: one bundled into the broker, one bundled into the console, and one installed as a
  // dependency.
  for (const name of ['fastify', 'react', 'snappy']) assert.ok(ofPackage.includes(name) && ofFile.includes(name), name);
  assert.ok(!ofPackage.includes('vitest'));
  assert.ok(ofFile.includes('node') && !ofFile.includes('@napi-rs/snappy-darwin-arm64'));
  assert.ok(ofImage.includes('libc6') && ofImage.includes('node'));
  return `${ofImage.length} components in the image`;
}

/**
 * Simulates a user who has only Node installed. The npx cache is empty, but npm's download cache is already populated.
 */
async function npx(out, cwd) {
  mkdirSync(cwd);
  const [port, httpPort] = [await freePort(), await freePort()];
  const env = {
    ...process.env,
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    SAMSA_KAFKA_ENV: 'true',
    KAFKA_LISTENERS: `PLAINTEXT://localhost:${port}`,
    SAMSA_HTTP_LISTENERS: `http://localhost:${httpPort}`,
    SAMSA_BOOTSTRAP_SERVER: `localhost:${port}`,
  };
  // npx always installs the package afresh, because its cache key includes the tarball path, which differs in each run.
  const samsa = ['npx', '--yes', '--package', join(out, `samsa-kafka-${version}.tgz`), 'samsa'];
  const startedAt = performance.now();
  const broker = await started(samsa, /console and HTTP API on/, { cwd, env });
  let installed;
  try {
    await output([...samsa, 'produce', 'greetings'], { cwd, env, input: 'Hello\n' });
    assert.equal(await output([...samsa, 'consume', 'greetings', '-e', '-f', '%s'], { cwd, env }), 'Hello');
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    await checkConsole(`http://localhost:${httpPort}/`);
    installed = installationOf(out);
    const count = Object.keys(JSON.parse(readFileSync(join(installed, 'package-lock.json'), 'utf8')).packages).filter(
      (path) => path !== '' && existsSync(join(installed, path)),
    ).length;
    assert.ok(count <= MAX_PACKAGES, `${count} packages`);
    const files = run('tar', ['--list', '--file', join(out, `samsa-kafka-${version}.tgz`)])
      .trim()
      .split('\n').length;
    return `a message produced and consumed after ${seconds} s, ${count} packages, ${files} files`;
  } finally {
    await broker.stop();
    if (installed !== undefined) rmSync(installed, { recursive: true });
  }
}

/** Where npx has installed the package. */
function installationOf(out) {
  const all = join(run('npm', ['config', 'get', 'cache']).trim(), '_npx');
  const manifests = readdirSync(all).map((name) => join(all, name, 'package.json'));
  return dirname(manifests.find((path) => existsSync(path) && readFileSync(path, 'utf8').includes(out)));
}
