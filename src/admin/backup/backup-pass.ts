import type { TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import {
  GROUP_METADATA_TOPIC,
  SCHEDULED_MESSAGES_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from '../../common/config/system-topics.ts';
import type { CopySummary } from '../copy/copy-summary.ts';
import type { TopicDefinition } from '../copy/topics.ts';
import type { Archive, ArchivedLog, ArchivedTopic, Backup, Checkpoint, ClusterState } from './archive.ts';
import type { LogRange } from './copy-log.ts';
import type { TransferOptions } from './transfer.ts';

export interface BackupOptions extends TransferOptions {
  /** The topics to back up, as names or glob patterns. Defaults to all topics. */
  readonly topics?: readonly string[] | undefined;
  readonly schemasTopic?: string | undefined;
  /** Copies all records again, instead of only the new ones. */
  readonly full?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  readonly segmentBytes?: number;
}

export interface Topic extends TopicDefinition, Pick<ArchivedTopic, 'role'> {}

export interface Job extends LogRange {
  readonly definition: Topic;
  readonly cutOffset: number;
  /** The part of the log that has been archived so far. */
  log: ArchivedLog;
}

const MAX_OMISSION_CHARS = 1000;

export const WITHOUT_HISTORY: Readonly<Record<string, string>> = {
  [GROUP_METADATA_TOPIC]: 'group offsets can be restored only as of the start of each backup',
  [TRANSACTION_STATE_TOPIC]: 'a restore may have to estimate where a transaction ends',
  [SCHEDULED_MESSAGES_TOPIC]: 'delayed messages are not backed up',
};

/** What the passes of one backup have done so far. */
export interface Passes {
  readonly summary: CopySummary;
  /** By topic ID. */
  readonly newOffsets: Map<string, number>;
  copiedBytes: number;
  count: number;
  checkpoint?: Checkpoint;
  /** The log start offsets of the first pass, by `partitionKey`. */
  readonly startOffsets: Map<string, number>;
  /** The partitions with batches that a restore would refuse, and the reason. */
  readonly refusals: Map<string, string>;
}

/** What the phases of one pass share. */
export interface Pass {
  readonly cluster: Cluster;
  readonly clusterId: string;
  readonly archive: Archive;
  readonly options: BackupOptions;
  /** Whether `--topics` limits the backup. */
  readonly isSelection: boolean;
  readonly summary: CopySummary;
  /** The IDs of the backups in the archive, oldest first. */
  readonly ids: readonly string[];
  readonly previousId: string | null;
  /** Undefined if there is no previous backup, or if it is damaged. */
  readonly previous: Backup | undefined;
  /** The sentences that `recordOmission` has collected. */
  readonly omissions: string[];
}

/** What one pass backs up: the cluster state, and an offset range of each partition. */
export interface Snapshot {
  readonly topics: readonly Topic[];
  /** One per partition. */
  readonly jobs: readonly Job[];
  readonly state: ClusterState;
  /** The number of pending delayed messages. */
  readonly pending: number;
  /** The cut offsets were read between this time and `timeMs`. */
  readonly cutAfterMs: number;
  /** The time in the backup's ID. */
  readonly timeMs: number;
}

/** Reports and leaves out the topics that no longer exist. */
export function withoutDeleted(
  topics: readonly Topic[],
  topicIds: ReadonlySet<string>,
  { omit }: CopySummary,
): Topic[] {
  for (const { name, topicId } of topics) {
    if (!topicIds.has(topicId)) omit(`${name} was deleted during the backup`);
  }
  return topics.filter(({ topicId }) => topicIds.has(topicId));
}

/** Like `CopySummary.omit`, but also stores the sentence in the backup, so that `verify` and a restore repeat it. */
export function recordOmission({ summary, omissions }: Pass, sentence: string): void {
  summary.omit(sentence);
  omissions.push(sentence.slice(0, MAX_OMISSION_CHARS));
}

export function partitionsOf({ name: topic, topicId, partitions }: Topic): TopicIdPartition[] {
  return Array.from({ length: partitions }, (_, partition) => ({ topic, topicId, partition }));
}

export async function currentTopicIds(cluster: Cluster): Promise<Set<string>> {
  return new Set((await cluster.retrying(() => cluster.metadata(null))).topics.map(({ topicId }) => topicId));
}
