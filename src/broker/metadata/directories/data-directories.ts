/**
 * Validates a node's directories before anything is opened. They must all belong to this node and to the same cluster,
 * and must have distinct IDs. Any directories that are new are then formatted.
 */

import { join } from 'node:path';
import { sameClusterId } from '../../../../protocol/cluster-id.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { type FileSystem, syncParents } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { type Random, randomUuid } from '../../../common/platform/random.ts';
import { wasUsed } from '../../log/directories/found-logs.ts';
import type { Voters } from '../../raft/logged-batch.ts';
import type { VoterEndpoint } from '../../raft/messages.ts';
import { removeLeftovers } from './leftovers.ts';
import { DirectoryError, type MetaProperties, readMetaProperties, writeMetaProperties } from './meta-properties.ts';
import { checkMetadataLog } from './metadata-log-check.ts';
import { bootstrapRecords, voterAt, writeMetadata } from './write-metadata.ts';

export interface DataDirectoriesOptions {
  readonly nodeId: number;
  /** Absolute paths of the usable `log.dirs`. */
  readonly logDirs: readonly string[];
  /** `metadata.log.dir`, by default the first of `log.dirs`. */
  readonly metadataLogDir: string;
  /** If set, formatted directories must have this cluster ID. */
  readonly clusterId?: string;
  /**
   * Called to decide how to format the metadata directory if it is new. By default, this node bootstraps a new cluster
   * with a random ID.
   */
  readonly firstStart?: ((directory: NewDirectory) => Promise<FirstStart>) | undefined;
  /** The feature levels of a new cluster. Default: the newest. */
  readonly newClusterFeatures?: ReadonlyMap<string, number> | undefined;
  readonly controllerEndpoint: VoterEndpoint;
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** A metadata directory that is not formatted yet. */
export interface NewDirectory {
  /** The cluster ID from the other directories or from the configuration. */
  readonly clusterId: string | undefined;
  /** Whether other directories are formatted or contain logs, meaning that this node already belonged to a cluster. */
  readonly hasData: boolean;
  /** Assigns an ID to the directory, and resolves with the ID once it is safely on disk. */
  readonly keepId: () => Promise<string>;
}

/** How to format a new metadata directory. */
export interface FirstStart {
  readonly clusterId: string;
  /**
   * The initial voters of a new cluster. Null if the voters are configured statically, or if this node will learn them
   * from the quorum leader.
   */
  readonly voters: 'self' | Voters | null;
}

/** The file that holds the ID of a metadata directory that is not formatted yet. */
export const NEW_DIRECTORY_ID = 'new-directory.id';

export interface DataDirectories {
  readonly clusterId: string;
  /** The IDs of `logDirs` and the metadata directory, by path. */
  readonly directoryIds: ReadonlyMap<string, string>;
}

/**
 * Validates the node's directories and formats any new ones. Throws `DirectoryError` if a directory belongs to another
 * cluster or node.
 */
export async function openDataDirectories(options: DataDirectoriesOptions): Promise<DataDirectories> {
  const { fs, logDirs, metadataLogDir } = options;
  const paths = [...new Set([metadataLogDir, ...logDirs])];
  await Promise.all(paths.map((path) => fs.makeDirectory(path)));

  const found = readFormatted(fs, paths);
  const known = agreedClusterId(options, found);
  const isNew = !found.has(metadataLogDir);

  // A node's first startup may wait for other nodes. `firstStart` is lazy, so that configuration errors are reported
  // before that wait begins.
  const hasData = found.size > 0 || paths.some((path) => wasUsed(fs, path));
  const { firstStart, keptId } = lazyFirstStart(options, known, hasData);

  // A node that joins a multi-node quorum can fetch the metadata from its peers, so it is allowed to start without a
  // local metadata log.
  const joins = async (): Promise<boolean> => isNew && (await firstStart()).voters !== 'self';
  await checkMetadataLog(fs, paths, { metadataLogDir, joins }, found);
  if (found.size > 0 && isNew && !(await joins())) {
    throw new DirectoryError(
      `${metadataLogDir} has no meta.properties, but ${[...found.keys()].join(', ')} has one: set metadata.log.dir to a ` +
        'directory that is already formatted, or start with all directories empty',
    );
  }
  refuseUnidentifiedLogs(fs, paths, found);

  const clusterId = isNew ? (await firstStart()).clusterId : known!;
  const directoryIds = assignDirectoryIds(options, paths, found, keptId());

  for (const path of paths) if (!found.has(path)) await removeLeftovers(fs, path);

  // Write the initial metadata before meta.properties, which marks the directory as formatted.
  if (isNew) {
    const directoryId = directoryIds.get(metadataLogDir)!;
    options.logger.info(
      { clusterId, nodeId: options.nodeId, directory: metadataLogDir },
      'formatting an empty log directory',
    );

    const { voters: first } = await firstStart();
    const voters =
      first === 'self' ? [voterAt({ id: options.nodeId, directoryId }, options.controllerEndpoint)] : first;
    await writeMetadata({ ...options, voters, bootstrap: bootstrapRecords(options.newClusterFeatures) });
  }

  const finish = async (path: string): Promise<void> => {
    if (found.get(path)?.directoryId !== undefined) return;
    const properties = { clusterId, nodeId: options.nodeId, directoryId: directoryIds.get(path)! };
    await writeMetaProperties(fs, path, properties, options.clock.now());
  };

  // Finish formatting the metadata directory before the log directories. Otherwise a crash could leave log directories
  // that refer to metadata that does not exist.
  await finish(metadataLogDir);
  if (keptId() !== undefined) await fs.remove(join(metadataLogDir, NEW_DIRECTORY_ID));
  await Promise.all(paths.map((path) => (path === metadataLogDir ? undefined : finish(path))));

  return { clusterId, directoryIds };
}

/** The meta.properties of each directory that has one, by path. */
export function readFormatted(fs: FileSystem, paths: readonly string[]): Map<string, MetaProperties> {
  const found = new Map<string, MetaProperties>();
  for (const path of paths) {
    const properties = readMetaProperties(fs, path);
    if (properties !== undefined) found.set(path, properties);
  }
  return found;
}

interface LazyFirstStart {
  /** Decides how to format the metadata directory. Later calls return the same decision. */
  readonly firstStart: () => Promise<FirstStart>;
  /** The ID that `NewDirectory.keepId` assigned to the metadata directory, if it was called. */
  readonly keptId: () => string | undefined;
}

function lazyFirstStart(
  options: DataDirectoriesOptions,
  knownClusterId: string | undefined,
  hasData: boolean,
): LazyFirstStart {
  const { fs, metadataLogDir } = options;
  const begin =
    options.firstStart ?? (async () => ({ voters: 'self', clusterId: knownClusterId ?? randomUuid(options.random) }));

  let newId: string | undefined;
  const keepId = async (): Promise<string> => {
    const path = join(metadataLogDir, NEW_DIRECTORY_ID);
    newId = fs.startup.readFile(path)?.toString() ?? randomUuid(options.random);
    await syncParents(fs, metadataLogDir);
    await fs.replaceFile(path, newId);
    return newId;
  };

  let decision: Promise<FirstStart> | undefined;
  const firstStart = (): Promise<FirstStart> => {
    decision ??= begin({ clusterId: knownClusterId, hasData, keepId });
    return decision;
  };

  return { firstStart, keptId: () => newId };
}

/** Throws `DirectoryError` if some directories are formatted, but another has logs and no meta.properties. */
function refuseUnidentifiedLogs(
  fs: FileSystem,
  paths: readonly string[],
  found: ReadonlyMap<string, MetaProperties>,
): void {
  const unknown = found.size === 0 ? undefined : paths.find((path) => !found.has(path) && wasUsed(fs, path));
  if (unknown !== undefined) {
    throw new DirectoryError(
      `${unknown} has logs but no meta.properties, which identifies their cluster and node: restore that file. If they belong to this node, ` +
        'run `samsa format --ignore-formatted` with its configuration to write a new one',
    );
  }
}

/**
 * Returns the ID of each directory, generating those that are missing. Throws `DirectoryError` on a duplicate.
 * @param newId the ID already assigned to a new metadata directory, if any
 */
function assignDirectoryIds(
  { metadataLogDir, random }: DataDirectoriesOptions,
  paths: readonly string[],
  found: ReadonlyMap<string, MetaProperties>,
  newId: string | undefined,
): Map<string, string> {
  const directoryIds = new Map<string, string>();
  for (const path of paths) {
    const newIdHere = path === metadataLogDir ? newId : undefined;
    const directoryId = found.get(path)?.directoryId ?? newIdHere ?? randomUuid(random);
    const other = [...directoryIds].find(([, id]) => id === directoryId);
    if (other !== undefined) {
      throw new DirectoryError(
        `${path} and ${other[0]} have the same directory.id ${directoryId}: one is a copy of the other`,
      );
    }
    directoryIds.set(path, directoryId);
  }

  return directoryIds;
}

/**
 * The cluster ID found in the directories, or else the configured ID, if any. Throws `DirectoryError` on a mismatch.
 */
export function agreedClusterId(
  options: Pick<DataDirectoriesOptions, 'clusterId' | 'nodeId'>,
  found: ReadonlyMap<string, MetaProperties>,
): string | undefined {
  let clusterId = options.clusterId;
  let given = 'the configuration';
  for (const [path, properties] of found) {
    if (properties.nodeId !== options.nodeId) {
      throw new DirectoryError(
        `${path} belongs to node ${properties.nodeId}, and this is node ${options.nodeId}: set node.id to ` +
          `${properties.nodeId} or use another directory`,
      );
    }
    if (clusterId !== undefined && !sameClusterId(clusterId, properties.clusterId)) {
      throw new DirectoryError(
        `${path} belongs to cluster ${properties.clusterId}, but ${given} specifies ${clusterId}: use another directory ` +
          'or that cluster ID',
      );
    }
    clusterId = properties.clusterId;
    given = path;
  }
  return clusterId;
}
