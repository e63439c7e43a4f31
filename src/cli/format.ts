/**
 * Implements `samsa format` and `samsa info`, which format and inspect a node's data directories. Their options match
 * those of `kafka-storage`.
 */

import { randomBytes } from 'node:crypto';
import { rmdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { sameClusterId } from '../../protocol/cluster-id.ts';
import { saltPassword, scramMechanism } from '../../protocol/sasl/scram.ts';
import {
  type ConfigSources,
  loadBrokerConfig,
  loadStorageConfig,
  type StorageConfig,
} from '../broker/config/load-broker-config.ts';
import {
  DirectoryInUseError,
  LOCK_FILE,
  type LockedDirectories,
  lockDirectories,
} from '../broker/log/directories/directory-lock.ts';
import type { ScramUpsertion } from '../broker/metadata/controller-requests.ts';
import { formatDirectories, type InitialQuorum } from '../broker/metadata/directories/format.ts';
import {
  DirectoryError,
  type MetaProperties,
  readMetaProperties,
} from '../broker/metadata/directories/meta-properties.ts';
import { refuseUnsafeFormat } from '../broker/metadata/directories/unsafe-format.ts';
import { voterAt } from '../broker/metadata/directories/write-metadata.ts';
import {
  FeatureLevelError,
  metadataVersionLevel,
  NEW_CLUSTER_VERSION,
  supportedReleases,
} from '../broker/metadata/releases.ts';
import { clusterIdOf, otherControllers } from '../broker/peers/first-start.ts';
import { ConfigError } from '../common/config/config-error.ts';
import { SystemClock } from '../common/platform/clock.ts';
import { diskAdvice } from '../common/platform/files/disk-advice.ts';
import { NodeFileSystem } from '../common/platform/files/node-file-system.ts';
import { silentLogger } from '../common/platform/logging/logger.ts';
import { nodeNetwork } from '../common/platform/network/node-network.ts';
import { systemRandom } from '../common/platform/random.ts';
import { ExitCode } from './exit-code.ts';
import {
  type Bootstrap,
  checkNodeDirectories,
  checkNoForeignContent,
  formatNodes,
  storedNodes,
} from './nodes/node-directories.ts';
import { planNodes } from './nodes/node-settings.ts';

export interface StorageOptions extends Pick<ConfigSources, 'port' | 'httpPort'> {
  readonly file: string | undefined;
  readonly set: readonly string[];
  readonly defaults?: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly stdout: { write(text: string): unknown };
  readonly stderr: { write(text: string): unknown };
}

export interface FormatArguments {
  readonly clusterId?: string;
  /** Number of nodes to format for `samsa start --brokers`. */
  readonly brokers?: number;
  readonly standalone?: boolean;
  /** Commander represents --no-initial-controllers as `initialControllers: false`. */
  readonly initialControllers?: string | boolean;
  readonly releaseVersion?: string;
  readonly feature: readonly string[];
  readonly addScram: readonly string[];
  readonly ignoreFormatted?: boolean;
}

/** Runs `samsa format` and resolves to the exit code. */
export function format(options: StorageOptions, given: FormatArguments): Promise<number> {
  return reportingErrors(options, async () => {
    const { brokers } = given;
    const lines = await (brokers === undefined ? formatNode(options, given) : formatCluster(options, given, brokers));
    for (const line of lines) options.stdout.write(`${line}\n`);
    return ExitCode.OK;
  });
}

async function formatNode(options: StorageOptions, given: FormatArguments): Promise<string[]> {
  const config = configOf(options);
  const bootstrap = bootstrapOf(config, given);
  const quorum = await initialQuorum(config, given);
  if (bootstrap.clusterId === undefined && (quorum.kind === 'join' || quorum.kind === 'controllers')) {
    throw new ConfigError(
      '--cluster-id is missing. All nodes of a cluster must be formatted with the same cluster ID.',
    );
  }
  return withLockedDirectories(config, () =>
    formatDirectories({
      ...bootstrap,
      ...systemPorts(),
      nodeId: config.nodeId,
      logDirs: config.logDirs,
      metadataLogDir: config.metadataLogDir,
      ...(config.quorumVoters.length > 1 ? { newClusterId: clusterIdOf(config.quorumVoters) } : {}),
      controllerEndpoint: controllerEndpoint(config),
      quorum,
      ignoreFormatted: given.ignoreFormatted ?? false,
    }),
  );
}

/** Formats the directories of all the nodes that `samsa start --brokers N` runs. */
function formatCluster(options: StorageOptions, given: FormatArguments, brokers: number): Promise<string[]> {
  const { config } = loadBrokerConfig(sourcesOf(options));
  const ports = systemPorts();
  const nodes = planNodes(config, brokers);
  checkNoForeignContent(ports.fs, config);
  checkNodeDirectories(ports.fs, config, nodes);
  if (storedNodes(ports.fs, config).length === 0) {
    return formatNodes(config, nodes, ports, undefined, bootstrapOf(config, given));
  }
  // The cluster is already formatted, so there is nothing to do. If nodes are added to it later, `samsa start` formats
  // their directories.
  if (given.ignoreFormatted) return Promise.resolve(['The cluster is already formatted.']);
  throw new DirectoryError(
    `${config.logDirs[0]} is already formatted. Add users to an existing cluster with samsa user add.`,
  );
}

function bootstrapOf(config: StorageConfig, given: FormatArguments): Bootstrap {
  const { releaseVersion: release } = given;
  const metadataVersion = release === undefined ? NEW_CLUSTER_VERSION : metadataVersionLevel(release);
  if (metadataVersion === undefined) {
    throw new ConfigError(`--release-version ${release} is unknown. Supported releases: ${supportedReleases}.`);
  }
  const clusterId = given.clusterId ?? config.clusterId ?? undefined;
  return {
    ...(clusterId === undefined ? {} : { clusterId }),
    metadataVersion,
    features: features(given.feature),
    scram: given.addScram.map(parseScramArgument),
  };
}

function systemPorts() {
  return { fs: new NodeFileSystem(), clock: new SystemClock(), random: systemRandom };
}

/**
 * Locks the directories so that no broker or other `format` command can use them, then runs `work`. Missing directories
 * are created, and are removed again if `work` fails.
 */
async function withLockedDirectories<T>(config: StorageConfig, work: () => Promise<T>): Promise<T> {
  const fs = new NodeFileSystem();
  const paths = [...new Set([config.metadataLogDir, ...config.logDirs])];
  refuseUnsafeFormat(fs, paths, config);

  const isThere = await Promise.all(paths.map((path) => fs.exists(path)));
  // Lock the existing directories first, so that no new directory is created if one of them turns out to be in use.
  const there = await lockDirectories(
    paths.filter((_, at) => isThere[at]),
    fs,
    silentLogger,
  );

  try {
    const missing = paths.filter((_, at) => !isThere[at]);
    const made = await lockDirectories(missing, fs, silentLogger);
    try {
      const [failed] = [...there.failed, ...made.failed];
      if (failed === undefined) return await work();
      const [path, cause] = failed;
      throw new DirectoryError(
        `the log directory ${path} cannot be used: ${cause.message}; ${diskAdvice(cause, path) ?? 'repair the disk'}`,
        { cause },
      );
    } catch (failure) {
      for (const path of missing.filter((each) => !made.failed.has(each))) {
        if (fs.startup.list(path).every(({ name }) => name === LOCK_FILE)) await removeDirectory(path, fs, made);
      }
      throw failure;
    } finally {
      await made.release();
    }
  } finally {
    await there.release();
  }
}

/**
 * Deletes a directory. It is renamed first, because another process may recreate and lock the original path while the
 * deletion is running.
 */
async function removeDirectory(path: string, fs: NodeFileSystem, locks: LockedDirectories): Promise<void> {
  if (process.platform === 'win32') {
    // Windows cannot rename the directory while its lock file is open. It also refuses to delete a lock file that
    // another process has taken since, and the directory is then that process's.
    await locks.release();
    return unlink(join(path, LOCK_FILE))
      .then(() => rmdir(path))
      .catch(() => {});
  }
  const away = `${path}.${process.pid}-delete`;
  await fs.rename(path, away);
  await fs.remove(away);
}

/**
 * Prints the same output as `kafka-storage info`. The exit code is 1 if the broker cannot start with these directories.
 */
export function info(options: StorageOptions): Promise<number> {
  return reportingErrors(options, async () => {
    const config = configOf(options);
    const fs = new NodeFileSystem();
    const paths = [...new Set([config.metadataLogDir, ...config.logDirs])];

    const problems: string[] = [];
    const found: [string, MetaProperties][] = [];
    for (const path of paths) {
      if (!(await fs.exists(path))) problems.push(`${path} does not exist`);
      else {
        const properties = readMetaProperties(fs, path);
        if (properties === undefined) problems.push(`${path} is not formatted.`);
        else found.push([path, properties]);
      }
    }

    const write = (text: string): unknown => options.stdout.write(`${text}\n`);
    write(paths.length === 1 ? 'Found log directory:' : 'Found log directories:');
    for (const path of paths) write(`  ${path}`);
    write('');
    for (const [path, { clusterId, nodeId, directoryId }] of found) {
      const id = directoryId === undefined ? '' : ` directory.id=${directoryId}`;
      write(`Found metadata in ${path}: cluster.id=${clusterId} node.id=${nodeId}${id} version=1`);
    }

    for (const [path, { nodeId, clusterId }] of found) {
      if (nodeId !== config.nodeId) {
        problems.push(`${path} belongs to node ${nodeId}, and this is node ${config.nodeId}`);
      }
      if (!sameClusterId(clusterId, found[0]![1].clusterId)) {
        problems.push(`${path} belongs to a different cluster, ${clusterId}`);
      }
    }

    if (problems.length > 0) write(problems.length === 1 ? 'Found problem:' : 'Found problems:');
    for (const problem of problems) write(`  ${problem}`);
    return problems.length === 0 ? ExitCode.OK : ExitCode.FAILED;
  });
}

async function reportingErrors({ stderr }: StorageOptions, run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (failure) {
    const isUserError =
      failure instanceof ConfigError ||
      failure instanceof DirectoryError ||
      failure instanceof DirectoryInUseError ||
      failure instanceof FeatureLevelError;
    if (!isUserError) throw failure;
    stderr.write(`samsa: ${failure.message}\n`);
    return ExitCode.FAILED;
  }
}

function configOf(options: StorageOptions): StorageConfig {
  return loadStorageConfig(sourcesOf(options));
}

function sourcesOf({ file, set, defaults = [], env, port, httpPort }: StorageOptions): ConfigSources {
  return { files: file === undefined ? [] : [file], set, defaults, env, port, httpPort };
}

/** The endpoint at which other controllers reach this node, or a placeholder if it has no controller listener. */
function controllerEndpoint({
  controllerEndpoints: [endpoint],
  controllerListenerNames: [name = 'CONTROLLER'],
}: StorageConfig) {
  return { name, host: endpoint?.host ?? 'localhost', port: endpoint?.port || 9093 };
}

async function initialQuorum(config: StorageConfig, given: FormatArguments): Promise<InitialQuorum> {
  const { standalone = false, initialControllers } = given;
  const isStatic = config.quorumVoters.length > 0;
  const flag = standalone || typeof initialControllers === 'string' || initialControllers === false;
  if (isStatic && flag) {
    throw new ConfigError(
      'controller.quorum.voters is set: --standalone, --initial-controllers and --no-initial-controllers cannot be used with a static quorum.',
    );
  }
  if (standalone && initialControllers !== undefined && initialControllers !== true) {
    throw new ConfigError('--standalone, --initial-controllers and --no-initial-controllers are mutually exclusive.');
  }
  if (standalone && !config.roles.controller) {
    throw new ConfigError('--standalone formats a controller. Add controller to process.roles, or omit the flag.');
  }

  if (isStatic) return { kind: 'static' };
  if (initialControllers === false || (!config.roles.controller && !flag)) return { kind: 'join' };
  if (!flag && (await otherControllers(config, config.controllerEndpoints, nodeNetwork)).length > 0) {
    throw new ConfigError(
      `controller.quorum.bootstrap.servers=${config.original('controller.quorum.bootstrap.servers')} names other controllers. ` +
        'Specify --no-initial-controllers if this node joins them, or one of --standalone and --initial-controllers if ' +
        'the cluster is new.',
    );
  }
  if (typeof initialControllers !== 'string') return { kind: 'standalone' };

  const { name } = controllerEndpoint(config);
  const voters = initialControllers.split(',').map((text) => {
    const match = /^(\d+)@(.+):(\d+):([\w-]{22})$/.exec(text.trim());
    if (match === null) {
      throw new ConfigError(`--initial-controllers: ${text} is invalid. Expected id@host:port:directory-id.`);
    }
    const [, id, host, port, directoryId] = match;
    return voterAt({ id: Number(id), directoryId: directoryId! }, { name, host: host!, port: Number(port) });
  });
  return { kind: 'controllers', voters };
}

function features(texts: readonly string[]): Map<string, number> {
  return new Map(
    texts.map((text) => {
      const match = /^([\w.]+)=(\d+)$/.exec(text);
      if (match === null) throw new ConfigError(`--feature ${text} is invalid. Expected --feature name=level.`);
      return [match[1]!, Number(match[2])];
    }),
  );
}

const SALT_BYTES = 16;

/**
 * Parses the argument of --add-scram, as in `kafka-storage format`: 'SCRAM-SHA-256=[name=alice,password=secret]'.
 * Throws a `ConfigError` that does not quote the argument, since it contains a password.
 */
export function parseScramArgument(text: string): ScramUpsertion {
  const match = /^([^=]+)=\[(.*)\]$/s.exec(text);
  const mechanism = scramMechanism(match?.[1] ?? '');
  if (match === null || mechanism === undefined) {
    throw new ConfigError(
      "--add-scram is invalid. Expected 'SCRAM-SHA-256=[name=alice,password=alice-secret]' or SCRAM-SHA-512.",
    );
  }

  const members = new Map<string, string>();
  let end = 0;
  for (const [whole, key, quoted, plain] of match[2]!.matchAll(/([a-z]+)=(?:"([^"]*)"|(?!")([^,]*))(?:,|$)/gy)) {
    members.set(key!, quoted ?? plain ?? '');
    end += whole.length;
  }
  if (end < match[2]!.length) {
    throw new ConfigError(
      '--add-scram: expected key=value,key=value; quote values that contain a comma: password="a,b"',
    );
  }

  const name = members.get('name');
  const password = members.get('password');
  const saltedText = members.get('saltedpassword');
  const saltText = members.get('salt');
  if (name === undefined) throw new ConfigError('--add-scram names no user. Add name=….');
  if ((password === undefined) === (saltedText === undefined)) {
    throw new ConfigError('--add-scram needs either password=… or saltedpassword=…, but not both.');
  }
  if (saltedText !== undefined && saltText === undefined) {
    throw new ConfigError('--add-scram has saltedpassword without its salt. Add salt=….');
  }

  const iterations = Number(members.get('iterations') ?? 4096);
  if (!Number.isInteger(iterations) || iterations < mechanism.minIterations) {
    throw new ConfigError(
      `--add-scram has invalid iterations. ${match[1]} needs an integer of at least ${mechanism.minIterations}.`,
    );
  }

  const salt = saltText === undefined ? randomBytes(SALT_BYTES) : Buffer.from(saltText, 'base64');
  const saltedPassword =
    saltedText === undefined ? saltPassword(mechanism, password!, salt, iterations) : Buffer.from(saltedText, 'base64');
  return { name, mechanism: mechanism.type, iterations, salt, saltedPassword };
}
