/** A smoke test of the library and the commands on Bun and Deno. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type Command, type ExecOptions, outputOf, samsaScript } from '../../harness/commands.ts';
import { folder, npmInstall } from '../../harness/install.ts';
import { CODEC_TOPICS, checkConsole, kafkajs, started } from '../support.ts';

const RUNTIMES: Record<string, Command> = {
  bun: [folder('packaging/runtimes', 'node_modules', 'bun', 'bin', 'bun.exe')],
  deno: [folder('packaging/runtimes', 'node_modules', 'deno', 'deno'), 'run', '--allow-all'],
};

const home = temporaryDirectory('runtimes');
// Without these variables, Bun and Deno would write to the user's cache directory and contact their vendors' servers.
Object.assign(process.env, { XDG_CACHE_HOME: join(home, 'cache'), DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' });

beforeAll(() => npmInstall('packaging/runtimes'));

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  const samsa: Command = [...runtime, samsaScript()];
  const library: Command = [...runtime, folder('packaging/runtimes', 'library.mjs')];
  test(`${name}: the library API works`, () => outputOf(library));

  test(`${name}: samsa start, the client commands, every codec and the HTTP API work`, () =>
    broker(samsa, join(home, name)));

  test(`${name}: samsa start --test works`, () => testMode(samsa));
}

async function broker(samsa: Command, directory: string) {
  const configs = ['listeners=PLAINTEXT://127.0.0.1:0', 'http.listeners=http://127.0.0.1:0', `log.dirs=${directory}`];
  // Disable retention, because the kafkajs test client writes records with fixed timestamps that are far in the past.
  configs.push('log.retention.ms=-1');
  const start: Command = [...samsa, 'start', ...configs.flatMap((config) => ['--set', config])];
  const node = await started(start, /ready after[\s\S]*http:\/\/127\.0\.0\.1:[1-9]/);
  let exitCode: number | null;
  try {
    const address = /PLAINTEXT:\/\/(127\.0\.0\.1:[1-9]\d*)/.exec(node.log())![1]!;
    const httpUrl = /http:\/\/127\.0\.0\.1:[1-9]\d*/.exec(node.log())![0];
    const command = (args: string[], options?: ExecOptions) =>
      outputOf([...samsa, ...args, '--bootstrap-server', address], options);
    await command(['topic', 'create', 'orders', '--config', 'compression.type=zstd']);
    await command(['produce', 'orders'], { input: 'tea\nmilk\n' });
    assert.equal(await command(['consume', 'orders', '-o', 'earliest', '-e']), 'tea\nmilk\n');

    await kafkajs('produce', address, CODEC_TOPICS);
    await kafkajs('consume', address, CODEC_TOPICS);
    // Check that the data directory is locked, because locking relies on a native library that the runtime must be able
    // to load.
    await assert.rejects(outputOf(start, { timeoutMs: 120_000 }), /is in use by/);
    await checkConsole(httpUrl);
    assert.match(await (await fetch(`${httpUrl}/metrics`)).text(), /^process_cpu_seconds_total \d/m);
  } catch (failure) {
    console.log(node.log());
    throw failure;
  } finally {
    exitCode = await node.stop();
  }
  assert.equal(exitCode, 0, node.log());
}

async function testMode(samsa: Command) {
  const node = await started([...samsa, 'start', '--test'], /"controlUrl".*\n/);
  let exitCode: number | null;
  try {
    const { controlUrl, httpUrl }: { controlUrl: string; httpUrl: string } = JSON.parse(
      /.*"controlUrl".*/.exec(node.log())![0],
    );
    const post = (url: string, body: object) =>
      fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
    assert.equal((await post(`${httpUrl}/produce`, { topic: 'orders', value: 'tea' })).status, 200);
    const { records } = (await (await fetch(`${controlUrl}/topics/orders/records`)).json()) as { records: unknown[] };
    assert.equal(records.length, 1);
    assert.ok((await post(`${controlUrl}/reset`, {})).ok);
    assert.equal((await fetch(`${httpUrl}/topics/orders`)).status, 404);
  } finally {
    exitCode = await node.stop();
  }
  assert.equal(exitCode, 0, node.log());
}
