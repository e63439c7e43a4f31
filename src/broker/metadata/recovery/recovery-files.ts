/**
 * The file changes of a quorum recovery, in an order that is safe to interrupt (ADR 0100): copy the originals, replace
 * every `meta.properties` with a marker that no broker accepts, replace the metadata logs, and write the new
 * `meta.properties`. While a marker exists, a rerun reads the copies and repeats the later steps.
 */
import { join } from 'node:path';
import { type FileSystem, replacedBy } from '../../../common/platform/files/file-system.ts';
import { DISK_SESSION } from '../../log/directories/disk-session.ts';
import { formatPartitionMetadata, PARTITION_METADATA } from '../../log/directories/file-names.ts';
import { isLogFile } from '../../log/directories/log-files.ts';
import { CATCH_UP_MARKER } from '../../raft/catch-up.ts';
import { CheckpointBuilder, checkpointName } from '../../raft/checkpoint.ts';
import type { Voters } from '../../raft/logged-batch.ts';
import { initialQuorumState, quorumStateFile } from '../../raft/quorum-state.ts';
import { METADATA_DIRECTORY } from '../../raft/raft-log.ts';
import { isSnapshotFile } from '../../raft/snapshot-store.ts';
import {
  DirectoryError,
  META_PROPERTIES,
  type MetaProperties,
  parseMetaProperties,
  RECOVERING_VERSION,
  writeMetaProperties,
} from '../directories/meta-properties.ts';
import type { MetadataImage } from '../image/image.ts';
import { imageRecords } from '../image/image-records.ts';

/**
 * The number of records per batch. It keeps a batch below the maximum batch size even if every record is a 32 KB config
 * value, the largest kind of record.
 */
const BATCH_RECORDS = 200;

export interface NodeDirectories {
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
}

/** The information that is saved so that an interrupted recovery can be run again with the same result. */
export interface Marker {
  /** The ID of the recovered cluster. */
  readonly clusterId: string;
  /** The surviving nodes on other machines. */
  readonly keep: readonly number[];
}

export function pathsOf({ logDirs, metadataLogDir }: NodeDirectories): string[] {
  return [...new Set([metadataLogDir, ...logDirs])];
}

/**
 * The path of the backup copy of the metadata log. It is inside the metadata log's own directory, because Apache Kafka
 * ignores unknown subdirectories there but rejects them at the top level of a log directory.
 */
export function metadataCopy({ metadataLogDir }: NodeDirectories, clusterId: string): string {
  return join(metadataLogDir, METADATA_DIRECTORY, `before-${clusterId}`);
}

function propertiesCopy(path: string, clusterId: string): string {
  return join(path, `${META_PROPERTIES}.before-${clusterId}`);
}

/** Returns the marker of an interrupted recovery, if there is one. */
export function readMarker(fs: FileSystem, nodes: readonly NodeDirectories[]): Marker | undefined {
  for (const path of nodes.flatMap(pathsOf)) {
    const text = fs.startup.readFile(join(path, META_PROPERTIES))?.toString() ?? '';
    const [, version, clusterId = '', keep = ''] = /^version=(.*)\ncluster\.id=(.*)\nkeep=(.*)\n$/.exec(text) ?? [];
    if (version === RECOVERING_VERSION) return { clusterId, keep: keep.match(/\d+/g)?.map(Number) ?? [] };
  }
  return undefined;
}

/** A directory's `meta.properties` from before the recovery. */
export function originalProperties(fs: FileSystem, path: string, marker: Marker | undefined): MetaProperties {
  const file = marker === undefined ? join(path, META_PROPERTIES) : propertiesCopy(path, marker.clusterId);
  const data = fs.startup.readFile(file);
  if (data !== null) return parseMetaProperties(data.toString('latin1'), file);
  throw new DirectoryError(
    `${file} does not exist. Use the same configuration as for samsa start, and mount all disks`,
  );
}

export async function copyOriginals(
  fs: FileSystem,
  node: NodeDirectories,
  clusterId: string,
  advance?: (bytes: number) => void,
): Promise<void> {
  const directory = join(node.metadataLogDir, METADATA_DIRECTORY);
  const copy = metadataCopy(node, clusterId);
  await fs.makeDirectory(copy);
  for (const name of filesIn(fs, directory)) {
    const bytes = fs.startup.readFile(join(directory, name))!;
    await fs.writeFile(join(copy, name), bytes, { sync: true });
    advance?.(bytes.length);
  }
  await fs.syncDirectory(copy);
  await fs.syncDirectory(directory);
  for (const path of pathsOf(node)) {
    await fs.replaceFile(propertiesCopy(path, clusterId), fs.startup.readFile(join(path, META_PROPERTIES))!);
  }
}

export async function writeMarker(fs: FileSystem, node: NodeDirectories, { clusterId, keep }: Marker): Promise<void> {
  const text = `version=${RECOVERING_VERSION}\ncluster.id=${clusterId}\nkeep=${keep.join()}\n`;
  for (const path of pathsOf(node)) await fs.replaceFile(join(path, META_PROPERTIES), text);
}

/** Replaces the node's metadata log with a single snapshot of the given image. */
export async function replaceMetadata(
  fs: FileSystem,
  { metadataLogDir }: NodeDirectories,
  { image, voters }: { readonly image: MetadataImage; readonly voters: Voters },
  nowMs: number,
): Promise<void> {
  const builder = new CheckpointBuilder(nowMs);
  const parts = [
    builder.header(nowMs, [
      { type: 'kraftVersion', value: { version: 0, kRaftVersion: 1 } },
      { type: 'kraftVoters', value: { version: 0, voters } },
    ]),
  ];
  const frames = [...imageRecords(image)];
  for (let at = 0; at < frames.length; at += BATCH_RECORDS) {
    parts.push(builder.batch(frames.slice(at, at + BATCH_RECORDS)));
  }
  parts.push(builder.footer());
  const directory = join(metadataLogDir, METADATA_DIRECTORY);
  for (const name of filesIn(fs, directory)) await fs.remove(join(directory, name));
  await fs.replaceFile(join(directory, checkpointName(image.offset + 1, image.epoch)), Buffer.concat(parts));
  await quorumStateFile(fs, directory).write({ ...initialQuorumState, leaderEpoch: image.epoch }, { kraftVersion: 1 });
}

/**
 * Creates an empty log for a partition. The log must exist before the broker starts, because a broker keeps a partition
 * offline if the log of its only replica is missing.
 */
export async function createEmptyLog(
  fs: FileSystem,
  { logDirs }: NodeDirectories,
  name: string,
  topicId: string,
): Promise<void> {
  for (const path of logDirs) if (await fs.exists(join(path, name, PARTITION_METADATA))) return;
  const directory = join(logDirs[0]!, name);
  await fs.makeDirectory(directory);
  await fs.replaceFile(join(directory, PARTITION_METADATA), formatPartitionMetadata(topicId));
  await fs.syncDirectory(logDirs[0]!);
}

/** Writes the node's original `meta.properties` with the new cluster ID. */
export async function writeClusterId(
  fs: FileSystem,
  node: NodeDirectories,
  marker: Marker,
  nowMs: number,
): Promise<void> {
  for (const path of pathsOf(node)) {
    await writeMetaProperties(
      fs,
      path,
      { ...originalProperties(fs, path, marker), clusterId: marker.clusterId },
      nowMs,
    );
  }
}

/**
 * Lists the files in the directory that belong to the metadata log. Recovery leaves all other files untouched (ADR
 * 0068).
 */
function filesIn(fs: FileSystem, directory: string): string[] {
  const isOwn = (name: string): boolean =>
    isLogFile(name) || isSnapshotFile(name) || [CATCH_UP_MARKER, DISK_SESSION].includes(name);
  return fs.startup
    .list(directory)
    .filter(({ name, isDirectory }) => !isDirectory && (isOwn(name) || isOwn(replacedBy(name) ?? name)))
    .map(({ name }) => name);
}

export type OnProgress = (progress: { label: string; done: number; total: number; bytes: number }) => void;

/**
 * Starts reporting the progress of an operation that reads through these metadata logs. Returns a function to call with
 * the number of bytes processed in each step.
 */
export function trackProgress(
  fs: FileSystem,
  label: string,
  directories: readonly string[],
  onProgress: OnProgress | undefined,
): (bytes: number) => void {
  const paths = directories.flatMap((directory) => filesIn(fs, directory).map((name) => join(directory, name)));
  const total = paths.reduce((sum, path) => sum + fs.startup.stat(path).size, 0);
  let done = 0;
  const advance = (bytes: number): void => {
    done += bytes;
    onProgress?.({ label, done, total, bytes: done });
  };
  advance(0);
  return advance;
}
