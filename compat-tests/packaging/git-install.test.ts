/** Installs the working tree into a new project from a git URL, as a user of an unreleased commit would. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { test } from 'vitest';
import { root } from '../../scripts/common/project.mjs';
import { temporaryDirectory } from '../harness/cleanup.ts';
import { run } from '../harness/install.ts';
import { blockOf } from './sample-output.ts';

/** Commits the working tree to a new repository, so that uncommitted changes are tested too. Returns its URL. */
function snapshot(): string {
  const repository = temporaryDirectory('repository');
  run('git', ['init', '--quiet', '--bare', repository]);
  const settings = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgSign=false', 'gc.auto=0'];
  const options = ['--git-dir', repository, '--work-tree', root, ...settings.flatMap((setting) => ['-c', setting])];
  run('git', [...options, 'add', '--all']);
  run('git', [...options, 'commit', '--quiet', '--message', 'Snapshot']);
  return `git+${pathToFileURL(repository)}`;
}

test('a project that installs Samsa from a git URL gets the library, its types and the command', () => {
  const cwd = temporaryDirectory('git-install');
  writeFileSync(join(cwd, 'package.json'), '{ "private": true }\n');
  run('npm', ['install', '--save-dev', '--no-audit', '--prefer-offline', snapshot()], { cwd });

  writeFileSync(join(cwd, 'orders.test.mjs'), blockOf('README.md', 'In your tests', 'js'));
  assert.match(run(process.execPath, ['--test', 'orders.test.mjs'], { cwd }), /pass 1/);
  assert.match(run(process.execPath, ['--print', "typeof require('samsa-kafka').startBroker"], { cwd }), /function/);
  assert.match(run('npx', ['--no-install', 'samsa-kafka', '--help'], { cwd }), /chaos/);
  for (const file of ['index.d.ts', 'index.d.cts', 'console/index.html']) {
    assert.ok(existsSync(join(cwd, 'node_modules', 'samsa-kafka', 'dist', file)), `${file} is missing`);
  }
});
