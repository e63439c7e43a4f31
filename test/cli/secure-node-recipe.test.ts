/** Runs "Secure a single node" from docs/guides/security/security.md verbatim. Only the host and the ports differ. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { isWindows } from '../support/platform.ts';

const MAIN = join(import.meta.dirname, '../../dist/cli/main.js');
const page = readFileSync(join(import.meta.dirname, '../../docs/guides/security/security.md'), 'utf8');
const section = /^## Secure a single node$.*?^## /ms.exec(page)![0];
const [setUp, start, use] = [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block]) => block!);

// The recipe is a Bash script.
test.skipIf(isWindows)('the recipe for a single node serves an application, and nobody else', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'samsa-recipe-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const kafkaPort = await freePort();
  const httpPort = await freePort();
  const env = { PATH: process.env.PATH, NODE: process.execPath, MAIN };
  const script = (block: string): string =>
    block
      .replace(/:(9092|8082)\b/g, (_, port) => `:${port === '9092' ? kafkaPort : httpPort}`)
      .replaceAll('node1', 'localhost')
      .replace(/\bsamsa /g, '"$NODE" "$MAIN" ');
  const run = async (block: string) =>
    (await promisify(execFile)('bash', ['-e', '-o', 'pipefail', '-c', script(block)], { cwd, env })).stdout;

  await run(setUp!);
  // A key that was pasted from YAML, and a password that PowerShell wrote, work as well.
  const original = (name: string): string => readFileSync(join(cwd, name), 'utf8');
  writeFileSync(join(cwd, 'node.key'), original('node.key').replace(/^/gm, '    '));
  writeFileSync(join(cwd, 'admin.password'), `\ufeff${original('admin.password').trim()}\r\n`, 'utf16le');

  const broker = spawn('bash', ['-c', `exec ${script(start!)}`], { cwd, env });
  const exited = once(broker, 'exit');
  onTestFinished(async () => {
    broker.kill('SIGKILL');
    await exited;
  });
  let log = '';
  for (const stream of [broker.stdout, broker.stderr]) stream.on('data', (chunk) => (log += chunk));
  await expect.poll(() => log).toContain('readyMs');

  expect(await run(use!)).toMatch(/^\{"item":"tea"\}\n\["orders-value"\]$/m);
  await expect(run('curl --fail --cacert node.crt https://node1:8082/subjects')).rejects.toThrow('401');
  await expect(run('samsa topic create other --command-config billing.properties')).rejects.toThrow(
    'AUTHORIZATION_FAILED',
  );

  const password = '\ufeffsécret\r\n';
  writeFileSync(join(cwd, 'ada.password'), password, 'utf16le');
  await run('samsa user add ada --command-config admin.properties < ada.password');
  await run('samsa topic list --command-config billing.properties -X sasl.username=ada -X sasl.password=sécret');
});
