import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { ConfigEntry } from '../../broker/config/describe.ts';
import type { ConfigDialect } from '../../broker/effective-config/config-view.ts';
import { findTopicKey } from '../../common/config/topic-keys.ts';
import { addedIn, type Defaults, NEWEST, type ReleaseTable, versionOf } from './release-table.ts';

type Configs = ReadonlyMap<string, string>;

const { TOPIC, GROUP, BROKER } = ConfigResourceType;
const { DEFAULT_CONFIG, STATIC_BROKER_CONFIG, TOPIC_CONFIG } = ConfigSource;
const UNKNOWN_TYPE = 0;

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
      const version = this.addedIn(resourceType, name);
      if (version === undefined) continue;
      const kind = resourceType === TOPIC ? 'topic' : 'group';
      throw new KafkaError('INVALID_CONFIG', `Unknown ${kind} config name: ${name}. Kafka ${version} added it.`);
    }
    return new Map([...configs].filter(([name]) => !this.#wasRemoved(resourceType, name)));
  }

  describe(resourceType: number, entries: readonly ConfigEntry[], stored: Configs): ConfigEntry[] {
    this.#checkType(resourceType);
    const known = entries.filter(({ name }) => this.addedIn(resourceType, name) === undefined);
    const listed = new Set(known.map(({ name }) => name));
    const removed = Object.entries(defaultsOf(this.#table, resourceType))
      .filter(([name]) => this.#wasRemoved(resourceType, name) && !listed.has(name))
      .map(([name, value]) => removedEntry(name, value, resourceType === TOPIC ? stored.get(name) : undefined));
    return [...known.map((entry) => this.#withDefault(resourceType, entry)), ...removed];
  }

  #checkType(resourceType: number): void {
    const hasGroupConfigs = (table: ReleaseTable): boolean => Object.keys(table.groupConfigs).length > 0;
    if (resourceType !== GROUP || hasGroupConfigs(this.#table)) return;
    const message = `Groups have no configs in Kafka ${versionOf(this.#table)}. Kafka ${addedIn(hasGroupConfigs)} added them.`;
    throw new KafkaError('INVALID_REQUEST', message);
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

/** Describes a config that Kafka has since removed. It has no effect in Samsa. */
function removedEntry(name: string, fallback: string | null, override: string | undefined): ConfigEntry {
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
