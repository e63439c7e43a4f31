/** Gives a queue a backoff and a dead-letter topic, unless its user has decided otherwise. */

import { ConfigResourceType, ConfigSource, EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { isRetriable, KafkaError } from '../../../protocol/errors.ts';
import { COPY_DEAD_LETTERS } from '../../../protocol/samsa/queues.ts';
import { RETRY_TOPIC_PREFIX, retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import type { Cluster } from '../cluster.ts';
import { offsetsOf } from '../consume/offsets.ts';
import { ignoring, isError, throwIfFailed } from '../errors.ts';
import { alterConfigs } from '../resources/configs.ts';
import { listFeatures } from '../resources/features.ts';
import {
  BACKOFF_MODE,
  CONFIG_OF,
  deadLetterPrefix,
  describeQueueConfigs,
  isQueue,
  lacking,
  lacksBackoff,
  MAX_DEAD_LETTER_NAME,
  MissingPermission,
  prepareDeadLetters,
  prepareQueue,
  type QueueSettings,
  untilBrokersHave,
} from './queue-settings.ts';
import { alterShareOffsets } from './share-offsets.ts';

/** With five attempts, a job survives an outage of 15 seconds. */
const RETRY_DELAY_MS = 1000;
const ACCEPT_LOSS = "To accept their loss, set deadLetterTopic: ''.";
const DEFAULT_PREFIX = 'dlq.';
const FIRST_SHARE_VERSION_WITH_DEAD_LETTERS = 2;

/**
 * Writes the settings and defaults of a queue before a worker joins it. Rejects if the queue would discard failed jobs
 * although nobody has chosen that. Resolves with warnings about lesser defaults that the queue cannot have.
 * @param sources the queue's topics
 */
export async function prepareWorker(
  cluster: Cluster,
  groupId: string,
  settings: QueueSettings,
  sources: readonly string[],
): Promise<KafkaError[]> {
  let unwritten: KafkaError | undefined;
  const onUnwritten = (failure: KafkaError): void => {
    unwritten = failure;
  };
  await prepareQueue(cluster, groupId, settings, onUnwritten, sources).catch((failure: unknown) => {
    throw failure instanceof MissingPermission ? wouldDiscard(failure) : failure;
  });
  if (unwritten === undefined) return applyFailureDefaults(cluster, groupId, settings, sources);

  if (await isConfigured(cluster, groupId)) return [];
  if (settings.deadLetterTopic !== '') throw wouldDiscard(unwritten);
  if (settings.startAt !== 'latest') await startAtEarliest(cluster, groupId, sources);
  return [unwritten];
}

/**
 * Writes the defaults that the queue lacks. Call it after `prepareQueue`. Resolves and rejects like `prepareWorker`.
 * @param sources the queue's topics
 */
export async function applyFailureDefaults(
  cluster: Cluster,
  groupId: string,
  settings: QueueSettings,
  sources: readonly string[],
): Promise<KafkaError[]> {
  const keepsFailed = settings.deadLetterTopic !== '';
  const configs = await describeQueueConfigs(cluster, groupId).catch(async (cause: unknown) => {
    if (!isError(cause, 'GROUP_AUTHORIZATION_FAILED')) throw cause;
    if (!keepsFailed || (await isConfigured(cluster, groupId))) return undefined;
    throw wouldDiscard(groupDenied('DescribeConfigs', groupId, cause));
  });
  if (configs === undefined) return [];

  const warnings: KafkaError[] = [];
  if (settings.retryDelayMs === undefined) {
    await ensureBackoff(cluster, groupId, configs).catch((cause: unknown) => {
      const advice = 'To accept that, set retryDelayMs to 0.';
      warnings.push(withEffect('failed jobs are retried without a delay', lasting(cause), advice));
    });
  }
  if (!keepsFailed) return warnings;

  if (own(configs, CONFIG_OF.deadLetterTopic) === undefined && !isQueue(configs)) {
    return [
      ...warnings,
      withEffect('jobs that keep failing are discarded', plainGroup('deadLetterTopic'), ACCEPT_LOSS),
    ];
  }
  await ensureDeadLetters(cluster, groupId, configs, sources).catch((cause: unknown) => {
    throw wouldDiscard(lasting(cause));
  });
  return warnings;
}

/** Returns a failure that a retry would not fix, and throws any other. */
function lasting(failure: unknown): KafkaError {
  if (!(failure instanceof KafkaError) || isRetriable(failure.error)) throw failure;
  return failure;
}

function withEffect(effect: string, cause: KafkaError, advice: string): KafkaError {
  return new KafkaError(cause.error, `${effect}: ${cause.message.replace(/\.$/, '')}. ${advice}`, { cause });
}

function wouldDiscard(cause: KafkaError): KafkaError {
  return withEffect('the queue cannot keep jobs that keep failing', cause, ACCEPT_LOSS);
}

function groupDenied(permission: string, groupId: string, cause: KafkaError): KafkaError {
  return new KafkaError(cause.error, `this user lacks the permission ${permission} for group ${groupId}`, { cause });
}

/**
 * Whether somebody has decided what becomes of the queue's failed jobs. Asking needs only Describe on the group. Apache
 * Kafka does not tell, which counts as false.
 */
async function isConfigured(cluster: Cluster, groupId: string): Promise<boolean> {
  const body = { groups: [{ groupId, topics: [] }], asksLeader: true };
  const { groups } = await (await cluster.any()).send(DESCRIBE_SHARE_GROUP_OFFSETS, body);
  if (groups[0]?.isConfigured === true) return true;
  const configs = await describeQueueConfigs(cluster, groupId).catch(ignoring('GROUP_AUTHORIZATION_FAILED'));
  return own(configs ?? [], CONFIG_OF.deadLetterTopic) !== undefined;
}

/** Makes a new group read the existing jobs. Unlike the config for that, its offsets need only the permission Read. */
async function startAtEarliest(cluster: Cluster, groupId: string, sources: readonly string[]): Promise<void> {
  const partitions = (await cluster.metadata(sources)).topics.flatMap((found) => {
    throwIfFailed(found, `topic ${found.name}`);
    return found.partitions.map((_, partition) => ({ topic: found.name!, partition }));
  });
  const starts = await offsetsOf(cluster, partitions, EARLIEST_TIMESTAMP);
  const offsets = partitions.map((each, at) => ({ ...each, offset: starts[at]! }));
  // Another worker may have done the same, and joined.
  await alterShareOffsets(cluster, groupId, offsets).catch(ignoring('NON_EMPTY_GROUP'));
}

type Configs = Awaited<ReturnType<typeof describeQueueConfigs>>;

/** The value that the group has set for itself, if any. */
function own(configs: Configs, key: string): string | undefined {
  const found = configs.find(({ name, configSource }) => name === key && configSource === ConfigSource.GROUP_CONFIG);
  return found && (found.value ?? '');
}

async function ensureBackoff(cluster: Cluster, groupId: string, configs: Configs): Promise<void> {
  if (own(configs, BACKOFF_MODE) !== undefined) return;
  if (!isQueue(configs)) throw plainGroup('retryDelayMs');

  const changes = new Map([[BACKOFF_MODE, 'exponential']]);
  if (own(configs, CONFIG_OF.retryDelayMs) === undefined) changes.set(CONFIG_OF.retryDelayMs, String(RETRY_DELAY_MS));
  await writeQueueConfigs(cluster, groupId, changes).catch((cause: unknown) => {
    throw lacksBackoff(cause) ? new KafkaError('UNSUPPORTED_VERSION', 'retry delays need Samsa', { cause }) : cause;
  });
}

async function ensureDeadLetters(
  cluster: Cluster,
  groupId: string,
  configs: Configs,
  sources: readonly string[],
): Promise<void> {
  const chosen = own(configs, CONFIG_OF.deadLetterTopic);
  if (chosen === '') return;

  // At a lower feature level, brokers accept a dead-letter topic and ignore it.
  const { features } = await listFeatures(cluster);
  const level = features.find(({ feature }) => feature === 'share.version')?.level ?? 0;
  if (level < FIRST_SHARE_VERSION_WITH_DEAD_LETTERS) {
    const needed = `Samsa or Apache Kafka 4.4, with share.version=${FIRST_SHARE_VERSION_WITH_DEAD_LETTERS}`;
    throw new KafkaError('UNSUPPORTED_VERSION', `dead letters need ${needed}`);
  }
  if (chosen !== undefined) return isQueue(configs) ? checkChosen(cluster, chosen, sources) : undefined;

  const topic = defaultDeadLetterTopic(groupId, (await deadLetterPrefix(cluster)) || DEFAULT_PREFIX);
  if (sources.includes(topic)) {
    throw new KafkaError('INVALID_CONFIG', `the queue consumes ${topic}, so it needs another deadLetterTopic`);
  }
  await prepareDeadLetters(cluster, topic, sources);

  // Another worker may have stored its own choice while the topic was being created.
  if (own(await describeQueueConfigs(cluster, groupId), CONFIG_OF.deadLetterTopic) !== undefined) return;
  const changes = new Map<string, string>().set(CONFIG_OF.deadLetterTopic, topic).set(COPY_DEAD_LETTERS, 'true');
  await writeQueueConfigs(cluster, groupId, changes).catch(lacking('Create or Write', topic));
}

/**
 * Restores a dead-letter topic that somebody has deleted or replaced. A worker need not have any permission to see the
 * topic. If it then stays unusable, health reports the jobs that wait for it.
 */
async function checkChosen(cluster: Cluster, topic: string, sources: readonly string[]): Promise<void> {
  await prepareDeadLetters(cluster, topic, sources).catch((failure: unknown) => {
    if (!(failure instanceof MissingPermission) || failure.permission !== 'DescribeConfigs') throw failure;
  });
}

export function defaultDeadLetterTopic(queue: string, prefix: string = DEFAULT_PREFIX): string {
  const isUsable = /^[\w.-]+$/.test(queue) && (prefix + queue).length <= MAX_DEAD_LETTER_NAME;
  return prefix + (isUsable ? queue : retryTopicOf(queue).slice(RETRY_TOPIC_PREFIX.length));
}

/** A worker that joins a plain share group must not change how its other members retry. */
function plainGroup(setting: keyof QueueSettings): KafkaError {
  return new KafkaError('INVALID_CONFIG', `the share group has Kafka's defaults, and needs the setting ${setting}`);
}

/** Sets group configs, and waits until all brokers have them. */
export async function writeQueueConfigs(
  cluster: Cluster,
  name: string,
  changes: ReadonlyMap<string, string>,
): Promise<void> {
  const operations = [...changes].map(([key, value]) => ({ name: key, value }));
  await alterConfigs(cluster, { type: ConfigResourceType.GROUP, name }, operations).catch((cause: unknown) => {
    throw isError(cause, 'GROUP_AUTHORIZATION_FAILED') ? groupDenied('AlterConfigs', name, cause) : cause;
  });
  await untilBrokersHave(cluster, name, changes);
}
