/**
 * A config as returned by `/topics/{name}/configs` and `/cluster/brokers/{id}/configs`: the broker's values combined
 * with the catalogue entry.
 */

import { ConfigSource } from '../../../protocol/constants.ts';
import type { DescribedConfig } from '../../client/configs.ts';
import { ACTED_ON, ACTED_ON_TOPIC_KEYS } from '../../common/config/acted-on.ts';
import { unitSynonyms } from '../../common/config/broker-synonyms.ts';
import type { ConfigKey } from '../../common/config/catalogue/key.ts';
import { explanationOf } from '../../common/config/explanations.ts';
import { findBrokerKey } from '../../common/config/settings.ts';
import { findTopicKey, inMilliseconds } from '../../common/config/topic-keys.ts';
import { unitOf } from '../../common/config/units.ts';
import { ruleOf } from '../../common/config/value-rules.ts';
import type { configList } from './open-api/configs.ts';
import type { FromSchema } from './open-api/from-schema.ts';

export type ConfigView = FromSchema<typeof configList>['configs'][number];
/** Where a config can be set. */
export type Level = 'topic' | 'broker' | 'all brokers';

/** Config sources, highest precedence first. */
const SOURCES = new Map<number, ConfigView['source']>([
  [ConfigSource.TOPIC_CONFIG, 'topic'],
  [ConfigSource.DYNAMIC_BROKER_CONFIG, 'broker'],
  [ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG, 'all brokers'],
  [ConfigSource.STATIC_BROKER_CONFIG, 'file'],
]);
const WITH_EFFECT = { topic: new Set<string>(ACTED_ON_TOPIC_KEYS), broker: new Set<string>(ACTED_ON) };

/**
 * Returns the configs sorted by name.
 * @param described must include synonyms. For the `all brokers` level, pass the configs of any broker: Kafka describes
 * only the cluster-wide defaults that were set.
 */
export function configViews(described: readonly DescribedConfig[], level: Level): ConfigView[] {
  const views = described.map((config) => viewOf(config, level));
  const shown = views.filter(({ isSet, isReadOnly }) => level !== 'all brokers' || isSet || !isReadOnly);
  return shown.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function viewOf(config: DescribedConfig, level: Level): ConfigView {
  const { name, isSensitive: isSecret } = config;
  const of = level === 'topic' ? 'topic' : 'broker';
  const key = of === 'topic' ? findTopicKey(name) : findBrokerKey(name);
  const isForAll = level === 'all brokers';
  const values = config.synonyms
    .map((each) => ({
      source: SOURCES.get(each.source) ?? 'default',
      isOwnName: each.name === name,
      // Convert synonyms in other units, such as `log.retention.hours` for `retention.ms`.
      value: each.value !== null && unitOf(name) === 'ms' ? inMilliseconds(each.name, each.value) : each.value,
    }))
    .filter(({ source }) => !isForAll || source !== 'broker');
  const [first] = values;
  const isSet = first?.source === level && first.isOwnName;
  const fallback = isSecret ? null : (key?.default ?? (of === 'broker' ? defaultInOtherUnit(name) : null));
  return {
    name,
    value: (isForAll ? null : config.value) ?? first?.value ?? fallback,
    source: first?.source ?? 'default',
    isSet,
    // A default may have no synonym, and differ from the catalogue's: `remote.storage.enable` (ADR 0073).
    inherited: values[isSet ? 1 : 0]?.value ?? (isSet || of === 'broker' ? null : config.value) ?? fallback,
    // Kafka reports listener configs as read-only, although they can be changed.
    isReadOnly: isForAll ? !isSet && key?.update !== 'cluster-wide' : !isSet && config.readOnly,
    isSecret,
    hasEffect: key === undefined || WITH_EFFECT[of].has(name),
    unit: unitOf(name),
    allowed: key === undefined ? null : ruleOf(name, key).allowed,
    choices: key === undefined ? [] : choicesOf(key),
    explanation: explanationOf(name, of),
  };
}

/** Derives a default from a synonym in another unit, such as `log.retention.hours` for `log.retention.ms`. */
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
