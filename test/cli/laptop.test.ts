/** Runs `samsa` as people do: in a project with an awkward path, a cluttered environment and redirected streams. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { startBroker } from '../../src/index.ts';
import { isWindows } from '../support/platform.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { cli } from './commands/support.ts';

const MAIN = join(import.meta.dirname, '..', '..', 'dist', 'cli', 'main.js');
const PROJECT = 'OneDrive - Example, Inc';

function project() {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'samsa-laptop-')));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  mkdirSync(join(home, PROJECT));
  return { home, cwd: join(home, PROJECT) };
}

/** Starts a broker with standard error on the null device, and resolves with its last startup message. */
async function start(cwd: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}) {
  const env = { ...process.env, ...variables };
  const child = spawn(process.execPath, [MAIN, 'start', ...args], { cwd, env, stdio: ['ignore', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  const stop = () => {
    child.kill();
    return exited;
  };
  onTestFinished(async () => void (await stop()));
  const lines: string[] = [];
  for await (const line of createInterface(child.stdout)) {
    lines.push(line);
    const message = JSON.parse(line);
    if (message.readyMs === undefined || message.node !== undefined) continue;
    child.stdout.resume();
    return { message, stop };
  }
  throw new Error(`the broker did not start: ${lines.join('\n')}`);
}

test("an application's KAFKA_* variables neither expose nor stop the broker", async () => {
  const port = await freePort();
  const { message } = await start(project().cwd, ['--port', String(port)], {
    KAFKA_PORT: '9092',
    KAFKA_HOST: 'localhost',
    KAFKA_TLS_ENABLED: 'false',
    KAFKA_COMPRESSION_TYPE: 'none',
    CLUSTER_ID: 'staging',
  });
  expect(message.listeners).toEqual([`PLAINTEXT://localhost:${port}`]);
});

// Windows has no graceful signal.
test.skipIf(isWindows)('a broker whose standard error is the null device exits on SIGTERM', async () => {
  const { stop } = await start(project().cwd, ['--port', '0']);
  expect(await stop()).toEqual([0, null]);
});

test.each([
  ['pipe', 'ignore'],
  ['ignore', 'pipe'],
] as const)('samsa consume exits quietly with stdout=%s and stderr=%s', async (stdout, stderr) => {
  const { port } = await startTestBroker();
  await cli(port, ['produce', 'orders'], { stdin: 'first\n' });
  const args = [MAIN, 'consume', 'orders', '--from-beginning', '-e', '-b', `127.0.0.1:${port}`];
  const child = spawn(process.execPath, args, { stdio: ['ignore', stdout, stderr] });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  (child.stdout ?? child.stderr)!.on('data', (text) => (output += text));
  expect(await once(child, 'close')).toEqual([0, null]);
  expect(output).toBe(stdout === 'pipe' ? 'first\n' : '');
});

test.each([
  ['an absolute --data-dir', (cwd: string) => ['--port', '0', '--data-dir', join(cwd, 'samsa-data')]],
  [
    '--brokers 2',
    (_: string, port: number) => [
      '--port',
      '0',
      '--brokers',
      '2',
      '--set',
      `listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:${port}`,
    ],
  ],
])('with %s, the data stays in a project whose path has a comma, and Git ignores it', async (_, argsOf) => {
  const { home, cwd } = project();
  const git = (...args: string[]) => execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  git('init');
  await start(cwd, argsOf(cwd, await freePort()));
  expect(readdirSync(home)).toEqual([PROJECT]);
  expect(readdirSync(cwd).sort()).toEqual(['.git', 'samsa-data']);
  expect(git('status', '--porcelain')).toBe('');
});

test('an embedded broker keeps its data in a directory whose path has a comma', async () => {
  const { home, cwd } = project();
  await (await startBroker({ storage: { directory: cwd } })).close();
  expect(readdirSync(home)).toEqual([PROJECT]);
  expect(readdirSync(cwd)).toContain('meta.properties');
});

test.each([
  'controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093',
  'controller.quorum.bootstrap.servers=a:9093,b:9093,c:9093',
])('a node with %s needs a node.id', (quorum) => {
  const set = [quorum, 'listeners=PLAINTEXT://a:9092,CONTROLLER://a:9093'];
  expect(() => loadBrokerConfig({ set })).toThrow(/^node\.id is not set/);
  expect(loadBrokerConfig({ set: [...set, 'node.id=1'] }).config.nodeId).toBe(1);
});

test('an automatically created topic is logged', async () => {
  const lines: string[] = [];
  const { port } = await startTestBroker({}, undefined, lines);
  await cli(port, ['produce', 'ordres'], { stdin: 'first\n' });
  expect(lines).toContain('automatically created the topic ordres');
});

test('a client command that meets a TLS port says how to enable TLS', async () => {
  // The fatal alert protocol_version (RFC 8446), with which Java responds to plain text.
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .end(Buffer.from('15030300020246', 'hex')),
  );
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { stderr } = await cli(port, ['topic', 'list']);
  expect(stderr).toContain('security.protocol=SSL');
  expect(stderr).not.toContain('does not speak');
});
