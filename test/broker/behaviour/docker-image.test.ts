/**
 * Tests how Samsa's Docker image handles config files, volumes and commands that were set up for other Kafka images.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  commandArguments,
  isStart,
  refuseRedpanda,
  runFirstScripts,
  startArguments,
  takeBitnamiSecurity,
} from '../../../deploy/image/container.mjs';
import { persistenceWarning } from '../../../deploy/image/volumes.mjs';
import { container } from '../../support/container.ts';
import { isWindows } from '../../support/platform.ts';

const project = join(import.meta.dirname, '../../..');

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
      'start',
      '--default',
      'listeners=PLAINTEXT://:9092',
      '--default',
      'log.dir=/var/lib/samsa/data',
      '--default',
      'http.listeners=http://0.0.0.0:8082',
      '--default',
      'advertised.listeners=PLAINTEXT://localhost:9092',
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

  test("advertises the host name if only ZooKeeper's address is set, as in Bitnami's old sample", () => {
    expect(start(container([]), [], { KAFKA_CFG_ZOOKEEPER_CONNECT: 'zookeeper:2181' }).join()).not.toContain(
      'advertised',
    );
  });

  test.each([
    [['/var/lib/kafka/data'], '/tmp/kraft-combined-logs', '/var/lib/kafka/data'],
    [['/bitnami/kafka'], '/bitnami/kafka-logs', '/bitnami/kafka/data'],
    [[], '/tmp/kafka-logs', '/var/lib/samsa/data'],
  ])('warns that the volumes %j do not hold %s', (volumes, logDir, advised) => {
    const root = container(volumes);
    expect(persistenceWarning([logDir], root)).toContain(`KAFKA_LOG_DIRS=${advised}`);
    expect(persistenceWarning([advised], root)).toBeUndefined();
    expect(persistenceWarning([logDir], container([...volumes, logDir]))).toBeUndefined();
  });

  test("points to the guide for Redpanda's command", () => {
    expect(readFileSync(join(project, 'docs/getting-started/coming-from/redpanda.md'), 'utf8')).toContain(
      '# Coming from Redpanda',
    );
    for (const args of [
      ['redpanda', 'start'],
      ['redpanda start', '--smp 1'],
      ['start', '--kafka-addr=0.0.0.0:9092'],
    ]) {
      expect(() => refuseRedpanda(args)).toThrow('docs/getting-started/coming-from/redpanda.md');
    }
    expect(() => refuseRedpanda(['topic', 'list', '-b', 'redpanda:9092'])).not.toThrow();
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

describe.runIf(process.platform === 'linux')('nc -z', () => {
  async function exitCodeFor(onConnection: (socket: Socket) => void, env = {}): Promise<number> {
    const server = createServer((socket) => onConnection(socket.on('error', () => {}))).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const script = join(import.meta.dirname, '../../../deploy/image/scripts/nc');
    const child = spawn('bash', [script, '-z', '127.0.0.1', String(port)], { env: { ...process.env, ...env } });
    const [code] = await once(child, 'close');
    return code;
  }

  test('succeeds if the server waits for a request', async () => {
    expect(await exitCodeFor((socket) => socket.resume())).toBe(0);
  });

  test.each([
    ['sends a greeting', 0, (socket: Socket) => socket.resume().write('220 ready')],
    ['closes the connection', 0, (socket: Socket) => socket.resume().end()],
    ['resets the connection, as a starting broker does', 1, (socket: Socket) => socket.resetAndDestroy()],
  ])('if the server %s, exits with %d', async (_, code, onConnection) => {
    // An exported Bash function replaces `timeout`, so that the result does not depend on the machine's speed.
    expect(await exitCodeFor(onConnection, { 'BASH_FUNC_timeout%%': '() { shift; "$@"; }' })).toBe(code);
  });
});

// Needs a POSIX shell or symbolic links, as in the image.
describe.skipIf(isWindows)('Bitnami init scripts', () => {
  const withScript = (text: string) => container(['/bitnami/kafka'], { '/docker-entrypoint-initdb.d/first.sh': text });

  test('run once per volume, and can set environment variables for the broker', () => {
    const root = withScript('export KAFKA_NODE_ID=7');
    const first = { PATH: process.env.PATH };
    const second = { PATH: process.env.PATH };
    for (const env of [first, second]) runFirstScripts(env, root);
    expect(first).toHaveProperty('KAFKA_NODE_ID', '7');
    expect(second).not.toHaveProperty('KAFKA_NODE_ID');
    expect(existsSync(join(root, 'bitnami/kafka/.user_scripts_initialized'))).toBe(true);
  });

  test('abort startup if they fail', () => {
    expect(() => runFirstScripts({ PATH: process.env.PATH }, withScript('exit 3'))).toThrow(
      /first\.sh has failed with exit code 3/,
    );
  });
});

describe("Bitnami's security variables", () => {
  const users = {
    KAFKA_CFG_LISTENERS: 'OPEN://:1,CLIENT://:2,CONTROLLER://:3',
    KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'OPEN:PLAINTEXT,CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    KAFKA_CLIENT_USERS: 'alice',
    KAFKA_CLIENT_PASSWORDS: 'secret',
  };

  test('give PLAIN users access to the client listeners, and not to the controller', () => {
    const env = { ...users, KAFKA_CFG_SASL_ENABLED_MECHANISMS: 'PLAIN' };
    expect(takeBitnamiSecurity(env)).toEqual([
      expect.stringMatching(/^listener\.name\.client\.plain\..*alice"="secret"/),
    ]);
    expect(env).not.toHaveProperty('KAFKA_CLIENT_USERS');
  });

  test('are left for the broker to refuse if they also stand for SCRAM users', () => {
    const env = { ...users };
    expect(takeBitnamiSecurity(env)).toEqual([]);
    expect(env).toEqual(users);
  });

  test("require client certificates by default, as in Bitnami's image", () => {
    const env = { KAFKA_TLS_TYPE: 'JKS', KAFKA_CFG_SSL_KEYSTORE_LOCATION: '/store.jks' };
    expect(takeBitnamiSecurity(env)).toEqual(['ssl.client.auth=required']);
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
    const needed = ['LICENSE', 'NOTICE', 'dist/cli/main.js', 'dist/cli/start.cjs', 'deploy/image/entrypoint.mjs'];
    expect(needed.filter((path) => !existsSync(join(context, path)))).toEqual([]);
  });
});
