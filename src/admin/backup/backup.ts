import { partitionKey, partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import type { Store } from '../../common/storage/store.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { type CopyOutcome, CopySummary, deletedBefore } from '../copy/copy-summary.ts';
import { topicsWithJobs } from '../copy/group-configs.ts';
import { unlessRefused } from '../copy/refusals.ts';
import { recordBackup } from '../health/last-backup.ts';
import { SCHEDULER_PERMISSIONS } from '../mirror/delayed-messages.ts';
import {
  Archive,
  type ArchivedTopic,
  type Backup,
  backupId,
  type ClusterState,
  missedOffsets,
  segmentsOf,
  totalBytes,
} from './archive.ts';
import { commit, openArchive } from './backup-commit.ts';
import { copyLogs, exposedToCompaction } from './backup-copy.ts';
import {
  type BackupOptions,
  currentTopicIds,
  type Job,
  type Pass,
  type Passes,
  partitionsOf,
  recordOmission,
  type Snapshot,
  type Topic,
  withoutDeleted,
} from './backup-pass.ts';
import { resumeFromArchive } from './backup-resume.ts';
import { selectAndCheckTopics } from './backup-selection.ts';
import { takeSnapshot } from './backup-snapshot.ts';

export interface BackupResult extends CopyOutcome {
  /** The ID of the new backup, or null for a dry run. */
  readonly id: string | null;
  readonly previousId: string | null;
  /** The backed-up topics. `newOffsets` is the number of offsets that no earlier backup had archived. */
  readonly topics: readonly { readonly topic: string; readonly partitions: number; readonly newOffsets: number }[];
  readonly groups: number;
  readonly acls: number;
  /** The number of delayed messages and retries that were pending when the backup began, and that it includes. */
  readonly delayedMessages: number;
  /** Whether the backup includes the schema registry's topic, which `topics` omits. */
  readonly hasSchemas: boolean;
  readonly copiedBytes: number;
  /** The size of all segments that the backup needs. Null after a dry run. */
  readonly totalBytes: number | null;
}

/** A backup makes another pass if compaction or a queue's retention overtakes it. Two are usually enough. */
const MAX_PASSES = 4;
/** Limits the omissions that a backup stores, because there can be one for each group. */
const MAX_OMISSIONS = 20;
const NEVER_BACKED_UP =
  'open transactions, broker configs, passwords, delegation tokens and transactional IDs are never backed up, nor is anything that ACLs hide from this user';

export async function takeBackup(cluster: Cluster, store: Store, options: BackupOptions): Promise<BackupResult> {
  const passes: Passes = {
    summary: new CopySummary(),
    newOffsets: new Map(),
    startOffsets: new Map(),
    refusals: new Map(),
    copiedBytes: 0,
    count: 0,
  };
  for (;;) {
    const result = await takePass(cluster, store, options, passes);
    if (result !== undefined) return result;
  }
}

/** Chooses a cut and copies everything up to it. Returns undefined if another pass must continue from there. */
async function takePass(
  cluster: Cluster,
  store: Store,
  options: BackupOptions,
  passes: Passes,
): Promise<BackupResult | undefined> {
  const pass = await beginPass(cluster, store, options, passes.summary);
  const { archive, clusterId, summary } = pass;

  const selected = await selectAndCheckTopics(pass);
  const snapshot = await takeSnapshot(pass, selected);
  const { jobs, timeMs } = snapshot;

  const { checkpoint, truncated } = await resumeFromArchive(pass, snapshot, passes);
  countNewOffsets(jobs, passes);
  if (options.dryRun === true) {
    return { id: null, ...summarize(pass, snapshot, passes), copiedBytes: 0, totalBytes: null };
  }

  // Writing the index reserves this location for this cluster's backups.
  if (pass.ids.length === 0) await archive.writeIndex({ clusterId, backups: [] });
  const { copiedBytes, unreadable } = await copyLogs(pass, jobs, checkpoint, passes);
  passes.copiedBytes += copiedBytes;

  // Check the topic IDs again. Fetch requests identify topics by name, so if a topic was deleted and recreated during
  // the backup, the copied records may belong to the new topic.
  const topicIds = await currentTopicIds(cluster);
  const existing = withoutDeleted(snapshot.topics, topicIds, summary);
  if (pass.previous === undefined) reportDeletedOffsets(jobs, passes);

  const copiedJobs = jobs.filter((job) => topicIds.has(job.topicId) && !unreadable.has(job.definition));
  const exposed = await exposedToCompaction(cluster, copiedJobs);
  if ((exposed.size > 0 || lacksJobs(copiedJobs, snapshot.state)) && ++passes.count < MAX_PASSES) {
    passes.checkpoint = { ...checkpoint, logs: Object.fromEntries(jobs.map((job) => [partitionKey(job), job.log])) };
    return undefined;
  }
  recordUnrestorable(pass, exposed, passes);

  const copied = { ...snapshot, topics: existing.filter((topic) => !unreadable.has(topic)) };
  const backup = backupMetadata(pass, copied, truncated);
  await commit(archive, backup);
  await unlessRefused(cluster, 'the time of this backup was not recorded in the cluster', summary.warn, () =>
    recordBackup(cluster, timeMs),
  );

  return {
    id: backup.id,
    ...summarize(pass, copied, passes),
    copiedBytes: passes.copiedBytes,
    totalBytes: totalBytes(segmentsOf(backup).values()),
  };
}

export async function beginPass(
  cluster: Cluster,
  store: Store,
  options: BackupOptions,
  summary: CopySummary,
): Promise<Pass> {
  const archive = new Archive(store);
  const clusterId = (await cluster.retrying(() => cluster.metadata([]))).clusterId ?? '';
  const { ids, previous } = await openArchive(archive, clusterId, summary.warn);

  const previousId = ids.at(-1) ?? null;
  const isSelection = (options.topics ?? []).length > 0;
  return { cluster, clusterId, archive, options, isSelection, summary, ids, previousId, previous, omissions: [] };
}

/** Whether retention has deleted a queue's records before they were copied. Their retries may be beyond the cut. */
function lacksJobs(jobs: readonly Job[], { groupConfigs, offsets }: ClusterState): boolean {
  const ofQueues = topicsWithJobs(groupConfigs, offsets);
  return jobs.some(({ topic, startOffset, log }) => ofQueues.has(topic) && log.startOffset > startOffset);
}

function countNewOffsets(jobs: readonly Job[], { newOffsets }: Passes): void {
  for (const { topicId, endOffset, log } of jobs) {
    newOffsets.set(topicId, (newOffsets.get(topicId) ?? 0) + endOffset - log.endOffset);
  }
}

/** Reports the offsets that were deleted after the first pass chose its ranges, but before they were copied. */
function reportDeletedOffsets(jobs: readonly Job[], { summary, startOffsets }: Passes): void {
  for (const job of jobs) {
    const { log } = job;
    const startOffset = getOrInsert(startOffsets, partitionKey(job), () => job.startOffset);
    if (log.startOffset > startOffset) {
      summary.omit(deletedBefore('backed up', partitionName(job), startOffset, log.startOffset));
    }
  }
}

/** Records the topics that were exposed to compaction, and the partitions that a restore would refuse. */
export function recordUnrestorable(
  pass: Pass,
  exposed: ReadonlySet<string>,
  { refusals }: Pick<Passes, 'refusals'>,
): void {
  if (exposed.size > 0) {
    recordOmission(
      pass,
      `keys of ${someOf(exposed)} may be stale or missing in this backup, because compaction kept removing records before ` +
        'they were copied. Set min.compaction.lag.ms to more than a backup takes, and back up again',
    );
  }

  const [refusal] = refusals.values();
  if (refusal !== undefined) recordOmission(pass, `${someOf(refusals.keys())} cannot be restored: ${refusal}`);
}

export function backupMetadata(
  { clusterId, isSelection, omissions }: Pass,
  snapshot: Snapshot,
  truncated: readonly string[],
): Backup {
  const { topics, state, pending, cutAfterMs, timeMs } = snapshot;
  return {
    id: backupId(timeMs),
    clusterId,
    topics: archivedTopics(snapshot),
    delayedMessages: hasScheduler(topics) ? 0 : pending,
    isSelection,
    cutAfterMs,
    omissions: omissions.slice(-MAX_OMISSIONS),
    ...(truncated.length > 0 && { truncated }),
    ...state,
  };
}

/** Reports what the backup lacks, and returns the part of the result that a dry run also has. */
export function summarize(
  { summary, previousId, previous }: Pass,
  snapshot: Snapshot,
  { newOffsets }: Pick<Passes, 'newOffsets'>,
) {
  const { topics, state, pending } = snapshot;

  if (pending > 0 && !hasScheduler(topics)) {
    summary.omit(`this backup leaves out ${count(pending, 'delayed message')}, because ${SCHEDULER_PERMISSIONS}`);
  }
  for (const { sentence } of missedOffsets(previous, { topics: archivedTopics(snapshot) })) summary.omit(sentence);
  summary.note(NEVER_BACKED_UP);

  return {
    previousId,
    topics: topics
      .filter(({ role }) => role === 'data')
      .map((topic) => ({
        topic: topic.name,
        partitions: topic.partitions,
        newOffsets: newOffsets.get(topic.topicId) ?? 0,
      })),
    groups: new Set(state.offsets.map(({ group }) => group)).size,
    acls: state.acls.length,
    delayedMessages: hasScheduler(topics) ? pending : 0,
    hasSchemas: topics.some(({ role }) => role === 'schemas'),
    ...summary.result,
  };
}

function archivedTopics({ topics, jobs }: Snapshot): ArchivedTopic[] {
  const logs = new Map(jobs.map((job) => [partitionKey(job), { ...job.log, cutOffset: job.cutOffset }]));
  return topics.map((topic) => ({
    ...topic,
    partitions: partitionsOf(topic).map((partition) => logs.get(partitionKey(partition))!),
  }));
}

function hasScheduler(topics: readonly Topic[]): boolean {
  return topics.some(({ name }) => name === SCHEDULED_MESSAGES_TOPIC);
}
