/** Simulates a user who has only Node installed. The npx cache is empty, but npm's download cache is populated. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { onTestFinished, test } from 'vitest';
import { version } from '../../../scripts/release/program.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type Command, outputOf } from '../../harness/commands.ts';
import { run } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { checkConsole, release, started } from '../support.ts';

const MAX_PACKAGES = 30;

test('npx: runs the tarball in an empty directory', async () => {
  const out = temporaryDirectory('release');
  const cwd = temporaryDirectory('empty');
  release(out, 'package');
  const port = await freePort();
  const httpPort = await freePort();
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
  const samsa: Command = ['npx', '--yes', '--package', join(out, `samsa-kafka-${version}.tgz`), 'samsa'];
  const startedAt = performance.now();
  const broker = await started(samsa, /console and HTTP API on/, { cwd, env });
  const installed = installationOf(out);
  onTestFinished(async () => {
    await broker.stop();
    rmSync(installed, { recursive: true });
  });
  await outputOf([...samsa, 'produce', 'greetings'], { cwd, env, input: 'Hello\n' });
  assert.equal(await outputOf([...samsa, 'consume', 'greetings', '-e', '-f', '%s'], { cwd, env }), 'Hello');
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  await checkConsole(`http://localhost:${httpPort}/`);
  const lock: { packages: object } = JSON.parse(readFileSync(join(installed, 'package-lock.json'), 'utf8'));
  const count = Object.keys(lock.packages).filter((path) => path !== '' && existsSync(join(installed, path))).length;
  assert.ok(count <= MAX_PACKAGES, `${count} packages`);
  const files = run('tar', ['--list', '--file', join(out, `samsa-kafka-${version}.tgz`)])
    .trim()
    .split('\n').length;
  console.log(`a message produced and consumed after ${seconds} s, ${count} packages, ${files} files`);
});

/** Where npx has installed the package. */
function installationOf(out: string): string {
  const all = join(run('npm', ['config', 'get', 'cache']).trim(), '_npx');
  const manifests = readdirSync(all).map((name) => join(all, name, 'package.json'));
  return dirname(manifests.find((path) => existsSync(path) && readFileSync(path, 'utf8').includes(out))!);
}
