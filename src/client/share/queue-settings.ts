/** Queue settings are stored as share group configs, so they apply to workers in any language. */

import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { RESOLVED_TOPIC_SUFFIX, reservedNameProblem } from '../../../protocol/samsa/dead-letters.ts';
import {
  COPY_DEAD_LETTERS,
  DEAD_LETTER_TOPIC,
  hasQueueConfigs,
  OF_NEW_QUEUES,
} from '../../../protocol/samsa/queues.ts';
import { MAX_SCHEDULE_MS } from '../../../protocol/samsa/scheduling.ts';
import { LIST_CONFIG_RESOURCES } from '../../../protocol/schema/74-list-config-resources.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Cluster } from '../cluster.ts';
import type { Isolation } from '../consume/offsets.ts';
import { ignoring, isError, throwIfFailed, unlessDeleted } from '../errors.ts';
import { alterConfigs, describeConfigs } from '../resources/configs.ts';
import { createTopic } from '../resources/topics.ts';
import { FIT_KEYS, fitExistingTopic, jobRetention } from './job-retention.ts';
import { consumedTopics, isShareGroup } from './share-offsets.ts';

export const BACKOFF_MODE = 'share.release.backoff.mode';
const DEAD_LETTERS_ALLOWED = 'errors.deadletterqueue.group.enable';
const DEAD_LETTER_PREFIX = 'errors.deadletterqueue.topic.name.prefix';
/** Topic names have at most 249 characters, and the topic of resolved letters adds a suffix. */
export const MAX_DEAD_LETTER_NAME = 249 - RESOLVED_TOPIC_SUFFIX.length;
/** How many times, and at what interval, to check whether a broker has applied a config change. */
const CHECKS = 50;
const CHECK_INTERVAL_MS = 20;

/**
 * How a queue delivers and retries messages.
 * @example queue('emails', { attempts: 3, deadLetterTopic: 'dlq.emails' });
 */
export interface QueueSettings {
  /**
   * Where the queue starts in a partition that it has never read (`share.auto.offset.reset`). Default: `earliest`.
   */
  readonly startAt?: 'earliest' | 'latest' | undefined;
  /** The number of delivery attempts before a message is dead-lettered or archived (`share.delivery.count.limit`). Default: 5. Values outside 2 to 10 require Samsa. */
  readonly attempts?: number | undefined;
  /**
   * How long a message stays locked to an unresponsive worker (`share.record.lock.duration.ms`). Brokers allow 15,000
   * to 60,000. Default: 30,000.
   */
  readonly lockMs?: number | undefined;
  /**
   * The delay before the second attempt, doubled for each further attempt (`share.release.backoff.ms`). Default:
   * 1,000. Values above 0 require Samsa.
   */
  readonly retryDelayMs?: number | undefined;
  /** The maximum retry delay (`share.release.backoff.max.ms`). Default: 60,000. */
  readonly maxRetryDelayMs?: number | undefined;
  /**
   * The topic for messages that were rejected or ran out of attempts. Its name must start with `dlq.`. Default: `dlq.`
   * and the queue's name. With `''`, they are discarded, which Apache Kafka before 4.4 requires.
   */
  readonly deadLetterTopic?: string | undefined;
  /**
   * The isolation level (`share.isolation.level`). Default: `read_committed`, which skips aborted transactions.
   */
  readonly isolation?: Isolation | undefined;
}

/** The group config key for each setting. */
export const CONFIG_OF = {
  startAt: 'share.auto.offset.reset',
  attempts: 'share.delivery.count.limit',
  lockMs: 'share.record.lock.duration.ms',
  retryDelayMs: 'share.release.backoff.ms',
  maxRetryDelayMs: 'share.release.backoff.max.ms',
  deadLetterTopic: DEAD_LETTER_TOPIC,
  isolation: 'share.isolation.level',
} as const satisfies Record<keyof QueueSettings, string>;

/**
 * Settings that may exceed the range that brokers allow by default. An out-of-range value is stored under `key` and
 * applied by Samsa's workers. The standard Kafka config is set to the closest allowed value, for the benefit of other
 * clients.
 */
const LONG_SETTINGS = [
  { setting: 'attempts', key: 'samsa.retry.attempts', least: 1, min: 2, max: 10 },
  { setting: 'retryDelayMs', key: 'samsa.retry.delay.ms', least: 0, min: 0, max: 60_000 },
  { setting: 'maxRetryDelayMs', key: 'samsa.retry.max.delay.ms', least: 0, min: 0, max: 60_000 },
] as const;

export const RETRY_POLICY_KEYS = [
  BACKOFF_MODE,
  ...LONG_SETTINGS.flatMap(({ setting, key }) => [CONFIG_OF[setting], key]),
];

export interface RetryPolicy {
  /**
   * Whether the number of attempts or the retry delays exceed the broker's limits, in which case the worker has to
   * enforce the policy itself.
   */
  readonly isLong: boolean;
  readonly attempts: number;
  readonly firstMs: number;
  readonly maxMs: number;
}

/**
 * Derives the retry policy from a group's configs.
 * @param configs the group's values for `RETRY_POLICY_KEYS`
 */
export function retryPolicyOf(
  configs: readonly { readonly name: string; readonly value: string | null }[],
): RetryPolicy {
  const text = (key: string) => configs.find(({ name }) => name === key)?.value ?? undefined;
  const [attempts, delayMs, maxDelayMs] = LONG_SETTINGS.map(
    ({ setting, key }) => text(key) ?? text(CONFIG_OF[setting]),
  );
  const [longAttempts, longDelay, longMax] = LONG_SETTINGS.map(({ key }) => text(key) !== undefined);
  const mode = text(BACKOFF_MODE) ?? 'off';
  const firstMs = mode === 'off' ? 0 : Number(delayMs ?? 2000);
  const maxMs = Math.max(Number(maxDelayMs ?? 60_000), longDelay && !longMax ? firstMs : 0);
  return {
    isLong: Boolean(longAttempts || longDelay || longMax),
    attempts: Number(attempts ?? 5),
    firstMs,
    maxMs: mode === 'fixed' ? Math.min(firstMs, maxMs) : maxMs,
  };
}

/** The values that turn a queue's safeguards off, and that a group has anyway unless somebody has set others. */
const KAFKA_DEFAULTS: ReadonlyMap<string, string> = new Map([
  [CONFIG_OF.deadLetterTopic, ''],
  [CONFIG_OF.startAt, 'latest'],
  [BACKOFF_MODE, 'off'],
]);

/** Whether the error is Apache Kafka's for a backoff config. */
export function lacksBackoff(failure: unknown): boolean {
  return failure instanceof KafkaError && /^Unknown group config name: share\.release/.test(failure.message);
}

/** Brokers omit the configs for backoff and long retries unless they are set. */
export function describeQueueConfigs(cluster: Cluster, name: string): ReturnType<typeof describeConfigs> {
  const keys = [...Object.values(CONFIG_OF), BACKOFF_MODE, COPY_DEAD_LETTERS, ...LONG_SETTINGS.map(({ key }) => key)];
  return describeConfigs(cluster, { type: ConfigResourceType.GROUP, name }, { keys });
}

/** Whether a group's configs appear to have been written for a queue, rather than for a plain share group. */
export function isQueue(configs: readonly { readonly name: string; readonly configSource: number }[]): boolean {
  const own = configs.filter(({ configSource }) => configSource === ConfigSource.GROUP_CONFIG);
  return hasQueueConfigs(new Set(own.map(({ name }) => name)));
}

/**
 * Writes any settings that the group does not have yet. A new group also gets Samsa's defaults, unless those configs
 * are already set. Rejects with INVALID_CONFIG, or with GROUP_AUTHORIZATION_FAILED if the user may not write the given
 * settings. Calls `warn` if only the defaults of a new group cannot be written.
 * @param topics the queue's topics, whose retention a new dead-letter topic inherits. Default: the topic with
 * the queue's name, and the topics that the queue has consumed.
 */
export async function prepareQueue(
  cluster: Cluster,
  groupId: string,
  settings: QueueSettings,
  warn: (warning: KafkaError) => void,
  topics?: readonly string[],
): Promise<void> {
  const wanted = configsOf(settings);
  const isNew = !(await isShareGroup(cluster, groupId));
  const defaults = (isNew ? OF_NEW_QUEUES : []).filter(([name]) => !wanted.has(name));
  if (wanted.size === 0 && defaults.length === 0) return;

  if (settings.deadLetterTopic) {
    const sources = topics ?? [groupId, ...(isNew ? [] : await consumedTopics(cluster, groupId))];
    await prepareDeadLetters(cluster, settings.deadLetterTopic, sources);
  }

  const resource = { type: ConfigResourceType.GROUP, name: groupId };
  const changes = new Map(wanted);
  /** Configs set by another client, possibly a worker starting concurrently. */
  const recent = new Map<string, string>();
  // A user who may not even read the configs can still accept Kafka's defaults.
  let needsPermission = [...wanted].some(([name, value]) => KAFKA_DEFAULTS.get(name) !== value);

  try {
    const current = new Map((await describeQueueConfigs(cluster, groupId)).map((config) => [config.name, config]));
    for (const [name, value] of wanted) {
      if (current.get(name)?.configSource === ConfigSource.GROUP_CONFIG && current.get(name)?.value === value) {
        changes.delete(name);
      }
    }
    // Dead letters are already off on brokers that do not have them.
    if (settings.deadLetterTopic === '' && !current.has(CONFIG_OF.deadLetterTopic)) {
      changes.delete(CONFIG_OF.deadLetterTopic);
    }
    needsPermission = [...changes].some(
      ([name, value]) =>
        KAFKA_DEFAULTS.get(name) !== value || current.get(name)?.configSource === ConfigSource.GROUP_CONFIG,
    );

    for (const [name, value] of defaults) {
      if (current.get(name)?.configSource !== ConfigSource.GROUP_CONFIG) changes.set(name, value);
    }
    for (const [name] of isNew ? OF_NEW_QUEUES : []) {
      const config = current.get(name);
      if (config?.configSource === ConfigSource.GROUP_CONFIG && config.value !== null) recent.set(name, config.value);
    }

    const outdated = LONG_SETTINGS.filter(
      ({ setting, key }) =>
        settings[setting] !== undefined &&
        !wanted.has(key) &&
        current.get(key)?.configSource === ConfigSource.GROUP_CONFIG,
    ).map(({ key }) => ({ name: key, value: null }));
    needsPermission ||= outdated.length > 0;
    const write = async (): Promise<void> => {
      const operations = [...changes].map(([name, value]) => ({ name, value }));
      if (operations.length + outdated.length > 0) await alterConfigs(cluster, resource, [...operations, ...outdated]);
    };
    await write().catch((failure: unknown) => {
      // Backoff is already off on brokers that do not have it.
      if (settings.retryDelayMs !== 0 || !lacksBackoff(failure)) throw failure;
      changes.delete(BACKOFF_MODE);
      return write();
    });
  } catch (cause) {
    // These two messages are Apache Kafka's. Samsa knows both configs.
    if (cause instanceof KafkaError && cause.message.startsWith('Unknown group config name: samsa.retry')) {
      const fix = 'use 2 to 10 attempts, and omit maxRetryDelayMs and retryDelayMs';
      throw new KafkaError(cause.error, `retry settings beyond Apache Kafka's limits require Samsa: ${fix}`, { cause });
    }
    if (cause instanceof KafkaError && lacksBackoff(cause)) {
      const fix = 'omit maxRetryDelayMs and retryDelayMs';
      throw new KafkaError(cause.error, `this cluster does not support retry delays: ${fix}`, { cause });
    }
    if (isError(cause, 'INVALID_CONFIG')) throw withOptionNames(cause);

    if (!isError(cause, 'GROUP_AUTHORIZATION_FAILED')) throw cause;
    const lack = `this user lacks the permissions DescribeConfigs and AlterConfigs for group ${groupId}`;
    if (needsPermission) {
      throw new KafkaError(cause.error, `the queue's settings cannot be written: ${lack}`, { cause });
    }
    if (isNew) warn(new KafkaError(cause.error, `the new queue's defaults cannot be written: ${lack}`, { cause }));
    return;
  }

  const awaited = new Map([...recent, ...changes]);
  if (awaited.size > 0) await untilBrokersHave(cluster, groupId, awaited);
}

/**
 * Gives a queue that has never had a worker the configs of a new queue, so that retention keeps its jobs until one
 * starts (ADR 0335). Leaves an existing share group as it is.
 */
export async function declareQueue(
  cluster: Cluster,
  groupId: string,
  { startAt, isolation }: QueueSettings,
): Promise<void> {
  if (isQueue(await describeQueueConfigs(cluster, groupId)) || (await isShareGroup(cluster, groupId))) return;
  await prepareQueue(cluster, groupId, { startAt, isolation }, () => {});
}

/**
 * Whether a name that has no group belongs to a queue that awaits its first worker: it has the configs of a queue, and a
 * topic. False if the user may not see both.
 */
export async function isDeclaredQueue(cluster: Cluster, name: string): Promise<boolean> {
  if ((await cluster.metadata([name])).topics[0]?.errorCode !== ErrorCode.NONE) return false;
  // Older versions of Apache Kafka have no group configs.
  const configs = await describeQueueConfigs(cluster, name).catch(
    ignoring('GROUP_AUTHORIZATION_FAILED', 'INVALID_REQUEST'),
  );
  return isQueue(configs ?? []);
}

/**
 * The queues that await their first worker.
 * @param groups the groups that exist
 * @param candidates the names to check if the user lacks DescribeConfigs on the cluster, which a search needs
 */
export async function declaredQueues(
  cluster: Cluster,
  groups: readonly { readonly groupId: string }[],
  candidates: Iterable<string> = [],
): Promise<string[]> {
  const link = await cluster.any();
  if ((link.versionOf(LIST_CONFIG_RESOURCES[0]) ?? 0) < 1) return [];
  const response = await link.send(LIST_CONFIG_RESOURCES, { resourceTypes: [ConfigResourceType.GROUP] });
  const isDenied = response.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
  if (!isDenied) throwIfFailed(response, 'listing group configs');

  const groupIds = new Set(groups.map(({ groupId }) => groupId));
  const queues: string[] = [];
  for (const name of isDenied ? candidates : response.configResources.map(({ resourceName }) => resourceName)) {
    if (!groupIds.has(name) && (await isDeclaredQueue(cluster, name))) queues.push(name);
  }
  return queues;
}

/**
 * Removes the group configs that `prepareQueue` wrote, because deleting the group does not remove them. Does nothing if
 * the user lacks permission. It also does nothing if the configs do not appear to have been written for a queue,
 * because other clients would skip records if their `share.auto.offset.reset` were removed.
 * @returns whether it removed them
 */
export async function removeQueueSettings(cluster: Cluster, groupId: string): Promise<boolean> {
  const resource = { type: ConfigResourceType.GROUP, name: groupId };
  try {
    const configs = await describeQueueConfigs(cluster, groupId);
    if (!isQueue(configs)) return false;
    const removals = configs
      .filter(({ configSource }) => configSource === ConfigSource.GROUP_CONFIG)
      .map(({ name }) => ({ name, value: null }));
    await alterConfigs(cluster, resource, removals);
    return true;
  } catch (error) {
    if (!isError(error, 'GROUP_AUTHORIZATION_FAILED')) throw error;
    return false;
  }
}

/** Replaces the group config keys in a broker's error message with the names of the corresponding queue options. */
function withOptionNames(cause: KafkaError): KafkaError {
  let { message } = cause;
  for (const [setting, key] of Object.entries(CONFIG_OF)) {
    message = message.replaceAll(`configuration ${key}`, setting).replaceAll(key, setting);
  }
  // Brokers check the config's absolute minimum first, but the range that they allow usually starts higher.
  message = message.replace(
    // The first form is Samsa's, and the second is Apache Kafka's.
    /^lockMs=(\S+) is not allowed: it is too small.*|^Invalid value (\S+) for lockMs: Value must be at least \d+/,
    'lockMs must be in the range that the brokers allow (15000 to 60000 by default), not $1$2',
  );
  return new KafkaError(cause.error, message, { cause });
}

function configsOf(settings: QueueSettings): Map<string, string> {
  const given = new Map<string, string | number | undefined>(Object.entries(settings));
  const configs = new Map<string, string>();
  for (const [setting, name] of Object.entries(CONFIG_OF)) {
    if (given.get(setting) !== undefined) configs.set(name, String(given.get(setting)));
  }
  for (const { setting, key, least, min, max } of LONG_SETTINGS) {
    const value = settings[setting];
    if (value === undefined) continue;
    if (!Number.isInteger(value) || value < least || value > MAX_SCHEDULE_MS) {
      const message = `${setting} must be an integer from ${least} to ${MAX_SCHEDULE_MS}, not ${value}`;
      throw new KafkaError('INVALID_CONFIG', message);
    }
    if (value >= min && value <= max) continue;
    configs.set(key, String(value));
    configs.set(CONFIG_OF[setting], String(Math.min(Math.max(value, min), max)));
  }
  if (settings.retryDelayMs !== undefined) {
    configs.set(BACKOFF_MODE, settings.retryDelayMs === 0 ? 'off' : 'exponential');
  }
  if (settings.retryDelayMs === 0) configs.delete(CONFIG_OF.retryDelayMs);
  // Without this config, a dead letter contains only headers, not the original key and value.
  if (settings.deadLetterTopic) configs.set(COPY_DEAD_LETTERS, 'true');
  return configs;
}

/**
 * Validates the dead-letter topic up front: if it is unsuitable, Samsa holds the failed messages, and Kafka drops them.
 * An existing ordinary topic becomes a dead-letter topic.
 */
export async function prepareDeadLetters(cluster: Cluster, name: string, sources: readonly string[]): Promise<void> {
  const problem = reservedNameProblem(name);
  if (problem !== undefined) throw new KafkaError('INVALID_CONFIG', `deadLetterTopic '${name}': ${problem}`);
  await checkPrefix(cluster, name);
  const resource = { type: ConfigResourceType.TOPIC, name };
  const { topics } = await cluster.metadata([name]);
  if (topics[0]?.errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION || name.length > MAX_DEAD_LETTER_NAME) {
    const rule = `use at most ${MAX_DEAD_LETTER_NAME} letters, digits, periods, underscores and hyphens`;
    throw new KafkaError('INVALID_CONFIG', `deadLetterTopic '${name}' is not a valid topic name: ${rule}`);
  }
  const keys = [DEAD_LETTERS_ALLOWED, ...FIT_KEYS];
  // Metadata does not reveal whether the topic exists to a user who may only create it and describe its configs.
  const existing =
    topics[0]?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      ? undefined
      : await describeConfigs(cluster, resource, { keys }).catch(unlessDeleted).catch(lacking('DescribeConfigs', name));
  if (existing === undefined) {
    const retention = await jobRetention(cluster, name, sources);
    const created = await createTopic(cluster, { name, configs: { ...retention, [DEAD_LETTERS_ALLOWED]: true } });
    if (created.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw new MissingPermission('Create', name);
    if (created.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) return throwIfFailed(created, `topic ${name}`);
  }
  const configs =
    existing ?? (await describeConfigs(cluster, resource, { keys }).catch(lacking('DescribeConfigs', name)));
  await fitExistingTopic(cluster, { name, role: 'deadLetterTopic' }, configs, sources);
  if (configs.some((config) => config.name === DEAD_LETTERS_ALLOWED && config.value === 'true')) return;
  const change = { name: DEAD_LETTERS_ALLOWED, value: 'true' };
  await alterConfigs(cluster, resource, [change]).catch(lacking('AlterConfigs', name));
}

/** The user lacks a permission on the dead-letter topic. */
export class MissingPermission extends KafkaError {
  readonly permission: string;

  constructor(permission: string, topic: string, options?: ErrorOptions) {
    super('TOPIC_AUTHORIZATION_FAILED', `this user lacks the permission ${permission} for topic ${topic}`, options);
    this.permission = permission;
  }
}

/** A `catch` handler that adds the name of the permission to an authorization error. */
export function lacking(permission: string, topic: string): (cause: unknown) => never {
  return (cause) => {
    throw isError(cause, 'TOPIC_AUTHORIZATION_FAILED') ? new MissingPermission(permission, topic, { cause }) : cause;
  };
}

/** The prefix that the brokers require of dead-letter topics, or an empty string if the user may not read it. */
export async function deadLetterPrefix(cluster: Cluster): Promise<string> {
  const { brokers } = await cluster.metadata([]);
  const broker = { type: ConfigResourceType.BROKER, name: String(brokers[0]?.nodeId) };
  const found = await describeConfigs(cluster, broker, { keys: [DEAD_LETTER_PREFIX] }).catch(
    ignoring('CLUSTER_AUTHORIZATION_FAILED'),
  );
  if (found === undefined) return '';
  if (found.length === 0) {
    throw new KafkaError('UNSUPPORTED_VERSION', 'deadLetterTopic needs Samsa or Apache Kafka 4.4 or later');
  }
  return found[0]!.value ?? '';
}

async function checkPrefix(cluster: Cluster, topic: string): Promise<void> {
  const prefix = await deadLetterPrefix(cluster);
  if (topic.startsWith(prefix)) return;
  const sentence = `deadLetterTopic must start with ${prefix} on this cluster: use ${prefix}${topic}`;
  throw new KafkaError('INVALID_CONFIG', sentence);
}

/**
 * Waits until all brokers have the configs. Otherwise a leader could initialize a partition at the wrong start offset
 * on the first fetch, and that offset would persist.
 */
export async function untilBrokersHave(
  cluster: Cluster,
  groupId: string,
  configs: ReadonlyMap<string, string>,
): Promise<void> {
  const { brokers } = await cluster.metadata([]);
  const resource = { type: ConfigResourceType.GROUP, name: groupId };
  const check = async (nodeId: number): Promise<void> => {
    for (let count = 0; count < CHECKS; count++) {
      const found = await describeConfigs(cluster, resource, { keys: [...configs.keys()], nodeId });
      if (found.every(({ name, value }) => configs.get(name) === value)) return;
      await sleep(cluster.ports.clock, CHECK_INTERVAL_MS);
    }
  };
  // Ignore brokers that are down: they read the configs at startup.
  await Promise.allSettled(brokers.map(({ nodeId }) => check(nodeId)));
}
