/** Reads and verifies everything that a restore needs, and decides what it writes. Changes nothing. */

import { type Acl, AclPermission, ResourceType } from '../../../protocol/acls.ts';
import { RETRY_TOPIC_PREFIX } from '../../../protocol/samsa/scheduling.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { listGroups } from '../../client/groups/groups.ts';
import {
  GROUP_METADATA_TOPIC,
  SCHEDULED_MESSAGES_TOPIC,
  SCHEMAS_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from '../../common/config/system-topics.ts';
import { count, shellCommand, someOf } from '../../common/text/wording.ts';
import { aclKey, confinerTo, readAcls } from '../copy/acls.ts';
import type { CopySummary } from '../copy/copy-summary.ts';
import { type GroupConfigs, incompleteQueues, topicsOfQueue } from '../copy/group-configs.ts';
import { clampedTo, type GroupOffset } from '../copy/group-offsets.ts';
import type { Warn } from '../copy/refusals.ts';
import type { RegistrySnapshot } from '../copy/registry-snapshot.ts';
import { offsetRangeOf } from '../copy/schemas.ts';
import type { Quota } from '../quotas.ts';
import { BackupError } from './archive.ts';
import { aclsToRestore, missingUsers, topicRules } from './cluster-state.ts';
import { isCompacted } from './copy-log.ts';
import { type Cut, findCut } from './cut.ts';
import type { DelayedMessages } from './delayed-messages.ts';
import { findDelayedMessages } from './delayed-messages.ts';
import { type OffsetHistory, offsetHistory, offsetKey } from './history.ts';
import type { PartitionScan } from './partition-scan.ts';
import type { RestoreOptions } from './restore-options.ts';
import {
  type RestoredState,
  readArchivedRegistry,
  type SourcePartition,
  type SourceTopic,
  stateAt,
} from './restore-source.ts';
import type { RestoreContext } from './restore-targets.ts';

interface RestorePlan {
  /** Whether the restore selects all topics. */
  readonly isWhole: boolean;
  readonly cut: Cut;
  /** Returns the offset at which a restored partition ends. */
  readonly endOf: (partition: SourcePartition) => number;
  readonly offsets: readonly GroupOffset[];
  readonly groupConfigs: readonly GroupConfigs[];
  readonly acls: readonly Acl[];
  readonly quotas: readonly Quota[];
  /** Undefined if no schemas are restored. */
  readonly schemas: RegistrySnapshot | undefined;
  readonly delayed: DelayedMessages;
}

interface Planning extends RestoreContext {
  readonly isWhole: boolean;
  /** The new name of each restored topic. */
  readonly names: ReadonlyMap<string, string>;
  /**
   * The names of the cluster's topics, by topic ID. A rebuilt cluster may reuse the cluster ID, so only topic IDs show
   * whether an archived topic still exists.
   */
  readonly currentTopics: ReadonlyMap<string, string | null>;
}

export async function planRestore(context: RestoreContext): Promise<RestorePlan> {
  const { cluster, source, targets, options, summary } = context;
  const isWhole = (options.topics ?? []).length === 0;
  const names = new Map(targets.map((target) => [target.source.name, target.topic.name]));
  const current = await cluster.retrying(() => cluster.metadata(null));
  const currentTopics = new Map(current.topics.map(({ topicId, name }) => [topicId, name]));
  const planning = { ...context, isWhole, names, currentTopics };

  const logs = await selectLogs(planning);
  const { cut, endOf } = await scanLogs(planning, logs);
  const restored = targets.map((target) => target.source);
  const state = stateAt(source, restored, summary.warn);
  const groupScans = logs.groups.map((each) => cut.scans.get(each)!);
  const offsets = await planOffsets(planning, state, groupScans, endOf);
  const newNames = new Map(targets.map((target) => [target.source, target.topic.name]));
  const delayed = await findDelayedMessages(logs.scheduler, logs.earlierScheduler, newNames, cut, options, summary);
  reportIncompleteQueues(planning, state, offsets);
  const { accessControl = true } = options;
  const acls = accessControl ? await planAcls(planning, state, offsets) : [];
  const quotas = accessControl ? planQuotas(planning, state) : [];
  const users = accessControl && isWhole ? await missingUsers(cluster, state.users, summary.warn) : [];
  if (users.length > 0) {
    summary.omit(`a backup has no passwords; use samsa user add to create these users: ${users.join(', ')}`);
  }
  const [log] = logs.schemas;
  const schemas =
    log && (await readArchivedRegistry(log, options.signal, (batch) => cut.scans.get(log)!.select(batch)));
  return { isWhole, cut, endOf, offsets, groupConfigs: state.groupConfigs, acls, quotas, schemas, delayed };
}

type Logs = Readonly<
  Record<'data' | 'groups' | 'transactions' | 'schemas' | 'scheduler' | 'earlierScheduler', readonly SourcePartition[]>
>;

/** Returns the archived partitions that the restore reads. */
async function selectLogs(planning: Planning): Promise<Logs> {
  const { source, targets, options, summary } = planning;
  const histories = options.history === false ? [] : source.topics.filter(({ role }) => role === 'history');
  const historyOf = (topic: string) => histories.findLast(({ name }) => name === topic)?.partitions ?? [];
  const registry = await selectRegistry(planning);
  if (options.history === false && source.topics.some(({ name }) => name === SCHEDULED_MESSAGES_TOPIC)) {
    summary.omit('delayed messages are not restored, because of --no-history');
  }
  for (const { warnings } of registry ? [...histories, registry] : histories) warnings.forEach(summary.omit);
  const data = targets.flatMap((target) => target.source.partitions);
  const needsEarlierLog = options.history !== false && data.some(({ endsEarly }) => endsEarly);
  return {
    data,
    groups: historyOf(GROUP_METADATA_TOPIC),
    transactions: historyOf(TRANSACTION_STATE_TOPIC),
    schemas: registry?.partitions ?? [],
    scheduler: historyOf(SCHEDULED_MESSAGES_TOPIC),
    earlierScheduler: needsEarlierLog ? (source.earlierSchedulerLog ?? []) : [],
  };
}

/** Returns the archived schema registry, unless there is none or it is not restored. */
async function selectRegistry(planning: Planning): Promise<SourceTopic | undefined> {
  const { cluster, source, options, summary, currentTopics } = planning;
  const registry = source.topics.findLast(({ role }) => role === 'schemas');
  if (registry === undefined) return undefined;
  if (options.schemasTopic === null) return void summary.note('schemas are not restored, because of --no-schemas');
  if (!currentTopics.has(registry.topicId)) return registry;
  // The original registry is newer than the backup, and schemas that were deleted since then must stay deleted.
  const original = await cluster.retrying(() => offsetRangeOf(cluster, options.schemasTopic ?? SCHEMAS_TOPIC));
  if (original === undefined || original.start === original.end) return registry;
  return void summary.note('schemas are not restored, because the original registry still exists');
}

/** Verifies the logs and finds where each ends. Reports the records that are lost by ending there. */
async function scanLogs({ source, targets, options, summary }: Planning, logs: Logs) {
  const { data, groups, schemas, scheduler, earlierScheduler, transactions } = logs;
  const hasUnevenEnds = source.backupId === null && options.partialTransactions !== true;
  const cut = await findCut([...data, ...groups, ...schemas, ...scheduler, ...earlierScheduler], {
    ...options,
    transactionLog: transactions,
    hasUnevenEnds,
  });
  if (hasUnevenEnds) checkPartitionCounts(cut, options);
  cut.warnings.forEach(summary.omit);

  const scanOf = (partition: SourcePartition): PartitionScan => cut.scans.get(partition)!;
  const endOf = (partition: SourcePartition): number =>
    options.atMs === undefined && partition.requestedEnd === undefined
      ? partition.endOffset
      : scanOf(partition).endOffset;

  for (const { source: partition, cutOff, plainEnd } of data.map(scanOf).filter((scan) => scan.cutOff.count > 0)) {
    const name = partitionName(partition);
    summary.omit(
      `${name} is cut off at offset ${plainEnd}, which has a later timestamp, although ${cutOff.count} of the records ` +
        `after it do not. To include them, add ${shellCommand`--end-offset ${name}=${cutOff.endOffset}`}`,
    );
  }

  const compacted = targets.flatMap(({ source }) => (isCompacted(source.configs) ? source.partitions : []));
  // A record that compaction has removed is missed only if the restore ends before the record that replaced it.
  const thinned = [...compacted, ...schemas].filter(
    (each) => scanOf(each).firstGap <= endOf(each) && endOf(each) < each.endOffset,
  );
  if (thinned.length > 0) {
    summary.omit(
      `compaction has removed records of ${someOf(thinned.map(partitionName))} before they were backed up, so keys that were ` +
        'written again after the restore point may be stale or missing. To get the keys as an earlier backup has them, use --backup alone',
    );
  }

  return { cut, endOf };
}

/** A partition without uploaded segments leaves no trace in the bucket, but a transaction may have written to it. */
function checkPartitionCounts({ scans }: Cut, { partitionCounts }: RestoreOptions): void {
  const transactional = [...scans.values()].filter(({ producers }) => producers.size > 0);
  const unknown = new Set(
    transactional.map(({ source }) => source.topic).filter((name) => !partitionCounts?.has(name)),
  );
  if (unknown.size === 0) return;
  throw new BackupError(
    'the bucket has transactions, and does not show how many partitions they may have written to. ' +
      `Add ${[...unknown].map((name) => shellCommand`--partitions ${name}=N`).join(' ')} with the original count, or --partial-transactions`,
  );
}

/** Returns the group offsets at the restore point, under the topics' new names. */
async function planOffsets(
  { source, targets, options, summary, names }: Planning,
  state: RestoredState,
  groupScans: readonly PartitionScan[],
  endOf: RestorePlan['endOf'],
): Promise<GroupOffset[]> {
  const restored = targets.map((target) => target.source);
  const ends = new Map(
    restored.flatMap(({ partitions }) => partitions).map((each) => [partitionName(each), endOf(each)]),
  );
  const earlierIds = new Map(source.earlier?.topics.map(({ name, topicId }) => [name, topicId]));
  const isRecreated = ({ name, topicId }: SourceTopic) => (earlierIds.get(name) ?? topicId) !== topicId;
  const recreated = new Set(restored.filter(isRecreated).map(({ name }) => name));
  const history = await offsetHistory(groupScans, options, restored, recreated);
  const isRestored = (each: GroupOffset) => ends.has(partitionName(each));
  return offsetsAtCut(state, restored, history, isRestored, summary.warn).map((each) => ({
    ...clampedTo(ends.get(partitionName(each))!, each),
    topic: names.get(each.topic)!,
  }));
}

/**
 * Determines each group offset at the restore point from the best available source. In order of preference, that is the
 * group coordinator's log, the backup before the restore point, and the backup after it.
 */
function offsetsAtCut(
  { earlierOffsets: snapshot, laterOffsets }: RestoredState,
  topics: readonly SourceTopic[],
  history: OffsetHistory,
  isRestored: (offset: GroupOffset) => boolean,
  warn: Warn,
): GroupOffset[] {
  const earlierOffsets = snapshot ?? [];
  const hasEarlier = snapshot !== undefined;
  const isNeeded = (each: GroupOffset): boolean => isRestored(each) && (each.isShareGroup || !history.isComplete);
  const earlier = earlierOffsets.filter(isNeeded).map((each) => [offsetKey(each), each] as const);
  const known = new Map([...earlier, ...history.offsets]);

  // Without a later backup, the snapshot is from just before the restore point.
  for (const [key, each] of laterOffsets === undefined ? earlier : []) {
    if (history.uncertain.has(key)) known.set(key, each);
  }

  const next = new Map(laterOffsets?.map((each) => [offsetKey(each), each.offset]));
  const deleted = new Set(topics.filter((each) => each.deletedAfterMs !== undefined).map(({ name }) => name));
  const stale = new Set<string>();
  for (const [key, each] of laterOffsets === undefined ? [] : known) {
    if (each === null || each.isShareGroup || !isNeeded(each) || deleted.has(each.topic)) continue;
    if ((history.uncertain.has(key) || !history.offsets.has(key)) && next.get(key) !== each.offset) {
      stale.add(each.group);
    }
  }
  if (stale.size > 0) {
    // Only an earlier backup shows whether a commit without a topic ID was for a previous topic of the same name.
    const risk = hasEarlier ? 'repeat' : 'repeat or skip';
    warn(
      `the position of ${someOf(stale)} at that time is uncertain, because the backup lacks some commits. An earlier one is restored, which may ${risk} records`,
    );
  }

  const later = (laterOffsets ?? []).filter((each) => isNeeded(each) && !known.has(offsetKey(each)));
  for (const group of new Set(later.map((each) => each.group))) {
    warn(
      `the position of ${group} at that time is unknown, so a later position is restored, and the group skips the records in between`,
    );
  }

  const shareGroups = new Set([...earlierOffsets, ...later].flatMap((each) => (each.isShareGroup ? [each.group] : [])));
  return [...known.values(), ...later]
    .flatMap((each) => each ?? [])
    .filter((each) => isRestored(each) && each.offset >= 0 && each.isShareGroup === shareGroups.has(each.group));
}

function reportIncompleteQueues(
  { source, summary, names, currentTopics }: Planning,
  { groupConfigs }: RestoredState,
  offsets: readonly GroupOffset[],
): void {
  const present = new Set([...names.keys(), ...currentTopics.values()]);
  const archived = new Set(source.topics.map(({ name }) => name));
  const isLeftOut = (topic: string) => !present.has(topic) && archived.has(topic);
  incompleteQueues(offsets, groupConfigs, isLeftOut).forEach(summary.omit);
}

/** Returns the ACLs to create. Without `--all-acls`, they are confined to the restored topics and the new groups. */
async function planAcls(planning: Planning, state: RestoredState, offsets: readonly GroupOffset[]): Promise<Acl[]> {
  const { cluster, source, targets, options, summary, isWhole, names, currentTopics } = planning;
  const existing = await readAcls(cluster);
  const exists = ({ topicId }: SourceTopic) => currentTopics.has(topicId);
  const surviving = new Set(source.topics.filter(exists).map(({ name }) => name));
  const isRebuilt = isWhole && surviving.size === 0;
  // If a restored topic's name has been reused, the current ACLs belong to the new topic.
  for (const target of targets) if (!exists(target.source)) surviving.delete(target.source.name);

  const archived = [...aclsToRestore(state.acls, existing ?? [], names, surviving, isRebuilt)];
  if (existing === null) {
    if (archived.length > 0) {
      summary.omit('ACLs are not restored, because this cluster has no authorizer or this user may not describe them');
    }
    return [];
  }

  const newGroups = new Set(offsets.map(({ group }) => group));
  for (const { groupId } of state.acls.length > 0 ? await listGroups(cluster) : []) newGroups.delete(groupId);
  const confine = options.allAcls ? (acl: Acl) => [acl] : confinerTo(names.values(), newGroups);
  const copies = archived.map(confine);
  const confinedCount = archived.filter((acl, at) => copies[at]![0] !== acl).length;
  if (confinedCount > 0) {
    summary.omit(
      `${count(confinedCount, 'ACL')} of the backup would reach beyond the restored topics and groups, and will be confined to them. ` +
        'Review all ACLs with --dry-run --all-acls, and restore them with --all-acls',
    );
  }

  const acls = [...new Map(copies.flat().map((acl) => [aclKey(acl), acl])).values()];
  warnOfUnprotectedJobs(planning, state, [...existing, ...acls]);
  warnOfClusterGrants(summary, existing, acls);
  return acls;
}

/** A queue's topics are protected without ACLs of their own, but only under their name and with their group. */
function warnOfUnprotectedJobs(
  { summary, isWhole, names }: Planning,
  state: RestoredState,
  acls: readonly Acl[],
): void {
  const ofQueues = new Set(state.groupConfigs.flatMap(({ group, configs }) => topicsOfQueue(group, configs)));
  const rulesOf = topicRules(acls);
  for (const [from, to] of names) {
    const isOfQueue = ofQueues.has(from) || from.startsWith(RETRY_TOPIC_PREFIX);
    const isProtected = to.startsWith(RETRY_TOPIC_PREFIX) || (isWhole && from === to);
    if (!isOfQueue || isProtected || rulesOf(to).length > 0) continue;
    summary.warn(
      `no ACL covers ${to}, which has a queue's failed jobs. With allow.everyone.if.no.acl.found, add one before anyone reads it`,
    );
  }
}

function warnOfClusterGrants({ warn }: CopySummary, existing: readonly Acl[], added: readonly Acl[]): void {
  const existingKeys = new Set(existing.map(aclKey));
  const principals = added
    .filter((acl) => acl.resourceType === ResourceType.CLUSTER && acl.permissionType === AclPermission.ALLOW)
    .filter((acl) => !existingKeys.has(aclKey(acl)))
    .map(({ principal }) => principal);
  if (principals.length === 0) return;
  warn(
    `the backup grants rights on the whole cluster to ${[...new Set(principals)].join(', ')}. Check that you trust them all`,
  );
}

/** Quotas need `--all-acls`, because one can lock out any user, or exempt a user from the default quota. */
function planQuotas({ options, summary, isWhole }: Planning, { quotas }: RestoredState): readonly Quota[] {
  if (!isWhole || quotas.length === 0) return [];
  if (options.allAcls === true) return quotas;
  summary.omit(
    'quotas apply to the whole cluster, so they are restored only with --all-acls. Review them with --dry-run --all-acls',
  );
  return [];
}
