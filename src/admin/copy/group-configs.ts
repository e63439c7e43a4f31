/**
 * Reads and filters the group configs that a mirror or restore copies. A queue is a share group whose settings are
 * group configs. Besides the topics that it consumes, it may use a retry topic, a dead-letter topic, and a resolution
 * topic, which tracks the dead letters that have been retried or discarded (ADR 0099). "Local" means belonging to the
 * destination cluster rather than to the copy.
 */

import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { MAX_NAME_LENGTH } from '../../../protocol/request-limits.ts';
import { hasQueueConfigs } from '../../../protocol/samsa/queues.ts';
import { retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listGroups } from '../../client/groups/groups.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { resolvedTopicOf } from '../../client/share/dead-letter-log.ts';
import { defaultDeadLetterTopic } from '../../client/share/failure-defaults.ts';
import { CONFIG_OF } from '../../client/share/queue-settings.ts';
import { consumedTopics } from '../../client/share/share-offsets.ts';
import { groupResourceKeys, laterGroupKeys } from '../../common/config/catalogue/group.ts';
import { someOf } from '../../common/text/wording.ts';
import type { GroupOffset } from './group-offsets.ts';
import { valuesOf } from './topics.ts';

export interface GroupConfigs {
  readonly group: string;
  readonly configs: Readonly<Record<string, string>>;
}

/** The configs that are set on the group itself. */
export async function configsOfGroup(cluster: Cluster, name: string): Promise<Record<string, string>> {
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.GROUP, name });
  return valuesOf(configs.filter(({ configSource }) => configSource === ConfigSource.GROUP_CONFIG));
}

/** Leaves out the configs that Samsa does not have, because it would refuse the group's others along with them. */
export function withKnownConfigs(
  { group, configs }: GroupConfigs,
  reportOmission: (sentence: string) => void,
): GroupConfigs {
  const isKnown = (name: string) => Object.hasOwn(groupResourceKeys, name) || Object.hasOwn(laterGroupKeys, name);
  const unknown = Object.keys(configs).filter((name) => !isKnown(name));
  if (unknown.length > 0) reportOmission(`group ${group} has configs that Samsa does not have: ${someOf(unknown)}`);
  return { group, configs: Object.fromEntries(Object.entries(configs).filter(([name]) => isKnown(name))) };
}

/**
 * Returns the new topics whose names are reserved for the cluster's own queues. If the source's `mail-dlq` were copied
 * while a local queue has `mail-dlq` as its dead-letter topic, for example, that queue would share it with the source.
 *
 * These names are reserved:
 * - the retry, dead-letter and resolution topics of each queue that consumes a local topic;
 * - the resolution topic of every local topic, because any topic may hold dead letters;
 * - any name that collides with one of the above, because it would prevent that topic's creation.
 *
 * @param hiddenTopics the local topics that the user may not describe. Any queue may consume them unseen.
 */
export async function topicsOfLocalQueues(
  cluster: Cluster,
  newTopics: readonly string[],
  localTopics: readonly string[],
  hiddenTopics: readonly string[] = [],
): Promise<Set<string>> {
  if (newTopics.length === 0) return new Set();

  const resolutionTopics = [...localTopics, ...hiddenTopics].map((topic) => resolvedTopicOf({ topic }));
  const reservedKeys = new Set(resolutionTopics.map(ignoringCase));

  const newKeys = new Set(newTopics.flatMap(collisionKeysOfTopic));
  const local = new Set(localTopics);
  const queues = (await listGroups(cluster)).filter(({ type }) => type === 'share');
  for (const { groupId: queue } of queues) {
    const configs = await cluster.retrying(() => configsOfGroup(cluster, queue));
    const keys = collisionKeysOfQueue(queue, configs);
    // Without a collision, there is no need to request what the queue consumes.
    if (!keys.some((key) => newKeys.has(key))) continue;

    const consumed = await cluster.retrying(() => consumedTopics(cluster, queue));
    const mayConsumeLocalTopic = hiddenTopics.length > 0 || consumed.some((topic) => local.has(topic));
    if (!mayConsumeLocalTopic) continue;

    for (const key of keys) reservedKeys.add(key);
  }

  const isReserved = (topic: string) => collisionKeysOfTopic(topic).some((key) => reservedKeys.has(key));
  return new Set(newTopics.filter(isReserved));
}

/** A collision key is a normalized topic name. A new topic collides with a reserved one that has either of its keys. */
function collisionKeysOfTopic(topic: string): string[] {
  return [ignoringCase(topic), ignoringCaseAndSeparators(topic)];
}

/**
 * One collision key for each topic of a queue. The user names the dead-letter topic, so both collision rules apply to
 * it. Samsa derives the other names from a group or topic name, and they can collide only by case.
 */
function collisionKeysOfQueue(queue: string, configs: GroupConfigs['configs']): string[] {
  const deadLetterTopic = deadLetterTopicIn(configs);
  return topicsOfQueue(queue, configs).map((topic) =>
    topic === deadLetterTopic ? ignoringCaseAndSeparators(topic) : ignoringCase(topic),
  );
}

/** On a case-insensitive disk, `Orders` collides with `orders`. */
function ignoringCase(topic: string): string {
  return topic.toLowerCase();
}

/** As in Kafka, `orders.dlq` also collides with `orders_dlq`. */
function ignoringCaseAndSeparators(topic: string): string {
  return ignoringCase(topic).replaceAll('.', '_');
}

/**
 * Leaves out each dead-letter topic that belongs to this cluster and not to the copy. The source could otherwise fill
 * it, until retention deletes the letters of this cluster's own queue. A group that already names it keeps it.
 * @param localTopics the topics of this cluster that are not part of the copy
 */
export async function withoutLocalDeadLetters(
  cluster: Cluster,
  groups: readonly GroupConfigs[],
  localTopics: readonly string[],
  hiddenTopics: readonly string[],
  reportOmission: (sentence: string) => void,
): Promise<GroupConfigs[]> {
  const key = CONFIG_OF.deadLetterTopic;
  const named = groups.flatMap(({ configs }) => deadLetterTopicIn(configs) ?? []);
  const reserved = await topicsOfLocalQueues(cluster, named, localTopics, hiddenTopics);
  const local = new Set([...localTopics, ...hiddenTopics, ...reserved]);

  const result: GroupConfigs[] = [];
  for (const each of groups) {
    const {
      group,
      configs: { [key]: name, ...others },
    } = each;
    const topic = name?.trim() ?? '';
    if (!local.has(topic)) {
      result.push(each);
      continue;
    }

    // Keep the destination group's current setting, if any, in place of the source's.
    const current = (await cluster.retrying(() => configsOfGroup(cluster, group)))[key];
    result.push({ group, configs: current === undefined ? others : { ...others, [key]: current } });
    if (current?.trim() === topic) continue;
    reportOmission(
      `group ${group} does not get the dead-letter topic ${topic}, which belongs to this cluster. ` +
        `Set its ${key} with samsa config set group before it runs, or it may drop failed jobs`,
    );
  }

  return result;
}

/**
 * Returns a sentence for each queue that is copied without its retries, dead letters or their resolution state.
 * @param offsets the positions in the copied topics
 * @param isLeftOut whether the source has a topic of this name that is not copied
 */
export function incompleteQueues(
  offsets: readonly GroupOffset[],
  groupConfigs: readonly GroupConfigs[],
  isLeftOut: (topic: string) => boolean,
): string[] {
  const configsOf = new Map(groupConfigs.map(({ group, configs }) => [group, configs]));
  const queues = new Set(offsets.filter(({ isShareGroup }) => isShareGroup).map(({ group }) => group));
  return [...queues].sort().flatMap((queue) => {
    const missing = topicsOfQueue(queue, configsOf.get(queue)).filter(isLeftOut);
    if (missing.length === 0) return [];
    return [`queue ${queue} keeps retries or dead letters in ${missing.join(', ')}, which --topics does not select`];
  });
}

/** The topics in which queues keep jobs and dead letters. A queue without offsets reads the topic with its name. */
export function topicsWithJobs(groupConfigs: readonly GroupConfigs[], offsets: readonly GroupOffset[]): Set<string> {
  const offsetsOf = Map.groupBy(offsets, ({ group }) => group);
  const topics = groupConfigs.filter(areOfQueue).flatMap(({ group, configs }) => {
    const consumed = (offsetsOf.get(group) ?? []).map(({ topic }) => topic);
    const readsOthers = consumed.some((topic) => topic !== retryTopicOf(group));
    // The first worker adopts the default dead-letter topic, which may already exist.
    const withDefault = { [CONFIG_OF.deadLetterTopic]: defaultDeadLetterTopic(group), ...configs };
    return [...(readsOthers ? consumed : [group]), ...topicsOfQueue(group, withDefault)];
  });
  return new Set(topics);
}

export function areOfQueue({ configs }: GroupConfigs): boolean {
  return hasQueueConfigs(new Set(Object.keys(configs)));
}

/** The retry, dead-letter and resolution topics of a queue. */
export function topicsOfQueue(queue: string, configs: GroupConfigs['configs'] | undefined): string[] {
  const topic = deadLetterTopicIn(configs);
  return [retryTopicOf(queue), ...(topic ? [topic, resolvedTopicOf({ topic })] : [])];
}

/** Ignores a value that is far too long for a topic, because such strings collide in sets (ADR 0075). */
function deadLetterTopicIn(configs: GroupConfigs['configs'] | undefined): string | undefined {
  const topic = configs?.[CONFIG_OF.deadLetterTopic]?.trim();
  return topic && topic.length <= MAX_NAME_LENGTH ? topic : undefined;
}
