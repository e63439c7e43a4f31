/**
 * Writes the initial content of a metadata directory: a checkpoint with the bootstrap records and, for a dynamic
 * quorum, the voters. A crash partway through leaves no meta.properties, so the directory is formatted again.
 */
import { join } from 'node:path';
import type { KRaftControl } from '../../../../protocol/records/control.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import { buildCheckpoint, FIRST_CHECKPOINT } from '../../raft/checkpoint.ts';
import type { Voters } from '../../raft/logged-batch.ts';
import type { VoterEndpoint } from '../../raft/messages.ts';
import { METADATA_DIRECTORY } from '../../raft/raft-log.ts';
import type { ReplicaKey } from '../../raft/replica-key.ts';
import { KRAFT_VERSION } from '../features.ts';
import { recordFrame } from '../image/records.ts';
import { newClusterFeatures } from '../releases.ts';

export interface NewMetadata {
  readonly metadataLogDir: string;
  /**
   * The initial voters. The list is empty if this node will join an existing quorum, and null if the voters are
   * configured statically.
   */
  readonly voters: Voters | null;
  /** The new cluster's encoded bootstrap records. */
  readonly bootstrap: readonly Buffer[];
  readonly fs: FileSystem;
  readonly clock: Clock;
}

/** Describes a voter at the given endpoint that supports kraft.version 0 and 1. */
export function voterAt({ id, directoryId }: ReplicaKey, endpoint: VoterEndpoint): Voters[number] {
  return {
    voterId: id,
    voterDirectoryId: directoryId,
    endpoints: [endpoint],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  };
}

/**
 * Returns a new cluster's bootstrap records. Features at level 0 are omitted, as is kraft.version, which the Raft
 * quorum writes itself.
 */
export function bootstrapRecords(levels: ReadonlyMap<string, number> = newClusterFeatures()): Buffer[] {
  return [...levels]
    .filter(([name, level]) => level > 0 && name !== KRAFT_VERSION)
    .map(([name, featureLevel]) => recordFrame('FeatureLevelRecord', 0, { name, featureLevel }));
}

export async function writeMetadata({ fs, metadataLogDir, clock, voters, bootstrap }: NewMetadata): Promise<void> {
  const directory = join(metadataLogDir, METADATA_DIRECTORY);
  await fs.makeDirectory(directory);
  const now = clock.now();
  const controls: KRaftControl[] = [];
  if (voters !== null) controls.push({ type: 'kraftVersion', value: { version: 0, kRaftVersion: 1 } });
  if (voters !== null && voters.length > 0) controls.push({ type: 'kraftVoters', value: { version: 0, voters } });
  const first = buildCheckpoint({
    controls,
    records: bootstrap,
    lastContainedLogTimestamp: now,
    now,
  });
  // Sync the file and the directory, so that both are durable before meta.properties is written.
  await fs.writeFile(join(directory, FIRST_CHECKPOINT), first, { sync: true });
  await fs.syncDirectory(directory);
}
