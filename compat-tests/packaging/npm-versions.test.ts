/** Follows docs/getting-started/installing.md in a fresh clone, with each major version of npm. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, test } from 'vitest';
import { root } from '../../scripts/common/project.mjs';
import { version } from '../../scripts/release/program.mjs';
import { deadLinks } from '../../test/support/markdown-links.ts';
import { temporaryDirectory } from '../harness/cleanup.ts';
import { run } from '../harness/install.ts';
import { blockOf } from './sample-output.ts';

/** The commands in the "Build" and "Use" columns of an artifact's row. */
function commandsFor(artifact: string): string[] {
  const page = readFileSync(join(root, 'docs', 'getting-started', 'installing.md'), 'utf8');
  const row = page.split('\n').find((line) => line.startsWith(`| ${artifact}`));
  assert.ok(row, `installing.md has no row for ${artifact}`);
  return [...row.matchAll(/`(npm [^`]+)`/g)].map(([, command]) => command!);
}

describe.each(['11.19.1', '12.2.3'])('npm %s', (npmVersion) => {
  const clone = temporaryDirectory('clone');
  const prefix = temporaryDirectory('prefix');
  let env: NodeJS.ProcessEnv;
  const shell = (cwd: string, line: string): string => run('sh', ['-c', line], { cwd, env });

  beforeAll(() => {
    for (const file of run('git', ['ls-files', '-co', '--exclude-standard', '-z']).split('\0').filter(Boolean)) {
      cpSync(join(root, file), join(clone, file));
    }

    // Drop the settings that the npm of this run exports to its scripts, such as its own path.
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'));
    const PATH = [join(prefix, 'bin'), process.env.PATH].join(delimiter);
    env = { ...Object.fromEntries(inherited), PATH, npm_config_prefix: prefix };
    shell(prefix, `npm install --global npm@${npmVersion}`);
    assert.equal(shell(prefix, 'npm --version').trim(), npmVersion);
  });

  test('installs the samsa command', () => {
    for (const command of commandsFor('The `samsa` command')) shell(clone, command);

    const smokeTest = join(root, 'scripts', 'release', 'try.mjs');
    assert.match(shell(prefix, `node "${smokeTest}" "${join(prefix, 'bin', 'samsa')}"`), /it works/);
  });

  test('installs the package in a project, with its types, its notices and the command', () => {
    const [build = '', install = ''] = commandsFor('[npm package]');
    const project = newProject('project');
    shell(clone, build);
    assert.doesNotMatch(shell(project, `${install.replace('PATH', clone)} 2>&1`), /script/i);
    checkPackage(project);
  });

  test('installs the package from a git URL', () => {
    const identity = '-c user.name=Test -c user.email=test@example.com -c commit.gpgSign=false -c gc.auto=0';
    shell(clone, `git init --quiet && git add --all && git ${identity} commit --quiet --message Snapshot`);
    const [install = ''] = commandsFor('npm package from git');
    const project = newProject('from-git');
    // Only npm 12 needs this. The page shows it for the project's `.npmrc`.
    if (npmVersion.startsWith('12.')) writeFileSync(join(project, '.npmrc'), 'allow-git=root\n');
    shell(project, install.replace('REPOSITORY_URL', pathToFileURL(clone).href));
    checkPackage(project);
  });

  function newProject(name: string): string {
    const project = join(prefix, name);
    mkdirSync(project);
    writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
    return project;
  }

  function checkPackage(project: string): void {
    writeFileSync(join(project, 'orders.test.mjs'), blockOf('README.md', 'In your tests', 'js'));
    assert.match(shell(project, 'node --test orders.test.mjs'), /pass 1/);
    assert.ok(shell(project, 'npx --no-install samsa-kafka --version').includes(version));
    for (const file of ['NOTICE', 'dist/THIRD-PARTY-LICENSES.txt', 'dist/index.d.ts', 'dist/console/index.html']) {
      assert.ok(existsSync(join(project, 'node_modules', 'samsa-kafka', file)), `${file} is missing`);
    }
    assert.deepEqual(deadLinks(join(project, 'node_modules', 'samsa-kafka'), ['README.md', 'MANUAL.md']), []);
  }
});
