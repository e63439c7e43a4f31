/** Runs the script behind `npm version` and the release workflow's version check, on a copy of the files that it edits. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };

const root = join(import.meta.dirname, '../..');
let cwd: string;
const read = (path: string): string => readFileSync(join(cwd, path), 'utf8');
const writeChangelog = (heading: string): void => writeFileSync(join(cwd, 'CHANGELOG.md'), `# Changes\n\n${heading}\n`);
const run = (...args: string[]) =>
  spawnSync(process.execPath, [join(root, 'scripts', 'release', 'version.mjs'), ...args], { cwd, encoding: 'utf8' });
const refusal = (words: string) => ({ status: 1, stderr: expect.stringContaining(words) });

function prepare(version: string, optionalRegistries: object): void {
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ version, optionalRegistries }));
  writeChangelog('## Unreleased');
  expect(run('prepare', 'git@github.com:Gregor/samsa.git')).toMatchObject({ status: 0, stderr: '' });
}

function record(version: string): void {
  const recordings = join(cwd, 'test', 'golden', 'releases');
  mkdirSync(recordings, { recursive: true });
  writeFileSync(join(recordings, `${version}.json.gz`), '');
}

beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'samsa-version-'));
  const filter = (path: string): boolean => !['node_modules', 'adr', 'target', '.venv'].includes(basename(path));
  for (const path of ['README.md', 'SECURITY.md', 'docs', 'examples', 'deploy', 'integrations']) {
    cpSync(join(root, path), join(cwd, path), { recursive: true, filter });
  }
  prepare('7.8.9', {});
  return () => rmSync(cwd, { recursive: true });
});

test('a prepared release has its version in the examples, and passes the check', () => {
  expect(read('docs/recipes/spring-boot/pom.xml')).toContain('<version>7.8.9</version>');
  expect(read('examples/spring-boot/pom.xml')).toContain('<version>7.8.9</version>');
  expect(read('deploy/chart/Chart.yaml')).toContain('appVersion: 7.8.9');
  record('7.8.9');
  expect(run('check', 'v7.8.9', 'Gregor/samsa')).toMatchObject({ status: 0, stderr: '' });
});

test('the check refuses a version whose data directory has not been recorded', () => {
  record('7.8.8');
  expect(run('check', 'v7.8.9', 'Gregor/samsa')).toMatchObject(refusal('record-main.ts 7.8.9'));
});

test('the check refuses another tag, another repository, and a changelog without this version and its date', () => {
  expect(run('check', 'v7.8.10', 'Gregor/samsa')).toMatchObject(refusal('the tag is v7.8.10'));
  expect(run('check', 'v7.8.9', 'Grete/samsa')).toMatchObject(refusal('repository.url'));
  for (const heading of ['## 7.8.9 - unreleased', '## 7.8.90 - 2027-01-01']) {
    writeChangelog(heading);
    expect(run('check', 'v7.8.9', 'Gregor/samsa')).toMatchObject(refusal(heading));
  }
});

test.skipIf('repository' in packageJson)('the first release replaces the build steps with install commands', () => {
  prepare('7.8.10', { pypi: true, maven: true });
  const quickStarts = ['node', 'python', 'java', 'docker'].map((name) => `docs/getting-started/quick-start-${name}.md`);
  for (const page of [
    'README.md',
    'docs/getting-started/quick-start.md',
    'docs/index.md',
    'docs/guides/operating/kubernetes.md',
    ...quickStarts,
  ]) {
    expect(read(page), page).not.toMatch(/not published|npm pack |npm run release|docker build|the clone/);
  }
  expect(read('deploy/chart/values.yaml')).toContain('repository: ghcr.io/gregor/samsa\n');
});

test.skipIf('repository' in packageJson)('guides and recipes name the published image and jar', () => {
  const guides = readdirSync(join(cwd, 'docs'), { recursive: true, encoding: 'utf8' });
  for (const path of guides.filter((name) => /\.(md|yaml|xml|kts)$/.test(name))) {
    expect(read(`docs/${path}`), path).not.toMatch(/\[build the image|image: samsa|docker tag samsa|dev\.samsa[<:]/i);
  }
  expect(read('docs/getting-started/quick-start-docker.md')).toMatch(/run -d --name samsa .* ghcr.io\/gregor\/samsa\n/);
  for (const recipe of ['go/greetings_test.go', 'python/test_greetings.py', 'java/src/test/java/GreetingsTest.java']) {
    expect(read(`docs/recipes/testcontainers-${recipe}`)).toContain('"ghcr.io/gregor/samsa"');
  }
  expect(read('docs/getting-started/coming-from/testcontainers.md')).toContain(
    "'ghcr.io/gregor/samsa-testcontainers:8.0.0'",
  );
});

test.skipIf('repository' in packageJson)('a quick start uses an optional registry only once it is enabled', () => {
  const pages = ['docs/getting-started/quick-start-python.md', 'integrations/python/README.md'];
  for (const page of [...pages, 'docs/getting-started/installing.md']) {
    expect(read(page)).not.toContain('pip install samsa-kafka');
  }
  prepare('7.8.10', { pypi: true });
  for (const page of pages) expect(read(page)).toContain('pip install samsa-kafka');
  expect(read('docs/getting-started/quick-start-java.md')).toContain('-Dfile=release/samsa-junit-7.8.10.jar');
});

test('the release workflow builds every target that package.json does not omit', () => {
  const buildsWithout = (...omittedTargets: string[]) => {
    writeFileSync(join(cwd, 'package.json'), JSON.stringify({ version: '7.8.9', omittedTargets }));
    return run('builds');
  };
  expect(JSON.parse(buildsWithout('linux-arm64', 'macos-arm64').stdout)).toEqual([
    { runner: 'ubuntu-24.04', file: 'samsa-linux-x64', parts: 'image python-linux-x64' },
    { runner: 'windows-2025', file: 'samsa-windows-x64.exe', parts: 'python-windows-x64' },
  ]);
  for (const target of ['macos', 'linux-x64']) expect(buildsWithout(target)).toMatchObject(refusal(`has ${target},`));
});
