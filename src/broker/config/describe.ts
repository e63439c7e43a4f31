/** Builds DescribeConfigs results, which list every key with its value, the source of that value, and its synonyms. */

import { ConfigSource } from '../../../protocol/constants.ts';
import { brokerSynonyms, listenerBaseName } from '../../common/config/broker-synonyms.ts';
import { brokerKeys } from '../../common/config/catalogue/broker.ts';
import { CONFIG_TYPE_CODE, type ConfigKey } from '../../common/config/catalogue/key.ts';
import { type TopicKey, topicKeys } from '../../common/config/catalogue/topic.ts';
import { defaultText, findBrokerKey, findThrottleKey } from '../../common/config/settings.ts';
import { stateTopicCatalogue } from '../../common/config/topic-keys.ts';
import { parseValue } from '../../common/config/value.ts';
import { ruleOf } from '../../common/config/value-rules.ts';
import type { BrokerConfig } from './broker-config.ts';
import { clientMetricsCatalogue } from './client-metrics-config.ts';
import { groupDefault, groupKeys, groupSynonym } from './group-config.ts';
import { isStoredDefault } from './tiered-storage.ts';
import { brokerDefault } from './topic-config.ts';

export interface ConfigSynonym {
  readonly name: string;
  readonly value: string | null;
  readonly source: number;
}

export interface ConfigEntry {
  readonly name: string;
  /** The config value, or null if the key is sensitive or not set. */
  readonly value: string | null;
  readonly configSource: number;
  readonly isSensitive: boolean;
  readonly readOnly: boolean;
  readonly isDefault: boolean;
  readonly configType: number;
  /**
   * The description of the key, generated from the config catalogue. It is null for unknown keys and an empty string
   * for loggers.
   */
  readonly documentation: string | null;
  /** Every config source that sets a value for this key, starting with the one in effect. */
  readonly synonyms: readonly ConfigSynonym[];
}

export interface DynamicConfigs {
  /** The dynamic configs that apply only to this broker. */
  readonly broker: ReadonlyMap<string, string>;
  /** The dynamic configs that serve as cluster-wide defaults. */
  readonly clusterDefault: ReadonlyMap<string, string>;
}

const NO_DYNAMIC_CONFIGS: DynamicConfigs = { broker: new Map(), clusterDefault: new Map() };

/** All topic configs, sorted by name. `overrides` are the topic-level overrides. */
export function describeTopicConfigs(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  dynamic = NO_DYNAMIC_CONFIGS,
): ConfigEntry[] {
  const settings = broker.settings.with(new Map([...dynamic.clusterDefault, ...dynamic.broker]));
  const entries: ConfigEntry[] = [];
  for (const [name, key] of topicEntries) {
    const override = overrides.get(name);
    if (key.internal && override === undefined) continue;
    const text = override ?? brokerDefault(settings, name);
    const value = text === null ? null : parseValue(name, key, text).text;
    const synonym = key.brokerKeys?.[0];
    const inherited = synonym === undefined ? [] : synonymsOf(broker, dynamic, synonym, false);
    const isOwn = override !== undefined && !isStoredDefault(name, override);
    const own = isOwn ? [{ name, value, source: ConfigSource.TOPIC_CONFIG }] : [];
    entries.push(entry(name, key, value, [...own, ...inherited], false));
  }
  for (const [name, key] of stateTopicCatalogue) {
    const value = overrides.get(name);
    if (value === undefined) continue;
    entries.push(entry(name, key, value, [{ name, value, source: ConfigSource.TOPIC_CONFIG }], true));
  }
  return entries;
}

/** All broker configs, plus any unknown keys that are set. */
export function describeBrokerConfigs(broker: BrokerConfig, dynamic = NO_DYNAMIC_CONFIGS): ConfigEntry[] {
  const altered = new Map([...dynamic.clusterDefault, ...dynamic.broker]);
  const settings = broker.settings.with(altered);
  const names = new Set([...Object.keys(brokerKeys), ...settings.originals.keys()]);
  const entries: ConfigEntry[] = [];
  for (const name of [...names].sort()) {
    const key = typeOf(name);
    if (key?.internal && !settings.originals.has(name)) continue;
    const value = key === undefined ? null : (settings.text(name) ?? settings.originals.get(name) ?? null);
    entries.push(brokerEntry(name, key, value, synonymsOf(broker, dynamic, name, isSensitive(key))));
  }
  return entries;
}

/**
 * Returns the dynamic cluster-wide defaults, which is the DescribeConfigs result for a broker resource with an empty
 * name.
 */
export function describeClusterConfigs(dynamic: DynamicConfigs): ConfigEntry[] {
  return [...dynamic.clusterDefault.keys()].sort().map((name) => {
    const key = typeOf(name);
    const value = isSensitive(key) ? null : (dynamic.clusterDefault.get(name) ?? null);
    return brokerEntry(name, key, value, [{ name, value, source: ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG }]);
  });
}

/** All group configs; internal ones are included only if set. `overrides` are the group-level overrides. */
export function describeGroupConfigs(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  dynamic = NO_DYNAMIC_CONFIGS,
): ConfigEntry[] {
  const settings = broker.settings.with(new Map([...dynamic.clusterDefault, ...dynamic.broker]));
  const shown = [...groupKeys].filter(([name, key]) => !key.internal || overrides.has(name));
  return shown.map(([name, key]) => {
    const override = overrides.get(name);
    const value = override ?? groupDefault(settings, name);
    const synonym = groupSynonym(name);
    const inherited =
      synonym === undefined
        ? [{ name, value: key.default ?? null, source: ConfigSource.DEFAULT_CONFIG }]
        : synonymsOf(broker, dynamic, synonym, false);
    const own = override === undefined ? [] : [{ name, value, source: ConfigSource.GROUP_CONFIG }];
    return entry(name, key, value, [...own, ...inherited], false);
  });
}

/** All configs of a client metrics subscription. `overrides` are the values set on the subscription. */
export function describeClientMetricsConfigs(overrides: ReadonlyMap<string, string>): ConfigEntry[] {
  return Array.from(clientMetricsCatalogue, ([name, key]) => {
    const stored = overrides.get(name);
    const override = stored === undefined ? undefined : parseValue(name, key, stored).text;
    const own = override === undefined ? [] : [{ name, value: override, source: ConfigSource.CLIENT_METRICS_CONFIG }];
    return entry(name, key, override ?? key.default ?? null, own, false);
  });
}

/**
 * Describes the broker's loggers and their log levels as config entries. Changes to the levels do not survive a
 * restart.
 */
export function describeLoggers(levels: ReadonlyMap<string, string>): ConfigEntry[] {
  return Array.from(levels, ([name, value]) => ({
    name,
    value,
    configSource: ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG,
    isSensitive: false,
    readOnly: false,
    isDefault: false,
    configType: 0,
    // For loggers, Kafka returns an empty string as the documentation instead of null.
    documentation: '',
    synonyms: [],
  }));
}

const topicNames = Object.keys(topicKeys) as (keyof typeof topicKeys)[];
const topicEntries = topicNames.sort().map((name): [keyof typeof topicKeys, TopicKey] => [name, topicKeys[name]]);

/** The catalogue entry for `name`, ignoring any listener prefix. */
function typeOf(name: string): ConfigKey | undefined {
  return exactKey(name) ?? findBrokerKey(listenerBaseName(name) ?? name);
}

function exactKey(name: string): ConfigKey | undefined {
  return findBrokerKey(name) ?? findThrottleKey(name);
}

/**
 * Builds the entry for a broker config. As in Kafka, listener keys are shown as read-only and without documentation,
 * although they can be changed.
 */
function brokerEntry(
  name: string,
  key: ConfigKey | undefined,
  value: string | null,
  synonyms: readonly ConfigSynonym[],
): ConfigEntry {
  const exact = exactKey(name);
  const described = entry(name, key, value, synonyms, exact?.update === undefined);
  return exact === undefined ? { ...described, documentation: null } : described;
}

/** Unknown keys are treated as sensitive, because they may hold plugin secrets. */
function isSensitive(key: ConfigKey | undefined): boolean {
  return key === undefined || key.type === 'PASSWORD';
}

function entry(
  name: string,
  key: ConfigKey | undefined,
  value: string | null,
  synonyms: readonly ConfigSynonym[],
  readOnly: boolean,
): ConfigEntry {
  const configSource = synonyms[0]?.source ?? ConfigSource.DEFAULT_CONFIG;
  return {
    name,
    value: isSensitive(key) ? null : value,
    configSource,
    isSensitive: isSensitive(key),
    readOnly,
    isDefault: configSource === ConfigSource.DEFAULT_CONFIG,
    configType: key === undefined ? 0 : CONFIG_TYPE_CODE[key.type],
    documentation: key === undefined ? null : documentationOf(name, key),
    synonyms,
  };
}

function documentationOf(name: string, key: ConfigKey): string {
  const fallback = key.default === undefined || key.default === null ? 'none' : key.default || 'empty';
  return `Valid values: ${ruleOf(name, key).allowed}. Default: ${fallback}.`;
}

/**
 * Lists the synonyms of `name` that have a value, ordered by source and then by synonym precedence. Entries that
 * precede the first entry for `name` itself are omitted.
 */
function synonymsOf(broker: BrokerConfig, dynamic: DynamicConfigs, name: string, hidden: boolean): ConfigSynonym[] {
  const names = brokerSynonyms(name);
  const sources: readonly [source: number, lookUp: (synonym: string) => string | null | undefined][] = [
    [ConfigSource.DYNAMIC_BROKER_CONFIG, (synonym) => dynamic.broker.get(synonym)],
    [ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG, (synonym) => dynamic.clusterDefault.get(synonym)],
    [ConfigSource.STATIC_BROKER_CONFIG, (synonym) => broker.settings.originals.get(synonym)],
    [ConfigSource.DEFAULT_CONFIG, defaultText],
  ];
  const found: ConfigSynonym[] = [];
  for (const [source, lookUp] of sources) {
    for (const synonym of names) {
      const value = lookUp(synonym) ?? null;
      if (value !== null) found.push({ name: synonym, value: hidden ? null : value, source });
    }
  }
  const first = found.findIndex((synonym) => synonym.name === name);
  return first < 0 ? [] : found.slice(first);
}
