/** Combines a topic's or broker's config values with their catalogue entries. */
import { ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import type { Cluster } from '../client/cluster.ts';
import { type ConfigResource, type DescribedConfig, describeConfigs } from '../client/resources/configs.ts';
import { unitSynonyms } from '../common/config/broker-synonyms.ts';
import type { ConfigKey } from '../common/config/catalogue/key.ts';
import { findBrokerKey } from '../common/config/settings.ts';
import { describeTopicDefault, findTopicKey, inMilliseconds } from '../common/config/topic-keys.ts';
import { unitOf } from '../common/config/units.ts';
import { ruleOf } from '../common/config/value-rules.ts';

export type ConfigView = ReturnType<typeof viewOf>;
/** The level at which a config is set: for a topic, for one broker, or for all brokers. */
export type Level = 'topic' | 'broker' | 'all brokers';

/** Config sources, highest precedence first. */
const SOURCES = new Map<number, Level | 'file'>([
  [ConfigSource.TOPIC_CONFIG, 'topic'],
  // The configs of groups and other resources override a default in the same way as a topic's.
  [ConfigSource.GROUP_CONFIG, 'topic'],
  [ConfigSource.CLIENT_METRICS_CONFIG, 'topic'],
  [ConfigSource.DYNAMIC_BROKER_CONFIG, 'broker'],
  [ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG, 'all brokers'],
  [ConfigSource.STATIC_BROKER_CONFIG, 'file'],
]);

/** @param nodeId whose configs stand for all brokers, since Kafka lists a cluster-wide default only if it is set */
export async function readConfigViews(cluster: Cluster, { type, name }: ConfigResource, nodeId?: number) {
  const isOfBroker = type === ConfigResourceType.BROKER;
  const level = isOfBroker ? (name === '' ? 'all brokers' : 'broker') : 'topic';
  const source = level === 'all brokers' ? String(nodeId ?? (await cluster.metadata([])).brokers[0]?.nodeId) : name;
  return configViews(await describeConfigs(cluster, { type, name: source }), level);
}

/** The result is sorted by name. */
export function configViews(described: readonly DescribedConfig[], level: Level): ConfigView[] {
  const views = described.map((config) => viewOf(config, level));
  const shown = views.filter(({ isSet, isReadOnly }) => level !== 'all brokers' || isSet || !isReadOnly);
  return shown.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function viewOf(config: DescribedConfig, level: Level) {
  const { name, isSensitive: isSecret } = config;
  const of = level === 'topic' ? 'topic' : 'broker';
  const key = of === 'topic' ? findTopicKey(name) : findBrokerKey(name);
  const isForAll = level === 'all brokers';

  const values = config.synonyms
    .map((each) => ({
      source: SOURCES.get(each.source) ?? ('default' as const),
      isOwnName: each.name === name,
      // Convert the value of a synonym that uses another unit, such as `log.retention.hours` for `retention.ms`, to
      // milliseconds.
      value: each.value !== null && unitOf(name) === 'ms' ? inMilliseconds(each.name, each.value) : each.value,
    }))
    .filter(({ source }) => !isForAll || source !== 'broker');

  const [first] = values;
  const isSet = first?.source === level && first.isOwnName;
  const fallback = isSecret ? null : (key?.default ?? (of === 'broker' ? defaultInOtherUnit(name) : null));

  return {
    name,
    value: (isForAll ? null : config.value) ?? first?.value ?? fallback,
    source: first?.source ?? ('default' as const),
    isSet,
    // For some configs, such as `remote.storage.enable`, the broker's default is not reported as a synonym and differs
    // from the default in the catalogue (ADR 0058).
    inherited: values[isSet ? 1 : 0]?.value ?? (isSet || of === 'broker' ? null : config.value) ?? fallback,
    // Kafka reports listener configs as read-only, although they can be changed.
    isReadOnly: isForAll ? !isSet && key?.update !== 'cluster-wide' : !isSet && config.readOnly,
    isSecret,
    hasEffect: !key?.ignored,
    unit: unitOf(name),
    allowed: key === undefined ? null : ruleOf(name, key).allowed,
    choices: key === undefined ? [] : choicesOf(key),
    explanation: key?.description ?? (of === 'broker' ? describeTopicDefault(name) : null) ?? null,
  };
}

/**
 * Derives a config's default from the default of a synonym that uses another unit. For example, the default of
 * `log.retention.ms` comes from `log.retention.hours`.
 */
function defaultInOtherUnit(name: string): string | null {
  const weakest = unitSynonyms(name).at(-1) ?? name;
  const value = findBrokerKey(weakest)?.default ?? null;
  return value === null || unitOf(name) !== 'ms' ? null : inMilliseconds(weakest, value);
}

function choicesOf({ type, valid = '' }: ConfigKey): string[] {
  if (type === 'BOOLEAN') return ['true', 'false'];
  const names = /\[([a-z]\w*(?:, \w+)+)\]$/i.exec(valid)?.[1]?.split(', ') ?? [];
  return type === 'LIST' && names.length === 2 ? [...names, names.join()] : names;
}
