/**
 * `node scripts/release/try.mjs COMMAND…`: smoke-tests a single executable on any system. It starts a broker, and
 * writes and reads with each codec.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'];

const [command = 'samsa', ...first] = process.argv.slice(2);
const cwd = mkdtempSync(join(tmpdir(), 'samsa-try-'));
const settings = ['listeners=PLAINTEXT://127.0.0.1:0', 'http.listeners=http://127.0.0.1:0', `log.dirs=${cwd}`];
const args = [...first, ...settings.flatMap((setting) => ['--set', setting])];
const broker = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'], timeout: 300_000 });
const ended = once(broker, 'exit');
try {
  const addresses = [];
  for await (const line of createInterface({ input: broker.stdout })) {
    console.log(line);
    addresses.push(...(JSON.parse(line).listeners ?? []));
    if (addresses.length === 2) break;
  }
  broker.stdout.pipe(process.stdout);
  assert.equal(addresses.length, 2, 'the broker has not started');
  const server = ['--bootstrap-server', addresses[0].replace('PLAINTEXT://', '')];
  /** @type {(args: string[], input?: string) => string} */
  const samsa = (args, input) => execFileSync(command, [...first, ...args, ...server], { input, encoding: 'utf8' });
  for (const codec of CODECS) samsa(['produce', 'codecs', '--compression', codec], `${codec.repeat(100)}\n`);
  assert.equal(samsa(['consume', 'codecs', '-e', '-f', '%s']), CODECS.map((codec) => codec.repeat(100)).join(''));
  assert.match(await (await fetch(addresses[1], { headers: { accept: 'text/html' } })).text(), /<script/);
  console.log('it works');
} finally {
  broker.kill();
  await ended;
  // Windows may keep the files of a killed process locked for a moment.
  rmSync(cwd, { recursive: true, force: true, maxRetries: 10 });
}
