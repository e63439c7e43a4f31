/**
 * `npm run release`: builds the artefacts into `release/`, with their SBOMs and `SHA256SUMS`. It publishes nothing.
 *
 *   PART …           any of: package, chart, a target such as linux-x64, python (all wheels), python-TARGET, python-any, image,
 *                    image-root (only the image's files), jvm (pins the executables in the directory), sums
 *   --out DIRECTORY
 *   --tag NAME       the image tag (`samsa:VERSION`)
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { SEPARATOR } from './build/packages.mjs';
import { ensureBuilt, ensureInstalled } from './common/bootstrap.mjs';
import { npm, root, stop } from './common/project.mjs';
import { buildImageRoot } from './release/image-root.mjs';
import { buildJvm } from './release/jvm.mjs';
import { manifest } from './release/manifest.mjs';
import { LEGAL_FILES, nodeOf, programOf, version } from './release/program.mjs';
import { componentsOfPackage, componentsOfSingleFile, sbomOf, systemComponents } from './release/sbom.mjs';
import { buildSingleFile } from './release/single-file.mjs';
import { fileNameOf, ownTarget, releasedTargets, targetNamed, targets } from './release/targets.mjs';

const { values: options, positionals } = parseArgs({
  options: {
    out: { type: 'string', default: join(root, 'release') },
    tag: { type: 'string', default: `samsa:${version}` },
  },
  allowPositionals: true,
});
const out = resolve(options.out);
const imageRoot = join(out, 'image-root');
/** The single executables built in this run, by target. */
const singleFiles = new Map();

const parts = {
  package: buildPackage,
  chart: buildChart,
  ...Object.fromEntries(Object.keys(targets).map((target) => [target, () => singleFile(target)])),
  python: buildWheels,
  image: buildImage,
  jvm: () => buildJvm(toolOf('jvm part', ['mvn']), out),
};
const otherParts = {
  ...Object.fromEntries(Object.keys(targets).map((target) => [`python-${target}`, () => buildWheel(target)])),
  'python-any': buildPlainWheel,
  'image-root': buildRoot,
  sums() {},
};
/** @type {Record<string, () => unknown>} */
const all = { ...parts, ...otherParts };

const unknown = positionals.find((name) => !Object.hasOwn(all, name));
if (unknown !== undefined) stop(`there is no part ${unknown}; the parts are ${Object.keys(all).join(', ')}.`);
ensureInstalled();
await ensureBuilt();
mkdirSync(out, { recursive: true });
const defaultParts = Object.keys(parts).filter((name) => !manifest.omittedTargets.includes(name));
for (const name of positionals.length > 0 ? positionals : defaultParts) {
  const startedAt = Date.now();
  await all[name]?.();
  console.log(`${name}: ${((Date.now() - startedAt) / 1000).toFixed(1)} s`);
}
writeSums();

function buildPackage() {
  npm(['pack', '--pack-destination', out], root);
  writeSbom(`samsa-kafka-${version}.tgz`, componentsOfPackage());
}

function buildChart() {
  const chart = join(out, 'chart', 'samsa');
  cpSync(join(root, 'deploy', 'chart'), chart, { recursive: true });
  for (const name of ['LICENSE', 'NOTICE']) cpSync(join(root, name), join(chart, name));
  const args = ['package', chart, '--version', version, '--app-version', version, '--destination', join(out, 'chart')];
  execFileSync(toolOf('chart', ['helm']), args);
  // Rename the chart archive, because Helm's name for it is easily mistaken for the npm tarball.
  writeFileSync(join(out, `samsa-chart-${version}.tgz`), readFileSync(join(out, 'chart', `samsa-${version}.tgz`)));
  rmSync(join(out, 'chart'), { recursive: true });
}

/** @param {string} target */
async function singleFile(target) {
  if (singleFiles.has(target)) return singleFiles.get(target);
  const program = await programOf(target);
  const path = join(out, fileNameOf(target));
  await buildSingleFile(target, program, path);
  const components = componentsOfSingleFile(program, await nodeOf(target));
  writeSbom(fileNameOf(target), components);
  // The executable's own copies are compressed, and cannot be read without running it.
  const licenses = `${path}.licenses.txt`;
  writeFileSync(licenses, LEGAL_FILES.map((name) => program.files.get(name)).join(SEPARATOR));
  singleFiles.set(target, { program, path, components, licenses });
  return singleFiles.get(target);
}

async function buildWheels() {
  for (const target of releasedTargets(manifest)) await buildWheel(target);
  buildPlainWheel();
}

/** Builds the wheel for all other platforms. It has no executable, and uses the `samsa` command of the npm package. */
function buildPlainWheel() {
  pipWheel({});
}

/**
 * Builds the `samsa-kafka` wheel with the target's executable inside. The environment variables set here are read by
 * integrations/python/hatch_build.py.
 * @param {string} target
 */
async function buildWheel(target) {
  const { path, components, licenses } = await singleFile(target);
  const { wheel } = targetNamed(target);
  pipWheel({ WHEEL_EXECUTABLE: path, WHEEL_LICENSES: licenses, WHEEL_PLATFORM: wheel });
  // Search for the wheel instead of deriving its name from `version`, because Python formats prerelease versions
  // differently.
  for (const name of readdirSync(out)) if (name.endsWith(`-${wheel}.whl`)) writeSbom(name, components);
}

/** @param {NodeJS.ProcessEnv} variables */
function pipWheel(variables) {
  const python = toolOf('Python package', ['python3', 'python']);
  const options = ['--quiet', '--disable-pip-version-check', '--no-deps', '--wheel-dir', out];
  execFileSync(python, ['-m', 'pip', 'wheel', ...options, join(root, 'integrations', 'python')], {
    env: { ...process.env, ...variables, PYTHONDONTWRITEBYTECODE: '1' },
    stdio: ['ignore', 'inherit', 'inherit'],
  });
}

/** Builds the files that go into the container image, and returns its SBOM components. */
async function buildRoot() {
  toolOf('image', ['dpkg-query']);
  const { path, program, components } = await singleFile(ownTarget());
  return [...components, ...systemComponents(buildImageRoot(path, program, imageRoot))];
}

/**
 * Builds the container image for this machine's architecture. Locally built files replace the Dockerfile's `root`
 * stage, so no base image is pulled.
 */
async function buildImage() {
  const { tag } = options;
  const builder = toolOf('image', ['buildah', 'docker']);
  const name = `samsa-image-${ownTarget()}.tar`;
  writeSbom(name, await buildRoot());
  const file = ['--file', join(root, 'deploy', 'Dockerfile')];
  const build = ['build', ...file, '--build-context', `root=${imageRoot}`, '--tag', tag];
  const label = ['--label', `org.opencontainers.image.version=${version}`];
  /** @param {string[]} args */
  const run = (...args) => execFileSync(builder, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  rmSync(join(out, name), { force: true });
  if (builder === 'buildah') {
    // Use the Docker image format, because the OCI format does not support health checks.
    run(...build, ...label, '--quiet', '--format', 'docker', imageRoot);
    run('push', '--quiet', tag, `docker-archive:${join(out, name)}:${tag}`);
  } else {
    run(...build, ...label, imageRoot);
    run('save', '--output', join(out, name), tag);
  }
  if (!positionals.includes('image-root')) rmSync(imageRoot, { recursive: true });
}

/**
 * @param {string} artefact
 * @param {{ purl: string }[]} components
 */
function writeSbom(artefact, components) {
  writeFileSync(join(out, `${artefact}.cdx.json`), sbomOf(artefact, components));
}

/** Writes `SHA256SUMS` in the format of `sha256sum --check`. */
function writeSums() {
  const files = readdirSync(out, { withFileTypes: true }).filter((each) => each.isFile() && each.name !== 'SHA256SUMS');
  /** @param {string} name */
  const sumOf = (name) =>
    createHash('sha256')
      .update(readFileSync(join(out, name)))
      .digest('hex');
  const names = files.map(({ name }) => name).sort();
  writeFileSync(join(out, 'SHA256SUMS'), names.map((name) => `${sumOf(name)}  ${name}\n`).join(''));
}

/**
 * Returns the first of the named programs that is installed.
 * @param {string} part
 * @param {string[]} names
 */
function toolOf(part, names) {
  const found = names.find((name) => spawnSync(name, ['--help']).error === undefined);
  return found ?? stop(`the ${part} needs ${names.join(' or ')}. Install it, or name the other parts.`);
}
