/**
 * Recovers a cluster that has permanently lost its controller quorum, by forming a new cluster from the surviving nodes
 * (ADR 0100).
 */
import { basename, join } from 'node:path';
import { sameClusterId } from '../../../../protocol/cluster-id.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { findLogs } from '../../log/directories/found-logs.ts';
import { isUpToDate } from '../../raft/catch-up.ts';
import type { Voters } from '../../raft/logged-batch.ts';
import type { VoterEndpoint } from '../../raft/messages.ts';
import { rememberedVoters } from '../../raft/quorum-state.ts';
import { METADATA_DIRECTORY } from '../../raft/raft-log.ts';
import { NO_DIRECTORY } from '../../raft/replica-key.ts';
import { isVoter, majorityOf, voterWithId } from '../../raft/voter-set.ts';
import { agreedClusterId } from '../directories/data-directories.ts';
import { DirectoryError, derivedClusterId } from '../directories/meta-properties.ts';
import { checkMetadataAge } from '../directories/metadata-log-check.ts';
import { readMetadata } from '../directories/read-metadata.ts';
import { voterAt } from '../directories/write-metadata.ts';
import { METADATA_VERSION } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';
import { type PartitionOutcome, recoveredImage } from './recovered-image.ts';
import {
  copyOriginals,
  createEmptyLog,
  type Marker,
  metadataCopy,
  type NodeDirectories,
  type OnProgress,
  originalProperties,
  pathsOf,
  readMarker,
  replaceMetadata,
  trackProgress,
  writeClusterId,
  writeMarker,
} from './recovery-files.ts';

/** The `metadata.version` of Kafka 3.9, the first that allows dynamic voters. */
const DYNAMIC_VOTERS = 21;

export interface RecoveryOptions {
  /** The directories of the nodes on this machine. The caller must hold the locks on them. */
  readonly nodes: readonly NodeDirectories[];
  /** The IDs of the surviving nodes on other machines. */
  readonly keep: readonly number[];
  /** `controller.quorum.voters`. */
  readonly staticVoters: Voters;
  /** The controller listener from the configuration. It is used if the node has never been a controller before. */
  readonly controllerEndpoint: VoterEndpoint | undefined;
  readonly onProgress?: OnProgress;
}

export interface RecoveryReport {
  readonly previousClusterId: string;
  readonly clusterId: string;
  /** The only voter of the recovered quorum. */
  readonly voter: number;
  readonly survivors: readonly number[];
  readonly lostNodes: readonly number[];
  /** The epoch, offset and time at which the surviving metadata log ends. */
  readonly metadata: { readonly epoch: number; readonly offset: number; readonly time: string };
  readonly partitions: readonly PartitionOutcome[];
  /** The directories in which the original metadata logs are backed up. */
  readonly copies: readonly string[];
}

export interface RecoveryPlan {
  readonly report: RecoveryReport;
  readonly isResumed: boolean;
  /** The listeners of all nodes on other machines. */
  readonly peers: readonly (VoterEndpoint & { readonly nodeId: number })[];
  apply(nowMs: number): Promise<void>;
}

/**
 * Plans the recovery without changing any file. Returns undefined if a majority of the voters has survived, because no
 * recovery is needed then. Throws `DirectoryError` if recovery is not possible.
 */
export function planRecovery(fs: FileSystem, options: RecoveryOptions): RecoveryPlan | undefined {
  const interrupted = readMarker(fs, options.nodes);
  const keep = interrupted?.keep ?? options.keep;
  const directories = options.nodes.map((node) => originalLog(node, interrupted));
  const read = trackProgress(fs, 'reading metadata', directories, options.onProgress);
  const nodes = options.nodes.map((node) => readNode(fs, node, interrupted, read));
  const endOf = ({ image }: StoredNode) => ({ endOffset: image.offset, epoch: image.epoch });
  const newest = nodes.reduce((best, node) => (isUpToDate(endOf(best), endOf(node)) ? best : node));
  const { image: before } = newest;
  for (const node of nodes) {
    const found = new Map(pathsOf(node).map((path) => [path, originalProperties(fs, path, interrupted)]));
    agreedClusterId({ clusterId: before.clusterId, nodeId: node.id }, found);
    checkMetadataAge(fs, node, before.offset);
  }
  const voters = newest.voters.length > 0 ? newest.voters : options.staticVoters;
  if (voters.length === 0) {
    if (rememberedVoters(fs, newest.directory)?.join() === String(newest.id)) return undefined;
    throw new DirectoryError(
      `no voters are recorded in ${newest.directory}: set controller.quorum.voters to the value that you use with samsa start`,
    );
  }
  const localIds = nodes.map(({ id }) => id);
  const survivors = [...new Set([...localIds, ...keep])];
  const votes = nodes.filter((node) => isVoter(voters, node)).length;
  const keptVotes = voters.filter(({ voterId }) => keep.includes(voterId) && !localIds.includes(voterId)).length;
  if (votes + keptVotes >= majorityOf(voters)) return undefined;

  const listeners = [
    ...voters.map(({ voterId: id, endpoints }) => ({ id, endpoints })),
    ...before.controllers.values(),
    ...before.brokers.values(),
  ];
  const known = [...new Set(listeners.map(({ id }) => id))].sort((a, b) => a - b);
  checkSurvivors(before, known, survivors, keep);
  const voter = chooseVoter(nodes, voters, before, options.controllerEndpoint);
  const { image, partitions } = recoveredImage(before, {
    ids: survivors,
    localIds,
    hasLog: (nodeId, topic, partition) =>
      nodes.find(({ id }) => id === nodeId)?.logs.has(partitionName({ topic, partition })) ?? true,
  });
  const marker = interrupted ?? { clusterId: newClusterId(newest), keep };
  return {
    report: {
      previousClusterId: before.clusterId,
      clusterId: marker.clusterId,
      voter: voter.voterId,
      survivors,
      lostNodes: known.filter((id) => !survivors.includes(id)),
      metadata: { epoch: before.epoch, offset: before.offset, time: new Date(newest.timestamp).toISOString() },
      partitions,
      copies: nodes.map((node) => metadataCopy(node, marker.clusterId)),
    },
    isResumed: interrupted !== undefined,
    peers: listeners.flatMap(({ id, endpoints }) =>
      localIds.includes(id) ? [] : endpoints.map(({ name, host, port }) => ({ nodeId: id, name, host, port })),
    ),
    async apply(nowMs) {
      if (interrupted === undefined) {
        const copied = trackProgress(fs, 'copying metadata', directories, options.onProgress);
        for (const node of nodes) await copyOriginals(fs, node, marker.clusterId, copied);
      }
      for (const node of nodes) await writeMarker(fs, node, marker);
      for (const node of nodes) await replaceMetadata(fs, node, { image, voters: [voter] }, nowMs);
      for (const { state, replicas, topic, partition } of partitions) {
        const node = state === 'empty' ? nodes.find(({ id }) => id === replicas[0]) : undefined;
        const topicId = before.topicsByName.get(topic)!.id;
        if (node !== undefined) await createEmptyLog(fs, node, partitionName({ topic, partition }), topicId);
      }
      for (const node of nodes) await writeClusterId(fs, node, marker, nowMs);
    },
  };
}

/**
 * Prepares a surviving node on another machine to join the recovered cluster. The node's metadata log is left in place,
 * and the leader's snapshot replaces it on startup. No marker file is needed to detect an interruption, because a node
 * refuses to start if its directories have different cluster IDs.
 */
export async function rejoin(fs: FileSystem, node: NodeDirectories, clusterId: string, nowMs: number): Promise<void> {
  const hasBegun = pathsOf(node).some((path) =>
    sameClusterId(originalProperties(fs, path, undefined).clusterId, clusterId),
  );
  if (!hasBegun) await copyOriginals(fs, node, clusterId);
  await writeClusterId(fs, node, { clusterId, keep: [] }, nowMs);
}

type StoredNode = ReturnType<typeof readNode>;

/** The directory with the node's metadata log from before the recovery. */
function originalLog(node: NodeDirectories, interrupted: Marker | undefined): string {
  return interrupted === undefined
    ? join(node.metadataLogDir, METADATA_DIRECTORY)
    : metadataCopy(node, interrupted.clusterId);
}

function readNode(
  fs: FileSystem,
  node: NodeDirectories,
  interrupted: Marker | undefined,
  advance: (bytes: number) => void,
) {
  const { clusterId, nodeId, directoryId = NO_DIRECTORY } = originalProperties(fs, node.metadataLogDir, interrupted);
  for (const path of node.logDirs) originalProperties(fs, path, interrupted);
  const directory = originalLog(node, interrupted);
  const logs = new Set(node.logDirs.flatMap((path) => findLogs(fs, path).map((log) => basename(log.directory))));
  return { ...node, id: nodeId, directoryId, directory, logs, ...readMetadata(fs, directory, clusterId, advance) };
}

function checkSurvivors(
  image: MetadataImage,
  known: readonly number[],
  survivors: readonly number[],
  keep: readonly number[],
): void {
  const level = image.features.get(METADATA_VERSION);
  if (level === undefined) throw new DirectoryError('the metadata log is empty. Use another surviving node');
  if (level < DYNAMIC_VOTERS) {
    throw new DirectoryError(
      `recovery needs metadata.version ${DYNAMIC_VOTERS} (Kafka 3.9), and this cluster has ${level}`,
    );
  }
  const unknown = keep.find((id) => !known.includes(id));
  if (unknown !== undefined) {
    throw new DirectoryError(`--keep ${unknown} is not a node of this cluster, whose nodes are ${known.join(', ')}`);
  }
  if (image.topicsById.size > 0 && !survivors.some((id) => image.brokers.has(id))) {
    throw new DirectoryError(
      `no broker would be left. Name the surviving brokers with --keep; the brokers are ${[...image.brokers.keys()].join(', ')}`,
    );
  }
}

/**
 * Chooses the voter of the recovered quorum: the first node on this machine that is a controller. If the recorded
 * endpoint is out of date, the node corrects it when it starts as the leader.
 */
function chooseVoter(
  nodes: readonly StoredNode[],
  voters: Voters,
  { controllers }: MetadataImage,
  configured: VoterEndpoint | undefined,
): Voters[number] {
  for (const node of nodes) {
    const endpoint = configured ?? (voterWithId(voters, node.id) ?? controllers.get(node.id))?.endpoints[0];
    if (endpoint !== undefined && node.directoryId !== NO_DIRECTORY) return voterAt(node, endpoint);
  }
  throw new DirectoryError(
    'no node on this machine is a controller. Use a surviving controller, or add the controller role and its listener ' +
      "to this node's configuration",
  );
}

/**
 * Derives the recovered cluster's ID from the surviving node's data. A dry run therefore shows the ID that the real run
 * will use, and two nodes that are recovered separately never get the same ID.
 */
function newClusterId({ image, directoryId }: StoredNode): string {
  return derivedClusterId([image.clusterId, directoryId, image.epoch, image.offset].join());
}
