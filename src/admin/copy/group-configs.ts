/**
 * Reads and filters the group configs that a mirror or restore copies. A queue is a share group whose settings are
 * group configs. Besides the topics that it consumes, it may use a retry topic, a dead-letter topic, and a resolution
 * topic, which tracks the dead letters that have been retried or discarded (ADR 0099). "Local" means belonging to the
 * destination cluster rather than to the copy. The `omit` callbacks report what is not copied.
 */

import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { MAX_NAME_LENGTH } from '../../../protocol/request-limits.ts';
import { retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listGroups } from '../../client/groups/groups.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { resolvedTopicOf } from '../../client/share/dead-letter-log.ts';
import { CONFIG_OF } from '../../client/share/queue-settings.ts';
import { consumedTopics } from '../../client/share/share-offsets.ts';
import { someOf } from '../../common/collections/wording.ts';
import { groupResourceKeys, laterGroupKeys } from '../../common/config/catalogue/group.ts';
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
export function withKnownConfigs({ group, configs }: GroupConfigs, omit: (sentence: string) => void): GroupConfigs {
  const isKnown = (name: string) => Object.hasOwn(groupResourceKeys, name) || Object.hasOwn(laterGroupKeys, name);
  const unknown = Object.keys(configs).filter((name) => !isKnown(name));
  if (unknown.length > 0) omit(`group ${group} has configs that Samsa does not have: ${someOf(unknown)}`);
  return { group, configs: Object.fromEntries(Object.entries(configs).filter(([name]) => isKnown(name))) };
}

/**
 * Returns the new topics that would become the retry or dead-letter topic of a queue that consumes the cluster's own
 * topics, or that would resolve the dead letters in one of its topics. A name that collides with such a topic counts too,
 * because it would prevent the topic's creation.
 * @param hiddenTopics the local topics that the user may not describe. Any queue may consume them unseen.
 */
export async function topicsOfLocalQueues(
  cluster: Cluster,
  newTopics: readonly string[],
  localTopics: readonly string[],
  hiddenTopics: readonly string[] = [],
): Promise<Set<string>> {
  if (newTopics.length === 0) return new Set();

  // Any local topic may be a dead-letter topic, so the name of its resolution topic is always reserved.
  const reserved = new Set([...localTopics, ...hiddenTopics].map((topic) => resolvedTopicOf({ topic }).toLowerCase()));
  const spellingsOf = (name: string) => [name.toLowerCase(), unified(name)];
  const added = new Set(newTopics.flatMap(spellingsOf));
  const local = new Set(localTopics);

  for (const { groupId: queue } of (await listGroups(cluster)).filter(({ type }) => type === 'share')) {
    const configs = await cluster.retrying(() => configsOfGroup(cluster, queue));
    // The user chooses the dead-letter topic name, so it can also collide by `.` and `_`. Samsa derives the retry and
    // resolution topic names from a group or topic name, so they can collide only by case.
    const chosen = deadLetterTopicIn(configs);
    const topics = topicsOfQueue(queue, configs).map((name) => (name === chosen ? unified(name) : name.toLowerCase()));
    if (!topics.some((topic) => added.has(topic))) continue;

    const consumed = await cluster.retrying(() => consumedTopics(cluster, queue));
    if (hiddenTopics.length > 0 || consumed.some((topic) => local.has(topic))) {
      for (const topic of topics) reserved.add(topic);
    }
  }

  return new Set(newTopics.filter((name) => spellingsOf(name).some((each) => reserved.has(each))));
}

/** Topic names collide if they differ only in `.` and `_`, or only in case on a case-insensitive disk. */
function unified(topic: string): string {
  return topic.toLowerCase().replaceAll('.', '_');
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
  omit: (sentence: string) => void,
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
    omit(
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
