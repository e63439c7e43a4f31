/** A smoke test of the library and the commands on Bun and Deno. Arguments select runtimes. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../../../scripts/project.mjs';
import { folder, npmInstall } from '../../harness/install.ts';
import { CODEC_TOPICS, checkConsole, kafkajs, output, scenario, started } from '../artefacts/support.mjs';

const MAIN = join(root, 'dist', 'cli', 'main.js');
const RUNTIMES = {
  bun: [folder('packaging/runtimes', 'node_modules', 'bun', 'bin', 'bun.exe')],
  deno: [folder('packaging/runtimes', 'node_modules', 'deno', 'deno'), 'run', '--allow-all'],
};

npmInstall('packaging/runtimes');
const home = mkdtempSync(join(tmpdir(), 'samsa-runtimes-'));
// Without these variables, Bun and Deno would write to the user's cache directory and contact their vendors' servers.
Object.assign(process.env, { XDG_CACHE_HOME: join(home, 'cache'), DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' });
try {
  for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(RUNTIMES)) {
    const runtime = RUNTIMES[name];
    const samsa = [...runtime, MAIN];
    const library = [...runtime, folder('packaging/runtimes', 'library.mjs')];
    await scenario(`${name}: the library API works`, async () => void (await output(library)));
    await scenario(`${name}: samsa start, the client commands, every codec and the HTTP API work`, () =>
      broker(samsa, join(home, name)),
    );
    await scenario(`${name}: samsa start --test works`, () => testMode(samsa));
  }
} finally {
  rmSync(home, { recursive: true, force: true });
}

async function broker(samsa, directory) {
  const configs = ['listeners=PLAINTEXT://127.0.0.1:0', 'http.listeners=http://127.0.0.1:0', `log.dirs=${directory}`];
  // Disable retention, because the kafkajs test client writes records with fixed timestamps that are far in the past.
  configs.push('log.retention.ms=-1');
  const start = [...samsa, 'start', ...configs.flatMap((config) => ['--set', config])];
  const node = await started(start, /ready after[\s\S]*http:\/\/127\.0\.0\.1:[1-9]/);
  let exitCode;
  try {
    const address = /PLAINTEXT:\/\/(127\.0\.0\.1:[1-9]\d*)/.exec(node.log())[1];
    const httpUrl = /http:\/\/127\.0\.0\.1:[1-9]\d*/.exec(node.log())[0];
    const command = (args, options) => output([...samsa, ...args, '--bootstrap-server', address], options);
    await command(['topic', 'create', 'orders', '--config', 'compression.type=zstd']);
    await command(['produce', 'orders'], { input: 'tea\nmilk\n' });
    assert.equal(await command(['consume', 'orders', '-o', 'earliest', '-e']), 'tea\nmilk\n');

    await kafkajs('produce', address, CODEC_TOPICS);
    await kafkajs('consume', address, CODEC_TOPICS);
    // Check that the data directory is locked, because locking relies on a native library that the runtime must be able
    // to load.
    await assert.rejects(output(start, { timeout: 120_000 }), /is in use by/);
    await checkConsole(httpUrl);
    assert.match(await (await fetch(`${httpUrl}/metrics`)).text(), /^process_cpu_seconds_total \d/m);
  } catch (failure) {
    failure.stack += `\n${node.log()}`;
    throw failure;
  } finally {
    exitCode = await node.stop();
  }
  assert.equal(exitCode, 0, node.log());
}

async function testMode(samsa) {
  const node = await started([...samsa, 'start', '--test'], /"controlUrl".*\n/);
  let exitCode;
  try {
    const { controlUrl, httpUrl } = JSON.parse(/.*"controlUrl".*/.exec(node.log())[0]);
    const post = (url, body) =>
      fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
    assert.equal((await post(`${httpUrl}/produce`, { topic: 'orders', value: 'tea' })).status, 200);
    assert.equal((await (await fetch(`${controlUrl}/topics/orders/records`)).json()).records.length, 1);
    assert.ok((await post(`${controlUrl}/reset`, {})).ok);
    assert.equal((await fetch(`${httpUrl}/topics/orders`)).status, 404);
  } finally {
    exitCode = await node.stop();
  }
  assert.equal(exitCode, 0, node.log());
}
