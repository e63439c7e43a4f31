/**
 * Prepares and checks the commit of a release, in the working directory.
 *
 *   prepare [REMOTE_URL]    run by `npm version`: dates the changelog, and updates the examples. The default is `origin`.
 *   check TAG OWNER/NAME    run by the release workflow, before it builds anything
 *   builds                  prints the matrix of the release workflow's build job
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { stop } from '../common/project.mjs';
import { firstReleaseEdits, optionalRegistryEdits, UNPUBLISHED, withPublishedNames } from './first-release.mjs';
import { fileNameOf, releasedTargets, targetNamed } from './targets.mjs';

const VERSION_IN_EXAMPLE =
  /(?<=samsa-(?:kafka|junit)[-:]|\/samsa:|samsa-junit<\/artifactId>\s*<version>)\d+\.\d+\.\d+/g;

/** @param {string} path */
const read = (path) => readFileSync(path, 'utf8');
const manifest = JSON.parse(read('package.json'));
const { version } = manifest;
const [heading] = /^## .*/m.exec(read('CHANGELOG.md')) ?? [''];
/** @param {string} repository */
const gitUrlOf = (repository) => `git+https://github.com/${repository}.git`;

if (!/^\d+\.\d+\.\d+$/.test(version)) stop(`${version} would be published as the latest version. Use X.Y.Z.`);
const [command, ...args] = process.argv.slice(2);
if (command === 'prepare') prepare(args[0]);
else if (command === 'builds') console.log(JSON.stringify(releasedTargets(manifest).map(buildOf)));
else check(args[0] ?? '', args[1] ?? '');

function prepare(remote = execFileSync('git', ['remote', 'get-url', 'origin'], { encoding: 'utf8' }).trim()) {
  const [, repository] = /github\.com[:/]([^/]+\/[^/]+?)(?:\.git)?\/?$/.exec(remote) ?? [];
  if (repository === undefined) stop('the remote origin must be the GitHub repository that publishes the release.');
  if (!/unreleased$/i.test(heading)) stop('CHANGELOG.md must start with a section "## Unreleased".');
  const examples = [
    'README.md',
    'deploy/kubernetes.yaml',
    'integrations/jvm/README.md',
    'integrations/jvm/pom.xml',
    ...['docs', 'examples'].flatMap(examplesIn),
  ];
  const files = new Map(
    examples.map((path) => [path, withPublishedNames(read(path), repository).replace(VERSION_IN_EXAMPLE, version)]),
  );
  /** @type {import('./first-release.mjs').Edit[]} */
  const edits = [
    ['CHANGELOG.md', /^## .*/m, `## ${version} - ${new Date().toISOString().slice(0, 10)}`],
    ['deploy/chart/Chart.yaml', /(?<=^(?:version|appVersion): ).*/gm, version],
    ...(UNPUBLISHED.test(read('README.md')) ? firstReleaseEdits(repository) : []),
    ...optionalRegistryEdits(repository, manifest.optionalRegistries).filter(([path]) =>
      read(path).includes('npm run release'),
    ),
  ];
  for (const [path, pattern, replacement] of edits) {
    const text = files.get(path) ?? read(path);
    if (text.search(pattern) === -1) {
      stop(`nothing in ${path} matches ${pattern}. Update the edit in scripts/release/.`);
    }
    files.set(path, text.replace(pattern, replacement));
  }
  manifest.repository = { type: 'git', url: gitUrlOf(repository) };
  files.set('package.json', `${JSON.stringify(manifest, null, 2)}\n`);
  for (const [path, text] of files) writeFileSync(path, text);
}

/**
 * Lists the guides and the source files of examples. Decision records are history, so they keep their text.
 * @param {string} directory
 * @returns {string[]}
 */
function examplesIn(directory) {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = `${directory}/${entry.name}`;
    if (entry.isDirectory()) return /^(adr|node_modules|target|build|\..*)$/.test(entry.name) ? [] : examplesIn(path);
    return /\.(md|yaml|xml|gradle|kts|java|go|py|mjs)$/.test(path) ? [path] : [];
  });
}

/**
 * @param {string} tag
 * @param {string} repository
 */
function check(tag, repository) {
  /** @param {string} problem */
  const refuse = (problem) => stop(`${problem}. Create the tag with \`npm version\` (CONTRIBUTING.md).`);
  if (tag !== `v${version}`) refuse(`the tag is ${tag}, but package.json has the version ${version}`);
  if (/^## (\S+) - \d{4}-\d\d-\d\d$/.exec(heading)?.[1] !== version) {
    refuse(`CHANGELOG.md starts with "${heading}" instead of "## ${version} - YYYY-MM-DD"`);
  }
  if (manifest.repository?.url !== gitUrlOf(repository)) {
    refuse(`npm's provenance needs ${gitUrlOf(repository)} as repository.url in package.json`);
  }
  if (!existsSync(`test/golden/releases/${version}.json.gz`)) {
    const record = `node scripts/run.mjs test/upgrade/record-main.ts ${version}`;
    stop(`the upgrade test has no data directory of ${version}. Run \`${record}\`, and commit the recording.`);
  }
}

/** @param {string} target */
function buildOf(target) {
  const { os, runner } = targetNamed(target);
  return { runner, file: fileNameOf(target), parts: `${os === 'linux' ? 'image ' : ''}python-${target}` };
}
