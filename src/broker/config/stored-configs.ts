/**
 * Separates the stored configs that Samsa can use from those that it cannot (ADR 0114). The metadata log may have been
 * written under other rules: Kafka 3 had more keys and wider ranges.
 */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { InvalidValueError } from '../../common/config/config-error.ts';
import { findTopicKey } from '../../common/config/topic-keys.ts';
import { parseValue } from '../../common/config/value.ts';
import { clientMetricsCatalogue, validateClientMetricsConfigs } from './client-metrics-config.ts';
import { validateDynamicConfigs } from './dynamic-config.ts';
import { groupKeys } from './group-config.ts';

type Configs = ReadonlyMap<string, string>;

export interface UnusableConfig {
  readonly key: string;
  readonly reason: string;
  /** The value that applies instead. If there is none, the key counts as not set. */
  readonly substitute?: string | undefined;
}

export interface CheckedConfigs {
  readonly usable: Configs;
  readonly unusable: readonly UnusableConfig[];
}

const FOREVER = '9223372036854775807';

/** Replacements for unusable values, where the default could delete, lose, skip or expose records. */
const SUBSTITUTES: Configs = new Map([
  ['cleanup.policy', ''],
  ['log.cleanup.policy', ''],
  ['retention.ms', '-1'],
  ['log.retention.ms', '-1'],
  ['retention.bytes', '-1'],
  ['log.retention.bytes', '-1'],
  ['delete.retention.ms', FOREVER],
  ['min.compaction.lag.ms', FOREVER],
  ['flush.messages', '1'],
  ['unclean.leader.election.enable', 'false'],
  ['share.auto.offset.reset', 'earliest'],
  ['share.isolation.level', 'read_committed'],
  // Kafka 3 allowed smaller segments. The minimum is much closer to such a value than the default of 1 GiB is.
  ['segment.bytes', '1048576'],
  ['log.segment.bytes', '1048576'],
]);

/** The configs of a resource are immutable, and are shared by all images until they change. */
const checked = new WeakMap<Configs, CheckedConfigs>();

/** Checks each value on its own. Like Kafka, silently drops unknown keys, such as those that Kafka 4 removed. */
export function checkStoredConfigs(resourceType: number, resourceName: string, stored: Configs): CheckedConfigs {
  return getOrInsert(checked, stored, () => {
    const usable = new Map<string, string>();
    const unusable: UnusableConfig[] = [];

    for (const [key, value] of stored) {
      try {
        if (checkValue(resourceType, resourceName, key, value) === 'usable') usable.set(key, value);
      } catch (error) {
        if (!(error instanceof KafkaError || error instanceof InvalidValueError)) throw error;
        const substitute = SUBSTITUTES.get(key);
        if (substitute !== undefined) usable.set(key, substitute);
        unusable.push({ key, reason: error.message, substitute });
      }
    }

    const isUnchanged = unusable.length === 0 && usable.size === stored.size;
    return { usable: isUnchanged ? stored : usable, unusable };
  });
}

/** Throws if the value is unusable. */
function checkValue(resourceType: number, resourceName: string, key: string, value: string): 'usable' | 'unknown' {
  switch (resourceType) {
    case ConfigResourceType.BROKER:
      // No broker key is unknown, because listeners, plugins and mirrors choose their own.
      validateDynamicConfigs(resourceName, new Map([[key, value]]));
      return 'usable';
    case ConfigResourceType.CLIENT_METRICS:
      if (!clientMetricsCatalogue.has(key)) return 'unknown';
      validateClientMetricsConfigs(new Map([[key, value]]));
      return 'usable';
    case ConfigResourceType.TOPIC:
    case ConfigResourceType.GROUP: {
      const definition = resourceType === ConfigResourceType.TOPIC ? findTopicKey(key) : groupKeys.get(key);
      if (definition === undefined) return 'unknown';
      parseValue(key, definition, value);
      return 'usable';
    }
    default:
      return 'unknown';
  }
}
