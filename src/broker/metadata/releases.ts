/** Kafka releases and their default feature levels, from `MetadataVersion` and `Feature` in Kafka 4.4.0. */
import { KafkaError } from '../../../protocol/errors.ts';
import { KRAFT_VERSION, METADATA_VERSION, supportedFeatures } from './features.ts';

/** The names of the metadata.version levels, in order, starting at level 7. */
const VERSIONS = [
  '3.3-IV3',
  '3.4-IV0',
  '3.5-IV0',
  '3.5-IV1',
  '3.5-IV2',
  '3.6-IV0',
  '3.6-IV1',
  '3.6-IV2',
  '3.7-IV0',
  '3.7-IV1',
  '3.7-IV2',
  '3.7-IV3',
  '3.7-IV4',
  '3.8-IV0',
  '3.9-IV0',
  '4.0-IV0',
  '4.0-IV1',
  '4.0-IV2',
  '4.0-IV3',
  '4.1-IV0',
  '4.1-IV1',
  '4.2-IV0',
  '4.2-IV1',
  '4.3-IV0',
  '4.4-IV0',
  '4.4-IV1',
  '4.4-IV2',
];
const FIRST_LEVEL = 7;

/**
 * The metadata.version with which a new cluster is formatted by default. Nodes that run an older release can join only
 * if the cluster was formatted for that older release instead.
 */
export const NEW_CLUSTER_VERSION = FIRST_LEVEL + VERSIONS.length - 1;

/** The default feature levels. Each entry includes the first metadata.version for which that level is the default. */
const DEFAULTS: readonly (readonly [name: string, level: number, from: number])[] = [
  ['eligible.leader.replicas.version', 1, 26],
  ['group.version', 1, 22],
  [KRAFT_VERSION, 1, 21],
  ['share.version', 1, 28],
  ['share.version', 2, 31],
  ['streams.version', 1, 29],
  ['transaction.version', 2, 24],
];

export function metadataVersionName(level: number): string {
  return VERSIONS[level - FIRST_LEVEL] ?? String(level);
}

/** The error for an operation that needs a newer `metadata.version` than the cluster has. */
export function needsMetadataVersion(operation: string, level: number): KafkaError {
  const needed = `${METADATA_VERSION} ${metadataVersionName(level)}`;
  return new KafkaError(
    'UNSUPPORTED_VERSION',
    `${operation} needs ${needed} or later. Upgrade the cluster's features first.`,
  );
}

/**
 * Returns the metadata.version level for a version name such as "4.0-IV3", or the latest level of a release such as
 * "4.0". Returns undefined if the name is unknown.
 */
export function metadataVersionLevel(release: string): number | undefined {
  const exact = VERSIONS.indexOf(release);
  const index = exact >= 0 ? exact : VERSIONS.findLastIndex((name) => name.startsWith(`${release}-`));
  return index < 0 ? undefined : index + FIRST_LEVEL;
}

export const supportedReleases = `${VERSIONS[0]} to ${VERSIONS.at(-1)}`;

/** Thrown for an invalid feature level. The error message is shown to the user. */
export class FeatureLevelError extends Error {
  override readonly name = 'FeatureLevelError';
  readonly code = 'INVALID_FEATURE_LEVEL';
}

/**
 * The feature levels of a new cluster, including kraft.version, with metadata.version first. Throws `FeatureLevelError`
 * for an unsupported feature or level.
 */
export function newClusterFeatures(
  metadataVersion = NEW_CLUSTER_VERSION,
  requested: ReadonlyMap<string, number> = new Map(),
): Map<string, number> {
  const from = requested.get(METADATA_VERSION) ?? metadataVersion;
  const levels = new Map([[METADATA_VERSION, from]]);
  for (const [name, level, since] of DEFAULTS) levels.set(name, from >= since ? level : (levels.get(name) ?? 0));
  for (const [name, level] of requested) {
    const supported = supportedFeatures.find((feature) => feature.name === name);
    if (supported === undefined) {
      const names = supportedFeatures.map((feature) => feature.name).join(', ');
      throw new FeatureLevelError(`There is no feature ${name}. Use one of ${names}.`);
    }
    const { minSupportedVersion, maxSupportedVersion } = supported;
    if (level < minSupportedVersion || level > maxSupportedVersion) {
      throw new FeatureLevelError(
        `${name} has no level ${level}. Use a level from ${minSupportedVersion} to ${maxSupportedVersion}.`,
      );
    }
    levels.set(name, level);
  }
  return levels;
}

/**
 * The feature levels that `kafka-features --release-version` selects for "4.4" or "4.4.0". Throws
 * INVALID_UPDATE_VERSION for an unknown release.
 */
export function levelsOfRelease(release: string): Map<string, number> {
  const level = metadataVersionLevel(release.replace(/^(\d+\.\d+)\.\d+$/, '$1'));
  if (level !== undefined) return newClusterFeatures(level);
  throw new KafkaError(
    'INVALID_UPDATE_VERSION',
    `Unknown release ${release}. Supported releases: ${supportedReleases}`,
  );
}
