/**
 * Restores topics from an archive or a tiered storage bucket. It verifies the source, appends its batches to mirror
 * topics at their original offsets, and then promotes the mirror topics to regular topics (ADR 0095). The mirror topics
 * also record the progress, so running an interrupted restore again resumes it.
 */

import type { Acl } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { joinBuffers } from '../../../protocol/samsa/mirror.ts';
import { retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { listGroups } from '../../client/groups/groups.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import type { Store } from '../../common/storage/store.ts';
import { someOf } from '../../common/text/wording.ts';
import { addAcls } from '../copy/acls.ts';
import { type CopyOutcome, CopySummary } from '../copy/copy-summary.ts';
import {
  areOfQueue,
  type GroupConfigs,
  topicsWithJobs,
  withKnownConfigs,
  withoutLocalDeadLetters,
} from '../copy/group-configs.ts';
import {
  type GroupOffset,
  groupsInUse,
  readGroupOffsets,
  runningGroups,
  type SkippedGroup,
  writeGroupOffsets,
} from '../copy/group-offsets.ts';
import { hiddenTopics } from '../copy/hidden-topics.ts';
import { lackOfRoom } from '../copy/pending-messages.ts';
import { withEarlierIds } from '../copy/plain-schemas.ts';
import type { RegistrySnapshot } from '../copy/registry-snapshot.ts';
import { copySchemas, originOf, restorePlainSchemas } from '../copy/schemas.ts';
import { readTopicDefaults } from '../copy/topic-configs.ts';
import { checkMirrorSupport, createMirrorTopic, promoteTopics } from '../mirror/mirror-topics.ts';
import { MirrorPartitionWriter } from '../mirror/partition-writer.ts';
import type { Quota } from '../quotas.ts';
import { Archive, BackupError, totalBytes } from './archive.ts';
import { addGroupConfigs, addQuotas } from './cluster-state.ts';
import { isArchive } from './maintenance.ts';
import { checkRetention, planTopics } from './restore-configs.ts';
import { ownSchemasError } from './restore-conflicts.ts';
import type { RestoreOptions } from './restore-options.ts';
import { planRestore } from './restore-plan.ts';
import { backupSource, type RestoreSource, readArchivedRegistry, readBatches } from './restore-source.ts';
import {
  checkLocalQueues,
  configureUnfinished,
  findUnfinished,
  otherTopics,
  type RestoreContext,
  selectTargets,
  type Target,
} from './restore-targets.ts';
import { RestoredQueue } from './restored-queue.ts';
import { tierSource } from './tier-source.ts';
import { transferEach } from './transfer.ts';
import { deleteUnused } from './unused-topics.ts';

export interface RestoreResult extends CopyOutcome {
  /** The ID of the restored backup, or null if the source was a tiered storage bucket. */
  readonly backupId: string | null;
  readonly topics: readonly {
    readonly topic: string;
    readonly from: string;
    readonly partitions: readonly { readonly partition: number; readonly start: number; readonly end: number }[];
  }[];
  readonly groups: readonly string[];
  readonly acls: number;
  /** The ACLs that the restore creates unless they exist. */
  readonly aclRules: readonly Acl[];
  /** The quotas that the restore creates unless their user, client ID or address has one. */
  readonly quotas: readonly Quota[];
  readonly schemaRecords: number;
  /** The number of pending delayed messages and retries. */
  readonly delayedMessages: number;
}

const NEVER_RESTORED =
  'replication, preallocate and tiering follow the defaults of this cluster, and a backup has no broker configs, passwords or open transactions';

type RestorePlan = Awaited<ReturnType<typeof planRestore>>;
type ExistingTopics = Awaited<ReturnType<typeof findUnfinished>>;

export async function restore(cluster: Cluster, store: Store, options: RestoreOptions): Promise<RestoreResult> {
  const source = await openSource(store, options);
  const summary = new CopySummary();
  source.warnings.forEach(summary.omit);
  const targets = selectTargets(source, options, summary);
  const context: RestoreContext = { cluster, source, targets, options, summary };

  await checkMirrorSupport(cluster);
  const existing = await findUnfinished(context);
  // If an interrupted run had begun to promote the topics, it has already copied everything.
  const { unfinished, isPromoting, deleted } = existing;
  if (!isPromoting) await checkLocalQueues(context);
  const replicationFactors = isPromoting ? new Map() : await validateNewTopics(context, existing);

  const plan = await planRestore(context);
  const topics = describeTopics(targets, plan);
  const names = topics.map(({ topic }) => topic);
  const lack = isPromoting ? null : await lackOfRoom(cluster, plan.delayed.count, names);
  if (lack !== null) throw new BackupError(`${lack}, or leave them out with --no-history`);

  const groups = new Set(plan.offsets.map(({ group }) => group));
  if (!isPromoting) skipGroups(context, plan, groups, await groupsInUse(cluster, plan.offsets));
  const groupConfigs = await selectGroupConfigs(context, plan, groups);
  const queues = restoredQueues(plan, groups, groupConfigs);
  const destination = { defaults: await readTopicDefaults(cluster), queueTopics: topicsWithJobs(queues, plan.offsets) };
  const created = planTopics(context, replicationFactors, destination);

  // The steps from here on change the cluster, unless this is a dry run.
  const resumed = await configureUnfinished(context, unfinished);
  const configs = new Map([...resumed, ...created.map((topic) => [topic.name, topic.configs] as const)]);
  checkRetention(context, plan.cut, destination, configs, isPromoting);
  const schemaRecords = await restoreSchemas(context, plan);

  if (options.dryRun !== true) {
    options.signal.throwIfAborted();
    if (!isPromoting) {
      for (const name of existing.unused.keys()) await deleteUnused(cluster, name);
      // Retention spares jobs only once their queue has its configs.
      await addGroupConfigs(cluster, groupConfigs, summary.omit);
      // Create the ACLs first, so that the restored records are never readable without them.
      await addAcls(cluster, plan.acls);
      for (const topic of created) await createMirrorTopic(cluster, topic);
      await keepPlainSchemas(context, plan);
      await copyRecords(context, plan);
      await addQuotas(cluster, plan.quotas, summary.omit);
      await restoreProgress(context, plan, groups, queues);
    }
    await promoteTopics(cluster, isPromoting ? [...unfinished] : names);
  }

  if (!plan.isWhole) summary.note('with --topics, quotas and the configs and ACLs of other resources are not restored');
  summary.note(NEVER_RESTORED);
  return {
    backupId: source.backupId,
    topics: topics.filter(({ topic }) => !deleted.has(topic)),
    groups: [...groups].sort(),
    acls: plan.acls.length,
    aclRules: plan.acls,
    quotas: plan.quotas,
    schemaRecords,
    delayedMessages: plan.delayed.count,
    ...summary.result,
  };
}

/** Opens the store as a backup archive or, if it is not one, as a tiered storage bucket. */
async function openSource(store: Store, options: RestoreOptions): Promise<RestoreSource> {
  const archive = new Archive(store);
  const contents = await archive.contents();
  const isBackup = isArchive(contents) || options.backupId !== undefined;
  const { signal, partitionCounts = new Map<string, number>() } = options;
  if (isBackup && partitionCounts.size > 0) {
    throw new BackupError(`--partitions is only for a tiered storage bucket, and ${store.name} has backups`);
  }

  return isBackup ? backupSource(archive, contents, options) : tierSource(store, signal, partitionCounts);
}

/** Returns the replication factor of each topic to create. Rejects if a missing one could not be created. */
async function validateNewTopics(
  { cluster, targets }: RestoreContext,
  { unfinished, unused }: ExistingTopics,
): Promise<Map<string, number>> {
  const factors = new Map<string, number>();
  for (const { topic } of targets) {
    const { name, replicationFactor } = topic;
    if (unused.has(name)) factors.set(name, replicationFactor ?? unused.get(name)!);
    else if (!unfinished.has(name)) factors.set(name, await createMirrorTopic(cluster, topic, { validateOnly: true }));
  }
  return factors;
}

function describeTopics(targets: readonly Target[], plan: RestorePlan): RestoreResult['topics'] {
  return targets.map(({ source: { name: from, partitions }, topic }) => ({
    topic: topic.name,
    from,
    partitions: partitions.map((each) => ({
      partition: each.partition,
      start: each.startOffset,
      end: plan.endOf(each),
    })),
  }));
}

/** Removes the skipped groups from `groups` and reports them. Throws if one of them must not be skipped. */
function skipGroups(
  { targets, options, summary }: RestoreContext,
  { offsets }: RestorePlan,
  groups: Set<string>,
  skipped: readonly SkippedGroup[],
): void {
  if (options.skipActiveGroups !== true) checkGroups(skipped, offsets, targets);

  for (const { group, reason } of skipped) {
    groups.delete(group);
    summary.omit(`the offsets of group ${group} are not restored, because ${reason}; see samsa group reset`);
  }
}

async function selectGroupConfigs(
  context: RestoreContext,
  plan: RestorePlan,
  groups: ReadonlySet<string>,
): Promise<GroupConfigs[]> {
  const kept = keptNames(context.targets);
  const positioned = new Set(plan.offsets.map(({ group }) => group));
  // A queue without offsets belongs to the topic with its name.
  const isDeclared = (each: GroupConfigs) => kept.has(each.group) && !positioned.has(each.group) && areOfQueue(each);
  const archivedConfigs = plan.groupConfigs.filter(
    (each) => plan.isWhole || groups.has(each.group) || isDeclared(each),
  );
  const newConfigs = await withoutLocalGroups(context, archivedConfigs);
  return newConfigs.filter(({ configs }) => Object.keys(configs).length > 0);
}

/** The queues that get their offsets or configs from this restore. */
function restoredQueues(
  { groupConfigs }: RestorePlan,
  groups: ReadonlySet<string>,
  added: readonly GroupConfigs[],
): GroupConfigs[] {
  const all = [...groupConfigs.filter(({ group }) => groups.has(group)), ...added].filter(areOfQueue);
  return [...new Map(all.map((each) => [each.group, each])).values()];
}

/**
 * Copies the delayed messages and commits the offsets of `groups`, without forking a job of the `queues`. Skips the
 * groups whose offsets could not be committed.
 */
async function restoreProgress(
  context: RestoreContext,
  plan: RestorePlan,
  groups: Set<string>,
  queueConfigs: readonly GroupConfigs[],
): Promise<void> {
  const { cluster, targets, options, summary } = context;
  const kept = targets.filter(({ source, topic }) => source.name === topic.name);
  const scans = new Map(
    kept.map(({ source }) => [source.name, source.partitions.map((each) => plan.cut.scans.get(each)!)]),
  );
  const others = new Set(await otherTopics(cluster, kept));
  const topics = { scans, others, signal: options.signal, warn: summary.warn };
  const positions = Map.groupBy(
    plan.offsets.filter(({ group }) => groups.has(group)),
    ({ group }) => group,
  );
  const queues = queueConfigs.map((each) => new RestoredQueue(each, positions.get(each.group) ?? [], topics));

  for (const queue of queues) await queue.readLetters();
  await plan.delayed.copyTo(
    cluster,
    new Map(queues.map((queue) => [retryTopicOf(queue.name), queue.keepsRetry.bind(queue)])),
  );
  for (const queue of queues) positions.set(queue.name, await queue.positions());

  const skipped = await writeGroupOffsets(cluster, [...positions.values()].flat());
  skipGroups(context, plan, groups, skipped);
}

/**
 * Throws if a group in use has offsets in a topic that keeps its name. Its members would find the topic without their
 * position, and process its records again or skip them.
 */
function checkGroups(skipped: readonly SkippedGroup[], offsets: readonly GroupOffset[], targets: readonly Target[]) {
  const kept = keptNames(targets);
  const byGroup = Map.groupBy(offsets, ({ group }) => group);
  for (const { group, reason, isRefused } of skipped) {
    const topic = byGroup.get(group)?.find((each) => kept.has(each.topic))?.topic;
    if (topic === undefined) continue;
    throw new BackupError(
      `the offsets of group ${group} in ${topic} cannot be restored, because ${reason}, so it would repeat or skip records. ` +
        `${isRefused ? "Raise this cluster's limit" : 'Stop its consumers'} and run the restore again, or add --skip-active-groups`,
    );
  }
}

/** The topics that are restored under their own name. */
function keptNames(targets: readonly Target[]): Set<string> {
  return new Set(targets.flatMap(({ source, topic }) => (source.name === topic.name ? [topic.name] : [])));
}

/**
 * Leaves out the configs of groups that are running, that consume other topics of this cluster, or whose topics the user
 * cannot see. An edited archive could otherwise send their records to a dead-letter topic that its editor can read
 * (ADR 0093).
 */
async function withoutLocalGroups(
  { cluster, targets, summary: { note, omit } }: RestoreContext,
  archived: readonly GroupConfigs[],
): Promise<readonly GroupConfigs[]> {
  if (archived.length === 0) return [];

  const others = new Set(await otherTopics(cluster, targets));
  const local = await runningGroups(cluster);
  const unknown = new Set<string>();
  for (const { group } of await readGroupOffsets(cluster, others, undefined, (group) => unknown.add(group))) {
    local.add(group);
  }

  const hidden = await hiddenTopics(cluster);
  if (hidden.length > 0) for (const { groupId } of await listGroups(cluster)) unknown.add(groupId);
  const unchecked = archived.map(({ group }) => group).filter((group) => unknown.has(group) && !local.has(group));
  if (unchecked.length > 0) {
    omit(
      `this user lacks Describe on some topics or groups, so existing groups keep their configs: ${someOf(unchecked)}`,
    );
  }

  const kept = archived.filter(({ group }) => local.has(group)).map(({ group }) => group);
  if (kept.length > 0) {
    note(`groups that are running or consume other topics of this cluster keep their configs: ${someOf(kept)}`);
  }

  const copied = archived
    .filter(({ group }) => !local.has(group) && !unknown.has(group))
    .map((each) => withKnownConfigs(each, omit));
  return withoutLocalDeadLetters(cluster, copied, [...others], hidden, omit);
}

/**
 * Returns the number of records that the registry lacked. Rejects if it has its own schemas instead. With
 * `--no-schemas`, only reserves the archived IDs.
 */
async function restoreSchemas(context: RestoreContext, { schemas: archived }: RestorePlan): Promise<number> {
  const { cluster, source, targets, options, summary } = context;
  const { schemasTopic, topics = [], signal, dryRun } = options;
  const registry = source.topics.findLast(({ role }) => role === 'schemas');
  const backup = source.later ?? source.earlier;
  if (registry === undefined || backup === undefined) return 0;

  const names = new Set(targets.map((target) => target.source.name));
  const copy = (snapshot: RegistrySnapshot, mode: 'restore' | 'ids') =>
    copySchemas(cluster, schemasTopic ?? SCHEMAS_TOPIC, snapshot, {
      mode,
      origin: originOf(backup.clusterId, registry.topicId),
      selectsTopic: topics.length === 0 ? undefined : (topic) => names.has(topic),
      dryRun,
    });

  if (schemasTopic === null && dryRun !== true) {
    try {
      await copy(await readArchivedRegistry(registry.partitions[0]!, signal), 'ids');
    } catch (failure) {
      // `--no-schemas` is also the way to restore a backup whose registry is damaged.
      signal.throwIfAborted();
      summary.warn(`the IDs of the archived schemas may be given to other schemas: ${Object(failure).message}`);
    }
  }

  if (archived === undefined) return 0;
  const { records, skipped, ownSubjects = [], omission, notCopied } = await copy(archived, 'restore');
  if (skipped !== undefined) throw ownSchemasError(skipped, ownSubjects);
  notCopied.forEach(summary.note);
  if (omission !== undefined) summary.omit(omission);
  return records.length;
}

async function keepPlainSchemas(context: RestoreContext, { schemas: archived }: RestorePlan): Promise<void> {
  const { cluster, targets, options, summary } = context;
  const { schemasTopic = SCHEMAS_TOPIC } = options;
  if (schemasTopic === null) return;

  const kept = targets.filter(({ source, topic }) => source.name === topic.name);
  const topicIds = await cluster.retrying(async () => {
    const { topics } = await cluster.metadata(kept.map(({ source }) => source.name));
    for (const topic of topics) throwIfFailed(topic, `topic ${topic.name}`);
    const byName = new Map(topics.map(({ name, topicId }) => [name, topicId]));
    return new Map(kept.map(({ source }) => [source.topicId, byName.get(source.name)!]));
  });
  const allIds = archived === undefined ? topicIds : withEarlierIds(archived, topicIds);
  await restorePlainSchemas(cluster, schemasTopic, allIds).catch((failure: unknown) => {
    if (!(failure instanceof KafkaError)) throw failure;
    summary.note(`if the topics had plain schemas, save them again: ${failure.message}`);
  });
}

async function copyRecords({ cluster, targets, options }: RestoreContext, { cut, endOf }: RestorePlan): Promise<void> {
  const jobs = targets.flatMap(({ source, topic }) =>
    source.partitions.map((partition) => {
      const last = partition.segments.findIndex(({ nextOffset }) => nextOffset >= endOf(partition));
      return { topic: topic.name, partition, segments: partition.segments.slice(0, last < 0 ? undefined : last + 1) };
    }),
  );
  const total = totalBytes(jobs.flatMap(({ segments }) => segments));
  await transferEach(
    jobs,
    { ...options, label: 'restoring', total },
    async ({ topic, partition, segments }, advance, signal) => {
      const scan = cut.scans.get(partition)!;
      const writer = await MirrorPartitionWriter.open(cluster, { topic, partition: partition.partition });
      for await (const chunk of readBatches({ ...partition, segments }, writer.endOffset, advance, signal)) {
        const selected = chunk.flatMap((batch) => scan.select(batch) ?? []);
        await writer.append(joinBuffers(selected.map((batch) => batch.bytes())));
      }
      await writer.skipTo(endOf(partition));
      if (partition.startOffset > 0) await writer.deleteBefore(partition.startOffset);
    },
  );
}
