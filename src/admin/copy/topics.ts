/** Reads the definitions of a cluster's topics, so that they can be created in another cluster. */
import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_CONFIGS } from '../../../protocol/schema/32-describe-configs.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import type { DescribedConfig } from '../../client/resources/configs.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../../common/config/system-topics.ts';
import { globMatcher } from '../topic-patterns.ts';
import { INHERITED_KEYS, KAFKA_DEFAULTS, type TopicConfigs } from './topic-configs.ts';

export interface TopicDefinition extends TopicConfigs {
  readonly name: string;
  readonly topicId: string;
  readonly partitions: number;
}

const TOPICS_PER_REQUEST = 200;

/**
 * Returns a predicate that tests whether a topic name matches any of the given names or globs. If there are no
 * patterns, every name matches.
 */
export function topicMatcher(patterns: readonly string[]): (name: string) => boolean {
  const matchers = patterns.map(globMatcher);
  return (name) => matchers.length === 0 || matchers.some((matches) => matches(name));
}

/** The names of all topics that the user is authorized to describe, except for system topics. */
export async function userTopicNames(cluster: Cluster): Promise<string[]> {
  const system = new SystemTopics(SCHEMAS_TOPIC);
  const { topics } = await cluster.retrying(() => cluster.metadata(null));
  return topics
    .flatMap(({ name, isInternal }) => (name === null || isInternal || system.has(name) ? [] : [name]))
    .sort();
}

/**
 * Returns the matching topics that the user is authorized to describe, sorted by name. Rejects if the user is not
 * authorized to describe their configs.
 * @param systemTopics the system topics to consider; all other system topics are omitted
 */
export function readTopics(
  cluster: Cluster,
  matches: (name: string) => boolean,
  systemTopics: readonly string[] = [],
): Promise<TopicDefinition[]> {
  const system = new SystemTopics(SCHEMAS_TOPIC);
  return cluster.retrying(async () => {
    const topics = (await cluster.metadata(null)).topics
      .map((topic) => ({ ...topic, name: topic.name ?? '' }))
      .filter(({ name, isInternal }) => systemTopics.includes(name) || !(isInternal || system.has(name)))
      .filter(({ name }) => matches(name))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    for (const topic of topics) throwIfFailed(topic, `topic ${topic.name}`);

    const configs = new Map<string, TopicConfigs>();
    for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST) {
      const resources = topics
        .slice(at, at + TOPICS_PER_REQUEST)
        .map(({ name }) => ({ resourceType: ConfigResourceType.TOPIC, resourceName: name, configurationKeys: null }));
      for (const result of (await (await cluster.any()).send(DESCRIBE_CONFIGS, { resources })).results) {
        // The topic was deleted after it was listed, so skip it.
        if (result.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
        throwIfFailed({ errorCode: result.errorCode }, `DescribeConfigs for topic ${result.resourceName}`);
        const copied = result.configs.filter(isCopied);
        const inherited = copied.filter(({ configSource }) => configSource !== ConfigSource.TOPIC_CONFIG);
        configs.set(result.resourceName, { configs: valuesOf(copied), inherited: inherited.map(({ name }) => name) });
      }
    }

    return topics.flatMap(({ name, topicId, partitions }) => {
      const found = configs.get(name);
      return found === undefined ? [] : [{ name, topicId, partitions: partitions.length, ...found }];
    });
  });
}

function isCopied({ name, value, configSource }: DescribedConfig): boolean {
  if (configSource === ConfigSource.TOPIC_CONFIG) return true;
  if (!INHERITED_KEYS.includes(name)) return false;
  // Also compare the value, because brokers label a value derived from `log.retention.hours` or `log.retention.minutes`
  // as a default.
  return configSource !== ConfigSource.DEFAULT_CONFIG || value !== KAFKA_DEFAULTS[name];
}

/**
 * Converts described configs to an object of values by config name. Sensitive configs are omitted, because brokers
 * never return their values.
 */
export function valuesOf(configs: readonly DescribedConfig[]): Record<string, string> {
  return Object.fromEntries(configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])));
}

/** The topics that the user may not describe. Brokers do not reveal whether they exist. */
export async function forbiddenTopics(cluster: Cluster, names: readonly string[]): Promise<string[]> {
  const { topics } = await cluster.retrying(() => cluster.metadata(names));
  return topics.filter(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED).map(({ name }) => name!);
}
