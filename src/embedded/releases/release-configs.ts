import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { ConfigEntry } from '../../broker/config/describe.ts';
import type { ConfigDialect } from '../../broker/effective-config/config-view.ts';
import { laterGroupKeys } from '../../common/config/catalogue/group.ts';
import { findTopicKey } from '../../common/config/topic-keys.ts';
import { addedIn, type Defaults, isBefore, NEWEST, type ReleaseTable, versionOf } from './release-table.ts';

type Configs = ReadonlyMap<string, string>;

const { TOPIC, GROUP, BROKER } = ConfigResourceType;
const { DEFAULT_CONFIG, STATIC_BROKER_CONFIG, TOPIC_CONFIG } = ConfigSource;
const UNKNOWN_TYPE = 0;
/** The values of `segment.bytes` that only releases before 4.1 accept. */
const SMALL_SEGMENT_BYTES = { min: 14, below: 1024 ** 2 };
/** Kafka 3 applies this config in place of each of the two that replaced it, unless that one is set. */
const TIMESTAMP_DIFFERENCE = 'message.timestamp.difference.max.ms';
const TIMESTAMP_LIMITS = ['message.timestamp.before.max.ms', 'message.timestamp.after.max.ms'];

function defaultsOf(table: ReleaseTable, resourceType: number): Defaults {
  return (
    { [TOPIC]: table.topicConfigs, [GROUP]: table.groupConfigs, [BROKER]: table.brokerConfigs }[resourceType] ?? {}
  );
}

function has(table: ReleaseTable, resourceType: number, name: string): boolean {
  return Object.hasOwn(defaultsOf(table, resourceType), name);
}

/** The config names and defaults of a release. */
export class ReleaseConfigs implements ConfigDialect {
  /** The broker configs that give topics the release's defaults, unless the user has set them. */
  readonly settings = new Map<string, string>();
  readonly #table: ReleaseTable;

  /** @param given the user's broker configs */
  constructor(table: ReleaseTable, given: object) {
    this.#table = table;
    for (const [name, value] of Object.entries(table.topicConfigs)) {
      const brokerKey = findTopicKey(name)?.brokerKeys?.[0];
      if (brokerKey === undefined || value === null || value === NEWEST.topicConfigs[name]) continue;
      if (!Object.hasOwn(given, brokerKey)) this.settings.set(brokerKey, value);
    }
  }

  hasTopicConfig(name: string): boolean {
    return has(this.#table, TOPIC, name);
  }

  /** The version that added a config, or undefined if this release has it or Kafka never did. */
  addedIn(resourceType: number, name: string): string | undefined {
    if (has(this.#table, resourceType, name) || !has(NEWEST, resourceType, name)) return undefined;
    return addedIn((table) => has(table, resourceType, name));
  }

  check(resourceType: number, configs: Configs): Configs {
    // Brokers accept any key, because plugins choose their own.
    if (resourceType === BROKER) return configs;
    this.#checkType(resourceType);

    for (const name of configs.keys()) {
      if (resourceType === GROUP && Object.hasOwn(laterGroupKeys, name) && !has(NEWEST, GROUP, name)) {
        // Queue workers recognize Kafka's message.
        throw new KafkaError('INVALID_CONFIG', `Unknown group config name: ${name}`);
      }
      const version = this.addedIn(resourceType, name);
      if (version === undefined) continue;
      const kind = resourceType === TOPIC ? 'topic' : 'group';
      throw new KafkaError('INVALID_CONFIG', `Unknown ${kind} config name: ${name}. Kafka ${version} added it.`);
    }
    const current = [...configs].filter(
      ([name, value]) => !this.#wasRemoved(resourceType, name) && !this.#isSmallSegment(name, value),
    );
    return new Map([...current, ...(resourceType === TOPIC ? this.equivalents(configs) : [])]);
  }

  equivalents(stored: Configs): Configs {
    const equivalents = new Map<string, string>();
    const difference = stored.get(TIMESTAMP_DIFFERENCE);
    if (difference !== undefined && this.hasTopicConfig(TIMESTAMP_DIFFERENCE)) {
      for (const name of TIMESTAMP_LIMITS) if (!stored.has(name)) equivalents.set(name, difference);
    }
    return equivalents;
  }

  describe(resourceType: number, entries: readonly ConfigEntry[], stored: Configs): ConfigEntry[] {
    this.#checkType(resourceType);
    const known = entries.filter(({ name }) => this.addedIn(resourceType, name) === undefined);
    const listed = new Set(known.map(({ name }) => name));
    const removed = Object.entries(defaultsOf(this.#table, resourceType))
      .filter(([name]) => this.#wasRemoved(resourceType, name) && !listed.has(name))
      .map(([name, value]) => storedEntry(name, value, resourceType === TOPIC ? stored.get(name) : undefined));
    const described = known.map((entry) => {
      const value = stored.get(entry.name) ?? '';
      if (!this.#isSmallSegment(entry.name, value)) return this.#withDefault(resourceType, entry);
      return { ...storedEntry(entry.name, null, value), configType: entry.configType };
    });
    return [...described, ...removed];
  }

  #checkType(resourceType: number): void {
    const hasGroupConfigs = (table: ReleaseTable): boolean => Object.keys(table.groupConfigs).length > 0;
    if (resourceType !== GROUP || hasGroupConfigs(this.#table)) return;
    const message = `Groups have no configs in Kafka ${versionOf(this.#table)}. Kafka ${addedIn(hasGroupConfigs)} added them.`;
    throw new KafkaError('INVALID_REQUEST', message);
  }

  /** Such a value is stored, and the topic gets the smallest segments that Samsa allows. */
  #isSmallSegment(name: string, value: string): boolean {
    if (name !== 'segment.bytes' || !isBefore(this.#table, '4.1') || !/^\d+$/.test(value.trim())) return false;
    return Number(value) >= SMALL_SEGMENT_BYTES.min && Number(value) < SMALL_SEGMENT_BYTES.below;
  }

  #wasRemoved(resourceType: number, name: string): boolean {
    return has(this.#table, resourceType, name) && !has(NEWEST, resourceType, name);
  }

  /** Shows `settings` as the defaults that they stand for. */
  #withDefault(resourceType: number, entry: ConfigEntry): ConfigEntry {
    if (resourceType === GROUP || !entry.synonyms.some(({ name }) => this.settings.has(name))) return entry;
    const synonyms = entry.synonyms
      .filter(({ name, source }) => source !== DEFAULT_CONFIG || !this.settings.has(name))
      .map((each) =>
        each.source === STATIC_BROKER_CONFIG && this.settings.has(each.name)
          ? { ...each, source: DEFAULT_CONFIG }
          : each,
      );
    const configSource = synonyms[0]!.source;
    return { ...entry, synonyms, configSource, isDefault: configSource === DEFAULT_CONFIG };
  }
}

/** Describes a config, or a value, that Kafka has since removed. */
function storedEntry(name: string, fallback: string | null, override: string | undefined): ConfigEntry {
  return {
    name,
    value: override ?? fallback,
    configSource: override === undefined ? DEFAULT_CONFIG : TOPIC_CONFIG,
    isSensitive: false,
    readOnly: false,
    isDefault: override === undefined,
    configType: UNKNOWN_TYPE,
    documentation: null,
    synonyms: override === undefined ? [] : [{ name, value: override, source: TOPIC_CONFIG }],
  };
}
