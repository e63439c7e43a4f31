/**
 * Implements `samsa start --brokers N`, which runs each of this machine's nodes in its own process and merges their log
 * output.
 */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { type ConfigSources, givenProperties, loadBrokerConfig } from '../../broker/config/load-broker-config.ts';
import { DirectoryError } from '../../broker/metadata/directories/meta-properties.ts';
import { replicationFactor } from '../../common/config/cluster-size.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { ignoreInGit } from '../../common/platform/files/git-ignore.ts';
import { NodeFileSystem } from '../../common/platform/files/node-file-system.ts';
import { createPinoLogger, logOutput } from '../../common/platform/logging/pino-logger.ts';
import { nodeNetwork } from '../../common/platform/network/node-network.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { printBanner, printShutdown, TERMINAL_LOG_LEVEL } from '../banner.ts';
import { consoleHint } from '../console-hint.ts';
import { ExitCode } from '../exit-code.ts';
import { sentence } from '../sentence.ts';
import type { StartOptions } from '../start.ts';
import { StopSignals } from '../stop-signals.ts';
import { findMachine, type MachineOptions, type MachinePorts, machineDefaults } from './machine.ts';
import { checkNodeDirectories, formatNodes } from './node-directories.ts';
import { type NodePlan, planNodes } from './node-settings.ts';
import { type NodeProcess, Supervisor } from './supervisor.ts';

export interface StartNodesOptions
  extends Required<Pick<StartOptions, 'set' | 'defaults' | 'env' | 'startedMs' | 'stdout' | 'stderr' | 'signals'>>,
    Pick<StartOptions, 'port' | 'httpPort'> {
  readonly file: string | undefined;
  readonly init?: string | undefined;
  readonly brokers: number;
  /** The values of `--host` and `--join`. See `MachineOptions`. */
  readonly host?: string | undefined;
  readonly join?: string | undefined;
  /** Called when the nodes are ready to serve clients. */
  readonly onReady?: () => void;
}

const HTTP_LISTENERS = 'http.listeners=';

/** Resolves to the exit code once all nodes have stopped or failed to start. */
export async function startNodes(options: StartNodesOptions): Promise<number> {
  const { file, set, env, stdout, stderr, signals, brokers, port, httpPort } = options;
  const isTerminal = stdout.isTTY === true;
  const clock = new SystemClock();
  const output = await logOutput({ pretty: isTerminal, colors: stdout.hasColors?.() ?? false });
  const logger = await createPinoLogger({ level: isTerminal ? 'warn' : 'info', pretty: false, destination: output });

  let prepared: PreparedNodes;
  try {
    const defaults = [...options.defaults, ...(isTerminal ? [TERMINAL_LOG_LEVEL] : [])];
    const sources = { defaults, files: file === undefined ? [] : [file], set, env, port, httpPort };
    const ports = { fs: new NodeFileSystem(), clock, random: systemRandom, network: nodeNetwork, logger };
    prepared = await prepareNodes({ brokers, host: options.host, join: options.join, sources }, ports);
  } catch (failure) {
    const isUserError = failure instanceof ConfigError || failure instanceof DirectoryError;
    stderr.write(`samsa: ${sentence(failure).text}\n`);
    return isUserError ? ExitCode.USAGE : ExitCode.FAILED;
  }
  const { config, defaults, nodes, joinAddress } = prepared;
  ignoreInGit([...config.logDirs, config.metadataLogDir]);

  const httpUrls = new Map<number, string>();
  const hasDefaultHttp =
    httpPort === undefined && defaults.includes(`${HTTP_LISTENERS}${config.original('http.listeners')}`);
  const { promise: allStarted, resolve: onAllStarted } = Promise.withResolvers<void>();
  const supervisor = new Supervisor({
    nodeIds: nodes.map(({ nodeId }) => nodeId),
    launch(nodeId) {
      const { settings } = nodes.find((node) => node.nodeId === nodeId)!;
      // Unless the user configured the HTTP listener, pass it with `--default`, so that the node can still start if the
      // default HTTP port is in use.
      const isDefault = (setting: string): boolean => hasDefaultHttp && setting.startsWith(HTTP_LISTENERS);
      return startNode({
        args: [
          'start',
          '--supervised',
          ...(file === undefined ? [] : [file]),
          ...(env.SAMSA_KAFKA_ENV === 'true' ? ['--from-env'] : []),
          ...(options.init === undefined ? [] : ['--init', options.init]),
          ...[...settings.filter(isDefault), ...defaults].flatMap((setting) => ['--default', setting]),
          ...[...set, ...settings.filter((setting) => !isDefault(setting))].flatMap((setting) => ['--set', setting]),
        ],
        allStarted,
        onHttp: (url) => httpUrls.set(nodeId, url),
        onLine(line) {
          // The node's logger writes JSON objects. Any other line, such as a crash report, comes from Node.js itself.
          if (line.startsWith('{"level":')) output.write(`{"node":${nodeId},${line.slice(1)}\n`);
          else logger.error({ node: nodeId }, line);
        },
      });
    },
    onReady(addresses) {
      const readyMs = Math.round(performance.now() - options.startedMs);
      const seconds = (readyMs / 1000).toFixed(2);
      const count = addresses.length === brokers ? `all ${brokers}` : `${addresses.length} of ${brokers}`;
      logger.info({ readyMs }, `${count} nodes are ready after ${seconds} s; clients connect to ${addresses.join()}`);
      const hint = consoleHint(config);
      if (hint !== undefined) logger.info({}, hint);

      const [httpUrl] = nodes.flatMap(({ nodeId }) => httpUrls.get(nodeId) ?? []);
      printBanner(stdout, { config, readyMs, addresses, httpUrl, joinAddress, env });
      options.onReady?.();
      onAllStarted();
    },
    clock,
    logger,
  });

  const following = new StopSignals(
    signals,
    (signal) => {
      if (signal === 'SIGINT') printShutdown(stdout);
      logger.info({}, 'stopping all nodes; a second signal kills them immediately');
      supervisor.stop();
    },
    () => supervisor.kill(),
  );
  try {
    return await supervisor.run();
  } finally {
    following.dispose();
  }
}

interface NodeProcessOptions {
  /** Command-line arguments for `samsa`. */
  readonly args: readonly string[];
  /** Resolves once all nodes have started. The node is then notified. */
  readonly allStarted: Promise<void>;
  /** Receives each line of the node's output. */
  readonly onLine: (line: string) => void;
  /** Called with the node's HTTP URL, if it has one, just before the node is reported as ready. */
  readonly onHttp: (url: string) => void;
}

/**
 * Spawns `samsa` with the given arguments. The child gets its own process group, because a terminal sends Ctrl-C to the
 * whole group and the supervisor must control shutdown. The node sends its client address once it is ready. If the
 * supervisor dies, the IPC channel closes and the node shuts down.
 */
function startNode({ args, allStarted, onLine, onHttp }: NodeProcessOptions): NodeProcess {
  const node = process.execPath;
  const main = process.argv[1]!;
  const child = spawn(node, [...process.execArgv, main, ...args], {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  for (const stream of [child.stdout!, child.stderr!]) createInterface({ input: stream }).on('line', onLine);
  void allStarted.then(() => child.send('started', () => {}));
  return {
    ready: new Promise((resolve) => {
      child.once('message', ({ address, httpUrl }: { address: string; httpUrl?: string }) => {
        if (httpUrl !== undefined) onHttp(httpUrl);
        resolve(address);
      });
    }),
    ended: new Promise((resolve, reject) => {
      // Wait for `close` rather than `exit`, because `close` fires only after the last line of output has been read.
      child.once('close', (code, signal) => resolve({ code, signal }));
      child.once('error', reject);
    }),
    // Request a graceful shutdown with a message, because on Windows any signal kills the process. Sending fails only
    // if the node has already exited.
    kill: (signal) => void (signal === 'SIGTERM' ? child.send('stop', () => {}) : child.kill(signal)),
  };
}

interface NodesOptions extends Pick<MachineOptions, 'host' | 'join'> {
  readonly brokers: number;
  readonly sources: ConfigSources;
}

interface PreparedNodes {
  /** The single-broker configuration from which each node's settings are derived. */
  readonly config: BrokerConfig;
  /** `key=value` pairs, passed to each node with `--default`. */
  readonly defaults: readonly string[];
  readonly nodes: readonly NodePlan[];
  /** The address that other machines pass to `--join`. Undefined for a single-machine cluster. */
  readonly joinAddress: string | undefined;
}

/**
 * Prepares `samsa start --brokers N`: joins a cluster if requested, and formats the directories of new nodes. Rejects
 * with the errors of `findMachine`.
 */
export async function prepareNodes(options: NodesOptions, ports: MachinePorts): Promise<PreparedNodes> {
  const { brokers, sources } = options;
  const { defaults: given = [] } = sources;
  // Ignore configuration warnings here, because each node logs them itself.
  const load = (more: readonly string[]) => loadBrokerConfig({ ...sources, defaults: [...given, ...more] }).config;
  const configured = givenProperties({ ...sources, port: undefined }, false).given;
  const hasListeners = configured.has('listeners') || configured.has('advertised.listeners');
  const machine = await findMachine({ ...options, hasListeners, load }, ports);
  // Set the default replication factor only for a single-machine cluster. With several machines, it depends on the
  // number of brokers in the whole cluster.
  const more =
    machine === undefined
      ? [`default.replication.factor=${replicationFactor(brokers)}`]
      : machineDefaults(machine.host);
  const config = load(more);
  const nodes = planNodes(config, brokers, machine);
  checkNodeDirectories(ports.fs, config, nodes);
  await formatNodes(config, nodes, ports, machine);
  const { host, port } = nodes[0]!.controllerEndpoint;
  const joinAddress = machine && hostAndPort(host, port);
  if (machine !== undefined) {
    ports.logger.info({}, `this is machine ${machine.number}; other machines can join with --join ${joinAddress}`);
  }
  return { config, defaults: [...given, ...more], nodes, joinAddress };
}
