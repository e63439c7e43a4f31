/** Chooses the topics that a restore creates, and checks them against those that the cluster has. */

import { createHash } from 'node:crypto';
import { ConfigResourceType, EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { checkOffset, RESTORE_MIRROR } from '../../../protocol/samsa/mirror.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { alterConfigs } from '../../client/resources/configs.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../../common/config/system-topics.ts';
import { isPortableConfig } from '../../common/config/topic-keys.ts';
import { someOf } from '../../common/text/wording.ts';
import type { CopySummary } from '../copy/copy-summary.ts';
import { topicsOfLocalQueues } from '../copy/group-configs.ts';
import { hiddenTopics } from '../copy/hidden-topics.ts';
import { ownConfigs } from '../copy/topic-configs.ts';
import { readTopics, topicMatcher } from '../copy/topics.ts';
import { adaptConfigs, listMirrorTopics, type NewMirrorTopic } from '../mirror/mirror-topics.ts';
import { BackupError } from './archive.ts';
import { usedTopicsError } from './restore-conflicts.ts';
import type { RestoreOptions } from './restore-options.ts';
import type { RestoreSource, SourceTopic } from './restore-source.ts';
import { findUnused } from './unused-topics.ts';

export interface Target {
  readonly source: SourceTopic;
  readonly topic: NewMirrorTopic;
}

/** What the phases of one restore share. */
export interface RestoreContext {
  readonly cluster: Cluster;
  readonly source: RestoreSource;
  readonly targets: readonly Target[];
  readonly options: RestoreOptions;
  readonly summary: CopySummary;
}

export function selectTargets(
  source: RestoreSource,
  options: RestoreOptions,
  { warn, omit, note }: CopySummary,
): Target[] {
  const { topics: patterns = [], renames = new Map<string, string>(), configs = new Map<string, string>() } = options;
  const data = source.topics.filter(({ role }) => role === 'data');
  const selects = (pattern: string, { name, topicId }: SourceTopic) =>
    pattern === topicId || topicMatcher([pattern])(name);
  for (const pattern of patterns) {
    if (data.some((topic) => selects(pattern, topic))) continue;
    if (source.backupId === null) throw new BackupError(`no topic in the bucket matches ${pattern}`);
    throw new BackupError(
      `no topic in backup ${source.backupId} matches ${pattern}. If it was deleted earlier, add --at with a time before that`,
    );
  }

  const matching = data.filter((topic) => patterns.length === 0 || patterns.some((pattern) => selects(pattern, topic)));
  const byName = new Map(matching.map((topic) => [topic.name, topic]));
  for (const { name, topicId } of matching.filter((topic) => byName.get(topic.name) !== topic)) {
    warn(`the source has another topic named ${name}. To restore that one instead, use --topics ${topicId}`);
  }

  const systemTopics = new SystemTopics(options.schemasTopic ?? SCHEMAS_TOPIC);
  for (const name of byName.keys()) {
    if (systemTopics.has(name) && !renames.has(name)) {
      throw new BackupError(`${name} is a system topic here, and cannot be restored; use --rename or --topics`);
    }
  }
  for (const [name, newName] of renames) {
    if (systemTopics.has(newName)) {
      throw new BackupError(`${newName} is a system topic; choose another name for ${name}`);
    }
    if (!byName.has(name)) {
      throw new BackupError(`${name} cannot be renamed, because it is not among the restored topics`);
    }
  }

  for (const key of configs.keys()) {
    if (!isPortableConfig(key)) throw new BackupError(`a restore cannot set ${key}; use samsa topic alter afterwards`);
  }

  const sorted = [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  const selected = withRequestedEnds(sorted, options.endOffsets ?? new Map());
  const others = new Set(data.map(({ name }) => name).filter((name) => !byName.has(name)));
  if (others.size > 0) note(`--topics does not select ${someOf(others)}`);

  const identity = identityOf(source, selected, options);
  const targets = selected.map((topic) => ({
    source: topic,
    topic: {
      name: renames.get(topic.name) ?? topic.name,
      partitions: topic.partitions.length,
      configs: new Map([...ownConfigs(topic), ...configs]),
      mirror: RESTORE_MIRROR,
      source: `${topic.name} from ${identity}`,
      replicationFactor: options.replicationFactor,
    },
  }));

  const logs = selected.flatMap(({ partitions }) => partitions);
  for (const { endOffset } of logs) checkOffset(endOffset);
  const names = new Set<string>();
  for (const { source: from, topic } of targets) {
    if (names.has(topic.name)) throw new BackupError(`two topics would be restored as ${topic.name}`);
    names.add(topic.name);
    for (const damaged of from.damaged) throw damaged;
    from.warnings.forEach(omit);
    const adapted = adaptConfigs(topic.name, topic.configs);
    adapted.changes.forEach(omit);
  }

  return targets;
}

/** Identifies the restored records, so that an unfinished topic is resumed only by a restore of the same ones. */
function identityOf({ backupId }: RestoreSource, selected: readonly SourceTopic[], options: RestoreOptions): string {
  const ranges = selected.map(({ topicId, partitions }) => [topicId, partitions.map(({ endOffset }) => endOffset)]);
  const digest = createHash('sha256').update(JSON.stringify([ranges, options.partialTransactions === true]));
  if (options.history === false) digest.update('no history');
  for (const entry of [...(options.endOffsets ?? [])].sort()) digest.update(entry.join('='));
  const origin = backupId === null ? 'tiered storage' : `backup ${backupId}`;
  const time = options.atMs === undefined ? '' : ` at ${new Date(options.atMs).toISOString()}`;
  return `${origin}${time} (${digest.digest('hex').slice(0, 16)})`;
}

function withRequestedEnds(topics: readonly SourceTopic[], endOffsets: ReadonlyMap<string, number>): SourceTopic[] {
  const byName = new Map(topics.flatMap(({ partitions }) => partitions).map((each) => [partitionName(each), each]));
  for (const [name, offset] of endOffsets) {
    const found = byName.get(name);
    if (found === undefined) throw new BackupError(`--end-offset names ${name}, which is not a restored partition`);
    if (offset >= found.startOffset && offset <= found.endOffset) continue;
    throw new BackupError(
      `--end-offset for ${name} must be from ${found.startOffset} to ${found.endOffset}, not ${offset}`,
    );
  }
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((each) => ({ ...each, requestedEnd: endOffsets.get(partitionName(each)) })),
  }));
}

/**
 * Returns the topics left by an interrupted run of this restore, and the unused topics that it replaces, with their
 * replication factors. Rejects if any other target topic already exists.
 */
export async function findUnfinished({ cluster, targets, summary: { warn, omit } }: RestoreContext) {
  const sources = new Map(targets.map(({ topic }) => [topic.name, topic.source]));
  const mirrors = await listMirrorTopics(cluster, [...sources.keys()]);
  const restores = mirrors.filter(({ mirror }) => mirror === RESTORE_MIRROR);
  for (const { name, source } of restores.filter((each) => each.source !== sources.get(each.name))) {
    throw new BackupError(
      `${name} is an unfinished restore of ${source}. Repeat that restore with the same --backup, --at and --topics, or delete the topic`,
    );
  }

  const unfinished = new Set(restores.map(({ name }) => name));
  // Promotion is the last step of a restore. If it had already begun, some of the topics may now be regular, writable
  // topics.
  const isPromoting = restores.some(({ isStopping }) => isStopping);

  const { topics } = await cluster.retrying(() => cluster.metadata([...sources.keys()]));
  const existing = topics.filter(({ name, errorCode }) => errorCode === ErrorCode.NONE && !unfinished.has(name!));
  const writable = existing.filter(({ name }) => !isPromoting && !mirrors.some((each) => each.name === name));
  const unused = new Map(
    (await findUnused(cluster, writable)).map(({ name, partitions }) => [name!, partitions[0]!.replicaNodes.length]),
  );
  if (unused.size > 0) warn(`the restore replaces empty topics, and their configs: ${someOf(unused.keys())}`);

  const taken = existing.filter(({ name }) => !unused.has(name!));
  if (taken.length > 0 && !isPromoting) {
    throw usedTopicsError(taken.map(({ name }) => name!));
  }

  const absent = topics.filter(({ errorCode }) => errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const deleted = new Set(isPromoting ? absent.map(({ name }) => name!) : []);
  if (deleted.size > 0) {
    omit(`topics that were deleted since the earlier run need another restore, with --topics: ${someOf(deleted)}`);
  }

  const factor = targets[0]?.topic.replicationFactor;
  const others = topics.filter(
    ({ name, partitions }) =>
      !unused.has(name!) && partitions.some(({ replicaNodes }) => replicaNodes.length !== factor),
  );
  if (factor !== undefined && others.length > 0) {
    warn(
      `--replication-factor does not apply to ${someOf(others.map(({ name }) => name!))}, which an earlier run has created`,
    );
  }

  return { unfinished, isPromoting, deleted, unused };
}

/**
 * Applies `-c` to the topics that an interrupted run has left. Their other configs stay, because they may be from that
 * run's `-c`. Returns the configs that each existing topic ends up with.
 */
export async function configureUnfinished(
  { cluster, targets, options: { configs: overrides = new Map(), dryRun }, summary: { warn, omit } }: RestoreContext,
  unfinished: ReadonlySet<string>,
): Promise<Map<string, ReadonlyMap<string, string>>> {
  if (unfinished.size === 0) return new Map();

  const sources = new Map(targets.map(({ topic, source }) => [topic.name, source]));
  const stored = new Map<string, ReadonlyMap<string, string>>();
  const altered = [];
  for (const topic of await readTopics(cluster, (name) => sources.has(name))) {
    const { name } = topic;
    const configs = ownConfigs(topic);
    const wanted = [...adaptConfigs(name, overrides).configs].filter(([key, value]) => configs.get(key) !== value);
    stored.set(name, new Map([...configs, ...(unfinished.has(name) ? wanted : [])]));
    if (wanted.length === 0) continue;
    if (!unfinished.has(name)) {
      warn(`-c does not apply to ${name}, which is already writable; use samsa topic alter`);
      continue;
    }

    const changes = wanted.map(([key, value]) => ({ name: key, value }));
    const resource = { type: ConfigResourceType.TOPIC, name };
    await cluster.retrying(() => alterConfigs(cluster, resource, changes, { validateOnly: dryRun === true }));
    altered.push(
      ...sources.get(name)!.partitions.map(({ partition, startOffset }) => ({ topic: name, partition, startOffset })),
    );
  }

  // Retention also applies to an unfinished topic, and a restore cannot put records back before the log start offset.
  const starts = await listOffsets(cluster, altered, EARLIEST_TIMESTAMP);
  const shortened = altered.filter((each) => starts.get(partitionName(each))! > each.startOffset).map(partitionName);
  if (shortened.length > 0) {
    omit(
      `retention has already deleted records of ${someOf(shortened)}. To get them, delete the topic and restore it again with -c`,
    );
  }

  return stored;
}

/**
 * Rejects if a topic that the operator has not named would become part of one of this cluster's queues. An edited
 * archive could otherwise add jobs to that queue, and let its editor read the failed ones (ADR 0130).
 */
export async function checkLocalQueues({ cluster, targets, options: { topics = [], renames } }: RestoreContext) {
  const named = new Set([...topics, ...(renames?.values() ?? [])]);
  const unnamed = targets.map(({ topic }) => topic.name).filter((name) => !named.has(name));
  if (unnamed.length === 0) return;
  const reserved = await topicsOfLocalQueues(
    cluster,
    unnamed,
    await otherTopics(cluster, targets),
    await hiddenTopics(cluster),
  );
  if (reserved.size === 0) return;
  throw new BackupError(
    `${someOf(reserved)} would change a queue of this cluster. If that is intended, give the full name in --topics; ` +
      'otherwise, select only the other topics',
  );
}

export async function otherTopics(cluster: Cluster, targets: readonly Target[]): Promise<string[]> {
  const restored = new Set(targets.map(({ topic }) => topic.name));
  const { topics } = await cluster.retrying(() => cluster.metadata(null));
  return topics.map(({ name }) => name!).filter((name) => !restored.has(name));
}
