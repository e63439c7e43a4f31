import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { invalidTopicName } from '../../../protocol/topic-name.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { hasSafeguard } from '../../common/config/safeguards.ts';
import { findBrokerKey, type Settings } from '../../common/config/settings.ts';
import { holdsBrokerState, systemTopicNames } from '../../common/config/system-topics.ts';
import { findTopicKey } from '../../common/config/topic-keys.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LoggerLevels } from '../../common/platform/logging/logger-levels.ts';
import { abridged } from '../../common/text/wording.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { buildBrokerConfig } from '../config/broker-config-builder.ts';
import { validateClientMetricsConfigs } from '../config/client-metrics-config.ts';
import {
  type ConfigEntry,
  type DynamicConfigs,
  describeBrokerConfigs,
  describeClientMetricsConfigs,
  describeClusterConfigs,
  describeGroupConfigs,
  describeLoggers,
  describeTopicConfigs,
} from '../config/describe.ts';
import { validateBrokerConfigs } from '../config/dynamic-config.ts';
import { validateGroupConfigs } from '../config/group-config.ts';
import { AUTHORIZER_KEYS } from '../config/security/authorizer-config.ts';
import type { CheckedConfigs, UnusableConfig } from '../config/stored-configs.ts';
import { configCorrections, isProtectedTopic } from '../config/system-topic-configs.ts';
import { REMOTE_STORAGE_ENABLE } from '../config/tiered-storage.ts';
import {
  brokerDefault,
  logConfigFor,
  newTopicOverrides,
  storedTopicDefault,
  validateTopicConfigs,
} from '../config/topic-config.ts';
import type { ListenerConfigChanges } from '../handlers/context.ts';
import type { RecordRules } from '../log/appends/record-check.ts';
import type { CleanerConfig } from '../log/compaction/log-cleaner.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { ControllerConfig } from '../metadata/controller-config.ts';
import { type Configs, type MetadataImage, storedConfigs } from '../metadata/image/image.ts';
import {
  allDeriveMinIsr,
  effectiveMinIsr,
  hasDerivedMinIsr,
  isMinIsrChosen,
  isPlaceholder,
  MIN_ISR,
  type Replicas,
} from '../metadata/min-isr.ts';
import { adaptedDefaults } from './adapted-defaults.ts';
import { cleanerConfig } from './component-options.ts';
import { growingTopics, systemTopicConfigs } from './coordinator-topics.ts';

/** Apache Kafka applies the listener configs at runtime. It accepts the authorizer configs, and ignores them. */
const RESTART_REQUIRED = ['listeners', 'listener.security.protocol.map', ...AUTHORIZER_KEYS];

const DEFAULT_REPLICAS = 'default.replication.factor';
const NO_OVERRIDES: Configs = new Map();

interface AppliedConfigs extends DynamicConfigs {
  readonly config: BrokerConfig;
  readonly conflicts: Readonly<Record<keyof DynamicConfigs, readonly UnusableConfig[]>>;
  /** Caches the log configs by a topic's overrides. */
  readonly logConfigs: WeakMap<Configs, LogConfig>;
  /**
   * Caches the DescribeConfigs entries for each resource type. All resources that have no overrides share these entries.
   * Entries for resources with overrides are not cached, because each set takes 11 KB and clients can create any number
   * of such resources.
   */
  readonly descriptions: Map<number, ConfigEntry[]>;
}

/** Gives configs the names that they have in another Kafka release. Only test brokers have one. */
export interface ConfigDialect {
  /** Throws `KafkaError` for a name that the release lacks. Returns the configs that are left to validate. */
  check(resourceType: number, configs: Configs): Configs;
  /** Today's topic configs that have the effect of those in `stored` that Kafka has since removed. */
  equivalents(stored: Configs): Configs;
  /** @param stored the resource's overrides, including those that Samsa does not know */
  describe(resourceType: number, entries: readonly ConfigEntry[], stored: Configs): ConfigEntry[];
}

/** The effective configuration: the broker's static config plus the dynamic configs from the metadata. */
export class ConfigView {
  readonly #config: BrokerConfig;
  readonly #loggers: Pick<LoggerLevels, 'levels'>;
  readonly #logger: Logger;
  readonly #dialect: ConfigDialect | undefined;
  /** The cached effective configuration. It is rebuilt only after changes. */
  #current: (DynamicConfigs & { readonly applied: AppliedConfigs }) | undefined;
  #image: () => MetadataImage | undefined = () => undefined;

  constructor(config: BrokerConfig, loggers: Pick<LoggerLevels, 'levels'>, logger: Logger, dialect?: ConfigDialect) {
    this.#dialect = dialect;
    this.#config = config;
    this.#loggers = loggers;
    this.#logger = logger;
  }

  /** Starts applying the dynamic configs from the metadata image. */
  follow(image: () => MetadataImage): void {
    this.#image = image;
  }

  get controllerConfig(): ControllerConfig {
    const { defaultReplicationFactor } = this.#config;
    return {
      ...this.#config,
      defaultReplicationFactor: this.#config.original(DEFAULT_REPLICAS) === undefined ? null : defaultReplicationFactor,
      isMinIsrSet: this.#config.original(MIN_ISR) !== undefined,
      leaderImbalanceCheckIntervalMs: this.#config.autoLeaderRebalanceEnable
        ? this.#config.leaderImbalanceCheckIntervalSeconds * 1000
        : null,
      keepsLastCopies: hasSafeguard(this.#config, 'last-copies'),
      growingTopics: growingTopics(this.#config),
      validateConfigs: (resourceType, name, configs, before) =>
        this.#validate(resourceType, name, this.#dialect?.check(resourceType, configs) ?? configs, before),
      newTopicConfigs: (name, wanted) => this.#newTopicOverrides(name, wanted),
      // A schema registry needs its records in one order.
      hasOnePartition: (name) => isProtectedTopic(this.#config, name) && !holdsBrokerState(name),
      storedTopicDefault: (name, key, change) => storedTopicDefault(this.current(), name, key, change),
      isListConfig: (resourceType, key) => catalogueKey(resourceType, key)?.type === 'LIST',
      defaultConfig: (resourceType, key) => {
        const { settings } = this.#config;
        if (resourceType === ConfigResourceType.BROKER) return settings.text(key) ?? undefined;
        return findTopicKey(key) === undefined ? undefined : (topicDefault(settings, key) ?? undefined);
      },
    };
  }

  /**
   * Returns a topic's log configuration. Topics with identical configs share one object to save memory, since a broker
   * can have thousands of logs.
   */
  logConfig(topic: string): LogConfig {
    const { config: current, logConfigs } = this.#dynamic();
    const stored = this.#configsOf(ConfigResourceType.TOPIC, topic);
    const corrections = configCorrections(current, topic, stored);
    const changes = [...this.#equivalents(topic), ...corrections];
    const overrides = changes.length === 0 ? stored : new Map([...stored, ...changes]);
    // Clients cache a schema ID forever, so a power failure must not make the registry issue it again.
    const own = topic === current.schemaRegistryTopic ? new Map([['flush.messages', '1'], ...overrides]) : overrides;
    const config = getOrInsert(logConfigs, own, () => this.#logConfigWith(own));
    // Like Apache Kafka, accept but ignore `remote.storage.enable` on internal topics.
    if (config.tiering === null || !holdsBrokerState(topic)) return config;
    return this.#logConfigWith(new Map([...own, [REMOTE_STORAGE_ENABLE, 'false']]));
  }

  #logConfigWith(overrides: Configs): RecordRules['config'] {
    const config = logConfigFor(this.current(), overrides, this.#derivesMinIsr());
    return this.#dialect === undefined ? config : { ...config, ignoresScheduleHeaders: true };
  }

  #equivalents(topic: string): Configs {
    const image = this.#image();
    if (this.#dialect === undefined || image === undefined) return NO_OVERRIDES;
    return this.#dialect.equivalents(storedConfigs(image, ConfigResourceType.TOPIC, topic));
  }

  /** The system topics whose stored configs would delete their contents, with the values that apply instead. */
  correctedTopics(): { readonly topic: string; readonly corrections: Configs }[] {
    const current = this.current();
    return [...new Set([...systemTopicNames(), current.schemaRegistryTopic])]
      .filter((topic) => this.#image()?.topicsByName.has(topic))
      .flatMap((topic) => {
        const stored = this.#configsOf(ConfigResourceType.TOPIC, topic);
        const corrections = configCorrections(current, topic, stored);
        // Brokers create `__share_group_state` without a size limit of its own, so inheriting one is nobody's mistake.
        const isWrong = [...corrections.keys()].some((key) => key !== 'retention.bytes' || stored.has(key));
        return isWrong ? { topic, corrections } : [];
      });
  }

  #newTopicOverrides(topic: string, wanted: Configs): Configs {
    const current = this.current();
    if (!isProtectedTopic(current, topic)) return newTopicOverrides(current, topic, wanted);
    const configs = new Map([...systemTopicConfigs(current, topic), ...wanted]);
    // An invalid value gets its usual error, instead of being replaced.
    validateTopicConfigs(current, this.#dialect?.check(ConfigResourceType.TOPIC, configs) ?? configs, { topic });
    return new Map([...configs, ...configCorrections(current, topic, configs)]);
  }

  /** Whether this broker derives the minimum ISR of topics that do not set their own. */
  #derivesMinIsr(): boolean {
    const image = this.#image();
    const isChosen =
      hasMinIsrOfOne(this.#config) || (image !== undefined && isMinIsrChosen(image, this.#config.nodeId));
    return this.current().samsaSafeMinInsyncReplicas && !isChosen;
  }

  /**
   * Reports a derived minimum ISR as the default, if it holds for all partitions under each possible leader.
   * @param brokerIds the brokers that may lead the partitions
   */
  #withDerivedMinIsr(
    entries: ConfigEntry[],
    partitions: readonly Replicas[],
    brokerIds: Iterable<number>,
  ): ConfigEntry[] {
    const image = this.#image();
    const derivesMinIsr = image !== undefined && allDeriveMinIsr(image, [...new Set(brokerIds)]);
    const config = { minInsyncReplicas: this.current().minInsyncReplicas, derivesMinIsr };
    const [first] = partitions;
    if (first === undefined || !partitions.every((each) => hasDerivedMinIsr(config, each))) return entries;

    const value = String(effectiveMinIsr(config, first));
    const derived = { name: MIN_ISR, value, source: ConfigSource.DEFAULT_CONFIG };
    return entries.map((entry) => {
      if (entry.name !== MIN_ISR) return entry;
      const own = entry.synonyms.find(({ source }) => source === ConfigSource.TOPIC_CONFIG);
      if (own !== undefined) return { ...entry, synonyms: [own, derived] };
      return { ...entry, value, configSource: derived.source, isDefault: true, synonyms: [derived] };
    });
  }

  /**
   * The rate limit for moving replicas between log directories, as set by `kafka-reassign-partitions
   * --replica-alter-log-dirs-throttle`. It cannot be set as a static config.
   */
  logDirMoveBytesPerSecond(): number {
    const altered = this.#dynamic().broker.get('replica.alter.log.dirs.io.max.bytes.per.second');
    return altered === undefined ? Number.POSITIVE_INFINITY : Math.max(Number(altered), 1);
  }

  /**
   * The replication rate limit, as set by `kafka-reassign-partitions --throttle` for this broker or for the whole
   * cluster.
   */
  replicationBytesPerSecond(role: 'leader' | 'follower'): number {
    const key = `${role}.replication.throttled.rate`;
    const { broker, clusterDefault } = this.#dynamic();
    return Number(broker.get(key) ?? clusterDefault.get(key) ?? Number.POSITIVE_INFINITY);
  }

  /** The keys of all dynamic configs, per-broker and cluster-wide. */
  alteredKeys(): ReadonlySet<string> {
    const { broker, clusterDefault } = this.#dynamic();
    return new Set([...clusterDefault.keys(), ...broker.keys()]);
  }

  isCordoned(logDir: string): boolean {
    return this.current().cordonedLogDirs.includes(logDir);
  }

  cleanerConfig(): CleanerConfig {
    return cleanerConfig(this.current().settings);
  }

  /**
   * Returns the DescribeConfigs entries for a resource. Throws `KafkaError` if the resource does not exist or its type
   * is unknown.
   */
  describe(resourceType: number, name: string): ConfigEntry[] {
    const entries = this.#describe(resourceType, name);
    const image = this.#image();
    // The empty name lists only the cluster-wide defaults that are set.
    if (this.#dialect === undefined || image === undefined || name === '') return entries;
    return this.#dialect.describe(resourceType, entries, storedConfigs(image, resourceType, name));
  }

  #describe(resourceType: number, name: string): ConfigEntry[] {
    switch (resourceType) {
      case ConfigResourceType.TOPIC:
        return this.#describeTopic(name);
      case ConfigResourceType.BROKER:
        if (name === '') {
          const dynamic = this.#dynamic();
          return describeClusterConfigs(dynamic).filter((entry) => !isPlaceholder(dynamic.clusterDefault, entry.name));
        }
        this.#checkOwnId(name);
        return this.#withAdaptedDefaults(
          this.#described(resourceType, NO_OVERRIDES, (_, dynamic) => describeBrokerConfigs(this.#config, dynamic)),
        );
      case ConfigResourceType.BROKER_LOGGER:
        this.#checkOwnId(name);
        return describeLoggers(this.#loggers.levels());
      case ConfigResourceType.CLIENT_METRICS:
        if (name === '') {
          throw new KafkaError(
            'INVALID_REQUEST',
            'The client metrics subscription has no name. Name the one to describe.',
          );
        }
        return this.#described(resourceType, this.#configsOf(resourceType, name), describeClientMetricsConfigs);
      case ConfigResourceType.GROUP:
        if (name === '') throw new KafkaError('INVALID_REQUEST', 'The group ID is empty. Name the group to describe.');
        return this.#described(resourceType, this.#configsOf(resourceType, name), (own, dynamic) =>
          describeGroupConfigs(this.#config, own, dynamic),
        );
      default:
        throw new KafkaError(
          'INVALID_REQUEST',
          `Cannot describe '${abridged(name)}': resources of type ${resourceType} have no configs. Use a topic, a broker, a broker's loggers, a group or a client metrics subscription.`,
        );
    }
  }

  describeNewTopic(
    name: string,
    wanted: readonly { readonly name: string; readonly value: string | null }[],
    replicationFactor: number,
  ): ConfigEntry[] {
    const named = new Map<string, string>(this.#image()?.configs(ConfigResourceType.TOPIC, name) ?? []);
    for (const { name: key, value } of wanted) if (value !== null) named.set(key, value);
    const overrides = this.#newTopicOverrides(name, named);
    const partition = { replicas: Array.from({ length: replicationFactor }, (_, id) => id), addingReplicas: [] };
    const brokerIds = this.#image()?.brokers.keys() ?? [];
    const current = this.#dialect?.check(ConfigResourceType.TOPIC, overrides) ?? overrides;
    const known = new Map([...overrides].filter(([key]) => current.has(key)));
    const entries = this.#withDerivedMinIsr(this.#describeOverrides(known), [partition], brokerIds);
    return this.#dialect?.describe(ConfigResourceType.TOPIC, entries, overrides) ?? entries;
  }

  #describeOverrides(overrides: Configs): ConfigEntry[] {
    if (overrides.size === 0) return this.#describedTopic(NO_OVERRIDES);
    // Return the overrides verbatim. Only DescribeConfigs normalizes values, for example 0 to 0.0.
    return describeTopicConfigs(this.#config, overrides, this.#dynamic()).map((entry) =>
      entry.isSensitive || entry.isDefault ? entry : { ...entry, value: overrides.get(entry.name) ?? entry.value },
    );
  }

  /** Reports the defaults that depend on the size of the cluster with the values that they have now. */
  #withAdaptedDefaults(entries: ConfigEntry[]): ConfigEntry[] {
    const image = this.#image();
    if (image === undefined) return entries;
    const adapted = adaptedDefaults(this.#config, image);
    return entries.map((entry) => {
      if (!entry.isDefault || !adapted.has(entry.name)) return entry;
      const value = String(adapted.get(entry.name));
      return { ...entry, value, synonyms: entry.synonyms.map((synonym) => ({ ...synonym, value })) };
    });
  }

  #checkOwnId(name: string): void {
    if (!/^[+-]?\d+$/.test(name)) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `'${abridged(name)}' is not a broker ID. Use a node.id, such as ${this.#config.nodeId}.`,
      );
    }
    if (Number(name) !== this.#config.nodeId) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `This is node ${this.#config.nodeId}. Send the request for the configs of node ${abridged(name)} to that node.`,
      );
    }
  }

  #validate(
    resourceType: number,
    name: string,
    configs: ReadonlyMap<string, string>,
    before: ReadonlyMap<string, string> = NO_OVERRIDES,
  ): void {
    switch (resourceType) {
      case ConfigResourceType.TOPIC:
        validateTopicConfigs(this.current(), configs, { topic: name, before });
        break;
      case ConfigResourceType.BROKER:
        // Skip configs that are meant for another broker. Each broker validates its own configs before it forwards them
        // to the controller.
        if (name !== '' && Number(name) !== this.#config.nodeId) break;
        validateBrokerConfigs(this.current().settings, name, configs);
        this.#checkRunnable(name, configs, before);
        break;
      case ConfigResourceType.GROUP:
        validateGroupConfigs(this.current().settings, configs);
        break;
      case ConfigResourceType.CLIENT_METRICS:
        validateClientMetricsConfigs(configs);
        break;
    }
  }

  #configsOf(resourceType: number, name: string): Configs {
    return this.#image()?.configs(resourceType, name) ?? NO_OVERRIDES;
  }

  #describeTopic(name: string): ConfigEntry[] {
    const reason = invalidTopicName(name);
    if (reason !== undefined) throw new KafkaError('INVALID_TOPIC_EXCEPTION', reason);
    const image = this.#image();
    const topic = image?.topicsByName.get(name);
    if (image === undefined || topic === undefined) {
      throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${name}`);
    }
    const entries = this.#describedTopic(image.configs(ConfigResourceType.TOPIC, name));
    const partitions = [...topic.partitions.values()];
    const brokerIds = partitions.flatMap(({ replicas }) => replicas);
    return this.#withDerivedMinIsr(entries, partitions, brokerIds);
  }

  #describedTopic(configs: Configs): ConfigEntry[] {
    return this.#described(ConfigResourceType.TOPIC, configs, (own, dynamic) =>
      describeTopicConfigs(this.#config, own, dynamic),
    );
  }

  #described(
    resourceType: number,
    own: Configs,
    describe: (own: Configs, dynamic: DynamicConfigs) => ConfigEntry[],
  ): ConfigEntry[] {
    const dynamic = this.#dynamic();
    if (own.size > 0) return describe(own, dynamic);
    return getOrInsert(dynamic.descriptions, resourceType, () => describe(own, dynamic));
  }

  /** The dynamic configs that this broker applies. */
  #dynamic(): AppliedConfigs {
    const broker = this.#configsOf(ConfigResourceType.BROKER, String(this.#config.nodeId));
    const clusterDefault = this.#configsOf(ConfigResourceType.BROKER, '');
    const last = this.#current;
    if (last?.broker === broker && last.clusterDefault === clusterDefault) return last.applied;
    const applied = { ...this.#apply({ broker, clusterDefault }), logConfigs: new WeakMap(), descriptions: new Map() };
    this.#current = { broker, clusterDefault, applied };
    return applied;
  }

  /** The broker's static configuration with all dynamic configs applied. */
  current(): BrokerConfig {
    return this.#dynamic().config;
  }

  /**
   * The stored values of this broker, or the cluster-wide ones if `name` is empty, that are ignored because the broker
   * cannot run with them.
   */
  conflicts(name: string): readonly UnusableConfig[] {
    return this.#dynamic().conflicts[name === '' ? 'clusterDefault' : 'broker'];
  }

  /**
   * Returns the broker configuration with `altered` applied. Throws `ConfigError` if the result is invalid for the
   * broker or for its topics.
   */
  #with(altered: ReadonlyMap<string, string>): BrokerConfig {
    const config = buildBrokerConfig(this.#config.settings.with(altered), this.#config.clusterId);
    logConfigFor(config, NO_OVERRIDES);
    return config;
  }

  /** Applies the dynamic configs. As in Kafka, an invalid one must not prevent the broker from starting. */
  #apply(dynamic: DynamicConfigs): Omit<AppliedConfigs, 'logConfigs' | 'descriptions'> {
    const altered = new Map([...dynamic.clusterDefault, ...dynamic.broker]);
    const conflicts = { broker: [], clusterDefault: [] };
    try {
      return { ...dynamic, conflicts, config: altered.size === 0 ? this.#config : this.#with(altered) };
    } catch {
      const cluster = this.#withoutConflicts(dynamic.clusterDefault, NO_OVERRIDES);
      const own = this.#withoutConflicts(dynamic.broker, cluster.usable);
      return {
        broker: own.usable,
        clusterDefault: cluster.usable,
        conflicts: { broker: own.unusable, clusterDefault: cluster.unusable },
        config: this.#with(new Map([...cluster.usable, ...own.usable])),
      };
    }
  }

  /** Adds `configs` to `base` one at a time, and skips those that the broker cannot run with. */
  #withoutConflicts(configs: Configs, base: Configs): CheckedConfigs {
    const usable = new Map<string, string>();
    const errors = new Map<string, unknown>();
    // Try twice, because a value may depend on one that is stored after it.
    for (const [key, value] of [...configs, ...configs]) {
      if (usable.has(key)) continue;
      try {
        this.#with(new Map([...base, ...usable, [key, value]]));
        usable.set(key, value);
        errors.delete(key);
      } catch (err) {
        errors.set(key, err);
      }
    }

    for (const [key, err] of errors) {
      this.#logger.error(
        { err, key },
        `the value of ${key} in the metadata is invalid for this broker and was ignored`,
      );
    }
    return { usable, unusable: Array.from(errors, ([key, err]) => ({ key, reason: toKafkaError(err).message })) };
  }

  /** Returns the settings that this broker would have if the given config changes were applied. */
  settingsAfter({ changes, replacesAll }: ListenerConfigChanges): Settings {
    const { broker, clusterDefault } = this.#dynamic();
    const altered = new Map([...clusterDefault, ...(replacesAll ? [] : broker)]);
    for (const [key, value] of changes) {
      if (value === null) altered.delete(key);
      else altered.set(key, value);
    }
    return this.#config.settings.with(altered);
  }

  /** Throws if a broker cannot run with these configs. */
  #checkRunnable(name: string, configs: Configs, before: Configs): void {
    const fixed = RESTART_REQUIRED.find(
      (key) => configs.has(key) && ![before.get(key), this.#config.original(key)].includes(configs.get(key)),
    );
    if (fixed !== undefined) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `Samsa cannot update ${fixed} dynamically; set it in the broker configuration and restart`,
      );
    }
    // A stored value that is already ignored must not block other changes, such as the repair of a second one.
    const wanted = new Map(configs);
    for (const { key } of this.conflicts(name)) if (configs.get(key) === before.get(key)) wanted.delete(key);

    const { broker, clusterDefault } = this.#dynamic();
    try {
      this.#with(name === '' ? new Map([...wanted, ...broker]) : new Map([...clusterDefault, ...wanted]));
    } catch (cause) {
      if (!(cause instanceof ConfigError)) throw cause;
      throw new KafkaError('INVALID_REQUEST', cause.message, { cause });
    }
  }
}

function hasMinIsrOfOne(config: BrokerConfig): boolean {
  return config.original(MIN_ISR) !== undefined && config.minInsyncReplicas === 1;
}

/** Whether a broker with this static configuration derives the minimum ISR, unless a dynamic config says otherwise. */
export function offersDerivedMinIsr(config: BrokerConfig): boolean {
  return config.samsaSafeMinInsyncReplicas && !hasMinIsrOfOne(config);
}

function catalogueKey(resourceType: number, key: string): { readonly type: string } | undefined {
  if (resourceType === ConfigResourceType.TOPIC) return findTopicKey(key);
  // Kafka does not treat group and client metrics configs as lists, so they do not support APPEND.
  return resourceType === ConfigResourceType.BROKER ? findBrokerKey(key) : undefined;
}

function topicDefault(settings: Settings, key: string): string | null {
  return brokerDefault(settings, key as Parameters<typeof brokerDefault>[1]);
}
