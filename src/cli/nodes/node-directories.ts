/**
 * Manages the data directories of several nodes, which are named `node1`, `node2` and so on under one parent directory.
 */

import { join } from 'node:path';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { type FormatOptions, formatDirectories } from '../../broker/metadata/directories/format.ts';
import { DirectoryError, readMetaProperties } from '../../broker/metadata/directories/meta-properties.ts';
import { refuseUnsafeFormat } from '../../broker/metadata/directories/unsafe-format.ts';
import { voterAt } from '../../broker/metadata/directories/write-metadata.ts';
import { NEW_CLUSTER_VERSION } from '../../broker/metadata/releases.ts';
import { controllerCount } from '../../common/config/cluster-size.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { codeOf } from '../../common/platform/failure.ts';
import { type FileSystem, replacedBy } from '../../common/platform/files/file-system.ts';
import { NodeFileSystem } from '../../common/platform/files/node-file-system.ts';
import { randomUuid } from '../../common/platform/random.ts';
import {
  directoryOf,
  firstNodeOf,
  MACHINE_FILE,
  type Machine,
  machineOf,
  type NodePlan,
  nodeIdOf,
} from './node-settings.ts';

/**
 * Throws a `DirectoryError` if a directory holds a standalone broker's data. The error message explains how to resolve
 * this.
 */
export function checkNoSingleBroker(fs: FileSystem, { logDirs }: BrokerConfig): void {
  for (const directory of logDirs) {
    if (readMetaProperties(fs, directory) !== undefined) {
      throw new DirectoryError(
        `${directory} has the data of a single broker. To make it the first node of a cluster, rename it to ` +
          `${join(directory, directoryOf(1))}. Or choose another directory for the cluster with --data-dir; ` +
          'to give it SCRAM users, format it with samsa format --brokers N --add-scram',
      );
    }
  }
}

/** Throws a `DirectoryError` if a new cluster would be created among another program's files, or without its volume. */
export function checkNoForeignContent(fs: FileSystem, config: BrokerConfig): void {
  if (storedNodes(fs, config).length > 0) return;
  const isOwn = (name: string): boolean => nodeIdOf(name) !== undefined || (replacedBy(name) ?? name) === MACHINE_FILE;
  const paths = [...config.logDirs, config.metadataLogDir];
  refuseUnsafeFormat(fs, paths, config, isOwn);
}

/**
 * Throws a `DirectoryError` if the directory holds data for nodes other than `nodes`. The error message explains how to
 * resolve this.
 */
export function checkNodeDirectories(fs: FileSystem, config: BrokerConfig, nodes: readonly NodePlan[]): void {
  checkNoSingleBroker(fs, config);
  const { logDirs } = config;
  const found = nodeCount(fs, config);
  if (found <= nodes.length) return;
  const minNodes = Math.max(nodes.length, controllerCount(found));
  const surplus = Array.from({ length: found - minNodes }, (_, index) =>
    join(logDirs[0]!, directoryOf(nodes[0]!.nodeId + minNodes + index)),
  );
  const advice =
    surplus.length === 0
      ? `They are controllers, and the cluster needs a majority of them`
      : `To use ${minNodes}, first move the replicas of the others away with samsa cluster moves start, stop, and delete ` +
        surplus.join(' and ');
  throw new DirectoryError(
    `${logDirs[0]} has the data of ${found} nodes, so start ${found}: --brokers ${found}. ${advice}`,
  );
}

/**
 * Throws a `DirectoryError` if the directory holds a cluster's data, which a standalone broker would silently ignore.
 */
export function checkForNodes(config: BrokerConfig, fs: FileSystem = new NodeFileSystem()): void {
  const { logDirs } = config;
  const found = nodeCount(fs, config);
  if (found === 0 || logDirs.some((directory) => readMetaProperties(fs, directory) !== undefined)) return;
  throw new DirectoryError(
    `${logDirs[0]} has the data of a cluster of ${found} nodes: start it with --brokers ${found}, or choose ` +
      'another directory with --data-dir',
  );
}

/** The nodes that have data in the log directories, with one entry per node and log directory. */
export function storedNodes(fs: FileSystem, { logDirs }: BrokerConfig): { nodeId: number; clusterId: string }[] {
  return logDirs.flatMap((directory) =>
    namesIn(fs, directory).flatMap((name) => {
      const nodeId = nodeIdOf(name);
      if (nodeId === undefined) return [];
      const properties = readMetaProperties(fs, join(directory, name));
      return properties === undefined ? [] : [{ nodeId, clusterId: properties.clusterId }];
    }),
  );
}

/**
 * Derives the number of nodes from the highest node ID that has data. Counting the nodes that have data would miss any
 * that lost their disks.
 */
function nodeCount(fs: FileSystem, config: BrokerConfig): number {
  return Math.max(0, ...storedNodes(fs, config).map(({ nodeId }) => nodeId - firstNodeOf(machineOf(nodeId)) + 1));
}

/** Lists the names in a directory, or returns an empty list if the directory does not exist yet. */
export function namesIn(fs: FileSystem, directory: string): string[] {
  try {
    return fs.startup.list(directory).map(({ name }) => name);
  } catch (failure) {
    if (codeOf(failure) === 'ENOENT') return [];
    throw failure;
  }
}

/** The initial metadata of a new cluster. */
export type Bootstrap = Pick<FormatOptions, 'clusterId' | 'metadataVersion' | 'features' | 'scram'>;

const DEFAULT_BOOTSTRAP: Bootstrap = { metadataVersion: NEW_CLUSTER_VERSION, features: new Map(), scram: [] };

/**
 * Rejects a SCRAM-only inter-broker listener: a new cluster has no users, so its brokers could not authenticate to each
 * other.
 */
function refuseScramWithoutUsers({ listeners, interBrokerListenerName }: BrokerConfig, brokers: number): void {
  const { sasl } = listeners.find(({ name }) => name === interBrokerListenerName) ?? {};
  if (!sasl?.mechanisms.every(({ name }) => name.startsWith('SCRAM-'))) return;
  throw new ConfigError(
    `The listener ${interBrokerListenerName} accepts only SCRAM, and a new cluster has no users. First create the ` +
      `brokers' user, with the same configuration: samsa format --brokers ${brokers} --add-scram ` +
      `'${sasl.mechanisms[0]!.name}=[name=NAME,password=PASSWORD]'`,
  );
}

/**
 * Formats the directories of new nodes. In a new cluster all controllers are initial voters, so they do not have to
 * wait for each other. Nodes added later join the existing quorum. Returns a message for each directory.
 */
export async function formatNodes(
  config: BrokerConfig,
  nodes: readonly NodePlan[],
  ports: Pick<FormatOptions, 'fs' | 'clock' | 'random'>,
  machine?: Machine,
  bootstrap = DEFAULT_BOOTSTRAP,
): Promise<string[]> {
  const known = nodes.flatMap(({ metadataLogDir }) => readMetaProperties(ports.fs, metadataLogDir) ?? []);
  if (known.length === nodes.length) return ['Nothing to do: every log directory is already formatted.'];

  for (const { logDirs, metadataLogDir } of nodes) {
    const paths = [...logDirs, metadataLogDir];
    refuseUnsafeFormat(ports.fs, paths, config);
  }

  const isBootstrapping = known.length === 0 && (machine?.controllers ?? []).length === 0;
  if (isBootstrapping && bootstrap.scram.length === 0) refuseScramWithoutUsers(config, nodes.length);

  const clusterId =
    (known[0] ?? storedNodes(ports.fs, config)[0] ?? machine)?.clusterId ??
    bootstrap.clusterId ??
    config.clusterId ??
    randomUuid(ports.random);
  const voters = nodes
    .filter(({ isController }) => isController)
    .map(({ nodeId, controllerEndpoint }) =>
      voterAt({ id: nodeId, directoryId: randomUuid(ports.random) }, controllerEndpoint),
    );

  // Format concurrently, because each node waits for several disk flushes.
  const lines = await Promise.all(
    nodes.map(({ nodeId, isController, controllerEndpoint, logDirs, metadataLogDir }) =>
      formatDirectories({
        ...ports,
        ...bootstrap,
        nodeId,
        logDirs,
        metadataLogDir,
        clusterId,
        controllerEndpoint,
        quorum: isBootstrapping && isController ? { kind: 'controllers', voters } : { kind: 'join' },
        ignoreFormatted: true,
      }),
    ),
  );
  return lines.flat();
}
