/** Runs the script behind `npm version` and the release workflow's version check, on a copy of the files that it edits. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import packageJson from '../package.json' with { type: 'json' };

const root = join(import.meta.dirname, '..');
let cwd: string;
const read = (path: string): string => readFileSync(join(cwd, path), 'utf8');
const writeChangelog = (heading: string): void => writeFileSync(join(cwd, 'CHANGELOG.md'), `# Changes\n\n${heading}\n`);
const run = (...args: string[]) =>
  spawnSync(process.execPath, [join(root, 'scripts', 'release', 'version.mjs'), ...args], { cwd, encoding: 'utf8' });
const refusal = (words: string) => ({ status: 1, stderr: expect.stringContaining(words) });

beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'samsa-version-'));
  const filter = (path: string): boolean => !['node_modules', 'adr', 'src', 'target'].includes(basename(path));
  for (const path of ['README.md', 'SECURITY.md', 'docs', 'deploy/chart', 'integrations']) {
    cpSync(join(root, path), join(cwd, path), { recursive: true, filter });
  }
  writeFileSync(join(cwd, 'package.json'), '{ "version": "7.8.9" }');
  writeChangelog('## Unreleased');
  expect(run('prepare', 'git@github.com:Gregor/samsa.git')).toMatchObject({ status: 0, stderr: '' });
  return () => rmSync(cwd, { recursive: true });
});

test('a prepared release has its version in the examples, and passes the check', () => {
  expect(read('docs/recipes/spring-boot/pom.xml')).toContain('<version>7.8.9</version>');
  expect(read('deploy/chart/Chart.yaml')).toContain('appVersion: 7.8.9');
  expect(run('check', 'v7.8.9', 'Gregor/samsa')).toMatchObject({ status: 0, stderr: '' });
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
  const quickStarts = ['node', 'python', 'java', 'docker'].map((name) => `docs/quick-start-${name}.md`);
  for (const page of ['README.md', 'docs/quick-start.md', 'docs/kubernetes.md', ...quickStarts]) {
    expect(read(page), page).not.toMatch(/not published|npm pack |npm run release|docker build|the clone/);
  }
  expect(read('deploy/chart/values.yaml')).toContain('repository: ghcr.io/gregor/samsa\n');
});
