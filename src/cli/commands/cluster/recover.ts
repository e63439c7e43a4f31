/**
 * Implements `samsa cluster recover`, which rebuilds the controller quorum from the directories of the surviving nodes
 * while the cluster is stopped (ADR 0100).
 */
import { join } from 'node:path';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { BrokerConfig } from '../../../broker/config/broker-config.ts';
import { loadBrokerConfig } from '../../../broker/config/load-broker-config.ts';
import { lockDirectories } from '../../../broker/log/directories/directory-lock.ts';
import { DirectoryError, META_PROPERTIES } from '../../../broker/metadata/directories/meta-properties.ts';
import { voterAt } from '../../../broker/metadata/directories/write-metadata.ts';
import {
  planRecovery,
  type RecoveryPlan,
  type RecoveryReport,
  rejoin,
} from '../../../broker/metadata/recovery/quorum-recovery.ts';
import { type NodeDirectories, pathsOf } from '../../../broker/metadata/recovery/recovery-files.ts';
import { NO_DIRECTORY } from '../../../broker/raft/replica-key.ts';
import { hostAndPort } from '../../../common/net/address.ts';
import { ClientSocket, ConnectionError } from '../../../common/net/client-socket.ts';
import { type Clock, SystemClock } from '../../../common/platform/clock.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { NodeFileSystem } from '../../../common/platform/files/node-file-system.ts';
import { silentLogger } from '../../../common/platform/logging/logger.ts';
import type { Network } from '../../../common/platform/network/network.ts';
import { nodeNetwork } from '../../../common/platform/network/node-network.ts';
import { printable } from '../../../common/platform/printable.ts';
import { count } from '../../../common/text/wording.ts';
import { ExitCode } from '../../exit-code.ts';
import { environmentOf, settingsOf } from '../../node-options.ts';
import { namesIn } from '../../nodes/node-directories.ts';
import { directoryOf, nodeIdOf } from '../../nodes/node-settings.ts';
import { ProgressBar } from '../../progress.ts';
import { sentence } from '../../sentence.ts';
import { UsageError } from '../arguments.ts';
import { isConfirmed } from '../confirm.ts';
import { Output } from '../output.ts';
import type { ClientEnvironment } from '../session.ts';

const CONNECT_TIMEOUT_MS = 3000;

export interface RecoverFlags {
  readonly set?: readonly string[];
  readonly dataDir?: string;
  readonly fromEnv?: boolean;
  readonly port?: number;
  readonly keep?: readonly number[];
  readonly rejoin?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

interface Ports {
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly network: Network;
}

type Environment = Pick<ClientEnvironment, 'env' | 'stdin' | 'stdout' | 'stderr'>;

interface Run extends Environment, Ports {
  readonly flags: RecoverFlags;
  readonly output: Output;
  readonly progress: ProgressBar;
  readonly config: BrokerConfig;
  readonly nodes: readonly NodeDirectories[];
}

/** Runs `samsa cluster recover`, and resolves with the process exit code. */
export async function recover(
  file: string | undefined,
  flags: RecoverFlags,
  environment: Environment,
  ports: Ports = { fs: new NodeFileSystem(), clock: new SystemClock(), network: nodeNetwork },
): Promise<number> {
  const progress = new ProgressBar(environment.stderr, ports.clock);
  try {
    const { stdout } = environment;
    const env = environmentOf(flags, environment.env);
    const files = file === undefined ? [] : [file];
    const { config } = loadBrokerConfig({ files, set: settingsOf(flags), env, port: flags.port });
    const nodes = localNodes(ports.fs, config);

    const locks = await lockDirectories(nodes.flatMap(pathsOf), ports.fs, silentLogger);
    try {
      for (const failure of locks.failed.values()) throw failure;
      const run = {
        ...environment,
        ...ports,
        flags,
        config,
        nodes,
        progress,
        output: new Output(stdout, flags.json === true),
      };
      return await (flags.rejoin === undefined ? recoverQuorum(run) : rejoinNodes(run, flags.rejoin));
    } finally {
      progress.clear();
      await locks.release();
    }
  } catch (failure) {
    const { text, isOurBug } = sentence(failure);
    if (isOurBug) throw failure;
    environment.stderr.write(printable(`samsa: ${text}\n`));
    return failure instanceof UsageError ? ExitCode.USAGE : ExitCode.FAILED;
  }
}

/**
 * Returns the directories of the nodes on this machine: either the configured node, or the nodes that `samsa start
 * --brokers` created in subdirectories of the data directory.
 */
function localNodes(fs: FileSystem, { logDirs, metadataLogDir }: BrokerConfig): NodeDirectories[] {
  const isFormatted = (node: NodeDirectories): boolean => namesIn(fs, node.metadataLogDir).includes(META_PROPERTIES);
  if (isFormatted({ logDirs, metadataLogDir })) return [{ logDirs, metadataLogDir }];
  const nodes = namesIn(fs, metadataLogDir)
    .flatMap((name) => nodeIdOf(name) ?? [])
    .sort((a, b) => a - b)
    .map((id) => ({
      logDirs: logDirs.map((path) => join(path, directoryOf(id))),
      metadataLogDir: join(metadataLogDir, directoryOf(id)),
    }))
    .filter(isFormatted);
  if (nodes.length > 0) return nodes;
  throw new DirectoryError(
    `${metadataLogDir} does not contain data for any node. Use the same configuration that you use with samsa start`,
  );
}

async function recoverQuorum(run: Run): Promise<number> {
  const { fs, config, nodes, flags, output, progress } = run;
  const name = config.controllerListenerNames[0] ?? 'CONTROLLER';
  const isConfiguredNode = nodes[0]!.metadataLogDir === config.metadataLogDir;
  const plan = planRecovery(fs, {
    nodes,
    keep: flags.keep ?? [],
    staticVoters: config.quorumVoters.map(({ nodeId: id, host, port }) =>
      voterAt({ id, directoryId: NO_DIRECTORY }, { name, host, port }),
    ),
    controllerEndpoint: isConfiguredNode && config.roles.controller ? config.controllerEndpoints[0] : undefined,
    onProgress: progress.update,
  });
  progress.clear();

  if (plan === undefined) {
    output.json({ changed: false });
    output.line(
      'nothing to recover: the surviving nodes include a majority of the voters, so you can simply start them',
    );
    return ExitCode.OK;
  }

  const { report, isResumed } = plan;
  // Skip the check for running nodes when resuming an interrupted recovery. Some files have already been replaced, so
  // there is no going back to the old cluster.
  if (!isResumed) await refuseRunningPeers(run, plan);
  showPlan(output, report);

  const changed = flags.dryRun !== true;
  if (changed) {
    const action = `that nodes ${report.lostNodes.join(', ')} are permanently lost`;
    if (flags.yes !== true && !(await isConfirmed(run, action))) return ExitCode.FAILED;
    // Check for running nodes again, because one may have come back online while the command was waiting for the user's
    // confirmation.
    if (flags.yes !== true && !isResumed) await refuseRunningPeers(run, plan);
    await plan.apply(run.clock.now());
    progress.clear();
  }

  const steps = nextSteps(report, config, nodes.length);
  output.json({ ...report, nextSteps: steps, changed });
  output.line(changed ? `recovered; the original metadata is in ${report.copies.join(', ')}` : 'nothing was changed');
  output.line(changed ? 'Next:' : 'After the recovery:');
  for (const [index, step] of steps.entries()) output.line(`  ${index + 1}. ${step}`);
  return ExitCode.OK;
}

async function refuseRunningPeers({ clock, network }: Ports, { peers }: RecoveryPlan): Promise<void> {
  const running = await Promise.all(
    peers.map(async ({ nodeId, host, port }) => {
      try {
        const options = { host, port, connectTimeoutMs: CONNECT_TIMEOUT_MS, maxFrameBytes: 0, clock, network };
        (await ClientSocket.connect(options)).close();
        return [`node ${nodeId} at ${hostAndPort(host, port)}`];
      } catch (failure) {
        if (failure instanceof ConnectionError) return [];
        throw failure;
      }
    }),
  );
  const names = [...new Set(running.flat())];
  if (names.length === 0) return;
  throw new Error(
    `other nodes are reachable: ${names.join(', ')}. If a majority of the voters can run, start them instead. ` +
      'Otherwise, stop all nodes and use --keep to list the ones that still have their data',
  );
}

const LOSSES = {
  behind: ['warning', 'had no surviving replica in sync', 'Their latest acknowledged records may be lost.'],
  empty: ['problem', 'had no surviving replica', 'All their records are lost. They restart empty, at offset 0.'],
  offline: [
    'problem',
    'with tiered storage had no surviving replica',
    'They will stay offline. Make a copy of the bucket before any new node reuses the ID of a lost node, then restore the topic under another name.',
  ],
} as const;

function showPlan(output: Output, report: RecoveryReport): void {
  const { previousClusterId, clusterId, voter, survivors, lostNodes, metadata, partitions } = report;
  output.line(`cluster ${previousClusterId} continues as ${clusterId}, with node ${voter} as its only voter`);
  output.line(`surviving nodes: ${survivors.join(', ')}; lost nodes: ${lostNodes.join(', ')}`);
  output.finding({
    status: 'warning',
    text: `the metadata ends at ${metadata.time} (epoch ${metadata.epoch}, offset ${metadata.offset})`,
    advice:
      'If the lost nodes kept running without this one, any topics, ACLs and records created after that time are lost.',
  });
  const inState = (wanted: string) => partitions.filter(({ state }) => state === wanted);
  output.finding({
    status: 'ok',
    text: `${count(inState('in-sync').length, 'partition')} had a surviving replica in sync at that time`,
  });
  for (const [state, [status, text, advice]] of Object.entries(LOSSES)) {
    const names = inState(state).map(partitionName);
    if (names.length === 0) continue;
    output.finding({ status, text: `${count(names.length, 'partition')} ${text}: ${names.join(', ')}`, advice });
  }
}

function nextSteps({ clusterId, survivors, lostNodes }: RecoveryReport, config: BrokerConfig, local: number): string[] {
  const kept = survivors.slice(local);
  return [
    `Never start nodes ${lostNodes.join(', ')} with their old data: they would serve clients as a separate cluster.`,
    ...(config.clusterId === null ? [] : [`Set CLUSTER_ID to ${clusterId}.`]),
    ...(config.quorumVoters.length === 0
      ? []
      : [
          'The cluster now uses a dynamic quorum. Replace controller.quorum.voters with controller.quorum.bootstrap.servers.',
        ]),
    ...(kept.length === 0 ? [] : [`For nodes ${kept.join(', ')}, run: samsa cluster recover --rejoin ${clusterId}`]),
    'Start the surviving nodes, and restart the clients.',
    "Add new machines with empty directories, and restore the replicas: samsa topic alter '*' -r 3",
    'Back up to a new location, because the existing backups belong to the old cluster ID.',
  ];
}

async function rejoinNodes(run: Run, clusterId: string): Promise<number> {
  const { fs, nodes, flags, output } = run;
  if (!/^[\w-]{22}$/.test(clusterId)) throw new UsageError(`--rejoin ${clusterId} is not a cluster ID`);
  const changed = flags.dryRun !== true;
  if (changed) {
    const action = `that the nodes on this machine were named with --keep when cluster ${clusterId} was recovered`;
    if (flags.yes !== true && !(await isConfirmed(run, action))) return ExitCode.FAILED;
    for (const node of nodes) await rejoin(fs, node, clusterId, run.clock.now());
  }
  output.json({ clusterId, changed });
  output.line(`${changed ? 'moved' : 'would move'} ${count(nodes.length, 'node')} to cluster ${clusterId}`);
  return ExitCode.OK;
}
