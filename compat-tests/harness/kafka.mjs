/** Stock Apache Kafka as one combined KRaft node, in a child process. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { respondsToApiVersions } from './broker.mjs';
import { quickJvm } from './jvm.mjs';
import { freePort } from './ports.mjs';
import { javaClassPath, kafka3ClassPath, run } from './tools.mjs';

const stopLimitMs = 60_000;

/**
 * Formats a directory inside `under` and starts a broker on it. If `logDirs` is given, those are used instead,
 * formatted if empty, and kept after shutdown.
 * @param java JVM options
 * @param listeners additional listeners, each with a name, a port and a security protocol
 * @param settings additional lines for server.properties, which override the defaults
 * @param hasStaticVoters uses `controller.quorum.voters`, as required for a directory with kraft.version 0
 * @param kafka3 a 3.x release to run instead of the one that Samsa tracks. Before 3.9 it needs `hasStaticVoters`
 * @param clusterId for formatting
 * @param log a `spawn` stdio value for the output; with `pipe`, `output()` returns it
 * @param signal kills the broker, even during startup
 */
export async function startKafka({
  port,
  under = tmpdir(),
  logDirs,
  java = quickJvm,
  listeners = [],
  settings = [],
  hasStaticVoters = false,
  kafka3,
  clusterId = randomBytes(16).toString('base64url'),
  log = 'ignore',
  startLimitMs = 60_000,
  signal,
} = {}) {
  port ??= await freePort();
  const controllerPort = await freePort();
  const data = mkdtempSync(join(under, 'apache-kafka-'));
  const dirs = logDirs ?? [join(data, 'logs')];
  const properties = join(data, 'server.properties');
  const all = [
    { name: 'PLAINTEXT', port, protocol: 'PLAINTEXT' },
    { name: 'CONTROLLER', port: controllerPort, protocol: 'PLAINTEXT' },
    ...listeners,
  ];
  const addresses = (of) => of.map((each) => `${each.name}://127.0.0.1:${each.port}`).join(',');
  // Before Apache Kafka 3.9, the controller listener must not appear in `advertised.listeners`.
  const advertised = kafka3 !== undefined && hasStaticVoters ? all.filter(({ name }) => name !== 'CONTROLLER') : all;
  const lines = [
    'process.roles=broker,controller',
    'node.id=1',
    quorumSetting(controllerPort, hasStaticVoters),
    `listeners=${addresses(all)}`,
    `advertised.listeners=${addresses(advertised)}`,
    'controller.listener.names=CONTROLLER',
    `listener.security.protocol.map=${all.map(({ name, protocol }) => `${name}:${protocol}`).join(',')}`,
    `log.dirs=${dirs.join(',')}`,
    'log.retention.ms=-1',
    'offsets.topic.replication.factor=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'group.initial.rebalance.delay.ms=0',
    ...settings,
  ];
  writeFileSync(properties, `${lines.join('\n')}\n`);
  const classPath = kafka3 === undefined ? javaClassPath() : kafka3ClassPath(kafka3);
  for (const directory of dirs) mkdirSync(directory, { recursive: true });
  if (!existsSync(join(dirs[0], 'meta.properties'))) {
    // The `--cluster-id=…` form is needed because an ID may start with '-'.
    const format = [
      'format',
      ...(hasStaticVoters ? [] : ['--standalone']),
      `--cluster-id=${clusterId}`,
      '-c',
      properties,
    ];
    run('java', [...quickJvm, '-cp', classPath, 'kafka.tools.StorageTool', ...format]);
  }

  const startedAt = performance.now();
  const child = spawn('java', [...java, '-cp', classPath, 'kafka.Kafka', properties], { stdio: ['ignore', log, log] });
  signal?.addEventListener('abort', () => child.kill('SIGKILL'));
  const output = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => output.push(chunk));
  const exited = new Promise((resolve) => child.once('exit', resolve));
  while (!(await respondsToApiVersions(port))) {
    const end = child.exitCode ?? child.signalCode;
    if (end !== null) {
      throw new Error(`Apache Kafka stopped: ${end}\n${Buffer.concat(output)}`);
    }
    if (performance.now() - startedAt > startLimitMs) {
      child.kill('SIGKILL');
      throw new Error(`Apache Kafka did not respond within ${startLimitMs} ms`);
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  return {
    address: `127.0.0.1:${port}`,
    controllerAddress: `127.0.0.1:${controllerPort}`,
    home: { data, port },
    pid: child.pid,
    readyMs: performance.now() - startedAt,
    exited,
    output: () => Buffer.concat(output).toString(),
    async kill() {
      child.kill('SIGKILL');
      await exited;
      rmSync(data, { recursive: true, force: true });
    },
    async stop() {
      child.kill('SIGTERM');
      const late = setTimeout(() => child.kill('SIGKILL'), stopLimitMs);
      await exited;
      clearTimeout(late);
      rmSync(data, { recursive: true, force: true });
    },
  };
}

/** The quorum setting for a single-node quorum with node ID 1. */
export function quorumSetting(controllerPort, hasStaticVoters) {
  return hasStaticVoters
    ? `controller.quorum.voters=1@127.0.0.1:${controllerPort}`
    : `controller.quorum.bootstrap.servers=127.0.0.1:${controllerPort}`;
}
