/** Runs a copy of `docs/recipes/confluent-javascript`, with this checkout as `samsa-kafka`. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf } from '../../harness/commands.ts';
import { cache, once, run } from '../../harness/install.ts';

const recipe = join(root, 'docs', 'recipes', 'confluent-javascript');
/** The native addon works with only one ABI version of Node. */
const name = `confluent-javascript-${process.versions.modules}`;
const installed = join(cache, name);

/** The client downloads its binary from GitHub. If it cannot, it compiles librdkafka, which takes minutes. */
function install(): void {
  rmSync(installed, { recursive: true, force: true });
  cpSync(recipe, installed, { recursive: true });

  // Without these two, the build would download the sources of librdkafka's dependencies, and Node's headers.
  const offline = { CKJS_LINKING: 'dynamic', npm_config_nodedir: join(realpathSync(process.execPath), '..', '..') };
  run('npm', ['install', '--no-audit', '--no-fund'], { cwd: installed, env: { ...process.env, ...offline } });
}

test("the recipe for Confluent's JavaScript client passes", async () => {
  once(name, [join(recipe, 'package.json')], installed, install);

  const cwd = temporaryDirectory('confluent-javascript');
  cpSync(recipe, cwd, { recursive: true });
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(join(installed, 'node_modules', '@confluentinc'), join(cwd, 'node_modules', '@confluentinc'));
  symlinkSync(root, join(cwd, 'node_modules', 'samsa-kafka'));

  assert.match(await outputOf(['npm', 'test'], { cwd }), /pass 2\b/);
});
