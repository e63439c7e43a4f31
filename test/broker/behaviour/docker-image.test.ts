/**
 * Tests how Samsa's Docker image handles config files, volumes and commands that were set up for other Kafka images.
 */
import { execFile, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { commandArguments, isStart, runFirstScripts, startArguments } from '../../../deploy/image/container.mjs';
import { container } from '../../support/container.ts';
import { isWindows } from '../../support/platform.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const project = join(import.meta.dirname, '../../..');
const image = join(project, 'deploy', 'image');

const start = (root: string, args: readonly string[] = [], env = {}): string[] =>
  startArguments(args, env, root).map((arg) => arg.replace(root, ''));

describe('the start command', () => {
  test.each([
    ['Apache Kafka and Confluent', '/var/lib/kafka/data', '/var/lib/kafka/data'],
    ['Confluent', '/var/lib/kafka', '/var/lib/kafka/data'],
    ['Bitnami', '/bitnami/kafka', '/bitnami/kafka/data'],
    ['older Bitnami images', '/bitnami', '/bitnami/kafka/data'],
    ['Apache Kafka by default', '/tmp/kraft-combined-logs', '/tmp/kraft-combined-logs'],
    ['wurstmeister', '/kafka', '/kafka/data'],
  ])('stores its data in the volume used by %s', (_, volume, directory) => {
    const args = start(container([volume]), ['start', '--set', 'a=b']).join(' ');
    expect(args).toContain(` --default log.dir=${directory} `);
    expect(args).toMatch(/ --set a=b$/);
  });

  test('uses the same log directory as `samsa format` and `samsa info`', () => {
    const root = container(['/var/lib/kafka']);
    for (const command of ['format', 'info']) {
      expect(commandArguments([command, '-g'], root)).toEqual([
        command,
        '--default',
        'log.dir=/var/lib/kafka/data',
        '-g',
      ]);
    }
    expect(commandArguments(['topic', 'list'], root)).toEqual(['topic', 'list']);
  });

  test("by default accepts clients from the Docker host, enables HTTP, and stores data in the image's volume", () => {
    expect(start(container([]))).toEqual([
      ...['start', '--default', 'listeners=PLAINTEXT://:9092', '--default', 'log.dir=/var/lib/samsa/data'],
      ...['--default', 'http.listeners=http://0.0.0.0:8082'],
      ...['--default', 'advertised.listeners=PLAINTEXT://localhost:9092'],
    ]);
  });

  test.each([
    [[], { KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:9092' }],
    [[], { KAFKA_CFG_LISTENERS: 'PLAINTEXT://127.0.0.1:9092' }],
    [['--set', 'listeners=PLAINTEXT://127.0.0.1:9092'], {}],
    [['--set=listeners=PLAINTEXT://127.0.0.1:9092'], {}],
    [['start', '/my.properties'], {}],
  ])('opens and advertises no extra listeners if the user has configured listeners: %j %j', (args, env) => {
    expect(start(container([]), args, env).join(' ')).not.toMatch(/http\.listeners|advertised/);
  });

  test.each([
    '/mnt/shared/config/server.properties',
    '/bitnami/kafka/config/server.properties',
    '/opt/bitnami/kafka/config/server.properties',
  ])('reads the config file %s', (file) => {
    const root = container([], { [file]: 'num.partitions=3' });
    const files = (...args: string[]) => start(root, args).filter((arg) => arg.endsWith('.properties'));
    expect(files('start')).toEqual([file]);
    expect(files('start', '/my.properties')).toEqual(['/my.properties']);
  });

  test('exposes the control interface only in test mode', () => {
    const root = container([], {});
    expect(start(root, ['--test']).join(' ')).toContain('--from-env --control 0.0.0.0:8083');
    expect(start(root, ['start'])).not.toContain('--control');
  });

  test('runs by default if the container is given no command, or only options', () => {
    expect([[], ['start'], ['--test'], ['-s', 'a=b']].filter((args) => !isStart(args))).toEqual([]);
    expect([['topic', 'list'], ['bash'], ['--help'], ['-V']].filter(isStart)).toEqual([]);
  });
});

// Needs a POSIX shell or symbolic links, as in the image.
describe.skipIf(isWindows)('Bitnami init scripts', () => {
  function withScript(text: string, hasShell = true): string {
    const root = container(['/bitnami/kafka'], { '/docker-entrypoint-initdb.d/first.sh': text, '/bin/keep': '' });
    if (hasShell) symlinkSync('/bin/sh', join(root, 'bin', 'sh'));
    return root;
  }

  test('run once per volume, and can set environment variables for the broker', () => {
    const root = withScript('export KAFKA_NODE_ID=7');
    const [first, second] = [{ PATH: process.env.PATH }, { PATH: process.env.PATH }];
    for (const env of [first, second]) runFirstScripts(env, root);
    expect(first).toHaveProperty('KAFKA_NODE_ID', '7');
    expect(second).not.toHaveProperty('KAFKA_NODE_ID');
    expect(existsSync(join(root, 'bitnami/kafka/.user_scripts_initialized'))).toBe(true);
  });

  test('abort startup if they fail or cannot run', () => {
    expect(() => runFirstScripts({}, withScript('exit 3'))).toThrow(/first\.sh has failed with exit code 3/);
    expect(() => runFirstScripts({}, withScript('true', false))).toThrow(/no shell\. Use the image with-shell/);
  });
});

test('both images in the Dockerfile have the same settings', () => {
  const stages = readFileSync(join(project, 'deploy/Dockerfile'), 'utf8').split(/^FROM /m);
  const [withShell, without] = stages.slice(-2).map((stage) => stage.match(/^(?!COPY)[A-Z]+ .*/gm));
  expect(withShell).toEqual(without);
  expect(without).toContain('USER 1000:0');
});

// Needs a POSIX shell or symbolic links, as in the image.
describe.skipIf(isWindows)('the Kafka tools used by health checks and scripts', () => {
  async function tools() {
    const { broker } = await startTestBroker({ listeners: 'PLAINTEXT://127.0.0.1:0' });
    const root = container([], { '/bin/samsa': '' });
    chmodSync(join(root, '/bin/samsa'), 0o755);
    const main = join(project, 'dist', 'cli', 'main.js');
    writeFileSync(join(root, '/bin/samsa'), `#!/bin/sh\nexec '${process.execPath}' '${main}' "$@"\n`);
    const address = `127.0.0.1:${broker.boundListeners[0]!.port}`;
    return async (tool: string, ...args: string[]) => {
      const path = join(root, 'bin', tool);
      if (!existsSync(path)) symlinkSync(join(image, 'kafka-tool.mjs'), path);
      const env = { PATH: `${join(root, 'bin')}:${dirname(process.execPath)}:${process.env.PATH}` };
      return new Promise<{ status: number; stdout: string; stderr: string }>((resolve) => {
        const child = execFile(
          process.execPath,
          [path, '--bootstrap-server', address, ...args],
          { env },
          (_, stdout, stderr) => resolve({ status: child.exitCode ?? -1, stdout, stderr }),
        );
      });
    };
  }

  test('kafka-topics creates, lists, describes and deletes topics', { tags: 'long' }, async () => {
    const tool = await tools();
    const make = ['--create', '--if-not-exists', '--topic', 'orders', '--partitions', '3', '--replication-factor', '1'];
    expect(await tool('kafka-topics.sh', ...make, '--config', 'retention.ms=1000')).toMatchObject({ status: 0 });
    expect(await tool('kafka-topics', ...make)).toMatchObject({ status: 0 });
    expect(await tool('kafka-topics.sh', '--list')).toMatchObject({ status: 0, stdout: 'orders\n' });
    const described = await tool('kafka-topics', '--describe', '--topic', 'orders');
    expect(described.stdout).toContain('retention.ms');
    expect(await tool('kafka-topics', '--delete', '--topic', 'orders')).toMatchObject({ status: 0 });
    expect(await tool('kafka-topics', '--delete', '--topic', 'orders')).toMatchObject({ status: 1 });
    expect(await tool('kafka-topics', '--list')).toMatchObject({ status: 0, stdout: '' });
  });

  test('kafka-broker-api-versions reports whether the broker responds', { tags: 'long' }, async () => {
    const tool = await tools();
    expect(await tool('kafka-broker-api-versions.sh')).toMatchObject({ status: 0 });
    expect(await tool('kafka-broker-api-versions', '--bootstrap-server', 'localhost:x')).toMatchObject({ status: 2 });
  });

  test('unsupported tools print the equivalent samsa command', async () => {
    const tool = await tools();
    const refused = await tool('kafka-console-consumer.sh', '--topic', 'orders');
    expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining('use samsa consume') });
  });
});

// Needs a POSIX shell or symbolic links, as in the image.
describe.skipIf(isWindows)('the Docker build context', () => {
  const lines = readFileSync(join(project, '.dockerignore'), 'utf8').split('\n');
  const [everything, ...kept] = lines.filter((line) => line !== '' && !line.startsWith('#'));

  test('includes only explicitly listed files, so it never contains broker data', () => {
    expect(everything).toBe('*');
    for (const line of kept) expect(line).toMatch(/^![\w./-]+$/);
    const names = kept.map((line) => line.slice(1));
    for (const name of ['data', 'node_modules', '.git', 'dist', 'test']) expect(names).not.toContain(name);
  });

  test('includes everything needed to build the single-file executable and the image', { tags: 'long' }, () => {
    const context = mkdtempSync(join(tmpdir(), 'samsa-context-'));
    onTestFinished(() => rmSync(context, { recursive: true, force: true }));
    for (const name of kept.map((line) => line.slice(1))) {
      cpSync(join(project, name), join(context, name), { recursive: true });
    }
    symlinkSync(join(project, 'node_modules'), join(context, 'node_modules'));
    // This command loads all release scripts and runs the build.
    const built = spawnSync(process.execPath, ['scripts/release.mjs', 'sums'], { cwd: context, encoding: 'utf8' });
    expect(built.status, built.stderr).toBe(0);
    const needed = ['LICENSE', 'dist/cli/main.js', 'dist/cli/start.js', 'deploy/image/entrypoint.mjs'];
    expect(needed.filter((path) => !existsSync(join(context, path)))).toEqual([]);
  });
});
