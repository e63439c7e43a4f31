/**
 * Implements the equivalent of `kafka-storage format`, which prepares a node's directories either for a new cluster or
 * for joining an existing one.
 */
import { randomUuid } from '../../../common/platform/random.ts';
import type { Voters } from '../../raft/logged-batch.ts';
import { alterScramCredentials } from '../control/scram-control.ts';
import type { ScramUpsertion } from '../controller-requests.ts';
import { KRAFT_VERSION, METADATA_VERSION } from '../features.ts';
import { emptyImage, makeImage } from '../image/image.ts';
import { FeatureLevelError, metadataVersionName, newClusterFeatures } from '../releases.ts';
import { agreedClusterId, type DataDirectoriesOptions, readFormatted } from './data-directories.ts';
import { removeLeftovers } from './leftovers.ts';
import { DirectoryError, writeMetaProperties } from './meta-properties.ts';
import { checkMetadataLog } from './metadata-log-check.ts';
import { bootstrapRecords, voterAt, writeMetadata } from './write-metadata.ts';

/**
 * The initial voters: only this node (`standalone`), an explicit list (`controllers`), none (`join`), or the voters in
 * `controller.quorum.voters` (`static`). Static voters are not stored in the log.
 */
export type InitialQuorum =
  { readonly kind: 'standalone' | 'join' | 'static' } | { readonly kind: 'controllers'; readonly voters: Voters };

export interface FormatOptions extends Omit<DataDirectoriesOptions, 'firstStart' | 'newClusterFeatures' | 'logger'> {
  /** The cluster ID to use for a new cluster if `clusterId` is not given. Defaults to a random ID. */
  readonly newClusterId?: string;
  readonly quorum: InitialQuorum;
  readonly metadataVersion: number;
  /** Feature levels that override the defaults for `metadataVersion`. */
  readonly features: ReadonlyMap<string, number>;
  readonly scram: readonly ScramUpsertion[];
  /** Whether to skip directories that are already formatted, instead of failing. */
  readonly ignoreFormatted: boolean;
}

/**
 * Formats the directories, and returns a message to print for each one. If the options or directories are invalid,
 * throws `DirectoryError` or `FeatureLevelError` before anything is written.
 */
export async function formatDirectories(options: FormatOptions): Promise<string[]> {
  const { fs, metadataLogDir, nodeId, quorum, random } = options;
  const paths = [...new Set([metadataLogDir, ...options.logDirs])];

  const found = readFormatted(fs, paths);

  const clusterId = agreedClusterId(options, found) ?? options.newClusterId ?? randomUuid(random);
  const [formatted] = found.keys();
  if (formatted !== undefined && !options.ignoreFormatted) {
    // The start scripts of Apache's and Confluent's images look for "already formatted", here and below.
    throw new DirectoryError(`${formatted} is already formatted. Add --ignore-formatted to keep it as it is.`);
  }

  const missing = paths.filter((path) => !found.has(path));
  if (missing.length === 0) return ['Nothing to do: every log directory is already formatted.'];
  await checkMetadataLog(fs, paths, { metadataLogDir, joins: async () => quorum.kind === 'join' }, found);

  const levels = newClusterFeatures(options.metadataVersion, options.features);
  const isDynamic = quorum.kind !== 'static';
  if (isDynamic && levels.get(KRAFT_VERSION) === 0 && options.features.has(KRAFT_VERSION)) {
    throw new FeatureLevelError(
      `--feature ${KRAFT_VERSION}=0 means a static quorum, but this node has no controller.quorum.voters. ` +
        'Set that config, or omit the feature.',
    );
  }

  const own = quorum.kind === 'controllers' ? quorum.voters.find(({ voterId }) => voterId === nodeId) : undefined;
  const directoryIds = new Map(missing.map((path) => [path, randomUuid(random)]));
  if (own !== undefined && directoryIds.has(metadataLogDir)) directoryIds.set(metadataLogDir, own.voterDirectoryId);
  const bootstrap = [...bootstrapRecords(levels), ...scramRecords(options.scram, levels)];

  await Promise.all(missing.map((path) => fs.makeDirectory(path)));
  for (const path of missing) await removeLeftovers(fs, path);
  const metadataDirectoryId = directoryIds.get(metadataLogDir);
  if (metadataDirectoryId !== undefined) {
    const self = { id: nodeId, directoryId: metadataDirectoryId };
    let voters: Voters | null = isDynamic ? [] : null;
    if (quorum.kind === 'standalone') voters = [voterAt(self, options.controllerEndpoint)];
    if (quorum.kind === 'controllers') voters = quorum.voters;
    await writeMetadata({ ...options, voters, bootstrap });
  }

  for (const path of missing) {
    const properties = { clusterId, nodeId, directoryId: directoryIds.get(path)! };
    await writeMetaProperties(fs, path, properties, options.clock.now());
  }

  const version = metadataVersionName(levels.get(METADATA_VERSION)!);
  const lines = [...found.keys()].map((path) => `Skipping ${path}, which is already formatted.`);
  const kind = (path: string) => (path === metadataLogDir ? describeQuorum(quorum) : 'data directory');
  return [...lines, ...missing.map((path) => `Formatting ${kind(path)} ${path} with metadata.version ${version}.`)];
}

function describeQuorum({ kind }: InitialQuorum): string {
  return kind === 'standalone' || kind === 'controllers' ? 'dynamic metadata voter directory' : 'metadata directory';
}

function scramRecords(upsertions: readonly ScramUpsertion[], levels: ReadonlyMap<string, number>): Buffer[] {
  const { configs: _, ...fields } = emptyImage('');
  const state = makeImage({ ...fields, features: levels });
  // Add the credentials one at a time, because a single request can alter each user only once.
  return upsertions.flatMap((upsertion) => {
    const { records, response } = alterScramCredentials(
      state,
      { deletions: [], upsertions: [upsertion] },
      { isFormatting: true },
    );
    const error = response[0]?.error;
    if (error) throw new FeatureLevelError(`--add-scram for user "${upsertion.name}": ${error.message}`);
    return records.map(({ frame }) => frame);
  });
}
