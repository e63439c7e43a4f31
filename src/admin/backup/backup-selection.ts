import { KafkaError } from '../../../protocol/errors.ts';
import { isBeingRestored } from '../../../protocol/samsa/mirror.ts';
import { RETRY_TOPIC_PREFIX } from '../../../protocol/samsa/scheduling.ts';
import type { Cluster } from '../../client/cluster.ts';
import { LAST_BACKUP } from '../../common/config/backup-keys.ts';
import { mirrorTopicState } from '../../common/config/mirror-keys.ts';
import { GROUP_METADATA_TOPIC, SCHEDULED_MESSAGES_TOPIC, SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import type { Store } from '../../common/storage/store.ts';
import { someOf } from '../../common/text/wording.ts';
import type { CopySummary } from '../copy/copy-summary.ts';
import { incompleteQueues, topicsOfQueue } from '../copy/group-configs.ts';
import { hiddenDataTopics } from '../copy/hidden-topics.ts';
import { unlessRefused, type Warn } from '../copy/refusals.ts';
import { forbiddenTopics, readTopics, topicMatcher, userTopicNames } from '../copy/topics.ts';
import { valueOnAnyBroker } from '../excluded-brokers.ts';
import { mayReadScheduler } from '../mirror/delayed-messages.ts';
import { noMatch } from '../topic-patterns.ts';
import { type Backup, BackupError, backupTimeMs, type ClusterState } from './archive.ts';
import { type BackupOptions, currentTopicIds, type Pass, type Topic, WITHOUT_HISTORY } from './backup-pass.ts';

const GRANT_ADVICE = 'Grant this user the Read and DescribeConfigs permissions on the topics';
const VISIBLE_ONLY = "--topics '*'";

/** Returns the topics to back up. Rejects if their backup must not supersede the previous one. */
export async function selectAndCheckTopics({
  cluster,
  archive,
  options,
  isSelection,
  summary,
  ids,
  previous,
}: Pass): Promise<Topic[]> {
  const topics = await selectTopics(cluster, options, summary.omit);
  for (const name of await forbiddenTopics(cluster, [options.schemasTopic ?? SCHEMAS_TOPIC])) {
    summary.note(`schemas are not backed up, because this user may not describe ${name}`);
  }

  if (previous !== undefined) {
    if (options.full !== true) await checkSelection(cluster, previous, options.topics ?? []);
    await checkNotRebuilt(cluster, archive.store, previous, ids);
  }
  if (!isSelection) await checkSeesEverything(cluster, options.schemasTopic ?? SCHEMAS_TOPIC);
  return topics;
}

/**
 * Rejects unless the user can see all topics. The check needs Describe on the cluster, with which brokers also list all
 * groups, so that the backup can name those that it may not read.
 */
async function checkSeesEverything(cluster: Cluster, schemasTopic: string): Promise<void> {
  const otherwise = `or add ${VISIBLE_ONLY} to back up only what it can see`;
  const hidden = await hiddenDataTopics(cluster, schemasTopic).catch((cause: unknown) => {
    if (!(cause instanceof KafkaError && cause.error === 'CLUSTER_AUTHORIZATION_FAILED')) throw cause;
    throw new BackupError(
      `ACLs may hide topics and groups from this user. Grant it Describe on the cluster, so that this can be checked, ${otherwise}`,
      { cause },
    );
  });
  if (hidden.length === 0) return;
  throw new BackupError(`this user may not describe ${someOf(hidden)}. ${GRANT_ADVICE}, ${otherwise}`);
}

/**
 * Returns the topics that queues have created since `selected` was read. A queue's job counts as finished once its
 * retry or dead letter is stored, which may have created a topic.
 */
export async function newQueueTopics(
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
      `this user may not describe ${name}, which backup ${previous.id} has. ${GRANT_ADVICE}, or add --full${patterns.length === 0 ? ` ${VISIBLE_ONLY}` : ''} to leave it out`,
    );
  }
  const existing = topics.find(({ name, role, topicId }) => role === 'data' && !matches(name) && topicIds.has(topicId));
  if (existing === undefined) return;
  throw new BackupError(
    `--topics leaves out ${existing.name}, which is in backup ${previous.id}. ` +
      'Use another location for these topics, or add --full to stop backing up the others',
  );
}

export async function reportUnselected(
  cluster: Cluster,
  names: readonly string[],
  state: ClusterState,
  summary: CopySummary,
) {
  const selected = new Set(names);
  const others = new Set((await userTopicNames(cluster)).filter((name) => !selected.has(name)));
  if (others.size > 0) summary.note(`--topics does not select ${someOf(others)}`);
  incompleteQueues(state.offsets, state.groupConfigs, (topic) => others.has(topic)).forEach(summary.omit);
}
