/** Reads group configs, which hold a queue's settings, and finds the topics that a queue needs besides its own. */
import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { RETRY_TOPIC_PREFIX, retryTopicOf } from '../../../protocol/scheduling.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeConfigs } from '../../client/configs.ts';
import { resolvedTopicOf } from '../../client/share/dead-letter-log.ts';
import { CONFIG_OF } from '../../client/share/queue-settings.ts';
import { type GroupOffset, readGroupOffsets } from './group-offsets.ts';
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

/**
 * Returns those of the new topics that would put jobs into a queue that consumes the cluster's own topics, or would
 * resolve the dead letters in one of those topics.
 */
export async function topicsOfLocalQueues(
  cluster: Cluster,
  newTopics: readonly string[],
  localTopics: readonly string[],
): Promise<Set<string>> {
  const hasRetries = newTopics.some((name) => name.startsWith(RETRY_TOPIC_PREFIX));
  const offsets = hasRetries ? await readGroupOffsets(cluster, new Set(localTopics)) : [];
  const reserved = new Set([
    ...offsets.filter(({ isShareGroup }) => isShareGroup).map(({ group }) => retryTopicOf(group)),
    ...localTopics.map((topic) => resolvedTopicOf({ topic })),
  ]);
  return new Set(newTopics.filter((name) => reserved.has(name)));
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
    const topic = configsOf.get(queue)?.[CONFIG_OF.deadLetterTopic];
    const missing = [retryTopicOf(queue), ...(topic ? [topic, resolvedTopicOf({ topic })] : [])].filter(isLeftOut);
    if (missing.length === 0) return [];
    return [`queue ${queue} keeps retries or dead letters in ${missing.join(', ')}, which --topics does not select`];
  });
}
