/** Takes an incremental backup of a running cluster (ADR 0095). */

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { BatchView } from '../../../protocol/records/batch.ts';
import { isBeingRestored } from '../../../protocol/samsa/mirror.ts';
import { RETRY_TOPIC_PREFIX } from '../../../protocol/samsa/scheduling.ts';
import { partitionKey, partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { LAST_BACKUP } from '../../common/config/backup-keys.ts';
import { mirrorTopicState } from '../../common/config/mirror-keys.ts';
import {
  GROUP_METADATA_TOPIC,
  SCHEDULED_MESSAGES_TOPIC,
  SCHEMAS_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from '../../common/config/system-topics.ts';
import type { Store } from '../../common/storage/store.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { type CopyOutcome, CopySummary, deletedBefore } from '../copy/copy-summary.ts';
import { incompleteQueues, topicsOfQueue } from '../copy/group-configs.ts';
import { withMessagesOf } from '../copy/pending-messages.ts';
import { forbiddenTopics, readTopics, type TopicDefinition, topicMatcher, userTopicNames } from '../copy/topics.ts';
import { valueOnAnyBroker } from '../excluded-brokers.ts';
import { recordBackup } from '../health/last-backup.ts';
import { delayedMessageCount, mayReadScheduler, SCHEDULER_PERMISSIONS } from '../mirror/delayed-messages.ts';
import { noMatch } from '../topic-patterns.ts';
import {
  Archive,
  type ArchivedLog,
  type ArchivedTopic,
  type Backup,
  BackupError,
  backupId,
  backupTimeMs,
  type Checkpoint,
  type ClusterState,
  DamagedObject,
  damage,
  missedOffsets,
  segmentKey,
  segmentsOf,
  totalBytes,
} from './archive.ts';
import { awaitCommitMarkers } from './cluster-log.ts';
import { readClusterState, unlessRefused, type Warn } from './cluster-state.ts';
import {
  copyLog,
  emptyLog,
  hasDiverged,
  isCompacted,
  type LogRange,
  mayMissTombstones,
  startingAt,
} from './copy-log.ts';
import { type TransferOptions, transferEach } from './transfer.ts';

export interface BackupOptions extends TransferOptions {
  /** The topics to back up, as names or glob patterns. Defaults to all topics. */
  readonly topics?: readonly string[] | undefined;
  readonly schemasTopic?: string | undefined;
  /** Copies all records again, instead of only the new ones. */
  readonly full?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  readonly segmentBytes?: number;
}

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

interface Topic extends TopicDefinition, Pick<ArchivedTopic, 'role'> {}

interface Job extends LogRange {
  readonly definition: Topic;
  readonly cutOffset: number;
  /** The part of the log that has been archived so far. */
  log: ArchivedLog;
  /** Whether offsets were missing in what this pass has copied. */
  hasGaps?: boolean;
}

const SEGMENT_BYTES = 32 * 1024 ** 2;
const CHECKPOINT_INTERVAL_MS = 5000;
const PARALLEL_CHECKS = 16;
/** A backup makes another pass if compaction overtakes it. Each pass is shorter, so two are usually enough. */
const MAX_PASSES = 4;
const MAX_CLOCK_SKEW_MS = 60_000;
/** Limits the omissions that a backup stores, because there can be one for each group. */
const MAX_OMISSIONS = 20;
const MAX_OMISSION_CHARS = 1000;

const GRANT_ADVICE = 'Grant this user the Read and DescribeConfigs permissions on the topics';

const WITHOUT_HISTORY: Readonly<Record<string, string>> = {
  [GROUP_METADATA_TOPIC]: 'group offsets can be restored only as of the start of each backup',
  [TRANSACTION_STATE_TOPIC]: 'a restore may have to estimate where a transaction ends',
  [SCHEDULED_MESSAGES_TOPIC]: 'delayed messages are not backed up',
};
const NEVER_BACKED_UP =
  'open transactions, broker configs, passwords, delegation tokens, transactional IDs and the settings of queues that have never run are never backed up, nor is anything that ACLs hide from this user';

/** What the passes of one backup have done so far. */
interface Passes {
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
interface Pass {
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
interface Snapshot {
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
  const { copiedBytes, unreadable } = await copyLogs(cluster, archive, jobs, checkpoint, options, passes);
  passes.copiedBytes += copiedBytes;

  // Check the topic IDs again. Fetch requests identify topics by name, so if a topic was deleted and recreated during
  // the backup, the copied records may belong to the new topic.
  const topicIds = await currentTopicIds(cluster);
  const existing = withoutDeleted(snapshot.topics, topicIds, summary);
  if (pass.previous === undefined) reportDeletedOffsets(jobs, passes);

  const copiedJobs = jobs.filter((job) => topicIds.has(job.topicId) && !unreadable.has(job.definition));
  const exposed = await exposedToCompaction(cluster, copiedJobs);
  if (exposed.size > 0 && ++passes.count < MAX_PASSES) {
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

async function beginPass(cluster: Cluster, store: Store, options: BackupOptions, summary: CopySummary): Promise<Pass> {
  const archive = new Archive(store);
  const clusterId = (await cluster.retrying(() => cluster.metadata([]))).clusterId ?? '';
  const { ids, previous } = await openArchive(archive, clusterId, summary.warn);

  const previousId = ids.at(-1) ?? null;
  const isSelection = (options.topics ?? []).length > 0;
  return { cluster, clusterId, archive, options, isSelection, summary, ids, previousId, previous, omissions: [] };
}

/** Returns the topics to back up. Rejects if their backup must not supersede the previous one. */
async function selectAndCheckTopics({ cluster, archive, options, summary, ids, previous }: Pass): Promise<Topic[]> {
  const topics = await selectTopics(cluster, options, summary.omit);
  for (const name of await forbiddenTopics(cluster, [options.schemasTopic ?? SCHEMAS_TOPIC])) {
    summary.note(`schemas are not backed up, because this user may not describe ${name}`);
  }

  if (previous !== undefined) {
    if (options.full !== true) await checkSelection(cluster, previous, options.topics ?? []);
    await checkNotRebuilt(cluster, archive.store, previous, ids);
  }
  return topics;
}

async function takeSnapshot(pass: Pass, selected: readonly Topic[]): Promise<Snapshot> {
  const { cluster, summary, isSelection } = pass;
  const names = selected.filter(({ role }) => role === 'data').map(({ name }) => name);
  const pending = await countDelayedMessages(cluster, names, summary.warn);

  // Group offsets are read before the end offsets, so they never point past the archived records.
  const state = await readClusterState(cluster, new Set(names), (sentence) => recordOmission(pass, sentence));
  const queueTopics = await newQueueTopics(pass, selected, state);
  const topics = [...selected, ...queueTopics];
  if (isSelection) await reportUnselected(cluster, names, state, summary);

  const cutAfterMs = Math.floor(cluster.ports.clock.now());
  const jobs = await captureOffsets(cluster, topics);
  const existing = withoutDeleted(topics, new Set(jobs.map(({ topicId }) => topicId)), summary);
  const timeMs = chooseBackupTime(pass);
  return { topics: existing, jobs, state, pending, cutAfterMs, timeMs };
}

/**
 * Returns the topics that queues have created since `selected` was read. A queue's job counts as finished once its
 * retry or dead letter is stored, which may have created a topic.
 */
async function newQueueTopics(
  { cluster, options, summary }: Pass,
  selected: readonly Topic[],
  state: ClusterState,
): Promise<Topic[]> {
  const known = new Set(selected.map(({ name }) => name));
  const ofQueues = new Set(state.groupConfigs.flatMap(({ group, configs }) => topicsOfQueue(group, configs)));
  const isNew = ({ name }: Topic) =>
    !known.has(name) &&
    (name.startsWith(RETRY_TOPIC_PREFIX) || name === SCHEDULED_MESSAGES_TOPIC || ofQueues.has(name));

  const hasShareGroups = state.offsets.some(({ isShareGroup }) => isShareGroup);
  if (!hasShareGroups) return [];

  const current = await selectTopics(cluster, options, summary.omit);
  return current.filter(isNew);
}

/** Reports and leaves out the topics that no longer exist. */
function withoutDeleted(topics: readonly Topic[], topicIds: ReadonlySet<string>, { omit }: CopySummary): Topic[] {
  for (const { name, topicId } of topics) {
    if (!topicIds.has(topicId)) omit(`${name} was deleted during the backup`);
  }
  return topics.filter(({ topicId }) => topicIds.has(topicId));
}

/** Returns the current time, or a later one if that is needed to keep the backups in order. */
function chooseBackupTime({ cluster, summary, previousId }: Pass): number {
  const timeMs = Math.max(
    Math.floor(cluster.ports.clock.now()),
    previousId === null ? 0 : backupTimeMs(previousId) + 1,
  );

  if (timeMs > cluster.ports.clock.now() + MAX_CLOCK_SKEW_MS) {
    summary.warn(
      `backup ${previousId} is dated in the future, and so is this one. Check the clock, because --at relies on these dates`,
    );
  }
  return timeMs;
}

/** Continues each job from what an earlier pass, an interrupted backup or the previous backup has archived. */
async function resumeFromArchive(
  pass: Pass,
  { jobs, timeMs }: Snapshot,
  passes: Passes,
): Promise<{ checkpoint: Checkpoint; truncated: string[] }> {
  const { cluster, archive, options, isSelection, summary, previousId, previous } = pass;

  const isFull = options.full === true;
  const found = passes.checkpoint ?? (await archive.readCheckpoint());
  const isResumed = found !== undefined && found.previousId === previousId && (found.isFull || !isFull);
  const checkpoint = isResumed ? found : { previousId, isFull, startedMs: timeMs, logs: {} };

  // With a selection, the scheduler's log is copied without the messages of other topics.
  const hasSameTopics = !isSelection || jobs.every((job) => partitionKey(job) in checkpoint.logs);
  const resumesScheduler = passes.checkpoint !== undefined && hasSameTopics;
  const truncated = await findArchivedLogs(
    cluster,
    archive,
    jobs,
    { previous, checkpoint, timeMs, resumesScheduler },
    summary.warn,
  );
  return { checkpoint, truncated };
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
function recordUnrestorable(pass: Pass, exposed: ReadonlySet<string>, { refusals }: Passes): void {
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

/** Like `CopySummary.omit`, but also stores the sentence in the backup, so that `verify` and a restore repeat it. */
function recordOmission({ summary, omissions }: Pass, sentence: string): void {
  summary.omit(sentence);
  omissions.push(sentence.slice(0, MAX_OMISSION_CHARS));
}

function backupMetadata(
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
function summarize({ summary, previousId, previous }: Pass, snapshot: Snapshot, { newOffsets }: Passes) {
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

/** Rejects unless the location is empty or has only backups of this cluster. */
async function openArchive(archive: Archive, clusterId: string, warn: Warn) {
  const { store } = archive;
  const contents = await archive.contents();
  const { ids, damagedIndex } = contents;
  if (contents.clusterId === undefined && damagedIndex === undefined) {
    for await (const { key } of store.list('')) {
      throw new BackupError(
        `${store.name} is not a backup archive, and already contains ${key}. Choose an empty location`,
      );
    }
  }
  const last = ids.length === 0 ? undefined : await archive.readBackup(ids.at(-1)!).catch(damage);
  const previous = last instanceof DamagedObject ? undefined : last;
  const owner = contents.clusterId ?? previous?.clusterId;
  if (owner === undefined && damagedIndex !== undefined) {
    throw new BackupError(`${damagedIndex.message}. Choose an empty location`);
  }
  checkOwner(store, owner, clusterId);
  if (damagedIndex !== undefined) warn(`${damagedIndex.message}; this backup replaces it`);
  if (last instanceof DamagedObject) warn(`${last.message}, so all records are copied again`);
  return { ids, previous };
}

function checkOwner(store: Store, owner: string | undefined, clusterId: string): void {
  if (owner === undefined || owner === clusterId) return;
  throw new BackupError(
    `${store.name} has the backups of cluster ${owner}, not ${clusterId}. Give each cluster its own prefix`,
  );
}

/**
 * Rejects if the cluster lost its data after the previous backup. A rebuilt cluster often has the same ID, because the
 * ID is configured or derived from the static voters. Its backup would become the one that a restore uses, and pruning
 * would then delete the lost cluster's backups.
 */
async function checkNotRebuilt(
  cluster: Cluster,
  store: Store,
  previous: Backup,
  ids: readonly string[],
): Promise<void> {
  const topicIds = await currentTopicIds(cluster);
  if (previous.topics.length === 0 || previous.topics.some(({ topicId }) => topicIds.has(topicId))) return;
  const recorded = await unlessRefused(
    cluster,
    '',
    () => {},
    () => valueOnAnyBroker(cluster, LAST_BACKUP),
  );
  if (ids.some((id) => String(backupTimeMs(id)) === recorded)) return;
  throw new BackupError(
    `this cluster seems to have been rebuilt: it has none of the topic IDs in backup ${previous.id}. ` +
      `Restore from ${store.name} if you need that data, and back up to a new prefix`,
  );
}

async function selectTopics(cluster: Cluster, options: BackupOptions, warn: Warn): Promise<Topic[]> {
  const { topics: patterns = [], schemasTopic = SCHEMAS_TOPIC } = options;
  const matches = topicMatcher(patterns);
  const found = await readTopics(cluster, (name) => name === schemasTopic || matches(name), [schemasTopic]);
  const unmatched = patterns.find((pattern) => !found.some(({ name }) => topicMatcher([pattern])(name)));
  if (unmatched !== undefined) throw noMatch(unmatched);
  // A user without permissions sees no topics, so distinguish that case from a cluster that is really empty.
  if (found.length === 0 && (await forbiddenTopics(cluster, [GROUP_METADATA_TOPIC])).length > 0) {
    throw new BackupError(`this user may not describe any topic. ${GRANT_ADVICE}`);
  }
  const topics: Topic[] = [];
  for (const topic of found) {
    if (isBeingRestored(mirrorTopicState(new Map(Object.entries(topic.configs))))) {
      warn(`${topic.name} is not backed up, because its restore is unfinished`);
    } else {
      topics.push({ ...topic, role: topic.name === schemasTopic ? 'schemas' : 'data' });
    }
  }
  for (const [name, effect] of Object.entries(WITHOUT_HISTORY)) {
    const read = () => readTopics(cluster, (each) => each === name, [name]);
    for (const topic of (await unlessRefused(cluster, effect, warn, read)) ?? []) {
      if (name !== SCHEDULED_MESSAGES_TOPIC || (await mayReadScheduler(cluster))) {
        topics.push({ ...topic, role: 'history' });
      }
    }
  }
  return topics;
}

/**
 * Rejects if this backup would omit a topic that the previous backup contains. Such an omission must not happen by
 * accident, because a restore uses the latest backup and pruning deletes the older ones.
 */
async function checkSelection(cluster: Cluster, previous: Backup, patterns: readonly string[]): Promise<void> {
  const matches = topicMatcher(patterns);
  const topicIds = await currentTopicIds(cluster);
  const topics = previous.topics.filter(({ role }) => role !== 'history');
  const unseen = topics.filter(({ topicId }) => !topicIds.has(topicId)).map(({ name }) => name);
  for (const name of await forbiddenTopics(cluster, unseen)) {
    throw new BackupError(
      `this user may not describe ${name}, which backup ${previous.id} has. ${GRANT_ADVICE}, or add --full to leave it out`,
    );
  }
  const existing = topics.find(({ name, role, topicId }) => role === 'data' && !matches(name) && topicIds.has(topicId));
  if (existing === undefined) return;
  throw new BackupError(
    `--topics leaves out ${existing.name}, which is in backup ${previous.id}. ` +
      'Use another location for these topics, or add --full to stop backing up the others',
  );
}

async function reportUnselected(cluster: Cluster, names: readonly string[], state: ClusterState, summary: CopySummary) {
  const selected = new Set(names);
  const others = new Set((await userTopicNames(cluster)).filter((name) => !selected.has(name)));
  if (others.size > 0) summary.note(`--topics does not select ${someOf(others)}`);
  incompleteQueues(state.offsets, state.groupConfigs, (topic) => others.has(topic)).forEach(summary.omit);
}

/**
 * Returns the topics in which compaction may have removed a key's last record below the cut before it was copied. That
 * takes a gap in what this pass copied, and a newer record above the cut. Gaps that earlier passes and backups met are
 * harmless, because the records that caused them are below this pass's cut.
 */
async function exposedToCompaction(cluster: Cluster, jobs: readonly Job[]): Promise<Set<string>> {
  // A restore can do without the history of groups and transactions, but not without pending messages.
  const suspects = jobs.filter(
    ({ hasGaps, definition: { name, role, configs } }) =>
      hasGaps && (role === 'history' ? name === SCHEDULED_MESSAGES_TOPIC : isCompacted(configs)),
  );
  const ends = await offsetsUnlessDeleted(cluster, suspects, LATEST_TIMESTAMP);
  return new Set(
    suspects.filter((job) => (ends.get(partitionName(job)) ?? 0) > job.cutOffset).map(({ topic }) => topic),
  );
}

/** If the scheduler is unavailable, this only warns, so that the backup can proceed. */
function countDelayedMessages(cluster: Cluster, topics: readonly string[], warn: Warn): Promise<number> {
  return delayedMessageCount(cluster, topics).catch((failure: Error) => {
    warn(`delayed messages could not be counted: ${failure.message}`);
    return 0;
  });
}

function partitionsOf({ name: topic, topicId, partitions }: Topic): TopicIdPartition[] {
  return Array.from({ length: partitions }, (_, partition) => ({ topic, topicId, partition }));
}

/**
 * Chooses the offset ranges to copy. If a transaction has a marker below any partition's cut offset, the ranges include
 * that whole transaction. Topics that have been deleted are left out.
 */
async function captureOffsets(cluster: Cluster, topics: readonly Topic[]): Promise<Job[]> {
  // The scheduler's log is copied first, before compaction can remove messages that are delivered after the cut. The
  // groups' log follows, before it loses the commits that are replaced after the cut.
  const urgency = ({ name }: Topic) => [GROUP_METADATA_TOPIC, SCHEDULED_MESSAGES_TOPIC].indexOf(name);
  const all = topics
    .toSorted((a, b) => urgency(b) - urgency(a))
    .flatMap((definition) => partitionsOf(definition).map((each) => ({ ...each, definition })));

  const starts = await offsetsUnlessDeleted(cluster, all, EARLIEST_TIMESTAMP);
  const cuts = await offsetsUnlessDeleted(cluster, all, LATEST_TIMESTAMP);
  await awaitCommitMarkers(cluster);
  const ends = await offsetsUnlessDeleted(cluster, all, LATEST_TIMESTAMP);

  // Read these end offsets last, so that the backup includes the transaction states, deliveries and schemas for all of
  // the other archived records.
  const last = all.filter(
    ({ topic, definition }) =>
      topic === TRANSACTION_STATE_TOPIC || topic === SCHEDULED_MESSAGES_TOPIC || definition.role === 'schemas',
  );
  for (const [name, offset] of await offsetsUnlessDeleted(cluster, last, LATEST_TIMESTAMP)) ends.set(name, offset);

  const isUnknown = (each: TopicIdPartition) => [starts, cuts, ends].some((found) => !found.has(partitionName(each)));
  const deleted = new Set(all.filter(isUnknown).map(({ topicId }) => topicId));
  return all
    .filter(({ topicId }) => !deleted.has(topicId))
    .map((each) => {
      const name = partitionName(each);
      const startOffset = starts.get(name)!;
      return {
        ...each,
        startOffset,
        cutOffset: cuts.get(name)!,
        endOffset: ends.get(name)!,
        log: emptyLog(startOffset, false),
      };
    });
}

/** Like `listOffsets`, but omits the partitions of deleted topics instead of waiting for them. */
async function offsetsUnlessDeleted(cluster: Cluster, partitions: readonly TopicIdPartition[], timestamp: number) {
  const offsets = new Map<string, number>();
  let left = partitions;
  await cluster.retrying(async () => {
    const { found, failure } = await listOffsetsOnce(cluster, left, timestamp);
    for (const [name, offset] of found) offsets.set(name, offset);
    if (failure === undefined) return;
    const topicIds = await currentTopicIds(cluster);
    left = left.filter((each) => !offsets.has(partitionName(each)) && topicIds.has(each.topicId));
    if (left.length > 0) throw failure;
  });
  return offsets;
}

/**
 * Initializes each job's `log` with the part of the partition that was already archived, either by the previous backup
 * or by an interrupted one. Returns the partitions that have lost records of the previous backup.
 */
async function findArchivedLogs(
  cluster: Cluster,
  archive: Archive,
  jobs: readonly Job[],
  {
    previous,
    checkpoint,
    timeMs,
    resumesScheduler,
  }: { previous: Backup | undefined; checkpoint: Checkpoint; timeMs: number; resumesScheduler: boolean },
  warn: Warn,
): Promise<string[]> {
  const stored = await archive.usableSegments();
  const truncated: string[] = [];
  const previousTopics = new Map(previous?.topics.map((topic) => [topic.topicId, topic]));

  const isCurrent = async (job: Job, log: ArchivedLog, sinceMs: number): Promise<boolean> => {
    const configs = [job.definition.configs, previousTopics.get(job.topicId)?.configs ?? {}];
    const isDiverged = await hasDiverged(cluster, job, log).catch(async (failure: unknown) => {
      if ((await currentTopicIds(cluster)).has(job.topicId)) throw failure;
      // The topic has been deleted, and is removed from the backup once the copy has finished.
      return false;
    });
    if (!isDiverged) return !configs.some((each) => mayMissTombstones(each, timeMs - sinceMs));

    warn(`${partitionName(job)} has lost records since they were backed up, so it is copied again`);
    if (log === previousTopics.get(job.topicId)?.partitions[job.partition]) truncated.push(partitionName(job));
    return false;
  };

  const isStored = (job: Job, { segments }: ArchivedLog): boolean => {
    const lost = segments.find((each) => stored.get(segmentKey(job, each))?.sizeBytes !== each.sizeBytes);
    if (lost !== undefined) {
      warn(`${segmentKey(job, lost)} is missing or corrupt, so ${partitionName(job)} is copied again`);
    }
    return lost === undefined;
  };

  const hasNewTopics = jobs.some(({ topicId }) => !previousTopics.has(topicId));
  await inParallel(jobs, PARALLEL_CHECKS, async (job) => {
    const before = previousTopics.get(job.topicId)?.partitions[job.partition];
    // An earlier copy of the scheduler's log lacks the messages of the topics that were not selected then.
    const isScheduler = job.topic === SCHEDULED_MESSAGES_TOPIC;
    const isWidened = isScheduler && previous?.isSelection === true && hasNewTopics;
    const isContinuation =
      before !== undefined && !isWidened && (await isCurrent(job, before, backupTimeMs(previous!.id)));

    const resumed = isScheduler && !resumesScheduler ? undefined : checkpoint.logs[partitionKey(job)];
    // The segments of an interrupted backup may build on those of the previous backup, which may since have become too
    // old to reuse.
    const isResumed =
      resumed !== undefined &&
      (isContinuation || !resumed.isContinuation) &&
      (await isCurrent(job, resumed, checkpoint.startedMs));

    const candidate = isResumed ? resumed : isContinuation && !checkpoint.isFull ? before : undefined;
    const log = candidate && startingAt({ ...candidate, isContinuation }, job.startOffset);
    job.log = log !== undefined && isStored(job, log) ? log : emptyLog(job.startOffset, isContinuation);
  });

  return truncated.sort();
}

async function copyLogs(
  cluster: Cluster,
  archive: Archive,
  jobs: readonly Job[],
  checkpoint: Checkpoint,
  options: BackupOptions,
  { summary: { warn, omit }, refusals }: Passes,
) {
  const { clock } = cluster.ports;
  const { segmentBytes = SEGMENT_BYTES } = options;

  const logs = { ...checkpoint.logs };
  const saves = new Mutex();
  let savedMs = clock.monotonic();
  const save = () =>
    saves
      .run(() => archive.writeCheckpoint({ ...checkpoint, logs }))
      .catch((failure: Error) => warn(`progress could not be saved: ${failure.message}`));

  const unreadable = new Set<Topic>();
  const topicIds = new Set(jobs.map(({ topicId }) => topicId));
  const redact = options.topics?.length ? (batch: BatchView) => withMessagesOf(topicIds, batch) : undefined;
  const total = jobs.reduce((sum, { endOffset, log }) => sum + endOffset - log.endOffset, 0);

  try {
    const copiedBytes = await transferEach(
      jobs,
      { ...options, label: 'copying', total },
      async (job, advance, signal) => {
        const { definition } = job;
        const onSegment = (log: ArchivedLog): void => {
          logs[partitionKey(job)] = log;
          if (clock.monotonic() - savedMs < CHECKPOINT_INTERVAL_MS) return;
          savedMs = clock.monotonic();
          void save();
        };

        try {
          const rewrite = job.topic === SCHEDULED_MESSAGES_TOPIC ? redact : undefined;
          job.log = await copyLog(job, job.log, {
            cluster,
            archive,
            segmentBytes,
            signal,
            advance,
            onSegment,
            onGap: () => {
              job.hasGaps = true;
            },
            onRefusal: (reason) => refusals.set(partitionName(job), reason),
            rewrite,
          });
        } catch (failure) {
          const error = failure instanceof KafkaError ? failure.error : undefined;
          if (error === 'TOPIC_AUTHORIZATION_FAILED' && definition.role === 'history') {
            omit(`${WITHOUT_HISTORY[job.topic]}: this user may not read ${job.topic}`);
          } else if (signal.aborted || (await currentTopicIds(cluster)).has(job.topicId)) {
            throw failure;
          }
          unreadable.add(definition);
        }
      },
    );

    await saves.settled();
    return { copiedBytes, unreadable };
  } catch (failure) {
    await save();
    throw failure;
  }
}

async function currentTopicIds(cluster: Cluster): Promise<Set<string>> {
  return new Set((await cluster.retrying(() => cluster.metadata(null))).topics.map(({ topicId }) => topicId));
}

/**
 * Completes a backup by writing its metadata object. That write makes the backup visible, so every segment that it
 * refers to must already exist.
 */
async function commit(archive: Archive, backup: Backup): Promise<void> {
  const { id, clusterId } = backup;
  const findLost = async (): Promise<string | undefined> => {
    const usable = await archive.usableSegments();
    return [...segmentsOf(backup).keys()].find((key) => !usable.has(key));
  };
  checkOwner(archive.store, (await archive.contents()).clusterId, clusterId);
  let lost = await findLost();
  if (lost === undefined) {
    await archive.writeBackup(backup);
    // Check again, because a concurrent prune may have marked this backup's segments for deletion before the backup
    // became visible. From now on, pruning keeps them.
    lost = await findLost();
    if (lost !== undefined) await archive.deleteBackup(id);
    const others = (await archive.contents()).ids.filter((each) => each !== id);
    await archive.writeIndex({ clusterId, backups: lost === undefined ? [...others, id] : others });
  }
  if (lost !== undefined) {
    throw new BackupError(`${lost} was deleted from ${archive.store.name} during the backup; run the backup again`);
  }
  await archive.deleteCheckpoint();
}
