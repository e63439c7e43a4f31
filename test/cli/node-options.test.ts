/** Tests the `--port`, `--http-port` and `--data-dir` options, and values with units in `--set`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { givenProperties } from '../../src/broker/config/load-broker-config.ts';

const MAIN = join(import.meta.dirname, '..', '..', 'dist', 'cli', 'main.js');

test.each([
  [{ port: 1 }, { listeners: 'PLAINTEXT://localhost:1' }],
  [{ port: 1, defaults: ['listeners=PLAINTEXT://[::1]:9092'] }, { listeners: 'PLAINTEXT://[::1]:1' }],
  [
    { port: 1, set: ['listeners=CONTROLLER://:3,SSL://:4,B://:5', 'advertised.listeners=B://b:5,SSL://a:4'] },
    { listeners: 'CONTROLLER://:3,SSL://:1,B://:5', 'advertised.listeners': 'B://b:5,SSL://a:1' },
  ],
  [
    { port: 1, set: ['listeners=SSL://:4', 'advertised.listeners=SSL://proxy:443'] },
    { listeners: 'SSL://:1', 'advertised.listeners': 'SSL://proxy:443' },
  ],
  [{ httpPort: 2 }, { 'http.listeners': 'http://localhost:2' }],
  [{ httpPort: 2, set: ['http.listeners=https://a:3/,http://b:4'] }, { 'http.listeners': 'https://a:2,http://b:4' }],
  [
    { set: ['log.retention.ms=7d', 'log.retention.hours=2d', 'log.segment.bytes=1MB', 'broker.rack=1d'] },
    {
      'log.retention.ms': '604800000',
      'log.retention.hours': '48',
      'log.segment.bytes': '1048576',
      'broker.rack': '1d',
    },
  ],
  [{ set: ['log.retention.hours=90m'] }, { 'log.retention.hours': '90m' }],
])('the options %j produce the settings %j', (sources, expected) => {
  expect(Object.fromEntries(givenProperties(sources).given)).toEqual(expected);
});

test.each([
  [[], 'meta.properties'],
  [['--brokers', '1', '--set', 'listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:CONTROLLER_PORT'], 'node1'],
  [['--test'], undefined],
])('samsa %j uses the given ports and directory', async (args, created) => {
  const home = mkdtempSync(join(tmpdir(), 'samsa-flags-'));
  const port = await freePort();
  const httpPort = await freePort();
  const controllerPort = await freePort();
  const flags = [
    ...args.map((arg) => arg.replace('CONTROLLER_PORT', `${controllerPort}`)),
    '--port',
    `${port}`,
    '--http-port',
    `${httpPort}`,
    ...(created === undefined ? [] : ['--data-dir', 'here']),
  ];
  const child = spawn(process.execPath, [MAIN, ...flags], { cwd: home, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await exited;
    // On Windows, `kill` ends a supervisor at once, and its nodes keep their files open a moment longer.
    await rm(home, { recursive: true, force: true, maxRetries: 20 });
  });
  let output = '';
  for await (const line of createInterface(child.stdout)) {
    output += line;
    if (/console and HTTP API on|controlUrl/.test(line)) break;
  }
  child.stdout.resume();
  expect(output).toMatch(new RegExp(`(localhost|127.0.0.1):${port}\\b`));
  expect(output).toMatch(new RegExp(`http://(localhost|127.0.0.1):${httpPort}\\b`));
  if (created !== undefined) expect(existsSync(join(home, 'here', created))).toBe(true);
});
