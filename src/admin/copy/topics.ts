/** Reads the definitions of a cluster's topics, so that they can be created in another cluster. */
import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_CONFIGS } from '../../../protocol/schema/32-describe-configs.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import type { DescribedConfig } from '../../client/resources/configs.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../../common/config/system-topics.ts';
import { findTopicKey } from '../../common/config/topic-keys.ts';
import { globMatcher } from '../topic-patterns.ts';

export interface TopicDefinition {
  readonly name: string;
  readonly topicId: string;
  readonly partitions: number;
  /** The topic's config overrides, plus those `INHERITED_KEYS` for which the brokers have a non-default value. */
  readonly configs: Readonly<Record<string, string>>;
  /** The `RETENTION_KEYS` in `configs` that the topic has from its brokers. Absent if there are none. */
  readonly inheritedLimits?: readonly string[] | undefined;
}

const RETENTION_KEYS = ['retention.ms', 'retention.bytes'];

/**
 * These configs determine which records a topic keeps or accepts, so the destination's defaults must not replace them.
 */
const INHERITED_KEYS: ReadonlySet<string> = new Set([
  'cleanup.policy',
  'delete.retention.ms',
  'max.compaction.lag.ms',
  'max.message.bytes',
  'message.timestamp.type',
  'min.compaction.lag.ms',
  ...RETENTION_KEYS,
]);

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
 * @param withDefaults whether to also include the `INHERITED_KEYS` that still have Kafka's default value
 */
export function readTopics(
  cluster: Cluster,
  matches: (name: string) => boolean,
  systemTopics: readonly string[] = [],
  { withDefaults = false } = {},
): Promise<TopicDefinition[]> {
  const system = new SystemTopics(SCHEMAS_TOPIC);
  return cluster.retrying(async () => {
    const topics = (await cluster.metadata(null)).topics
      .map((topic) => ({ ...topic, name: topic.name ?? '' }))
      .filter(({ name, isInternal }) => systemTopics.includes(name) || !(isInternal || system.has(name)))
      .filter(({ name }) => matches(name))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    for (const topic of topics) throwIfFailed(topic, `topic ${topic.name}`);

    const configs = new Map<string, Pick<TopicDefinition, 'configs' | 'inheritedLimits'>>();
    for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST) {
      const resources = topics
        .slice(at, at + TOPICS_PER_REQUEST)
        .map(({ name }) => ({ resourceType: ConfigResourceType.TOPIC, resourceName: name, configurationKeys: null }));
      for (const result of (await (await cluster.any()).send(DESCRIBE_CONFIGS, { resources })).results) {
        // The topic was deleted after it was listed, so skip it.
        if (result.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
        throwIfFailed({ errorCode: result.errorCode }, `DescribeConfigs for topic ${result.resourceName}`);
        const copied = result.configs.filter(
          (each) => isCopied(each) || (withDefaults && INHERITED_KEYS.has(each.name)),
        );
        const inheritedLimits = copied
          .filter(
            ({ name, configSource }) => RETENTION_KEYS.includes(name) && configSource !== ConfigSource.TOPIC_CONFIG,
          )
          .map(({ name }) => name);
        configs.set(result.resourceName, {
          configs: valuesOf(copied),
          ...(inheritedLimits.length > 0 && { inheritedLimits }),
        });
      }
    }

    return topics.flatMap(({ name, topicId, partitions }) => {
      const found = configs.get(name);
      return found === undefined ? [] : [{ name, topicId, partitions: partitions.length, ...found }];
    });
  });
}

/**
 * For each of the `INHERITED_KEYS` that `configs` omits, adds Kafka's default value if the destination cluster uses a
 * different default.
 * @param effective the configs that the topic would have in the destination
 */
export function withSourceDefaults(
  configs: ReadonlyMap<string, string>,
  effective: Readonly<Record<string, string>>,
): Map<string, string> {
  const defaults = [...INHERITED_KEYS].map((key) => [key, String(findTopicKey(key)!.default)] as const);
  return new Map([...defaults.filter(([key, value]) => (effective[key] ?? value) !== value), ...configs]);
}

/**
 * The configs for a copy of a queue's topic. The copy must not store a limit that the original only inherits, because a
 * topic's own limit deletes unfinished jobs (ADR 0335).
 */
export function withOwnLimitsOnly(
  configs: ReadonlyMap<string, string>,
  isOwn: (key: string) => boolean,
): Map<string, string> {
  return new Map(
    [...configs].filter(([key, value]) => !RETENTION_KEYS.includes(key) || Number(value) < 0 || isOwn(key)),
  );
}

function isCopied({ name, value, configSource }: DescribedConfig): boolean {
  if (configSource === ConfigSource.TOPIC_CONFIG) return true;
  if (!INHERITED_KEYS.has(name)) return false;
  // Also compare the value, because brokers label a value derived from `log.retention.hours` or `log.retention.minutes`
  // as a default.
  return configSource !== ConfigSource.DEFAULT_CONFIG || value !== findTopicKey(name)?.default;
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
