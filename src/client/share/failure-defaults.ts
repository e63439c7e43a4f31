/** Gives a queue a backoff and a dead-letter topic, unless its user has decided otherwise. */
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { ErrorCode, isRetriable, KafkaError } from '../../../protocol/errors.ts';
import { RETRY_TOPIC_PREFIX, retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import type { Cluster } from '../cluster.ts';
import { alterConfigs } from '../resources/configs.ts';
import { listFeatures } from '../resources/features.ts';
import {
  BACKOFF_MODE,
  CONFIG_OF,
  COPY_DEAD_LETTERS,
  deadLetterPrefix,
  describeQueueConfigs,
  isQueue,
  lacksBackoff,
  MAX_DEAD_LETTER_NAME,
  prepareDeadLetters,
  type QueueSettings,
  untilBrokersHave,
} from './queue-settings.ts';

/** With five attempts, a job survives an outage of 15 seconds. */
const RETRY_DELAY_MS = 1000;
const DEFAULT_PREFIX = 'dlq.';
const FIRST_SHARE_VERSION_WITH_DEAD_LETTERS = 2;

/**
 * Writes the defaults that the queue lacks. Call it after `prepareQueue`. Resolves with a warning for each one that it
 * cannot have, and rejects only with transient errors.
 * @param sources the queue's topics
 */
export async function applyFailureDefaults(
  cluster: Cluster,
  groupId: string,
  settings: QueueSettings,
  sources: readonly string[],
): Promise<KafkaError[]> {
  const warnings: KafkaError[] = [];
  const warnOf = (effect: string, advice: string) => (cause: unknown) => {
    if (!(cause instanceof KafkaError) || isRetriable(cause.error)) throw cause;
    warnings.push(new KafkaError(cause.error, `${effect}: ${cause.message.replace(/\.$/, '')}. ${advice}`, { cause }));
  };

  const configs = await describeQueueConfigs(cluster, groupId).catch(
    warnOf('cannot check whether failed jobs are kept', 'Grant this user DescribeConfigs on the group.'),
  );
  if (configs === undefined) return warnings;

  if (settings.retryDelayMs === undefined) {
    await ensureBackoff(cluster, groupId, configs).catch(
      warnOf('failed jobs are retried without a delay', 'To accept that, set retryDelayMs to 0.'),
    );
  }
  if (settings.deadLetterTopic !== '') {
    await ensureDeadLetters(cluster, groupId, configs, sources).catch(
      warnOf('jobs that keep failing are discarded', "To accept that, set deadLetterTopic to ''."),
    );
  }
  return warnings;
}

type Configs = Awaited<ReturnType<typeof describeQueueConfigs>>;

/** The value that the group has set for itself, if any. */
function own(configs: Configs, key: string): string | undefined {
  const found = configs.find(({ name, configSource }) => name === key && configSource === ConfigSource.GROUP_CONFIG);
  return found && (found.value ?? '');
}

async function ensureBackoff(cluster: Cluster, groupId: string, configs: Configs): Promise<void> {
  if (own(configs, BACKOFF_MODE) !== undefined) return;
  checkIsQueue(configs, 'retryDelayMs');

  const changes = new Map([[BACKOFF_MODE, 'exponential']]);
  if (own(configs, CONFIG_OF.retryDelayMs) === undefined) changes.set(CONFIG_OF.retryDelayMs, String(RETRY_DELAY_MS));
  await write(cluster, groupId, changes).catch((cause: unknown) => {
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
  if (chosen === defaultDeadLetterTopic(DEFAULT_PREFIX, groupId)) return recreateIfDeleted(cluster, chosen, sources);
  if (chosen !== undefined) return;
  checkIsQueue(configs, 'deadLetterTopic');

  const topic = defaultDeadLetterTopic((await deadLetterPrefix(cluster)) || DEFAULT_PREFIX, groupId);
  if (sources.includes(topic)) {
    throw new KafkaError('INVALID_CONFIG', `the queue consumes ${topic}, so it needs another deadLetterTopic`);
  }
  await prepareDeadLetters(cluster, topic, sources, { adopts: false });

  // Another worker may have stored its own choice while the topic was being created.
  if (own(await describeQueueConfigs(cluster, groupId), CONFIG_OF.deadLetterTopic) !== undefined) return;
  const changes = new Map<string, string>().set(CONFIG_OF.deadLetterTopic, topic).set(COPY_DEAD_LETTERS, 'true');
  await write(cluster, groupId, changes);
}

/** A worker need not have any permission on the topic. If it stays missing, health reports the jobs that wait for it. */
async function recreateIfDeleted(cluster: Cluster, topic: string, sources: readonly string[]): Promise<void> {
  const { topics } = await cluster.metadata([topic]);
  if (topics[0]?.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return;
  await prepareDeadLetters(cluster, topic, sources, { adopts: false }).catch((failure: unknown) => {
    if (!(failure instanceof KafkaError) || isRetriable(failure.error)) throw failure;
  });
}

function defaultDeadLetterTopic(prefix: string, queue: string): string {
  const isUsable = /^[\w.-]+$/.test(queue) && (prefix + queue).length <= MAX_DEAD_LETTER_NAME;
  return prefix + (isUsable ? queue : retryTopicOf(queue).slice(RETRY_TOPIC_PREFIX.length));
}

/** A worker that joins a plain share group must not change how its other members retry. */
function checkIsQueue(configs: Configs, setting: keyof QueueSettings): void {
  if (isQueue(configs)) return;
  throw new KafkaError('INVALID_CONFIG', `the share group has Kafka's defaults, and needs the setting ${setting}`);
}

async function write(cluster: Cluster, name: string, changes: ReadonlyMap<string, string>): Promise<void> {
  const operations = [...changes].map(([key, value]) => ({ name: key, value, configOperation: AlterConfigOp.SET }));
  await alterConfigs(cluster, { type: ConfigResourceType.GROUP, name }, operations);
  await untilBrokersHave(cluster, name, changes);
}
