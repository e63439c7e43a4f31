/**
 * Runs each `js` and `sh` block of the guide and the reference for queues, in order, in a project that has the package
 * installed. If a `text` block follows, the program must print its lines. A program that keeps running after that gets
 * SIGTERM.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import type { Command } from '../../harness/commands.ts';
import { aptInstall } from '../../harness/install.ts';
import { step, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

beforeAll(() => {
  if (!existsSync('/usr/bin/jq')) aptInstall('jq');
});

const blocks = ['guides/developing/queues.md', 'reference/queues.md'].flatMap((page) => [
  ...readFileSync(join(root, 'docs', page), 'utf8').matchAll(/^```(\w+)\n(.*?)^```$/gms),
]);
const project = temporaryDirectory('queue-docs');
mkdirSync(join(project, 'node_modules'));
symlinkSync(root, join(project, 'node_modules', 'samsa-kafka'));
writeFileSync(join(project, 'ca.pem'), '-----BEGIN CERTIFICATE-----\n');
const broker = await useBroker({ http: true });

const SHELL = `set -euo pipefail
curl() { command curl -sS --fail-with-body "$@"; echo; }
samsa() { "${process.execPath}" node_modules/samsa-kafka/dist/cli/main.js "$@" -b ${broker.address}; }
`;

async function run(language: string, text: string, expected: string) {
  const code = text.replaceAll('localhost:9092', broker.address).replaceAll('localhost:8082', new URL(broker.url).host);
  const flags = globalThis.WebSocket === undefined ? ['--experimental-websocket', '--no-warnings'] : [];
  const command: Command =
    language === 'sh' ? ['bash', '-c', SHELL + code] : [process.execPath, ...flags, '--input-type=module', '-e', code];
  const child = spawn(command[0], command.slice(1), {
    cwd: project,
    env: { ...process.env, KAFKA_PASSWORD: 'secret' },
  });
  let output = '';
  let end: unknown[] | undefined;
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  void once(child, 'close').then((how) => (end = how));
  const isPrinted = () => output.replace(/ +$/gm, '').includes(expected);
  try {
    await until('the program', () => end !== undefined || (language === 'js' && expected !== '' && isPrinted()));
    const isStopped = end === undefined && !code.includes('broker.close()') && child.kill('SIGTERM');
    await until('its end', () => end);
    assert.deepEqual(end, isStopped && !code.includes('SIGTERM') ? [null, 'SIGTERM'] : [0, null]);
    assert.ok(isPrinted());
  } catch (cause) {
    throw new Error(`${cause}; it printed:\n${output}`, { cause });
  } finally {
    child.kill('SIGKILL');
  }
}

for (const [at, [, language = '', code = '']] of blocks.entries()) {
  if (language === 'text') continue;
  const expected = blocks[at + 1]?.[1] === 'text' ? blocks[at + 1]![2]! : '';

  step(`block ${at + 1} (${language})`, () => run(language, code, expected));
}
